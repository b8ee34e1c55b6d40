//! Housekeeping on the bytes of `inbox.db`, `outbox.db` and the mirrors: erases what is left of
//! deleted text, and shrinks the WAL files.
//!
//! `secure_delete` overwrites a deleted row, but not the copies that the page splits of an older
//! SQLite have left, nor old frames in the WAL. So after retention has wiped messages, and the
//! relays have written that back, the files are scrubbed (`files.rs`). Their WALs are truncated once
//! readers have left.
//!
//! This module is the thread that does so. In each round, it also copies the opt-outs that vendors
//! have reported (`opt_outs.rs`), collects the refusals that commands have noted, and deletes what a
//! restore has left once that is due (`leftovers.rs`).
//!
//! # Invariants
//!
//! - Neither scrubbing nor truncating changes a row, so the dispatcher remains the only writer of
//!   the inbox's content.
//! - A round does nothing if `inbox.db` or `outbox.db` was moved or replaced.

mod files;
pub(crate) mod leftovers;
mod opt_outs;

use std::time::{Duration, Instant};

use crossbeam_channel::Receiver;

pub(crate) use self::files::{Method, OwnFiles};
use self::files::{size, truncate_wal};
use self::leftovers::Leftovers;
use crate::base::health::Thread;
use crate::base::{channel, clock, kill};
use crate::config::Settings;
use crate::engine::dispatcher::ToDispatcher;
use crate::service::loss::own_files;
use crate::store::db::{self, DbError, FilePlace};
use crate::store::inbox::{Erasure, Inbox};

const ROUND_EVERY: Duration = Duration::from_secs(2);
/// How often refusals are collected. A command can leave one in `outbox.db` while the agent starts,
/// or if it cannot reach the socket.
const COLLECT_EVERY: Duration = Duration::from_secs(60);
const SCRUB_RETRY: Duration = Duration::from_secs(60);
/// The size above which a WAL is truncated: at least twice the size at which ours are checkpointed.
/// Only a long reader or a huge transaction leaves a larger one.
const WAL_BYTES_MAX: u64 = 16 << 20;
/// The largest file that the thread rebuilds if it cannot be scrubbed. A rebuild blocks writers, so
/// a larger one waits for `purge`.
const AUTOMATIC_REBUILD_BYTES_MAX: u64 = 64 << 20;

/// The state of the maintenance thread.
pub(crate) struct Maintenance {
    files: OwnFiles,
    places: [FilePlace; 2],
    inbox: rusqlite::Connection,
    dispatcher: ToDispatcher,
    /// The state in which all WALs were last truncated.
    truncated: Option<Erasure>,
    next_scrub: Instant,
    next_collection: Instant,
    leftovers: Leftovers,
    /// `[retention] bodies` at the start.
    bodies: Duration,
    /// Whether the last attempt to delete leftovers has failed, which is logged once.
    has_stuck_leftovers: bool,
}

impl Maintenance {
    pub(crate) fn new(
        files: OwnFiles,
        settings: &Settings,
        dispatcher: ToDispatcher,
    ) -> Result<Self, DbError> {
        let places = [FilePlace::of(&files.inbox), FilePlace::of(&files.outbox)];
        let inbox = Inbox::open_reader(&files.inbox)?;
        Ok(Self {
            leftovers: Leftovers::read(&files.state_dir),
            bodies: settings.retention.bodies,
            has_stuck_leftovers: false,
            files,
            places,
            inbox,
            dispatcher,
            truncated: None,
            next_scrub: clock::mono(),
            next_collection: clock::mono(),
        })
    }

    pub(crate) fn run(mut self, stop: &Receiver<()>) {
        let health = self.dispatcher.health.clone();
        while !channel::stops_within(stop, ROUND_EVERY) {
            match health.guard(Thread::Maintenance, || self.round(stop)) {
                None | Some(Ok(()) | Err(DbError::Locked { .. })) => {}
                Some(Err(error)) => health.report(Thread::Maintenance, error.to_string()),
            }
        }
    }

    fn round(&mut self, stop: &Receiver<()>) -> Result<(), DbError> {
        let _ = kill::point("maintenance-before-round");
        if !self.may_write() {
            return Ok(());
        }

        opt_outs::copy_reported(&self.files, &self.inbox, &self.dispatcher)?;
        if self.next_collection <= clock::mono() {
            self.next_collection = clock::mono() + COLLECT_EVERY;
            // The relay reports an unusable outbox.
            let _ = super::unused::collect(&self.files.state_dir, &self.dispatcher);
        }

        // Relays do not run before `adopt`. `check` reports a sync that fails.
        if self.dispatcher.sync_opt_outs().is_ok() {
            self.dispatcher.opt_outs.trim_log()?;
        }

        for path in &own_files::all(&self.files.state_dir) {
            if size(&db::beside(path, "-wal")) > WAL_BYTES_MAX {
                truncate_wal(path)?;
            }
        }

        self.expire_leftovers();
        self.erase(stop)
    }

    /// A failure does not affect sending, and `check` names the files that remain.
    fn expire_leftovers(&mut self) {
        let reloaded = self.dispatcher.reloads.settings();
        let bodies = reloaded.map_or(self.bodies, |settings| settings.retention.bodies);
        let state_dir = &self.files.state_dir;

        let result = self
            .leftovers
            .expire(state_dir, &self.inbox, bodies, clock::now());
        if let Err(error) = &result
            && !self.has_stuck_leftovers
        {
            log::warn!("what a restore has left cannot be deleted: {error}");
        }
        self.has_stuck_leftovers = result.is_err();
    }

    /// Scrubs the files if text was wiped, and then truncates their WALs.
    fn erase(&mut self, stop: &Receiver<()>) -> Result<(), DbError> {
        let erasure =
            Erasure::read(&self.inbox).map_err(|error| DbError::new(&self.files.inbox, error))?;
        let is_scrub_due = erasure.needs_rebuild() && self.next_scrub <= clock::mono();
        let is_done = !is_scrub_due && self.truncated == Some(erasure);
        if is_done || self.files.awaited_change(erasure)?.is_some() {
            return Ok(());
        }

        if is_scrub_due {
            let method = Method::InPlace {
                rebuild_bytes_max: AUTOMATIC_REBUILD_BYTES_MAX,
            };
            let mut pause = |time| self.pause_scrub(stop, time);
            let scrubbed = self
                .files
                .scrub(erasure, method, &self.dispatcher, &mut pause);
            self.next_scrub = clock::mono() + SCRUB_RETRY;

            match scrubbed {
                // Sending is not affected, and ERASURE_INCOMPLETE raises an alert if this lasts.
                Err(error @ DbError::Unusable { .. }) => log::warn!("{error}"),
                scrubbed => scrubbed?,
            }
            if !self.may_write() {
                return Ok(());
            }
        }

        let blocked = self.files.truncate_wals()?;
        self.truncated = blocked.is_empty().then_some(erasure);
        Ok(())
    }

    /// Whether the files are in place and writable. A checkpoint into a file that was replaced
    /// would damage it. The dispatcher and the relay report these cases.
    fn may_write(&self) -> bool {
        self.dispatcher.trouble().is_none() && self.places.iter().all(|place| place.check().is_ok())
    }

    /// Pauses between the steps of a scrub, and returns whether to continue. A large file takes
    /// minutes, for which neither a stop nor an opt-out may wait.
    fn pause_scrub(&self, stop: &Receiver<()>, time: Duration) -> bool {
        let continues = !channel::stops_within(stop, time) && self.may_write();
        if continues {
            // The next round reports a failure.
            let _ = opt_outs::copy_reported(&self.files, &self.inbox, &self.dispatcher);
        }
        continues
    }
}
