//! A dead disk, after which the application comes back from an older backup than the agent. Meanwhile
//! staff have sent a failed text by hand, and the region has changed.

use std::fs;
use std::time::Duration;

use rusqlite::Connection;

use crate::support::{SOON, World, reason, wait};

const TEXTS: &str = r#"payload = 'neutral'
body = '{"to": {{ recipient }}, "text": {{ text }}}'"#;

struct Shop(World);

impl Shop {
    fn new() -> Self {
        let shop = Self(World::with(TEXTS));
        shop.sql(include_str!("../../schema.follow.sql"));
        let path = shop.0.path("shop.db").display().to_string();
        shop.0
            .exits(0, &["source", "add", "shop", &path, "--follow"]);
        shop
    }

    fn sql(&self, sql: &str) {
        let file = Connection::open(self.0.path("shop.db")).unwrap();
        file.busy_timeout(SOON).unwrap();
        file.execute_batch(sql).unwrap();
    }

    fn log(&self, id: &str, to: &str, text: &str, in_ms: i64) {
        let now_ms = self.0.now_ms();
        self.sql(&format!(
            "INSERT INTO onceward_log (message_id, dedup_key, kind, recipient, payload, created_at_ms, not_before_ms)
             VALUES ('{id}', '{id}', 'K', '{to}', json_object('text', '{text}'), {now_ms}, {now_ms} + {in_ms})"
        ));
        let sql = format!("SELECT 1 FROM inbox WHERE message_id = '{id}'");
        wait("it is ingested", || !self.0.rows("inbox", &sql).is_empty());
    }

    fn remind(&self, id: &str) {
        self.log(id, "+821020001000", id, 600_000);
    }

    #[expect(
        clippy::disallowed_methods,
        reason = "this process has neither file open"
    )]
    fn copy(&self, from: &str, to: &str) {
        fs::copy(self.0.path(from), self.0.path(to)).unwrap();
    }
}

#[test]
fn a_release_after_a_restore_sends_the_lost_rows_and_names_the_holds_that_will_come() {
    let shop = Shop::new();
    let world = &shop.0;
    let agent = world.start();
    world.faults(&["status=400"]);
    shop.log("failed", "+821020002000", "Ready", 0);
    world.ends("failed", "FAILED", 0);
    world.faults(&[]);
    shop.log("by-hand", "+821020002000", "Ready", 0);
    world.ends("by-hand", "SENT", 1);

    shop.log("korean", "010-2000-3000", "Hello", 600_000);
    for id in ["deleted", "edited", "kept"] {
        shop.remind(id);
    }
    shop.copy("shop.db", "older.db");
    shop.remind("lost");
    let backup = world.path("backup").display().to_string();
    world.exits(0, &["backup", &backup]);

    agent.kill();
    world.lose_disk();
    shop.copy("older.db", "shop.db");
    shop.sql(
        "DELETE FROM onceward_log WHERE dedup_key = 'deleted';
         UPDATE onceward_log SET not_before_ms = not_before_ms + 1 WHERE dedup_key = 'edited'",
    );
    let settings = fs::read_to_string(world.path("onceward.toml")).unwrap();
    let abroad = "[agent]\nregion = 'AU'\ntimezone = 'Australia/Sydney'";
    world.write("onceward.toml", &settings.replace("[agent]", abroad));
    world.exits(0, &["restore", &backup]);
    let _agent = world.start();
    world.exits(0, &["adopt", "--yes"]);

    for mode in ["--dry-run", "--yes"] {
        let said = world.exits(0, &["release", "--restored", mode]);
        for named in [
            "ROW_CHANGED when due: deleted, edited.",
            "on hold: korean (OTHER_REGION).",
        ] {
            assert!(said.contains(named), "{said}");
        }
    }
    let said = world.exits(0, &["resend", "--all", "--yes"]);
    assert!(said.contains("same number and text"), "{said}");

    world.skip(Duration::from_secs(601));
    world.hurry("none waits", || {
        world.count("PENDING") + world.count("SENDING") == 0
    });
    let ids = ["kept", "lost", "deleted", "edited", "korean"];
    assert_eq!(
        ids.map(|id| world.status(id)),
        ["SENT", "SENT", "HELD", "HELD", "HELD"]
    );
    assert_eq!(world.vendor.ledger().totals().accepted, 3);
}

#[test]
fn a_resume_after_a_restore_and_a_kill_lets_cancellations_and_corrections_go_first() {
    let shop = Shop::new();
    let world = &shop.0;
    let agent = world.start();
    world.exits(0, &["pause"]);
    let ids = ["cancelled", "corrected", "wanted"];
    for id in ids {
        shop.log(id, "+821020001000", id, 0);
    }
    let backup = world.path("backup").display().to_string();
    world.exits(0, &["backup", &backup]);
    agent.kill();

    world.exits(0, &["restore", &backup]);
    let _agent = world.start();
    world.exits(0, &["adopt", "--yes"]);
    world.exits(0, &["release", "--restored", "--yes"]);
    shop.sql(
        "BEGIN;
         WITH RECURSIVE key (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM key WHERE n < 2000)
         INSERT INTO onceward_log (dedup_key, action) SELECT iif(n = 2000, 'cancelled', n), 'cancel' FROM key;
         INSERT INTO onceward_log (dedup_key, kind, recipient, payload)
         VALUES ('corrected', 'K', '+821020002000', json_object('text', 'corrected'));
         COMMIT",
    );
    world.exits(0, &["resume"]);

    for (id, (status, requests)) in ids.iter().zip([("CANCELLED", 0), ("HELD", 0), ("SENT", 1)]) {
        world.ends(id, status, requests);
    }
    assert_eq!(world.vendor.ledger().totals().accepted, 1);
}

#[test]
fn a_lost_row_is_held_if_nobody_has_released_its_message() {
    let shop = Shop::new();
    let world = &shop.0;
    let agent = world.start();
    shop.remind("kept");
    shop.copy("shop.db", "older.db");
    shop.remind("lost");
    agent.stop();

    shop.copy("older.db", "shop.db");
    world.skip(Duration::from_secs(601));
    let _agent = world.start();
    world.ends("kept", "SENT", 1);
    world.ends("lost", "HELD", 0);
    assert!(reason(world, "lost").starts_with("ROW_CHANGED"));
}
