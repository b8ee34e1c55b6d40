//! PostgreSQL reports success although something is wrong.

use onceward::internal::config::Settings;

use crate::postgres::Server;
use crate::support::{World, wait};

#[test]
#[ignore = "needs PostgreSQL"]
fn a_commit_whose_wait_for_the_standby_is_cancelled_is_an_error() {
    let server = Server::start();
    let world = World::with(&Server::settings(server.port));
    let settings = Settings::load(&world.path("onceward.toml")).unwrap();
    server.sql("ALTER ROLE postgres SET client_min_messages = error");
    server.sql("ALTER SYSTEM SET synchronous_standby_names = 'absent'");
    server.sql("SELECT pg_reload_conf()");
    wait("the setting applies", || {
        server.sql("SHOW synchronous_standby_names") == "absent"
    });
    server.sql("CHECKPOINT"); // the checkpointer publishes the setting
    let insert = std::thread::spawn(move || {
        let row = r#"{"dedup_key": "order", "kind": "K", "recipient": "1", "payload": "{}"}"#;
        onceward::internal::outbox::Server::new(&settings.sources[0])
            .insert(&[row.into()])
            .is_ok()
    });
    let cancel = "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND application_name = 'onceward'";
    wait("the wait is cancelled", || server.sql(cancel) == "t");
    assert!(!insert.join().unwrap());
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_database_that_refuses_all_writes_does_not_make_a_message_invalid() {
    let server = Server::start();
    let world = World::with(&Server::settings(server.port));
    let settings = Settings::load(&world.path("onceward.toml")).unwrap();
    // The SQLSTATE with which PostgreSQL stops to prevent transaction ID wraparound.
    server.sql(
        "CREATE FUNCTION refuse() RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN RAISE 'wraparound' USING ERRCODE = '54000'; END $$;
         ALTER TABLE onceward.outbox ADD CHECK (refuse())",
    );
    let row = r#"{"dedup_key": "order", "kind": "K", "recipient": "1", "payload": "{}"}"#;
    let outcome =
        onceward::internal::outbox::Server::new(&settings.sources[0]).insert(&[row.into()]);
    assert!(outcome.is_err_and(|error| error.to_string().contains("wraparound")));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn check_names_a_row_that_would_never_become_due() {
    let server = Server::start();
    let world = World::with(&Server::settings(server.port));
    server.insert("order", 2);
    crate::support::run(&world, &["check"]);
    server.sql("UPDATE onceward.outbox SET not_before_ms = 20350105090000 WHERE id = 2");
    let check = world.command(&["check"]);
    assert!(
        check.code == 1 && check.out.contains("onceward.outbox: 2."),
        "{}",
        check.text()
    );
}
