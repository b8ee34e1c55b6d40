//! The relay's view of the table `outbox_request`. An unmigrated outbox lacks this table, but the relay still writes cancellations and new
//! send times ([`Revised`]s) to the rows of `outbox`.

use crate::store::db::DbError;
use crate::store::inbox::actions::requests::{Answer, OutboxRequest, Revised};

/// Which unanswered requests to read. Those of one key are always read together, so that no message is sent between two of them.
#[derive(Clone, Copy)]
pub enum Selection<'a> {
    /// The requests for every key that occurs among the N oldest requests.
    Oldest(u32),
    /// The requests for these keys, which were just claimed. A shared outbox also returns earlier cancellations answered TOO_LATE.
    Keys(&'a [&'a str]),
}

/// Reads and answers requests.
pub trait RequestTable {
    /// The requests that this agent has to apply, in commit order for each key.
    fn unanswered(&mut self, selection: Selection<'_>) -> Result<Vec<OutboxRequest>, DbError>;
    /// Writes answers and the resulting row changes (`revisions`) in one transaction. Returns how many answers were written.
    fn write_back(&mut self, answers: &[Answer], revisions: &[Revised]) -> Result<usize, DbError>;
    /// Deletes some requests that were answered before `before_ms`. True if there may be more.
    fn delete_answered(&mut self, before_ms: i64) -> Result<bool, DbError>;
}
