//! Classifies SQLite's errors, for operators and for callers that decide whether to retry.

use std::path::{Path, PathBuf};

use rusqlite::ErrorCode;
use rustix::io::Errno;

use super::damage::DAMAGED;
use super::{holder, is_writable};
use crate::base::disk;
use crate::base::storage::{self, READ_ONLY_REMEDY};
use crate::model::reason::ReasonCode;

/// With fewer free descriptors, their lack is the likely cause of a file that does not open.
const SPARE_DESCRIPTORS: usize = 16;

/// A database error, classified by how an operator fixes it.
#[derive(Debug, thiserror::Error)]
pub enum DbError {
    /// There is no such file.
    #[error("{}: no such database", .0.display())]
    Missing(PathBuf),
    /// The user lacks permission, or the file system is read-only.
    #[error("{}: {}", .0.display(), why_not_permitted(.0))]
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
        if source.sqlite_error_code() == Some(ErrorCode::CannotOpen)
            && let Some(error) = Self::if_out_of_descriptors(&path)
        {
            return error;
        }

        match source.sqlite_error_code() {
            Some(ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked) => {
                let holder = holder::in_words(&path);
                Self::Locked { path, holder }
            }
            Some(ErrorCode::PermissionDenied | ErrorCode::ReadOnly | ErrorCode::CannotOpen)
                if !may_write(&path) =>
            {
                Self::NotPermitted(path)
            }
            Some(ErrorCode::NotADatabase | ErrorCode::DatabaseCorrupt) => {
                let reason = DAMAGED.into();
                Self::Unusable { path, reason }
            }
            Some(ErrorCode::SystemIoFailure | ErrorCode::CannotOpen)
                if let Some(lack) = path.parent().and_then(disk::lack)
                    && let Some(&code) = source.sqlite_error() =>
            {
                let source = rusqlite::Error::SqliteFailure(code, Some(lack.into()));
                Self::Sqlite { path, source }
            }
            _ => Self::Sqlite { path, source },
        }
    }

    /// The error for a file that could not be opened, if this process has hardly any descriptors
    /// left. SQLite does not give that cause, and has closed a few files since.
    pub(super) fn if_out_of_descriptors(path: &Path) -> Option<Self> {
        let spare: std::io::Result<Vec<_>> = (0..SPARE_DESCRIPTORS)
            .map(|_| std::fs::File::open("/dev/null"))
            .collect();
        let cause = Errno::from_io_error(&spare.err()?)?;

        [Errno::MFILE, Errno::NFILE].contains(&cause).then(|| {
            let text = "too many open files: the agent has run out of file descriptors. Raise LimitNOFILE with `systemctl edit onceward`, or `ulimit -n`";
            Self::Sqlite {
                path: path.to_owned(),
                source: super::other(text.to_owned()),
            }
        })
    }

    /// The error for a side file, such as a WAL, that SQLite could not open.
    pub(super) fn of_side_file(path: PathBuf) -> Self {
        match Self::if_out_of_descriptors(&path) {
            Some(error) => error,
            None if let Some(folder) = path.parent().filter(|folder| is_writable(folder))
                && let Some(lack) = disk::lack(folder) =>
            {
                let source = other(lack);
                Self::Sqlite { path, source }
            }
            None => Self::NotPermitted(path),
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
pub(crate) fn is_about_the_file(error: &rusqlite::Error) -> bool {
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
                | OperationAborted
        )
    )
}

/// Asks the file system, because the error does not say why a write is not permitted.
fn why_not_permitted(path: &Path) -> String {
    if storage::is_read_only(path) {
        format!("is on a read-only file system. {READ_ONLY_REMEDY}")
    } else {
        "permission denied".to_owned()
    }
}

/// Whether the file and its directory, where SQLite creates the WAL, are writable.
fn may_write(path: &Path) -> bool {
    is_writable(path) && path.parent().is_none_or(is_writable)
}

/// Whether another connection holds a lock, so that a later attempt may succeed.
pub(crate) fn is_busy(error: &rusqlite::Error) -> bool {
    matches!(
        error.sqlite_error_code(),
        Some(ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked)
    )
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
