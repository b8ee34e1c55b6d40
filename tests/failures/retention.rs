//! What retention deletes is gone from the disk, and nothing is deleted early.

use std::time::Duration;

use crate::open_readers::reader;
use crate::support::{Agent, World, programs, run, wait};

const DAY: Duration = Duration::from_secs(86_400);

/// Sent messages whose day has ended, among scheduled ones that keep their pages alive.
fn sent(count: i64) -> (World, Agent) {
    sent_in(World::new(), count)
}

fn sent_in(world: World, count: i64) -> (World, Agent) {
    let agent = world.start();
    wait("the first day begins", || {
        world.ask("inbox", "SELECT count(*) > 0 FROM day") == Some(true)
    });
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

/// How often a text or a number occurs in the bytes of our files. Reading them drops this process's
/// SQLite locks.
fn traces(world: &World) -> usize {
    let files = ["inbox", "outbox"]
        .into_iter()
        .flat_map(|name| std::fs::read_dir(world.path("state").join(name)).unwrap());
    let count = |bytes: Vec<u8>| {
        bytes
            .windows(7)
            .filter(|part| matches!(*part, b"PRIVATE" | b"0107777"))
            .count()
    };
    files
        .map(|file| count(std::fs::read(file.unwrap().path()).unwrap_or_default()))
        .sum()
}

#[test]
fn purge_leaves_no_trace_while_the_agent_is_stopped() {
    let (world, agent) = sent(1_000);
    agent.stop();
    world.skip(31 * DAY);
    wait("the clock is trusted", || {
        world.command(&["purge"]).code == 0
    });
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

fn is_erased(world: &World) -> bool {
    let sql = "SELECT count(*) = 2 AND min(value) = max(value) FROM meta WHERE key IN ('erase wiped', 'erase rebuilt')";
    world.ask("inbox", sql) == Some(true)
}

#[test]
fn automatic_retention_finishes_in_a_large_file() {
    let world = World::new();
    let ballast =
        "PRAGMA synchronous = OFF; PRAGMA journal_mode = OFF; PRAGMA page_size = 65536; VACUUM;
                   CREATE TABLE ballast AS SELECT zeroblob(65 << 20); PRAGMA journal_mode = WAL";
    world.open("outbox").execute_batch(ballast).unwrap();
    let (world, _agent) = sent_in(world, 60);
    world.skip(31 * DAY);
    world.hurry("the erasure is complete", || is_erased(&world));
    wait("no trace is left", || traces(&world) == 0);
    assert_eq!(world.rows("outbox", "PRAGMA integrity_check"), "ok");
    world.ends(&world.insert("next"), "SENT", 1);
}

#[test]
#[ignore = "needs root, to mount a small disk"]
fn erasure_waits_for_space_says_why_and_lets_sending_continue() {
    struct Mount(std::path::PathBuf);
    impl Drop for Mount {
        fn drop(&mut self) {
            let _ = programs::command("umount")
                .arg("--lazy")
                .arg(&self.0)
                .status();
        }
    }
    let mount = |options: &str, path: &std::path::Path| {
        let status = programs::command("mount")
            .args(["-t", "tmpfs", "-o", options, "tmpfs"])
            .arg(path)
            .status();
        assert!(status.unwrap().success());
    };
    programs::require_root();
    let world = World::new();
    std::fs::remove_dir_all(world.path("state-witness")).unwrap();
    mount("size=80m", &world.path("state"));
    let disk = Mount(world.path("state"));
    world.exits(0, &["init"]);
    let (world, _agent) = sent_in(world, 60);
    let _disk = disk; // unmounted before the folder is removed
    world.skip(31 * DAY);
    world.hurry("status says why", || {
        world
            .command(&["status"])
            .text()
            .contains("needs 80 MiB of free disk space")
    });
    world.ends(&world.insert("next"), "SENT", 1);
    assert!(!is_erased(&world));
    mount("remount,size=128m", &world.path("state"));
    world.skip(Duration::from_secs(60));
    world.hurry("the text is erased", || {
        is_erased(&world) && traces(&world) == 0
    });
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
    wait("the first day begins", || {
        world.ask("inbox", "SELECT count(*) > 0 FROM day") == Some(true)
    });
    world.skip(DAY);
    wait("the outbox is cleaned", || world.told("old").is_empty());
    assert_eq!(world.told(&id), "SENT");
}
