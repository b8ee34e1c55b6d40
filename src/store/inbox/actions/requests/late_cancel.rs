//! Cancellations that come too late to stop a request. They still prevent retries and resends.

use crate::model::lifecycle::Status;
use crate::model::reason::ReasonCode;
use crate::store::inbox::history::facts::{APPLICATION, canceller, was_cancelled};
use crate::store::inbox::{By, Did, Record, Turn};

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
