//! What retention deletes is gone from the disk, and nothing is deleted early.

use std::time::Duration;

use crate::open_readers::reader;
use crate::support::run;
use crate::support::{Agent, World, wait};

const DAY: Duration = Duration::from_secs(86_400);

/// Sent messages whose day has ended, among scheduled ones that keep their pages alive.
fn sent(count: i64) -> (World, Agent) {
    let world = World::new();
    let agent = world.start();
    wait("the first day begins", || world.ask("inbox", "SELECT count(*) > 0 FROM day") == Some(true));
    let insert = "WITH RECURSIVE number (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM number WHERE n < ?1 * 11 / 10)
        INSERT INTO outbox (dedup_key, kind, recipient, payload, not_before_ms)
        SELECT n, 'K', iif(n % 11, '01077770001', '1'), json_quote(iif(n % 11, 'PRIVATE', '') || hex(zeroblob(n % 90))),
               iif(n % 11, NULL, 9000000000000) FROM number";
    world.open("outbox").execute(insert, [count]).unwrap();
    wait("all are sent", || world.count("SENT") == count);
    world.skip(DAY);
    run(&world, &["purge"]);
    assert!(traces(&world) >= 4 * count as usize);
    (world, agent)
}

/// How often a text or a number occurs in the bytes of our files. Reading them drops this process's SQLite locks.
fn traces(world: &World) -> usize {
    let files = ["inbox", "outbox"]
        .into_iter()
        .flat_map(|name| std::fs::read_dir(world.path("state").join(name)).unwrap());
    let count =
        |bytes: Vec<u8>| bytes.windows(7).filter(|part| matches!(*part, b"PRIVATE" | b"0107777")).count();
    files.map(|file| count(std::fs::read(file.unwrap().path()).unwrap_or_default())).sum()
}

#[test]
fn purge_leaves_no_trace_while_the_agent_is_stopped() {
    let (world, agent) = sent(1_000);
    agent.stop();
    world.skip(31 * DAY);
    wait("the clock is trusted", || world.command(&["purge"]).code == 0);
    assert_eq!(traces(&world), 0);
}

#[test]
fn purge_leaves_no_trace_once_readers_have_left() {
    let (world, _agent) = sent(1_000);
    let readers = [reader(&world, "inbox"), reader(&world, "outbox")];
    world.skip(31 * DAY);
    run(&world, &["purge"]);
    drop(readers);
    wait("the text is erased", || traces(&world) == 0);
}

#[test]
fn automatic_retention_leaves_no_trace() {
    let (world, _agent) = sent(60);
    world.skip(31 * DAY);
    wait("the text is erased", || traces(&world) == 0);
}

#[test]
fn a_row_that_was_sent_under_a_1970_clock_stays_in_the_outbox() {
    let world = World::new();
    world.set_clock_off(10_000 - world.now_ms());
    let _agent = world.start();
    let id = world.insert("order");
    world.ends(&id, "SENT", 1);
    // A row that the inbox has forgotten shows when the outbox has been cleaned.
    let forgotten = "BEGIN IMMEDIATE; INSERT INTO outbox (dedup_key, kind, recipient, payload, message_id) VALUES ('old', 'K', '1', '{}', 'old');
                     UPDATE outbox SET status = 'SENT', updated_at_ms = 1 WHERE message_id = 'old'; COMMIT";
    world.open("outbox").execute_batch(forgotten).unwrap();
    world.set_clock_off(0);
    wait("the first day begins", || world.ask("inbox", "SELECT count(*) > 0 FROM day") == Some(true));
    world.skip(DAY);
    wait("the outbox is cleaned", || world.told("old").is_empty());
    assert_eq!(world.told(&id), "SENT");
}
