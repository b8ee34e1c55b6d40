//! A later row that contradicts a scheduled message holds it, and a mere repeat does not.

use std::time::Duration;

use rusqlite::Connection;

use crate::support::{Agent, SOON, World, reason, wait};

const HOUR_MS: i64 = 3_600_000;

/// An application with a followed table.
struct Clinic {
    agent: Agent,
    world: World,
    table: Connection,
    began_ms: i64,
}

impl Clinic {
    fn new() -> Self {
        let world = World::new();
        let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
        let nightly = "[[route]]\nkind = 'NIGHTLY'\ndestination = 'gateway'\non_conflict = 'keep_first'\n[[route]]";
        world.write("onceward.toml", &settings.replacen("[[route]]", nightly, 1));

        let path = world.path("clinic.db").display().to_string();
        let table = Connection::open(&path).unwrap();
        table.busy_timeout(SOON).unwrap();
        table
            .execute_batch(include_str!("../../schema.follow.sql"))
            .unwrap();
        world.exits(0, &["source", "add", "clinic", &path, "--follow"]);
        Self {
            agent: world.start(),
            began_ms: world.now_ms(),
            world,
            table,
        }
    }

    /// The kind is the key's first part. A key's first row has the key as its id, and its send time is
    /// this long after the test began.
    fn book(&self, key: &str, text: &str, after_ms: Option<i64>) {
        let sql = "INSERT INTO onceward_log (message_id, dedup_key, kind, recipient, payload, created_at_ms, not_before_ms)
                   VALUES (?1, ?1, ?2, '01020000001', json_object('text', ?3), ?4, ?5)";
        let kind = key.split(':').next();
        let time_ms = after_ms.map(|ms| self.began_ms + ms);
        self.table
            .execute(sql, (key, kind, text, self.world.now_ms(), time_ms))
            .unwrap();
    }

    fn request(&self, key: &str, action: &str, after_ms: Option<i64>) {
        let sql = "INSERT INTO onceward_log (dedup_key, action, not_before_ms) VALUES (?1, ?2, ?3)";
        let time_ms = after_ms.map(|ms| self.began_ms + ms);
        self.table.execute(sql, (key, action, time_ms)).unwrap();
    }

    /// Waits until every row so far has had its effect.
    fn settle(&self) {
        let rows = "SELECT count(*) FROM onceward_log";
        for _ in 0..2 {
            let count: i64 = self.table.query_row(rows, [], |row| row.get(0)).unwrap();
            let key = format!("MARK:{count}");
            self.book(&key, "", Some(9_000 * HOUR_MS));
            wait("it is read", || self.world.status(&key) == "PENDING");
        }
    }

    fn correct(&self, key: &str) {
        self.book(key, "At 14:00", Some(HOUR_MS));
        self.book(key, "At 15:30", Some(HOUR_MS));
        self.settle();
    }

    /// The status of each version, oldest first.
    fn versions(&self, key: &str) -> String {
        let sql =
            format!("SELECT status FROM inbox WHERE '{key}' IN (dedup_key, parent) ORDER BY id");
        self.world.rows("inbox", &sql).replace('\n', " ")
    }

    fn correction_of(&self, key: &str) -> String {
        let sql = format!(
            "SELECT message_id FROM inbox WHERE parent = '{key}' AND status = 'HELD' ORDER BY id LIMIT 1"
        );
        self.world.rows("inbox", &sql)
    }

    fn unused(&self) -> String {
        self.world.command(&["queue", "--trouble"]).unwrapped()
    }

    fn unused_count(&self) -> String {
        self.world
            .rows("inbox", "SELECT count(*) FROM unused_input")
    }
}

#[test]
fn another_text_holds_a_scheduled_original_until_a_person_decides() {
    let clinic = Clinic::new();
    let world = &clinic.world;
    for key in ["VISIT:replaced", "VISIT:kept", "VISIT:both", "NIGHTLY:1"] {
        clinic.correct(key);
    }
    assert!(reason(world, "VISIT:kept").starts_with("TEXT_CORRECTED: "));
    assert_eq!(clinic.versions("NIGHTLY:1"), "PENDING");
    world.hurry("the alert", || {
        clinic.agent.log().contains("TEXT_CORRECTED")
    });

    world.exits(0, &["release", "--all", "--state=HELD"]);
    assert_eq!(world.count("HELD"), 6);

    world.exits(
        0,
        &[
            "release",
            "--replace",
            &clinic.correction_of("VISIT:replaced"),
        ],
    );
    assert_eq!(clinic.versions("VISIT:replaced"), "CANCELLED PENDING");
    let said = world.exits(0, &["cancel", &clinic.correction_of("VISIT:kept")]);
    assert!(said.contains("go with the uncorrected text"), "{said}");
    assert_eq!(clinic.versions("VISIT:kept"), "PENDING CANCELLED");
    world.exits(0, &["release", "--all", "--state=HELD", "--both", "--yes"]);
    assert_eq!(clinic.versions("VISIT:both"), "PENDING PENDING");

    // The insert of the cancelled correction is retried.
    clinic.book("VISIT:kept", "At 15:30", Some(HOUR_MS));
    clinic.settle();
    world.skip(Duration::from_secs(3_600));
    world.ends("VISIT:kept", "SENT", 1);
    assert_eq!(world.requests("VISIT:replaced"), 0);
}

#[test]
fn an_unscheduled_original_still_goes() {
    let clinic = Clinic::new();
    clinic.world.exits(0, &["pause"]);
    clinic.book("ORDER:1", "Ready", None);
    clinic.book("ORDER:1", "Ready at the counter", None);
    clinic.settle();
    clinic.world.exits(0, &["resume"]);
    clinic.world.ends("ORDER:1", "SENT", 1);
}

#[test]
fn an_original_stays_on_hold_while_any_correction_may_go() {
    let clinic = Clinic::new();
    let world = &clinic.world;
    clinic.correct("VISIT:1");
    clinic.book("VISIT:1", "At 16:00", Some(HOUR_MS));
    clinic.settle();

    world.exits(0, &["cancel", &clinic.correction_of("VISIT:1")]);
    assert_eq!(clinic.versions("VISIT:1"), "HELD CANCELLED HELD");
    world.exits(0, &["release", &clinic.correction_of("VISIT:1"), "--yes"]);
    assert_eq!(clinic.versions("VISIT:1"), "HELD CANCELLED PENDING");
}

#[test]
fn cancelling_what_is_held_frees_the_originals_unless_their_kind_is_selected() {
    let clinic = Clinic::new();
    let world = &clinic.world;
    for key in ["VISIT:1", "VISIT:2", "VISIT:held", "CLASS:1"] {
        clinic.correct(key);
    }
    world.exits(0, &["hold", "VISIT:held"]);

    world.exits(0, &["cancel", "--all", "--state=HELD", "--kind=CLASS"]);
    assert_eq!(clinic.versions("CLASS:1"), "CANCELLED CANCELLED");

    let cancel = ["cancel", "--all", "--state=HELD"];
    let plan = world.exits(0, &[&cancel[..], &["--dry-run"]].concat());
    assert!(
        plan.starts_with("4 messages") && plan.contains("2 originals would"),
        "{plan}"
    );
    let said = world.exits(0, &cancel);
    assert!(
        said.starts_with("4 messages") && said.contains("2 originals will"),
        "{said}"
    );
    assert_eq!(clinic.versions("VISIT:1"), "PENDING CANCELLED");
    assert_eq!(clinic.versions("VISIT:held"), "CANCELLED CANCELLED");

    clinic.correct("VISIT:hers");
    world.exits(0, &["cancel", "--all", "--state=HELD", "--to=01020000001"]);
    assert_eq!(clinic.versions("VISIT:hers"), "CANCELLED CANCELLED");
}

#[test]
fn a_repeat_for_another_time_holds_but_a_retry_does_not() {
    let clinic = Clinic::new();
    let world = &clinic.world;
    let keys = [
        "VISIT:later",
        "VISIT:now",
        "VISIT:retried",
        "VISIT:moved",
        "NIGHTLY:1",
    ];
    for key in keys {
        clinic.book(key, "Soon", Some(5 * HOUR_MS));
    }
    clinic.settle();
    clinic.request("VISIT:moved", "reschedule", Some(30 * HOUR_MS));

    clinic.book("VISIT:later", "Soon", Some(72 * HOUR_MS));
    clinic.book("VISIT:now", "Soon", None);
    clinic.book("VISIT:retried", "Soon", Some(6 * HOUR_MS));
    clinic.book("VISIT:moved", "Soon", Some(30 * HOUR_MS));
    clinic.book("NIGHTLY:1", "Soon", Some(29 * HOUR_MS));
    clinic.settle();
    assert_eq!(
        keys.map(|key| world.status(key)),
        ["HELD", "HELD", "PENDING", "PENDING", "PENDING"]
    );
    assert!(reason(world, "VISIT:later").contains("another send time"));

    world.exits(0, &["release", "VISIT:later"]);
    clinic.book("VISIT:later", "Soon", Some(72 * HOUR_MS));
    clinic.settle();
    assert_eq!(world.status("VISIT:later"), "PENDING");
}

#[test]
fn a_request_in_another_spelling_holds_unless_a_key_matches_exactly() {
    let clinic = Clinic::new();
    let keys = [
        "VISIT:0ABC",
        "VISIT:1842",
        "VISIT:xY",
        "VISIT:Xy",
        "VISIT:18420",
    ];
    for key in keys {
        clinic.book(key, "Soon", Some(HOUR_MS));
    }
    clinic.request("visit:0abc", "cancel", None);
    clinic.request("VISIT:1842.0", "reschedule", Some(9 * HOUR_MS));
    clinic.request("VISIT:xY", "cancel", None);
    clinic.settle();

    let statuses = keys.map(|key| clinic.world.status(key));
    assert_eq!(
        statuses,
        ["HELD", "HELD", "CANCELLED", "PENDING", "PENDING"]
    );
}

#[test]
fn a_repeat_after_the_tables_own_cancellation_is_unused_input() {
    let clinic = Clinic::new();
    // Applications cancel and then schedule, and may do that twice.
    clinic.request("VISIT:first", "cancel", None);
    for _ in 0..2 {
        clinic.book("VISIT:first", "Soon", Some(HOUR_MS));
    }
    for key in ["NIGHTLY:1", "VISIT:later", "VISIT:staff"] {
        clinic.book(key, "Soon", Some(HOUR_MS));
    }
    clinic.request("NIGHTLY:1", "cancel", None);
    clinic.request("VISIT:later", "cancel", None);
    clinic.settle();
    clinic.world.exits(0, &["cancel", "VISIT:staff"]);
    clinic.book("VISIT:staff", "Soon", Some(HOUR_MS));
    clinic.book("NIGHTLY:1", "Soon", Some(HOUR_MS));
    clinic.settle();
    assert_eq!(clinic.unused_count(), "0");

    clinic.book("VISIT:later", "Soon", Some(HOUR_MS));
    clinic.table.execute_batch("BEGIN").unwrap();
    clinic.book("VISIT:together", "Soon", Some(HOUR_MS));
    clinic.request("VISIT:together", "cancel", None);
    clinic.book("VISIT:together", "Soon", Some(HOUR_MS));
    clinic.table.execute_batch("COMMIT").unwrap();
    clinic.settle();
    assert_eq!(clinic.unused_count(), "2");
    assert!(
        clinic.unused().contains("with a new key"),
        "{}",
        clinic.unused()
    );
}

#[test]
fn a_released_correction_is_held_by_a_repeat_for_another_time() {
    let clinic = Clinic::new();
    let world = &clinic.world;
    clinic.correct("VISIT:1");
    world.exits(
        0,
        &["release", "--replace", &clinic.correction_of("VISIT:1")],
    );
    clinic.request("VISIT:1", "reschedule", Some(9 * HOUR_MS));
    clinic.settle();

    clinic.book("VISIT:1", "At 15:30", Some(9 * HOUR_MS + 60_000));
    clinic.settle();
    assert_eq!(clinic.versions("VISIT:1"), "CANCELLED PENDING");

    clinic.book("VISIT:1", "At 15:30", Some(96 * HOUR_MS));
    clinic.settle();
    assert_eq!(clinic.versions("VISIT:1"), "CANCELLED HELD");
}

#[test]
fn a_cancellation_covers_a_correction_that_is_repeated_after_it() {
    let clinic = Clinic::new();
    clinic.table.execute_batch("BEGIN").unwrap();
    clinic.book("VISIT:1", "At 14:00", Some(HOUR_MS));
    clinic.book("VISIT:1", "At 15:30", Some(HOUR_MS));
    clinic.request("VISIT:1", "cancel", None);
    clinic.book("VISIT:1", "At 15:30", Some(HOUR_MS));
    clinic.table.execute_batch("COMMIT").unwrap();
    clinic.settle();

    assert_eq!(clinic.versions("VISIT:1"), "CANCELLED CANCELLED");
    assert_eq!(clinic.unused_count(), "1");
}

#[test]
fn the_end_of_the_year_9999_means_never() {
    let clinic = Clinic::new();
    let sql =
        "INSERT INTO onceward_log (message_id, dedup_key, kind, recipient, payload, not_before_ms)
               VALUES ('never', 'never', 'VISIT', '01020000001', '{}', '9999-12-31T23:59:59Z')";
    clinic.table.execute(sql, []).unwrap();
    clinic.settle();
    assert_eq!(clinic.world.status("never"), "PENDING");
    assert!(!clinic.unused().contains("never"));
}
