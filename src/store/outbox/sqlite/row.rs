//! Reads a row of `outbox` or `outbox_conflict`. `src/ingest/` validates its values, without
//! relying on the outbox's triggers.

use std::cell::Cell;

use rusqlite::Row as SqlRow;

use super::key;
use crate::ingest::row::{Key, ParsedRow, RawRow};
use crate::ingest::validate::FieldError;
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::{Holds, damage};
use crate::store::db::{self, Lossy};
use crate::store::inbox::{InitialStatus, new_message_id};
use crate::store::outbox::{Place, Row};

/// The columns of a message, which `outbox` and `outbox_conflict` share.
pub(in crate::store::outbox) const MESSAGE: &str =
    "dedup_key, kind, recipient, payload, class, destination, ordering_key, priority, not_before_ms,
                       expires_at_ms, traceparent, created_at_ms";

/// Reads a message. A value of the wrong type, from corruption or a manual edit, parks the message
/// instead of failing the read.
pub(super) fn read(row: &SqlRow<'_>, place: Place) -> rusqlite::Result<Row> {
    let row = db::NamedRow::new(row)?;

    let unreadable = Cell::new(None);
    let note = |name: &str, problem: &str| unreadable.set(Some(FieldError::new(name, problem)));
    let text = |name: &str| {
        row.get::<Option<String>>(name)
            .inspect_err(|_| note(name, "is not readable text"))
            .ok()?
    };
    let number = |name: &str| {
        row.get::<Option<i64>>(name)
            .inspect_err(|_| note(name, "is not a whole number"))
            .ok()?
    };

    // A row of `outbox_conflict` has no id yet.
    let message_id = text("message_id").map_or_else(new_message_id, MessageId::new);
    let raw_key = row.get_ref("dedup_key")?;
    let key = key::read(raw_key).unwrap_or_else(|| message_id.to_string());
    let dedup_key = if raw_key.as_str().is_ok() {
        Key::Text(key)
    } else {
        Key::Encoded(key)
    };

    let raw = RawRow {
        message_id,
        dedup_key,
        kind: text("kind"),
        recipient: text("recipient"),
        payload: text("payload"),
        class: text("class"),
        destination: text("destination"),
        ordering_key: text("ordering_key"),
        traceparent: text("traceparent"),
        priority: number("priority"),
        not_before_ms: number("not_before_ms"),
        expires_at_ms: number("expires_at_ms"),
        created_at_ms: number("created_at_ms"),
        unreadable: unreadable.take(),
    };

    let ParsedRow { message, damage } = raw.parse();
    Ok(Row {
        place,
        message,
        initial: damage.map(InitialStatus::Park),
    })
}

/// Like [`read`], for a row of `outbox` that was selected with its `id`.
pub(super) fn read_with_id(row: &SqlRow<'_>) -> rusqlite::Result<Row> {
    read(row, Place::Outbox(row.get("id")?))
}

/// Like [`read_with_id`], for a new row of a mirror. Its `reason` has the holds and the fault that were
/// found when it was copied.
pub(super) fn read_copied(row: &SqlRow<'_>) -> rusqlite::Result<Row> {
    let mut copied = read_with_id(row)?;
    let Some(stored) = row.lossy::<Option<String>>("reason")? else {
        return Ok(copied);
    };

    let invalid_column = copied.initial.as_ref().and_then(InitialStatus::reason);
    let holds = damage::carry_over(&stored, invalid_column);
    copied.initial = Some(match Holds::parse(Some(&holds)).status() {
        Status::Held => InitialStatus::Hold(holds),
        _ => InitialStatus::Park(holds),
    });
    Ok(copied)
}
