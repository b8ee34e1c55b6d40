//! What all SQLite files have in common: connections (`connection.rs`), errors (`error.rs`), format
//! versions (`migrate.rs`), and the care that keeps a commit durable.
//!
//! # Invariants
//!
//! - **Only SQLite opens database files.** Closing any other descriptor of the same file would
//!   release SQLite's POSIX locks, allowing two writers. The exception, `descriptors.rs`, closes
//!   none while its file exists.
//!
//! `wal.rs` and `boot.rs` explain what happens after a failed sync, and `guard.rs` what happens
//! after a `-wal` or `-shm` was replaced. `dropped_sync.rs` finds a failed sync that reported
//! success.

pub(crate) mod boot;
mod connection;
pub(crate) mod damage;
pub(crate) mod descriptors;
pub(crate) mod dropped_sync;
mod error;
mod file_place;
pub(crate) mod guard;
pub(crate) mod holder;
pub(crate) mod location;
mod lock_list;
pub(crate) mod lockout;
mod lossy;
pub(crate) mod migrate;
mod named_row;
pub(crate) mod pool;
mod raw_text;
pub(crate) mod read_only;
pub(crate) mod scrub;
pub(crate) mod side_files;
pub(crate) mod sql_text;
mod transaction;
pub(crate) mod triggers;
pub(crate) mod wal;
pub(crate) mod whole_file;

use std::path::{Path, PathBuf};
use std::time::Duration;

use rusqlite::config::DbConfig;
use rusqlite::{Connection, ErrorCode};

pub(crate) use self::connection::open_for_shell;
pub(crate) use self::connection::{BUSY_TIMEOUT, check_file, stays_locked};
pub(crate) use self::connection::{
    FORMER_PAGE_BYTES, INBOX_PAGE_BYTES, OUTBOX_PAGE_BYTES, create_with_pages, is_writable,
};
pub use self::connection::{Use, create, open};
use self::connection::{open_unguarded, prepare_own};
pub(crate) use self::error::is_about_the_file;
pub use self::error::{DbError, other};
pub(crate) use self::error::{is_busy, simulated_disk_full};
pub(crate) use self::file_place::{FilePlace, place};
pub(crate) use self::file_place::{UNEXAMINED, exists};
pub(crate) use self::lossy::Lossy;
pub(crate) use self::named_row::{ColumnNames, NamedRow};
pub(crate) use self::raw_text::RawText;
pub(crate) use self::transaction::Transaction;

/// Builds a struct from a row. Each field is read leniently from the column of the same name,
/// unless a value is given.
macro_rules! from_row {
    ($row:ident => $name:ident { $($field:ident $(: $value:expr)?),+ }) => {
        Ok($name { $($field: $crate::store::db::from_row!(@ $row $field $($value)?)),+ })
    };
    (@ $row:ident $field:ident) => { $row.lossy(stringify!($field))? };
    (@ $row:ident $field:ident $value:expr) => { $value };
}
pub(crate) use from_row;

/// Copies the WAL into the database and truncates it. Fails as locked while a reader still uses the
/// WAL.
pub(crate) fn begin_new_log(connection: &Connection) -> rusqlite::Result<()> {
    let is_busy = connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get(0))?;
    if is_busy {
        let busy = rusqlite::ffi::Error::new(rusqlite::ffi::SQLITE_BUSY);
        return Err(rusqlite::Error::SqliteFailure(busy, None));
    }
    Ok(())
}

/// Makes a read-only connection open all of its files now, so that it uses no path again until it
/// closes.
pub(crate) fn keep_files_open(reader: &Connection) -> rusqlite::Result<()> {
    let journal: String = reader.pragma_query_value(None, "journal_mode", |row| row.get(0))?;
    if journal != "wal" {
        // This keeps the shared lock. Otherwise each transaction would look for a journal and a
        // WAL.
        reader.query_row("PRAGMA main.locking_mode = EXCLUSIVE", [], |_| Ok(()))?;
    }

    reader.query_row("SELECT count(*) FROM sqlite_schema", [], |_| Ok(()))
}

/// Opens a copy for [`check_integrity`]. Only a connection that could write loads the triggers, so only
/// then does SQLite judge them.
pub(crate) fn open_copy(path: &Path) -> Result<Connection, DbError> {
    let copy = open(path, Use::Application)?;
    copy.execute_batch("PRAGMA query_only = ON; PRAGMA ignore_check_constraints = ON")
        .map_err(|error| DbError::new(path, error))?;
    Ok(copy)
}

/// Fails if the file is damaged. It ignores CHECK constraints, which PARKED rows may violate.
///
/// Use [`open_copy`] for a verdict. A read-only connection only estimates the triggers, which is enough to
/// tell whether a copy has its damage from the original.
pub(crate) fn check_integrity(connection: &Connection) -> rusqlite::Result<()> {
    let verdict = match connection.query_row("PRAGMA integrity_check(1)", [], |row| row.get(0)) {
        // An application's virtual table can need code that only the application has.
        Err(error) if error.sqlite_error_code() == Some(ErrorCode::Unknown) => {
            verdict_on_ordinary_tables(connection)?
        }
        verdict => verdict?,
    };
    let findings = if verdict != "ok" {
        verdict.replace('\n', " ")
    } else if connection.is_readonly(rusqlite::MAIN_DB)?
        && triggers::broken(connection).is_ok_and(|broken| !broken.is_empty())
    {
        "the text of a trigger is malformed".to_owned()
    } else {
        return Ok(());
    };
    Err(other(format!(
        "{}: {findings}. The disk may be failing",
        damage::IS_DAMAGED
    )))
}

/// The first finding in any table that is not virtual, or else `ok`.
fn verdict_on_ordinary_tables(connection: &Connection) -> rusqlite::Result<String> {
    connection.query_row(
        "SELECT coalesce((SELECT found.integrity_check
                            FROM sqlite_schema AS object, pragma_integrity_check(object.name) AS found
                           WHERE object.type = 'table' AND object.rootpage > 0
                             AND found.integrity_check <> 'ok'), 'ok')",
        [],
        |row| row.get(0),
    )
}

/// Like [`begin_new_log`], but fails at once instead of waiting for a reader or writer.
pub(crate) fn try_truncate_wal(connection: &Connection) -> rusqlite::Result<()> {
    connection.busy_timeout(Duration::ZERO)?;
    let truncated = begin_new_log(connection);
    connection.busy_timeout(BUSY_TIMEOUT)?;
    truncated
}

/// Leaves the file and its WAL untouched when this connection closes.
pub(crate) fn skip_checkpoint_on_close(connection: &Connection) {
    let _ = connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true);
}

/// The section of `schema.sql` that follows `-- part: ` and the given name.
pub fn schema(part: &str) -> &'static str {
    let all = include_str!("../../../schema.sql");
    all.split("-- part: ")
        .find_map(|text| text.strip_prefix(part))
        .unwrap_or_default()
}

/// Appends a suffix, such as `-wal`, to a path.
pub fn beside(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.to_owned().into_os_string();
    name.push(suffix);
    name.into()
}
