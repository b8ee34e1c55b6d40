//! A cancellation that is too late for one request still rules out every further one. Its row in `audit` records that.

use rusqlite::Connection;

use crate::inbox::{By, Turn};
use crate::lifecycle::Status;
use crate::message::MessageId;
use crate::reason::ReasonCode;

const LATE_CANCEL: &str = "LATE_CANCEL";

pub(crate) fn was_cancelled_late(inbox: &Connection, id: i64) -> rusqlite::Result<bool> {
    inbox
        .prepare_cached(
            "SELECT 1 FROM inbox CROSS JOIN audit ON target = message_id WHERE inbox.id = ?1 AND did = ?2",
        )?
        .exists((id, LATE_CANCEL))
}

impl Turn<'_> {
    pub(super) fn record_late_cancel(&self, message_id: &MessageId, by: &By) -> rusqlite::Result<()> {
        self.audit(&By { did: LATE_CANCEL, ..by.clone() }, message_id.as_str(), None, None)
    }

    /// Ends a PENDING message that was cancelled before it returned to the queue. Returns whether it was cancelled.
    pub(crate) fn apply_late_cancel(&self, id: i64) -> rusqlite::Result<bool> {
        let is_cancelled = was_cancelled_late(self, id)?;
        if is_cancelled {
            let reason = ReasonCode::Withdrawn.with("the application cancelled it before its retry");
            self.move_on(id, Status::Pending, Status::Cancelled, Some(&reason))?;
        }
        Ok(is_cancelled)
    }
}
