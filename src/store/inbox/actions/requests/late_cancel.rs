//! Cancellations that come too late to stop a request. They still prevent retries and resends.

use rusqlite::{Connection, OptionalExtension};

use crate::model::lifecycle::Status;
use crate::model::reason::ReasonCode;
use crate::store::db::Lossy;
use crate::store::inbox::history::facts::APPLICATION;
use crate::store::inbox::{By, Did, Fact, Record, Turn};

/// Who cancelled the message, in time or too late.
fn canceller(inbox: &Connection, id: i64) -> rusqlite::Result<Option<String>> {
    inbox.prepare_cached("SELECT value FROM fact WHERE subject = (SELECT message_id FROM inbox WHERE id = ?1) AND kind = ?2",
    )?
    .query_row((id, Fact::Cancelled.as_str()), |row| row.lossy(0))
    .optional()
}

pub(crate) fn was_cancelled(inbox: &Connection, id: i64) -> rusqlite::Result<bool> {
    Ok(canceller(inbox, id)?.is_some())
}

impl Turn<'_> {
    pub(super) fn record_late_cancel(&self, record: &Record, by: &By) -> rusqlite::Result<()> {
        if was_cancelled(self, record.id)? {
            return Ok(());
        }

        let message_id = record.message.message_id.as_str();
        self.audit(&by.doing(Did::LateCancel), message_id, None, None)
    }

    /// Cancels a PENDING message if someone tried to cancel it before it returned to the queue.
    /// Returns whether anyone had tried.
    pub(crate) fn apply_late_cancel(&self, id: i64) -> rusqlite::Result<bool> {
        let Some(who) = canceller(self, id)? else {
            return Ok(false);
        };

        let reason = if who.starts_with(APPLICATION) {
            ReasonCode::Withdrawn.with("the application cancelled it before its retry")
        } else {
            ReasonCode::Cancel.with("an operator cancelled it before its retry")
        };
        self.move_on(id, Status::Pending, Status::Cancelled, Some(&reason))?;
        Ok(true)
    }
}
