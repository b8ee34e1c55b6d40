//! Looks at SQLite files without checkpointing them: a leftover WAL is for the program under test
//! to find.

use std::collections::BTreeMap;
use std::path::Path;

use rusqlite::config::DbConfig;
use rusqlite::{Connection, OpenFlags};

use crate::support::{SOON, World, rows_as_text};

#[track_caller]
fn open(path: &Path) -> Connection {
    let connection = Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_WRITE)
        .expect("the file opens");
    connection
        .set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true)
        .expect("configured");
    connection.busy_timeout(SOON).expect("configured");
    connection
}

#[track_caller]
pub fn execute(path: &Path, sql: &str) {
    open(path).execute_batch(sql).expect(sql);
}

/// One line per row, with `|` between columns.
#[track_caller]
pub fn query(path: &Path, sql: &str) -> String {
    rows_as_text(&open(path), sql).expect(sql)
}

fn meta_table(path: &Path) -> &'static str {
    if path.ends_with("inbox.db") {
        "meta"
    } else {
        "outbox_meta"
    }
}

pub fn version(path: &Path) -> u32 {
    query(
        path,
        &format!(
            "SELECT value FROM {} WHERE key = 'schema'",
            meta_table(path)
        ),
    )
    .parse()
    .expect("a number")
}

pub fn set_version(path: &Path, version: u32) {
    execute(
        path,
        &format!(
            "UPDATE {} SET value = {version} WHERE key = 'schema'",
            meta_table(path)
        ),
    );
}

/// The format versions of `inbox.db` and `outbox.db`.
pub fn own_versions(world: &World) -> [u32; 2] {
    ["inbox", "outbox"].map(|name| version(&world.database(name)))
}

/// The bytes of a database and its WAL. Closing a file drops this process's SQLite locks, so the
/// test must have no connection to it.
pub fn bytes(path: &Path) -> Vec<u8> {
    let wal = std::fs::read(path.with_extension("db-wal")).unwrap_or_default();
    [std::fs::read(path).expect("the file exists"), wal].concat()
}

/// The definition of every table, index, trigger and view, without comments and without whitespace
/// outside string literals.
pub fn schema(path: &Path) -> Vec<String> {
    let sql = query(
        path,
        "SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL ORDER BY name",
    );
    let (mut compact, mut in_literal) = (String::new(), false);
    for line in sql.lines() {
        for (offset, character) in line.char_indices() {
            if !in_literal && line[offset..].starts_with("--") {
                break;
            }
            in_literal ^= character == '\'';
            if in_literal || !character.is_whitespace() {
                compact.push(character);
            }
        }
    }
    compact.split("CREATE").map(str::to_owned).collect()
}

/// All rows of a database except its format version, by the query that returned them.
pub struct Snapshot(BTreeMap<String, String>);

impl Snapshot {
    pub fn of(path: &Path) -> Self {
        let selects = query(
            path,
            "SELECT 'SELECT ' || group_concat(printf('typeof([%s]), hex([%s])', c.name, c.name)) || ' FROM ' || t.name
                    || iif(t.name LIKE '%meta', ' WHERE key <> ''schema''', '')
               FROM sqlite_schema AS t, pragma_table_info(t.name) AS c WHERE t.type = 'table' GROUP BY t.name",
        );
        Self(
            selects
                .lines()
                .map(|select| (select.to_owned(), query(path, select)))
                .collect(),
        )
    }

    /// Every row is still there, unchanged. New tables, columns and rows are allowed.
    #[track_caller]
    pub fn assert_survives_in(&self, path: &Path) {
        assert_eq!(query(path, "PRAGMA integrity_check"), "ok");
        for (select, before) in &self.0 {
            let after = query(path, select);
            for row in before.lines() {
                assert!(after.lines().any(|kept| kept == row), "{select} lost {row}");
            }
        }
    }
}
