//! After a repair, only the application's changes hold a message.

use onceward_sandbox::{Options, Sandbox};

use super::app::App;
use crate::support::{rows_as_text, wait};

const NEXT_CENTURY_MS: i64 = 5_000_000_000_000;

/// `key` and `value` are SQL.
fn insert(app: &App, key: &str, column: &str, value: &str) {
    app.sql(&format!(
        r#"INSERT INTO outbox (dedup_key, kind, recipient, payload, {column}) VALUES ({key}, 'K', '01000000001', '{{"text": "hello"}}', {value})"#
    ));
}

fn drift(app: &App) {
    app.sql("DROP TRIGGER outbox_update");
    wait("the source is suspended", || {
        app.ask(
            "inbox",
            "SELECT count(*) FROM meta WHERE key = 'drift shop'",
        ) == Some(1)
    });
}

/// Returns the keys of the held messages.
fn repair(app: &App) -> String {
    app.onceward("migrate shop");
    wait("the rows are compared", || {
        app.query("SELECT count(*) FROM outbox_meta WHERE key = 'repaired'") == "0"
    });
    rows_as_text(
        &app.open("inbox"),
        "SELECT dedup_key FROM inbox WHERE status = 'HELD' ORDER BY 1",
    )
    .expect("read")
    .replace('\n', " ")
}

#[test]
fn a_reschedule_or_an_early_release_is_no_change_of_the_row() {
    let app = App::added();
    for key in ["'moved'", "'early'", "'edited'", "'both'"] {
        insert(&app, key, "not_before_ms", &NEXT_CENTURY_MS.to_string());
    }
    insert(&app, "'immediate'", "not_before_ms", "NULL");
    app.onceward("pause");
    let _agent = app.start();
    app.expect("both=PENDING early=PENDING edited=PENDING immediate=PENDING moved=PENDING");
    app.onceward("reschedule edited --at 2090-01-01T09:00");
    wait("the row has the new time", || {
        app.query("SELECT not_before_ms FROM outbox WHERE dedup_key = 'edited'")
            != NEXT_CENTURY_MS.to_string()
    });
    drift(&app);
    for (key, year) in [
        ("moved", 2090),
        ("moved", 2091),
        ("immediate", 2090),
        ("both", 2090),
    ] {
        app.onceward(&format!("reschedule {key} --at {year}-01-01T09:00"));
    }
    app.onceward("release --now early");
    app.sql(
        "UPDATE outbox SET not_before_ms = 9000000000000 WHERE dedup_key IN ('edited', 'both')",
    );
    assert_eq!(repair(&app), "both edited");
    app.onceward("resume");
    app.expect("both=HELD early=SENT edited=HELD immediate=PENDING moved=PENDING");
}

#[test]
fn a_release_to_another_destination_or_under_a_binary_key_is_no_change_of_the_row() {
    let app = App::added();
    insert(&app, "'rerouted'", "destination", "'removed'");
    insert(&app, "'edited'", "destination", "'removed'");
    insert(&app, "CAST(x'c1d6b9ae' AS TEXT)", "destination", "''");
    app.onceward("pause");
    let _agent = app.start();
    wait("all are parked", || app.count("PARKED") == 3);
    app.onceward("release --all --yes");
    drift(&app);
    app.sql("UPDATE outbox SET destination = 'another' WHERE dedup_key = 'edited'");
    assert_eq!(repair(&app), "edited");
    assert_eq!(app.count("PENDING"), 2);
}

#[test]
fn a_failover_is_no_change_of_the_row() {
    let (app, second) = (
        App::added(),
        Sandbox::start(Options::default()).expect("starts"),
    );
    let neutral = "payload = 'neutral'\nbody = '{\"text\": {{ text }}}'";
    app.configure(&format!(
        "{neutral}\n[[destination]]\nname = 'second'\ntype = 'http'\nurl = 'http://{}/send'\nnot_sent = {{ status = [503] }}\n{neutral}
         [retry]\nquick = {{ times = 2, every = '1h' }}",
        second.address()
    ));
    let settings = std::fs::read_to_string(app.path("onceward.toml")).expect("readable");
    let route = "destination = 'gateway'\nfallback = 'second'\nfallback_after = '0s'";
    app.write(
        "onceward.toml",
        &settings.replace("destination = 'gateway'", route),
    );
    app.vendor.refuse(true).expect("closed");
    second.set_faults(vec!["status=503".parse().expect("a fault")]);
    insert(&app, "'a'", "destination", "'gateway'");
    let _agent = app.start();
    wait("it has moved", || {
        app.ask("inbox", "SELECT destination FROM inbox") == Some("second".to_owned())
    });
    drift(&app);
    assert_eq!(repair(&app), "");
}

#[test]
fn a_copy_needs_no_row_but_an_applications_key_with_the_same_suffix_does() {
    let app = App::added();
    let _agent = app.start();
    app.faults(&["status=400"]);
    ["a", "b"]
        .iter()
        .for_each(|key| app.enqueue("outbox", key, "first"));
    wait("both have failed", || {
        app.query("SELECT count(*) FROM outbox WHERE status = 'FAILED'") == "2"
    });
    app.onceward("pause");
    app.onceward("resend a");
    app.enqueue("outbox", "b#resend", "first");
    wait("both are queued", || app.count("PENDING") == 2);
    app.sql("DELETE FROM outbox WHERE dedup_key = 'a'");
    drift(&app);
    app.sql("DROP TRIGGER outbox_delete; DELETE FROM outbox WHERE dedup_key = 'b#resend'");
    assert_eq!(repair(&app), "b#resend");
}
