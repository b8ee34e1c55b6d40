//! Copies what is still readable in a database into a sound file, so that the merge never meets a
//! damaged page.
//!
//! An intact file is copied whole. Otherwise each table is read in the order of its row ids. After
//! a damaged page, the read starts again from a later row id, until it finds readable rows. A table
//! without row ids is read from both ends instead.

use std::path::Path;

use rusqlite::{Connection, ErrorCode, OpenFlags, params_from_iter};

use crate::store::db::triggers;

/// After a damaged page, this many row ids are tried one by one before the steps begin to double.
const SINGLE_STEPS: u32 = 10_000;

/// Copies a database. Returns `None` if the file was intact, or else the tables that may have lost
/// rows.
pub(crate) fn copy_readable(from: &Path, to: &Path) -> rusqlite::Result<Option<Vec<String>>> {
    let from = &Connection::open_with_flags(from, OpenFlags::SQLITE_OPEN_READ_ONLY)?;
    // Otherwise SQLite reads nothing from a file that is shorter than its header says.
    from.execute_batch("PRAGMA writable_schema = ON")?;

    let verdict = from.query_row("PRAGMA integrity_check(1)", [], |row| {
        row.get::<_, String>(0)
    });
    let broken_triggers = triggers::broken(from).unwrap_or_default();
    if verdict.is_ok_and(|verdict| verdict == "ok") {
        // That estimate can be wrong. SQLite loads the triggers of the copy, because it could write to it.
        let copied = from.execute("VACUUM INTO ?1", [to.to_string_lossy()]);
        let loaded = copied.and_then(|_| {
            Connection::open(to)?.execute_batch("SELECT 1 FROM sqlite_schema LIMIT 0")
        });
        if loaded.is_ok() || broken_triggers.is_empty() {
            return loaded.map(|_| None);
        }
        let _ = std::fs::remove_file(to);
    }

    // The list of tables can be damaged too.
    let mut select = from.prepare(
        "SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND name NOT GLOB 'sqlite_*'",
    )?;
    let tables: Vec<(String, String)> = select
        .query_map([], |row| Ok((row.get("name")?, row.get("sql")?)))?
        .map_while(Result::ok)
        .collect();
    if tables.is_empty() {
        return Err(crate::store::db::other("none of its tables is readable"));
    }

    let mut select = from.prepare(
        "SELECT rowid, sql FROM sqlite_schema WHERE type <> 'table' AND sql IS NOT NULL",
    )?;
    let others: Vec<(i64, String)> = select
        .query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?
        .map_while(Result::ok)
        .filter(|(row, _)| !broken_triggers.contains(row))
        .collect();

    let mut copy = Connection::open(to)?;
    let tx = copy.transaction()?;
    let mut incomplete = Vec::new();
    for (name, sql) in tables {
        tx.execute_batch(&sql)?;
        if !copy_table(from, &tx, &name)? {
            incomplete.push(name);
        }
    }
    for (_, sql) in &others {
        tx.execute_batch(sql)?;
    }
    tx.commit()?;
    Ok(Some(incomplete))
}

/// All columns of all tables but Litestream's, as text that can be compared.
pub(crate) fn columns(database: &Connection) -> rusqlite::Result<Option<String>> {
    let sql = "SELECT group_concat(t.name || '.' || c.name ORDER BY t.name, c.name) FROM sqlite_schema AS t, pragma_table_info(t.name) AS c
                WHERE t.type = 'table' AND t.name NOT GLOB '_litestream_*' AND t.name NOT GLOB 'sqlite_*'";
    database.query_row(sql, [], |row| row.get(0))
}

/// Copies one table. Returns whether all rows were read.
fn copy_table(from: &Connection, to: &Connection, name: &str) -> rusqlite::Result<bool> {
    let table = format!("\"{}\"", name.replace('"', "\"\""));
    let mut rows = Rows {
        from,
        to,
        table: &table,
        last_rowid: i64::MIN,
        has_lost_some: false,
    };

    if to.prepare(&format!("SELECT rowid FROM {table}")).is_err() {
        // Without row ids there is no way past a damaged page, except from the other end.
        let key = "SELECT group_concat('\"' || name || '\" DESC' ORDER BY pk) FROM pragma_table_info(?1) WHERE pk";
        let key: String = to.query_row(key, [name], |row| row.get(0))?;
        if !rows.copy(&format!("SELECT 0, * FROM {table}"))? {
            rows.copy(&format!("SELECT 0, * FROM {table} ORDER BY {key}"))?;
        }
        return Ok(!rows.has_lost_some);
    }

    let mut after = Some(i64::MIN);
    let mut failures = 0_u32;
    while let Some(start) = after {
        let query = format!(
            "SELECT rowid, * FROM {table} NOT INDEXED WHERE rowid > {start} ORDER BY rowid"
        );
        if rows.copy(&query)? {
            break;
        }

        failures = if rows.last_rowid > start {
            0
        } else {
            failures + 1
        };
        let step = 2_i64.checked_pow(failures.saturating_sub(SINGLE_STEPS));
        after = step.and_then(|step| rows.last_rowid.max(start).max(-1).checked_add(step));
    }
    Ok(!rows.has_lost_some)
}

/// The progress of copying one table.
struct Rows<'a> {
    from: &'a Connection,
    to: &'a Connection,
    table: &'a str,
    last_rowid: i64,
    has_lost_some: bool,
}

impl Rows<'_> {
    /// Copies the rows of a query whose first column is the row id. Returns false if it met damage.
    fn copy(&mut self, query: &str) -> rusqlite::Result<bool> {
        let mut select = self.from.prepare(query)?;
        let columns = select.column_count() - 1;
        let mut insert = self.to.prepare_cached(&format!(
            "INSERT OR IGNORE INTO {} VALUES ({})",
            self.table,
            vec!["?"; columns].join(", ")
        ))?;

        let mut rows = select.query([])?;
        loop {
            let row = match rows.next() {
                Ok(Some(row)) => row,
                Ok(None) => return Ok(true),
                Err(_) => {
                    self.has_lost_some = true;
                    return Ok(false);
                }
            };

            self.last_rowid = self.last_rowid.max(row.get(0)?);
            let values = (1..=columns).map(|column| row.get_ref_unwrap(column));
            match insert.execute(params_from_iter(values)) {
                Err(error) if error.sqlite_error_code() == Some(ErrorCode::DiskFull) => {
                    return Err(error);
                }
                inserted => self.has_lost_some |= inserted.is_err(),
            }
        }
    }
}
