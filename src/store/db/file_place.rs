//! Identifies a file by its device and inode, to notice that its path now names another file.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::guard;

/// The device and inode of a file, read without opening it.
pub fn place(path: &Path) -> Option<(u64, u64)> {
    let metadata = std::fs::metadata(path).ok()?;
    Some((metadata.dev(), metadata.ino()))
}

/// Detects that an open database was moved, replaced or deleted, which would lose further writes.
#[derive(Debug)]
pub struct FilePlace {
    path: PathBuf,
    id: Option<(u64, u64)>,
}

impl FilePlace {
    /// Records the identity of a file that was just opened.
    pub fn of(path: &Path) -> Self {
        Self {
            path: path.to_owned(),
            id: place(path),
        }
    }

    /// Fails if the path now names another file, or none. In an agent, it also fails if a `-wal` or
    /// `-shm` file was replaced.
    pub fn check(&self) -> Result<(), String> {
        match place(&self.path) {
            id if id == self.id => guard::check(&self.path),
            None => Err(
                "the file was moved or deleted while the agent was running. Put it back, or restore a backup"
                    .into(),
            ),
            Some(_) => Err(
                "the file was replaced while the agent was running. Restart the agent to use the new file"
                    .into(),
            ),
        }
    }
}
