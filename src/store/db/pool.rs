//! An r2d2 pool of read-only connections to one file. Queries read `inbox.db` through it, without
//! asking the dispatcher.

use std::ops::Deref;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use r2d2::{ManageConnection, NopErrorHandler, PooledConnection};
use rusqlite::Connection;
use scheduled_thread_pool::ScheduledThreadPool;

use super::{DbError, FilePlace, Use};

/// A connection that returns while this many are idle is closed.
const IDLE_CONNECTIONS_MAX: u32 = 4;
/// The most connections, far more than the server has threads. A thread may hold several, so
/// waiting for a free one could deadlock.
const SIZE_MAX: u32 = 1_024;

/// Read-only connections to one file.
pub struct Pool {
    path: PathBuf,
    /// The file's identity (device and inode) at the first [`Self::get`], and the connections to
    /// that file.
    opened: OnceLock<(FilePlace, r2d2::Pool<Manager>)>,
}

// No panic can leave the pool inconsistent, but r2d2's trait objects keep the compiler from
// inferring these traits.
impl UnwindSafe for Pool {}
impl RefUnwindSafe for Pool {}
impl UnwindSafe for Reader<'_> {}

/// A connection that returns to its pool when it is dropped.
pub struct Reader<'a>(&'a r2d2::Pool<Manager>, PooledConnection<Manager>);

/// Hands out empty slots, in which [`Pool::get`] opens the connections. If r2d2 opened them, it
/// would do so on its own thread, retry until a timeout, and reduce the [`DbError`] to text.
struct Manager;

impl ManageConnection for Manager {
    type Connection = Option<Connection>;
    type Error = std::io::Error;

    fn connect(&self) -> std::io::Result<Self::Connection> {
        Ok(None)
    }

    fn is_valid(&self, _: &mut Self::Connection) -> std::io::Result<()> {
        Ok(())
    }

    /// Discards a connection with an open transaction, which would keep the WAL from shrinking.
    fn has_broken(&self, slot: &mut Self::Connection) -> bool {
        slot.as_ref()
            .is_none_or(|connection| !connection.is_autocommit())
    }
}

impl Pool {
    /// Creates a pool without opening the file or starting a thread.
    pub fn new(path: &Path) -> Self {
        Self {
            path: path.to_owned(),
            opened: OnceLock::new(),
        }
    }

    /// Returns an idle or new connection. Fails if the file was replaced, because SQLite would
    /// apply the old file's WAL to the new file.
    pub fn get(&self) -> Result<Reader<'_>, DbError> {
        super::check_file(&self.path)?;
        let (place, readers) = self.opened.get_or_init(|| {
            let readers = empty_pool();
            (FilePlace::of(&self.path), readers)
        });
        place.require()?;

        let mut slot = readers
            .get()
            .map_err(|error| DbError::unusable(&self.path, error.to_string()))?;
        if slot.is_none() {
            *slot = Some(super::open(&self.path, Use::Reading)?);
        }
        Ok(Reader(readers, slot))
    }

    /// Returns an idle connection, if there is one. It reads the original file even if another file
    /// has replaced it at that path.
    pub(crate) fn idle(&self) -> Option<Reader<'_>> {
        let (_, readers) = self.opened.get()?;
        let slot = readers.try_get()?;
        if slot.is_none() {
            return None;
        }
        Some(Reader(readers, slot))
    }
}

/// A pool that creates slots only on demand, and never expires one.
fn empty_pool() -> r2d2::Pool<Manager> {
    let thread = ScheduledThreadPool::builder()
        .num_threads(1)
        .thread_name_pattern("pool")
        .build();

    r2d2::Pool::builder()
        .max_size(SIZE_MAX)
        .min_idle(Some(0))
        .idle_timeout(None)
        .max_lifetime(None)
        .error_handler(Box::new(NopErrorHandler))
        .thread_pool(Arc::new(thread))
        .build_unchecked(Manager)
}

impl Drop for Pool {
    /// Closes the connections now. r2d2's thread may keep its pool alive a moment longer.
    fn drop(&mut self) {
        let Some((_, readers)) = self.opened.get() else {
            return;
        };
        while let Some(mut slot) = readers.try_get() {
            *slot = None;
        }
    }
}

impl Reader<'_> {
    /// Makes all statements share one read transaction, instead of locking the file for each.
    pub(crate) fn snapshot(self) -> rusqlite::Result<Self> {
        self.renew()?;
        Ok(self)
    }

    /// Makes the next statement begin a new snapshot. Until then, no lock keeps the WAL from
    /// shrinking, so call this before any wait.
    pub(crate) fn renew(&self) -> rusqlite::Result<()> {
        self.end_snapshot()?;
        self.prepare_cached("BEGIN")?.execute([]).map(drop)
    }

    fn end_snapshot(&self) -> rusqlite::Result<()> {
        if !self.is_autocommit() {
            self.prepare_cached("ROLLBACK")?.execute([])?;
        }
        Ok(())
    }
}

impl Deref for Reader<'_> {
    type Target = Connection;
    fn deref(&self) -> &Connection {
        self.1.as_ref().expect("`Pool::get` has opened it")
    }
}

impl Drop for Reader<'_> {
    fn drop(&mut self) {
        if self.end_snapshot().is_err() || self.0.state().idle_connections >= IDLE_CONNECTIONS_MAX {
            *self.1 = None;
        }
    }
}
