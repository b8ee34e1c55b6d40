//! Opens and creates SQLite files, with the settings that each use needs.

use std::path::Path;
use std::time::Duration;

use onceward_wal::DatabaseFile;
use rusqlite::config::DbConfig;
use rusqlite::{Connection, OpenFlags, TransactionBehavior};

use super::{DbError, guard, is_busy, other, side_files};
use crate::base::{clock, kill};

/// How long to wait for another connection's lock.
pub(crate) const BUSY_TIMEOUT: Duration = Duration::from_secs(5);

/// The page size of a new `inbox.db`. A commit writes a whole page for each table and index that it
/// touches, mostly to change a few bytes. So pages are as small as they can be while a few typical
/// rows still fit.
pub(crate) const INBOX_PAGE_BYTES: u32 = 2_048;
/// The page size of a new outbox, chosen in the same way.
pub(crate) const OUTBOX_PAGE_BYTES: u32 = 1_024;
/// The page size of files that release 0.2.0 or an earlier one has created.
pub(crate) const FORMER_PAGE_BYTES: u32 = 4_096;

/// What a connection is for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Use {
    /// Our own database: WAL mode, each commit synced.
    Own,
    /// An application's database, which keeps its journal mode.
    Application,
    /// Reading only.
    Reading,
}

/// Checks that the file exists and is not empty, without opening it.
pub(crate) fn check_file(path: &Path) -> Result<(), DbError> {
    match std::fs::metadata(path) {
        Ok(meta) if meta.len() == 0 => Err(DbError::unusable(path, super::damage::EMPTY)),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            Err(DbError::Missing(path.to_owned()))
        }
        Err(error) => Err(super::file_place::stat_error(path, &error)),
        Ok(_) => Ok(()),
    }
}

pub(crate) fn is_writable(path: &Path) -> bool {
    rustix::fs::access(path, rustix::fs::Access::WRITE_OK).is_ok()
}

/// Whether another program keeps readers out of the file for the whole `timeout`. False after any
/// other error, which [`open`] reports.
pub(crate) fn stays_locked(path: &Path, timeout: Duration) -> bool {
    if guard::check(path).is_err() {
        return false;
    }
    let Ok(connection) = Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_ONLY) else {
        return false;
    };
    let Ok(file) = DatabaseFile::of(&connection) else {
        return false;
    };

    // No statement runs, so no side file is created.
    let deadline = clock::mono() + timeout;
    while file.lock_shared().is_err_and(|error| is_busy(&error)) {
        if clock::mono() >= deadline {
            return true;
        }
        onceward_wal::sleep_ms(2);
    }
    let _ = file.unlock();
    false
}

/// Opens an existing file.
pub fn open(path: &Path, purpose: Use) -> Result<Connection, DbError> {
    check_file(path)?;
    guard::check(path).map_err(|why| DbError::unusable(path, why))?;
    open_unguarded(path, purpose)
}

/// Like [`open`], without asking the guard. For the guard itself.
pub(super) fn open_unguarded(path: &Path, purpose: Use) -> Result<Connection, DbError> {
    let flags = match purpose {
        Use::Reading => OpenFlags::SQLITE_OPEN_READ_ONLY,
        _ if is_writable(path) => OpenFlags::SQLITE_OPEN_READ_WRITE,
        // SQLite would open it for reading, and leave side files that the file's owner cannot
        // write.
        _ => return Err(DbError::NotPermitted(path.to_owned())),
    };

    if purpose == Use::Application {
        let _ = kill::point("open-after-check");
    }

    let failed = |source| DbError::new(path, source);
    let connection = Connection::open_with_flags(path, flags | OpenFlags::SQLITE_OPEN_NO_MUTEX)
        .map_err(failed)?;
    // SQLite falls back to reading if another file has taken this one's place since that check. It has
    // not touched the side files yet.
    if purpose != Use::Reading && connection.is_readonly(rusqlite::MAIN_DB).map_err(failed)? {
        return Err(DbError::NotPermitted(path.to_owned()));
    }

    if purpose == Use::Application {
        let _ = kill::point("open-before-side-files");
    }

    side_files::prepare(&connection, path, purpose)?;
    // That can wait for a lock, and the first statement gives the side files the mode of whichever file
    // has the path by then.
    if purpose == Use::Application && !is_writable(path) {
        return Err(DbError::NotPermitted(path.to_owned()));
    }
    prepare(connection, purpose).map_err(failed)
}

/// Opens or creates a database of our own and runs `schema` in it if it is new.
pub fn create(path: &Path, schema: &str) -> Result<Connection, DbError> {
    create_with_pages(path, schema, INBOX_PAGE_BYTES)
}

/// Like [`create`], with this page size.
pub(crate) fn create_with_pages(
    path: &Path,
    schema: &str,
    page_bytes: u32,
) -> Result<Connection, DbError> {
    let create = || {
        let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_CREATE;
        let connection = Connection::open_with_flags(path, flags)?;
        connection.pragma_update(None, "page_size", page_bytes)?; // no effect on an existing file
        let mut connection = prepare(connection, Use::Own)?;

        let tx = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
        let tables: i64 =
            tx.query_row("SELECT count(*) FROM sqlite_schema", [], |row| row.get(0))?;
        if tables == 0 {
            tx.execute_batch(schema)?;
        }
        tx.commit()?;
        Ok(connection)
    };

    create().map_err(|source| DbError::new(path, source))
}

/// Applies the settings that every connection has, and those for its purpose.
fn prepare(connection: Connection, purpose: Use) -> rusqlite::Result<Connection> {
    connection.busy_timeout(BUSY_TIMEOUT)?;
    connection.set_prepared_statement_cache_capacity(192);

    // Enable the query planner stability guarantee. Without it, SQLite plans some statements again
    // whenever their bound values change.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
    connection
        .execute_batch("PRAGMA temp_store = MEMORY; PRAGMA mmap_size = 0; PRAGMA cache_size = -2000; PRAGMA secure_delete = ON")?;

    if purpose == Use::Own {
        prepare_own(&connection)?;
    }
    Ok(connection)
}

/// Puts a database of our own in WAL mode, and makes the connection sync each commit.
pub(super) fn prepare_own(connection: &Connection) -> rusqlite::Result<()> {
    let journal: String =
        connection.query_row("PRAGMA journal_mode = WAL", [], |row| row.get(0))?;
    if journal != "wal" {
        return Err(other(
            "cannot enable WAL mode. Check that the file is on a local file system",
        ));
    }

    connection.execute_batch(
        "PRAGMA synchronous = FULL; PRAGMA cache_size = -4000; PRAGMA foreign_keys = OFF",
    )?;
    let _: i64 = connection.query_row("PRAGMA wal_autocheckpoint = 2000", [], |row| row.get(0))?;
    let _: i64 =
        connection.query_row("PRAGMA journal_size_limit = 33554432", [], |row| row.get(0))?;
    Ok(())
}

/// Opens a database for a person's own queries, read-only. `attach` is the statement that adds
/// another.
pub(crate) fn open_for_shell(uri: &str, attach: &str) -> rusqlite::Result<Connection> {
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_URI;
    let connection = Connection::open_with_flags(uri, flags)?;
    connection.busy_timeout(std::time::Duration::from_secs(5))?;
    connection.execute_batch(attach)?;
    Ok(connection)
}
