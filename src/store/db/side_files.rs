//! The `-wal` and `-shm` files of a database that other programs open too. All of them must use the
//! same two files.

use std::fs::{File, Metadata};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{MetadataExt, fchown};
use std::path::Path;

use onceward_wal::DatabaseFile;
use rusqlite::Connection;

use super::file_place::unexamined;
use super::{BUSY_TIMEOUT, DbError, FilePlace, Use, beside, holder, is_busy};
use crate::base::file::{Draft, Mode};
use crate::base::{clock, user};

/// The error for side files that are not shared. It is meant to follow the database's path.
pub(crate) const NOT_SHARED: &str = "a program has it open with a -wal or -shm file that is not in its folder. If those were deleted, restart \
                                     that program. If it runs in a container, mount the folder and not only the file";

/// Creates missing side files with the database's permissions. Call it before a connection's first
/// statement, which would create them under this process's umask.
pub(super) fn prepare(connection: &Connection, path: &Path, purpose: Use) -> Result<(), DbError> {
    let failed = |error| DbError::new(path, error);
    let file = DatabaseFile::of(connection).map_err(failed)?;
    let deadline = clock::mono() + BUSY_TIMEOUT;

    loop {
        let locked = file.lock_shared();
        let was_locked = locked.is_ok();
        let Err(error) = locked.and_then(|()| prepare_locked(&file, path, purpose)) else {
            return Ok(());
        };
        file.unlock().map_err(failed)?;

        if !is_busy(&error) {
            return Err(failed(error));
        }
        if clock::mono() >= deadline {
            // With the shared lock taken, only a program that uses other side files is in the way.
            return Err(if was_locked {
                DbError::unusable(path, NOT_SHARED)
            } else {
                failed(error)
            });
        }
        onceward_wal::sleep_ms(2);
    }
}

/// The work of [`prepare`], under the shared lock. In WAL mode the lock stays, so that no other
/// connection deletes the files before this one has opened them.
fn prepare_locked(file: &DatabaseFile<'_>, path: &Path, purpose: Use) -> rusqlite::Result<()> {
    if !file.is_in_wal_mode()? {
        return file.unlock();
    }

    let mut missing = Vec::new();
    for side in ["-wal", "-shm"].map(|suffix| beside(path, suffix)) {
        if !side
            .try_exists()
            .map_err(|error| super::other(describe(&side, &error)))?
        {
            missing.push(side);
        }
    }

    // On a simulated disk, only SQLite sees the WAL.
    if missing.is_empty() || missing.len() == 2 && file.wal().is_some() {
        return Ok(());
    }

    // Two WALs or two wal-indexes for one database corrupt it.
    if purpose != Use::Reading {
        file.require_sole_use()?;
    }

    const WRITABLE_BY_GROUP_OR_OTHERS: u32 = 0o022;
    if let Ok(database) = std::fs::metadata(path)
        && database.mode() & WRITABLE_BY_GROUP_OR_OTHERS != 0
    {
        for side in &missing {
            // After a failure, SQLite creates the file itself.
            let _ = create_like(&database, side);
        }
    }
    Ok(())
}

/// Creates an empty file that has the database's group and mode from the moment it appears. SQLite
/// sets the mode only after it has created the file, and a program that opens the file in between
/// fails, or can only read.
fn create_like(database: &Metadata, path: &Path) -> io::Result<()> {
    let mode = Mode::Exactly(database.mode() & 0o777);
    let set_owner = |file: &File| {
        let _ = copy_ownership(database, file);
        Ok(())
    };
    Draft::with_owner(path, &[], mode, set_owner)?.create()
}

/// Gives a file the database's group and, as root, its owner. The unit's system call filter denies
/// `fchown`, so the service relies on its own group or on a set-group-ID folder, and makes no call
/// where either has done the job.
fn copy_ownership(database: &Metadata, file: &File) -> io::Result<()> {
    let owner = user::is_root().then_some(database.uid());
    if owner.is_none() && file.metadata()?.gid() == database.gid() {
        return Ok(());
    }

    fchown(file, owner, Some(database.gid()))
}

/// Whether a program has the database open in WAL mode with other side files than those in its
/// folder. Slow: it reads `/proc/locks`.
pub(crate) fn has_stray_user(path: &Path) -> bool {
    if !beside(path, "-shm").exists() {
        return false;
    }
    let suspects = holder::without_index(path);
    if suspects.is_empty() {
        return false;
    }

    // A connection has no wal-index for a moment when it opens and when it closes, so look twice.
    std::thread::sleep(std::time::Duration::from_millis(300));
    holder::without_index(path)
        .iter()
        .any(|pid| suspects.contains(pid))
}

/// The error for a side file that cannot be examined. It is meant to follow the database's path.
pub(super) fn describe(side: &Path, error: &io::Error) -> String {
    let name = side.file_name().unwrap_or_default().display();
    format!("{name} {}", unexamined(error))
}

/// The identity of the side files that an open connection uses. Outside WAL mode, both are absent.
#[derive(Debug)]
pub(crate) struct SideFiles {
    wal: FilePlace,
    index: FilePlace,
}

impl SideFiles {
    /// Records the current side files. Call this after the connection's first read.
    pub(crate) fn of(path: &Path) -> Self {
        Self {
            wal: FilePlace::of(&beside(path, "-wal")),
            index: FilePlace::of(&beside(path, "-shm")),
        }
    }

    /// The file that was deleted or replaced, if any. Fails if one cannot be examined.
    pub(crate) fn replaced(&self) -> Result<Option<&Path>, String> {
        for side in [&self.wal, &self.index] {
            if side
                .is_replaced()
                .map_err(|error| describe(&side.path, &error))?
            {
                return Ok(Some(&side.path));
            }
        }
        Ok(None)
    }

    /// Also true if that cannot be told.
    pub(crate) fn has_lost_wal(&self) -> bool {
        self.wal.is_replaced().unwrap_or(true)
    }

    /// Whether a checkpoint is safe. It is not if another program may have written a frame that we
    /// cannot see.
    pub(crate) fn allow_checkpoint(&self) -> bool {
        let has_same_index = || {
            self.index
                .is_replaced()
                .is_ok_and(|is_replaced| !is_replaced)
        };
        if !self.has_lost_wal() {
            return has_same_index();
        }

        match std::fs::metadata(&self.wal.path) {
            Ok(new_wal) => new_wal.len() == 0 && has_same_index(),
            Err(error) => error.kind() == ErrorKind::NotFound,
        }
    }
}
