//! Notices that the `-wal` or `-shm` of one of the agent's databases was deleted or replaced, and
//! keeps what they held.
//!
//! Other programs then use the new files, and the agent the old ones. Each would overwrite the
//! other's commits, so this process stops using the database until it restarts. The guard's
//! connection outlives all others, which keeps them from checkpointing as they close.
//!
//! # Invariants
//!
//! - **After a `-wal` or `-shm` was replaced, the agent neither writes nor checkpoints that
//!   database,** except to save a deleted WAL. If a checkpoint could overwrite an application's
//!   commits, the guard saves a copy instead, which the next start merges.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock, PoisonError, Weak};

use rusqlite::Connection;

use super::side_files::{self, SideFiles};
use super::{DbError, Use, beside};

/// The guards of this process. Each `db::open` and each check of a `FilePlace` consults them.
static GUARDS: Mutex<Vec<Weak<Guard>>> = Mutex::new(Vec::new());

/// Who commits to a database.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Writers {
    Agent,
    Applications,
}

/// The side files, and the connection that keeps them open.
struct Hold {
    side_files: SideFiles,
    connection: Mutex<Connection>,
}

impl Hold {
    fn take(path: &Path) -> Result<Self, DbError> {
        super::check_file(path)?;
        let connection = super::open_unguarded(path, Use::Own)?;
        super::skip_checkpoint_on_close(&connection);

        // The first read opens the side files.
        connection
            .query_row("PRAGMA schema_version", [], |_| Ok(()))
            .map_err(|error| DbError::new(path, error))?;

        Ok(Self {
            side_files: SideFiles::of(path),
            connection: Mutex::new(connection),
        })
    }
}

/// Watches the side files of one database.
pub(crate) struct Guard {
    path: PathBuf,
    writers: Writers,
    /// Empty until the database is in WAL mode.
    hold: OnceLock<Hold>,
    /// The explanation of a replaced side file. It stays set even if the file is put back, because
    /// a program may have committed meanwhile.
    fault: OnceLock<String>,
}

/// The copy of what a lost WAL held, if a new WAL has other commits. The next start merges it.
pub(crate) fn rescued_path(path: &Path) -> PathBuf {
    beside(path, ".rescued")
}

/// Fails if this process guards the database, and one of its side files is not the one that was
/// opened, or cannot be examined.
pub(super) fn check(path: &Path) -> Result<(), String> {
    let guards = GUARDS.lock().unwrap_or_else(PoisonError::into_inner);
    let guard = guards
        .iter()
        .filter_map(Weak::upgrade)
        .find(|guard| guard.path == path);
    drop(guards);

    match guard {
        Some(guard) => guard.check(),
        None => Ok(()),
    }
}

impl Guard {
    /// Guards the database until the value is dropped.
    pub(crate) fn start(path: &Path, writers: Writers) -> Result<Arc<Self>, DbError> {
        let hold = match Hold::take(path) {
            // A restored file is not in WAL mode yet, and a producer's transaction can delay the
            // change.
            Err(DbError::Locked { .. }) if writers == Writers::Applications => OnceLock::new(),
            hold => hold?.into(),
        };

        let guard = Arc::new(Self {
            path: path.to_owned(),
            writers,
            hold,
            fault: OnceLock::new(),
        });

        let mut guards = GUARDS.lock().unwrap_or_else(PoisonError::into_inner);
        guards.retain(|guard| guard.strong_count() > 0);
        guards.push(Arc::downgrade(&guard));
        Ok(guard)
    }

    /// Whether the guard must be dropped only after every other connection, because a side file was
    /// replaced. Call this when the agent stops.
    pub(crate) fn must_close_last(&self) -> bool {
        let was_known = self.fault.get().is_some();
        if was_known {
            self.save(); // a program that kept the old files open may have committed more
        }
        self.check().is_err()
    }

    fn check(&self) -> Result<(), String> {
        let has_index = || {
            let index = beside(&self.path, "-shm");
            index
                .try_exists()
                .map_err(|error| side_files::describe(&index, &error))
        };
        if self.hold.get().is_none()
            && has_index()?
            && let Ok(hold) = Hold::take(&self.path)
        {
            let _ = self.hold.set(hold);
        }

        if self.fault.get().is_none()
            && let Some(hold) = self.hold.get()
            && let Some(file) = hold.side_files.replaced()?
        {
            // Other threads wait here, so nobody is told to restart the agent before the commits
            // are saved.
            self.fault.get_or_init(|| {
                self.save();
                self.explain(file)
            });
        }

        match self.fault.get() {
            Some(fault) => Err(fault.clone()),
            None => Ok(()),
        }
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

    /// Saves the commits in a deleted WAL, which only our descriptor still reaches.
    fn save(&self) {
        let Some(hold) = self.hold.get() else { return };
        if !hold.side_files.has_lost_wal() {
            return;
        }

        let connection = hold
            .connection
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let mut saved = Err(super::other("another program started a new WAL"));
        if self.writers == Writers::Agent || hold.side_files.allow_checkpoint() {
            // Not `wal::make_durable`: a program that opens the database just now would rebuild the
            // shared index from its empty WAL.
            saved = super::begin_new_log(&connection);
        }
        if saved.is_err() && self.writers == Writers::Applications {
            saved = self.copy_aside(&connection);
        }

        if let Err(error) = saved {
            log::error!(
                "{}: cannot save the commits in its deleted WAL: {error}",
                self.path.display()
            );
        }
    }

    /// Durably copies the database, as our connection sees it, to [`rescued_path`].
    fn copy_aside(&self, connection: &Connection) -> rusqlite::Result<()> {
        let rescued = rescued_path(&self.path);
        let new = beside(&self.path, ".rescuing");
        let _ = std::fs::remove_file(&new);
        connection.execute("VACUUM INTO ?1", [new.to_string_lossy()])?;

        let sync = |path: &Path| std::fs::File::open(path)?.sync_all();
        sync(&new)
            .and_then(|()| std::fs::rename(&new, rescued))
            .and_then(|()| sync(self.path.parent().unwrap_or(Path::new("."))))
            .map_err(|error| super::other(error.to_string()))
    }
}
