//! An outbox in SQLite: `outbox.db`, a mirror, or the same tables in an application's own file.
//!
//! The agent never changes the journal mode of an application's file, and keeps the file open only
//! while the relay works in it. If a backup were copied over the file, a connection that had stayed
//! open would corrupt the restored data.

pub mod adopt;
pub(crate) mod batches;
mod claim;
pub(crate) mod drift;
pub(crate) mod erase;
mod file;
pub(crate) mod install;
pub(super) mod key;
pub(crate) mod migrate;
mod notes;
mod pace;
pub(crate) mod progress;
pub mod put;
mod repair;
mod requests;
pub(crate) mod rescue;
mod retention;
pub(crate) mod retirement;
mod row;
mod shape;
pub(crate) mod unused;
pub mod waiting;
mod watch;
mod write_back;

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rusqlite::{Connection, OptionalExtension, TransactionBehavior};

pub(crate) use self::file::OutboxFile;
use self::pace::Pace;
pub(super) use self::row::MESSAGE;
use self::row::read;
use self::watch::Watch;
use self::write_back::{mark_published, write_changes};
use super::drift::Drift;
use super::follow::{self, files};
use super::requests::RequestTable;
use super::waker::Waker;
use super::{Look, OWN, Outbox, Row, Source, Taken, Wanted, suppress};
use crate::base::clock;
use crate::model::message::LogPosition;
use crate::store::db::{self, DbError, FilePlace, Use};
use crate::store::inbox::StatusChange;

const BIND: &str = "INSERT OR REPLACE INTO outbox_meta (key, value) VALUES ('name', ?1), ('served_by', ?2), ('told', 0)";

/// A relay's connection to one SQLite outbox.
pub struct SqliteOutbox {
    source: Source,
    agent: String,
    is_mirror: bool,
    /// An application's file has rows in a log, which only a followed source reads.
    has_unread_log: bool,
    connection: Option<OutboxFile>,
    /// Whether the WAL must still be rewritten, because an earlier sync may have failed. Only for
    /// our own files; see [`db::wal`].
    wal_in_doubt: bool,
    /// Detects that `outbox.db` was replaced while the agent runs. `None` for an application's
    /// file, which may be replaced.
    place: Option<FilePlace>,
    watch: Watch,
    detector: drift::Detector,
    /// The drift found when the file was last opened.
    drift: Drift,
    schema_cookie: i64,
    /// The end of the opt-out log at the last glance.
    opt_out_log: Option<LogPosition>,
    pace: Pace,
    retention_cursor: i64,
    /// The ids of the cancel and reschedule requests that were last synced to disk. Reading them
    /// again needs no sync.
    synced_requests: HashSet<String>,
}

impl SqliteOutbox {
    /// Does not open the file yet.
    pub fn new(source: Source, agent: &str, waker: Waker) -> Self {
        let watch = Watch::new(&source.path, waker);
        Self {
            is_mirror: files::is_mirror(&source.path),
            has_unread_log: false,
            source,
            agent: agent.to_owned(),
            connection: None,
            wal_in_doubt: false,
            place: None,
            watch,
            detector: drift::Detector::default(),
            drift: Drift::default(),
            schema_cookie: 0,
            opt_out_log: None,
            pace: Pace::default(),
            retention_cursor: 0,
            synced_requests: HashSet::new(),
        }
    }

    fn is_own(&self) -> bool {
        self.source.name == OWN
    }

    /// Whether the file is in the state directory.
    fn is_ours(&self) -> bool {
        self.is_own() || self.is_mirror
    }

    pub(crate) fn has_unread_log(&self) -> bool {
        self.has_unread_log
    }

    pub(crate) fn close(&mut self) {
        self.connection = None;
    }

    /// For a mirror: from now on, a commit to this file ends a wait. Call it before each read of
    /// the file.
    pub(crate) fn before_reading(&mut self, followed: &Path) {
        self.watch.before_reading(followed);
    }

    /// Opens the file and checks its schema. A file that has drifted too far to be used stays
    /// closed.
    fn connect(&mut self) -> Result<(), DbError> {
        if self
            .connection
            .as_ref()
            .is_some_and(|file| !file.has_lost_side_files())
        {
            return Ok(());
        }
        self.connection = None;
        let path = &self.source.path;
        let failed = |error| DbError::new(path, error);
        let in_place = self.place.as_ref().map_or(Ok(()), FilePlace::check);
        in_place.map_err(|why| DbError::unusable(path, why))?;
        let file = OutboxFile::open(
            path,
            if self.is_ours() {
                Use::Own
            } else {
                Use::Application
            },
        )?;
        let snapshot = file.snapshot().map_err(failed)?;
        self.schema_cookie = snapshot.schema_cookie().map_err(failed)?;
        self.drift = self.detector.inspect(&snapshot).map_err(failed)?;
        if self.drift.stops_sending() {
            return Ok(());
        }
        check_owner(&snapshot, &self.source, &self.agent)?;
        self.has_unread_log = !self.is_ours()
            && snapshot
                .prepare(&format!("SELECT 1 FROM {}", follow::TABLE))
                .is_ok_and(|mut select| select.exists([]) == Ok(true));
        drop(snapshot);
        keep_wal_short(file.connection()).map_err(failed)?;
        self.place = self.is_own().then(|| FilePlace::of(path));
        self.connection = Some(file);
        self.wal_in_doubt = self.is_ours();
        if !self.is_mirror {
            self.pace.reconnected(clock::mono());
        }
        Ok(())
    }

    fn before_look(&mut self) {
        self.watch.before_look();
        // The relay closes a mirror that was replaced.
        if !self.is_mirror && self.watch.was_replaced() {
            self.connection = None;
        }
    }

    /// Runs `work` on the open file, and closes the file after an error.
    fn with<T>(
        &mut self,
        work: impl FnOnce(&OutboxFile) -> rusqlite::Result<T>,
    ) -> Result<T, DbError> {
        self.connect()?;
        self.with_connected(work)
    }

    /// The same, right after [`Self::connect`] has checked the file.
    fn with_connected<T>(
        &mut self,
        work: impl FnOnce(&OutboxFile) -> rusqlite::Result<T>,
    ) -> Result<T, DbError> {
        let Some(connection) = &mut self.connection else {
            return Err(DbError::unusable(
                &self.source.path,
                format!("its schema has drifted: {}", self.drift),
            ));
        };
        let mut done = Ok(());
        if self.wal_in_doubt {
            done = connection.try_make_durable();
            self.wal_in_doubt = done.is_err();
        }
        // If an application holds the lock, do the work now and rewrite the WAL later. No send
        // depends on this file's durability.
        let done = match done {
            Err(error) if !db::is_busy(&error) => Err(error),
            _ => work(connection),
        };
        done.map_err(|error| {
            self.connection = None;
            DbError::new(&self.source.path, error)
        })
    }
}

impl Outbox for SqliteOutbox {
    fn look(&mut self) -> Result<Look, DbError> {
        self.before_look();
        self.with(look)
    }

    fn glance(&mut self) -> Result<Option<Look>, DbError> {
        self.before_look();
        self.connect()?;
        if self.connection.is_none() || !self.drift.is_empty() || self.drift.was_repaired {
            return Ok(None);
        }
        let own = self.is_own();
        let schema_cookie = self.schema_cookie;
        let (look, log) = self.with_connected(|file| {
            let snapshot = file.snapshot()?;
            let is_plain =
                snapshot.schema_cookie()? == schema_cookie && !requests::has_unanswered(&snapshot)?;
            Ok((
                is_plain.then(|| look(&snapshot)).transpose()?,
                opt_out_log(&snapshot, own),
            ))
        })?;
        let has_same_opt_outs = std::mem::replace(&mut self.opt_out_log, log) == log;
        Ok(look.filter(|_| has_same_opt_outs))
    }

    fn exchange(
        &mut self,
        taken: &[Taken],
        changes: &[StatusChange],
        wanted: &Wanted<'_>,
    ) -> Result<Vec<Row>, DbError> {
        let limit = wanted.most;
        let own = self.is_own();
        let agent = self.agent.clone();
        let known_log = self.opt_out_log;
        let is_ours = self.is_ours();
        let is_mirror = self.is_mirror;
        std::thread::sleep(self.pace.pause(clock::mono()));
        let (rows, activity, has_news, work_began, commit_began) = self.with(|connection| {
            if is_ours {
                // A status write-back needs no sync, because it is repeated if a power cut loses
                // it.
                connection.execute_batch(if limit > 0 {
                    "PRAGMA synchronous = FULL"
                } else {
                    "PRAGMA synchronous = NORMAL"
                })?;
            }
            let tx = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
            let work_began = clock::mono();
            if meta(&tx, "served_by")? != Some(agent) {
                return Err(db::other("another agent has just adopted this outbox"));
            }
            let version = tx.version()?;
            let activity = if is_mirror { 0 } else { activity(&tx, own)? };
            if !taken.is_empty() || !changes.is_empty() {
                tx.as_agent(|| {
                    mark_published(&tx, taken).and_then(|()| write_changes(&tx, changes))
                })?;
            }
            let rows = if limit > 0 {
                claim::claim(&tx, version, limit)?
            } else {
                Vec::new()
            };
            // Commits since the last look, whose hints are discarded with those of this commit.
            let has_news = limit == 0 && look(&tx)?.waiting > 0
                || requests::has_unanswered(&tx)?
                || opt_out_log(&tx, own) != known_log;
            let commit_began = clock::mono();
            tx.commit()?;
            Ok((rows, activity, has_news, work_began, commit_began))
        })?;
        self.watch.after_commit(!rows.is_empty());
        if has_news {
            self.watch.look_soon();
        }
        let now = clock::mono();
        self.pace.record(
            activity,
            rows.len().max(changes.len()),
            commit_began - work_began,
            now - commit_began,
            now,
        );
        Ok(rows)
    }

    fn batch_limit(&self) -> Option<u32> {
        self.pace.batch_limit(clock::mono())
    }

    fn delete_old(&mut self, before_ms: i64) -> Result<bool, DbError> {
        self.delete_old_except(before_ms, &|_| false)
    }

    fn delete_old_except(
        &mut self,
        before_ms: i64,
        is_retained: &dyn Fn(&str) -> bool,
    ) -> Result<bool, DbError> {
        self.delete_page(before_ms, is_retained)
    }

    fn requests(&mut self) -> Option<&mut dyn RequestTable> {
        Some(self)
    }

    fn as_file(&mut self) -> Option<&mut Self> {
        Some(self)
    }

    fn drift(&mut self) -> Result<Drift, DbError> {
        if self.connection.is_some() && self.with(OutboxFile::schema_cookie)? != self.schema_cookie
        {
            self.connection = None;
        }
        self.connect().map(|()| self.drift.clone())
    }

    fn rows_with_keys(&mut self, keys: &[&str]) -> Result<Vec<Row>, DbError> {
        self.with(|file| drift::rows_with_keys(file, keys))
    }

    fn acknowledge_repair(&mut self) -> Result<(), DbError> {
        self.with(|file| file.execute_batch("DELETE FROM outbox_meta WHERE key = 'repaired'"))?;
        self.drift.was_repaired = false;
        Ok(())
    }

    fn wait(&mut self, longest: Duration) {
        if !self.is_ours() {
            self.connection = None;
        }
        self.watch.wait(longest);
    }
}

fn look(file: &OutboxFile) -> rusqlite::Result<Look> {
    let mut statement = file.prepare_cached(
        "SELECT (SELECT value FROM outbox_meta WHERE key = 'told') AS told,
                (SELECT count(*) FROM (SELECT 1 FROM outbox WHERE status = 'PENDING' OR status = 'PUBLISHING' LIMIT 1000))
                + (SELECT count(*) FROM (SELECT 1 FROM outbox_conflict LIMIT 1000)) AS waiting",
    )?;
    statement.query_row([], |row| {
        Ok(Look {
            last_change: row.get("told")?,
            waiting: row.get("waiting")?,
            permission: None,
        })
    })
}

/// The end of the log. If it cannot be read, the next sync of the opt-outs reports why.
fn opt_out_log(file: &OutboxFile, is_own: bool) -> Option<LogPosition> {
    is_own
        .then(|| suppress::log::head(file.connection()).ok())
        .flatten()
        .flatten()
}

/// A number that changes when an application writes. In `outbox.db` only new messages and requests
/// count, so that a changed opt-out slows no backlog.
fn activity(file: &OutboxFile, is_own: bool) -> rusqlite::Result<i64> {
    let sql = match is_own {
        true => {
            "SELECT (SELECT ifnull(max(id), 0) FROM outbox) + (SELECT ifnull(max(id), 0) FROM outbox_request)"
        }
        false => "PRAGMA data_version",
    };
    file.prepare_cached(sql)?.query_row([], |row| row.get(0))
}

fn meta(connection: &OutboxFile, key: &str) -> rusqlite::Result<Option<String>> {
    connection
        .prepare_cached("SELECT value FROM outbox_meta WHERE key = ?1")?
        .query_row([key], |row| row.get(0))
        .optional()
}

/// Makes the relay's connection checkpoint the WAL early. The relay writes most of the WAL, and
/// otherwise an application's commit would have to run the checkpoint.
fn keep_wal_short(connection: &Connection) -> rusqlite::Result<()> {
    connection.query_row("PRAGMA wal_autocheckpoint = 500", [], |_| Ok(()))
}

/// Fails if the file was added under another name, or serves another agent.
pub(super) fn check_owner(
    connection: &OutboxFile,
    source: &Source,
    agent: &str,
) -> Result<(), DbError> {
    let (name, served_by) = meta(connection, "name")
        .and_then(|name| Ok((name, meta(connection, "served_by")?)))
        .map_err(|error| DbError::new(&source.path, error))?;
    if name.as_deref() != Some(source.name.as_str()) {
        let name = name.as_deref().unwrap_or("-");
        return Err(DbError::unusable(
            &source.path,
            format!("belongs to the source {name:?}, not to {:?}", source.name),
        ));
    }
    if served_by.as_deref() != Some(agent) {
        if served_by == Some(adopt::interim_owner(agent)) {
            let what = "is not adopted yet. Run `onceward adopt` again once the application's database is readable";
            return Err(DbError::unusable(&source.path, what));
        }
        let other = served_by.as_deref().unwrap_or("nobody");
        let what = format!(
            "belongs to another agent ({other}). Run `onceward adopt` to transfer it to this agent and put its unfinished messages on hold"
        );
        return Err(DbError::unusable(&source.path, what));
    }
    Ok(())
}

/// Records the file's source name and owner. Resets the write-back cursor `told`, because each
/// agent numbers its own changes.
pub fn bind(connection: &Connection, name: &str, agent: &str) -> rusqlite::Result<()> {
    connection.execute(BIND, [name, agent]).map(drop)
}

/// Tests that the file can be written and synced, without changing its content.
pub fn prove(connection: &Connection) -> rusqlite::Result<()> {
    connection.execute(
        "UPDATE outbox_meta SET value = value WHERE key = 'schema'",
        [],
    )?;
    put::force_sync_on_commit(connection)
}

/// The path of `outbox.db`.
pub fn own_path(state_dir: &Path) -> PathBuf {
    state_dir.join("outbox/outbox.db")
}

#[cfg(test)]
mod tests;
