//! Inserts messages into `outbox.db`, as an application would.

use rusqlite::{Connection, Error, OptionalExtension, TransactionBehavior, params};

use super::MESSAGE;
use crate::model::fingerprint;
use crate::model::first::First;
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::store::db::{Lossy, dropped_sync, from_row};

/// The result of inserting a message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Inserted {
    /// The message was inserted with this id.
    New(String),
    /// A duplicate of the message with this id.
    Same(String),
    /// A key conflict with the message that has this id.
    OtherContent(String),
    /// Rejected with a reason, such as `priority must be 0 to 9`.
    Refused(String),
}

/// Inserts messages in a transaction that the caller commits, skipping invalid ones. All others are
/// durable after that commit, including duplicates.
pub(crate) fn put(tx: &Connection, messages: &[Message]) -> rusqlite::Result<Vec<Inserted>> {
    let results = put_all(tx, messages)?;

    // A duplicate writes nothing, but its original may not be synced yet.
    let has_known_key = results
        .iter()
        .any(|inserted| matches!(inserted, Inserted::Same(_) | Inserted::OtherContent(_)));
    if has_known_key {
        force_sync_on_commit(tx)?;
    }
    Ok(results)
}

/// Inserts rows for messages that the inbox has already, under their ids. The relay then writes
/// their results back.
pub(crate) fn put_ingested(outbox: &mut Connection, messages: &[Message]) -> rusqlite::Result<()> {
    let tx = outbox.transaction_with_behavior(TransactionBehavior::Immediate)?;

    for message in messages {
        if original_of(&tx, &message.dedup_key)?.is_none()
            && let Inserted::New(_) = put_one(&tx, message)?
        {
            tx.prepare_cached("UPDATE outbox SET message_id = ?2 WHERE dedup_key = ?1")?
                .execute(params![message.dedup_key, message.message_id])?;
        }
    }

    tx.commit()?;
    dropped_sync::check(outbox)
}

/// Makes the trigger pass the repeats of this key on, because its row is about to be out of date.
pub(crate) fn pass_repeats(outbox: &Connection, key: &str) -> rusqlite::Result<()> {
    let note = "INSERT OR IGNORE INTO outbox_meta (key, value) VALUES ('repeated:' || ?1, 1)";
    outbox.execute(note, [key]).map(drop)
}

/// Like [`put`], but rolls the transaction back.
pub(crate) fn preview(
    outbox: &mut Connection,
    messages: &[Message],
) -> rusqlite::Result<Vec<Inserted>> {
    let tx = outbox.transaction_with_behavior(TransactionBehavior::Immediate)?;
    put_all(&tx, messages)
}

/// The status of the message with this key, which must exist. An unfinished message is reported as
/// PENDING.
pub(crate) fn status(outbox: &Connection, key: &str) -> rusqlite::Result<Status> {
    let status: String = outbox
        .prepare_cached("SELECT status FROM outbox WHERE dedup_key = ?1")?
        .query_row([key], |row| row.get(0))?;
    Ok(Status::parse(&status).unwrap_or(Status::Pending))
}

/// The row with this key, as far as the outbox knows its status.
pub(crate) fn first(outbox: &Connection, key: &str) -> rusqlite::Result<First> {
    let status = status(outbox, key)?;
    outbox
        .prepare_cached(
            "SELECT kind, recipient, payload, recipient = '' AS is_wiped FROM outbox WHERE dedup_key = ?1",
        )?
        .query_row(
            [key],
            |row| from_row!(row => First { kind, recipient, payload, status: status, is_wiped }),
        )
}

/// Makes the commit sync the write-ahead log, and with it any rows that a producer committed
/// without a sync.
///
/// SQLite syncs only if the transaction wrote a page. It skips an UPDATE that changes nothing, but
/// setting `user_version` always writes.
pub(crate) fn force_sync_on_commit(tx: &Connection) -> rusqlite::Result<()> {
    let version: i32 = tx.pragma_query_value(None, "user_version", |row| row.get(0))?;
    tx.pragma_update(None, "user_version", version)
}

fn put_all(tx: &Connection, messages: &[Message]) -> rusqlite::Result<Vec<Inserted>> {
    messages
        .iter()
        .map(|message| put_one(tx, message))
        .collect()
}

fn put_one(tx: &Connection, message: &Message) -> rusqlite::Result<Inserted> {
    let original = original_of(tx, &message.dedup_key)?;
    let content = [&*message.kind, &message.recipient, &message.payload];
    let same = original
        .as_ref()
        .filter(|one| fingerprint::is_same([&one.kind, &one.recipient, &one.payload], content));
    // The trigger decides whether a repeat is a retry. It compares bytes, so it gets the original's.
    let (recipient, payload) = match same {
        None => (&message.recipient, &message.payload),
        Some(first) if !first.recipient.is_empty() => (&first.recipient, &first.payload),
        // The content of an erased customer must not be stored again.
        Some(wiped) => return Ok(Inserted::Same(wiped.message_id.clone())),
    };

    let mut insert = tx.prepare_cached(&format!(
        "INSERT INTO outbox ({MESSAGE}) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12) RETURNING message_id"
    ))?;
    let is_scheduled = message.not_before_ms > 0;
    let values = params![
        message.dedup_key,
        message.kind,
        recipient,
        payload,
        message.class.as_str(),
        message.destination,
        message.ordering_key,
        message.priority,
        is_scheduled.then_some(message.not_before_ms),
        message.expires_at_ms,
        message.traceparent,
        message.created_at_ms,
    ];
    let inserted = insert.query_row(values, |row| row.get(0)).optional();
    if let (Some(first), Ok(_)) = (same, &inserted) {
        return Ok(Inserted::Same(first.message_id.clone()));
    }
    match inserted {
        Ok(Some(message_id)) => Ok(Inserted::New(message_id)),
        // The trigger `outbox_same_key` has diverted the row to `outbox_conflict`.
        Ok(None) => {
            let message_id = original.map(|original| original.message_id);
            Ok(Inserted::OtherContent(message_id.unwrap_or_default()))
        }
        // The trigger `outbox_insert` has found an invalid column.
        Err(Error::SqliteFailure(_, Some(text))) if text.starts_with("onceward: ") => {
            Ok(Inserted::Refused(text["onceward: ".len()..].to_owned()))
        }
        Err(error) => Err(error),
    }
}

/// The row that already has a key.
struct Original {
    message_id: String,
    kind: String,
    recipient: String,
    payload: String,
}

fn original_of(tx: &Connection, key: &str) -> rusqlite::Result<Option<Original>> {
    tx.prepare_cached(
        "SELECT message_id, kind, recipient, payload FROM outbox WHERE dedup_key = ?1",
    )?
    .query_row(
        [key],
        |row| from_row!(row => Original { message_id, kind, recipient, payload }),
    )
    .optional()
}
