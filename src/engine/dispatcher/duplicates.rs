//! Counts the duplicates that this agent has suppressed, by source. The counts are only in memory,
//! so that a duplicate costs no write, and they begin at zero with each start.
//!
//! A duplicate is counted by the step that disposes of it, after that step's commit. So work that
//! is rolled back or repeated counts nothing.
//!
//! | The duplicate | Is counted |
//! |---|---|
//! | is dropped by `enqueue` or the API | in `operations/messages/intake/enqueue.rs` |
//! | is dropped while a followed table is copied | in `relay/follow.rs` |
//! | becomes an outbox row, which the inbox ignores | in `relay/exchange.rs`, once the row is marked |
//!
//! A SQLite outbox shows the agent only a repeat whose first row was deleted, whose key was
//! imported, or whose JSON differs only in its formatting. A shared outbox shows it only a row
//! whose key PostgreSQL has forgotten. Nothing is counted while the agent is stopped. Dry runs,
//! repeated requests to cancel or reschedule, the rows that a followed table has when it is added,
//! and rows that the agent reads again after a crash or a restore are not counted either.

use std::collections::BTreeMap;

use crate::base::current::SharedCell;

#[derive(Clone, Default)]
pub(crate) struct DuplicateCounts(SharedCell<BTreeMap<String, u64>>);

impl DuplicateCounts {
    pub(crate) fn add(&self, source: &str, count: u64) {
        if count > 0 {
            *self.0.lock().entry(source.to_owned()).or_default() += count;
        }
    }

    /// The count of each source that has had a duplicate.
    pub(crate) fn by_source(&self) -> BTreeMap<String, u64> {
        self.0.get()
    }
}
