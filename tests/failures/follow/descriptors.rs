//! Each source keeps files open.

use rustix::process::{Pid, Resource, Rlimit, getrlimit, prlimit};

use super::Shop;
use crate::support::wait;

#[test]
fn the_unit_allows_enough_open_files_for_a_hundred_sources() {
    let shop = Shop::followed("WAL");
    let agent = shop.start();
    shop.order("a");
    wait("it is sent", || shop.count("SENT") == 1);

    // Even if each source needed as many as this whole agent.
    let open = std::fs::read_dir(format!("/proc/{}/fd", agent.pid())).unwrap();
    let unit = include_str!("../../../systemd/onceward.service");
    let limit = unit
        .lines()
        .find_map(|line| line.strip_prefix("LimitNOFILE="));
    assert!(100 * open.count() < limit.unwrap().parse().unwrap());
}

#[test]
fn a_lack_of_descriptors_is_named_and_loses_nothing() {
    let shop = Shop::followed("WAL");
    let agent = shop.start();
    let usual = getrlimit(Resource::Nofile);
    let limit_to = |current| {
        let pid = Pid::from_raw(agent.pid().cast_signed());
        prlimit(pid, Resource::Nofile, Rlimit { current, ..usual }).unwrap();
    };

    limit_to(Some(8));
    shop.order("a");
    shop.hurry("the cause is logged", || {
        agent.log().contains("file descriptors")
    });
    assert!(
        !agent.log().contains("permission denied"),
        "{}",
        agent.log()
    );

    limit_to(usual.current);
    shop.hurry("it is sent", || shop.count("SENT") == 1);
}
