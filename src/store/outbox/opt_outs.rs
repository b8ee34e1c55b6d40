//! Reads the opt-out list from `outbox.db`. If that file is moved or replaced while the agent runs,
//! nothing is sent.

use std::path::{Path, PathBuf};
use std::sync::{Mutex, OnceLock, PoisonError};

use super::suppress::head::{Head, HeadReader};
use crate::store::db::{self, DbError, FilePlace};

/// The table `suppress` in one `outbox.db`.
#[derive(Debug)]
pub struct OptOutList {
    path: PathBuf,
    /// The file's identity at the first read.
    place: OnceLock<FilePlace>,
    reader: Mutex<Option<HeadReader>>,
}

impl OptOutList {
    /// Creates the list without opening its file.
    pub fn new(path: &Path) -> Self {
        Self {
            path: path.to_owned(),
            place: OnceLock::new(),
            reader: Mutex::default(),
        }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Fails if `outbox.db` was moved, replaced or deleted since it was first read.
    pub fn check_place(&self) -> Result<(), DbError> {
        self.place.get().map_or(Ok(()), FilePlace::require)
    }

    /// Reads the list's current [`Head`], which differs after every change of the list. It covers
    /// every commit before the call.
    pub(crate) fn head(&self) -> Result<Head, DbError> {
        if self.place.get().is_none() {
            db::check_file(&self.path)?;
            self.place.get_or_init(|| FilePlace::of(&self.path));
        }
        self.check_place()?;

        // The reader returns to its slot only after a success, so an error closes the file.
        let mut slot = self.reader.lock().unwrap_or_else(PoisonError::into_inner);
        let mut reader = match slot.take() {
            Some(reader) => reader,
            None => HeadReader::open(&self.path)?,
        };
        let head = reader
            .read()
            .map_err(|error| DbError::new(&self.path, error))?;
        *slot = Some(reader);
        Ok(head)
    }

    /// Closes the file until the next read.
    pub(crate) fn close(&self) {
        *self.reader.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }
}
