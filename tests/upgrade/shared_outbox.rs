//! A PostgreSQL outbox keeps working at version 1, changes only through `migrate`, and can be
//! shared with 0.1.0 agents.

use crate::POSTGRES_VERSION;
use crate::fixture::{self, assert_requests};
use crate::postgres::Server;
use crate::release::Release::{Current, Old};
use crate::support::{World, programs, wait};
use crate::too_new::names_both_versions;

/// A server on which `sql` has created the outbox as the unprivileged role `agent`.
pub fn server_with(sql: &str) -> Server {
    let server = Server::start();
    server.sql(
        "DROP SCHEMA onceward CASCADE; CREATE ROLE agent LOGIN; GRANT CREATE ON DATABASE postgres TO agent",
    );
    server.sql(&format!("SET ROLE agent; {sql}"));
    // A loaded dump would look like a failover, and its rows would age.
    server.sql(
        "UPDATE onceward.server SET id = onceward.server_id(), since = now();
         UPDATE onceward.agent SET compared = onceward.server_id(), seen_at = now();
         UPDATE onceward.outbox SET created_at_ms = onceward.now_ms(), updated_at_ms = onceward.now_ms();
         UPDATE onceward.outbox_key SET deleted_ms = onceward.now_ms() WHERE deleted_ms IS NOT NULL",
    );
    server.pass_a_minute();
    server
}

/// The outbox that 0.1.0 left. Its agent, on the host "fixture", is still registered.
fn fixture_server() -> Server {
    server_with(&fixture::text("postgres.sql"))
}

pub fn source_settings(server: &Server) -> String {
    Server::settings(server.port).replace("postgres@", "agent@")
}

/// The schema with its owners and privileges.
fn schema(server: &Server) -> Vec<String> {
    let mut pg_dump = programs::command(programs::postgres("pg_dump"));
    pg_dump.args([
        "-h",
        "127.0.0.1",
        "-p",
        &server.port.to_string(),
        "-U",
        "postgres",
        "--schema-only",
    ]);
    let output = pg_dump.output().expect("pg_dump runs");
    assert!(output.status.success(), "{output:?}");
    // The \restrict lines carry a random key. Comments in function bodies may be reworded without a
    // migration.
    String::from_utf8_lossy(&output.stdout)
        .lines()
        .filter(|line| !line.starts_with('\\'))
        .map(|line| {
            line.split_once("-- ")
                .map_or(line, |(code, _comment)| code)
                .trim_end()
        })
        .filter(|line| !line.is_empty())
        .map(str::to_owned)
        .collect()
}

fn rows(server: &Server) -> [String; 4] {
    [
        "outbox",
        "outbox_key",
        "suppress",
        "agent WHERE id LIKE 'fixture:%'",
    ]
    .map(|table| server.sql(&format!("SELECT to_jsonb(row) - 'latest' - 'latest_ms' FROM (SELECT * FROM onceward.{table} ORDER BY 1) AS row")))
}

#[track_caller]
fn assert_equals_fresh(server: &Server, world: &World) {
    let fresh = server_with(&Current.run(world, &["schema", "--postgres"]));
    assert_eq!(schema(server), schema(&fresh));
    for server in [server, &fresh] {
        let versions = server.sql("SELECT version, oldest_agent FROM onceward.schema_version");
        assert_eq!(versions, format!("{POSTGRES_VERSION}|0.19.0"));
    }
}

pub fn insert(server: &Server, id: &str) {
    server.sql(&format!(
        "INSERT INTO onceward.outbox (message_id, dedup_key, kind, recipient, payload) VALUES ('{id}', '{id}', 'K', '01000000001', '{{}}')"
    ));
}

pub fn status(server: &Server, id: &str) -> String {
    server.sql(&format!(
        "SELECT status FROM onceward.outbox WHERE message_id = '{id}'"
    ))
}

/// Inserts a message unless it exists, and waits until an agent has sent it.
#[track_caller]
pub fn send(server: &Server, id: &str) {
    insert(server, id);
    wait(&format!("{id} is SENT"), || status(server, id) == "SENT");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn version_1_works_until_a_repeatable_migrate_with_the_agent_running_or_stopped() {
    for is_running in [true, false] {
        let server = fixture_server();
        let old_schema = schema(&server);
        let world = World::with(&source_settings(&server));
        let mut agent = Some(Current.start(&world));
        send(&server, "new");
        for command in [&["source", "list"][..], &["queue"], &["show", "error"]] {
            Current.run(&world, command);
        }
        if let Some(agent) = agent.take_if(|_| !is_running) {
            agent.stop();
        }
        assert_eq!(schema(&server), old_schema);

        let before = rows(&server);
        Current.run(&world, &["migrate"]);
        let migrated = schema(&server);
        Current.run(&world, &["migrate", "shop"]);
        assert_eq!(schema(&server), migrated);
        assert_equals_fresh(&server, &world);
        assert_eq!(rows(&server), before);

        let agent = agent.unwrap_or_else(|| Current.start(&world));
        insert(&server, "sent");
        insert(&server, "deleted");
        assert_eq!(rows(&server), before, "repeated events are absorbed");
        send(&server, "later");
        agent.stop();
        assert_requests(&world, &["new", "later"]);
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_lost_agent_of_version_1_can_be_reassigned_before_the_migration() {
    let server = fixture_server();
    server.pass_a_minute();
    let lost = server.sql("SELECT id FROM onceward.agent");
    let world = World::with(&source_settings(&server));
    let _agent = Current.start(&world);
    send(&server, "new");

    Current.run(&world, &["source", "reassign", "shop", "--from", &lost]);
    let registered = format!("SELECT seen_at FROM onceward.agent WHERE id = '{lost}'");
    assert_eq!(server.sql(&registered), "");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn sql_changes_nothing_and_a_superuser_can_apply_the_script() {
    let server = fixture_server();
    let world = World::with(&source_settings(&server));
    let (dump, before) = (server.dump(), rows(&server));
    let script = Current.run(&world, &["migrate", "shop", "--sql"]);
    assert_eq!(server.dump(), dump);
    server.sql(&script);
    server.sql(&script);
    assert_equals_fresh(&server, &world);
    assert_eq!(rows(&server), before);
    let _agent = Current.start(&world);
    send(&server, "new");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn agents_that_do_not_own_the_tables_need_no_new_grants() {
    let server = fixture_server();
    server.sql(
        "REASSIGN OWNED BY agent TO postgres; GRANT USAGE ON SCHEMA onceward TO agent;
         GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA onceward TO agent",
    );
    let world = World::with(&source_settings(&server));
    let before = schema(&server);
    let agent = Current.start(&world);
    send(&server, "new");
    Current.refuses(&world, &["migrate", "shop"]);
    assert_eq!(schema(&server), before);
    server.sql(&Current.run(&world, &["migrate", "shop", "--sql"]));
    send(&server, "after-migrate");
    agent.stop();
    let _agent = Current.start(&world);
    send(&server, "after-restart");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_future_version_stops_only_that_source() {
    let server = Server::start();
    let world = World::with(&Server::settings(server.port));
    let agent = Current.start(&world);
    send(&server, "before");
    server.sql("UPDATE onceward.schema_version SET version = 99");
    wait("the running agent notices", || {
        names_both_versions(&agent.log(), POSTGRES_VERSION)
    });
    insert(&server, "after");
    agent.stop();
    assert_eq!(status(&server, "after"), "PENDING");

    let before = server.dump();
    let agent = Current.start(&world);
    wait("the restarted agent notices", || {
        names_both_versions(&agent.log(), POSTGRES_VERSION)
    });
    world.ends(&world.insert("own"), "SENT", 1);
    for command in [&["check"][..], &["migrate"], &["migrate", "shop", "--sql"]] {
        let output = Current.refuses(&world, command);
        assert!(
            names_both_versions(&output, POSTGRES_VERSION),
            "{command:?}: {output}"
        );
    }
    world.exits(66, &["cancel", "after"]);
    world.exits(0, &["suppress", "add", "01000000009"]);
    assert_eq!(server.dump(), before);
    server.sql(&format!(
        "UPDATE onceward.schema_version SET version = {POSTGRES_VERSION}"
    ));
    send(&server, "after");
}

#[test]
#[ignore = "needs PostgreSQL and release 0.1.0"]
fn old_agents_work_until_the_outbox_is_migrated() {
    let server = fixture_server();
    let oldest_agent = || server.sql("SELECT oldest_agent FROM onceward.schema_version");
    let (old, current) = (
        Old.world(&source_settings(&server)),
        World::with(&source_settings(&server)),
    );
    let agent = Old.start(&old);
    send(&server, "new");
    let old_id = server.sql("SELECT claimed_by FROM onceward.outbox WHERE message_id = 'new'");
    let refusal = Current.refuses(&current, &["migrate", "shop"]);
    assert!(refusal.contains(&old_id), "{refusal}");
    send(&server, "after-refusal");
    agent.stop();

    // One old agent is upgraded, and the other one has long been stopped.
    let agent = Current.start(&old);
    send(&server, "after-upgrade");
    Current.run(&old, &["migrate", "shop"]);
    assert_eq!(oldest_agent(), "0.19.0");
    agent.stop();

    insert(&server, "last");
    let latecomer = Old.world(&source_settings(&server));
    let mut refused = Old.start(&latecomer);
    refused.wait_for_log(env!("CARGO_PKG_VERSION"));
    assert_eq!(status(&server, "last"), "PENDING");
    let _agent = Current.start(&old);
    send(&server, "last");
    assert_requests(&latecomer, &[]);
    assert_requests(&old, &["new", "after-refusal", "after-upgrade", "last"]);
}

#[test]
#[ignore = "needs PostgreSQL and release 0.1.0"]
fn a_retired_old_agent_that_returns_claims_nothing() {
    let server = fixture_server();
    let (old, current) = (
        Old.world(&source_settings(&server)),
        World::with(&source_settings(&server)),
    );
    let agent = Old.start(&old);
    send(&server, "new");
    agent.stop();
    server.pass_a_minute();
    let retired = server.sql("SELECT id FROM onceward.agent");
    let agent = Current.start(&current);
    send(&server, "second");
    for id in retired.lines() {
        Current.run(&current, &["source", "reassign", "shop", "--from", id]);
    }
    Current.run(&current, &["migrate", "shop", "--refuse-old-agents"]);
    agent.stop();

    insert(&server, "last");
    let mut agent = Old.start(&old);
    agent.wait_for_log(env!("CARGO_PKG_VERSION"));
    // Commands can claim rows too.
    Old.refuses(&old, &["hold", "last"]);
    agent.stop();
    assert_eq!(status(&server, "last"), "PENDING");
    let _agent = Current.start(&old);
    send(&server, "last");
    assert_requests(&old, &["new", "last"]);
}
