//! A corrected number, a second source and a deleted row meet a kill, a restore and bulk releases.

use std::time::Duration;

use rusqlite::Connection;

use crate::support::{SOON, World, reason, wait};

const OLD: &str = "01020001000";
const NEW: &str = "01020001001";

#[test]
#[ignore = "a long scenario"]
fn the_holds_of_second_thoughts_survive_a_restore_and_its_release() {
    let world = World::new();
    let path = world.path("shop.db");
    let shop = Connection::open(&path).unwrap();
    shop.busy_timeout(SOON).unwrap();
    shop.execute_batch(include_str!("../../schema.follow.sql"))
        .unwrap();
    world.exits(
        0,
        &["source", "add", "shop", path.to_str().unwrap(), "--follow"],
    );
    let agent = world.start();

    let log = |id: &str, key: &str, to: &str, age_ms: i64, in_ms: i64| {
        let sql = "INSERT INTO onceward_log (message_id, dedup_key, kind, recipient, payload, created_at_ms, not_before_ms)
                   VALUES (?1, ?2, 'K', ?3, '{}', ?4, ?5)";
        let now_ms = world.now_ms();
        shop.execute(sql, (id, key, to, now_ms - age_ms, now_ms + in_ms))
            .unwrap();
    };
    let first = world.insert_with("twice", &[("recipient", &format!("'{OLD}'"))]);
    world.ends(&first, "SENT", 1);
    log("pruned", "pruned", OLD, 9_000, 600_000);
    log("second", "twice", OLD, 8_000, 0);
    log("deleted", "deleted", OLD, 7_000, 600_000);
    log("original", "moved", OLD, 6_000, 7_200_000);
    log("correction", "moved", NEW, 5_000, 7_200_000);
    wait("three are held", || world.count("HELD") == 3);

    shop.execute_batch("DELETE FROM onceward_log WHERE dedup_key IN ('pruned', 'deleted')")
        .unwrap();
    world.skip(Duration::from_secs(601));
    world.hurry("both are decided", || {
        world.status("pruned") == "SENT" && world.status("deleted") == "HELD"
    });

    let backup = world.path("backup").display().to_string();
    world.exits(0, &["backup", &backup]);
    agent.kill();
    world.exits(0, &["restore", &backup]);
    let _agent = world.start();
    world.exits(0, &["adopt", "--yes"]);
    world.exits(0, &["release", "--restored", "--yes"]);
    for (id, code) in [
        ("second", "OTHER_SOURCE"),
        ("deleted", "ROW_CHANGED"),
        ("original", "NUMBER_CORRECTED"),
    ] {
        assert!(reason(&world, id).contains(code), "{id}");
    }

    world.exits(0, &["release", "--replace", "moved", "--yes"]);
    world.exits(0, &["release", "deleted", "--yes"]);
    world.skip(Duration::from_secs(7_200));
    world.hurry("the chosen ones go", || world.count("SENT") == 4);
    let ids = ["second", "original", "deleted", "pruned"];
    assert_eq!(ids.map(|id| world.requests(id)), [0, 0, 1, 1]);
    assert_eq!(world.vendor.ledger().totals().accepted, 4);
}
