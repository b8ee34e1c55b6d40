//! Handles keys that are not UTF-8 text, such as CP949 bytes from an old application. The inbox
//! stores them in a reversible text form, so that the same bytes always identify the same event,
//! and the relay can find the outbox row to write its status back.

use rusqlite::types::ValueRef;

use super::OutboxFile;
use crate::model::message::MessageId;
use crate::store::inbox::BINARY_KEY_PREFIX;

const SELECT_INGESTED: &str = "SELECT id FROM outbox WHERE dedup_key IN (?1, ?2, ?3, ?4) AND message_id = ?5 AND status <> 'PENDING' AND status <> 'PUBLISHING'";

/// A `dedup_key` as the inbox stores it; `None` if the value is neither text nor bytes.
pub(in crate::store::outbox) fn read(value: ValueRef<'_>) -> Option<String> {
    if let Ok(text) = value.as_str() {
        return Some(text.to_owned());
    }

    let bytes = value.as_bytes().ok()?;
    Some(format!("{BINARY_KEY_PREFIX}{}", hex::encode(bytes)))
}

/// The bytes that [`read`] has encoded in an inbox key. `None` if the key is plain text.
pub(super) fn original_bytes(key: &str) -> Option<Vec<u8>> {
    let digits = key.strip_prefix(BINARY_KEY_PREFIX)?.split('#').next()?;
    hex::decode(digits).ok()
}

/// Binds bytes as TEXT. An application may have stored them as TEXT or as a BLOB, which SQLite
/// never treats as equal.
pub(super) fn as_text(bytes: &[u8]) -> ValueRef<'_> {
    ValueRef::Text(bytes)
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
    let text = bytes.as_deref().map(as_text);
    let values = (key, without_fingerprint, text, &bytes, message_id);

    outbox
        .prepare_cached(SELECT_INGESTED)?
        .query_map(values, |row| row.get(0))?
        .collect()
}
