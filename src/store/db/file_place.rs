//! Identifies a file by its device and inode, to notice that its path now names another file.
//!
//! # Invariant
//!
//! **Only `NotFound` means that a file is absent.** Any other error is reported as it is, and is not
//! remembered, because it may pass.

use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use super::{DbError, guard};

pub(crate) const UNEXAMINED: &str = "cannot be examined";

/// The device and inode of a file, read without opening it.
pub(crate) fn place(path: &Path) -> Option<(u64, u64)> {
    examine(path).ok()?
}

/// Like [`place`], but `None` only if the file is absent.
pub(super) fn examine(path: &Path) -> io::Result<Option<(u64, u64)>> {
    match std::fs::metadata(path) {
        Ok(file) => Ok(Some((file.dev(), file.ino()))),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// Whether a file exists. Fails if that cannot be told.
pub(crate) fn exists(path: &Path) -> Result<bool, DbError> {
    path.try_exists().map_err(|error| stat_error(path, &error))
}

pub(super) fn stat_error(path: &Path, error: &io::Error) -> DbError {
    match error.kind() {
        ErrorKind::PermissionDenied => DbError::NotPermitted(path.to_owned()),
        _ => DbError::unusable(path, unexamined(error)),
    }
}

/// The words that follow the name of a file whose `stat` has failed.
pub(super) fn unexamined(error: &io::Error) -> String {
    format!("{UNEXAMINED}: {error}")
}

/// Detects that an open database was moved, replaced or deleted, which would lose further writes.
#[derive(Debug)]
pub(crate) struct FilePlace {
    pub(super) path: PathBuf,
    /// Empty until the file could be examined. Then `None` if it was absent.
    id: OnceLock<Option<(u64, u64)>>,
}

impl FilePlace {
    /// Records the identity of a file that was just opened.
    pub(crate) fn of(path: &Path) -> Self {
        Self {
            path: path.to_owned(),
            id: examine(path).map(OnceLock::from).unwrap_or_default(),
        }
    }

    /// Fails if the path now names another file or none, or cannot be examined. In an agent, it also
    /// fails if a `-wal` or `-shm` file was replaced.
    pub(crate) fn check(&self) -> Result<(), String> {
        match self.then_and_now().map_err(|error| unexamined(&error))? {
            [then, now] if then == now => guard::check(&self.path),
            [_, None] => Err(
                "the file was moved or deleted while the agent was running. Put it back, or restore a backup"
                    .into(),
            ),
            [_, Some(_)] => Err(
                "the file was replaced while the agent was running. Restart the agent to use the new file"
                    .into(),
            ),
        }
    }

    /// Like [`Self::check`], with an error that names the file.
    pub(crate) fn require(&self) -> Result<(), DbError> {
        self.check()
            .map_err(|why| DbError::unusable(&self.path, why))
    }

    /// Whether a file that existed is now gone, or is another one.
    pub(super) fn is_replaced(&self) -> io::Result<bool> {
        if self.id.get() == Some(&None) {
            return Ok(false);
        }

        let [then, now] = self.then_and_now()?;
        Ok(then != now)
    }

    fn then_and_now(&self) -> io::Result<[Option<(u64, u64)>; 2]> {
        let now = examine(&self.path)?;
        Ok([*self.id.get_or_init(|| now), now])
    }
}
