//! A server that has forgotten commits: the standby was behind, or somebody has restored a backup.

use crate::postgres::{PgBouncer, Server};
use crate::support::{Agent, World, wait};
use crate::{agents, the_vendor_agrees};

/// Nobody has to wait half a minute in a test.
pub fn the_wait_is_over(server: &Server) {
    wait("the agents have noticed", || {
        server.sql("SELECT id = onceward.server_id() FROM onceward.server") == "t"
    });
    server.pass_a_minute();
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn a_standby_that_has_forgotten_commits_learns_them_from_the_agents() {
    let server = Server::start();
    let standby = server.standby();
    let pgbouncer = PgBouncer::start(&server);
    let worlds = agents(2, pgbouncer.port, "threads = 2");
    let running: Vec<Agent> = worlds.iter().map(World::start).collect();
    server.insert("early", 50);
    wait("all are sent", || server.count("SENT") == 50);
    wait("the standby has them", || standby.count("SENT") == 50);
    standby.cut_off();
    server.insert("late", 50);
    wait("these are sent, too", || server.count("SENT") == 100);
    drop(server);
    standby.promote();
    assert_eq!(standby.count("SENT"), 50, "it has forgotten the rest");
    pgbouncer.lead_to(&standby);
    // The program does not know what became of its job, and runs it again.
    standby.insert("late", 50);
    the_wait_is_over(&standby);
    standby.insert("new", 50);
    wait("all are sent", || standby.count("SENT") == 150);
    the_vendor_agrees(&worlds[0], &standby);
    running.into_iter().for_each(Agent::stop);
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn f33_a_restored_backup_sends_nothing_again() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    server.insert("order", 50);
    let backup = server.dump();
    let running: Vec<Agent> = worlds.iter().map(World::start).collect();
    wait("all are sent", || server.count("SENT") == 50);
    server.sql("DROP SCHEMA onceward CASCADE");
    server.sql(&backup);
    the_wait_is_over(&server);
    wait("the agents have told it", || server.count("SENT") == 50);
    server.insert("order", 60);
    wait("only what is new is sent", || server.count("SENT") == 60);
    the_vendor_agrees(&worlds[0], &server);
    running.into_iter().for_each(Agent::stop);
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn an_agent_that_is_lost_in_a_failover_leaves_nothing_to_be_sent_by_itself() {
    let server = Server::start();
    let standby = server.standby();
    let pgbouncer = PgBouncer::start(&server);
    let worlds = agents(2, pgbouncer.port, "threads = 2");
    let lost = worlds[0].start();
    wait("it is there", || {
        standby.sql("SELECT count(*) FROM onceward.agent") == "1"
    });
    worlds[0].faults(&["hang"]);
    server.insert("order", 10);
    wait("the standby has them", || {
        standby.sql("SELECT count(*) FROM onceward.outbox") == "10"
    });
    standby.cut_off();
    wait("some are under way", || worlds[0].count("SENDING") > 0);
    lost.kill();
    drop(server);
    standby.promote();
    pgbouncer.lead_to(&standby);
    worlds[0].faults(&[]);
    let agent = worlds[1].start();
    the_wait_is_over(&standby);
    let waits = || {
        worlds[1].ask::<String>(
            "inbox",
            "SELECT coalesce(reason, '') FROM source WHERE name = 'shop'",
        )
    };
    wait("it waits for the other one", || {
        waits().is_some_and(|why| why.contains("until the agent"))
    });
    standby.insert("waiting", 1);
    let from = worlds[0]
        .ask::<String>("inbox", "SELECT value FROM meta WHERE key = 'agent'")
        .expect("its id");
    let done = worlds[1].command(&[
        "source",
        "reassign",
        "shop",
        "--from",
        &format!("{from}:shop"),
    ]);
    assert_eq!(done.code, 0, "{}", done.text());
    wait("a person decides about all", || {
        worlds[1].count("HELD") + worlds[1].count("ERROR") == 11
    });
    let held = worlds[1].ask::<String>(
        "inbox",
        "SELECT message_id FROM inbox WHERE status = 'HELD'",
    );
    let shown = worlds[1].command(&["show", &held.expect("one")]).text();
    assert!(shown.contains("duplicate"), "it warns: {shown}");
    standby.insert("new", 5);
    wait("what is new is sent", || standby.count("SENT") == 5);
    // The lost agent had sent some of those that a person decides about now.
    assert_eq!(worlds[0].vendor.ledger().totals().duplicates, 0);
    agent.stop();
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn other_content_that_an_agent_has_put_back_does_not_stop_one_that_comes_later() {
    let server = Server::start();
    let worlds = agents(1, server.port, "");
    server.insert("order", 1);
    let agent = worlds[0].start();
    wait("it is sent", || server.count("SENT") == 1);
    agent.stop();
    // The server has forgotten that row. Another event under its key is there twice: as an agent
    // has put it back, with a key of its own, and as its program has inserted it again.
    let other = "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload) VALUES ('order:1', 'K', '1', '{}')";
    server.sql(other);
    server.sql("DELETE FROM onceward.outbox WHERE status = 'SENT'");
    server.sql("DELETE FROM onceward.outbox_key WHERE dedup_key = 'order:1'");
    server.sql(other);
    assert_eq!(server.count("PENDING"), 2);
    server.sql("UPDATE onceward.server SET id = ''");
    server.sql("UPDATE onceward.agent SET compared = NULL, told = 0");
    let agent = worlds[0].start();
    the_wait_is_over(&server);
    wait("its row is back", || server.count("SENT") == 1);
    wait("a person decides about the other event", || {
        worlds[0].count("HELD") == 1
    });
    assert_eq!(server.sql("SELECT count(*) FROM onceward.outbox"), "2");
    agent.stop();
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn an_event_that_is_just_being_inserted_again_is_not_sent_again() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    server.insert("order", 1);
    let agent = worlds[0].start();
    wait("it is sent", || server.count("SENT") == 1);
    agent.stop();
    server.sql("DELETE FROM onceward.outbox; DELETE FROM onceward.outbox_key");
    server.sql(
        "UPDATE onceward.server SET id = ''; UPDATE onceward.agent SET compared = NULL, told = 0",
    );
    std::thread::scope(|scope| {
        // Its program has not committed yet when the agent puts the row back.
        scope.spawn(|| {
            server.sql(
                "BEGIN; INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload) VALUES ('order:1', 'K', '01000000001', '{}');
                 SELECT pg_sleep(4); COMMIT",
            )
        });
        let agent = worlds[0].start();
        let compared = "SELECT count(*) FROM onceward.agent WHERE compared = onceward.server_id()";
        wait("it has compared", || server.sql(compared) == "1");
        agent.stop();
    });
    let other = worlds[1].start();
    wait("it has compared, too", || {
        server.sql("SELECT count(*) FROM onceward.agent") == "2"
    });
    the_wait_is_over(&server);
    server.insert("new", 1);
    wait("what is new is sent", || server.count("SENT") == 2);
    assert_eq!(worlds[0].vendor.ledger().totals().arrived, 2);
    other.stop();
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn an_earlier_state_of_the_same_disk_sends_nothing_again() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    let running: Vec<Agent> = worlds.iter().map(World::start).collect();
    server.insert("order", 50);
    wait("all are sent", || server.count("SENT") == 50);
    wait("both have shown themselves again", || {
        server.sql("SELECT min(beats) > 0 FROM onceward.agent") == "t"
    });
    // All is as it was before, also for PostgreSQL itself.
    server.sql(
        "BEGIN; UPDATE onceward.outbox SET status = 'PENDING', claimed_by = NULL, claimed_at_ms = NULL, updated_at_ms = NULL;
         UPDATE onceward.agent SET told = 0, beats = 0; COMMIT",
    );
    wait("the agents have noticed", || {
        server.sql("SELECT since > now() - interval '10 s' FROM onceward.server") == "t"
    });
    the_wait_is_over(&server);
    wait("they have told it", || server.count("SENT") == 50);
    server.insert("new", 5);
    wait("what is new is sent", || server.count("SENT") == 55);
    the_vendor_agrees(&worlds[0], &server);
    running.into_iter().for_each(Agent::stop);
}
