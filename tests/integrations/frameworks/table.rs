//! `--table`, beside an application's own table called `outbox`.

use super::app::App;
use crate::support::wait;

fn with_own_outbox() -> App {
    let app = App::new();
    app.sql(
        "CREATE TABLE outbox (id INTEGER PRIMARY KEY, status TEXT); INSERT INTO outbox VALUES (1, 'PENDING')",
    );
    app
}

#[test]
fn a_name_that_cannot_be_used_is_refused_in_one_line() {
    let app = with_own_outbox();
    let file = app.path("app.db").display().to_string();
    let refused = |table: &str, why: &str| {
        let done = app.command(&["source", "add", "shop", &file, "--table", table]);
        assert!(
            done.code != 0 && done.error.lines().count() == 1 && done.error.contains(why),
            "{}",
            done.text()
        );
    };
    refused("outbox", "--table NAME");
    refused("order", "invalid table name");
    assert_eq!(app.query("SELECT name FROM sqlite_schema"), "outbox");
    app.sql(&app.onceward("schema --outbox --table sms"));
    refused("second", "table sms");
    assert!(
        app.onceward("source add shop app.db")
            .contains("BEGIN IMMEDIATE")
    );
    app.assert_intact();
}

#[test]
fn every_command_uses_the_named_table() {
    let app = with_own_outbox();
    app.onceward("source add shop app.db --table sms");
    for (key, text) in [("a", "first"), ("a", "other"), ("b", "first")] {
        app.enqueue("sms", key, text);
    }
    app.sql("INSERT INTO sms_request (dedup_key, action) VALUES ('b', 'cancel')");
    assert!(app.onceward("show a").contains("PENDING"));
    let agent = app.start();
    app.expect("a#=HELD a=SENT b=CANCELLED");
    wait("the results are written", || {
        app.query("SELECT status, result FROM sms, sms_request ORDER BY sms.id")
            == "SENT|APPLIED\nCANCELLED|APPLIED"
    });
    agent.stop();

    app.enqueue("sms", "c", "first");
    for command in ["backup copy", "restore copy", "adopt", "check --ledger"] {
        app.onceward(command);
    }
    app.sql("DROP TABLE sms; DROP TABLE sms_conflict; DROP TABLE sms_meta; DROP TABLE sms_request");
    app.assert_drifted("missing table");
    app.onceward("migrate");
    app.enqueue("sms", "d", "first");
    let _agent = app.start();
    app.expect("a#=HELD a=SENT b=CANCELLED c=HELD d=SENT");
    assert_eq!(app.query("SELECT * FROM outbox"), "1|PENDING");
}
