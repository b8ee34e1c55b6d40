//! Read-only connections to one file, kept for whoever asks next.

use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use rusqlite::Connection;

use super::{DbError, Use};

/// More are closed after use.
const KEPT: usize = 4;

/// The connections that nobody uses now.
pub struct Pool {
    path: PathBuf,
    free: Mutex<Vec<Connection>>,
}

/// A connection. It goes back when this is dropped.
pub struct Reader<'a>(&'a Pool, Option<Connection>);

impl Pool {
    /// Opens nothing yet.
    pub fn new(path: &Path) -> Self {
        Self { path: path.to_owned(), free: Mutex::default() }
    }

    /// A free connection, or a new one.
    pub fn get(&self) -> Result<Reader<'_>, DbError> {
        super::check_file(&self.path)?;
        let free = self.free.lock().unwrap_or_else(PoisonError::into_inner).pop();
        let connection = free.map_or_else(|| super::open(&self.path, Use::Reading), Ok)?;
        Ok(Reader(self, Some(connection)))
    }
}

impl Deref for Reader<'_> {
    type Target = Connection;
    fn deref(&self) -> &Connection {
        self.1.as_ref().expect("there until the end")
    }
}

impl Drop for Reader<'_> {
    fn drop(&mut self) {
        let mut free = self.0.free.lock().unwrap_or_else(PoisonError::into_inner);
        // An open transaction would keep the log from shrinking.
        free.extend(self.1.take().filter(|one| one.is_autocommit()));
        free.truncate(KEPT);
    }
}
