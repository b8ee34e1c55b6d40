//! Suspends a source whose schema has drifted. The suspension is stored, so that it outlasts a
//! restart and a manual repair.

use rusqlite::{Connection, OptionalExtension, Result};
use serde::Deserialize;

use crate::model::reason::ReasonCode;
use crate::store::db::Lossy;
use crate::store::inbox::{Inbox, Meta, Turn, meta, remove_meta, set_meta};

/// How long a suspended source's due messages are postponed. Resuming the source ends the delay.
const RECHECK_MS: i64 = 600_000;

pub(crate) fn is_suspended(inbox: &Connection, source: &str) -> Result<bool> {
    Ok(meta(inbox, Meta::Drift.of(source))?.is_some())
}

/// The source's PENDING, HELD and PARKED messages.
pub(crate) fn queued(inbox: &Connection, source: &str) -> Result<Vec<i64>> {
    inbox
        .prepare(
            "SELECT id FROM inbox WHERE status = 'PENDING' AND +source = ?1
             UNION ALL SELECT id FROM inbox WHERE status = 'HELD' AND +source = ?1
             UNION ALL SELECT id FROM inbox WHERE status = 'PARKED' AND +source = ?1",
        )?
        .query_map([source], |row| row.get(0))?
        .collect()
}

#[derive(Deserialize)]
pub(crate) struct Options {
    pub(crate) not_before_ms: i64,
    pub(crate) destination: String,
}

/// A message's earlier send times and destinations, which the agent replaced by rescheduling,
/// rerouting or failover.
pub(crate) fn former_options(inbox: &Connection, id: i64) -> Result<Vec<Options>> {
    let stored: Option<Option<String>> = inbox
        .prepare_cached("SELECT former_options FROM inbox WHERE id = ?1")?
        .query_row([id], |row| row.lossy(0))
        .optional()?;
    Ok(stored
        .flatten()
        .and_then(|json| serde_json::from_str(&json).ok())
        .unwrap_or_default())
}

/// The name that a source's outbox table had at `source add`. A repair needs it if all of the
/// source's tables were dropped.
pub(crate) fn table_of(inbox: &Connection, source: &str) -> Result<Option<String>> {
    meta(inbox, Meta::Table.of(source))
}

impl Inbox {
    /// Suspends each source for whose path `has_drifted` returns true. Call this before the
    /// dispatcher starts.
    pub(crate) fn suspend_drifted(&self, has_drifted: impl Fn(&str) -> bool) -> Result<()> {
        for source in crate::store::inbox::sources(&self.connection)? {
            if has_drifted(&source.path) {
                set_meta(&self.connection, Meta::Drift.of(&source.name), "suspended")?;
            }
        }
        Ok(())
    }
}

impl Turn<'_> {
    pub(crate) fn remember_table(&self, source: &str, table: &str) -> Result<()> {
        set_meta(self, Meta::Table.of(source), table)
    }

    pub(crate) fn suspend_source(&self, source: &str) -> Result<()> {
        set_meta(self, Meta::Drift.of(source), "suspended")
    }

    pub(crate) fn resume_source(&self, source: &str) -> Result<()> {
        remove_meta(self, Meta::Drift.of(source))?;
        self.end_waits(source, ReasonCode::SourceDrift)
    }

    /// Postpones a due message if its source is suspended. Returns whether it is.
    pub(crate) fn postpone_if_suspended(&self, id: i64, source: &str) -> Result<bool> {
        let is_suspended = is_suspended(self, source)?;
        if is_suspended {
            let reason = ReasonCode::SourceDrift.with(format_args!(
                "the schema of its outbox has drifted. Run `onceward migrate {source}`"
            ));
            self.postpone(id, self.now_ms + RECHECK_MS, &reason)?;
        }
        Ok(is_suspended)
    }

    /// Holds a message whose outbox row may have changed during the drift.
    pub(crate) fn hold_for_drift(&self, id: i64, what_happened: &str) -> Result<()> {
        let reason = ReasonCode::RowChanged.with(format_args!(
            "{what_happened} while the outbox schema had drifted"
        ));
        self.hold(&[id], &reason)
    }

    /// Holds a suspended source's queued messages at `source remove`, because no relay will compare
    /// them with their rows.
    pub(crate) fn hold_if_suspended(&self, source: &str) -> Result<bool> {
        let is_suspended = is_suspended(self, source)?;
        if is_suspended {
            self.resume_source(source)?;
            for id in queued(self, source)? {
                self.hold_for_drift(id, "its source was removed")?;
            }
        }
        Ok(is_suspended)
    }
}
