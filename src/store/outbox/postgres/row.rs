//! Reads a row of `onceward.outbox`.

use tokio_postgres::Row as SqlRow;

use crate::ingest::row::{Key, ParsedRow, RawRow};
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::damage::carry_over;
use crate::model::reason::{Holds, Reason, ReasonCode};
use crate::store::inbox::InitialStatus;
use crate::store::outbox::{Place, Row};

/// The columns that [`read`] needs.
pub(super) const MESSAGE: &str = "id, message_id, dedup_key, kind, recipient, payload, class, destination, priority, not_before_ms, \
                       expires_at_ms, traceparent, created_at_ms, reason, ordering_key";

/// Reads a row. An invalid value makes the message PARKED. A column of the wrong type is an error,
/// because it affects all rows.
pub(super) fn read(row: &SqlRow) -> Result<Row, tokio_postgres::Error> {
    let raw = RawRow {
        message_id: MessageId::new(row.try_get::<_, &str>("message_id")?),
        dedup_key: Key::Text(row.try_get("dedup_key")?),
        priority: row.try_get::<_, Option<i32>>("priority")?.map(i64::from),
        kind: row.try_get("kind")?,
        recipient: row.try_get("recipient")?,
        payload: row.try_get("payload")?,
        class: row.try_get("class")?,
        destination: row.try_get("destination")?,
        ordering_key: row.try_get("ordering_key")?,
        traceparent: row.try_get("traceparent")?,
        not_before_ms: row.try_get("not_before_ms")?,
        expires_at_ms: row.try_get("expires_at_ms")?,
        created_at_ms: row.try_get("created_at_ms")?,
        unreadable: None,
    };
    let ParsedRow { message, damage } = raw.parse();

    let has_hold = |reason: &str| {
        Holds::parse(Some(reason))
            .iter()
            .any(|hold| hold.code.is_hold())
    };
    let initial = match row.try_get::<_, Option<String>>("reason")? {
        Some(reason) if Reason::parse(&reason).code == ReasonCode::Reassigned => {
            let reason = carry_over(&reason, damage.as_deref());
            Some(InitialStatus::Ended(Status::Error, Some(reason)))
        }
        Some(reason) if has_hold(&reason) => {
            Some(InitialStatus::Hold(carry_over(&reason, damage.as_deref())))
        }
        // Any other reason means that the message was PARKED at the agent that handed it back.
        reason => damage.or(reason).map(InitialStatus::Park),
    };

    Ok(Row {
        place: Place::Outbox(row.try_get("id")?),
        message,
        initial,
    })
}
