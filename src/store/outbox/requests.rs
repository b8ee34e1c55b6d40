//! The relay's view of the table `outbox_request`. An outbox that was not migrated has no requests, but still accepts revisions.

use crate::store::db::DbError;
use crate::store::inbox::actions::requests::{Answer, OutboxRequest, Revision};

/// Which unanswered requests to read. Those of one key are always read together, so that no message is sent between two of them.
#[derive(Clone, Copy)]
pub enum Selection<'a> {
    /// The keys of the oldest requests, up to this number.
    Oldest(u32),
    /// The keys of rows that were just claimed. A shared outbox adds the cancellations that were too late before this claim.
    Keys(&'a [&'a str]),
}

/// Reads and answers requests.
pub trait RequestTable {
    /// The requests that this agent has to apply, in commit order for each key.
    fn unanswered(&mut self, selection: Selection<'_>) -> Result<Vec<OutboxRequest>, DbError>;
    /// Writes answers in one transaction with the revisions that they promise. Returns how many answers were written.
    fn write_back(&mut self, answers: &[Answer], revisions: &[Revision]) -> Result<usize, DbError>;
    /// Deletes some requests that were answered before `before_ms`. True if there may be more.
    fn delete_answered(&mut self, before_ms: i64) -> Result<bool, DbError>;
}
