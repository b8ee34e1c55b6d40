//! A database that one user opens and another copies, because the state and a backup can have
//! different owners.

use std::fmt::Display;
use std::path::{Path, PathBuf};

use rusqlite::backup::{Backup, StepResult};
use rusqlite::{Connection, ErrorCode, ffi};

use crate::operations::{Kind, Refusal};
use crate::store::db::{self, DbError, Use};

pub(super) struct Original {
    path: PathBuf,
    reader: Connection,
}

impl Original {
    /// Opens every file that a copy reads.
    pub(super) fn open(path: &Path) -> Result<Self, Refusal> {
        let reader = db::open(path, Use::Reading)?;
        db::keep_files_open(&reader).map_err(|error| DbError::new(path, error))?;
        Ok(Self {
            path: path.to_owned(),
            reader,
        })
    }

    /// Makes a consistent snapshot. Fails on an unreadable page, but copies a stale index.
    pub(super) fn copy_rows(&self, to: &Path) -> Result<(), Refusal> {
        self.copy_with(to, || db::whole_file::copy_rows(&self.reader, to))
    }

    /// Like [`Self::copy_rows`], but each page keeps its place, so that two copies have most of
    /// their bytes in common. It copies any damage.
    pub(super) fn copy_pages(&self, to: &Path) -> Result<(), Refusal> {
        self.copy_with(to, || {
            // Copy in one step, because a commit between two steps would restart the copy.
            match Backup::new(&self.reader, &mut Connection::open(to)?)?.step(-1)? {
                StepResult::Done => Ok(()),
                _ => Err(rusqlite::Error::SqliteFailure(
                    ffi::Error::new(ffi::SQLITE_BUSY),
                    None,
                )),
            }
        })
    }

    fn copy_with(
        &self,
        to: &Path,
        copy: impl FnOnce() -> rusqlite::Result<()>,
    ) -> Result<(), Refusal> {
        // A file without a WAL can be read from any medium.
        let copied = copy().and_then(|()| db::whole_file::leave_wal_mode(&Connection::open(to)?));
        copied.map_err(|error| match error.sqlite_error_code() {
            Some(ErrorCode::DiskFull) => {
                let folder = to.parent().unwrap_or(to).display();
                let text = format!(
                    "the disk that holds {folder} has no room for a copy of {}",
                    self.path.display()
                );
                Refusal::new(Kind::Io, text)
            }
            Some(ErrorCode::CannotOpen) if !to.parent().is_some_and(db::is_writable) => {
                DbError::new(to, error).into()
            }
            // SQLite does not say which of the two files has failed.
            _ if !db::is_busy(&error) && db::check_integrity(&self.reader).is_ok() => {
                bad_copy(&self.path, to, &error)
            }
            _ => DbError::new(&self.path, error).into(),
        })
    }
}

const ORIGINAL_IS_SOUND: &str = "The original is sound, so check the disk of that folder";

/// The error for a copy that has failed although its original is sound.
pub(super) fn bad_copy(original: &Path, copy: &Path, why: &dyn Display) -> Refusal {
    // The later sentences of an error advise a restore.
    let why = why.to_string();
    let why = why.split(". ").next().unwrap_or_default();

    let text = format!(
        "{}: the copy of {} in this folder has failed ({why}). {ORIGINAL_IS_SOUND}",
        copy.parent().unwrap_or(copy).display(),
        original.display()
    );
    Refusal::new(Kind::Io, text)
}

pub(super) fn is_bad_copy(refusal: &Refusal) -> bool {
    refusal.text.ends_with(ORIGINAL_IS_SOUND)
}
