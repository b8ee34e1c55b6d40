//! A job's cancellations. A job prints the same lines on every run, so no decision is stored as for
//! a request: each message's own state says whether anything is left to do.
//!
//! # Invariant
//!
//! **Cancelling a key again writes nothing,** unless it has gained a message since.

use rusqlite::{Connection, Result};

use super::{Cancellation, by_application};
use crate::store::inbox::history::facts::was_cancelled;
use crate::store::inbox::record::event_group;
use crate::store::inbox::{Did, OWN, Record, Turn};

/// The messages that cancelling a key of the built-in source would change.
pub(crate) fn left_to_cancel(inbox: &Connection, key: &str) -> Result<Vec<Record>> {
    let mut left = Vec::new();
    for record in event_group::members(inbox, OWN, key)? {
        let would_change = match Cancellation::of(&record) {
            Cancellation::Stops | Cancellation::StopsInDoubt | Cancellation::StopsRetries => true,
            Cancellation::TooLate => !was_cancelled(inbox, record.id)?,
            Cancellation::Needless => false,
        };
        if would_change {
            left.push(record);
        }
    }
    Ok(left)
}

impl Turn<'_> {
    /// Cancels a key's message, its corrections and its copies. Returns the effect on each one that
    /// has changed.
    pub(crate) fn cancel_for_job(&self, job: &str, key: &str) -> Result<Vec<Cancellation>> {
        let by = by_application(&format!("job {job}"), Did::Cancel);
        left_to_cancel(self, key)?
            .iter()
            .map(|record| self.cancel(record, None, &by))
            .collect()
    }
}
