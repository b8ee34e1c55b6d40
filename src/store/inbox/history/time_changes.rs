//! The earlier send times of a message.

use rusqlite::{Connection, Result};
use serde::{Deserialize, Serialize};

use crate::store::inbox::Fact;

/// A change of a message's send time.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct TimeChange {
    /// The time of its entry in the audit log.
    pub(crate) at_ms: i64,
    pub(crate) from_ms: i64,
    pub(crate) to_ms: i64,
}

/// The changes of one message's send time, oldest first. Releases before 0.16.0 have kept none.
pub(crate) fn time_changes(inbox: &Connection, message_id: &str) -> Result<Vec<TimeChange>> {
    let values = Fact::Rescheduled.values(inbox, message_id)?;
    let changes = values.iter().map(|value| serde_json::from_str(value));
    Ok(changes.flatten().collect())
}
