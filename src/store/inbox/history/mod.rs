//! The record of past actions. Each action adds a row to the audit log, for people, and establishes
//! facts (`facts.rs`), from which the agent decides.
//!
//! # Invariants
//!
//! - **The audit log does not decide what is sent.** Whatever a later decision needs is a row of
//!   `fact`, which `Turn::audit` writes together with the log entry.

mod did;
pub(crate) mod facts;
pub(crate) mod revisions;
pub(crate) mod time_changes;

use rusqlite::params;
use rusqlite::{Connection, Result};
use serde::{Deserialize, Serialize};

pub(crate) use self::did::Did;
pub(crate) use self::facts::Fact;
use super::Turn;
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;

/// The actor and action of an audit entry.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct By {
    /// The actor's name.
    pub who: String,
    /// The action: HOLD, RELEASE, CANCEL, SETTLE, ...
    pub did: &'static str,
    /// The actor's note.
    pub note: Option<String>,
}

impl By {
    pub(crate) fn new(who: impl Into<String>, did: Did, note: Option<String>) -> Self {
        Self {
            who: who.into(),
            did: did.as_str(),
            note,
        }
    }

    /// The same actor and note, with another action.
    pub(crate) fn doing(&self, did: Did) -> Self {
        Self {
            did: did.as_str(),
            ..self.clone()
        }
    }
}

impl Turn<'_> {
    /// Records an action: its entry in the audit log, and what later decisions must know about it.
    pub fn audit(
        &self,
        by: &By,
        target: &str,
        before: Option<&str>,
        after: Option<&str>,
    ) -> rusqlite::Result<()> {
        self.establish_facts(by, target, before, after)?;
        self.prepare_cached(
            "INSERT INTO audit (at_ms, who, did, target, before, after, note) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)",
        )?
        .execute(params![self.now_ms, by.who, by.did, target, before, after, by.note])
        .map(drop)
    }

    /// Records an action with the message's status before and after it.
    pub(super) fn audit_move(
        &self,
        by: &By,
        id: &MessageId,
        from: Status,
        to: Status,
    ) -> Result<()> {
        self.audit(by, id.as_str(), Some(from.as_str()), Some(to.as_str()))
    }
}

/// Consecutive entries of the audit log.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Entries {
    pub(in crate::store::inbox) first: i64,
    pub(in crate::store::inbox) last: i64,
}

impl Turn<'_> {
    /// Runs `work`, and also returns the entries that it has added to the audit log.
    pub(crate) fn with_entries<T>(&self, work: impl FnOnce() -> Result<T>) -> Result<(T, Entries)> {
        let first = last_entry(self)? + 1;
        let result = work()?;
        let last = last_entry(self)?;

        Ok((result, Entries { first, last }))
    }
}

pub(in crate::store::inbox) fn last_entry(inbox: &Connection) -> Result<i64> {
    inbox
        .prepare_cached("SELECT coalesce(max(id), 0) FROM audit")?
        .query_row([], |row| row.get(0))
}
