//! Changes of status that an outbox should hear of. Each has a number, and the relay asks for those after the last number in
//! its outbox. So none is lost, and an old copy of an outbox hears of everything again.

use rusqlite::{Connection, Row, params};

use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::legacy;
use crate::store::db::{Lossy, NamedRow, from_row};

/// The reason in the row of a message that the vendor has accepted, and could not deliver.
pub const UNDELIVERED: &str = legacy::UNDELIVERED;

/// What the producer's row says beside the status. While the message is on its way, only one that waits for a person has a reason.
pub fn reason_in_outbox<'a>(
    status: Status,
    delivery: Option<&str>,
    reason: Option<&'a str>,
) -> Option<&'a str> {
    match (status, delivery) {
        (Status::Pending | Status::Sending, _) => None,
        (Status::Sent, Some("UNDELIVERED")) => Some(UNDELIVERED),
        _ => reason,
    }
}

/// A changed status.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StatusChange {
    /// The number of the change.
    pub change: i64,
    /// Whose.
    pub dedup_key: String,
    /// Its message, which may not be the one that the outbox has.
    pub message_id: MessageId,
    /// Its status now.
    pub status: Status,
    /// Why, as [`reason_in_outbox`] says it.
    pub reason: Option<String>,
    /// Since when, UTC milliseconds.
    pub at_ms: i64,
    /// Its recipient and payload are wiped, and this stands for them.
    pub fingerprint: Option<String>,
}

const SELECT: &str = "SELECT change, dedup_key, message_id, status, reason, updated_at_ms AS at_ms, fingerprint, delivery FROM inbox";

/// The number of the last change.
pub fn last_change(inbox: &Connection) -> rusqlite::Result<i64> {
    inbox.prepare_cached("SELECT change FROM turn")?.query_row([], |row| row.lossy(0))
}

/// The next changes after that number, oldest first.
pub fn changes_after(
    inbox: &Connection,
    source: &str,
    change: i64,
    most: u32,
) -> rusqlite::Result<Vec<StatusChange>> {
    inbox
        .prepare_cached(&format!("{SELECT} WHERE source = ?1 AND change > ?2 ORDER BY change LIMIT ?3"))?
        .query_map(params![source, change, most], read)?
        .collect()
}

/// The last changes of these messages, which an outbox has just handed over, up to that number. The agent knew them before,
/// and the new rows have not heard of those changes.
pub fn last_changes_of(
    inbox: &Connection,
    change: i64,
    ids: &[&MessageId],
) -> rusqlite::Result<Vec<StatusChange>> {
    let mut statement = inbox.prepare_cached(&format!("{SELECT} WHERE message_id = ?1 AND change <= ?2"))?;
    let mut known = Vec::new();
    for id in ids {
        known.extend(statement.query_map(params![id, change], read)?.next().transpose()?);
    }
    Ok(known)
}

fn read(row: &Row<'_>) -> rusqlite::Result<StatusChange> {
    let row = NamedRow::new(row)?;
    let (delivery, reason): (Option<String>, Option<String>) = (row.lossy("delivery")?, row.lossy("reason")?);
    let reason =
        reason_in_outbox(row.lossy("status")?, delivery.as_deref(), reason.as_deref()).map(str::to_owned);
    from_row!(row => StatusChange { change, dedup_key, message_id, status, reason: reason, at_ms, fingerprint })
}
