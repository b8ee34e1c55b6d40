//! An outbox of release 0.1.0 that has lost its triggers sends nothing until it is repaired.

use super::app::{App, insert};

const FORMAT_1: &str = include_str!("../../../src/store/db/migrations/outbox/0001_initial.sql");

/// The table as an ORM recreates it: without triggers, index and UNIQUE, and with a constant as the
/// default id.
fn recreated() -> String {
    let table = &FORMAT_1[..FORMAT_1.find("CREATE INDEX").expect("an index")];
    let [id, after_id] =
        ["  message_id ", "  reason "].map(|column| table.find(column).expect("a column"));
    let table = format!(
        "{}message_id TEXT NOT NULL DEFAULT 'ow-0',{}",
        &table[..id],
        &table[after_id..]
    );
    format!(
        "BEGIN IMMEDIATE; CREATE TABLE copy AS SELECT * FROM outbox; DROP TABLE outbox; {}
         INSERT INTO outbox SELECT * FROM copy; DROP TABLE copy; COMMIT",
        table.replace(" UNIQUE", "")
    )
}

fn app() -> App {
    let app = App::new();
    app.sql(FORMAT_1);
    app.onceward("source add shop app.db");
    app
}

#[test]
fn it_is_suspended_until_the_repair_and_then_sends_each_event_once() {
    let app = app();
    app.sql(&recreated());
    let _agent = app.start();
    for key in ["a", "a", "b"] {
        app.enqueue("outbox", key, "first");
    }
    app.assert_drifted("not sent");

    app.onceward("migrate shop");
    app.assert_intact();
    app.expect("a=SENT b=SENT");
}

#[test]
fn it_is_suspended_without_its_metadata_or_row_ids() {
    for damage in [
        "DELETE FROM outbox_meta".to_owned(),
        recreated().replace("INTEGER PRIMARY KEY", "INTEGER"),
    ] {
        let app = app();
        app.sql(&damage);
        app.assert_drifted("not sent");
    }
}

#[test]
fn the_built_in_outbox_needs_the_repair_after_its_automatic_migration() {
    let app = App::new();
    let outbox = app.open("outbox");
    let downgrade = format!(
        "CREATE TABLE meta AS SELECT * FROM outbox_meta WHERE key <> 'schema';
         DROP TABLE outbox; DROP TABLE outbox_conflict; DROP TABLE outbox_request; DROP TABLE outbox_meta; {FORMAT_1}
         INSERT OR REPLACE INTO outbox_meta SELECT * FROM meta; DROP TABLE meta; {}",
        recreated()
    );
    outbox.execute_batch(&downgrade).expect("downgraded");
    let _agent = app.start();
    outbox
        .execute_batch(
            &["a", "a", "b"]
                .map(|key| insert("outbox", key, "first"))
                .concat(),
        )
        .expect("inserted");
    app.assert_drifted("not sent");

    app.onceward("migrate outbox");
    app.expect("a=SENT b=SENT");
}
