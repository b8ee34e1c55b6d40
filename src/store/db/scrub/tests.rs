//! SQLite itself judges the result: its integrity check passes, and every row is as in a twin that
//! was never scrubbed.

use std::path::PathBuf;

use rusqlite::types::Value;

use super::*;
use crate::store::db;

const SCHEMA: &str = "CREATE TABLE t (id INTEGER PRIMARY KEY, name TEXT, body TEXT); CREATE INDEX by_name ON t (name)";

struct Twins {
    _folder: tempfile::TempDir,
    path: PathBuf,
    /// The one to scrub comes first.
    writers: [Connection; 2],
    dice: fastrand::Rng,
}

impl Twins {
    /// Has deleted all rows with the word PRIVATE.
    fn new(page_bytes: u32, secure_delete: bool, rows: usize) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("db");
        let file = db::create_with_pages(&path, SCHEMA, page_bytes).expect("created");
        file.pragma_update(None, "secure_delete", secure_delete)
            .expect("set");
        file.execute_batch("PRAGMA synchronous = OFF; PRAGMA busy_timeout = 0")
            .expect("set");
        let twin = Connection::open_in_memory().expect("opens");
        twin.execute_batch(SCHEMA).expect("created");
        let mut twins = Self {
            _folder: folder,
            path,
            writers: [file, twin],
            dice: fastrand::Rng::with_seed(1),
        };
        twins.write(&["PRIVATE", "kept"], rows);
        twins.run("DELETE FROM t WHERE body GLOB 'PRIVATE*'");
        twins
    }

    fn run(&self, sql: &str) {
        self.writers
            .iter()
            .for_each(|writer| writer.execute_batch(sql).expect("not locked"));
    }

    /// Inserts, replaces and deletes rows all over the table, some of them with overflow pages.
    fn write(&mut self, words: &[&str], rows: usize) {
        let mut sql = String::from("BEGIN;");
        for _ in 0..rows {
            let word = words[self.dice.usize(..words.len())];
            let dice = &mut self.dice;
            let id = dice.u16(..20_000);
            let name = dice.u32(..);
            let other = dice.u16(..20_000);
            let longest = if dice.u8(..8) == 0 { 400 } else { 30 };
            let body = word.repeat(dice.usize(1..longest));
            sql += &format!(
                "REPLACE INTO t VALUES ({id}, '{name} {word}', '{body}'); DELETE FROM t WHERE id = {other};"
            );
        }
        self.run(&(sql + "COMMIT"));
    }

    fn traces(&self) -> u32 {
        let sql = "SELECT count(*) FROM sqlite_dbpage WHERE instr(data, CAST('PRIVATE' AS BLOB))";
        self.writers[0]
            .query_row(sql, [], |row| row.get(0))
            .expect("counted")
    }

    #[track_caller]
    fn assert_clean_and_intact(&self) {
        assert_eq!(self.traces(), 0);
        let [rows, expected] = self.writers.each_ref().map(|writer| {
            let mut all = writer
                .prepare("SELECT id || name || body FROM t UNION ALL SELECT * FROM pragma_integrity_check")
                .expect("prepared");
            Vec::from_iter(
                all.query_map([], |row| row.get::<_, Value>(0)).expect("read").map(|row| row.expect("a row")),
            )
        });
        assert!(
            rows == expected,
            "the rows differ, or the file is damaged: {:?}",
            rows.last()
        );
    }
}

#[test]
fn remnants_go_and_rows_stay_while_another_connection_writes_in_every_pause() {
    for (page_bytes, secure_delete, rows) in [
        (512, false, 6_000),
        (1_024, true, 3_000),
        (4_096, false, 3_000),
        (65_536, false, 3_000),
    ] {
        let mut twins = Twins::new(page_bytes, secure_delete, rows);
        assert!(secure_delete || twins.traces() > 0, "{page_bytes}");
        scrub(&twins.path.clone(), &mut |_| {
            twins.write(&["new"], 30);
            true
        })
        .expect("scrubbed");
        twins.assert_clean_and_intact();
    }
}

/// The list of the snapshot is too long for one transaction, and its last pages get new rows before
/// their turn.
#[test]
fn a_free_page_that_is_reused_after_the_snapshot_keeps_its_new_content() {
    let mut twins = Twins::new(512, false, 0);
    twins.run("INSERT INTO t VALUES (1, '', replace(hex(zeroblob(100000)), '0', 'PRIVATE')); DELETE FROM t");
    let path = twins.path.clone();
    let mut is_reused = false;
    let mut traces = twins.traces();
    scrub(&path, &mut |_| {
        if !is_reused && traces > twins.traces() {
            twins.run("INSERT INTO t VALUES (1, '', hex(zeroblob(600000)))");
            twins.write(&["new"], 300);
            is_reused = true;
        }
        traces = twins.traces();
        true
    })
    .expect("scrubbed");
    assert!(is_reused);
    twins.assert_clean_and_intact();
}

/// The file is large enough for a pause during each survey.
#[test]
fn steady_allocations_from_a_stale_freelist_do_not_keep_a_scrub_from_finishing() {
    let twins = Twins::new(512, false, 0);
    twins.run("INSERT INTO t VALUES (1, '', replace(hex(zeroblob(320000)), '0', 'PRIVATE')); DELETE FROM t");
    scrub(&twins.path, &mut |_| {
        twins.run("INSERT INTO t VALUES (NULL, '', hex(zeroblob(260)))");
        true
    })
    .expect("scrubbed");
    twins.assert_clean_and_intact();
}

#[test]
fn a_page_that_is_both_free_and_in_use_is_left_alone() {
    let twins = Twins::new(1_024, false, 300);
    let file = &twins.writers[0];
    let trunk = page::first_trunk(&read(file, 1).expect("read").expect("a page"));
    let mut page = read(file, trunk).expect("read").expect("a freelist");
    page[4..12].copy_from_slice(&[0, 0, 0, 1, 0, 0, 0, 2]); // its only leaf is the table's root
    file.execute(
        "UPDATE sqlite_dbpage SET data = ?2 WHERE pgno = ?1",
        params![trunk, page],
    )
    .expect("damaged");
    let version = || file.query_row("PRAGMA data_version", [], |row| row.get::<_, i64>(0));
    let before = version();
    assert!(matches!(
        scrub(&twins.path, &mut |_| true),
        Err(ScrubError::Sqlite(_))
    ));
    assert_eq!(version(), before, "nothing was written");
    let bytes = |writer: &Connection| {
        writer.query_row("SELECT sum(length(body)) FROM t", [], |row| {
            row.get::<_, i64>(0)
        })
    };
    assert_eq!(bytes(file), bytes(&twins.writers[1]));
}

#[test]
fn an_interrupted_scrub_says_so_and_pointer_maps_are_refused() {
    let twins = Twins::new(1_024, true, 300);
    assert!(matches!(
        scrub(&twins.path, &mut |_| false),
        Err(ScrubError::Interrupted)
    ));
    twins.run("PRAGMA auto_vacuum = FULL; VACUUM");
    assert!(matches!(
        scrub(&twins.path, &mut |_| true),
        Err(ScrubError::Unsupported)
    ));
}
