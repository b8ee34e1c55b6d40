//! A restored opt-out, a slip and a passing error meet an erasure, an outage and a restore.

use std::fs;
use std::time::Duration;

use crate::support::{World, wait};

const OPTED_OUT: &str = "01020001000";
const ERASED: &str = "01020001001";

#[test]
#[ignore = "a long scenario"]
fn nothing_is_sent_by_a_slip_or_a_passing_error_before_or_after_a_restore() {
    let world = World::new();
    let queue =
        |key: &str, number: &str| world.insert_with(key, &[("recipient", &format!("'{number}'"))]);
    world.faults(&["status=500"]);
    let agent = world.start();
    let unknown = [queue("opted-out", OPTED_OUT), queue("erased", ERASED)];
    wait("both are unknown", || world.count("ERROR") == 2);
    world.faults(&[]);

    world.exits(0, &["erase", "--to", ERASED, "--yes"]);
    world.exits(0, &["suppress", "add", OPTED_OUT]);
    world
        .open("inbox")
        .execute_batch("DELETE FROM opt_out")
        .unwrap();
    let backup = world.path("backup").display().to_string();
    world.exits(0, &["backup", &backup]);
    agent.kill();
    world.skip(Duration::from_secs(3 * 86_400));

    // The backup lacks the opt-out's copy too. At first, the inbox cannot be examined.
    let [inbox, kept] = [world.database("inbox"), world.path("kept")];
    fs::rename(&inbox, &kept).unwrap();
    std::os::unix::fs::symlink(&inbox, &inbox).unwrap();
    world.exits(74, &["restore", &backup]);
    fs::rename(&kept, &inbox).unwrap();
    world.exits(0, &["restore", &backup]);

    let _agent = world.start();
    world.exits(0, &["adopt", "--yes"]);
    world.exits(0, &["suppress", "add", OPTED_OUT]);
    world.exits(
        64,
        &["suppress", "remove", OPTED_OUT, "—class", "ADVERTISING"],
    );
    world.exits(
        0,
        &[
            "settle",
            "opted-out",
            "--not-sent",
            "--note",
            "like",
            "erased",
        ],
    );

    world.ends(&queue("later", OPTED_OUT), "SKIPPED", 0);
    world.ends(&queue("other", "01020001002"), "SENT", 1);
    world.exits(0, &["drain", "--timeout", "1m"]);
    world.ends(&unknown[0], "SKIPPED", 1);
    world.ends(&unknown[1], "FAILED", 1);
}
