//! Statements that act on a whole database.

use std::path::Path;

use rusqlite::{Connection, ErrorCode, Result};

/// Copies a consistent snapshot to a new file. Fails on an unreadable page, but copies an index
/// that disagrees with its table.
pub(crate) fn copy_rows(database: &Connection, to: &Path) -> Result<()> {
    database.execute("VACUUM INTO ?1", [to.to_string_lossy()])?;
    Ok(())
}

/// Rewrites the database without its free pages. The temporary copy is a file, because in memory it
/// would exceed the service's limit.
pub(crate) fn rebuild(database: &Connection) -> Result<()> {
    database.execute_batch("PRAGMA temp_store = FILE; VACUUM")
}

/// Builds each index anew from its table. An index stays as it is if the table is damaged, or has
/// rows that the index forbids.
pub(crate) fn rebuild_indexes(database: &Connection) -> Result<()> {
    let statements: Vec<String> = database
        .prepare("SELECT format('REINDEX \"%w\"', name) FROM sqlite_schema WHERE type = 'index'")?
        .query_map([], |row| row.get(0))?
        .collect::<Result<_>>()?;

    for statement in statements {
        if let Err(error) = database.execute_batch(&statement)
            && !matches!(
                error.sqlite_error_code(),
                Some(ErrorCode::ConstraintViolation | ErrorCode::DatabaseCorrupt)
            )
        {
            return Err(error);
        }
    }
    Ok(())
}

/// Copies most frames of the WAL without blocking writers.
pub(crate) fn checkpoint(database: &Connection) -> Result<()> {
    database.query_row("PRAGMA wal_checkpoint(PASSIVE)", [], |_| Ok(()))
}

/// Checkpoints the database and switches it to a rollback journal. Needs exclusive access.
pub(crate) fn leave_wal_mode(database: &Connection) -> Result<()> {
    database.query_row("PRAGMA journal_mode = DELETE", [], |_| Ok(()))
}

pub(crate) fn page_bytes(database: &Connection) -> Result<u32> {
    database.pragma_query_value(None, "page_size", |row| row.get(0))
}

/// The statement that attaches the outbox at `uri` in the `sqlite3` program.
pub(crate) fn attach_as_producers(uri: &str) -> String {
    format!("ATTACH '{}' AS producers", uri.replace('\'', "''"))
}
