//! Stores what `adopt` needs to know about an outbox's messages, beyond their rows, in case the
//! inbox is lost. The notes are in `outbox_meta`, which every format has.
//!
//! - `revision:KEY` is the [`Revision`] of a row that the agent has changed. No clock orders two
//!   copies of a message, so `adopt` compares their revisions.
//! - `correction:ID` is a key conflict that has left `outbox_conflict`, until its message ends.
//! - `repeated:KEY` says that the key's first row may not be its latest, so the trigger must pass every
//!   repeat on.

use rusqlite::{OptionalExtension, Result, params};
use serde::{Deserialize, Serialize};

use super::{MESSAGE, OutboxFile, read};
use crate::model::message::{Class, DestinationName, Message, MessageId};
use crate::model::revision::Revision;
use crate::store::db::Lossy;
use crate::store::inbox::InitialStatus;
use crate::store::outbox::{Place, Row};

/// The revision of the row with this key. `None` if none is stored.
pub(super) fn revision(file: &OutboxFile, key: &str) -> Result<Option<Revision>> {
    file.prepare_cached("SELECT value FROM outbox_meta WHERE key = 'revision:' || ?1")?
        .query_row([key], |row| row.get(0))
        .optional()
}

/// Stores a revision, if the row with this key belongs to that message.
pub(super) fn set_revision(
    file: &OutboxFile,
    key: &str,
    message_id: &str,
    revision: &Revision,
) -> Result<()> {
    const SET: &str = "INSERT OR REPLACE INTO outbox_meta (key, value) SELECT 'revision:' || ?1, ?3 FROM outbox WHERE dedup_key = ?1 AND message_id = ?2";

    let mut set = file.prepare_cached(SET)?;
    set.execute(params![key, message_id, revision])?;
    Ok(())
}

/// Notes the key of a row that is about to leave `outbox_conflict`.
pub(super) fn note_repeated(file: &OutboxFile, conflict: i64) -> Result<()> {
    const NOTE: &str = "INSERT OR IGNORE INTO outbox_meta (key, value) SELECT 'repeated:' || dedup_key, 1 FROM outbox_conflict WHERE id = ?1";

    file.prepare_cached(NOTE)?.execute([conflict]).map(drop)
}

/// Deletes some revisions of rows that can no longer change, and some notes of repeats whose first row is
/// gone. Returns whether there were any.
pub(super) fn delete_old_notes(file: &OutboxFile) -> Result<bool> {
    const OLD: &str = "
        SELECT key FROM outbox_meta AS note WHERE key > 'revision:' AND key < 'revision;' AND NOT EXISTS (
          SELECT 1 FROM outbox WHERE dedup_key = substr(note.key, 10)
             AND (status IN ('PENDING', 'PUBLISHING', 'PUBLISHED') OR reason GLOB 'ROW_REMOVED:*' AND recipient <> ''))
        UNION ALL
        SELECT key FROM outbox_meta AS note WHERE key > 'repeated:' AND key < 'repeated;' AND NOT EXISTS (
          SELECT 1 FROM outbox WHERE dedup_key = substr(note.key, 10)) LIMIT 500";

    // Reading first avoids taking the write lock for nothing.
    if !file.prepare(OLD)?.exists([])? {
        return Ok(false);
    }

    let deleted = file.execute(&format!("DELETE FROM outbox_meta WHERE key IN ({OLD})"), [])?;
    Ok(deleted > 0)
}

/// The JSON form of a correction: the columns of a conflict, as the agent has read them.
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

impl Stored {
    fn of(row: Row) -> Self {
        let problem = row.initial.as_ref().and_then(InitialStatus::reason);
        let message = row.message;

        Self {
            dedup_key: message.dedup_key,
            kind: message.kind,
            class: message.class.as_str().to_owned(),
            destination: message.destination.to_string(),
            recipient: message.recipient,
            payload: message.payload,
            ordering_key: message.ordering_key,
            priority: message.priority,
            not_before_ms: message.not_before_ms,
            expires_at_ms: message.expires_at_ms,
            created_at_ms: message.created_at_ms,
            traceparent: message.traceparent,
            problem: problem.map(str::to_owned),
        }
    }

    /// The correction with this id. `None` if the class is invalid.
    fn into_correction(self, message_id: MessageId) -> Option<Correction> {
        let message = Message {
            message_id,
            dedup_key: self.dedup_key,
            kind: self.kind,
            class: Class::parse(&self.class)?,
            destination: DestinationName::new(self.destination),
            recipient: self.recipient,
            payload: self.payload,
            ordering_key: self.ordering_key,
            priority: self.priority,
            not_before_ms: self.not_before_ms,
            expires_at_ms: self.expires_at_ms,
            created_at_ms: self.created_at_ms,
            traceparent: self.traceparent,
        };

        Some(Correction {
            message,
            problem: self.problem,
        })
    }
}

/// A key conflict that was ingested, and whose message has not ended.
pub(super) struct Correction {
    pub(super) message: Message,
    /// The reason that names its invalid column, if it has one.
    pub(super) problem: Option<String>,
}

/// Saves a row of `outbox_conflict` that the inbox has as `message_id`. Does nothing if the row is
/// wiped, if it repeats a saved one, or if that message belongs to a row in `outbox`.
pub(super) fn keep_correction(
    file: &OutboxFile,
    conflict: i64,
    message_id: &MessageId,
) -> Result<()> {
    let select = format!(
        "SELECT NULL AS message_id, {MESSAGE} FROM outbox_conflict AS conflict WHERE id = ?1 AND recipient IS NOT ''
                AND NOT EXISTS (SELECT 1 FROM outbox WHERE dedup_key = conflict.dedup_key AND message_id = ?2)"
    );
    let found = file
        .prepare_cached(&select)?
        .query_row(params![conflict, message_id], |row| {
            read(row, Place::Conflict(conflict))
        })
        .optional()?;
    let Some(row) = found else { return Ok(()) };

    let json = serde_json::json!(Stored::of(row)).to_string();
    let mut insert = file.prepare_cached(
        "INSERT OR IGNORE INTO outbox_meta (key, value) VALUES ('correction:' || ?1, ?2)",
    )?;
    insert.execute(params![message_id, json])?;
    Ok(())
}

pub(super) fn reschedule_correction(
    file: &OutboxFile,
    message_id: &str,
    not_before_ms: i64,
) -> Result<()> {
    const UPDATE: &str = "UPDATE outbox_meta SET value = json_set(value, '$.not_before_ms', ?2) WHERE key = 'correction:' || ?1 AND json_valid(value)";

    let mut update = file.prepare_cached(UPDATE)?;
    update.execute(params![message_id, not_before_ms])?;
    Ok(())
}

pub(super) fn delete_correction(file: &OutboxFile, message_id: &MessageId) -> Result<()> {
    file.prepare_cached("DELETE FROM outbox_meta WHERE key = 'correction:' || ?1")?
        .execute([message_id])?;
    Ok(())
}

pub(super) fn rename_correction(file: &OutboxFile, from: &MessageId, to: &MessageId) -> Result<()> {
    const RENAME: &str = "UPDATE OR REPLACE outbox_meta SET key = 'correction:' || ?2 WHERE key = 'correction:' || ?1";

    file.prepare_cached(RENAME)?.execute([from, to])?;
    Ok(())
}

/// All corrections, oldest first. One that cannot be parsed is left out.
pub(super) fn corrections(file: &OutboxFile) -> Result<Vec<Correction>> {
    const SELECT: &str = "SELECT substr(key, 12), value FROM outbox_meta WHERE key > 'correction:' AND key < 'correction;'";

    let stored: Vec<(String, String)> = file
        .prepare(SELECT)?
        .query_map([], |row| Ok((row.lossy(0)?, row.lossy(1)?)))?
        .collect::<Result<_>>()?;

    let parse = |(id, json): (String, String)| {
        let stored: Stored = serde_json::from_str(&json).ok()?;
        stored.into_correction(MessageId::new(id))
    };
    let mut all = Vec::from_iter(stored.into_iter().filter_map(parse));
    all.sort_by_key(|correction| correction.message.created_at_ms);
    Ok(all)
}
