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
