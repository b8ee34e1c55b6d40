//! Copies of an agent that no witness can tell apart: whoever copies a whole machine copies its id
//! and its witness, too. The shared outbox knows better.

use onceward::internal::outbox::Outbox;
use onceward::internal::outbox::PostgresOutbox;

use crate::postgres::Server;
use crate::support::{Agent, World, programs, wait};
use crate::{agents, outbox, the_vendor_agrees};

/// An agent that has claimed messages and cannot send them.
fn one_with_messages(server: &Server, worlds: &[World]) -> Agent {
    worlds[0].vendor.refuse(true).expect("the vendor is away");
    server.insert("order", 20);
    let agent = worlds[0].start();
    wait("it has some", || server.count("PUBLISHED") > 1);
    agent
}

fn copy(from: &World, to: &World, files: &[&str]) {
    for file in files {
        let (from, to) = (from.path(file), to.path(file));
        let done = programs::command("cp")
            .arg("-aT")
            .args([from, to])
            .status()
            .expect("cp runs");
        assert!(done.success());
    }
}

fn is_copy(world: &World) -> bool {
    world
        .ask::<String>("inbox", "SELECT value FROM meta WHERE key = 'held'")
        .is_some()
}

#[test]
#[ignore = "needs PostgreSQL"]
fn of_two_copies_of_a_machine_one_sends() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    one_with_messages(&server, &worlds).kill();
    copy(&worlds[0], &worlds[1], &["state", "state-witness"]);
    worlds[0].vendor.refuse(false).expect("it is back");
    let running: Vec<Agent> = worlds.iter().map(World::start).collect();
    // Some were perhaps being sent when it was killed.
    wait("all have ended", || {
        server.count("SENT") + server.count("ERROR") == 20
    });
    wait("the other one knows", || worlds.iter().any(is_copy));
    the_vendor_agrees(&worlds[0], &server);
    assert!(!worlds.iter().all(is_copy));
    running.into_iter().for_each(Agent::stop);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_machine_that_went_back_to_a_snapshot_sends_nothing_again() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    let agent = one_with_messages(&server, &worlds);
    std::fs::create_dir_all(worlds[1].path("snapshot")).expect("made");
    let snapshot = worlds[1].path("snapshot/inbox.db");
    worlds[0]
        .open("inbox")
        .execute("VACUUM INTO ?1", [snapshot.to_str()])
        .expect("copied");
    copy(&worlds[0], &worlds[1], &["state-witness"]);
    worlds[0].vendor.refuse(false).expect("it is back");
    wait("all are sent", || server.count("SENT") == 20);
    agent.kill();
    for file in ["inbox.db-wal", "inbox.db-shm"] {
        let _ = std::fs::remove_file(worlds[0].path("state/inbox").join(file));
    }
    std::fs::rename(snapshot, worlds[0].database("inbox")).expect("back");
    copy(&worlds[1], &worlds[0], &["state-witness"]);
    let agent = worlds[0].start();
    wait("it knows", || is_copy(&worlds[0]));
    let status = worlds[0].command(&["status"]);
    assert!(
        status.out.contains("Sending is suspended: ") && status.out.contains("onceward check"),
        "{}",
        status.text()
    );
    the_vendor_agrees(&worlds[0], &server);
    agent.stop();
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_machine_that_went_back_with_its_memory_stops_by_itself() {
    let server = Server::start();
    let worlds = agents(1, server.port, "");
    let agent = worlds[0].start();
    server.insert("order", 5);
    wait("all are sent", || server.count("SENT") == 5);
    // The outbox has heard more from this agent than the agent itself knows.
    server.sql("UPDATE onceward.agent SET told = told + 100");
    wait("it knows", || is_copy(&worlds[0]));
    server.insert("later", 5);
    wait("people are told", || {
        worlds[0]
            .command(&["status"])
            .out
            .contains("Sending is suspended: ")
    });
    assert_eq!(worlds[0].vendor.ledger().totals().arrived, 5);
    agent.stop();
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_copy_waits_for_an_agent_that_lives_on_another_machine() {
    let server = Server::start();
    let compare = |outbox: &mut PostgresOutbox, runs: &[&str]| {
        let runs: Vec<String> = runs.iter().map(|run| (*run).to_owned()).collect();
        outbox.compare(&runs, &[], 0, true)
    };
    let may_send = |outbox: &mut PostgresOutbox| {
        outbox
            .look()
            .expect("looked")
            .permission
            .is_some_and(|permission| permission.until.is_some())
    };
    let (mut first, mut copy, mut later) = (
        outbox(&server, "shop"),
        outbox(&server, "shop"),
        outbox(&server, "shop"),
    );
    assert!(compare(&mut first, &["a/1"]).expect("compared").is_some());
    assert!(
        compare(&mut copy, &["a/1", "b/2"]).is_err(),
        "the first one may still be there"
    );
    assert!(may_send(&mut first));
    first
        .exchange(&[], &[], &Default::default())
        .expect("it lives");
    assert!(
        compare(&mut copy, &["a/1", "b/2"])
            .expect("asked")
            .is_none(),
        "it is a copy"
    );
    // The machine was moved: the first one ended a minute ago.
    server.pass_a_minute();
    assert!(
        compare(&mut later, &["a/1", "c/3"])
            .expect("compared")
            .is_some()
    );
    assert!(may_send(&mut later) && !may_send(&mut first));
    assert!(
        compare(&mut first, &["a/1"]).expect("asked").is_none(),
        "now this one is the copy"
    );
    // It comes back just when a person gives its messages away.
    server.pass_a_minute();
    std::thread::scope(|scope| {
        scope.spawn(|| {
            server
                .sql("BEGIN; UPDATE onceward.agent SET seen_at = NULL; SELECT pg_sleep(2); COMMIT")
        });
        wait("somebody does", || {
            server.sql("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'") == "1"
        });
        assert!(!may_send(&mut later));
    });
}
