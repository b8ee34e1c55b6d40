//! Room on the disk. Below the limit nothing is taken over or claimed, so that outcomes can still be written.

use std::path::Path;

/// Free space that is kept for outcomes, bytes.
pub const FREE_MIN: u64 = 64 << 20;

/// Free bytes on the file system of this path; none if it cannot be asked.
pub fn free_bytes(path: &Path) -> Option<u64> {
    rustix::fs::statvfs(path).ok().map(|stat| stat.f_bavail * stat.f_frsize)
}

/// Whether there is too little room to begin anything.
pub fn is_low(path: &Path) -> bool {
    free_bytes(path).is_some_and(|free| free < FREE_MIN)
}
