//! How each destination is: the dispatcher writes it down, people and the page read it.

use rusqlite::params;

use crate::model::condition::DestinationCondition;
use crate::store::inbox::Turn;

/// A destination's state, for people.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct DestinationState {
    /// OPEN, WAITING or CLOSED.
    pub state: &'static str,
    /// Why.
    pub reason: Option<String>,
    /// The next try, UTC milliseconds.
    pub until_ms: Option<i64>,
    /// Why its reports cannot be fetched.
    pub reports: Option<String>,
}

impl Turn<'_> {
    /// Writes a state down.
    pub fn show_destination(&self, name: &str, state: &DestinationState) -> rusqlite::Result<()> {
        self.prepare_cached(
            "INSERT INTO destination (name, state, reason, since_ms, until_ms, reports) VALUES (?1, ?2, ?3, ?4, ?5, ?6)
             ON CONFLICT (name) DO UPDATE SET since_ms = CASE WHEN state = ?2 THEN since_ms ELSE ?4 END,
                                              state = ?2, reason = ?3, until_ms = ?5, reports = ?6",
        )?
        .execute(params![name, state.state, state.reason, self.now_ms, state.until_ms, state.reports])?;
        Ok(())
    }

    /// The destinations that were closed when they were last written down.
    pub fn closed(&self) -> rusqlite::Result<Vec<String>> {
        self.prepare_cached("SELECT name FROM destination WHERE state = ?1")?
            .query_map([DestinationCondition::Closed.as_str()], |row| row.get(0))?
            .collect()
    }

    /// The destinations that a person has paused; `ALL` stands for every one.
    pub fn paused(&self) -> rusqlite::Result<Vec<String>> {
        self.prepare_cached("SELECT name FROM destination WHERE paused_at_ms IS NOT NULL")?
            .query_map([], |row| row.get(0))?
            .collect()
    }
}
