//! Schema drift in SQLite. `recipes.rs` causes it with the real tools.

use super::app::App;
use crate::support::wait;

/// Keeps the rows, and loses the triggers, indexes, constraints and defaults.
const RECREATE: &str =
    "BEGIN IMMEDIATE; CREATE TABLE copy AS SELECT * FROM outbox; DROP TABLE outbox;
                        CREATE TABLE outbox AS SELECT * FROM copy; DROP TABLE copy; COMMIT";

/// The agent has ingested these messages, and sending is paused.
fn with_queued(keys: &[&str]) -> App {
    let app = App::added();
    keys.iter()
        .for_each(|key| app.enqueue("outbox", key, "first"));
    app.onceward("pause");
    app
}

fn change_rows(app: &App) {
    app.sql(RECREATE);
    app.sql(
        r#"DELETE FROM outbox WHERE dedup_key = 'deleted';
           UPDATE outbox SET payload = '{"text": "corrected"}' WHERE dedup_key = 'edited';
           UPDATE outbox SET not_before_ms = 9000000000000 WHERE dedup_key = 'moved';
           INSERT INTO outbox_request (dedup_key, action) VALUES ('cancelled', 'cancel');
           DELETE FROM outbox_meta"#,
    );
    for (key, text) in [
        ("kept", "first"),
        ("new", "first"),
        ("new", "first"),
        ("new", "corrected"),
    ] {
        app.enqueue("outbox", key, text);
    }
}

const QUEUED: [&str; 5] = ["cancelled", "deleted", "edited", "kept", "moved"];
const AFTER_REPAIR: &str = "cancelled=CANCELLED deleted=HELD edited#=HELD edited=HELD kept=SENT moved=HELD new#=HELD new=SENT";

#[test]
fn a_running_agent_alerts_and_sends_nothing_until_the_repair() {
    let app = with_queued(&QUEUED);
    let agent = app.start();
    change_rows(&app);
    app.assert_drifted("changed column outbox.");
    app.onceward("resume");
    app.skip(std::time::Duration::from_secs(10));
    wait("the alert", || {
        agent.log().contains("The outbox shop needs repair")
    });
    app.expect(&QUEUED.map(|key| format!("{key}=PENDING")).join(" "));
    app.onceward("migrate shop");
    app.assert_intact();
    app.expect(AFTER_REPAIR);
    app.onceward("check --ledger");

    let shown = app.onceward("show moved --json");
    assert!(
        shown.contains("the send time of its row was changed"),
        "{shown}"
    );
}

#[test]
fn drift_and_repair_during_downtime_are_noticed_before_the_first_request() {
    for starts_before_repair in [true, false] {
        let app = with_queued(&QUEUED);
        app.onceward("resume");
        change_rows(&app);
        assert!(app.onceward("status --json").contains("SOURCE_DRIFT"));
        let agent = starts_before_repair.then(|| app.start());
        let script = app.onceward("migrate shop --sql");
        app.sql(&script);
        app.sql(&script);
        let _agent = agent.unwrap_or_else(|| app.start());
        app.expect(AFTER_REPAIR);
    }
}

#[test]
fn a_repair_is_atomic_and_keeps_what_the_application_added() {
    let app = App::new();
    app.sql(
        &app.onceward("schema --outbox")
            .replace("TEXT NOT NULL UNIQUE", "TEXT NOT NULL"),
    );
    app.sql(
        "ALTER TABLE outbox ADD [tenant, id] TEXT NOT NULL DEFAULT 'none';
         CREATE INDEX by_tenant ON outbox ([tenant, id]);
         CREATE TABLE note (message REFERENCES outbox ON DELETE CASCADE);
         CREATE TRIGGER add_note AFTER INSERT ON outbox BEGIN INSERT INTO note VALUES (NEW.id); END;
         CREATE VIEW mine AS SELECT dedup_key, [tenant, id] FROM note JOIN outbox INDEXED BY by_tenant ON id = message ORDER BY id",
    );
    app.enqueue("outbox", "a", "first");
    app.sql("UPDATE outbox SET [tenant, id] = 'seoul'");
    assert!(
        app.onceward("source add shop app.db")
            .contains("missing UNIQUE")
    );
    let killed = app
        .program(&["migrate", "shop"])
        .env("ONCEWARD_KILL_AT", "migrate-before-commit")
        .output();
    assert_eq!(killed.expect("started").status.code(), None);
    app.assert_drifted("missing UNIQUE");
    app.onceward("migrate");
    app.enqueue("outbox", "b", "first");
    assert_eq!(app.query("SELECT * FROM mine"), "a|seoul\nb|none");
    app.assert_intact();
}

#[test]
fn a_file_that_lost_its_owner_is_not_taken_from_another_agent() {
    let (first, second) = (with_queued(&["a"]), App::new());
    first.sql("DELETE FROM outbox_meta; UPDATE outbox SET status = 'PUBLISHING'");
    second.onceward(&format!(
        "source add shop {}",
        first.path("app.db").display()
    ));
    assert!(second.onceward("migrate shop").contains("onceward adopt"));
    let _agent = second.start();
    second.onceward("adopt");
    first.enqueue("outbox", "b", "first");
    second.expect("a=HELD b=SENT");
}

#[test]
fn neither_a_repair_by_hand_nor_removing_the_source_sends_a_deleted_message() {
    for by_hand in [true, false] {
        let app = with_queued(&["deleted"]);
        let trigger = app.query("SELECT sql FROM sqlite_schema WHERE name = 'outbox_delete'");
        app.sql("DROP TRIGGER outbox_delete; DELETE FROM outbox");
        app.start().stop();
        app.onceward("resume");
        if by_hand {
            app.sql(&trigger);
        } else {
            app.onceward("source remove shop");
        }
        let _agent = app.start();
        app.expect("deleted=HELD");
    }
}

#[test]
fn a_missing_index_is_reported_and_sending_continues() {
    let app = App::added();
    let _agent = app.start();
    app.sql("DROP INDEX outbox_conflict_key");
    app.enqueue("outbox", "a", "first");
    app.expect("a=SENT");
    assert!(app.onceward("check").contains("missing index"));
    wait("status warns", || {
        app.onceward("status").contains("missing index")
    });
    app.onceward("migrate");
    app.assert_intact();
}

#[test]
fn the_built_in_outbox_is_watched_too() {
    let app = App::new();
    let _agent = app.start();
    app.ends(&app.insert("a"), "SENT", 1);
    app.open("outbox")
        .execute_batch("DROP TRIGGER outbox_same_key")
        .expect("dropped");
    app.assert_drifted("missing trigger outbox_same_key");
    app.onceward("migrate");
    app.ends(&app.insert("b"), "SENT", 1);
}

#[test]
fn releasing_a_limit_does_not_send_a_deleted_message() {
    let app = App::added();
    app.configure("[limits]\ntotal = '1/d'");
    ["a", "a#resend-2", "b", "c"]
        .iter()
        .for_each(|key| app.enqueue("outbox", key, "first"));
    let _agent = app.start();
    app.expect("a#=HELD a=SENT b=HELD c=HELD");
    app.sql(
        "DROP TRIGGER outbox_delete; DELETE FROM outbox WHERE dedup_key IN ('a#resend-2', 'b')",
    );
    app.onceward("migrate shop");
    wait("the rows are compared", || {
        app.query("SELECT count(*) FROM outbox_meta WHERE key = 'repaired'") == "0"
    });
    app.onceward("release --over-limit total");
    app.expect("a#=HELD a=SENT b=HELD c=SENT");
}

#[test]
fn an_upgrade_keeps_what_the_application_added_to_the_conflict_table() {
    let app = App::new();
    app.sql(include_str!(
        "../../../src/store/db/migrations/outbox/0001_initial.sql"
    ));
    app.onceward("source add shop app.db");
    app.sql(
        "ALTER TABLE outbox_conflict ADD remark TEXT;
         CREATE TRIGGER remark AFTER INSERT ON outbox_conflict BEGIN UPDATE outbox_conflict SET remark = 'seen' WHERE id = NEW.id; END",
    );
    ["first", "second"]
        .iter()
        .for_each(|text| app.enqueue("outbox", "a", text));
    app.sql(&app.onceward("migrate shop --sql"));
    app.enqueue("outbox", "a", "third");
    assert_eq!(
        app.query("SELECT remark FROM outbox_conflict"),
        "seen\nseen"
    );
    app.assert_intact();
}

#[test]
fn a_parked_message_whose_row_was_deleted_is_held() {
    let app = App::added();
    app.sql("INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('a', 'K', '01000000001', 'not JSON')");
    let _agent = app.start();
    app.expect("a=PARKED");
    app.sql(RECREATE);
    app.sql("DELETE FROM outbox");
    app.onceward("migrate shop");
    app.expect("a=HELD");
}
