//! Housekeeping on the bytes of `inbox.db`, `outbox.db` and the mirrors: erases what is left of
//! deleted text, and shrinks the WAL files.
//!
//! `secure_delete` overwrites a deleted row, but not the copies that page splits have left, nor old
//! frames in the WAL. So after retention has wiped messages, the files are scrubbed, and their WALs
//! are truncated once readers have left. Neither step changes a row, so the dispatcher remains the
//! only writer of the inbox's content.

mod opt_outs;

use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use crossbeam_channel::Receiver;

use crate::base::health::Thread;
use crate::base::{channel, clock, disk, kill, systemd};
use crate::engine::dispatcher::ToDispatcher;
use crate::store::db::scrub::{self, Pause, ScrubError};
use crate::store::db::{self, DbError, FilePlace, Use};
use crate::store::inbox::{self, Erasure, Inbox};
use crate::store::outbox::follow::files as mirrors;
use crate::store::outbox::{OWN, Source, sqlite};

const ROUND_EVERY: Duration = Duration::from_secs(2);
/// A command can leave a refusal in `outbox.db` while the agent starts, or if it cannot reach the
/// socket.
const COLLECT_EVERY: Duration = Duration::from_secs(60);
const SCRUB_RETRY: Duration = Duration::from_secs(60);
/// At least twice the size at which our WALs are checkpointed. Only a long reader or a huge
/// transaction leaves a larger one.
const WAL_BYTES_MAX: u64 = 16 << 20;
/// A file that cannot be scrubbed is rebuilt instead. That blocks writers, so a larger one waits
/// for `purge`.
const AUTOMATIC_REBUILD_BYTES_MAX: u64 = 64 << 20;

/// Keeps `purge` and the maintenance thread from scrubbing at the same time.
static SCRUBBING: Mutex<()> = Mutex::new(());

/// How to remove the remnants of deleted text.
#[derive(Clone, Copy)]
pub(crate) enum Method {
    /// While others write. A file that does not allow that is rebuilt, up to this size.
    InPlace { rebuild_bytes_max: u64 },
    /// Blocks writers, but also shrinks the files.
    Rebuild,
}

pub(crate) struct OwnFiles {
    inbox: PathBuf,
    outbox: PathBuf,
    state_dir: PathBuf,
}

impl OwnFiles {
    pub(crate) fn new(state_dir: &Path) -> Self {
        Self {
            inbox: inbox::path(state_dir),
            outbox: sqlite::own_path(state_dir),
            state_dir: state_dir.to_owned(),
        }
    }

    fn both(&self) -> [&Path; 2] {
        [&self.inbox, &self.outbox]
    }

    pub(crate) fn all(&self) -> Vec<PathBuf> {
        let mirrors = mirrors::all(&self.state_dir)
            .into_iter()
            .map(|mirror| mirror.path);
        self.both()
            .into_iter()
            .map(Path::to_owned)
            .chain(mirrors)
            .collect()
    }

    fn erasure(&self) -> Result<Erasure, DbError> {
        Erasure::read(&Inbox::open_reader(&self.inbox)?)
            .map_err(|error| DbError::new(&self.inbox, error))
    }

    /// At the start, before the dispatcher runs: erases what release 0.1.0 has left.
    pub(crate) fn erase_inherited(&self, inbox: &mut Inbox) -> Result<(), DbError> {
        if !self.erasure()?.is_inherited {
            return Ok(());
        }
        systemd::extending_timeout("erasing deleted text", || {
            self.both().into_iter().try_for_each(rebuild)
        })?;
        let marked = inbox
            .begin(clock::wall_ms(), "")
            .and_then(|turn| turn.mark_rebuilt(0).and_then(|()| turn.commit()));
        marked
            .inspect_err(|_| inbox.distrust_wal())
            .map_err(|error| DbError::new(&self.inbox, error))
    }

    /// The first change that a relay must still write back before `outbox.db` and the mirrors have
    /// wiped the same messages as the inbox.
    pub(crate) fn awaited_change(&self, erasure: Erasure) -> Result<Option<i64>, DbError> {
        let failed = |error| DbError::new(&self.inbox, error);
        let inbox = Inbox::open_reader(&self.inbox)?;
        let agent = inbox::agent_id(&inbox).map_err(failed)?;
        let mut outboxes = mirrors::all(&self.state_dir);
        // Nothing is written back to the others.
        outboxes.retain(|mirror| {
            sqlite::adopt::served_by(mirror).is_ok_and(|owner| owner.as_ref() == Some(&agent))
        });
        outboxes.push(Source {
            name: OWN.into(),
            path: self.outbox.clone(),
        });
        let mut awaited = Vec::new();
        for Source { name, path } in outboxes {
            let written = sqlite::waiting::page(&path, 0, 0)?.last_change;
            awaited.extend(
                inbox::changes_after(&inbox, &name, written, 1)
                    .map_err(failed)?
                    .iter()
                    .map(|next| next.change),
            );
        }
        Ok(awaited
            .into_iter()
            .min()
            .filter(|change| *change <= erasure.wiped))
    }

    /// Removes the remnants from each file, if text was wiped since the last time. No change of
    /// `erasure` may still be awaited.
    pub(crate) fn scrub(
        &self,
        erasure: Erasure,
        method: Method,
        dispatcher: &ToDispatcher,
        pause: Pause<'_>,
    ) -> Result<(), DbError> {
        let _alone = SCRUBBING.lock().unwrap_or_else(PoisonError::into_inner);
        if !self.erasure()?.needs_rebuild() || kill::point("maintenance-before-scrub").is_err() {
            return Ok(());
        }
        for path in &self.all() {
            let Method::InPlace { rebuild_bytes_max } = method else {
                rebuild(path)?;
                continue;
            };
            match scrub::scrub(path, pause) {
                Ok(()) => {}
                Err(ScrubError::Interrupted) => return Ok(()),
                Err(ScrubError::Unsupported) if size(path) <= rebuild_bytes_max => rebuild(path)?,
                Err(ScrubError::Unsupported) => {
                    let why = "deleted text cannot be erased in place. Run `onceward purge` outside busy hours";
                    return Err(DbError::unusable(path, why));
                }
                Err(ScrubError::Unusable(why)) => return Err(DbError::unusable(path, why)),
                Err(ScrubError::Sqlite(error)) => return Err(DbError::new(path, error)),
                Err(ScrubError::Open(error)) => return Err(error),
            }
        }
        // If this fails, the only cost is one more scrub.
        let _ = dispatcher.write(move |turn| turn.mark_rebuilt(erasure.wiped));
        Ok(())
    }

    /// Returns the files in which a reader or writer kept the WAL from being truncated.
    pub(crate) fn truncate_wals(&self) -> Result<Vec<PathBuf>, DbError> {
        let mut blocked = Vec::new();
        for path in self.all() {
            if !truncate_wal(&path)? {
                blocked.push(path);
            }
        }
        Ok(blocked)
    }
}

pub(crate) struct Maintenance {
    files: OwnFiles,
    places: [FilePlace; 2],
    inbox: rusqlite::Connection,
    dispatcher: ToDispatcher,
    /// The state in which all WALs were last truncated.
    truncated: Option<Erasure>,
    next_scrub: Instant,
    next_collection: Instant,
}

impl Maintenance {
    pub(crate) fn new(files: OwnFiles, dispatcher: ToDispatcher) -> Result<Self, DbError> {
        let places = files.both().map(FilePlace::of);
        let inbox = Inbox::open_reader(&files.inbox)?;
        Ok(Self {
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
        for path in &self.files.all() {
            if size(&db::beside(path, "-wal")) > WAL_BYTES_MAX {
                truncate_wal(path)?;
            }
        }
        let erasure =
            Erasure::read(&self.inbox).map_err(|error| DbError::new(&self.files.inbox, error))?;
        let scrubs = erasure.needs_rebuild() && self.next_scrub <= clock::mono();
        if !scrubs && self.truncated == Some(erasure)
            || self.files.awaited_change(erasure)?.is_some()
        {
            return Ok(());
        }
        if scrubs {
            let mut pause = |time| self.pause_scrub(stop, time);
            let scrubbed = self.files.scrub(
                erasure,
                Method::InPlace {
                    rebuild_bytes_max: AUTOMATIC_REBUILD_BYTES_MAX,
                },
                &self.dispatcher,
                &mut pause,
            );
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
        self.truncated = self.files.truncate_wals()?.is_empty().then_some(erasure);
        Ok(())
    }

    /// A checkpoint into a file that was replaced would damage it. The dispatcher and the relay
    /// report these cases.
    fn may_write(&self) -> bool {
        self.dispatcher.trouble().is_none() && self.places.iter().all(|place| place.check().is_ok())
    }

    /// A large file takes minutes, for which neither a stop nor an opt-out may wait.
    fn pause_scrub(&self, stop: &Receiver<()>, time: Duration) -> bool {
        let continues = !channel::stops_within(stop, time) && self.may_write();
        if continues {
            // The next round reports a failure.
            let _ = opt_outs::copy_reported(&self.files, &self.inbox, &self.dispatcher);
        }
        continues
    }
}

fn rebuild(path: &Path) -> Result<(), DbError> {
    // One temporary copy, and another in the WAL.
    let needed = 2 * size(path) + disk::FREE_MIN;
    if disk::free_bytes(path).is_some_and(|free| free < needed) {
        return Err(DbError::unusable(
            path,
            format!(
                "erasing deleted text needs {} MiB of free disk space",
                needed >> 20
            ),
        ));
    }
    let rebuilt = db::whole_file::rebuild(&db::open(path, Use::Own)?);
    let truncated = truncate_wal(path);
    rebuilt
        .map_err(|error| DbError::new(path, error))
        .and(truncated.map(drop))
}

fn truncate_wal(path: &Path) -> Result<bool, DbError> {
    let connection = db::open(path, Use::Own)?;
    let copied = db::whole_file::checkpoint(&connection);
    match copied.and_then(|()| db::try_truncate_wal(&connection)) {
        Ok(()) => Ok(true),
        Err(error) if db::is_busy(&error) => Ok(false),
        Err(error) => Err(DbError::new(path, error)),
    }
}

fn size(path: &Path) -> u64 {
    std::fs::metadata(path).map_or(0, |file| file.len())
}
