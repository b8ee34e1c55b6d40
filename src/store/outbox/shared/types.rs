//! What a shared store returns.

use serde::{Deserialize, Serialize};

use crate::policy::consent::OptOut;
use crate::store::inbox::Record;
use crate::store::inbox::shared::pauses::PauseOrder;

/// A message as its row tells it.
#[derive(Clone, Debug)]
pub struct SharedRow {
    /// What is known here. PENDING: it has not ended, and waits for no person.
    pub record: Record,
    /// Which agent has it. None: it still waits for one.
    pub agent: Option<String>,
}

/// An agent that shares the outbox.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct SharingAgent {
    /// Its id.
    pub id: String,
    /// Whether it is the one that asks.
    pub is_this: bool,
    /// Its program's version.
    pub version: String,
    /// When it was last seen, by the server's clock, UTC milliseconds. None: its messages were given to another agent.
    pub seen_at_ms: Option<i64>,
    /// So many messages are with it, and not finished or in ERROR.
    pub holds: i64,
    /// Since when the oldest of them, UTC milliseconds.
    pub since_ms: Option<i64>,
}

/// Where to search.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Among {
    /// All that this agent does not have, newest first.
    All,
    /// What no agent has, newest first.
    Waiting,
    /// The same, oldest first.
    WaitingInLine,
}

/// One page of a search.
#[derive(Clone, Copy)]
#[cfg_attr(not(feature = "postgres"), allow(dead_code))]
pub(crate) struct SearchPage {
    pub(crate) among: Among,
    /// Only rows with a lower id.
    pub(crate) before: i64,
    pub(crate) limit: u32,
}

/// What was given to another agent.
pub enum Reassigned {
    /// So it was done.
    Done {
        /// So many may have been sent, and become ERROR.
        doubtful: u64,
        /// So many were never claimed, as far as the server remembers. They become HELD.
        held: u64,
        /// So many go out.
        free: u64,
    },
    /// The agent was seen so many seconds ago, and it has to be so many.
    TooEarly(i64, i64),
}

/// What an import has found.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct ImportCounts {
    pub(crate) total: u64,
    pub(crate) added: u64,
    /// Events that the application had already inserted again, and that no agent had claimed yet.
    pub(crate) held: u64,
    /// The same, but claimed: the import came too late for them.
    pub(crate) claimed: u64,
}

/// An entry of the shared log of opt-outs.
pub(crate) struct OptOutChange {
    pub(crate) position: i64,
    pub(crate) recipient: String,
    pub(crate) scope: OptOut,
    pub(crate) note: Option<String>,
    pub(crate) is_removal: bool,
    pub(crate) at_ms: i64,
}

pub(crate) struct PauseOrders {
    pub(crate) orders: Vec<PauseOrder>,
    /// Whether the agent that asks has not confirmed all of them.
    pub(crate) need_confirmation: bool,
    /// How far this server's clock is ahead of the database's.
    pub(crate) clock_offset_ms: i64,
}

/// The state of the log through which agents pass on delivery reports.
pub(crate) struct ReportLog {
    /// Changes whenever the database may have lost commits.
    pub(crate) epoch: String,
    /// The position of the last report.
    pub(crate) end: i64,
    /// False after a failover, until every agent has reconciled.
    pub(crate) is_complete: bool,
}
