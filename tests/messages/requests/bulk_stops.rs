//! A bulk hold or cancellation beside a followed file that the application has locked.

use std::process::{Child, Stdio};

use rusqlite::Connection;

use crate::support::{Agent, World, wait};

/// A paused agent with one queued message, and the application's connection to a file without WAL.
/// A bulk stop waits after its first pass until the file `gate` exists.
fn paused() -> (World, Agent, Connection) {
    let world = World::new();
    let path = world.path("shop.db");
    let application = Connection::open(&path).unwrap();
    application
        .execute_batch(include_str!("../../../schema.follow.sql"))
        .unwrap();
    world.exits(
        0,
        &["source", "add", "shop", path.to_str().unwrap(), "--follow"],
    );

    let gate = format!("stop-before-wait:{}", world.path("gate").display());
    let agent = world.start_with(&[("WAIT_AT", &gate)]);
    world.exits(0, &["pause"]);
    world.insert("queued");
    wait("it is queued", || world.count("PENDING") == 1);
    (world, agent, application)
}

/// Inserts a row to stop, one that will be skipped, and one that will be parked, without a commit.
fn lock(application: &Connection) {
    let sql = "BEGIN EXCLUSIVE;
        INSERT INTO onceward_log (dedup_key, kind, recipient, payload, destination) VALUES
          ('new', 'K', '01000000002', '{}', NULL), ('skipped', 'K', '01000000003', '{}', NULL), ('parked', 'K', '01000000004', '{}', 'gone')";
    application.execute_batch(sql).unwrap();
}

fn launch(world: &World, line: &str) -> Child {
    let mut command = world.program(&Vec::from_iter(line.split(' ')));
    command.stdout(Stdio::piped()).spawn().unwrap()
}

#[test]
fn a_filter_stops_its_matches_before_the_wait_and_again_after_it() {
    for (line, status) in [
        ("hold --all --kind K", "HELD"),
        ("cancel --all --kind K --state PENDING --yes", "CANCELLED"),
    ] {
        let (world, _agent, application) = paused();
        world.exits(0, &["suppress", "add", "01000000003"]);

        lock(&application);
        let command = launch(&world, line);
        wait("the queued one is stopped", || world.count(status) == 1);
        world.exits(0, &["resume"]);
        let other = "INSERT INTO onceward_log (dedup_key, kind, recipient, payload) VALUES ('other', 'L', '01000000005', '{}')";
        application
            .execute_batch(&format!("{other}; COMMIT"))
            .unwrap();
        wait("only the row of another kind is sent", || {
            ["SENT", "PENDING", "SKIPPED", "PARKED"].map(|one| world.count(one)) == [1; 4]
        });
        world.write("gate", "");

        let output = command.wait_with_output().unwrap();
        let said = String::from_utf8_lossy(&output.stdout);
        assert!(
            output.status.success() && said.starts_with("2 messages are"),
            "{said}"
        );
        assert_eq!(
            [status, "SKIPPED", "PARKED"].map(|one| world.count(one)),
            [2, 1, 1]
        );

        if status == "HELD" {
            world.exits(0, &["release", "--operator-hold", "--yes"]);
            wait("no block has stayed", || world.count("SENT") == 3);
        }
    }
}

#[test]
fn a_table_that_stays_locked_is_named() {
    let (world, _agent, application) = paused();
    world.write("gate", "");
    let row = world.insert_with("batch:flu:1", &[("kind", "'LIST'")]);
    wait("the list is queued", || world.status(&row) == "PENDING");
    lock(&application);

    for (code, line) in [
        (75, "hold --all --kind K"),
        (75, "cancel --all --kind K"),
        (0, "cancel --batch flu"),
    ] {
        let said = world.exits(code, &Vec::from_iter(line.split(' ')));
        assert!(
            said.contains("The table of shop could not be read"),
            "{said}"
        );
    }
    assert_eq!(world.count("CANCELLED"), 2);

    application.execute_batch("ROLLBACK").unwrap();
    wait("a repetition succeeds", || {
        world.command(&["cancel", "--all", "--kind", "K"]).code == 0
    });
}

#[test]
fn an_outbox_that_cannot_be_searched_is_named() {
    let world = World::new();
    let path = world.path("shop.db");
    let application = Connection::open(&path).unwrap();
    application
        .execute_batch("CREATE TABLE orders (id)")
        .unwrap();
    drop(application);
    world.exits(0, &["source", "add", "shop", path.to_str().unwrap()]);
    let _agent = world.start();
    world.exits(0, &["cancel", "--all", "--kind", "K"]);

    std::fs::rename(&path, world.path("away.db")).unwrap();
    let said = world.exits(75, &["cancel", "--all", "--kind", "K"]);
    assert!(
        said.contains("shop") && said.contains("not stopped"),
        "{said}"
    );
    world.exits(0, &["cancel", "--all", "--kind", "K", "--dry-run"]);
    world.exits(0, &["cancel", "--all", "--state", "HELD"]);
}

#[test]
fn a_readable_table_is_no_failure_while_the_agent_is_stopped() {
    let (world, agent, application) = paused();
    agent.stop();
    lock(&application);
    application.execute_batch("COMMIT").unwrap();

    world.exits(0, &["cancel", "--all", "--kind", "K"]);
    assert_eq!(world.count("CANCELLED"), 4);
}

#[test]
fn a_filter_that_takes_no_queued_message_does_not_concern_new_rows() {
    let (world, _agent, application) = paused();
    world.exits(0, &["hold", "queued"]);
    world.write("gate", "");
    lock(&application);

    let said = world.exits(0, &["hold", "--all", "--state", "HELD"]);
    assert!(!said.contains("new rows are not stopped"), "{said}");
}

#[test]
fn a_bulk_resend_during_the_wait_of_a_cancellation_skips_its_matches() {
    let (world, _agent, _application) = paused();
    world.faults(&["status=400"]);
    world.exits(0, &["resume"]);
    wait("it is rejected", || world.count("FAILED") == 1);
    world.exits(0, &["pause"]);

    let mut command = launch(&world, "cancel --all --kind K --yes");
    wait("it waits", || world.path("gate.reached").exists());
    let said = world.exits(0, &["resend", "--all", "--yes"]);
    assert!(said.contains("has matched a bulk cancellation"), "{said}");

    world.write("gate", "");
    assert!(command.wait().unwrap().success());
}

#[test]
fn a_cancellation_counts_the_matches_whose_reports_are_open() {
    let world = World::new();
    let _agent = world.start();
    world.ends(&world.insert("gone"), "SENT", 1);

    let said = world.exits(0, &["cancel", "--all", "--kind", "K"]);
    assert!(said.contains("1 match has gone already"), "{said}");
    let said = world.exits(0, &["cancel", "--all", "--kind", "L"]);
    assert!(said.contains("No message matches kind L"), "{said}");
}
