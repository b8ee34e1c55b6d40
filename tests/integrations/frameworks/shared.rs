//! Privileges and schema drift in PostgreSQL, set up as docs/administrators/postgresql.md says.

use std::process::Command;

use super::app::{App, insert};
use crate::postgres::Server;
use crate::support::{World, programs, wait};

const OUTBOX: &str = "onceward.outbox";

fn documented_setup() -> (Server, App) {
    let server = Server::start();
    let app = App(World::with(
        &Server::settings(server.port).replace("postgres@", "onceward@"),
    ));
    let page = include_str!("../../../docs/administrators/postgresql.md");
    let grants = page
        .split("<<'SQL'\n")
        .nth(1)
        .and_then(|rest| rest.split("\nSQL\n").next())
        .expect("the grants");
    server.sql(
        "DROP SCHEMA onceward CASCADE; CREATE ROLE app LOGIN; CREATE ROLE onceward LOGIN;
         ALTER DATABASE postgres OWNER TO app; GRANT CREATE ON DATABASE postgres TO onceward",
    );
    server.sql(&format!(
        "SET ROLE onceward; {}{grants}",
        app.onceward("schema --postgres")
    ));
    server.pass_a_minute();
    (server, app)
}

fn client(server: &Server, program: &str, user: &str) -> Command {
    let mut command = programs::command(programs::postgres(program));
    command.args([
        "-h",
        "127.0.0.1",
        "-p",
        &server.port.to_string(),
        "-U",
        user,
        "-d",
        "postgres",
    ]);
    command
}

#[test]
#[ignore = "needs PostgreSQL, Django, SQLAlchemy and psycopg"]
fn the_documented_grants_allow_orm_inserts_but_no_claims() {
    let (server, app) = documented_setup();
    let app = app.with_example("django").with_example("sqlalchemy");
    app.onceward("migrate shop --refuse-old-agents");
    app.shell(&format!("python3 postgres_orms.py {}", server.port));
    let _agent = app.start();
    wait("all are finished", || {
        (server.count("SENT"), server.count("CANCELLED")) == (3, 1)
    });
    let claim = "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, claimed_by) VALUES ('x', 'K', '1', '{}', 'me')";
    let refused = client(&server, "psql", "app")
        .args(["-c", claim])
        .output()
        .expect("psql runs");
    assert!(
        String::from_utf8_lossy(&refused.stderr).contains("onceward: leave claimed_by"),
        "{refused:?}"
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_owner_can_dump_and_only_a_dump_without_rows_is_drift() {
    let (server, app) = documented_setup();
    server.sql("SET ROLE onceward; CREATE INDEX mine ON onceward.outbox (kind); CREATE TABLE onceward.added_later (id serial)");
    let reload = |options: &[&str]| {
        app.run(
            client(&server, "pg_dump", "app")
                .args(["-f", "dump.sql"])
                .args(options),
        );
        server.sql("DROP SCHEMA onceward CASCADE");
        app.run(client(&server, "psql", "postgres").args([
            "-v",
            "ON_ERROR_STOP=1",
            "-f",
            "dump.sql",
        ]));
    };
    reload(&[]);
    app.assert_intact();
    reload(&["--schema-only"]);
    app.assert_drifted("missing row");
    app.onceward("migrate");
    app.assert_intact();
    server.sql(&insert(OUTBOX, "a", "first"));
    let _agent = app.start();
    wait("it is sent", || {
        server.pass_a_minute();
        server.count("SENT") == 1
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn each_kind_of_object_is_repaired() {
    let (server, app) = documented_setup();
    let schema = || {
        let dump = app
            .run(client(&server, "pg_dump", "postgres").args(["--schema-only", "--no-privileges"]));
        let code = dump
            .lines()
            .filter(|line| !line.starts_with('\\'))
            .filter_map(|line| line.split("--").next());
        code.flat_map(str::split_whitespace)
            .collect::<Vec<_>>()
            .join(" ")
    };
    let before = schema();
    server.sql(&insert(OUTBOX, "a", "first"));
    for (damage, difference) in [
        (
            "ALTER TABLE onceward.outbox DISABLE TRIGGER outbox_delete; DROP VIEW onceward.waiting",
            "changed trigger outbox_delete",
        ),
        (
            "DROP FUNCTION onceward.now_ms CASCADE; DROP INDEX onceward.outbox_id",
            "changed column outbox.message_id",
        ),
        (
            "ALTER FUNCTION onceward.outbox_insert SECURITY INVOKER",
            "changed function outbox_insert",
        ),
        (
            "ALTER TABLE onceward.outbox ALTER id DROP IDENTITY, ALTER claimed_at_ms TYPE integer",
            "changed column outbox.id",
        ),
        (
            "DROP SCHEMA onceward CASCADE; CREATE SCHEMA onceward AUTHORIZATION onceward",
            "missing table outbox",
        ),
    ] {
        server.sql(damage);
        app.assert_drifted(difference);
        app.onceward("migrate shop");
        assert_eq!(schema(), before, "{damage}");
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_second_agent_repeats_nothing_that_was_inserted_without_the_triggers() {
    let (server, first) = documented_setup();
    let inserts = ["deleted before", "deleted during", "kept"]
        .map(|key| insert(OUTBOX, key, "first"))
        .concat();
    server.sql(&inserts);
    let agent = first.start();
    wait("all are sent", || server.count("SENT") == 3);
    agent.stop();

    let second = App(World::with(&Server::settings(server.port)));
    let _agent = second.start();
    server.sql(&format!(
        "DELETE FROM {OUTBOX} WHERE dedup_key = 'deleted before';
         ALTER TABLE {OUTBOX} DISABLE TRIGGER USER, DROP CONSTRAINT outbox_dedup_key_key, ALTER message_id SET DEFAULT 'constant';
         DELETE FROM {OUTBOX} WHERE dedup_key = 'deleted during'; {inserts}{}",
        insert(OUTBOX, "new", "first")
    ));
    second.assert_drifted("missing UNIQUE");
    second.onceward("migrate");
    second.expect("deleted before#=HELD deleted during=HELD kept#=HELD new=SENT");
    assert_eq!(
        server.sql("SELECT count(DISTINCT message_id) FROM onceward.outbox"),
        "5"
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_claimed_message_whose_row_was_deleted_is_held() {
    let (server, app) = documented_setup();
    server.sql(&(insert(OUTBOX, "deleted", "first") + &insert(OUTBOX, "kept", "first")));
    app.faults(&["status=429,retry_after=1"]);
    let _agent = app.start();
    wait("both are claimed", || server.count("PUBLISHED") == 2);
    server.sql(&format!(
        "DROP TRIGGER outbox_delete ON {OUTBOX}; DELETE FROM {OUTBOX} WHERE dedup_key = 'deleted'"
    ));
    app.assert_drifted("missing trigger");
    server.sql(&app.onceward("migrate shop --sql"));
    wait("one is held", || app.count("HELD") == 1);
    app.faults(&[]);
    wait("the other is sent", || server.count("SENT") == 1);
    assert_eq!(app.vendor.ledger().totals().accepted, 1);
}
