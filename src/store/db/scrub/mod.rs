//! Overwrites the unused bytes of a database, where SQLite leaves copies of rows that were deleted
//! later. VACUUM does that too, but blocks writers throughout and needs twice the file's size. This
//! uses short transactions on `sqlite_dbpage`, and changes no row.
//!
//! One sweep through the file proves nothing, because a concurrent write can give a page a number
//! that the sweep has passed. So a second step lists what is left in a snapshot, and clears those
//! pages and every page that the WAL shows as written since. After its last commit, no page has
//! anything that was deleted before the snapshot.
//!
//! A scrub reads each file twice, and pauses for other writers after at most 1,024 pages.
//!
//! # Invariants
//!
//! - **Only unused bytes are overwritten.** That is why this may write `inbox.db`, which otherwise
//!   only the dispatcher does. Each page is read again under the write lock before it is cleared.

mod page;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use onceward_wal::LockedWal;
use rusqlite::{Connection, OptionalExtension, Transaction, ffi, params};

use self::page::Trunk;
use super::wal::Position;
use super::{DbError, FilePlace, Use};
use crate::base::{clock, disk};

/// The most pages that one transaction reads. A survey pauses after as many.
const READS_MAX: usize = 8_192;
/// The most pages that one transaction writes.
const WRITES_MAX: usize = 1_024;
/// How many more transactions than its own list needs a snapshot may take to catch up with other
/// writers.
const CATCH_UP_MAX: usize = 100;
/// How many snapshots to try before giving up.
const SNAPSHOTS_MAX: usize = 5;
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// The free disk space that scrubbing needs. It leaves room for a WAL of ordinary size, so that
/// scrubbing never stops sending.
pub(crate) const FREE_BYTES_MIN: u64 = disk::FREE_MIN + (16 << 20);

/// Called between steps, while other connections can write. Waits for the given time, and returns
/// whether to continue.
pub(crate) type Pause<'a> = &'a mut dyn FnMut(Duration) -> bool;

/// Why a database may still have remnants.
#[derive(Debug)]
pub(crate) enum ScrubError {
    /// Its [`Pause`] has asked it to stop.
    Interrupted,
    /// SQLite was built without `sqlite_dbpage`, or the file has `auto_vacuum` or too many pages.
    Unsupported,
    Unusable(String),
    Sqlite(rusqlite::Error),
    Open(DbError),
}

impl From<rusqlite::Error> for ScrubError {
    fn from(error: rusqlite::Error) -> Self {
        Self::Sqlite(error)
    }
}

/// Clears every remnant in the database file. Old frames stay in the WAL until the caller truncates
/// it.
pub(crate) fn scrub(path: &Path, pause: Pause<'_>) -> Result<(), ScrubError> {
    let open = |purpose| super::open(path, purpose).map_err(ScrubError::Open);
    let mut writer = open(Use::Own)?;
    let reader = open(Use::Reading)?;
    let mut scrub = Scrub {
        path,
        place: FilePlace::of(path),
        reader,
        pause,
    };

    scrub.sweep(&mut writer)?;
    for _ in 0..SNAPSHOTS_MAX {
        let is_clean = scrub.finish(&mut writer)?;
        scrub.reader.execute_batch("COMMIT")?;
        if is_clean {
            return Ok(());
        }
    }
    Err(ScrubError::Unusable(
        "is too busy to erase deleted text right now".into(),
    ))
}

struct Scrub<'a, 'p> {
    path: &'a Path,
    place: FilePlace,
    reader: Connection,
    pause: Pause<'p>,
}

/// The pages that remain to be cleared.
#[derive(Default)]
struct Pending {
    pages: BTreeSet<u32>,
    /// For free and overflow pages, where their unused bytes begin in the snapshot. Unlike a b-tree
    /// page, they do not say so themselves.
    tails: BTreeMap<u32, usize>,
    /// The pages in `tails` that were written since the snapshot. Their former use says nothing
    /// about them now.
    reused: BTreeSet<u32>,
    /// Whether a reused page may have kept its remnants.
    needs_new_snapshot: bool,
}

impl Scrub<'_, '_> {
    /// The first step: clears the b-tree pages that have remnants, which is most of the work. It
    /// ends its snapshot before it writes, because an open one would make the WAL grow with each
    /// transaction. A damaged file stays unchanged.
    fn sweep(&mut self, writer: &mut Connection) -> Result<(), ScrubError> {
        self.reader.execute_batch("BEGIN")?;
        let Pending {
            mut pages, tails, ..
        } = self.survey()?;
        self.reader.execute_batch("COMMIT")?;

        pages.retain(|number| !tails.contains_key(number));
        let mut pending = Pending {
            pages,
            ..Pending::default()
        };

        while !pending.pages.is_empty() {
            let transaction = self.lock(writer)?.into_transaction();
            self.clear_some(transaction, &mut pending)?;
        }
        Ok(())
    }

    /// The second step: clears what is left in a new snapshot, and what is written meanwhile.
    /// Returns whether the file is clean. Leaves the reader in its snapshot.
    fn finish(&mut self, writer: &mut Connection) -> Result<bool, ScrubError> {
        // The lock makes the snapshot begin exactly at this position.
        let wal = self.lock(writer)?;
        let mut position = Position::at_end(&wal)?;
        self.reader
            .execute_batch("BEGIN; SELECT count(*) FROM sqlite_schema")?;
        drop(wal);

        let mut pending = self.survey()?;
        let transactions_max = pending.pages.len() / WRITES_MAX + CATCH_UP_MAX;
        for _ in 0..transactions_max {
            let wal = self.lock(writer)?;
            for number in position.advance(&wal)? {
                pending.pages.insert(number);
                if pending.tails.contains_key(&number) {
                    pending.reused.insert(number);
                }
            }

            self.clear_some(wal.into_transaction(), &mut pending)?;
            if pending.pages.is_empty() {
                return Ok(!pending.needs_new_snapshot);
            }
        }
        Ok(false)
    }

    /// Lists the pages of the snapshot that have remnants. Fails if a page has two uses, because
    /// clearing it could then destroy a row.
    fn survey(&mut self) -> Result<Pending, ScrubError> {
        let damaged = || rusqlite::Error::SqliteFailure(ffi::Error::new(ffi::SQLITE_CORRUPT), None);
        let reader = &self.reader;
        let pause = &mut self.pause;
        let page_count = page_count(reader)?;
        let mut pending = Pending::default();

        let mut is_seen = vec![false; page_count as usize + 1];
        let mut seen = 0;
        let mut visit = |number: u32, tail: Option<usize>| {
            let mut page = read(reader, number)?.ok_or_else(damaged)?;
            if std::mem::replace(&mut is_seen[number as usize], true) {
                return Err(damaged().into());
            }

            let unused = match tail {
                Some(tail) => Some(rest_of(&page, tail)),
                None => page::unused_in_btree(&page),
            };
            let has_remnants = unused.is_some_and(|unused| page::clear(&mut page, unused));
            if has_remnants {
                pending.pages.insert(number);
                if let Some(tail) = tail {
                    pending.tails.insert(number, tail);
                }
            }

            seen += 1;
            if seen % READS_MAX == 0 && !pause(Duration::ZERO) {
                return Err(ScrubError::Interrupted);
            }
            Ok(())
        };

        // The pages in use.
        let mut used = reader.prepare("SELECT pageno, pagetype, payload FROM dbstat")?;
        let mut rows = used.query([])?;
        while let Some(row) = rows.next()? {
            let tail = match row.get::<_, String>("pagetype")?.as_str() {
                "internal" | "leaf" => None,
                "overflow" => Some(4 + row.get::<_, u32>("payload")? as usize),
                _ => return Err(damaged().into()),
            };
            visit(row.get("pageno")?, tail)?;
        }

        // The free pages.
        let mut next = page::first_trunk(&read(reader, 1)?.ok_or_else(damaged)?);
        while next != 0 {
            let trunk = read(reader, next)?
                .and_then(|page| Trunk::read(&page, page_count))
                .ok_or_else(damaged)?;
            visit(next, trunk.stale_from)?;
            for &leaf in &trunk.leaves {
                visit(leaf, Some(0))?;
            }
            next = trunk.next;
        }
        Ok(pending)
    }

    /// Clears pending pages in one transaction, and then pauses for as long, for the other writers.
    fn clear_some(
        &mut self,
        transaction: Transaction<'_>,
        pending: &mut Pending,
    ) -> Result<(), ScrubError> {
        let began = clock::mono();
        let mut writes = 0;
        page_count(&transaction)?; // an administrator may have changed the format meanwhile

        for _ in 0..READS_MAX {
            let Some(number) = pending.pages.pop_first() else {
                break;
            };
            let Some(mut page) = read(&transaction, number)? else {
                continue;
            };

            let unused = self.unused(&transaction, number, &page, pending)?;
            if unused.is_some_and(|unused| page::clear(&mut page, unused)) {
                if writes == 0 {
                    self.require_space()?;
                }
                transaction
                    .prepare_cached("UPDATE sqlite_dbpage SET data = ?2 WHERE pgno = ?1")?
                    .execute(params![number, page])?;
                writes += 1;
            }

            if writes == WRITES_MAX {
                break;
            }
        }

        transaction.commit()?;

        let took = clock::mono().saturating_duration_since(began);
        self.pause(took.min(PAUSE_MAX))
    }

    /// The bytes of a pending page that can be cleared under the write lock.
    fn unused(
        &self,
        transaction: &Transaction<'_>,
        number: u32,
        page: &[u8],
        pending: &mut Pending,
    ) -> Result<Option<Vec<Range<usize>>>, ScrubError> {
        let Some(tail) = pending.tails.remove(&number) else {
            return Ok(page::unused_in_btree(page));
        };

        // The comparison is a second safeguard, because a mistake here would destroy a row.
        let former = read(&self.reader, number)?.unwrap_or_default();
        if !pending.reused.remove(&number) && former == page {
            return Ok(Some(rest_of(page, tail)));
        }

        // Each allocation writes the first trunk, so waiting for a snapshot in which it stays the
        // same could take forever.
        let page_count = page_count(transaction)?;
        if read(transaction, 1)?.is_some_and(|first| page::first_trunk(&first) == number)
            && let Some(trunk) = Trunk::read(page, page_count)
        {
            return Ok(trunk.stale_from.map(|from| rest_of(page, from)));
        }

        let unused = page::unused_in_btree(page);
        pending.needs_new_snapshot |=
            unused.is_none() && page::keeps_text(&former, page, tail, page_count);
        Ok(unused)
    }

    /// Takes the write lock, unless the file was replaced.
    fn lock<'c>(&self, writer: &'c mut Connection) -> Result<LockedWal<'c>, ScrubError> {
        self.place.check().map_err(ScrubError::Unusable)?;
        Ok(LockedWal::new(writer)?)
    }

    fn require_space(&self) -> Result<(), ScrubError> {
        if disk::free_bytes(self.path).is_some_and(|free| free < FREE_BYTES_MIN) {
            let why = format!(
                "erasing deleted text needs {} MiB of free disk space",
                FREE_BYTES_MIN >> 20
            );
            return Err(ScrubError::Unusable(why));
        }
        Ok(())
    }

    fn pause(&mut self, time: Duration) -> Result<(), ScrubError> {
        if (self.pause)(time) {
            Ok(())
        } else {
            Err(ScrubError::Interrupted)
        }
    }
}

/// The bytes of a page from the offset `from` on, as a list of ranges to clear.
fn rest_of(page: &[u8], from: usize) -> Vec<Range<usize>> {
    let rest = from..page.len();
    vec![rest]
}

/// The number of pages. Fails unless the first byte of each page tells whether it belongs to a
/// b-tree.
fn page_count(connection: &Connection) -> Result<u32, ScrubError> {
    let (count, has_table) = connection.query_row(
        "SELECT page_count, sqlite_compileoption_used('ENABLE_DBPAGE_VTAB') FROM pragma_page_count",
        [],
        |row| Ok((row.get::<_, u32>(0)?, row.get::<_, bool>(1)?)),
    )?;

    let is_supported = has_table
        && count < page::PAGES_MAX
        && read(connection, 1)?.is_some_and(|first| page::has_plain_pages(&first));
    if is_supported {
        Ok(count)
    } else {
        Err(ScrubError::Unsupported)
    }
}

/// The content of a page. `None` beyond the end of the file.
fn read(connection: &Connection, number: u32) -> rusqlite::Result<Option<Vec<u8>>> {
    connection
        .prepare_cached("SELECT data FROM sqlite_dbpage WHERE pgno = ?1")?
        .query_row([number], |row| row.get(0))
        .optional()
}
