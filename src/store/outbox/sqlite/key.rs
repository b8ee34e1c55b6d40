//! Handles keys that are not UTF-8 text, such as CP949 bytes from an old application. The inbox
//! stores them in a reversible text form, so that the same bytes always identify the same event,
//! and the relay can find the outbox row to write its status back.

use rusqlite::types::{ToSqlOutput, ValueRef};

use super::OutboxFile;
use crate::model::message::MessageId;
use crate::store::inbox::BINARY_KEY_PREFIX;

/// A `dedup_key` as the inbox stores it; `None` if the value is neither text nor bytes.
pub(in crate::store::outbox) fn read(value: ValueRef<'_>) -> Option<String> {
    match value.as_str() {
        Ok(text) => Some(text.to_owned()),
        Err(_) => value
            .as_bytes()
            .ok()
            .map(|bytes| format!("{BINARY_KEY_PREFIX}{}", hex::encode(bytes))),
    }
}

pub(super) fn original_bytes(key: &str) -> Option<Vec<u8>> {
    let digits = key.strip_prefix(BINARY_KEY_PREFIX)?.split('#').next()?;
    (0..digits.len())
        .step_by(2)
        .map(|at| u8::from_str_radix(digits.get(at..at + 2)?, 16).ok())
        .collect()
}

/// Whether this inbox key is certain to equal the outbox row's key: it is not encoded, and has no
/// `#` suffix.
pub(super) fn is_verbatim(key: &str) -> bool {
    !key.contains('#') && !key.starts_with(BINARY_KEY_PREFIX)
}

/// The ids of the ingested outbox rows of a message.
pub(super) fn rows_of(
    outbox: &OutboxFile,
    key: &str,
    message_id: &MessageId,
) -> rusqlite::Result<Vec<i64>> {
    // The inbox stores a key conflict as KEY#FINGERPRINT.
    let without_fingerprint = key.rsplit_once('#').map(|(key, _)| key);
    let bytes = original_bytes(key);
    let as_text = bytes
        .as_deref()
        .map(|bytes| ToSqlOutput::Borrowed(ValueRef::Text(bytes)));
    outbox
        .prepare_cached(
            "SELECT id FROM outbox WHERE dedup_key IN (?1, ?2, ?3, ?4) AND message_id = ?5 AND status <> 'PENDING' AND status <> 'PUBLISHING'",
        )?
        .query_map((key, without_fingerprint, as_text, &bytes, message_id), |row| row.get(0))?
        .collect()
}
