//! `RUST_LOG`, with a level or with the module paths of any release.

use crate::support::{World, wait};

#[test]
fn a_filter_may_name_a_module_by_its_released_path() {
    for (filter, logs_requests) in [
        ("info", false),
        ("debug", true),
        ("info,onceward::worker=debug", true),
        ("debug,onceward::worker=off", false),
    ] {
        let world = World::new();
        let id = world.insert("K:1");
        let mut command = world.program(&["run"]);
        command.env("RUST_LOG", filter);
        let agent = world.spawn(command);
        wait("it is sent", || world.status(&id) == "SENT");
        assert_eq!(
            agent.log().contains(&format!("{id} Some(200)")),
            logs_requests,
            "{filter}: {}",
            agent.log()
        );
    }
}
