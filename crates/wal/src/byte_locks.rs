//! Locks on byte ranges that SQLite does not use, and a query for those that it does. All work on a
//! read-only descriptor.

use std::ffi::c_int;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::fd::AsRawFd;

/// Takes a read lock that belongs to this descriptor (an OFD lock), and so survives the closing of
/// other descriptors.
pub fn lock(file: &File, bytes: Range<i32>) -> io::Result<()> {
    control(file, libc::F_OFD_SETLK, libc::F_RDLCK, bytes).map(drop)
}

/// Releases the locks of [`lock`].
pub fn unlock(file: &File, bytes: Range<i32>) -> io::Result<()> {
    control(file, libc::F_OFD_SETLK, libc::F_UNLCK, bytes).map(drop)
}

/// Whether any of the bytes has a lock that is not this descriptor's.
pub fn is_locked_by_another_descriptor(file: &File, bytes: Range<i32>) -> io::Result<bool> {
    Ok(control(file, libc::F_OFD_GETLK, libc::F_WRLCK, bytes)? != libc::F_UNLCK)
}

/// Whether any of the bytes has a lock that is not an ordinary POSIX lock of this process.
pub fn is_locked_by_another_process(file: &File, bytes: Range<i32>) -> io::Result<bool> {
    Ok(control(file, libc::F_GETLK, libc::F_WRLCK, bytes)? != libc::F_UNLCK)
}

/// Runs a locking command of fcntl(2), and returns the lock type that the kernel has left in the
/// request.
fn control(file: &File, command: c_int, lock_type: c_int, bytes: Range<i32>) -> io::Result<c_int> {
    // SAFETY: `flock` is plain data, and zero is valid for each field.
    let mut request: libc::flock = unsafe { std::mem::zeroed() };
    request.l_type = lock_type as _;
    request.l_whence = libc::SEEK_SET as _;
    request.l_start = bytes.start.into();
    request.l_len = (bytes.end - bytes.start).into();

    // SAFETY: the descriptor is open, and each of these commands takes a pointer to a `flock`.
    match unsafe { libc::fcntl(file.as_raw_fd(), command, &raw mut request) } {
        -1 => Err(io::Error::last_os_error()),
        _ => Ok(request.l_type.into()),
    }
}
