//! The `-wal` and `-shm` files of a database that other programs open too. All of them must use the
//! same two files.

use std::fs::{File, Metadata, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use onceward_wal::DatabaseFile;
use rusqlite::Connection;
use rustix::fs::{CWD, RenameFlags, renameat_with};

use super::{BUSY_TIMEOUT, DbError, Use, beside, holder, is_busy, place};
use crate::base::{clock, user};
use crate::model::fingerprint::random;

/// Follows the path of a database in an error.
pub(crate) const NOT_SHARED: &str = "a program has it open with a -wal or -shm file that is not in its folder. If those were deleted, restart \
                                     that program. If it runs in a container, mount the folder and not only the file";

/// Runs before a connection's first statement, which would create missing side files under this
/// process's umask.
pub(super) fn prepare(connection: &Connection, path: &Path, purpose: Use) -> Result<(), DbError> {
    let failed = |error| DbError::new(path, error);
    let file = DatabaseFile::of(connection).map_err(failed)?;
    let deadline = clock::mono() + BUSY_TIMEOUT;
    loop {
        let (is_locked, attempt) = match file.lock_shared() {
            Ok(()) => (true, prepare_locked(&file, path, purpose)),
            Err(error) => (false, Err(error)),
        };
        let Err(error) = attempt else { return Ok(()) };
        file.unlock().map_err(failed)?;
        match is_busy(&error) {
            true if clock::mono() < deadline => onceward_wal::sleep_ms(2),
            true if is_locked => return Err(DbError::unusable(path, NOT_SHARED)),
            _ => return Err(failed(error)),
        }
    }
}

/// In WAL mode the lock stays, so that no other connection deletes the files before this one has
/// opened them.
fn prepare_locked(file: &DatabaseFile<'_>, path: &Path, purpose: Use) -> rusqlite::Result<()> {
    if !file.is_in_wal_mode()? {
        return file.unlock();
    }
    let missing = Vec::from_iter(
        ["-wal", "-shm"]
            .map(|end| beside(path, end))
            .into_iter()
            .filter(|side| !side.exists()),
    );
    // On a simulated disk, only SQLite sees the WAL.
    if missing.is_empty() || missing.len() == 2 && file.wal().is_some() {
        return Ok(());
    }
    // Two WALs or two wal-indexes for one database corrupt it.
    if purpose != Use::Reading {
        file.require_sole_use()?;
    }
    if let Some(database) = std::fs::metadata(path)
        .ok()
        .filter(|database| database.mode() & 0o022 != 0)
    {
        // After a failure, SQLite creates the file itself.
        missing
            .iter()
            .for_each(|side| drop(create_like(&database, side)));
    }
    Ok(())
}

/// SQLite sets the mode only after it has created the file. A program that opens the file in
/// between fails, or can only read.
fn create_like(database: &Metadata, path: &Path) -> std::io::Result<()> {
    let temporary = beside(path, &format!(".{}", random::<4>()));
    let file = File::create_new(&temporary)?;
    // This fails under the unit's system call filter. The file then gets its group from a
    // set-group-ID folder.
    let _ = fchown(
        &file,
        user::is_root().then(|| database.uid()),
        Some(database.gid()),
    );
    let prepared = file.set_permissions(Permissions::from_mode(database.mode() & 0o777));
    drop(file); // before SQLite can have locks on it
    prepared
        .and_then(|()| {
            Ok(renameat_with(
                CWD,
                &temporary,
                CWD,
                path,
                RenameFlags::NOREPLACE,
            )?)
        })
        .inspect_err(|_| drop(std::fs::remove_file(&temporary)))
}

/// Whether a program has the database open in WAL mode with other side files than those in its
/// folder. Slow: it reads `/proc/locks`.
pub(crate) fn has_stray_user(path: &Path) -> bool {
    // A connection has no wal-index for a moment when it opens, and when it closes.
    let first = if beside(path, "-shm").exists() {
        holder::without_index(path)
    } else {
        Vec::new()
    };
    !first.is_empty() && {
        std::thread::sleep(std::time::Duration::from_millis(300));
        holder::without_index(path)
            .iter()
            .any(|pid| first.contains(pid))
    }
}

/// The identity of the side files that an open connection uses.
#[derive(Debug)]
pub(crate) struct SideFiles {
    wal: SideFile,
    index: SideFile,
}

#[derive(Debug)]
struct SideFile {
    path: PathBuf,
    /// `None` outside WAL mode.
    id: Option<(u64, u64)>,
}

impl SideFile {
    fn is_replaced(&self) -> bool {
        self.id.is_some() && place(&self.path) != self.id
    }
}

impl SideFiles {
    /// Call this after the connection's first read.
    pub(crate) fn of(path: &Path) -> Self {
        let [wal, index] = ["-wal", "-shm"]
            .map(|end| beside(path, end))
            .map(|path| SideFile {
                id: place(&path),
                path,
            });
        Self { wal, index }
    }

    /// The file that was deleted or replaced, if any.
    pub(crate) fn replaced(&self) -> Option<&Path> {
        [&self.wal, &self.index]
            .into_iter()
            .find(|side| side.is_replaced())
            .map(|side| side.path.as_path())
    }

    pub(crate) fn has_lost_wal(&self) -> bool {
        self.wal.is_replaced()
    }

    /// Whether a checkpoint can lose nobody's commits. That fails if another program may have
    /// written a frame that we cannot see.
    pub(crate) fn allow_checkpoint(&self) -> bool {
        if !self.wal.is_replaced() {
            return !self.index.is_replaced();
        }
        std::fs::metadata(&self.wal.path)
            .ok()
            .is_none_or(|new| new.len() == 0 && !self.index.is_replaced())
    }
}
