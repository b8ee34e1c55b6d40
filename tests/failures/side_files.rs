//! Files that the agent writes together with other programs: a deleted `-wal` or `-shm`, and a
//! status that an application sets.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Stdio};

use crate::support::{World, programs, side_by_side, wait};

const OPT_OUT: &str = "INSERT INTO suppress (recipient) VALUES ('01000000002');";

fn message(key: &str, recipient: &str) -> String {
    format!(
        "INSERT INTO outbox (dedup_key, kind, recipient, payload, message_id) VALUES ('{key}', 'K', '{recipient}', '{{}}', '{key}');"
    )
}

/// The `sqlite3` shell, because all connections of one process share their side files.
struct Shell(Child);

impl Shell {
    fn open(world: &World) -> Self {
        let mut command = programs::command(programs::find("sqlite3"));
        let command = command
            .arg("-bail")
            .arg(world.database("outbox"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        Self(command.spawn().unwrap())
    }

    /// Whether the statements succeeded.
    fn run(&mut self, sql: &str) -> bool {
        writeln!(
            self.0.stdin.as_ref().unwrap(),
            ".timeout 60000\n{sql}\nSELECT 'done';"
        )
        .unwrap();
        BufReader::new(self.0.stdout.as_mut().unwrap())
            .lines()
            .any(|line| line.unwrap() == "done")
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        drop(self.0.stdin.take());
        let _ = self.0.wait();
    }
}

fn delete(world: &World, database: &str, ends: &[&str]) {
    for end in ends {
        std::fs::remove_file(format!("{}{end}", world.database(database).display())).unwrap();
    }
}

#[track_caller]
fn assert_reported(world: &World, file: &str) {
    wait("status names the file", || {
        world.command(&["status"]).text().contains(file)
    });
    let check = world.command(&["check"]);
    assert!(
        check.code != 0 && check.text().contains(file),
        "{}",
        check.text()
    );
}

#[test]
#[ignore = "needs sqlite3"]
fn f38_commits_survive_the_deletion_of_the_side_files_of_the_outbox() {
    for is_killed in [false, true] {
        side_by_side([&["-shm"][..], &["-wal"], &["-wal", "-shm"]], |ends| {
            let world = World::new();
            let agent = world.start();
            world.ends(&world.insert("first"), "SENT", 1);
            world.exits(0, &["pause"]);
            let opted_out = world.insert_with("opted-out", &[("recipient", "'01000000002'")]);
            wait("it waits", || world.told(&opted_out) == "PUBLISHED");
            delete(&world, "outbox", ends);
            // With only the WAL deleted, SQLite may notice that the index describes another file.
            let is_committed = Shell::open(&world).run(&format!(
                "BEGIN; {OPT_OUT} {} COMMIT;",
                message("late", "01000000003")
            ));
            assert!(is_committed || ends == ["-wal"]);
            world.exits(0, &["resume"]);
            assert_reported(&world, &format!("outbox.db{}", ends[0]));
            assert_eq!(world.vendor.ledger().totals().arrived, 1);

            if is_killed {
                agent.kill()
            } else {
                agent.stop()
            }
            let _agent = world.start();
            if is_committed {
                world.ends("late", "SENT", 1);
                world.ends(&opted_out, "SKIPPED", 0);
            }
            assert_eq!(world.rows("outbox", "PRAGMA integrity_check"), "ok");
        });
    }
}

#[test]
#[ignore = "needs sqlite3"]
fn the_commits_of_a_program_that_keeps_the_deleted_files_open_survive_too() {
    let world = World::new();
    let agent = world.start();
    let mut old = Shell::open(&world);
    assert!(old.run(&message("first", "01000000001")));
    world.ends("first", "SENT", 1);
    delete(&world, "outbox", &["-wal", "-shm"]);
    assert!(Shell::open(&world).run(&message("new", "01000000003")));
    assert_reported(&world, "outbox.db-wal");
    assert!(old.run(&format!(
        "{OPT_OUT} {} {}",
        message("old", "01000000004"),
        message("opted-out", "01000000002")
    )));
    assert!(old.run(&message("cancelled", "01000000005")));
    assert!(
        Shell::open(&world)
            .run("INSERT INTO outbox_request (dedup_key, action) VALUES ('cancelled', 'cancel');")
    );
    drop(old);
    agent.stop();
    let _agent = world.start();
    world.ends("new", "SENT", 1);
    world.ends("old", "SENT", 1);
    world.ends("cancelled", "CANCELLED", 0);
    world.ends("opted-out", "SKIPPED", 0);
    assert_eq!(world.requests("first"), 1);
}

#[test]
fn an_outbox_that_was_locked_at_the_start_is_guarded_too() {
    let world = World::new();
    let producer = world.open("outbox");
    producer
        .execute_batch("PRAGMA journal_mode = DELETE; BEGIN IMMEDIATE")
        .unwrap();
    let _agent = world.launch(&[]);
    wait("it runs", || {
        world.ask("inbox", "SELECT 1 FROM meta WHERE key = 'running'") == Some(1)
    });
    drop(producer);
    world.ends(&world.insert("first"), "SENT", 1);
    delete(&world, "outbox", &["-shm"]);
    assert_reported(&world, "outbox.db-shm");
}

#[test]
fn the_inbox_keeps_its_history_when_its_side_files_are_deleted() {
    side_by_side([&["-shm"][..], &["-wal"], &["-wal", "-shm"]], |ends| {
        let world = World::new();
        let agent = world.start();
        let first = world.insert("first");
        world.ends(&first, "SENT", 1);
        delete(&world, "inbox", ends);
        let second = world.insert("second");
        wait("it is noticed", || {
            agent
                .log()
                .contains(&format!("inbox.db{} was deleted", ends[0]))
        });
        assert_eq!(world.requests(&second), 0);
        agent.kill();
        let _agent = world.start();
        world.ends(&second, "SENT", 1);
        world.ends(&first, "SENT", 1);
    });
}

#[test]
fn the_status_of_a_claimed_row_cannot_be_set() {
    let world = World::new();
    let id = world.insert_with(
        "claimed",
        &[("not_before_ms", &(world.now_ms() + 3_600_000).to_string())],
    );
    world.insert("unclaimed");
    let outbox = world.open("outbox");
    outbox
        .execute_batch("UPDATE outbox SET status = 'CANCELLED' WHERE dedup_key = 'unclaimed'")
        .unwrap();
    let _agent = world.start();
    wait("it is claimed", || world.told(&id) == "PUBLISHED");
    for change in [
        "status = 'CANCELLED'",
        "status = 'PENDING', reason = 'CANCEL: no', updated_at_ms = 1",
        "message_id = 'other'",
    ] {
        let error = outbox
            .execute_batch(&format!(
                "UPDATE outbox SET {change} WHERE dedup_key = 'claimed'"
            ))
            .expect_err(change);
        assert!(error.to_string().contains("outbox_request"), "{error}");
    }
    world.exits(0, &["cancel", "claimed"]);
    world.ends(&id, "CANCELLED", 0);
    assert_eq!(world.vendor.ledger().totals().arrived, 0);
}
