//! The relay's view of the table `outbox_request`. An unmigrated outbox lacks this table, but the
//! relay still writes cancellations and new send times ([`Revised`]s) to the rows of `outbox`.

use std::collections::HashSet;

use crate::store::db::DbError;
use crate::store::inbox::actions::requests::{Answer, OutboxRequest, Revised, VALID_TIMES};

/// Which unanswered requests to read. Those of one key are always read together, so that no message
/// is sent between two of them.
#[derive(Clone, Copy)]
pub enum Selection<'a> {
    /// The requests for every key that occurs among the oldest `limit` requests behind the row `after`.
    Oldest { after: i64, limit: u32 },
    /// The requests for these keys, which were just claimed. A shared outbox also returns earlier
    /// cancellations answered TOO_LATE.
    Keys(&'a [&'a str]),
}

/// The keys that have a later row, at one moment.
#[derive(Default)]
pub struct Corrections {
    pub(crate) keys: HashSet<String>,
    /// In `outbox_conflict`, whose rows are ingested in the order of their ids, and this one last.
    pub(crate) last_row: i64,
}

/// Reads and answers requests.
pub trait RequestTable {
    /// The requests that this agent has to apply, in commit order for each key.
    fn unanswered(&mut self, selection: Selection<'_>) -> Result<Vec<OutboxRequest>, DbError>;

    /// The keys that have a later row which is not ingested yet.
    fn corrections(&mut self) -> Result<Corrections, DbError>;

    /// Writes answers and the resulting row changes (`revisions`) in one transaction. Returns how
    /// many answers were written.
    fn write_back(&mut self, answers: &[Answer], revisions: &[Revised]) -> Result<usize, DbError>;

    /// Deletes some requests that were answered before `before_ms`. True if there may be more.
    fn delete_answered(&mut self, before_ms: i64) -> Result<bool, DbError>;
}

/// The `request_id` that a mirror gives to a row of a followed table. It is stored, so its format
/// must never change.
pub(super) fn id_of_log_row(id: i64, created_at_ms: i64, digest: i64) -> String {
    format!("{id:x}-{created_at_ms:x}-{digest:016x}")
}

/// The row's id in an id from [`id_of_log_row`].
pub(crate) fn number_of_log_row(request_id: &str) -> Option<i64> {
    let (digits, _) = request_id.split_once('-')?;
    u64::from_str_radix(digits, 16).ok().map(u64::cast_signed)
}

/// Logs a request that was answered with UNKNOWN_KEY. Its key may contain a phone number. It is no
/// problem, because applications also cancel what they never queued.
pub(crate) fn log_unmatched(source: &str, row: i64) {
    log::info!(
        "source {source}: the request to cancel or reschedule in row {row} matches no message's key"
    );
}

/// The creation time in an id from [`id_of_log_row`], or `i64::MAX` if the row had no valid one.
pub(super) fn time_of_log_row(request_id: &str) -> i64 {
    let time_ms = request_id
        .split('-')
        .nth(1)
        .and_then(|digits| i64::from_str_radix(digits, 16).ok());
    time_ms
        .filter(|ms| VALID_TIMES.contains(ms))
        .unwrap_or(i64::MAX)
}
