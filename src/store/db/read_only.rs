//! Reads an application's database with read permission alone, and creates nothing beside it.
//!
//! A plain read-only connection would create a missing `-wal` and `-shm`, or fail if it cannot. So
//! each read takes SQLite's shared lock first, which keeps an existing WAL in place. A database in
//! WAL mode that has none is read as an immutable file, and the read is repeated if a WAL has
//! appeared meanwhile.
//!
//! # Invariants
//!
//! - **Only the application writes a followed file.** The agent reads it through this module.

use std::io::ErrorKind;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::time::Duration;

use onceward_wal::{DatabaseFile, SideFile};
use percent_encoding::{NON_ALPHANUMERIC, percent_encode};
use rusqlite::config::DbConfig;
use rusqlite::{Connection, ErrorCode, OpenFlags, ffi};

use super::{BUSY_TIMEOUT, DbError, beside, descriptors, place, side_files};
use crate::base::clock;

/// How long to retry after a transient failure. It outlasts the moment in which a program has
/// created only some of the side files, or has not set their mode yet.
const SETTLING_TIME: Duration = Duration::from_millis(250);
/// A WAL that is younger than this probably belongs to a connection for one request.
const NEW_WAL_AGE: Duration = Duration::from_millis(100);
/// How long to wait for such a connection to close.
const NEW_WAL_WAIT_MS: u16 = 50;

const HOT_JOURNAL: &str = "a program crashed during a transaction and left a hot journal. The agent does not write to this database. \
                           Start the application, which rolls the transaction back";

/// Why an attempt to read has failed.
enum Failure {
    /// Another attempt may succeed within [`SETTLING_TIME`].
    Transient(DbError),
    /// The file is locked, or has changed during the read.
    Busy,
    Permanent(DbError),
}

/// Runs `read` in one snapshot of committed data, and closes the file. Keep it short: in rollback
/// mode, writers wait for it.
pub(crate) fn snapshot<T>(
    path: &Path,
    read: impl Fn(&Connection) -> rusqlite::Result<T>,
) -> Result<T, DbError> {
    let began = clock::mono();
    loop {
        let waited = clock::mono().saturating_duration_since(began);
        match attempt(path, &read) {
            Ok(value) => return Ok(value),
            Err(Failure::Busy) if waited < BUSY_TIMEOUT => {}
            Err(Failure::Busy) => {
                return Err(DbError::Locked {
                    path: path.to_owned(),
                    holder: super::holder::in_words(path),
                });
            }
            Err(Failure::Transient(_)) if waited < SETTLING_TIME => {}
            Err(Failure::Transient(error) | Failure::Permanent(error)) => return Err(error),
        }
        onceward_wal::sleep_ms(1);
    }
}

fn attempt<T>(
    path: &Path,
    read: &impl Fn(&Connection) -> rusqlite::Result<T>,
) -> Result<T, Failure> {
    let failed = |error| classify(path, error);
    super::check_file(path).map_err(Failure::Permanent)?;
    let id = place(path);

    let connection = open(path, "readonly_shm=1").map_err(failed)?;
    let file = DatabaseFile::of(&connection).map_err(failed)?;
    file.lock_shared().map_err(failed)?;

    let result = if has_wal(path, &file)? || !file.is_in_wal_mode().map_err(failed)? {
        // SQLite itself refuses a hot journal here.
        connection
            .execute_batch("BEGIN")
            .and_then(|()| read(&connection))
    } else {
        check_is_at_rest(path, &file)?;
        let result = open(path, "immutable=1").and_then(|immutable| read(&immutable));

        // Only a checkpoint changes the file, and it needs a WAL, which our lock would have kept.
        if has_wal(path, &file)? {
            return Err(Failure::Busy);
        }
        result
    };

    let was_replaced = place(path) != id;
    if was_replaced {
        return Err(Failure::Busy);
    }
    result.map_err(failed)
}

fn has_wal(path: &Path, file: &DatabaseFile<'_>) -> Result<bool, Failure> {
    Ok(side_file(path, "-wal", file.wal())?.is_some())
}

/// Fails unless a database in WAL mode that has no WAL is safe to read as an immutable file: no
/// program has it open, and it has no hot journal.
fn check_is_at_rest(path: &Path, file: &DatabaseFile<'_>) -> Result<(), Failure> {
    if descriptors::is_open_elsewhere(path) {
        return Err(Failure::Transient(DbError::unusable(
            path,
            side_files::NOT_SHARED,
        )));
    }

    if let Some(mut journal) = side_file(path, "-journal", file.journal())?
        && !journal.is_blank().map_err(|error| classify(path, error))?
    {
        return Err(Failure::Transient(DbError::unusable(path, HOT_JOURNAL)));
    }
    Ok(())
}

/// Opens the file for reading, with this URI parameter.
fn open(path: &Path, parameter: &str) -> rusqlite::Result<Connection> {
    let uri = format!(
        "file:{}?{parameter}",
        percent_encode(path.as_os_str().as_bytes(), NON_ALPHANUMERIC)
    );
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY
        | OpenFlags::SQLITE_OPEN_URI
        | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let connection = Connection::open_with_flags(uri, flags)?;

    // SQLite's busy handler would release our lock, and then not check the journal mode again.
    connection.busy_timeout(Duration::ZERO)?;
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true)?;
    Ok(connection)
}

/// Passes on the result of opening a side file, but fails if the file exists and was not opened.
fn side_file<'a>(
    path: &Path,
    suffix: &str,
    opened: Option<SideFile<'a>>,
) -> Result<Option<SideFile<'a>>, Failure> {
    if opened.is_some() {
        return Ok(opened);
    }

    let side = beside(path, suffix);
    match side.symlink_metadata() {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        _ => Err(Failure::Transient(DbError::of_side_file(side))),
    }
}

fn classify(path: &Path, error: rusqlite::Error) -> Failure {
    let Some(cause) = error.sqlite_error().copied() else {
        return Failure::Permanent(DbError::unusable(path, error.to_string()));
    };

    match cause.code {
        ErrorCode::DatabaseBusy
        | ErrorCode::DatabaseLocked
        | ErrorCode::FileLockingProtocolFailed => Failure::Busy,
        ErrorCode::ReadOnly | ErrorCode::CannotOpen | ErrorCode::PermissionDenied => {
            Failure::Transient(explain_no_access(path, &error, cause.extended_code.get()))
        }
        _ => Failure::Permanent(DbError::new(path, error)),
    }
}

/// Finds out why SQLite could not open or read one of the database's files.
fn explain_no_access(path: &Path, error: &rusqlite::Error, extended_code: i32) -> DbError {
    for suffix in ["", "-wal", "-shm", "-journal"] {
        let file = beside(path, suffix);
        let access = rustix::fs::access(&file, rustix::fs::Access::READ_OK);
        if access == Err(rustix::io::Errno::ACCESS) {
            return DbError::NotPermitted(file);
        }
    }

    if let Some(error) = DbError::if_out_of_descriptors(path) {
        return error;
    }
    if extended_code == ffi::SQLITE_READONLY_ROLLBACK {
        return DbError::unusable(path, HOT_JOURNAL);
    }
    let why =
        format!("its WAL cannot be read until the application opens the database again ({error})");
    DbError::unusable(path, why)
}

/// Gives a short-lived connection time to close. If it closed during a read, it could not
/// checkpoint and delete its WAL.
pub(crate) fn wait_for_brief_writer(path: &Path) {
    let wal = beside(path, "-wal");
    let is_new = || {
        std::fs::metadata(&wal)
            .and_then(|wal| wal.created())
            .is_ok_and(|at| at.elapsed().is_ok_and(|age| age < NEW_WAL_AGE))
    };

    for _ in 0..NEW_WAL_WAIT_MS {
        if !is_new() {
            break;
        }
        onceward_wal::sleep_ms(1);
    }
}

/// Syncs every commit that an earlier [`snapshot`] has seen, whatever the writer's `synchronous`
/// setting. It holds no lock.
pub(crate) fn sync(path: &Path) -> Result<(), DbError> {
    let failed = |error| DbError::unusable(path, format!("cannot be synced: {error}"));
    let connection = open(path, "readonly_shm=1").map_err(failed)?;
    let file = DatabaseFile::of(&connection).map_err(failed)?;

    let sync_beside = |suffix, open: &dyn Fn() -> _| {
        // A side file that a writer is creating just now can fail to open, so try that twice.
        let opened = side_file(path, suffix, open()).or_else(|_| side_file(path, suffix, open()));
        match opened {
            Ok(Some(mut side)) => side.sync().map_err(failed),
            Ok(None) => Ok(()),
            Err(_) => Err(DbError::of_side_file(beside(path, suffix))),
        }
    };

    // In the order in which a commit moves: a checkpoint copies the WAL into the database, and a
    // rollback journal ends last.
    sync_beside("-wal", &|| file.wal())?;
    file.sync().map_err(failed)?;
    sync_beside("-journal", &|| file.journal())?;

    // Until the folder is synced, a new WAL could vanish, and a deleted journal return.
    if file.sync_folder().map_err(failed)? {
        return Ok(());
    }
    let folder = path.parent().unwrap_or(Path::new("."));
    match std::fs::File::open(folder).and_then(|folder| folder.sync_all()) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            Err(DbError::NotPermitted(folder.to_owned()))
        }
        // Some file systems cannot sync a folder.
        Err(error) if error.kind() != ErrorKind::InvalidInput => {
            Err(failed(super::other(error.to_string())))
        }
        _ => Ok(()),
    }
}
