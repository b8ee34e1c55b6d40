//! Erases the remnants of deleted text from the agent's own databases, and truncates their WALs.
//! The maintenance thread and `purge` share these steps.

use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use crate::base::{clock, disk, kill, systemd};
use crate::engine::dispatcher::ToDispatcher;
use crate::service::loss::own_files;
use crate::store::db::scrub::{self, Pause, ScrubError};
use crate::store::db::{self, DbError, Use};
use crate::store::inbox::{self, Erasure, Inbox};
use crate::store::outbox::follow::files as mirrors;
use crate::store::outbox::{OWN, Source, sqlite};

/// Keeps `purge` and the maintenance thread from scrubbing at the same time.
static SCRUBBING: Mutex<()> = Mutex::new(());

/// How to remove the remnants of deleted text.
#[derive(Clone, Copy)]
pub(crate) enum Method {
    /// Scrubs while others write. A file that does not allow that is rebuilt, up to this size.
    InPlace { rebuild_bytes_max: u64 },
    /// Rebuilds each file, which blocks writers but also shrinks the file.
    Rebuild,
}

/// The databases that the agent owns: `inbox.db`, `outbox.db` and the mirrors.
pub(crate) struct OwnFiles {
    pub(super) inbox: PathBuf,
    pub(super) outbox: PathBuf,
    pub(super) state_dir: PathBuf,
}

impl OwnFiles {
    pub(crate) fn new(state_dir: &Path) -> Self {
        Self {
            inbox: inbox::path(state_dir),
            outbox: sqlite::own_path(state_dir),
            state_dir: state_dir.to_owned(),
        }
    }

    fn erasure(&self) -> Result<Erasure, DbError> {
        Erasure::read(&Inbox::open_reader(&self.inbox)?)
            .map_err(|error| DbError::new(&self.inbox, error))
    }

    /// Erases the deleted text that release 0.1.0 has left. Call it at the start, before the
    /// dispatcher runs.
    pub(crate) fn erase_inherited(&self, inbox: &mut Inbox) -> Result<(), DbError> {
        if !self.erasure()?.is_inherited {
            return Ok(());
        }

        systemd::extending_timeout("erasing deleted text", || {
            rebuild(&self.inbox)?;
            rebuild(&self.outbox)
        })?;

        let marked = inbox
            .begin(clock::wall_ms(), "")
            .and_then(|turn| turn.mark_rebuilt(0).and_then(|()| turn.commit()));
        if let Err(error) = marked {
            inbox.distrust_wal();
            return Err(DbError::new(&self.inbox, error));
        }
        Ok(())
    }

    /// The first change that a relay must still write back before `outbox.db` and the mirrors have
    /// wiped the same messages as the inbox.
    pub(crate) fn awaited_change(&self, erasure: Erasure) -> Result<Option<i64>, DbError> {
        let failed = |error| DbError::new(&self.inbox, error);
        let inbox = Inbox::open_reader(&self.inbox)?;
        let agent = inbox::agent_id(&inbox).map_err(failed)?;

        let mut outboxes = mirrors::all(&self.state_dir);
        // Nothing is written back to a mirror that this agent does not serve.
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
            let changes = inbox::changes_after(&inbox, &name, written, 1).map_err(failed)?;
            awaited.extend(changes.iter().map(|next| next.change));
        }

        let first = awaited.into_iter().min();
        Ok(first.filter(|change| *change <= erasure.wiped))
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

        for path in &own_files::all(&self.state_dir) {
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

    /// Truncates every WAL, and returns the files in which a reader or writer prevented that.
    pub(crate) fn truncate_wals(&self) -> Result<Vec<PathBuf>, DbError> {
        let mut blocked = Vec::new();
        for path in own_files::all(&self.state_dir) {
            if !truncate_wal(&path)? {
                blocked.push(path);
            }
        }
        Ok(blocked)
    }
}

fn rebuild(path: &Path) -> Result<(), DbError> {
    // One temporary copy, and another in the WAL.
    let needed = 2 * size(path) + disk::FREE_MIN;
    if disk::free_bytes(path).is_some_and(|free| free < needed) {
        let why = format!(
            "erasing deleted text needs {} MiB of free disk space",
            needed >> 20
        );
        return Err(DbError::unusable(path, why));
    }

    // The WAL is truncated even after a failed rebuild.
    let rebuilt = db::whole_file::rebuild(&db::open(path, Use::Own)?);
    let truncated = truncate_wal(path);
    rebuilt.map_err(|error| DbError::new(path, error))?;
    truncated?;
    Ok(())
}

/// Checkpoints and truncates a file's WAL. Returns false if a reader or writer prevents that.
pub(super) fn truncate_wal(path: &Path) -> Result<bool, DbError> {
    let connection = db::open(path, Use::Own)?;
    let copied = db::whole_file::checkpoint(&connection);
    match copied.and_then(|()| db::try_truncate_wal(&connection)) {
        Ok(()) => Ok(true),
        Err(error) if db::is_busy(&error) => Ok(false),
        Err(error) => Err(DbError::new(path, error)),
    }
}

pub(super) fn size(path: &Path) -> u64 {
    std::fs::metadata(path).map_or(0, |file| file.len())
}
