//! Free disk space. Below the minimum, nothing is ingested or claimed, so that outcomes can still
//! be written.

use std::path::Path;

/// Bytes reserved for writing outcomes.
pub(crate) const FREE_MIN: u64 = 64 << 20;

/// Free bytes on the path's file system, if known.
pub fn free_bytes(path: &Path) -> Option<u64> {
    rustix::fs::statvfs(path)
        .ok()
        .map(|stat| stat.f_bavail * stat.f_frsize)
}

/// Whether free space is below [`FREE_MIN`].
pub(crate) fn is_low(path: &Path) -> bool {
    free_bytes(path).is_some_and(|free| free < FREE_MIN)
}

/// What the path's file system has run out of, if anything. The errors of a write often do not say.
pub(crate) fn lack(path: &Path) -> Option<&'static str> {
    let stat = rustix::fs::statvfs(path).ok()?;
    if stat.f_bavail * stat.f_frsize < 1 << 20 {
        return Some("the disk is full. Free up disk space");
    }
    // A file system without a limit on inodes reports none at all.
    (stat.f_files > 0 && stat.f_favail == 0)
        .then_some("the disk has no free inodes, so no file can be created. Delete some files")
}
