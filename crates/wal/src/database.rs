//! Locks and syncs a database without reading it through SQL, which could create its WAL.

use std::ffi::c_char;
use std::ptr;

use rusqlite::{Connection, Error, Result, ffi};

use crate::{check, failure, open_file};

/// A file control that syncs the folder of a database. SQLite has none, so only a simulated disk
/// answers it.
pub const SYNC_FOLDER: i32 = 0x4f57_0001;

/// The byte of the database header that is 2 in WAL mode.
const READ_VERSION_OFFSET: i64 = 19;

/// The main file of a connection that has not run a statement yet. A lock that is taken here passes
/// to the first statement.
pub struct DatabaseFile<'a> {
    file: *mut ffi::sqlite3_file,
    connection: &'a Connection,
}

/// A WAL or a rollback journal, open for reading.
pub struct SideFile<'a> {
    /// The VFS's file object. `u128` gives it the strictest alignment.
    memory: Vec<u128>,
    /// Owns the file's name.
    _connection: &'a Connection,
}

impl<'a> DatabaseFile<'a> {
    /// The main file of `connection`. This takes no lock.
    pub fn of(connection: &'a Connection) -> Result<Self> {
        Ok(Self {
            file: open_file(connection, ffi::SQLITE_FCNTL_FILE_POINTER)?,
            connection,
        })
    }

    /// Takes a reader's lock, or fails with SQLITE_BUSY. While it is held, no rollback-mode writer
    /// commits, and no WAL is deleted.
    pub fn lock_shared(&self) -> Result<()> {
        // SAFETY: the file is open.
        unsafe { call!(self.file, xLock, ffi::SQLITE_LOCK_SHARED) }
    }

    /// Releases the lock.
    pub fn unlock(&self) -> Result<()> {
        // SAFETY: the file is open.
        unsafe { call!(self.file, xUnlock, ffi::SQLITE_LOCK_NONE) }
    }

    /// Checks that no other connection has a lock, or fails with SQLITE_BUSY. Needs the reader's
    /// lock, and a writable file.
    pub fn require_sole_use(&self) -> Result<()> {
        // SAFETY: the file is open.
        unsafe {
            let locked = call!(self.file, xLock, ffi::SQLITE_LOCK_EXCLUSIVE);
            call!(self.file, xUnlock, ffi::SQLITE_LOCK_SHARED).and(locked)
        }
    }

    /// Whether the header says WAL mode.
    pub fn is_in_wal_mode(&self) -> Result<bool> {
        // SAFETY: the file is open.
        Ok(unsafe { byte_at(self.file, READ_VERSION_OFFSET)? } == 2)
    }

    /// Syncs the file. That needs no write permission.
    pub fn sync(&self) -> Result<()> {
        // SAFETY: the file is open.
        unsafe { call!(self.file, xSync, ffi::SQLITE_SYNC_NORMAL) }
    }

    /// Asks the VFS to sync the folder. Returns false if it cannot, so that the caller must.
    pub fn sync_folder(&self) -> Result<bool> {
        // SAFETY: the file is open, and this operation has no argument.
        match unsafe { call!(self.file, xFileControl, SYNC_FOLDER, ptr::null_mut()) } {
            Err(Error::SqliteFailure(error, _))
                if error.extended_code.get() == ffi::SQLITE_NOTFOUND =>
            {
                Ok(false)
            }
            result => result.map(|()| true),
        }
    }

    /// Opens the WAL. Returns `None` if it does not exist or cannot be opened.
    pub fn wal(&self) -> Option<SideFile<'a>> {
        self.side_file(ffi::sqlite3_filename_wal)
    }

    /// Opens the rollback journal. Returns `None` if it does not exist or cannot be opened.
    pub fn journal(&self) -> Option<SideFile<'a>> {
        self.side_file(ffi::sqlite3_filename_journal)
    }

    fn side_file(
        &self,
        name_of: unsafe extern "C" fn(*const c_char) -> *const c_char,
    ) -> Option<SideFile<'a>> {
        // For the types WAL and MAIN_JOURNAL, SQLite would also try to change the file's mode and
        // owner.
        let flags = ffi::SQLITE_OPEN_READONLY | ffi::SQLITE_OPEN_SUPER_JOURNAL;
        let mut vfs: *mut ffi::sqlite3_vfs = ptr::null_mut();

        // SAFETY: the operation stores the connection's VFS. The name lives as long as the
        // connection, and the file object has the size that the VFS asks for.
        unsafe {
            let handle = self.connection.handle();
            let operation = ffi::SQLITE_FCNTL_VFS_POINTER;
            let code = ffi::sqlite3_file_control(
                handle,
                c"main".as_ptr(),
                operation,
                (&raw mut vfs).cast(),
            );
            check(code).ok()?;

            let name = name_of(ffi::sqlite3_db_filename(handle, c"main".as_ptr()));
            let memory = vec![0; ((*vfs).szOsFile as usize).div_ceil(size_of::<u128>())];
            let mut side = SideFile {
                memory,
                _connection: self.connection,
            };

            let code = (*vfs).xOpen?(vfs, name, side.file(), flags, ptr::null_mut());
            check(code).ok()?;
            Some(side)
        }
    }
}

impl SideFile<'_> {
    /// Syncs the file.
    pub fn sync(&mut self) -> Result<()> {
        let file = self.file();
        // SAFETY: the file is open.
        unsafe { call!(file, xSync, ffi::SQLITE_SYNC_NORMAL) }
    }

    /// Whether the file is empty or its header was zeroed, which is how a journal that stays on
    /// disk ends a transaction.
    pub fn is_blank(&mut self) -> Result<bool> {
        // SAFETY: the file is open.
        Ok(unsafe { byte_at(self.file(), 0)? } == 0)
    }

    fn file(&mut self) -> *mut ffi::sqlite3_file {
        self.memory.as_mut_ptr().cast()
    }
}

impl Drop for SideFile<'_> {
    fn drop(&mut self) {
        let file = self.file();
        // SAFETY: a file has methods exactly if it must be closed.
        unsafe {
            if !(*file).pMethods.is_null() {
                let _ = call!(file, xClose);
            }
        }
    }
}

/// Reads one byte, which is 0 beyond the end of the file. The file must be open.
unsafe fn byte_at(file: *mut ffi::sqlite3_file, offset: i64) -> Result<u8> {
    let mut byte = 0_u8;
    // SAFETY: the buffer has one byte.
    match unsafe { call!(file, xRead, (&raw mut byte).cast(), 1, offset) } {
        Err(error) if error != failure(ffi::SQLITE_IOERR_SHORT_READ) => Err(error),
        _ => Ok(byte),
    }
}

/// Sleeps through SQLite's VFS, so that time passes on a simulated disk too.
pub fn sleep_ms(ms: u16) {
    // SAFETY: it takes no pointer.
    unsafe { ffi::sqlite3_sleep(ms.into()) };
}
