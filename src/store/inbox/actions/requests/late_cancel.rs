//! A cancellation that is too late to stop a send still prevents retries and resends. It is recorded in `audit`.

use rusqlite::{Connection, OptionalExtension};

use crate::model::lifecycle::Status;
use crate::model::reason::ReasonCode;
use crate::store::db::Lossy;
use crate::store::inbox::{By, Record, Turn};

const LATE_CANCEL: &str = "LATE_CANCEL";
/// How `audit.who` begins when an application asked for the action through `outbox_request`.
pub(super) const APPLICATION: &str = "application (";

/// Who cancelled the message, in time or too late.
fn canceller(inbox: &Connection, id: i64) -> rusqlite::Result<Option<String>> {
    inbox
        .prepare_cached(
            "SELECT who FROM inbox CROSS JOIN audit ON target = message_id
              WHERE inbox.id = ?1 AND (did = ?2 OR did = 'CANCEL' AND after = 'CANCELLED')",
        )?
        .query_row((id, LATE_CANCEL), |row| row.lossy(0))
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
        self.audit(&By { did: LATE_CANCEL, ..by.clone() }, record.message.message_id.as_str(), None, None)
    }

    /// Cancels a PENDING message if someone tried to cancel it before it returned to the queue. Returns whether anyone had tried.
    pub(crate) fn apply_late_cancel(&self, id: i64) -> rusqlite::Result<bool> {
        let Some(who) = canceller(self, id)? else { return Ok(false) };
        let reason = match who.starts_with(APPLICATION) {
            true => ReasonCode::Withdrawn.with("the application cancelled it before its retry"),
            false => ReasonCode::Cancel.with("an operator cancelled it before its retry"),
        };
        self.move_on(id, Status::Pending, Status::Cancelled, Some(&reason))?;
        Ok(true)
    }
}
