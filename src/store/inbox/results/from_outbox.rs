//! A result that an outbox row has, and the inbox lacks.

use crate::model::lifecycle::Status;
use crate::model::reason::{self, ReasonCode};
use crate::store::inbox::Turn;
use crate::store::inbox::record::doubt::Cause;

impl Turn<'_> {
    /// Applies the result that an outbox row shows, if the transition is allowed. A message in
    /// flight is left to its request's outcome.
    pub(in crate::store::inbox) fn apply_outbox_result(
        &self,
        id: i64,
        ended: Status,
        reason: Option<&str>,
    ) -> rusqlite::Result<()> {
        let status: Status = self
            .prepare_cached("SELECT status FROM inbox WHERE id = ?1")?
            .query_row([id], |row| row.get(0))?;

        let reached_vendor = matches!(ended, Status::Sent | Status::Failed | Status::Error);
        let was_cancelled_too_late =
            status == Status::Cancelled && reached_vendor && self.has_incomplete_history(id)?;
        if status != Status::Sending && status.may_become(ended) || was_cancelled_too_late {
            self.move_on(id, status, ended, reason)?;
        }

        if reason::code(reason).is_some_and(ReasonCode::implies_doubt) {
            self.add_doubt(id, Cause::Unrecorded)
        } else if reached_vendor {
            Ok(())
        } else {
            self.remove_restore_doubt(Some(id))
        }
    }
}
