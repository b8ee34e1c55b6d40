//! An outbox in SQLite: `outbox.db`, a mirror, or the same tables in an application's own file.
//!
//! # The life of a row
//!
//! ```text
//! INSERT --> PENDING --claim--> PUBLISHING --mark--> PUBLISHED --write back--> SENT, FAILED, ...
//!                                    |                   ^
//!                                    +-- inbox commits --+
//! ```
//!
//! 1. An application inserts a PENDING row, which it may still update or delete. A trigger ignores
//!    a duplicate, and diverts other content under a known key to `outbox_conflict`.
//! 2. The commit wakes the relay (`watch.rs`), which finds the row with a read (`look.rs`).
//! 3. In one transaction (`exchange.rs`), the relay claims the row by making it PUBLISHING
//!    (`claim.rs`). From then on, triggers reject the application's changes.
//! 4. The relay ingests the message, and the dispatcher commits it to the inbox.
//! 5. The next exchange marks the row PUBLISHED, and a later one writes the result to it
//!    (`write_back.rs`).
//!
//! No transaction spans the outbox and the inbox, so each step must be safe to repeat. After a
//! crash between steps 3 and 5, the row is still PUBLISHING and is claimed again. If the inbox
//! already has its key, the ingest only returns the existing message's id. So the outbox delivers a
//! row *at least* once, and the inbox's UNIQUE (source, dedup_key) makes one message of it.
//!
//! # Invariants
//!
//! - **A claim is synced before its rows are ingested.** That also syncs the application's commit,
//!   so a power cut cannot take back a row whose message was sent.
//! - **A row becomes PUBLISHED only after its message is durable in the inbox.**
//! - **One agent serves a file.** Each exchange checks the owner under the write lock (`owner.rs`).
//! - **Applications insert rows, and the relay writes their status, message id and reason.** The
//!   relay also copies the inbox's changes to a row (`revise.rs`). `erase` cancels and wipes rows
//!   directly (`erase.rs`).
//! - **SQL is written for the name `outbox`.** An application can rename the table, so statements
//!   run through `OutboxFile` (`file.rs`), which substitutes the name.
//! - **An application's file keeps its journal mode, and is open only while the relay works in it**
//!   (`connect.rs`).
//!
//! `row.rs` reads a claimed row, and `pace.rs` shares the write lock with applications. Each of the
//! other files serves one feature.

pub(crate) mod adopt;
pub(crate) mod batches;
mod claim;
mod connect;
pub(crate) mod drift;
pub(crate) mod erase;
mod exchange;
mod file;
pub(crate) mod install;
pub(super) mod key;
mod look;
pub(crate) mod migrate;
mod notes;
mod owner;
mod pace;
pub(crate) mod progress;
pub(crate) mod put;
mod repair;
mod requests;
pub(crate) mod rescue;
mod retention;
pub(crate) mod retirement;
mod revise;
mod row;
mod shape;
pub(crate) mod unused;
pub(crate) mod waiting;
mod watch;
mod write_back;
pub(crate) mod writer;

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rusqlite::Connection;

pub(crate) use self::file::{Durability, OutboxFile};
pub use self::owner::bind;
pub(super) use self::owner::check_owner;
use self::pace::Pace;
pub(super) use self::row::MESSAGE;
use self::row::{read, read_with_id};
use self::watch::Watch;
use super::drift::Drift;
use super::follow::files;
use super::requests::RequestTable;
use super::waker::Waker;
use super::{Look, OWN, Outbox, Row, Source, Taken, Wanted};
use crate::base::clock;
use crate::model::message::LogPosition;
use crate::store::db::{DbError, FilePlace};
use crate::store::inbox::StatusChange;

/// A relay's connection to one SQLite outbox.
pub struct SqliteOutbox {
    source: Source,
    /// The id of this agent, which must own the file.
    agent: String,
    role: Role,
    /// Whether an application's file has rows in a log, which only a followed source reads.
    has_unread_log: bool,
    /// `None` while the file is closed.
    connection: Option<OutboxFile>,
    /// Whether the WAL must still be rewritten, because an earlier sync may have failed. Only for
    /// our own files; see `src/store/db/wal.rs`.
    wal_in_doubt: bool,
    /// Detects that `outbox.db` was replaced while the agent runs. `None` for any other file, which
    /// may be replaced.
    place: Option<FilePlace>,
    watch: Watch,
    detector: drift::Detector,
    /// The drift found when the file was last opened.
    drift: Drift,
    /// The schema cookie that `drift` belongs to.
    schema_cookie: i64,
    /// The end of the opt-out log at the last glance.
    opt_out_log: Option<LogPosition>,
    pace: Pace,
    /// The row id after which the deletion of old rows continues. 0 between passes.
    retention_cursor: i64,
    /// The ids of the cancel and reschedule requests that were last synced to disk. Reading them
    /// again needs no sync.
    synced_requests: HashSet<String>,
}

/// What kind of file an outbox is in.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    /// `outbox.db`, the built-in source. Only this file has opt-outs.
    Own,
    /// The copy of a followed table. Only the agent writes it.
    Mirror,
    /// An application's own database.
    Application,
}

impl Role {
    fn of(source: &Source) -> Self {
        if source.name == OWN {
            Self::Own
        } else if files::is_mirror(&source.path) {
            Self::Mirror
        } else {
            Self::Application
        }
    }

    /// Whether the file is in the state directory, where the agent chooses SQLite's settings.
    fn is_ours(self) -> bool {
        self != Self::Application
    }
}

impl SqliteOutbox {
    /// Creates the outbox without opening its file.
    pub fn new(source: Source, agent: &str, waker: Waker) -> Self {
        let role = Role::of(&source);
        let watch = Watch::new(&source.path, waker);

        Self {
            source,
            agent: agent.to_owned(),
            role,
            has_unread_log: false,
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

    pub(crate) fn has_unread_log(&self) -> bool {
        self.has_unread_log
    }

    /// Makes commits to the `followed` file end a mirror's waits. Call it before each read of that
    /// file.
    pub(crate) fn watch_followed(&mut self, followed: &Path) {
        self.watch.watch_followed(followed);
    }
}

impl Outbox for SqliteOutbox {
    fn look(&mut self) -> Result<Look, DbError> {
        self.before_look();
        self.with(look::read)
    }

    fn glance(&mut self) -> Result<Option<Look>, DbError> {
        self.before_look();
        self.look_if_routine()
    }

    fn exchange(
        &mut self,
        taken: &[Taken],
        changes: &[StatusChange],
        wanted: &Wanted<'_>,
    ) -> Result<Vec<Row>, DbError> {
        self.write_back_and_claim(taken, changes, wanted.most)
    }

    fn batch_limit(&self) -> Option<u32> {
        self.pace.batch_limit(clock::mono())
    }

    fn delete_old(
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
        self.close_if_schema_changed()?;
        self.connect()?;
        Ok(self.drift.clone())
    }

    fn rows_with_keys(&mut self, keys: &[&str]) -> Result<Vec<Row>, DbError> {
        self.with(|file| drift::rows_with_keys(file, keys))
    }

    fn acknowledge_repair(&mut self) -> Result<(), DbError> {
        self.with(drift::acknowledge_repair)?;
        self.drift.was_repaired = false;
        Ok(())
    }

    fn wait(&mut self, longest: Duration) {
        if self.role == Role::Application {
            self.close();
        }
        self.watch.wait(longest);
    }
}

/// Tests that the file can be written and synced, without changing its content.
pub(crate) fn prove(connection: &Connection) -> rusqlite::Result<()> {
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
