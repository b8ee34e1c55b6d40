//! Keeps the opt-out index in `inbox.db` up to date with `suppress` in `outbox.db`.
//!
//! A thread that needs a current index calls [`ToDispatcher::sync_opt_outs`]. That thread reads and
//! parses the changes, and the dispatcher writes them in batches. If the change log does not
//! continue from the last entry that the index has applied (its cursor), one of the files was
//! restored. The index and `suppress` then each receive the opt-outs that only the other has, and
//! nothing is removed.
//!
//! # Invariants
//!
//! - **Only a logged removal lifts an opt-out.** Triggers log each change of `suppress`, so a row
//!   that is merely missing was lost, not removed.
//! - **No request starts while the index is behind.** A message is checked at ingest, at the claim,
//!   and by its worker, which syncs first.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use rusqlite::Connection;

use super::{ToDispatcher, WriteError};
use crate::base::{clock, kill, systemd};
use crate::model::message::{LogPosition, Message};
use crate::model::recipient::Region;
use crate::policy::consent::OptOut;
use crate::store::db::FilePlace;
use crate::store::db::migrate::OUTBOX;
use crate::store::db::{self, DbError, Use};
use crate::store::inbox::opt_outs::{Change, Entry, Update};
use crate::store::inbox::{Inbox, opt_outs as index};
use crate::store::outbox::opt_outs::OptOutList;
use crate::store::outbox::suppress::{log as change_log, rows, search};

/// Why the index could not be brought up to date. No request starts until a sync succeeds.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SyncError {
    #[error(transparent)]
    Db(#[from] DbError),
    #[error("cannot copy opt-outs between outbox.db and inbox.db: {0}")]
    Copy(#[from] rusqlite::Error),
    #[error("cannot write opt-outs to inbox.db: {0}")]
    Write(#[from] WriteError),
}

/// Writes one update of the index, and waits until it is on disk.
type Commit<'a> = &'a mut dyn FnMut(Update) -> Result<(), WriteError>;

/// Syncs the index on behalf of any thread of the agent.
/// The running dispatcher must not wait for the lock on `state`, because the thread that holds it
/// may be waiting for a commit.
pub(crate) struct OptOutSync {
    pub(crate) region: Region,
    list: Arc<OptOutList>,
    inbox_path: PathBuf,
    inbox_place: FilePlace,
    state: Mutex<State>,
    /// How often a job has added refusals since the start. The change log does not show those.
    refusal_changes: AtomicU64,
}

#[derive(Default)]
struct State {
    readers: Option<Readers>,
    /// The index's position in the change log after the last sync. `None` if that sync failed, or
    /// none has run.
    synced: Option<LogPosition>,
}

struct Readers {
    outbox: Connection,
    inbox: Connection,
}

impl ToDispatcher {
    /// Returns once the index contains every opt-out that was committed before the call.
    pub(crate) fn sync_opt_outs(&self) -> Result<(), SyncError> {
        self.opt_outs
            .sync(&mut |update| self.commit_opt_outs(update))
    }

    /// Call this once new refusals are committed, so that they also stop the messages that are claimed.
    pub(crate) fn note_new_refusals(&self) {
        self.opt_outs.refusal_changes.fetch_add(1, Ordering::SeqCst);
    }

    pub(crate) fn refusal_changes(&self) -> u64 {
        self.opt_outs.refusal_changes.load(Ordering::SeqCst)
    }

    fn commit_opt_outs(&self, update: Update) -> Result<(), WriteError> {
        self.write(move |turn| turn.update_opt_outs(&update))
    }

    /// Returns the recipient's current opt-outs. `cleared_at` is the log position at which the
    /// claim found that none blocks the message. If the log is still at that position, returns an
    /// empty list.
    pub(crate) fn recheck_opt_outs(
        &self,
        message: &Message,
        cleared_at: Option<LogPosition>,
    ) -> Result<Vec<OptOut>, SyncError> {
        let sync = &self.opt_outs;
        if cleared_at == Some(sync.list.head()?.position) {
            return Ok(Vec::new());
        }

        // Keep the lock while reading the index. Otherwise another sync could be halfway through
        // replacing an opt-out, with the DELETE applied but not yet the INSERT.
        let mut state = lock(&sync.state);
        sync.sync_locked(&mut state, &mut |update| self.commit_opt_outs(update))?;

        let inbox = &sync.readers(&mut state)?.inbox;
        Ok(index::of_recipient(inbox, message, sync.region)?)
    }
}

impl OptOutSync {
    /// Runs the first sync, before the dispatcher owns `inbox`. A failure is only logged, because
    /// the next sync tries again.
    pub(super) fn start(list: Arc<OptOutList>, inbox: &mut Inbox, region: Region) -> Self {
        let sync = Self {
            region,
            list,
            inbox_path: inbox.path().to_owned(),
            inbox_place: FilePlace::of(inbox.path()),
            state: Mutex::default(),
            refusal_changes: AtomicU64::new(0),
        };

        let mut commit = |update| {
            let committed = commit_directly(inbox, &update);
            if committed.is_err() {
                inbox.distrust_wal();
            }
            Ok(committed?)
        };

        let synced = systemd::extending_timeout("indexing opt-outs", || sync.sync(&mut commit));
        if let Err(error) = synced {
            log::warn!("{error}. Messages wait until the opt-outs are indexed");
        }
        sync
    }

    /// Closes the read-only connections. If they were the last to close, SQLite would leave the WAL
    /// files behind.
    pub(super) fn close(&self) {
        self.list.close();
        if let Ok(mut state) = self.state.try_lock() {
            *state = State::default();
        }

        // Open and close a writable connection, so that SQLite removes the WAL. A leftover WAL
        // would corrupt a backup that is later copied over the database file.
        if self.list.check_place().is_ok() {
            let _ = OUTBOX.open(self.path(), Use::Application);
        }
    }

    /// Deletes the log entries that have been applied to the index.
    pub(crate) fn trim_log(&self) -> Result<(), DbError> {
        let failed = |error| DbError::new(self.path(), error);

        let state = lock(&self.state);
        let (Some(readers), Some(cursor)) = (&state.readers, state.synced) else {
            return Ok(());
        };
        if cursor.seq <= 0 || !change_log::needs_trim(&readers.outbox, cursor).map_err(failed)? {
            return Ok(());
        }
        drop(state);

        let outbox = OUTBOX.open(self.path(), Use::Own)?;
        change_log::trim(&outbox, cursor).map_err(failed)
    }

    fn path(&self) -> &Path {
        self.list.path()
    }

    /// The connections for reading, which are opened on first use.
    fn readers<'a>(&self, state: &'a mut State) -> Result<&'a Readers, DbError> {
        let readers = match state.readers.take() {
            Some(readers) => readers,
            None => Readers {
                outbox: OUTBOX.open(self.path(), Use::Reading)?,
                inbox: Inbox::reopen_reader(&self.inbox_path, &self.inbox_place)?,
            },
        };
        Ok(state.readers.insert(readers))
    }

    fn sync(&self, commit: Commit<'_>) -> Result<(), SyncError> {
        self.sync_locked(&mut lock(&self.state), commit)
    }

    fn sync_locked(&self, state: &mut State, commit: Commit<'_>) -> Result<(), SyncError> {
        let mut head = self.list.head()?;
        if !head.has_log {
            match self.install_log() {
                Ok(()) => head = self.list.head()?,
                Err(DbError::Locked { .. }) => {}
                Err(error) => return Err(error.into()),
            }
        }

        if state.synced == Some(head.position) {
            return Ok(());
        }

        state.synced = None;
        let readers = self.readers(state)?;
        let regions = self.remember_regions(readers, commit)?;

        let position = if head.has_log {
            self.follow_log(readers, &regions, commit)?
        } else {
            // A lock kept the log from being installed, so index `suppress` now. A later sync
            // copies back the opt-outs that only the index has.
            index_all(&readers.outbox, head.position, &regions, commit)?
        };
        state.synced = Some(position);
        Ok(())
    }

    fn install_log(&self) -> Result<(), DbError> {
        let mut outbox = OUTBOX.open(self.path(), Use::Application)?;
        change_log::install(&mut outbox).map_err(|error| DbError::new(self.path(), error))
    }

    /// Records in both databases which regions were used to parse phone numbers, so that the index
    /// can be rebuilt from either. Returns all of these regions.
    fn remember_regions(
        &self,
        readers: &Readers,
        commit: Commit<'_>,
    ) -> Result<Vec<Region>, SyncError> {
        let all = search::regions(&readers.outbox, Some(&readers.inbox), self.region)?;
        let lacks_some = |known: Vec<Region>| {
            all.iter()
                .any(|one| *one != Region::KOREA && !known.contains(one))
        };

        if lacks_some(index::regions(&readers.inbox)?) {
            commit(Update::RememberRegions(all.clone()))?;
        }

        if lacks_some(rows::regions(&readers.outbox)?) {
            match rows::remember_regions(&OUTBOX.open(self.path(), Use::Own)?, &all) {
                Err(error) if db::is_busy(&error) => {} // retried when the opt-outs next change
                result => result?,
            }
        }
        Ok(all)
    }

    /// Applies the change log to the index, and returns the position at its end.
    fn follow_log(
        &self,
        readers: &Readers,
        regions: &[Region],
        commit: Commit<'_>,
    ) -> Result<LogPosition, SyncError> {
        let mut cursor = index::cursor(&readers.inbox)?;
        loop {
            let position = match cursor {
                Some(position) => position,
                None => self.merge(readers, regions, commit)?,
            };

            // The batch has no cursor if the log does not continue from `position`.
            let batch = change_log::read(&readers.outbox, position, regions)?;
            cursor = batch.cursor;
            if cursor != Some(position) {
                commit(Update::Apply {
                    changes: batch.changes,
                    cursor,
                })?;
            }

            if !batch.has_more
                && let Some(last) = cursor
            {
                return Ok(last);
            }
        }
    }

    /// Gives `suppress` and the index the opt-outs that only the other has. Returns the log
    /// position from before the merge.
    fn merge(
        &self,
        readers: &Readers,
        regions: &[Region],
        commit: Commit<'_>,
    ) -> Result<LogPosition, SyncError> {
        let start =
            change_log::head(&readers.outbox)?.ok_or_else(|| db::other("suppress_log is empty"))?;

        let restored = rows::merge_index(&OUTBOX.open(self.path(), Use::Own)?, &readers.inbox)?;
        if restored > 0 {
            log::warn!(
                "opt-outs were missing from outbox.db without a logged removal: {restored} restored from inbox.db"
            );
        }

        let _ = kill::point("opt-outs-half-merged");
        index_all(&readers.outbox, start, regions, commit)
    }
}

/// Writes an update while no dispatcher runs yet.
fn commit_directly(inbox: &mut Inbox, update: &Update) -> rusqlite::Result<()> {
    let turn = inbox.begin(clock::wall_ms(), "")?;
    turn.update_opt_outs(update)?;
    turn.commit()
}

/// Adds all of `suppress` to the index. The cursor is stored last, so an interrupted run is
/// repeated.
fn index_all(
    outbox: &Connection,
    cursor: LogPosition,
    regions: &[Region],
    commit: Commit<'_>,
) -> Result<LogPosition, SyncError> {
    for page in rows::pages(outbox) {
        let changes = page?
            .into_iter()
            .map(|row| Change::Add(Entry::new(row, regions)))
            .collect();
        commit(Update::Apply {
            changes,
            cursor: None,
        })?;
    }

    commit(Update::Apply {
        changes: Vec::new(),
        cursor: Some(cursor),
    })?;
    Ok(cursor)
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests;
