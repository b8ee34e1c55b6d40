//! Cancellations and new send times are copied to the outbox row, so that `adopt` can recover them after a restore of the inbox.

use rusqlite::{Connection, OptionalExtension, params};

use super::RESCHEDULE;
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::Turn;

/// A message's cancellation or new send time, as copied to its outbox row.
#[derive(Clone, Debug)]
pub struct Revision {
    pub(crate) dedup_key: String,
    pub(crate) message_id: String,
    pub(crate) not_before_ms: Option<i64>,
    pub(crate) cancel_reason: Option<String>,
    pub(crate) updated_at_ms: i64,
}

/// `None` if the message is neither cancelled nor rescheduled.
pub(crate) fn revision(inbox: &Connection, source: &str, key: &str) -> rusqlite::Result<Option<Revision>> {
    let found = inbox
        .prepare_cached(
            "SELECT dedup_key, message_id, updated_at_ms, iif(status = 'CANCELLED', reason, NULL) AS cancel_reason,
                    (SELECT not_before_ms FROM audit WHERE target = message_id AND did = ?3) AS not_before_ms
               FROM inbox WHERE source = ?1 AND dedup_key = ?2",
        )?
        .query_row([source, key, RESCHEDULE], |row| {
            from_row!(row => Revision { dedup_key, message_id, not_before_ms, cancel_reason, updated_at_ms })
        })
        .optional()?;
    Ok(found.filter(|found| found.not_before_ms.is_some() || found.cancel_reason.is_some()))
}

impl Turn<'_> {
    /// Gives an adopted message the send time in its outbox row, unless the inbox has a reschedule that is newer than the row.
    pub(crate) fn adopt_send_time(&self, source: &str, row: &Revision) -> rusqlite::Result<()> {
        let Some(not_before_ms) = row.not_before_ms else { return Ok(()) };
        let outdated = self
            .prepare_cached(
                "SELECT id FROM inbox WHERE source = ?1 AND message_id = ?2 AND not_before_ms <> ?3
                    AND NOT EXISTS (SELECT 1 FROM audit WHERE target = ?2 AND did = ?4 AND at_ms > ?5)",
            )?
            .query_row(params![source, row.message_id, not_before_ms, RESCHEDULE, row.updated_at_ms], |row| {
                row.get(0)
            })
            .optional()?;
        outdated.map_or(Ok(()), |id| self.set_send_time(id, not_before_ms))
    }
}
