//! What a message waits behind.

use rusqlite::{Connection, OptionalExtension};

use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::store::db::Lossy;
use crate::store::inbox::queue::due::CLOSE_DEADLINE_MS;
use crate::store::inbox::record::Record;
use crate::store::inbox::record::behind::Behind::EarlierMessage;

/// The id and status of the message that blocks this one's `ordering_key`.
pub(crate) fn first_in_line(
    inbox: &Connection,
    record: &Record,
) -> rusqlite::Result<Option<(MessageId, Status)>> {
    inbox
        .prepare_cached(
            &format!("SELECT message_id, status FROM inbox
              WHERE source = ?1 AND ordering_key = ?2 AND behind & {EarlierMessage} = 0 AND id <> ?3
                AND (status = 'PENDING' OR status = 'SENDING' OR status = 'HELD' OR status = 'PARKED') ORDER BY id LIMIT 1"),
        )?
        .query_row((&record.source, &record.message.ordering_key, record.id), |row| Ok((row.lossy("message_id")?, row.lossy("status")?)))
        .optional()
}

/// How many due messages precede this one at its destination.
pub(crate) fn ahead(inbox: &Connection, record: &Record, now_ms: i64) -> rusqlite::Result<u32> {
    let deadline_ms = now_ms + CLOSE_DEADLINE_MS;
    inbox
        .prepare_cached(
            "SELECT count(*) FROM inbox
              WHERE status = 'PENDING' AND behind = 0 AND destination = ?1 AND due_ms <= ?3
                AND (urgency, min(ifnull(expires_at_ms, ?4), ?4), due_ms)
                  < (SELECT urgency, min(ifnull(expires_at_ms, ?4), ?4), due_ms FROM inbox WHERE id = ?2)",
        )?
        .query_row((&record.message.destination, record.id, now_ms, deadline_ms), |row| row.lossy(0))
}
