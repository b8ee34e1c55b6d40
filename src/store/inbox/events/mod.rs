//! The event feed. Triggers on `inbox` append to the table `event` in the transaction that changes
//! a message, and this module reads it.
//!
//! # Invariants
//!
//! - **Every result has an event.** The triggers copy the row into `event` when a statement sets
//!   `inbox.change` together with a new status or delivery. A test in `tests.rs` finds statements
//!   that omit `change`.
//! - **An event is a snapshot of the row,** so write the vendor's code and reference before the
//!   status.

mod cursor;
mod progress;
mod retention;
#[cfg(test)]
mod tests;

use jiff::Timestamp;
use rusqlite::{Connection, Row, params};
use serde::{Deserialize, Serialize};

pub(crate) use self::cursor::{Cursor, Feed, InvalidCursor, Position};
pub(crate) use self::progress::EventWebhookStatus;
pub(crate) use self::progress::{Gap, Progress};
pub(crate) use self::retention::EventRetention;
use crate::model::reason::{self, ReasonCode};
use crate::store::db::{Lossy, NamedRow, from_row};

/// An event in the payload format of Standard Webhooks.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct ResultEvent {
    pub(crate) id: String,
    #[serde(rename = "type")]
    pub(crate) event_type: EventType,
    /// When the change happened, in RFC 3339 format and UTC.
    pub(crate) timestamp: String,
    pub(crate) data: Snapshot,
}

/// What has changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) enum EventType {
    #[serde(rename = "message.status")]
    Status,
    #[serde(rename = "message.delivery")]
    Delivery,
}

/// A message as it was right after the change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "EventData")]
pub(crate) struct Snapshot {
    pub(crate) message_id: String,
    pub(crate) source: String,
    pub(crate) dedup_key: String,
    pub(crate) kind: String,
    pub(crate) destination: String,
    pub(crate) status: String,
    pub(crate) delivery: Option<String>,
    /// Only the code, because a reason's detail can quote an operator's note.
    pub(crate) reason_code: Option<ReasonCode>,
    pub(crate) vendor_code: Option<String>,
    pub(crate) vendor_ref: Option<String>,
    pub(crate) traceparent: Option<String>,
}

pub(crate) struct Entry {
    pub(crate) position: Position,
    pub(crate) event: ResultEvent,
}

/// The next retained events after the sequence number `seq`, oldest first.
pub(crate) fn after(inbox: &Connection, seq: i64, limit: u32) -> rusqlite::Result<Vec<Entry>> {
    inbox
        .prepare_cached(
            "SELECT * FROM event WHERE seq > max(?1, (SELECT min(seq) FROM event)) ORDER BY seq LIMIT ?2",
        )?
        .query_map(params![seq, limit], entry)?
        .collect()
}

fn entry(row: &Row<'_>) -> rusqlite::Result<Entry> {
    let position = Position::read(row)?;
    let time = Timestamp::from_millisecond(row.lossy("at_ms")?).unwrap_or_default();
    let event_type = if row.lossy("is_delivery")? {
        EventType::Delivery
    } else {
        EventType::Status
    };

    let event = ResultEvent {
        id: position.event_id(),
        event_type,
        timestamp: format!("{time:.3}"),
        data: snapshot(&NamedRow::new(row)?)?,
    };
    Ok(Entry { position, event })
}

fn snapshot(row: &NamedRow<'_>) -> rusqlite::Result<Snapshot> {
    let code = reason::code(row.lossy::<Option<String>>("reason_code")?.as_deref());
    from_row!(row => Snapshot {
        message_id, source, dedup_key, kind, destination, status, delivery, reason_code: code, vendor_code, vendor_ref, traceparent
    })
}
