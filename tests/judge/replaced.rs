//! A replaced server returns after a long outage. Meanwhile, its replacement has had an opt-out, an
//! erasure and a resend, and still awaits a delivery report.

use std::fs;
use std::time::Duration;

use crate::credit::{branch, wait_for_reports};
use crate::support::restic::Repository;
use crate::support::{World, wait};

const DAY: Duration = Duration::from_secs(86_400);
const OPTED_OUT: &str = "01020001000";
const ERASED: &str = "01020001001";
const CUSTOMER: &str = "01020001002";
const COMPARE: [&str; 3] = ["backup", "--offsite", "--compare"];

/// Keeps the machine's disk under one name, and connects the one that was kept under the other.
fn change_disk(world: &World, keep_as: &str, connect: Option<&str>) {
    for folder in ["state", "state-witness"] {
        let kept = |name: &str| world.path(&format!("{name}-{folder}"));
        fs::rename(world.path(folder), kept(keep_as)).unwrap();
        if let Some(name) = connect {
            fs::rename(kept(name), world.path(folder)).unwrap();
        }
    }
}

fn queue(world: &World, key: &str, number: &str, days: i64) -> String {
    let recipient = format!("'{number}'");
    let due_ms = (world.now_ms() + days * 86_400_000).to_string();
    let columns = [
        ("recipient", &*recipient),
        ("payload", r#"'{"text": "Ready"}'"#),
        ("not_before_ms", &due_ms),
    ];
    world.insert_with(key, &columns)
}

#[test]
#[ignore = "needs restic"]
fn a_server_that_returns_after_its_replacement_repeats_nothing_and_takes_no_report() {
    let (world, repository) = (branch(), Repository::new());
    repository.give_to(&world);
    let arrived = || world.vendor.ledger().totals().arrived;

    world.faults(&["report=9070"]);
    let agent = world.start();
    let undelivered = queue(&world, "undelivered", CUSTOMER, 0);
    wait_for_reports(&world, "UNDELIVERED", 1);
    world.faults(&[]);
    for number in [OPTED_OUT, ERASED, CUSTOMER] {
        queue(&world, &format!("reminder {}", &number[10..]), number, 1);
    }
    wait("the reminders wait", || world.count("PENDING") == 3);
    world.exits(0, &["backup", "--offsite"]);
    agent.kill();

    change_disk(&world, "old", None);
    world.exits(0, &["restore", "--offsite"]);
    let agent = world.start();
    world.exits(0, &["adopt", "--yes"]);
    world.exits(0, &["backup", "--offsite"]);
    world.exits(0, &["suppress", "add", OPTED_OUT]);
    world.exits(0, &["erase", "--to", ERASED, "--yes"]);
    world.exits(0, &["release", "--restored", "--yes"]);
    world.exits(0, &["resend", &undelivered, "--yes"]);
    world.exits(0, &["release", "undelivered#resend", "--yes"]);
    world.skip(DAY);
    wait_for_reports(&world, "DELIVERED", 2);

    // The old server's snapshot expires.
    world.skip(20 * DAY);
    world.exits(0, &["suppress", "add", "01020001003"]);
    assert!(world.exits(0, &["backup", "--offsite"]).contains("Removed"));
    assert_eq!(repository.branches(), [1]);
    agent.stop();

    let settings = fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write(
        "onceward.toml",
        &settings.replace("{ poll = '1s' }", "'off'"),
    );
    let agent = world.start();
    let last = queue(&world, "last", CUSTOMER, 0);
    wait("it is sent", || world.status(&last) == "SENT");
    agent.stop();
    world.write("onceward.toml", &settings);
    assert_eq!(arrived(), 4);

    change_disk(&world, "new", Some("old"));
    for code in [1, 0] {
        world.exits(code, &COMPARE);
        let agent = world.start();
        queue(&world, "entered on the old machine", CUSTOMER, 0);
        let turn = || {
            world
                .ask::<i64>("inbox", "SELECT number FROM turn")
                .unwrap()
        };
        let before = turn();
        world.hurry("it has had time to send and poll", || {
            world.skip(Duration::from_secs(60));
            turn() > before + 3
        });

        world.exits(1, &["backup", "--offsite"]);
        assert_eq!(world.rows("inbox", "SELECT count(*) FROM report"), "1");
        agent.kill();
    }
    assert_eq!((arrived(), repository.branches()), (4, vec![1]));

    change_disk(&world, "old", Some("new"));
    world.exits(0, &COMPARE);
    let _agent = world.start();
    wait_for_reports(&world, "DELIVERED", 3);
    assert_eq!(arrived(), 4);
}
