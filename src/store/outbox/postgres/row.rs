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

    Ok(Row {
        place: Place::Outbox(row.try_get("id")?),
        message,
        initial: initial_status(row.try_get("reason")?, damage),
    })
}

/// The status that a row's `reason` and its invalid value dictate, if any.
fn initial_status(reason: Option<String>, damage: Option<String>) -> Option<InitialStatus> {
    let has_hold = |reason: &str| {
        Holds::parse(Some(reason))
            .iter()
            .any(|hold| hold.code.is_hold())
    };
    match reason {
        Some(reason) if Reason::parse(&reason).code == ReasonCode::Reassigned => {
            let reason = carry_over(&reason, damage.as_deref());
            Some(InitialStatus::Ended(Status::Error, Some(reason)))
        }
        Some(reason) if has_hold(&reason) => {
            Some(InitialStatus::Hold(carry_over(&reason, damage.as_deref())))
        }
        // Any other reason means that the message was PARKED at the agent that handed it back.
        reason => damage.or(reason).map(InitialStatus::Park),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_with_a_reason_or_an_invalid_value_is_never_queued() {
        let status = |reason: Option<&str>, damage: Option<&str>| {
            initial_status(reason.map(str::to_owned), damage.map(str::to_owned))
        };
        let [reassigned, held, parked] = ["REASSIGNED: lost", "HOLD: wait", "DAMAGED: kind"];

        let unknown = InitialStatus::Ended(Status::Error, Some(reassigned.into()));
        assert_eq!(status(Some(reassigned), None), Some(unknown));
        assert_eq!(
            status(Some(held), None),
            Some(InitialStatus::Hold(held.into()))
        );
        for found in [status(Some(parked), None), status(None, Some(parked))] {
            assert_eq!(found, Some(InitialStatus::Park(parked.into())));
        }
        assert_eq!(status(None, None), None);
    }
}
