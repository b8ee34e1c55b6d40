//! Access to the files and locks of a SQLite database. This is a separate crate because calling
//! SQLite's VFS needs unsafe code.
//!
//! `LockedWal` reads, rewrites and syncs a WAL under the write lock. `DatabaseFile` locks and syncs
//! a database without running SQL. `byte_locks` takes and queries locks on a caller's descriptor.
//!
//! # Invariants
//!
//! - **Only SQLite opens database files.** This crate uses the connection's file handles and its
//!   VFS, because closing any other descriptor for the database or its wal-index would release
//!   SQLite's POSIX locks.

/// Calls a VFS method of an open file, and converts its result code.
macro_rules! call {
    ($file:expr, $method:ident $(, $argument:expr)*) => {
        check((*(*$file).pMethods).$method.map_or(ffi::SQLITE_MISUSE, |method| method($file $(, $argument)*)))
    };
}

pub mod byte_locks;
mod database;

use std::ffi::{c_int, c_void};
use std::ptr;

use rusqlite::{Connection, Error, Result, Transaction, TransactionBehavior, ffi};

pub use self::database::{DatabaseFile, SYNC_FOLDER, SideFile, sleep_ms};

// The layout of the wal-index, as in SQLite's `wal.c`. All versions of SQLite that share a database
// must agree on it.
const INDEX_VERSION: u32 = 3_007_000;
const INDEX_REGION_BYTES: c_int = 32_768;
const VERSION_OFFSET: usize = 0;
const IS_INIT_OFFSET: usize = 12;
const FRAMES_OFFSET: usize = 16;
const CHECKSUM_OFFSET: usize = 24;

/// The last commit in the WAL, according to the wal-index.
#[derive(Clone, Copy, Debug)]
pub struct LastCommit {
    /// The number of its last frame, or 0 if the WAL has no commit.
    pub frame: u32,
    /// The cumulative checksum of that frame.
    pub checksum: [u32; 2],
}

/// A WAL that no other connection can change, because this value holds the write lock. Readers are
/// not affected.
pub struct LockedWal<'a> {
    file: *mut ffi::sqlite3_file,
    /// The first region of the wal-index, in shared memory.
    index: *mut c_void,
    /// Keeps the file open and the region mapped. Its exclusive borrow of the connection rules out
    /// any other call into SQLite.
    transaction: Transaction<'a>,
}

impl<'a> LockedWal<'a> {
    /// Takes the write lock, waiting for another writer until the connection's busy timeout. The
    /// database must be in WAL mode, with normal locking.
    pub fn new(connection: &'a mut Connection) -> Result<Self> {
        let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
        let pragma = |name| {
            transaction.pragma_query_value(Some("main"), name, |row| row.get::<_, String>(0))
        };
        if pragma("journal_mode")? != "wal" || pragma("locking_mode")? != "normal" {
            return Err(failure(ffi::SQLITE_MISUSE));
        }

        let database = open_file(&transaction, ffi::SQLITE_FCNTL_FILE_POINTER)?;
        let file = open_file(&transaction, ffi::SQLITE_FCNTL_JOURNAL_POINTER)?;
        let mut index = ptr::null_mut();
        // SAFETY: the file is open, and WAL mode with normal locking implies that it has shared
        // memory methods.
        unsafe { call!(database, xShmMap, 0, INDEX_REGION_BYTES, 0, &raw mut index)? };

        let wal = Self {
            file,
            index,
            transaction,
        };
        if index.is_null() || wal.index_word(VERSION_OFFSET) != INDEX_VERSION {
            return Err(failure(ffi::SQLITE_PROTOCOL));
        }
        Ok(wal)
    }

    /// Reads the header of the wal-index, which SQLite validated when the transaction began.
    pub fn last_commit(&self) -> LastCommit {
        let checksum = [CHECKSUM_OFFSET, CHECKSUM_OFFSET + 4].map(|offset| self.index_word(offset));
        LastCommit {
            frame: self.index_word(FRAMES_OFFSET),
            checksum,
        }
    }

    /// Fills `bytes`. The part beyond the end of the file reads as zeros.
    pub fn read_at(&self, bytes: &mut [u8], offset: i64) -> Result<()> {
        let length = length(bytes, offset)?;
        // SAFETY: the file is open, and the buffer has `length` bytes.
        match unsafe { call!(self.file, xRead, bytes.as_mut_ptr().cast(), length, offset) } {
            Err(Error::SqliteFailure(error, _))
                if error.extended_code.get() == ffi::SQLITE_IOERR_SHORT_READ =>
            {
                Ok(())
            }
            result => result,
        }
    }

    /// Writes all of `bytes`.
    pub fn write_at(&self, bytes: &[u8], offset: i64) -> Result<()> {
        let length = length(bytes, offset)?;
        // SAFETY: the file is open, and the buffer has `length` bytes.
        unsafe { call!(self.file, xWrite, bytes.as_ptr().cast(), length, offset) }
    }

    /// Syncs the file as a commit does.
    pub fn sync(&self) -> Result<()> {
        // SAFETY: the file is open.
        unsafe { call!(self.file, xSync, ffi::SQLITE_SYNC_NORMAL) }
    }

    /// Makes the next transaction of any connection rebuild the wal-index from the WAL. SQLite does
    /// the same when a writer dies while it updates the header, and open read transactions keep
    /// their snapshots.
    pub fn invalidate_index(self) {
        // SAFETY: the byte is in the mapped region, and only the holder of the write lock writes
        // the header.
        unsafe {
            self.index
                .byte_add(IS_INIT_OFFSET)
                .cast::<u8>()
                .write_volatile(0)
        };
    }

    /// Continues with SQL, without releasing the write lock.
    pub fn into_transaction(self) -> Transaction<'a> {
        self.transaction
    }

    fn index_word(&self, offset: usize) -> u32 {
        // SAFETY: the word is aligned and in the mapped region, and only the holder of the write
        // lock writes the header.
        unsafe { self.index.byte_add(offset).cast::<u32>().read_volatile() }
    }
}

/// The file object that SQLite has open for the database (`SQLITE_FCNTL_FILE_POINTER`) or for its
/// journal or WAL (`SQLITE_FCNTL_JOURNAL_POINTER`).
fn open_file(connection: &Connection, operation: c_int) -> Result<*mut ffi::sqlite3_file> {
    let mut file: *mut ffi::sqlite3_file = ptr::null_mut();
    // SAFETY: both operations store a pointer to a file object of the connection. A closed file has
    // no methods.
    unsafe {
        check(ffi::sqlite3_file_control(
            connection.handle(),
            c"main".as_ptr(),
            operation,
            (&raw mut file).cast(),
        ))?;

        if file.is_null() || (*file).pMethods.is_null() {
            Err(failure(ffi::SQLITE_MISUSE))
        } else {
            Ok(file)
        }
    }
}

/// The length of a valid read or write. SQLite's Unix VFS transfers less than 128 KiB in one call.
fn length(bytes: &[u8], offset: i64) -> Result<c_int> {
    if bytes.len() < 1 << 17 && offset >= 0 {
        Ok(bytes.len() as c_int)
    } else {
        Err(failure(ffi::SQLITE_MISUSE))
    }
}

fn check(code: c_int) -> Result<()> {
    if code == ffi::SQLITE_OK {
        Ok(())
    } else {
        Err(failure(code))
    }
}

fn failure(code: c_int) -> Error {
    Error::SqliteFailure(ffi::Error::new(code), None)
}
