//! Detects a sync that ext4 or XFS has acknowledged and dropped.
//!
//! If ext4's journal aborts during `fdatasync`, the call can return 0 although the WAL's new length
//! is lost. A second sync can succeed too, and the mount can still look writable. Removing an
//! extended attribute needs the journal even if the attribute is absent, so that call fails. On a
//! healthy file system it opens an empty transaction of the journal, and changes no file. It opens no
//! descriptor, so SQLite keeps its locks.

use std::ffi::CStr;

use rusqlite::{Connection, Error, ffi};
use rustix::fs::removexattr;
use rustix::io::Errno;

const ABSENT_ATTRIBUTE: &CStr = c"user.onceward.absent";

/// Fails if the file system may have dropped the connection's last commit. Call it after each
/// commit on which a request or an acknowledgement rests.
pub(crate) fn check(connection: &Connection) -> rusqlite::Result<()> {
    let removed = match connection.path() {
        Some(path) => removexattr(path, ABSENT_ATTRIBUTE),
        None => removexattr(path_as_bytes(connection)?, ABSENT_ATTRIBUTE),
    };
    interpret(removed)
}

/// The database's path, even if it is not UTF-8.
fn path_as_bytes(connection: &Connection) -> rusqlite::Result<Vec<u8>> {
    let sql = "SELECT CAST(file AS BLOB) FROM pragma_database_list WHERE name = 'main'";
    connection.query_row(sql, [], |row| row.get(0))
}

fn interpret(removed: rustix::io::Result<()>) -> rusqlite::Result<()> {
    match removed {
        Err(Errno::ROFS | Errno::IO) => Err(Error::SqliteFailure(
            ffi::Error::new(ffi::SQLITE_IOERR_FSYNC),
            Some("the file system has failed or become read-only".into()),
        )),
        // Other file systems, containers and sandboxes refuse the call in many ways.
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt;

    use super::*;
    use crate::store::db::is_about_the_file;

    #[test]
    fn only_a_failed_file_system_fails_the_commit() {
        for errno in (1..134).map(Errno::from_raw_os_error) {
            match interpret(Err(errno)) {
                Ok(()) => assert!(errno != Errno::ROFS && errno != Errno::IO),
                Err(error) => {
                    assert!(errno == Errno::ROFS || errno == Errno::IO);
                    assert!(is_about_the_file(&error));
                }
            }
        }
    }

    #[test]
    fn a_path_need_not_be_utf_8() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join(OsStr::from_bytes(b"\xb0\xa1.db"));
        let connection = Connection::open(path).unwrap();

        assert!(
            path_as_bytes(&connection)
                .unwrap()
                .ends_with(b"/\xb0\xa1.db")
        );
        assert_eq!(check(&connection), Ok(()));
    }
}
