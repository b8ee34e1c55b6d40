//! Statements that act on a whole database.

use std::path::Path;

use rusqlite::{Connection, Result};

/// Makes a consistent snapshot. Fails on a damaged file.
pub(crate) fn copy_rows(database: &Connection, to: &Path) -> Result<()> {
    database
        .execute("VACUUM INTO ?1", [to.to_string_lossy()])
        .map(drop)
}

/// In memory, the temporary copy would exceed the service's limit.
pub(crate) fn rebuild(database: &Connection) -> Result<()> {
    database.execute_batch("PRAGMA temp_store = FILE; VACUUM")
}

/// Copies most frames of the WAL without blocking writers.
pub(crate) fn checkpoint(database: &Connection) -> Result<()> {
    database.query_row("PRAGMA wal_checkpoint(PASSIVE)", [], |_| Ok(()))
}

/// Needs exclusive access, and checkpoints the file.
pub(crate) fn leave_wal_mode(database: &Connection) -> Result<()> {
    database.query_row("PRAGMA journal_mode = DELETE", [], |_| Ok(()))
}

pub(crate) fn page_bytes(database: &Connection) -> Result<u32> {
    database.pragma_query_value(None, "page_size", |row| row.get(0))
}

/// For the `sqlite3` program.
pub(crate) fn attach_as_producers(uri: &str) -> String {
    format!("ATTACH '{}' AS producers", uri.replace('\'', "''"))
}
