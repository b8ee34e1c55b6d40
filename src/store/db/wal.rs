//! Makes all visible commits of a database durable, after a sync that may have failed. This does
//! not wait for readers.
//!
//! When a sync fails, Linux keeps the data in its cache but marks it clean, so later syncs succeed
//! without writing it. The WAL then has a hole on disk, and a power cut discards every commit after
//! the hole. This module writes the same bytes again to mark them dirty.
//!
//! This module then makes SQLite rebuild the wal-index. (After a crash, SQLite does so by itself
//! only if no other process has the database open.) The rebuild has two effects:
//!
//! - The next checkpoint copies every frame again. A checkpoint that stops at a reader's snapshot
//!   does not sync the database file, so a later failed sync can lose pages that the index counts
//!   as copied.
//! - A commit that was interrupted during its sync becomes visible instead of being overwritten.
//!   Litestream reads the WAL without the index, so it may already have replicated that commit.
//!
//! # Invariants
//!
//! - **Nothing is sent on top of a sync that may have failed.** At startup and after a failed
//!   commit, this module verifies the WAL's frames under the write lock, rewrites them in place and
//!   syncs them. The first start after a reboot skips this for `inbox.db` (`boot.rs`).
//! - **Only verified bytes are written, and only where they were read.** So no reader's snapshot
//!   changes, and a WAL that lacks its last commit is reported instead of being made durable.

use std::path::Path;

use onceward_wal::LockedWal;
use rusqlite::Connection;

const HEADER_BYTES: usize = 32;
const FRAME_HEADER_BYTES: usize = 24;

/// Why the commits in a WAL are not known to be durable.
#[derive(Debug)]
pub(crate) enum RewriteError {
    /// The WAL no longer has the frames that its index lists: the kernel has dropped data that
    /// never reached the disk.
    Damaged,
    /// A lock or I/O error. A later attempt may succeed.
    Sqlite(rusqlite::Error),
}

impl From<rusqlite::Error> for RewriteError {
    fn from(error: rusqlite::Error) -> Self {
        Self::Sqlite(error)
    }
}

impl From<RewriteError> for rusqlite::Error {
    fn from(error: RewriteError) -> Self {
        match error {
            RewriteError::Damaged => super::other(super::damage::LOST_COMMITS),
            RewriteError::Sqlite(error) => error,
        }
    }
}

/// Verifies, rewrites and syncs all commits in the WAL. Fails with SQLITE_BUSY at once if another
/// connection is writing.
pub(crate) fn try_make_durable(connection: &mut Connection) -> Result<(), RewriteError> {
    connection.busy_timeout(std::time::Duration::ZERO)?;
    let result = make_durable(connection);
    connection.busy_timeout(super::BUSY_TIMEOUT)?;
    result
}

/// Like [`try_make_durable`], but waits for a writer.
pub(crate) fn make_durable(connection: &mut Connection) -> Result<(), RewriteError> {
    let result = rewrite(connection);
    match result {
        // Truncating frees disk space, unless a reader uses the WAL. A failure loses nothing,
        // because the WAL is durable.
        Ok(()) => {
            let _ = super::try_truncate_wal(connection);
        }
        // A checkpoint would copy the damaged frames into the database without verifying them.
        Err(RewriteError::Damaged) => super::skip_checkpoint_on_close(connection),
        Err(RewriteError::Sqlite(_)) => {}
    }
    result
}

/// The size of the commits since the WAL was last restarted. The file can be larger.
pub(crate) fn used_bytes(path: &Path) -> Option<u64> {
    let reader = super::open(path, super::Use::Reading).ok()?;

    let frames: u32 = reader
        .query_row("PRAGMA wal_checkpoint(NOOP)", [], |row| row.get("log"))
        .ok()?;
    let page_bytes: u32 = reader
        .query_row("PRAGMA page_size", [], |row| row.get(0))
        .ok()?;

    Some(u64::from(frames) * (u64::from(page_bytes) + FRAME_HEADER_BYTES as u64))
}

/// Under the write lock, writes the header and every valid frame again, syncs the WAL, and
/// invalidates its index.
fn rewrite(connection: &mut Connection) -> Result<(), RewriteError> {
    let wal = LockedWal::new(connection)?;
    let last_commit = wal.last_commit();
    let mut has_last_commit = last_commit.frame == 0;

    let Some(header) = Header::read(&wal)? else {
        // The WAL has no valid header. That is harmless if it should have no commits, because the
        // next commit writes and syncs a new one.
        return if has_last_commit {
            Ok(())
        } else {
            Err(RewriteError::Damaged)
        };
    };

    wal.write_at(&header.0, 0)?;
    let mut frame = vec![0; FRAME_HEADER_BYTES + header.page_bytes()];
    let mut offset = HEADER_BYTES as i64;
    let mut checksum = header.checksum();

    for number in 1.. {
        wal.read_at(&mut frame, offset)?;
        let Some(next) = header.verify(&frame, checksum) else {
            break;
        };
        wal.write_at(&frame, offset)?;
        offset += frame.len() as i64;
        checksum = next;

        // Frames from an earlier WAL or a failed commit can be valid too, so compare the checksum
        // as well as the frame number.
        has_last_commit |= number == last_commit.frame && checksum == last_commit.checksum;
    }

    if !has_last_commit {
        return Err(RewriteError::Damaged);
    }
    wal.sync()?;
    wal.invalidate_index();
    Ok(())
}

/// How far a WAL has been read.
pub(super) struct Position {
    /// The WAL's salt, which changes whenever the WAL restarts.
    salt: Option<[u32; 2]>,
    /// The number of frames read.
    frame: u32,
}

impl Position {
    pub(super) fn at_end(wal: &LockedWal<'_>) -> rusqlite::Result<Self> {
        Ok(Self {
            salt: Header::read(wal)?.map(|header| header.salt()),
            frame: wal.last_commit().frame,
        })
    }

    /// Moves to the end, and returns the pages of the frames in between. The caller must keep a
    /// read transaction open from the first position on: the WAL then restarts only before it has a
    /// newer frame, so none is missed.
    pub(super) fn advance(&mut self, wal: &LockedWal<'_>) -> rusqlite::Result<Vec<u32>> {
        let former = std::mem::replace(self, Self::at_end(wal)?);
        let first = if former.salt == self.salt {
            former.frame
        } else {
            0
        };
        if first == self.frame {
            return Ok(Vec::new());
        }

        let header = match Header::read(wal)? {
            Some(header) if first < self.frame => header,
            _ => return Err(RewriteError::Damaged.into()),
        };
        let frame_bytes = (FRAME_HEADER_BYTES + header.page_bytes()) as i64;
        let page_of = |frame: u32| {
            let offset = HEADER_BYTES as i64 + i64::from(frame) * frame_bytes;
            let mut number = [0; 4];
            wal.read_at(&mut number, offset)?;
            Ok(u32::from_be_bytes(number))
        };
        (first..self.frame).map(page_of).collect()
    }
}

/// The valid header of a WAL. The format is described in SQLite's `wal.c`.
struct Header([u8; HEADER_BYTES]);

impl Header {
    fn read(wal: &LockedWal<'_>) -> rusqlite::Result<Option<Self>> {
        let mut header = Self([0; HEADER_BYTES]);
        wal.read_at(&mut header.0, 0)?;

        let is_valid = header.page_bytes().is_power_of_two()
            && (512..=65_536).contains(&header.page_bytes())
            && header.add_to_checksum([0, 0], &header.0[..24]) == header.checksum();
        Ok(is_valid.then_some(header))
    }

    fn page_bytes(&self) -> usize {
        word(&self.0, 8) as usize
    }

    fn salt(&self) -> [u32; 2] {
        [word(&self.0, 16), word(&self.0, 20)]
    }

    fn checksum(&self) -> [u32; 2] {
        checksum_at(&self.0, 24)
    }

    /// The frame's checksum, if the frame belongs to this WAL and continues from the checksum
    /// `previous`.
    fn verify(&self, frame: &[u8], previous: [u32; 2]) -> Option<[u32; 2]> {
        let checksum = self.add_to_checksum(previous, &frame[..8]);
        let checksum = self.add_to_checksum(checksum, &frame[FRAME_HEADER_BYTES..]);

        let has_page_number = word(frame, 0) != 0;
        let has_salt = frame[8..16] == self.0[16..24];
        let has_checksum = checksum_at(frame, 16) == checksum;
        (has_page_number && has_salt && has_checksum).then_some(checksum)
    }

    fn add_to_checksum(&self, [mut first, mut second]: [u32; 2], bytes: &[u8]) -> [u32; 2] {
        // The lowest bit of the magic number selects the byte order.
        let decode = if self.0[3] & 1 == 1 {
            u32::from_be_bytes
        } else {
            u32::from_le_bytes
        };

        for &[a, b, c, d, e, f, g, h] in bytes.as_chunks().0 {
            first = first
                .wrapping_add(decode([a, b, c, d]))
                .wrapping_add(second);
            second = second
                .wrapping_add(decode([e, f, g, h]))
                .wrapping_add(first);
        }
        [first, second]
    }
}

fn word(bytes: &[u8], at: usize) -> u32 {
    u32::from_be_bytes([bytes[at], bytes[at + 1], bytes[at + 2], bytes[at + 3]])
}

fn checksum_at(bytes: &[u8], at: usize) -> [u32; 2] {
    [word(bytes, at), word(bytes, at + 4)]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::db;
    use crate::store::db::Use;

    /// A writer with one commit, and a reader that keeps the WAL from being truncated.
    fn database(path: &std::path::Path, page_bytes: u32) -> (Connection, Connection) {
        let schema = format!("PRAGMA page_size = {page_bytes}; CREATE TABLE t (x)");
        Connection::open(path)
            .and_then(|new| new.execute_batch(&schema))
            .expect("created");
        let [writer, reader] = [(); 2].map(|()| db::open(path, Use::Own).expect("opens"));
        writer
            .execute_batch("INSERT INTO t VALUES (1)")
            .expect("inserted");
        reader
            .execute_batch("BEGIN; SELECT * FROM t")
            .expect("reads");
        (writer, reader)
    }

    #[test]
    fn a_rewrite_keeps_every_snapshot_and_releases_its_locks() {
        for page_bytes in [512, 4_096, 65_536] {
            let folder = tempfile::tempdir().expect("a folder");
            let (mut writer, reader) = database(&folder.path().join("db"), page_bytes);
            let sum = || reader.query_row("SELECT sum(x) FROM t", [], |row| row.get::<_, i64>(0));
            writer
                .execute_batch("PRAGMA wal_checkpoint; INSERT INTO t VALUES (2)")
                .expect("inserted");
            try_make_durable(&mut writer).expect("rewritten");
            assert_eq!(sum(), Ok(1));
            reader.execute_batch("COMMIT").expect("ended");
            db::try_truncate_wal(&reader).expect("no lock is left");
            assert_eq!(sum(), Ok(3));
        }
    }

    #[test]
    fn valid_frames_of_another_wal_are_damage() {
        let folder = tempfile::tempdir().expect("a folder");
        let (mut writer, _reader) = database(&folder.path().join("db"), 4_096);
        let _other = database(&folder.path().join("other"), 4_096);
        let frames = std::fs::read(folder.path().join("other-wal")).expect("read");
        std::fs::write(folder.path().join("db-wal"), frames).expect("written");
        assert!(matches!(
            try_make_durable(&mut writer),
            Err(RewriteError::Damaged)
        ));
    }

    #[test]
    fn a_position_yields_the_pages_written_since_also_across_a_restart() {
        for checkpoint in [
            "",
            "PRAGMA wal_checkpoint(PASSIVE)",
            "PRAGMA wal_checkpoint(TRUNCATE)",
        ] {
            let folder = tempfile::tempdir().expect("a folder");
            let (mut writer, reader) = database(&folder.path().join("db"), 4_096);
            reader
                .execute_batch(&format!("COMMIT; {checkpoint}; BEGIN; SELECT * FROM t"))
                .expect("reads");
            let mut position =
                Position::at_end(&LockedWal::new(&mut writer).expect("locked")).expect("read");
            for (sql, pages) in [
                ("", &[][..]),
                (
                    "INSERT INTO t VALUES (2); PRAGMA wal_checkpoint; PRAGMA user_version = 1",
                    &[2, 1],
                ),
                ("PRAGMA wal_checkpoint; INSERT INTO t VALUES (3)", &[2]),
            ] {
                writer.execute_batch(sql).expect("written");
                let wal = LockedWal::new(&mut writer).expect("locked");
                assert_eq!(
                    position.advance(&wal).expect("read"),
                    pages,
                    "{checkpoint}: {sql}"
                );
            }
        }
    }

    #[test]
    fn a_writer_postpones_the_rewrite() {
        let folder = tempfile::tempdir().expect("a folder");
        let (writer, mut other) = database(&folder.path().join("db"), 4_096);
        other.execute_batch("COMMIT").expect("ended");
        writer.execute_batch("BEGIN IMMEDIATE").expect("locked");
        assert!(db::is_busy(
            &try_make_durable(&mut other).expect_err("locked").into()
        ));
    }
}
