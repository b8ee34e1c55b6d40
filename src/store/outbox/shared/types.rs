//! What a shared store returns.

use serde::{Deserialize, Serialize};

use crate::policy::consent::OptOut;
use crate::store::inbox::Record;
use crate::store::inbox::shared::pauses::PauseOrder;

/// A message as read from a shared outbox.
#[derive(Clone, Debug)]
pub struct SharedRow {
    /// The message. Its status is PENDING if it is unfinished and neither HELD nor PARKED.
    pub record: Record,
    /// The owning agent. `None` if the row is unclaimed.
    pub agent: Option<String>,
}

/// An agent that shares the outbox.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct SharingAgent {
    /// Its id.
    pub id: String,
    /// Whether it is the agent that answers this request.
    pub is_this: bool,
    /// Its Onceward version.
    pub version: String,
    /// Its last heartbeat by the database's clock, in UTC milliseconds. Null once its messages were
    /// reassigned.
    pub seen_at_ms: Option<i64>,
    /// The number of its messages that are unfinished or in ERROR.
    pub holds: i64,
    /// When the oldest of those messages was claimed, in UTC milliseconds.
    pub since_ms: Option<i64>,
}

/// The scope and order of a search.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Among {
    /// Messages that this agent does not own, newest first.
    All,
    /// Unclaimed messages, newest first.
    Waiting,
    /// Unclaimed messages, oldest first.
    WaitingInLine,
}

/// The page of a search that is asked for.
#[derive(Clone, Copy)]
#[cfg_attr(not(feature = "postgres"), allow(dead_code))]
pub(crate) struct SearchPage {
    pub(crate) among: Among,
    /// Only rows with a lower id.
    pub(crate) before: i64,
    pub(crate) limit: u32,
}

/// The result of `source reassign`.
pub enum Reassigned {
    /// The numbers of affected messages.
    Done {
        /// Possibly sent; they become ERROR.
        doubtful: u64,
        /// Possibly sent in commits that a failover lost; they become HELD.
        held: u64,
        /// Certainly not sent; they are queued again.
        free: u64,
    },
    /// Refused, because the agent may be alive. The fields are the seconds since its last
    /// heartbeat, and the minimum required.
    TooEarly(i64, i64),
}

/// The result of importing another source's keys.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct ImportCounts {
    pub(crate) total: u64,
    pub(crate) added: u64,
    /// Events that the application had already inserted again, and that no agent had claimed yet.
    pub(crate) held: u64,
    /// Reinserted events that were already claimed, so the import came too late.
    pub(crate) claimed: u64,
}

/// An entry of the shared opt-out log.
pub(crate) struct OptOutChange {
    pub(crate) position: i64,
    pub(crate) recipient: String,
    pub(crate) scope: OptOut,
    pub(crate) note: Option<String>,
    pub(crate) is_removal: bool,
    pub(crate) at_ms: i64,
}

/// The latest pause or resume order of each destination, as one agent sees them.
pub(crate) struct PauseOrders {
    pub(crate) orders: Vec<PauseOrder>,
    /// Whether the calling agent has yet to confirm any of `orders`.
    pub(crate) need_confirmation: bool,
    /// How far this machine's clock is ahead of the database's.
    pub(crate) clock_offset_ms: i64,
}

/// The state of the log through which agents pass on delivery reports.
pub(crate) struct ReportLog {
    /// A value that changes whenever the database may have lost commits.
    pub(crate) epoch: String,
    /// The position of the last report.
    pub(crate) end: i64,
    /// Whether the log has every report. False after a failover, until every agent has reconciled.
    pub(crate) is_complete: bool,
}
