//! Programs in other languages write to the outbox, with the SQLite of this machine.

use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use onceward::internal::db;
use rusqlite::Connection;

use crate::support::programs;

const JOURNALS: [&str; 2] = ["WAL", "DELETE"];

/// An application's file with an outbox.
fn app(dir: &tempfile::TempDir, journal: &str) -> PathBuf {
    let path = dir.path().join(journal);
    let connection = Connection::open(&path).expect("opened");
    connection
        .pragma_update(None, "journal_mode", journal)
        .expect("set");
    connection
        .execute_batch(db::schema("outbox"))
        .expect("made");
    path
}

fn counts(path: &Path, first: &str, second: &str) -> (i64, i64) {
    let sql = format!("SELECT (SELECT count(*) FROM {first}), (SELECT count(*) FROM {second})");
    let connection = Connection::open(path).expect("opened");
    connection
        .query_row(&sql, [], |row| Ok((row.get(0)?, row.get(1)?)))
        .expect("counted")
}

fn run(command: &mut Command) -> Output {
    command.output().expect("sqlite3 is on PATH")
}

#[test]
#[ignore = "needs sqlite3"]
fn f23_the_first_row_of_a_key_stands_whatever_statement_comes_second() {
    let dir = tempfile::tempdir().expect("a folder");
    for journal in JOURNALS {
        let path = app(&dir, journal);
        // What is inserted, and how many rows are then in `outbox` and in `outbox_conflict`.
        for (how, rows, counted) in [
            (
                "INSERT",
                "('A', 'K', '1', '{}') ON CONFLICT (dedup_key) DO NOTHING",
                Ok((1, 0)),
            ),
            (
                "INSERT",
                "('A', 'K', '1', '{}') ON CONFLICT (dedup_key) DO NOTHING",
                Ok((1, 0)),
            ),
            ("INSERT", "('A', 'K', '1', '{}')", Ok((1, 0))),
            ("INSERT OR REPLACE", "('A', 'K', '1', '{}')", Ok((1, 0))),
            (
                "INSERT",
                "('A', 'K', '2', '{}') ON CONFLICT (dedup_key) DO NOTHING",
                Ok((1, 1)),
            ),
            ("INSERT OR IGNORE", "('A', 'K', '2', '{}')", Ok((1, 1))),
            ("INSERT OR REPLACE", "('A', 'K', '3', '{}')", Ok((1, 2))),
            (
                "INSERT",
                "('B', 'K', '1', '{}'), ('A', 'K', '4', '{}'), ('C', 'K', '1', '{}')",
                Ok((3, 3)),
            ),
            // Nothing is dropped without an error.
            (
                "INSERT OR IGNORE",
                "('D', 'K', '1', NULL)",
                Err("onceward: payload must be JSON text"),
            ),
            (
                "INSERT",
                "('D' || char(0, 10), 'K', '1', '{}')",
                Err("must not contain a NUL"),
            ),
        ] {
            let sql =
                format!("{how} INTO outbox (dedup_key, kind, recipient, payload) VALUES {rows}");
            let done = run(programs::command("sqlite3").arg(&path).arg(&sql));
            let said = String::from_utf8_lossy(&done.stderr);
            match counted {
                Ok(counted) => {
                    assert!(done.status.success(), "{sql}: {said}");
                    assert_eq!(
                        counts(&path, "outbox", "outbox_conflict"),
                        counted,
                        "{journal}: {sql}"
                    );
                }
                Err(why) => assert!(
                    !done.status.success() && said.contains(why),
                    "{sql}: {said}"
                ),
            }
        }
    }
}

#[test]
fn what_the_agent_has_taken_stays_as_it_is() {
    let dir = tempfile::tempdir().expect("a folder");
    let outbox = Connection::open(app(&dir, "WAL")).expect("opened");
    let insert =
        "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('A', 'K', '1', '{}')";
    outbox.execute(insert, []).expect("inserted");
    outbox
        .execute("UPDATE outbox SET status = 'PUBLISHING'", [])
        .expect("claimed");
    for change in [
        "UPDATE outbox SET dedup_key = 'B'",
        "UPDATE outbox SET payload = '[]'",
        "DELETE FROM outbox",
    ] {
        assert!(outbox.execute(change, []).is_err(), "{change}");
    }
}
