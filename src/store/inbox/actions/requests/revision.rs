//! Cancellations, new send times and the updated content of a list's rows are copied to the outbox row, so that `adopt` can recover them after a restore of the inbox.

use rusqlite::{Connection, OptionalExtension, params};

use super::RESCHEDULE;
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::Turn;
use crate::store::inbox::actions::list_update::UPDATE_ROW;

/// A message's cancellation, new send time or new content, as copied to its outbox row.
#[derive(Clone, Debug)]
pub struct Revision {
    pub(crate) dedup_key: String,
    pub(crate) message_id: String,
    pub(crate) not_before_ms: Option<i64>,
    pub(crate) cancel_reason: Option<String>,
    pub(crate) updated_at_ms: i64,
    pub(crate) content: Option<Content>,
}

/// What an update of a list can change, besides the send time.
#[derive(Clone, Debug)]
pub(crate) struct Content {
    pub(crate) class: String,
    pub(crate) payload: String,
    pub(crate) expires_at_ms: Option<i64>,
}

impl Content {
    /// `None` unless the column `has_content` is true.
    pub(crate) fn read(row: &rusqlite::Row<'_>) -> rusqlite::Result<Option<Self>> {
        row.get::<_, bool>("has_content")?
            .then(|| from_row!(row => Content { class, payload, expires_at_ms }))
            .transpose()
    }
}

/// `None` if the message is neither cancelled, rescheduled nor updated.
pub(crate) fn revision(inbox: &Connection, source: &str, key: &str) -> rusqlite::Result<Option<Revision>> {
    let found = inbox
        .prepare_cached(
            "SELECT dedup_key, message_id, updated_at_ms, iif(status = 'CANCELLED', reason, NULL) AS cancel_reason,
                    (SELECT not_before_ms FROM audit WHERE target = message_id AND did IN (?3, ?4)) AS not_before_ms,
                    class, payload, expires_at_ms,
                    fingerprint IS NULL AND EXISTS (SELECT 1 FROM audit WHERE target = message_id AND did = ?4) AS has_content
               FROM inbox WHERE source = ?1 AND dedup_key = ?2",
        )?
        .query_row([source, key, RESCHEDULE, UPDATE_ROW], |row| {
            from_row!(row => Revision { dedup_key, message_id, not_before_ms, cancel_reason, updated_at_ms, content: Content::read(row)? })
        })
        .optional()?;
    Ok(found.filter(|found| found.not_before_ms.is_some() || found.cancel_reason.is_some()))
}

impl Turn<'_> {
    /// Gives an adopted message the send time and content of its outbox row, unless the inbox has a change that is newer than the row.
    pub(crate) fn adopt_revision(&self, source: &str, row: &Revision) -> rusqlite::Result<()> {
        let older: Option<(i64, i64, String, Option<i64>)> = self
            .prepare_cached(
                "SELECT id, not_before_ms, payload, expires_at_ms FROM inbox WHERE source = ?1 AND message_id = ?2
                    AND NOT EXISTS (SELECT 1 FROM audit WHERE target = ?2 AND did IN (?3, ?4) AND at_ms > ?5)",
            )?
            .query_row(params![source, row.message_id, RESCHEDULE, UPDATE_ROW, row.updated_at_ms], |row| {
                Ok((row.get(0)?, row.lossy(1)?, row.lossy(2)?, row.lossy(3)?))
            })
            .optional()?;
        let Some((id, known_ms, payload, expires_at_ms)) = older else { return Ok(()) };
        if let Some(new) =
            row.content.as_ref().filter(|new| (&new.payload, new.expires_at_ms) != (&payload, expires_at_ms))
        {
            self.set_content(id, &new.class, &new.payload, new.expires_at_ms)?;
        }
        row.not_before_ms
            .filter(|time_ms| *time_ms != known_ms)
            .map_or(Ok(()), |time_ms| self.set_send_time(id, time_ms))
    }
}
