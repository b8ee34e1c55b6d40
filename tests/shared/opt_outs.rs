//! An opt-out that one server knows binds all of them.

use std::io::Write;
use std::process::Stdio;

use onceward::internal::outbox::Outbox;

use crate::failover::the_wait_is_over;
use crate::postgres::Server;
use crate::support::{World, programs, wait};
use crate::{agents, outbox, succeeds};

/// As a program on that server would.
fn run_sql(world: &World, sql: &str) {
    world.open("outbox").execute_batch(sql).expect("written");
}

fn listed(world: &World) -> String {
    world
        .ask(
            "outbox",
            "SELECT group_concat(recipient, ' ' ORDER BY recipient) FROM suppress",
        )
        .unwrap_or_default()
}

fn shared_log(server: &Server) -> String {
    server.sql("SELECT string_agg(recipient, ' ' ORDER BY id) FROM onceward.suppress")
}

/// Whether a message to `01000000001` is skipped.
fn is_skipped(server: &Server) -> bool {
    server.insert("order", 1);
    wait("it has ended", || {
        server.count("SKIPPED") + server.count("SENT") == 1
    });
    server.count("SKIPPED") == 1
}

/// Runs `meanwhile` while an application holds the lock that orders the log. The application then
/// rolls back.
pub fn with_uncommitted_opt_out(server: &Server, meanwhile: impl FnOnce()) {
    let mut application = programs::command(programs::postgres("psql"))
        .args([
            "-qX",
            "-h",
            "127.0.0.1",
            "-U",
            "postgres",
            "-p",
            &server.port.to_string(),
        ])
        .stdin(Stdio::piped())
        .spawn()
        .expect("psql runs");
    let mut input = application.stdin.take().expect("a pipe");
    writeln!(
        input,
        "BEGIN; INSERT INTO onceward.suppress (recipient) VALUES ('01000000002');"
    )
    .expect("written");
    let waits_in = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'psql' AND state = 'idle in transaction' AND query LIKE 'INSERT%'";
    wait("the transaction is open", || server.sql(waits_in) == "1");
    meanwhile();
    drop(input);
    application.wait().expect("psql exits");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_list_from_before_the_shared_outbox_binds_a_new_server() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    run_sql(
        &worlds[0],
        "INSERT INTO suppress (recipient, note) VALUES ('  ', NULL), ('01000000002', 'a' || char(0));
         WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 2100)
         INSERT INTO suppress (recipient) SELECT printf('0105%07d', n) FROM numbers;
         INSERT INTO suppress (recipient) VALUES ('010-0000-0001')",
    );
    let first = worlds[0].start();
    wait("it has joined", || {
        server.sql("SELECT count(compared) FROM onceward.agent") == "1"
    });
    first.stop();
    let second = worlds[1].start();
    assert!(is_skipped(&server));
    second.stop();
    worlds[0].start().stop();
    assert_eq!(
        server.sql("SELECT count(*) FROM onceward.suppress"),
        "2102",
        "each valid row is published once"
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_local_insert_is_shared_in_its_own_spelling_even_after_a_delete() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    let _running = [worlds[0].start(), worlds[1].start()];
    run_sql(
        &worlds[0],
        "INSERT INTO suppress (recipient) VALUES ('010-0000-0001')",
    );
    wait("the other server has it", || {
        listed(&worlds[1]) == "01000000001"
    });
    server.sql("INSERT INTO onceward.suppress (recipient) VALUES ('010-0000-0002')");
    wait("the log has come back", || {
        listed(&worlds[0]) == "010-0000-0001 01000000002"
    });
    // The new row gets the id of the deleted one.
    run_sql(
        &worlds[0],
        "BEGIN; DELETE FROM suppress WHERE recipient = '01000000002'; INSERT INTO suppress (recipient) VALUES ('01000000003'); COMMIT",
    );
    wait("the other server has it, too", || {
        listed(&worlds[1]) == "01000000001 01000000002 01000000003"
    });
    assert_eq!(
        shared_log(&server),
        "010-0000-0001 010-0000-0002 01000000003"
    );
    succeeds(&worlds[1], &["suppress", "remove", "01000000001"]);
    wait("the removal reaches the first server", || {
        listed(&worlds[0]) == "01000000003"
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_opt_out_is_shared_before_its_messages_are_handed_back() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    worlds[0].vendor.refuse(true).expect("closed");
    server.insert("order", 1);
    let mut first = worlds[0].start_with(&[("KILL_AT", "hand-back-after-inbox")]);
    wait("it owns the message", || server.count("PUBLISHED") == 1);
    first.terminate();
    first.wait_for_end();
    run_sql(
        &worlds[0],
        "INSERT INTO suppress (recipient) VALUES ('01000000001')",
    );
    succeeds(&worlds[0], &["pause"]);
    worlds[0].vendor.refuse(false).expect("open");
    let _running = [worlds[1].start(), worlds[0].start()];
    assert!(is_skipped(&server));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_opt_out_that_is_renewed_after_a_missed_removal_is_shared_again() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    server.sql("INSERT INTO onceward.suppress (recipient) VALUES ('01000000001')");
    let first = worlds[0].start();
    wait("it has joined", || {
        server.sql("SELECT count(compared) FROM onceward.agent") == "1"
    });
    first.stop();
    server.sql("INSERT INTO onceward.suppress (recipient, opt_in) VALUES ('01000000001', true)");
    run_sql(
        &worlds[0],
        "INSERT INTO suppress (recipient) VALUES ('01000000001') ON CONFLICT DO NOTHING",
    );
    let first = worlds[0].start();
    wait("it is shared again", || {
        server.sql("SELECT count(*) FROM onceward.suppress") == "3"
    });
    first.stop();
    let _second = worlds[1].start();
    assert!(is_skipped(&server));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_time_that_is_not_in_milliseconds_becomes_the_time_of_sharing() {
    let server = Server::start();
    let world = &agents(1, server.port, "")[0];
    run_sql(
        world,
        "INSERT INTO suppress (recipient, at_ms)
         VALUES ('01000000001', unixepoch()), ('01000000002', unixepoch() * 1000000), ('01000000003', datetime('now'))",
    );
    let _agent = world.start();
    let recent = "SELECT count(*) FROM suppress WHERE at_ms / 1000 BETWEEN unixepoch() - 600 AND unixepoch()";
    wait("removals can be compared with them", || {
        world.ask("outbox", recent) == Some(3)
    });

    // To a server whose clock is behind, a correct time is in the future. An older insert must not
    // lower it.
    run_sql(
        world,
        "UPDATE suppress SET at_ms = at_ms + 3600000;
         INSERT INTO suppress (recipient) VALUES ('01000000001') ON CONFLICT DO NOTHING",
    );
    assert_eq!(world.ask("outbox", recent), Some(0));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_opt_out_that_a_restore_has_lost_is_put_back() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    server.sql("INSERT INTO onceward.suppress (recipient) VALUES ('010-0000-0002')");
    let backup = server.dump();
    server.sql("INSERT INTO onceward.suppress (recipient) VALUES ('010-0000-0001')");
    let first = worlds[0].start();
    wait("it has joined", || {
        server.sql("SELECT count(compared) FROM onceward.agent") == "1"
    });
    assert_eq!(listed(&worlds[0]), "01000000001 01000000002");
    server.sql("DROP SCHEMA onceward CASCADE");
    server.sql(&backup);
    the_wait_is_over(&server);
    first.stop();
    let _second = worlds[1].start();
    assert!(is_skipped(&server));
    assert_eq!(shared_log(&server), "010-0000-0002 01000000001");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_opt_out_is_not_skipped_because_a_disk_snapshot_reuses_its_id() {
    let server = Server::start();
    let world = &agents(1, server.port, "")[0];
    server.sql("INSERT INTO onceward.suppress (recipient) VALUES ('01000000002')");
    let agent = world.start();
    wait("it has read the log", || listed(world) == "01000000002");
    agent.stop();
    server.sql(
        "TRUNCATE onceward.suppress RESTART IDENTITY; SELECT setval('onceward.suppress_id_seq', 1, false);
         INSERT INTO onceward.suppress (recipient) VALUES ('01000000001');
         UPDATE onceward.server SET id = ''; UPDATE onceward.agent SET compared = NULL",
    );
    let _agent = world.start();
    the_wait_is_over(&server);
    assert!(is_skipped(&server));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_uncommitted_opt_out_delays_sharing_but_not_sending() {
    let server = Server::start();
    let world = &agents(1, server.port, "")[0];
    let _agent = world.start();
    server.insert("early", 1);
    wait("it sends", || server.count("SENT") == 1);
    with_uncommitted_opt_out(&server, || {
        run_sql(
            world,
            "INSERT INTO suppress (recipient) VALUES ('01000000003')",
        );
        wait("the agent tries to share it", || {
            server.sessions_waiting_for("advisory") == 1
        });
        server.insert("later", 1);
        wait("it still sends", || server.count("SENT") == 2);
    });
    wait("it is shared", || shared_log(&server) == "01000000003");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_time_in_seconds_is_not_older_than_every_removal() {
    let server = Server::start();
    let world = &agents(1, server.port, "")[0];
    server.sql(
        "INSERT INTO onceward.suppress (recipient, opt_in, at_ms)
         SELECT recipient, opt_in, onceward.now_ms() - age FROM (VALUES ('01000000001', false, 20000), ('01000000001', true, 10000),
                ('01000000002', true, 10000), ('01000000003', true, 10000)) AS log (recipient, opt_in, age)",
    );
    run_sql(
        world,
        "INSERT INTO suppress (recipient, at_ms)
         VALUES ('01000000001', unixepoch()), ('01000000002', unixepoch()), ('01000000003', unixepoch() - 3600)",
    );
    let _agent = world.start();
    wait("it has joined", || {
        server.sql("SELECT count(compared) FROM onceward.agent") == "1"
    });
    assert_eq!(listed(world), "01000000001 01000000002");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_opt_out_is_renewed_before_the_agent_has_ever_read_the_log() {
    let server = Server::start();
    let world = &agents(1, 1, "")[0]; // an unreachable database
    run_sql(
        world,
        "INSERT INTO suppress (recipient, at_ms) VALUES ('01000000001', (unixepoch() - 3600) * 1000)",
    );
    world.start().stop();
    server.sql(
        "INSERT INTO onceward.suppress (recipient, opt_in, at_ms) VALUES ('01000000001', true, onceward.now_ms() - 10000)",
    );
    run_sql(
        world,
        "INSERT INTO suppress (recipient, at_ms) VALUES ('01000000001', unixepoch()) ON CONFLICT DO NOTHING",
    );
    world.configure(&Server::settings(server.port));
    let _agent = world.start();
    assert!(is_skipped(&server));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_agent_does_not_reconcile_with_a_database_that_it_has_not_looked_at() {
    let server = Server::start();
    let (mut outbox, backup) = (outbox(&server, "web1:shop"), server.dump());
    let mut reconciled = |restore: bool| {
        outbox.look().expect("a look"); // a relay then publishes its opt-outs
        if restore {
            server.sql("DROP SCHEMA onceward CASCADE");
            server.sql(&backup);
        }
        outbox
            .compare(&["boot/1".into()], &[], 0, true)
            .expect("compared");
        server.sql("SELECT count(compared) FROM onceward.agent")
    };
    assert_eq!([reconciled(true), reconciled(false)], ["0", "1"]);
}
