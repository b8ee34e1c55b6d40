//! A corrected number, a second source and a deleted row meet a kill, a restore and bulk releases.

use std::time::Duration;

use rusqlite::Connection;

use crate::support::{SOON, World, reason, side_by_side, wait};

const OLD: &str = "01020001000";
const NEW: &str = "01020001001";

fn follow(world: &World) -> Connection {
    let path = world.path("shop.db");
    let shop = Connection::open(&path).unwrap();
    shop.busy_timeout(SOON).unwrap();
    shop.execute_batch(include_str!("../../schema.follow.sql"))
        .unwrap();
    world.exits(
        0,
        &["source", "add", "shop", path.to_str().unwrap(), "--follow"],
    );
    shop
}

#[test]
#[ignore = "a long scenario"]
fn the_holds_of_second_thoughts_survive_a_restore_and_its_release() {
    let world = World::new();
    let shop = follow(&world);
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

#[test]
#[ignore = "a long scenario"]
fn a_dead_disk_and_a_long_outage_send_no_twin_no_old_number_and_no_stale_tomorrow() {
    let world = World::with("payload = 'neutral'\nbody = '{\"text\": {{ text }}}'");
    let shop = follow(&world);
    let agent = world.start();
    let log = |id: &str, key: &str, to: &str, text: &str, in_ms: i64| {
        let sql = "INSERT INTO onceward_log (message_id, dedup_key, kind, recipient, payload, created_at_ms, not_before_ms)
                   VALUES (?1, ?2, 'K', ?3, json_object('text', ?4), ?5, ?5 + ?6)";
        shop.execute(sql, (id, key, to, text, world.now_ms(), in_ms))
            .unwrap();
    };

    let recipient = format!("'{OLD}'");
    let columns = [
        ("recipient", &recipient[..]),
        ("payload", r#"'{"text":"Ready"}'"#),
    ];
    world.ends(&world.insert_with("twice", &columns), "SENT", 1);
    world.faults(&["id=failed,status=400"]);
    log("failed", "wrong", OLD, "Paid", 0);
    wait("it is rejected", || world.status("failed") == "FAILED");
    log("erased", "wrong", "01020001002", "Paid", 0);
    wait("its correction is held", || world.count("HELD") == 1);
    world.exits(0, &["erase", "--to", "01020001002", "--yes"]);
    let backup = world.path("backup").display().to_string();
    world.exits(0, &["backup", &backup]);

    log("twin", "twice", OLD, "Ready now", 0);
    log("original", "moved", OLD, "At nine", 3_600_000);
    log("correction", "moved", NEW, "At nine", 3_600_000);
    log("stale", "stale", NEW, "See you tomorrow", 3_600_000);
    log("timeless", "timeless", NEW, "See you on Friday", 3_600_000);
    wait("three are held", || world.count("HELD") == 3);

    agent.kill();
    world.lose_disk();
    world.skip(Duration::from_secs(26 * 3_600));
    world.exits(0, &["restore", &backup]);
    let _agent = world.start();
    world.exits(0, &["adopt", "--yes"]);
    let said = world.exits(0, &["release", "--restored", "--yes"]);
    assert!(said.contains("stale (DAY_PASSED)"), "{said}");
    let resend = world.command(&["resend", "--all", "--state", "FAILED", "--yes"]);
    resend.exited_with_one_of(&[0, 1]);

    world.ends("timeless", "SENT", 1);
    assert!(reason(&world, "twin").contains("OTHER_SOURCE"));
    assert!(reason(&world, "original").contains("NUMBER_CORRECTED"));
    let copies = "SELECT count(*) FROM inbox WHERE role = 'COPY'";
    assert_eq!(world.rows("inbox", copies), "0");
    assert_eq!(world.vendor.ledger().totals().accepted, 2);
}

#[test]
#[ignore = "a long scenario"]
fn a_corrected_text_outlasts_bulk_releases_and_a_dead_disk() {
    let world = World::new();
    let shop = follow(&world);
    let agent = world.start();
    let log = |key: &str, text: &str| {
        let sql = "INSERT INTO onceward_log (message_id, dedup_key, kind, recipient, payload, created_at_ms, not_before_ms)
                   VALUES (?1, ?1, 'K', ?2, json_object('text', ?3), ?4, ?4 + 7200000)";
        shop.execute(sql, (key, OLD, text, world.now_ms())).unwrap();
    };
    for key in ["before", "after", "untouched"] {
        log(key, "At 14:00");
    }
    log("before", "At 15:30");
    wait("both are held", || world.count("HELD") == 2);
    let backup = world.path("backup").display().to_string();
    world.exits(0, &["backup", &backup]);
    log("after", "At 15:30");
    wait("four are held", || world.count("HELD") == 4);

    agent.kill();
    world.lose_disk();
    world.exits(0, &["restore", &backup]);
    let _agent = world.start();
    world.exits(0, &["adopt", "--yes"]);
    wait("the table is read again", || world.count("HELD") == 5);
    for release in ["--restored", "--all", "--all"] {
        world
            .command(&["release", release, "--yes"])
            .exited_with_one_of(&[0, 1]);
    }
    world.skip(Duration::from_secs(7_200));
    world.ends("untouched", "SENT", 1);
    assert_eq!(["before", "after"].map(|id| world.status(id)), ["HELD"; 2]);

    world.exits(0, &["cancel", "--all", "--key=before*", "--yes"]);
    assert_eq!(world.count("HELD"), 2);
    assert_eq!(world.vendor.ledger().totals().accepted, 1);
}

#[test]
#[ignore = "a long scenario"]
fn a_return_outlasts_a_restore_a_dead_disk_and_a_bulk_resend() {
    side_by_side([false, true], |loses_inbox_only| {
        let world = World::new();
        let agent = world.start();
        let time = (world.now_ms() + 7_200_000).to_string();
        let say = |key: &str, text: &str| {
            let payload = format!("'\"{text}\"'");
            world.insert_with(key, &[("not_before_ms", &time), ("payload", &payload)]);
            wait("it is ingested", || {
                world
                    .rows("outbox", "SELECT id FROM outbox_conflict")
                    .is_empty()
            });
        };
        for key in ["waits", "failed"] {
            say(key, "14:00");
            say(key, "15:30");
        }
        world.exits(0, &["release", "--replace", "waits", "--yes"]);
        world.faults(&["status=400"]);
        world.exits(0, &["release", "--replace", "failed", "--now", "--yes"]);
        wait("it is rejected", || world.count("FAILED") == 1);
        world.faults(&[]);

        for key in ["waits", "failed"] {
            say(key, "14:00");
        }
        let resend = ["resend", "--all", "--state", "FAILED", "--yes"];
        assert!(world.exits(0, &resend).contains("skipped"));
        let backup = world.path("backup").display().to_string();
        world.exits(0, &["backup", &backup]);
        agent.stop();

        if loses_inbox_only {
            std::fs::remove_dir_all(world.path("state/inbox")).unwrap();
            world.exits(0, &["init"]);
        } else {
            world.lose_disk();
            world.exits(0, &["restore", &backup]);
        }
        let _agent = world.start();
        world.exits(0, &["adopt", "--yes"]);
        for release in ["--restored", "--all", "--all"] {
            world
                .command(&["release", release, "--yes"])
                .exited_with_one_of(&[0, 1]);
        }

        let versions =
            "SELECT payload ->> '$', status FROM inbox WHERE parent = 'waits' ORDER BY id";
        assert_eq!(world.rows("inbox", versions), "15:30|HELD\n14:00|HELD");
        assert_eq!(world.vendor.ledger().totals().accepted, 0);
    });
}
