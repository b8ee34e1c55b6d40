//! The words with which errors report a damaged database, and a scan for damage.
//!
//! An error reaches a person as text: from the agent's socket, or from the record of a failed start
//! or backup. So the same words also serve to recognise it.

use std::path::Path;

use super::{DbError, Use};

/// SQLite also calls a file malformed if a read of it fails.
pub(super) const DAMAGED: &str = "is damaged or is not a SQLite database. The disk may be failing, so look for errors in `dmesg` first. \
    If the file is damaged, keep a copy, then restore a backup";
pub(super) const EMPTY: &str = "is empty. Restore a backup";
pub(super) const LOST_COMMITS: &str =
    "its WAL has lost committed data. Check the disk, then restore a backup";
pub(super) const NO_VERSION: &str = "its format version is missing or unreadable. Restore a backup";
/// The beginning of [`DAMAGED`] in every release, and of a failed integrity check.
pub(super) const IS_DAMAGED: &str = "is damaged";

/// SQLite's own words, in an error that was not classified.
const FROM_SQLITE: [&str; 3] = [
    "database disk image is malformed",
    "malformed database schema",
    "file is not a database",
];

/// A larger file is not scanned, because monitoring may run `check` every minute.
const SCAN_BYTES_MAX: u64 = 128 << 20;

/// Whether the text that follows a file's name in an error says that the file is damaged.
pub(crate) fn is_reported_by(text: &str) -> bool {
    [IS_DAMAGED, EMPTY, LOST_COMMITS, NO_VERSION]
        .iter()
        .chain(&FROM_SQLITE)
        .any(|words| text.starts_with(words))
}

/// The full test, which also compares each index with its table. Returns the words that follow the
/// file's name in an error, if the file is damaged.
pub(crate) fn find(
    path: &Path,
    open: impl FnOnce(&Path) -> Result<rusqlite::Connection, DbError>,
) -> Result<Option<String>, DbError> {
    match super::check_integrity(&open(path)?) {
        Ok(()) => Ok(None),
        Err(error) if is_reported_by(&error.to_string()) => Ok(Some(error.to_string())),
        Err(error) => Err(DbError::new(path, error)),
    }
}

/// The quick test. Reads every page, and returns the error if one is damaged. A file that cannot
/// be opened, and a value that breaks a constraint, are left to the caller's other tests.
pub(crate) fn scan(path: &Path) -> Option<DbError> {
    if path.metadata().ok()?.len() > SCAN_BYTES_MAX {
        return None;
    }

    let reader = super::open(path, Use::Reading).ok()?;
    let verdict = reader.query_row("PRAGMA quick_check(1)", [], |row| row.get::<_, String>(0));
    let is_damaged = match verdict {
        Ok(text) => text.starts_with("*** in database") || text.starts_with("wrong # of entries"),
        Err(error) => is_reported_by(&error.to_string()),
    };
    is_damaged.then(|| DbError::unusable(path, DAMAGED))
}
