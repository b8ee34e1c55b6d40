//! Keys that are not UTF-8 text, such as CP949 bytes from an old application. The inbox stores them in a reversible text form, so that
//! the same bytes are always the same event, and the row can be found again for its status.

use std::path::Path;

use rusqlite::Connection;
use rusqlite::types::{ToSqlOutput, ValueRef};

use crate::db::migrate::OUTBOX;
use crate::db::{DbError, Use};
use crate::inbox::BINARY_KEY_PREFIX;
use crate::message::MessageId;
use crate::policy::fingerprint::hex;

/// A `dedup_key` as the inbox stores it; `None` if the value is neither text nor bytes.
pub(super) fn read(value: ValueRef<'_>) -> Option<String> {
    match value.as_str() {
        Ok(text) => Some(text.to_owned()),
        Err(_) => value.as_bytes().ok().map(|bytes| format!("{BINARY_KEY_PREFIX}{}", hex(bytes))),
    }
}

fn original_bytes(key: &str) -> Option<Vec<u8>> {
    let digits = key.strip_prefix(BINARY_KEY_PREFIX)?.split('#').next()?;
    (0..digits.len()).step_by(2).map(|at| u8::from_str_radix(digits.get(at..at + 2)?, 16).ok()).collect()
}

/// The outbox rows that stand for a message and that the agent has taken over.
pub(super) fn rows_of(outbox: &Connection, key: &str, message_id: &MessageId) -> rusqlite::Result<Vec<i64>> {
    // A message that was set aside for its other content is known as KEY#FINGERPRINT.
    let without_fingerprint = key.rsplit_once('#').map(|(key, _)| key);
    let bytes = original_bytes(key);
    let as_text = bytes.as_deref().map(|bytes| ToSqlOutput::Borrowed(ValueRef::Text(bytes)));
    outbox
        .prepare_cached(
            "SELECT id FROM outbox WHERE dedup_key IN (?1, ?2, ?3, ?4) AND message_id = ?5 AND status <> 'PENDING' AND status <> 'PUBLISHING'",
        )?
        .query_map((key, without_fingerprint, as_text, &bytes, message_id), |row| row.get(0))?
        .collect()
}

/// The keys of these messages, as [`read`] returns them. Scans the outbox.
pub(crate) fn of_messages(path: &Path, ids: &[String]) -> Result<Vec<(MessageId, String)>, DbError> {
    let outbox = OUTBOX.open(path, Use::Application)?;
    let keys = || -> rusqlite::Result<_> {
        outbox
            .prepare("SELECT message_id, dedup_key FROM outbox WHERE message_id IN (SELECT value FROM json_each(?1))")?
            .query_map([serde_json::Value::from(ids).to_string()], |row| {
                Ok((row.get("message_id")?, read(row.get_ref("dedup_key")?).unwrap_or_default()))
            })?
            .collect()
    };
    keys().map_err(|error| DbError::new(path, error))
}
