//! The state of each destination, which the dispatcher stores for `status` and the page. The
//! submodules move messages between destinations, after a failover or a rename.

pub(crate) mod failover;
pub(crate) mod named;
pub(crate) mod pause;
pub(crate) mod relabel;
pub(crate) mod trials;

use std::collections::BTreeMap;

use rusqlite::{Connection, OptionalExtension, params};

use crate::model::condition::DestinationCondition;
use crate::model::message::DestinationName;
use crate::store::inbox::Turn;

/// A destination's state, as shown to operators.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct DestinationState {
    /// OPEN, WAITING or CLOSED.
    pub state: &'static str,
    /// The reason for the state.
    pub reason: Option<String>,
    /// When the agent will next try the destination, UTC milliseconds.
    pub until_ms: Option<i64>,
    /// Why its reports cannot be fetched.
    pub reports: Option<String>,
}

/// The PENDING, HELD and PARKED messages of one kind at one destination.
pub(crate) struct QueuedGroup {
    pub(crate) destination: String,
    pub(crate) kind: String,
    pub(crate) count: u32,
}

/// Reads the whole backlog, but none of the history. `GROUP BY` would sort all of it in memory.
pub(crate) fn queued_by_kind(inbox: &Connection) -> rusqlite::Result<Vec<QueuedGroup>> {
    let mut select = inbox.prepare(
        "SELECT destination, kind FROM inbox INDEXED BY inbox_due WHERE status = 'PENDING'
         UNION ALL SELECT destination, kind FROM inbox INDEXED BY inbox_not_sent WHERE status = 'HELD'
         UNION ALL SELECT destination, kind FROM inbox INDEXED BY inbox_not_sent WHERE status = 'PARKED'",
    )?;

    let mut counts = BTreeMap::<(String, String), u32>::new();
    for pair in select.query_map([], |row| Ok((row.get(0)?, row.get(1)?)))? {
        *counts.entry(pair?).or_default() += 1;
    }

    let group = |((destination, kind), count)| QueuedGroup {
        destination,
        kind,
        count,
    };
    Ok(counts.into_iter().map(group).collect())
}

impl Turn<'_> {
    /// Stores a destination's state.
    pub fn show_destination(&self, name: &str, state: &DestinationState) -> rusqlite::Result<()> {
        self.prepare_cached(
            "INSERT INTO destination (name, state, reason, since_ms, until_ms, reports) VALUES (?1, ?2, ?3, ?4, ?5, ?6)
             ON CONFLICT (name) DO UPDATE SET since_ms = CASE WHEN state = ?2 THEN since_ms ELSE ?4 END,
                                              state = ?2, reason = ?3, until_ms = ?5, reports = ?6",
        )?
        .execute(params![name, state.state, state.reason, self.now_ms, state.until_ms, state.reports])?;
        Ok(())
    }

    /// Why the destination's last fetch of reports failed, if it did.
    pub(crate) fn reports_trouble(
        &self,
        name: &DestinationName,
    ) -> rusqlite::Result<Option<String>> {
        self.prepare_cached(
            "SELECT reports FROM destination WHERE name = ?1 AND reports IS NOT NULL",
        )?
        .query_row([name], |row| row.get(0))
        .optional()
    }

    /// The destinations whose stored state is CLOSED.
    pub fn closed(&self) -> rusqlite::Result<Vec<String>> {
        self.prepare_cached("SELECT name FROM destination WHERE state = ?1")?
            .query_map([DestinationCondition::Closed.as_str()], |row| row.get(0))?
            .collect()
    }

    /// The paused destinations. `ALL` means every one.
    pub fn paused(&self) -> rusqlite::Result<Vec<String>> {
        self.prepare_cached("SELECT name FROM destination WHERE paused_at_ms IS NOT NULL")?
            .query_map([], |row| row.get(0))?
            .collect()
    }
}
