//! Notices that the `-wal` or `-shm` of one of the agent's databases was deleted or replaced, and keeps what they held.
//!
//! Other programs then use the new files, and the agent the old ones. Each would overwrite the other's commits, so this process stops
//! using the database until it restarts. The guard's connection outlives all others, which keeps them from checkpointing as they close.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock, PoisonError, Weak};

use rusqlite::Connection;

use super::side_files::SideFiles;
use super::{DbError, Use, beside, wal};

static GUARDS: Mutex<Vec<Weak<Guard>>> = Mutex::new(Vec::new());

/// Who commits to a database.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Writers {
    Agent,
    Applications,
}

pub(crate) struct Guard {
    path: PathBuf,
    writers: Writers,
    side_files: SideFiles,
    connection: Mutex<Connection>,
    /// Stays set even if the file is put back, because a program may have committed meanwhile.
    fault: OnceLock<String>,
}

/// The copy of what a lost WAL held, if a new WAL has other commits. The next start merges it.
pub(crate) fn rescued_path(path: &Path) -> PathBuf {
    beside(path, ".rescued")
}

/// Fails if this process guards the database, and one of its side files is not the one that was opened.
pub(super) fn check(path: &Path) -> Result<(), String> {
    let guards = GUARDS.lock().unwrap_or_else(PoisonError::into_inner);
    let guard = guards.iter().filter_map(Weak::upgrade).find(|guard| guard.path == path);
    drop(guards);
    guard.map_or(Ok(()), |guard| guard.check())
}

impl Guard {
    /// Guards the database until the value is dropped.
    pub(crate) fn start(path: &Path, writers: Writers) -> Result<Arc<Self>, DbError> {
        let connection = super::open(path, Use::Own)?;
        super::skip_checkpoint_on_close(&connection);
        connection
            .query_row("PRAGMA schema_version", [], |_| Ok(()))
            .map_err(|error| DbError::new(path, error))?;
        let (side_files, connection) = (SideFiles::of(path), Mutex::new(connection));
        let guard =
            Arc::new(Self { path: path.to_owned(), writers, side_files, connection, fault: OnceLock::new() });
        let mut guards = GUARDS.lock().unwrap_or_else(PoisonError::into_inner);
        guards.retain(|guard| guard.strong_count() > 0);
        guards.push(Arc::downgrade(&guard));
        Ok(guard)
    }

    /// Call this when the agent stops. If it returns true, drop the guard only after every other connection.
    pub(crate) fn must_close_last(&self) -> bool {
        let was_known = self.fault.get().is_some();
        if was_known {
            self.save(); // a program that kept the old files open may have committed more
        }
        self.check().is_err()
    }

    fn check(&self) -> Result<(), String> {
        if self.fault.get().is_none()
            && let Some(file) = self.side_files.replaced()
            && self.fault.set(self.explain(file)).is_ok()
        {
            self.save();
        }
        self.fault.get().cloned().map_or(Ok(()), Err)
    }

    fn explain(&self, file: &Path) -> String {
        let steps = match self.writers {
            Writers::Agent => "Restart the agent",
            Writers::Applications => {
                "Stop the programs that keep the database open, restart the agent, and start them again"
            }
        };
        format!(
            "{} was deleted or replaced while the agent was running. {steps}",
            file.file_name().unwrap_or_default().display()
        )
    }

    /// Only our descriptor still reaches a deleted WAL.
    fn save(&self) {
        if !self.side_files.has_lost_wal() {
            return;
        }
        let mut connection = self.connection.lock().unwrap_or_else(PoisonError::into_inner);
        let mut saved = Err(super::other("another program has begun a new WAL"));
        if self.writers == Writers::Agent || self.side_files.allow_checkpoint() {
            saved = wal::make_durable(&mut connection)
                .map_err(Into::into)
                .and_then(|()| super::begin_new_log(&connection));
        }
        if self.writers == Writers::Applications {
            saved = saved.or_else(|_| self.copy_aside(&connection));
        }
        if let Err(error) = saved {
            log::error!("{}: cannot save the commits in its deleted WAL: {error}", self.path.display());
        }
    }

    fn copy_aside(&self, connection: &Connection) -> rusqlite::Result<()> {
        let (rescued, new) = (rescued_path(&self.path), beside(&self.path, ".rescuing"));
        let _ = std::fs::remove_file(&new);
        connection.execute("VACUUM INTO ?1", [new.to_string_lossy()])?;
        let sync = |path: &Path| std::fs::File::open(path)?.sync_all();
        sync(&new)
            .and_then(|()| std::fs::rename(&new, rescued))
            .and_then(|()| sync(self.path.parent().unwrap_or(Path::new("."))))
            .map_err(|error| super::other(error.to_string()))
    }
}
