//! Opens SQLite files and classifies their errors.
//!
//! Only SQLite may open a database file. Closing any other descriptor of that file would release
//! SQLite's locks, allowing two writers.

pub(crate) mod boot;
pub(crate) mod descriptors;
pub(crate) mod guard;
pub mod holder;
pub(crate) mod location;
mod lock_list;
mod lossy;
pub(crate) mod migrate;
mod named_row;
pub mod pool;
mod raw_text;
pub(crate) mod read_only;
pub(crate) mod scrub;
pub(crate) mod side_files;
pub(crate) mod sql_text;
pub(crate) mod wal;
pub(crate) mod whole_file;

use std::path::{Path, PathBuf};
use std::time::Duration;

use rusqlite::config::DbConfig;
use rusqlite::{Connection, ErrorCode, OpenFlags, TransactionBehavior};

pub(crate) use self::lossy::Lossy;
pub(crate) use self::named_row::NamedRow;
pub(crate) use self::raw_text::RawText;
use crate::model::reason::ReasonCode;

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

/// How long to wait for another connection's lock.
pub const BUSY_TIMEOUT: Duration = Duration::from_secs(5);

/// A commit writes a whole page for each table and index that it touches, mostly to change a few
/// bytes. So pages are as small as they can be while a few typical rows still fit.
pub(crate) const INBOX_PAGE_BYTES: u32 = 2_048;
pub(crate) const OUTBOX_PAGE_BYTES: u32 = 1_024;
/// In files that release 0.2.0 or an earlier one has created.
pub(crate) const FORMER_PAGE_BYTES: u32 = 4_096;

/// A database error, classified by how an operator fixes it.
#[derive(Debug, thiserror::Error)]
pub enum DbError {
    /// There is no such file.
    #[error("{}: no such database", .0.display())]
    Missing(PathBuf),
    /// The user lacks permission.
    #[error("{}: permission denied", .0.display())]
    NotPermitted(PathBuf),
    /// Another process holds a lock on the database.
    #[error("{}: locked by another process{holder}", path.display())]
    Locked {
        /// The file.
        path: PathBuf,
        /// A suffix for the error message, such as `; held by pid 12 [sqlite3]`. Empty if the
        /// process is unknown.
        holder: String,
    },
    /// The file is damaged, has an unsupported version, or is not an Onceward database.
    #[error("{}: {reason}", path.display())]
    Unusable {
        /// The file.
        path: PathBuf,
        /// What is wrong, and what to do.
        reason: String,
    },
    /// Any other SQLite error.
    #[error("{}: {source}", path.display())]
    Sqlite {
        /// The file.
        path: PathBuf,
        /// SQLite's error.
        source: rusqlite::Error,
    },
}

impl DbError {
    /// Classifies a SQLite error and adds the path.
    pub fn new(path: &Path, source: rusqlite::Error) -> Self {
        let path = path.to_owned();
        match source.sqlite_error_code() {
            Some(ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked) => {
                Self::Locked { holder: holder::in_words(&path), path }
            }
            Some(ErrorCode::PermissionDenied | ErrorCode::ReadOnly | ErrorCode::CannotOpen)
                if !may_write(&path) =>
            {
                Self::NotPermitted(path)
            }
            Some(ErrorCode::NotADatabase | ErrorCode::DatabaseCorrupt) => Self::Unusable {
                path,
                reason: "is damaged or is not a SQLite database. If it is damaged, keep a copy, then restore a backup".into(),
            },
            _ => Self::Sqlite { path, source },
        }
    }

    /// Formats this error as the reason (`CODE: detail`) that `onceward status` shows for a source.
    pub(crate) fn source_reason(&self) -> String {
        let code = match self {
            Self::Missing(_) => ReasonCode::SourceMissing,
            Self::NotPermitted(_) => ReasonCode::SourceDenied,
            Self::Locked { .. } => ReasonCode::SourceLocked,
            Self::Unusable { .. } | Self::Sqlite { .. } => ReasonCode::SourceUnusable,
        };
        code.with(self)
    }

    /// Creates a [`Self::Unusable`].
    pub fn unusable(path: &Path, reason: impl Into<String>) -> Self {
        Self::Unusable {
            path: path.to_owned(),
            reason: reason.into(),
        }
    }
}

/// Whether an error concerns the whole database (locked, full, corrupt) rather than one row.
pub fn is_about_the_file(error: &rusqlite::Error) -> bool {
    use ErrorCode::*;
    matches!(
        error.sqlite_error_code(),
        Some(
            DatabaseBusy
                | DatabaseLocked
                | DiskFull
                | SystemIoFailure
                | DatabaseCorrupt
                | NotADatabase
                | OutOfMemory
                | ReadOnly
                | CannotOpen
                | PermissionDenied
                | FileLockingProtocolFailed
                | OperationInterrupted
        )
    )
}

/// Whether the file and its directory, where SQLite creates the WAL, are writable.
fn may_write(path: &Path) -> bool {
    is_writable(path) && path.parent().is_none_or(is_writable)
}

pub(crate) fn is_writable(path: &Path) -> bool {
    rustix::fs::access(path, rustix::fs::Access::WRITE_OK).is_ok()
}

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
pub fn check_file(path: &Path) -> Result<(), DbError> {
    match std::fs::metadata(path) {
        Ok(meta) if meta.len() == 0 => Err(DbError::unusable(path, "is empty. Restore a backup")),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            Err(DbError::Missing(path.to_owned()))
        }
        Err(error) if error.kind() == std::io::ErrorKind::PermissionDenied => {
            Err(DbError::NotPermitted(path.to_owned()))
        }
        _ => Ok(()),
    }
}

/// Opens an existing file.
pub fn open(path: &Path, purpose: Use) -> Result<Connection, DbError> {
    check_file(path)?;
    guard::check(path).map_err(|why| DbError::unusable(path, why))?;
    open_unguarded(path, purpose)
}

fn open_unguarded(path: &Path, purpose: Use) -> Result<Connection, DbError> {
    let flags = match purpose {
        Use::Reading => OpenFlags::SQLITE_OPEN_READ_ONLY,
        _ if is_writable(path) => OpenFlags::SQLITE_OPEN_READ_WRITE,
        // SQLite would open it for reading, and leave side files that the file's owner cannot
        // write.
        _ => return Err(DbError::NotPermitted(path.to_owned())),
    };
    let failed = |source| DbError::new(path, source);
    let connection = Connection::open_with_flags(path, flags | OpenFlags::SQLITE_OPEN_NO_MUTEX)
        .map_err(failed)?;
    side_files::prepare(&connection, path, purpose)?;
    prepare(connection, purpose).map_err(failed)
}

/// Opens or creates a database of our own and runs `schema` in it if it is new.
pub fn create(path: &Path, schema: &str) -> Result<Connection, DbError> {
    create_with_pages(path, schema, INBOX_PAGE_BYTES)
}

pub(crate) fn create_with_pages(
    path: &Path,
    schema: &str,
    page_bytes: u32,
) -> Result<Connection, DbError> {
    let made = || {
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
    made().map_err(|source| DbError::new(path, source))
}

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

fn prepare_own(connection: &Connection) -> rusqlite::Result<()> {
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

/// Copies the WAL into the database and truncates it. Fails as locked while a reader still uses the
/// WAL.
pub fn begin_new_log(connection: &Connection) -> rusqlite::Result<()> {
    let is_busy = connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get(0))?;
    if is_busy {
        let busy = rusqlite::ffi::Error::new(rusqlite::ffi::SQLITE_BUSY);
        return Err(rusqlite::Error::SqliteFailure(busy, None));
    }
    Ok(())
}

/// Afterwards, the read-only connection uses no path again until it closes.
pub(crate) fn keep_files_open(reader: &Connection) -> rusqlite::Result<()> {
    let journal: String = reader.pragma_query_value(None, "journal_mode", |row| row.get(0))?;
    if journal != "wal" {
        // This keeps the shared lock. Otherwise each transaction would look for a journal and a
        // WAL.
        reader.query_row("PRAGMA main.locking_mode = EXCLUSIVE", [], |_| Ok(()))?;
    }
    reader.query_row("SELECT count(*) FROM sqlite_schema", [], |_| Ok(()))
}

/// Fails if the file is damaged. Use a read-only connection, which ignores CHECK constraints:
/// PARKED rows may violate them.
pub(crate) fn check_integrity(connection: &Connection) -> rusqlite::Result<()> {
    match connection
        .query_row("PRAGMA integrity_check(1)", [], |row| {
            row.get::<_, String>(0)
        })?
        .as_str()
    {
        "ok" => Ok(()),
        fault => Err(other(format!("is damaged: {}", fault.replace('\n', " ")))),
    }
}

/// Like [`begin_new_log`], but fails at once instead of waiting for a reader or writer.
pub(crate) fn try_truncate_wal(connection: &Connection) -> rusqlite::Result<()> {
    connection.busy_timeout(Duration::ZERO)?;
    let truncated = begin_new_log(connection);
    connection.busy_timeout(BUSY_TIMEOUT)?;
    truncated
}

pub(crate) fn is_busy(error: &rusqlite::Error) -> bool {
    matches!(
        error.sqlite_error_code(),
        Some(ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked)
    )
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

/// The device and inode of a file, read without opening it.
pub fn place(path: &Path) -> Option<(u64, u64)> {
    use std::os::unix::fs::MetadataExt;
    std::fs::metadata(path)
        .ok()
        .map(|meta| (meta.dev(), meta.ino()))
}

/// Detects that an open database was moved, replaced or deleted, which would lose further writes.
#[derive(Debug)]
pub struct FilePlace {
    path: PathBuf,
    id: Option<(u64, u64)>,
}

impl FilePlace {
    /// Records the identity of a file that was just opened.
    pub fn of(path: &Path) -> Self {
        Self {
            path: path.to_owned(),
            id: place(path),
        }
    }

    /// Fails if the path now names another file, or none. In an agent, it also fails if a `-wal` or
    /// `-shm` file was replaced.
    pub fn check(&self) -> Result<(), String> {
        match place(&self.path) {
            id if id == self.id => guard::check(&self.path),
            None => Err(
                "the file was moved or deleted while the agent was running. Put it back, or restore a backup"
                    .into(),
            ),
            Some(_) => Err(
                "the file was replaced while the agent was running. Restart the agent to use the new file"
                    .into(),
            ),
        }
    }
}

/// Appends a suffix, such as `-wal`, to a path.
pub fn beside(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.to_owned().into_os_string();
    name.push(suffix);
    name.into()
}

/// Wraps a custom message in SQLite's error type.
pub fn other(text: impl Into<String>) -> rusqlite::Error {
    rusqlite::Error::ToSqlConversionFailure(text.into().into())
}

/// The error to return when a test injects a failure at a [`crate::base::kill::point`].
pub(crate) fn simulated_disk_full() -> rusqlite::Error {
    rusqlite::Error::SqliteFailure(
        rusqlite::ffi::Error::new(rusqlite::ffi::SQLITE_FULL),
        Some("failure injected by a test".into()),
    )
}
