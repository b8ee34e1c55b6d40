//! Our own descriptors of followed databases, for what SQLite cannot do: mark a file as followed,
//! and see other processes' locks.
//!
//! Closing a descriptor would release the locks of this process's SQLite connections. So each stays
//! open until its file is deleted.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use onceward_wal::byte_locks;

use super::{DbError, place};

/// The bytes that SQLite's readers lock.
const SHARED_BYTES: Range<i32> = 0x4000_0002..0x4000_0200;
/// A following agent has a read lock on this byte, which SQLite never locks. All releases must
/// agree on it.
const MARK_BYTE: Range<i32> = 0x4f57_0000..0x4f57_0001;

static OPEN: Mutex<Vec<Descriptor>> = Mutex::new(Vec::new());

struct Descriptor {
    /// The file's device and inode.
    id: (u64, u64),
    file: File,
    /// Whether a [`Mark`] of this process is on the file.
    is_marked: bool,
}

/// Runs `work` on the descriptor of the file that `path` names now, and opens one if needed.
fn with_descriptor<T>(
    path: &Path,
    work: impl FnOnce(&mut Descriptor) -> io::Result<T>,
) -> io::Result<T> {
    let mut open = OPEN.lock().unwrap_or_else(PoisonError::into_inner);
    let id = super::file_place::examine(path)?;
    if let Some(known) = open.iter_mut().find(|one| Some(one.id) == id) {
        return work(known);
    }

    // Only the descriptor of a deleted file may be closed.
    open.retain(|one| one.is_marked || one.file.metadata().is_ok_and(|file| file.nlink() > 0));

    let file = File::open(path)?;
    let metadata = file.metadata()?;
    let descriptor = open.push_mut(Descriptor {
        id: (metadata.dev(), metadata.ino()),
        file,
        is_marked: false,
    });
    work(descriptor)
}

/// Whether another process has a SQLite lock on the file.
pub(super) fn is_open_elsewhere(path: &Path) -> bool {
    with_descriptor(path, |one| {
        byte_locks::is_locked_by_another_process(&one.file, SHARED_BYTES)
    })
    .unwrap_or(false)
}

/// Whether another process follows the file.
pub(crate) fn is_marked_elsewhere(path: &Path) -> bool {
    with_descriptor(path, |one| {
        byte_locks::is_locked_by_another_descriptor(&one.file, MARK_BYTE)
    })
    .unwrap_or(false)
}

/// Shows other agents that this one follows a file, until it is dropped or the process ends. It
/// blocks no SQLite connection.
pub(crate) struct Mark {
    id: (u64, u64),
}

impl Mark {
    /// Marks the file. Returns `None` if another agent, or another source of this one, follows it.
    pub(crate) fn take(path: &Path) -> Result<Option<Self>, DbError> {
        super::check_file(path)?;

        let taken = with_descriptor(path, |one| {
            if one.is_marked {
                return Ok(None);
            }

            // A read-only descriptor allows only shared locks. Of two agents that lock before they
            // look, at least one sees the other.
            byte_locks::lock(&one.file, MARK_BYTE)?;
            if byte_locks::is_locked_by_another_descriptor(&one.file, MARK_BYTE)? {
                byte_locks::unlock(&one.file, MARK_BYTE)?;
                return Ok(None);
            }

            one.is_marked = true;
            Ok(Some(one.id))
        });

        match taken {
            Ok(id) => Ok(id.map(|id| Self { id })),
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                Err(DbError::NotPermitted(path.to_owned()))
            }
            Err(error) => Err(DbError::unusable(
                path,
                format!("cannot be locked: {error}"),
            )),
        }
    }

    /// Whether `path` still names the marked file.
    pub(crate) fn is_on(&self, path: &Path) -> bool {
        place(path) == Some(self.id)
    }
}

impl Drop for Mark {
    fn drop(&mut self) {
        let mut open = OPEN.lock().unwrap_or_else(PoisonError::into_inner);
        for one in open.iter_mut().filter(|one| one.id == self.id) {
            one.is_marked = false;
            let _ = byte_locks::unlock(&one.file, MARK_BYTE);
        }
    }
}
