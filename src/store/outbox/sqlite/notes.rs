//! What `adopt` needs to know about an outbox's messages, beyond their rows. It is in
//! `outbox_meta`, which every format has.
//!
//! - `revision:KEY` is the [`Revision`] of a row that the agent has changed.
//! - `correction:ID` is a key conflict that has left `outbox_conflict`, until its message ends.

use rusqlite::{OptionalExtension, Result, params};
use serde::{Deserialize, Serialize};

use super::{MESSAGE, OutboxFile, read};
use crate::model::message::{Class, DestinationName, Message, MessageId};
use crate::model::revision::Revision;
use crate::store::db::Lossy;
use crate::store::inbox::InitialStatus;
use crate::store::outbox::Place;

pub(super) fn revision(file: &OutboxFile, key: &str) -> Result<Option<Revision>> {
    file.prepare_cached("SELECT value FROM outbox_meta WHERE key = 'revision:' || ?1")?
        .query_row([key], |row| row.get(0))
        .optional()
}

pub(super) fn set_revision(
    file: &OutboxFile,
    key: &str,
    message_id: &str,
    revision: &Revision,
) -> Result<()> {
    file.prepare_cached(
        "INSERT OR REPLACE INTO outbox_meta (key, value) SELECT 'revision:' || ?1, ?3 FROM outbox WHERE dedup_key = ?1 AND message_id = ?2",
    )?
    .execute(params![key, message_id, revision])
    .map(drop)
}

/// Deletes some revisions of rows that can no longer change, and returns whether there were any.
pub(super) fn delete_old_revisions(file: &OutboxFile) -> Result<bool> {
    const OLD: &str = "
        SELECT key FROM outbox_meta AS note WHERE key > 'revision:' AND key < 'revision;' AND NOT EXISTS (
          SELECT 1 FROM outbox WHERE dedup_key = substr(note.key, 10)
             AND (status IN ('PENDING', 'PUBLISHING', 'PUBLISHED') OR reason GLOB 'ROW_REMOVED:*' AND recipient <> '')) LIMIT 500";
    // Reading first avoids taking the write lock for nothing.
    Ok(file.prepare(OLD)?.exists([])?
        && file.execute(&format!("DELETE FROM outbox_meta WHERE key IN ({OLD})"), [])? > 0)
}

/// The columns of a conflict, as the agent has read them.
#[derive(Serialize, Deserialize)]
struct Stored {
    dedup_key: String,
    kind: String,
    class: String,
    destination: String,
    recipient: String,
    payload: String,
    ordering_key: Option<String>,
    priority: u8,
    not_before_ms: i64,
    expires_at_ms: Option<i64>,
    created_at_ms: i64,
    traceparent: Option<String>,
    problem: Option<String>,
}

pub(super) struct Correction {
    pub(super) message: Message,
    /// The reason that names its invalid column, if it has one.
    pub(super) problem: Option<String>,
}

/// Keeps a row of `outbox_conflict` that the inbox has as `message_id`, unless that is the message
/// of a row in `outbox`.
pub(super) fn keep_correction(
    file: &OutboxFile,
    conflict: i64,
    message_id: &MessageId,
) -> Result<()> {
    let found = file
        .prepare_cached(&format!(
            "SELECT NULL AS message_id, {MESSAGE} FROM outbox_conflict AS conflict WHERE id = ?1 AND recipient IS NOT ''
                AND NOT EXISTS (SELECT 1 FROM outbox WHERE dedup_key = conflict.dedup_key AND message_id = ?2)"
        ))?
        .query_row(params![conflict, message_id], |row| read(row, Place::Conflict(conflict)))
        .optional()?;
    let Some(row) = found else { return Ok(()) };
    let Message {
        dedup_key,
        kind,
        class,
        destination,
        recipient,
        payload,
        ordering_key,
        priority,
        not_before_ms,
        expires_at_ms,
        created_at_ms,
        traceparent,
        ..
    } = row.message;
    let class = class.as_str().to_owned();
    let destination = destination.to_string();
    let problem = row
        .initial
        .as_ref()
        .and_then(InitialStatus::reason)
        .map(str::to_owned);
    let stored = Stored {
        dedup_key,
        kind,
        class,
        destination,
        recipient,
        payload,
        ordering_key,
        priority,
        not_before_ms,
        expires_at_ms,
        created_at_ms,
        traceparent,
        problem,
    };
    file.prepare_cached(
        "INSERT OR REPLACE INTO outbox_meta (key, value) VALUES ('correction:' || ?1, ?2)",
    )?
    .execute(params![message_id, serde_json::json!(stored).to_string()])
    .map(drop)
}

pub(super) fn reschedule_correction(
    file: &OutboxFile,
    message_id: &str,
    not_before_ms: i64,
) -> Result<()> {
    file.prepare_cached(
        "UPDATE outbox_meta SET value = json_set(value, '$.not_before_ms', ?2) WHERE key = 'correction:' || ?1 AND json_valid(value)",
    )?
    .execute(params![message_id, not_before_ms])
    .map(drop)
}

pub(super) fn delete_correction(file: &OutboxFile, message_id: &MessageId) -> Result<()> {
    file.prepare_cached("DELETE FROM outbox_meta WHERE key = 'correction:' || ?1")?
        .execute([message_id])
        .map(drop)
}

pub(super) fn rename_correction(file: &OutboxFile, from: &MessageId, to: &MessageId) -> Result<()> {
    file.prepare_cached(
        "UPDATE OR REPLACE outbox_meta SET key = 'correction:' || ?2 WHERE key = 'correction:' || ?1",
    )?
    .execute([from, to])
    .map(drop)
}

/// The oldest comes first. One that somebody has garbled is left out.
pub(super) fn corrections(file: &OutboxFile) -> Result<Vec<Correction>> {
    let stored: Vec<(String, String)> = file
        .prepare("SELECT substr(key, 12), value FROM outbox_meta WHERE key > 'correction:' AND key < 'correction;'")?
        .query_map([], |row| Ok((row.lossy(0)?, row.lossy(1)?)))?
        .collect::<Result<_>>()?;
    let parse = |(id, json): (String, String)| {
        let Stored {
            dedup_key,
            kind,
            class,
            destination,
            recipient,
            payload,
            ordering_key,
            priority,
            not_before_ms,
            expires_at_ms,
            created_at_ms,
            traceparent,
            problem,
        } = serde_json::from_str(&json).ok()?;
        let message_id = MessageId::new(id);
        let class = Class::parse(&class)?;
        let destination = DestinationName::new(destination);
        let message = Message {
            message_id,
            dedup_key,
            kind,
            class,
            destination,
            recipient,
            payload,
            ordering_key,
            priority,
            not_before_ms,
            expires_at_ms,
            created_at_ms,
            traceparent,
        };
        Some(Correction { message, problem })
    };
    let mut all = Vec::from_iter(stored.into_iter().filter_map(parse));
    all.sort_by_key(|correction| correction.message.created_at_ms);
    Ok(all)
}
