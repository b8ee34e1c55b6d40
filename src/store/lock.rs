//! Allows one agent per state directory. A command that writes while the agent is stopped takes the
//! same lock.
//!
//! The `flock` is on the directory `inbox/`, because a lock file could be deleted and recreated.
//! The lock ends with the process.
//!
//! # Invariants
//!
//! - **Only the holder of this lock runs a dispatcher.** So no two processes claim messages from
//!   one `inbox.db`.

use std::fs::File;
use std::path::{Path, PathBuf};

use rustix::fs::{FlockOperation, flock};

use crate::store::db::holder;
use crate::store::inbox::{self, Inbox};

/// The lock on a state directory. Dropping this value releases it.
#[derive(Debug)]
pub(crate) struct Lock {
    _folder: File,
    state_dir: PathBuf,
}

impl Drop for Lock {
    /// Recreates the inbox's `-wal` and `-shm`, which SQLite has deleted with the holder's last
    /// connection. A user who may only read the inbox cannot create them, and cannot open the
    /// database without them. A read-only connection creates them and leaves them behind.
    fn drop(&mut self) {
        if inbox::is_readable_by_group(&self.state_dir) {
            let _ = Inbox::open_reader(&inbox::path(&self.state_dir));
        }
    }
}

/// Why the lock could not be taken.
#[derive(Debug, thiserror::Error)]
pub enum LockError {
    /// Another process holds it.
    #[error("{} is in use by {holder}. Stop it first, or set another state_dir", state_dir.display())]
    InUse {
        /// The state directory.
        state_dir: PathBuf,
        /// The process that holds the lock, such as `pid 12 [onceward]`.
        holder: String,
    },
    /// The directory is missing or inaccessible.
    #[error("{}: {error}", folder.display())]
    Io {
        /// The directory that could not be opened or locked.
        folder: PathBuf,
        /// The cause.
        error: std::io::Error,
    },
}

impl Lock {
    /// Takes the lock, or fails at once.
    pub(crate) fn take(state_dir: &Path) -> Result<Self, LockError> {
        let path = state_dir.join("inbox");
        let folder = File::open(&path).map_err(|error| LockError::Io {
            folder: path.clone(),
            error,
        })?;

        match flock(&folder, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => Ok(Self {
                _folder: folder,
                state_dir: state_dir.to_owned(),
            }),
            Err(rustix::io::Errno::WOULDBLOCK) => Err(LockError::InUse {
                state_dir: state_dir.to_owned(),
                holder: holder::of_folder(&path).unwrap_or_else(|| "another process".into()),
            }),
            Err(error) => Err(LockError::Io {
                folder: path,
                error: error.into(),
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_second_one_is_told_who_has_the_folder() {
        let dir = tempfile::tempdir().expect("a folder");
        std::fs::create_dir(dir.path().join("inbox")).expect("made");
        let first = Lock::take(dir.path()).expect("free");
        let refused = Lock::take(dir.path()).expect_err("taken").to_string();
        assert!(
            refused.contains(&format!("pid {}", std::process::id())),
            "{refused}"
        );
        drop(first);
        // A child process that another test is starting may inherit the lock for a moment.
        let free = (0..200).any(|_| {
            std::thread::sleep(std::time::Duration::from_millis(10));
            holder::of_folder(&dir.path().join("inbox")).is_none() && Lock::take(dir.path()).is_ok()
        });
        assert!(free);
    }
}
