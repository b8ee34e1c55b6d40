//! Status changes to write back. Each has a *change number*, and an outbox stores the last one it
//! has applied as its cursor. The relay reads the changes after the cursor, so none is lost and a
//! restored outbox catches up.

use rusqlite::{Connection, OptionalExtension, Row, params};

use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::markers;
use crate::model::reports::Delivery;
use crate::store::db::{ColumnNames, from_row};

/// The reason to write back to the outbox row. PENDING and SENDING messages have none.
pub(crate) fn reason_in_outbox<'a>(
    status: Status,
    delivery: Option<&str>,
    reason: Option<&'a str>,
) -> Option<&'a str> {
    match (status, delivery.and_then(Delivery::parse)) {
        (Status::Pending | Status::Sending, _) => None,
        (_, Some(Delivery::Undelivered)) if reason == Some(markers::NO_FALLBACK_REPORT) => reason,
        (Status::Sent, Some(Delivery::Undelivered)) => Some(markers::UNDELIVERED),
        _ => reason,
    }
}

/// A status change to write back.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StatusChange {
    /// The number of the change.
    pub change: i64,
    /// The message's key.
    pub dedup_key: String,
    /// The id in the inbox, which may differ from the outbox row's.
    pub message_id: MessageId,
    /// The current status.
    pub status: Status,
    /// The result of `reason_in_outbox`.
    pub reason: Option<String>,
    /// The time of the change, UTC milliseconds.
    pub at_ms: i64,
    /// Once the message is wiped: the fingerprint that replaces its recipient and payload.
    pub fingerprint: Option<String>,
}

pub(in crate::store::inbox) const SELECT: &str = "SELECT change, dedup_key, message_id, status, reason, updated_at_ms AS at_ms, fingerprint, delivery FROM inbox";
static COLUMNS: ColumnNames = ColumnNames::new();

/// A source's changes after `change`, oldest first.
pub fn changes_after(
    inbox: &Connection,
    source: &str,
    change: i64,
    limit: u32,
) -> rusqlite::Result<Vec<StatusChange>> {
    inbox
        .prepare_cached(&format!(
            "{SELECT} WHERE source = ?1 AND change > ?2 ORDER BY change LIMIT ?3"
        ))?
        .query_map(params![source, change, limit], read)?
        .collect()
}

/// The latest change of each message in `ids`, if its number is at most `change`. The relay needs
/// this after ingesting a duplicate: the new outbox row must get the existing message's status,
/// although the outbox's cursor has already passed that change.
pub(crate) fn last_changes_of(
    inbox: &Connection,
    change: i64,
    ids: &[&MessageId],
) -> rusqlite::Result<Vec<StatusChange>> {
    let mut statement =
        inbox.prepare_cached(&format!("{SELECT} WHERE message_id = ?1 AND change <= ?2"))?;
    let mut known = Vec::new();
    for id in ids {
        known.extend(statement.query_row(params![id, change], read).optional()?);
    }
    Ok(known)
}

fn read(row: &Row<'_>) -> rusqlite::Result<StatusChange> {
    let row = COLUMNS.apply_to(row);
    let delivery: Option<String> = row.lossy("delivery")?;
    let reason: Option<String> = row.lossy("reason")?;
    let status = row.lossy("status")?;
    let reason =
        reason_in_outbox(status, delivery.as_deref(), reason.as_deref()).map(str::to_owned);

    from_row!(row => StatusChange { change, dedup_key, message_id, status, reason: reason, at_ms, fingerprint })
}
