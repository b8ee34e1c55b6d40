//! The tables that applications insert into, behind the [`Outbox`] trait. `sqlite/` serves one
//! agent, `shared/` and `postgres/` several. `follow/` fills a SQLite outbox from a table that the
//! agent only reads.
//!
//! A message's path needs three calls, which the relay repeats: [`Outbox::look`] finds work with a
//! read, [`Outbox::exchange`] writes results back and claims rows in one transaction, and
//! [`Outbox::wait`] blocks until there may be more. `sqlite/mod.rs` follows a row through them.
//!
//! An outbox may return a row more than once, for example after a crash. The inbox deduplicates it
//! by its source and key.

pub(crate) mod batches;
pub(crate) mod drift;
pub(crate) mod follow;
pub(crate) mod list_owner;
pub(crate) mod opt_outs;
#[cfg(feature = "postgres")]
pub(crate) mod postgres;
pub(crate) mod requests;
pub(crate) mod shared;
pub(crate) mod sqlite;
pub(crate) mod suppress;
pub(crate) mod waker;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use crate::config::Route;
use crate::model::message::{Message, MessageId};
use crate::store::db::DbError;
use crate::store::inbox::{InitialStatus, Record, SourceKind, StatusChange, reason_in_outbox};

/// The result of polling an outbox.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Look {
    /// The number of the last status change written back. If it decreases, the outbox was restored.
    pub last_change: i64,
    /// The number of rows to ingest, up to about 1,000. A shared outbox counts all of this agent's
    /// claims, but at most two other new rows.
    pub waiting: u32,
    /// The agent's lease. `None` unless the outbox is shared.
    pub permission: Option<Permission>,
}

/// An agent's lease on a shared outbox.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Permission {
    /// The agent may start requests until this time. `None` if it must reconcile first.
    pub until: Option<Instant>,
    /// The number of running agents, which share the rate limits.
    pub agents: u32,
    /// Why all agents must wait: one of them has not reconciled since a failover.
    pub held: Option<String>,
    /// Whether all agents must wait briefly, because the database was just set up or has failed
    /// over.
    pub is_new: bool,
    /// A warning for the operator.
    pub notice: Option<String>,
}

/// The result of a reconciliation.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Compared {
    /// Inbox rows whose messages now belong to another agent.
    pub lost: Vec<i64>,
    /// Inbox rows whose messages another agent may have sent. They become HELD.
    pub doubtful: Vec<i64>,
    /// Whether the remaining messages may be sent. Otherwise the agent reconciles again.
    pub may_send: bool,
}

/// Which rows a relay wants to claim.
#[derive(Clone, Default, Debug)]
pub struct Wanted<'a> {
    /// Maximum number of rows.
    pub most: u32,
    /// Shared outboxes only: destinations for which this agent needs no more messages now. It
    /// leaves their rows to other agents, except for rows that have expired.
    pub busy: &'a [String],
    /// Shared outboxes only: the routes that map a row's kind to its destination.
    pub routes: &'a [Route],
    /// Shared outboxes only: whether advertising may be sent now.
    pub advertising: bool,
}

/// A row that the agent has claimed.
#[derive(Clone, Debug)]
pub struct Row {
    /// Its table and id.
    pub place: Place,
    /// Its content. The destination may still be empty.
    pub message: Message,
    /// Overrides the initial status, for example if a column is invalid or another agent may have
    /// sent the message.
    pub initial: Option<InitialStatus>,
}

/// A row that is durable in the inbox.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Taken {
    /// Its table and id.
    pub place: Place,
    /// The id in the inbox. For a duplicate, this is the original's id.
    pub message_id: MessageId,
}

/// The table and id of a row.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Place {
    /// In `outbox`.
    Outbox(i64),
    /// In `outbox_conflict`: a known key with different content.
    Conflict(i64),
}

impl Place {
    /// The row id.
    pub fn id(self) -> i64 {
        match self {
            Self::Outbox(id) | Self::Conflict(id) => id,
        }
    }
}

/// A relay's view of one outbox. Its errors do not affect other outboxes.
pub trait Outbox: Send {
    /// Polls for work, without changing any message.
    fn look(&mut self) -> Result<Look, DbError>;

    /// In one transaction: marks `taken` rows PUBLISHED, writes statuses back, and claims new rows.
    /// A commit that claims rows is synced, together with all earlier commits. A claimed row is
    /// returned again until it is marked PUBLISHED.
    fn exchange(
        &mut self,
        taken: &[Taken],
        changes: &[StatusChange],
        wanted: &Wanted<'_>,
    ) -> Result<Vec<Row>, DbError>;

    /// Reconciles a shared outbox with one batch of inbox records, and restores the rows that the
    /// outbox has lost. `told` is the batch's last change number. `last` marks the final batch,
    /// which has every message that could still be sent.
    ///
    /// `runs` has one id for each start of this agent, the current one last. Returns `None` if the
    /// outbox detects a copy of this agent.
    fn compare(
        &mut self,
        _runs: &[String],
        _mine: &[Record],
        _told: i64,
        _last: bool,
    ) -> Result<Option<Compared>, DbError> {
        Ok(Some(Compared::default()))
    }

    /// The maximum number of rows and of status changes in the next exchange, if this outbox needs
    /// short transactions now.
    fn batch_limit(&self) -> Option<u32> {
        None
    }

    /// Deletes some rows that finished before `before_ms`. True if there may be more.
    ///
    /// Keeps a row if `is_retained` returns true for its message id. This protects rows that only
    /// look old because a wrong clock set their time.
    fn delete_old(
        &mut self,
        before_ms: i64,
        is_retained: &dyn Fn(&str) -> bool,
    ) -> Result<bool, DbError>;

    /// Access to the table of cancel and reschedule requests, if this outbox supports it.
    fn requests(&mut self) -> Option<&mut dyn requests::RequestTable> {
        None
    }

    /// The additional operations of a shared outbox.
    fn shared(&mut self) -> Option<&mut dyn shared::SharedOutbox> {
        None
    }

    /// The additional operations of a SQLite outbox.
    fn as_file(&mut self) -> Option<&mut sqlite::SqliteOutbox> {
        None
    }

    /// Like [`Self::look`], but also checks in the same transaction that the schema is intact, no
    /// request is unanswered and no opt-out has changed. After `None`, ask for each of these.
    fn glance(&mut self) -> Result<Option<Look>, DbError> {
        Ok(None)
    }

    /// How its schema differs from the expected one. Cheap enough to call before every look.
    fn drift(&mut self) -> Result<drift::Drift, DbError> {
        Ok(drift::Drift::default())
    }

    /// The rows that have these keys now, to compare with the inbox after a repair.
    fn rows_with_keys(&mut self, _keys: &[&str]) -> Result<Vec<Row>, DbError> {
        Ok(Vec::new())
    }

    /// Records that the comparison after a repair is complete.
    fn acknowledge_repair(&mut self) -> Result<(), DbError> {
        Ok(())
    }

    /// Closes the file if it is an application's. Then blocks until an application commits, the
    /// waker fires or `longest` has passed.
    fn wait(&mut self, longest: Duration);
}

/// An outbox that the agent serves.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Source {
    /// `outbox`, or the name from `source add`. Keys are deduplicated per source.
    pub name: String,
    /// The file, or the URL of a shared outbox.
    pub path: PathBuf,
}

impl Source {
    pub(crate) fn kind(&self) -> SourceKind {
        SourceKind::of(&self.path.to_string_lossy())
    }
}

/// The name of the built-in source, `outbox.db`.
pub const OWN: &str = crate::store::inbox::OWN;

/// The reason that a message's outbox row should have.
fn outbox_reason(record: &Record) -> Option<&str> {
    reason_in_outbox(
        record.status,
        record.delivery.as_deref(),
        record.reason.as_deref(),
    )
}

/// Lets a PostgreSQL publication include the one table that has no primary key.
pub(crate) const SET_REPLICA_IDENTITY: &str = "ALTER TABLE onceward.server REPLICA IDENTITY FULL;";

/// The warning for an application's table whose foreign key to the outbox is not `SET NULL`.
pub(crate) fn foreign_key_warning(table: &str) -> String {
    format!(
        "the table {table} has a foreign key to the outbox. The agent deletes old outbox rows, which then fails, or deletes rows of that table too. \
         Store the dedup_key without a foreign key"
    )
}
