//! Reads a row of `onceward.outbox`.

use std::sync::LazyLock;

use tokio_postgres::Row as SqlRow;

use super::encoding::{Bytes, as_bytes};
use crate::ingest::row::{Key, ParsedRow, RawRow};
use crate::ingest::validate::FieldError;
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::damage::carry_over;
use crate::model::reason::{Holds, Reason, ReasonCode};
use crate::store::inbox::InitialStatus;
use crate::store::outbox::{Place, Row};

/// The texts that make a message invalid if they are not UTF-8.
const TEXTS: [&str; 7] = [
    "kind",
    "recipient",
    "payload",
    "class",
    "destination",
    "ordering_key",
    "traceparent",
];

/// The select list that [`read`] needs.
pub(super) static MESSAGE: LazyLock<String> = LazyLock::new(|| {
    let texts = as_bytes(&[&TEXTS[..], &["dedup_key", "reason"]].concat());
    format!("id, message_id, priority, not_before_ms, expires_at_ms, created_at_ms, {texts}")
});

/// A text that was selected as bytes.
pub(super) fn text(row: &SqlRow, column: &str) -> Result<Option<String>, tokio_postgres::Error> {
    let bytes: Option<Bytes<'_>> = row.try_get(column)?;
    Ok(bytes.map(|bytes| bytes.lossy()))
}

/// Reads a row. An invalid value makes the message PARKED. A column of the wrong type is an error,
/// because it affects all rows.
pub(super) fn read(row: &SqlRow) -> Result<Row, tokio_postgres::Error> {
    let key: Bytes<'_> = row.try_get("dedup_key")?;
    let is_unreadable = |column: &&str| {
        row.try_get(*column)
            .is_ok_and(|bytes: Bytes<'_>| !bytes.is_utf8())
    };
    let unreadable = TEXTS.into_iter().find(is_unreadable);

    let raw = RawRow {
        message_id: MessageId::new(row.try_get::<_, &str>("message_id")?),
        dedup_key: if key.is_utf8() {
            Key::Text(key.key())
        } else {
            Key::Encoded(key.key())
        },
        priority: row.try_get::<_, Option<i32>>("priority")?.map(i64::from),
        kind: text(row, "kind")?,
        recipient: text(row, "recipient")?,
        payload: text(row, "payload")?,
        class: text(row, "class")?,
        destination: text(row, "destination")?,
        ordering_key: text(row, "ordering_key")?,
        traceparent: text(row, "traceparent")?,
        not_before_ms: row.try_get("not_before_ms")?,
        expires_at_ms: row.try_get("expires_at_ms")?,
        created_at_ms: row.try_get("created_at_ms")?,
        unreadable: unreadable.map(|column| FieldError::new(column, "is not readable text")),
    };
    let ParsedRow { message, damage } = raw.parse();

    Ok(Row {
        place: Place::Outbox(row.try_get("id")?),
        message,
        initial: initial_status(text(row, "reason")?, damage),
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
