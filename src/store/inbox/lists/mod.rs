//! The records of lists: their definitions, their rows, the marks of reminders, and updates.

pub(crate) mod batches;
pub(crate) mod left_out;
pub(crate) mod marks;
pub(crate) mod repeats;
pub(crate) mod sheet_rows;
pub(crate) mod ties;
pub(crate) mod update;

use super::Turn;
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::model::reason::Occasion;
use crate::store::inbox::OWN;
use crate::store::inbox::rules::holds::Subject;

impl Turn<'_> {
    /// Holds a row that was just ingested, if its customer's earlier message was stopped, if its list
    /// is on hold, or if a restore may have lost an upload that already sent it.
    pub(super) fn apply_list_holds(
        &self,
        id: i64,
        message: &Message,
        status: Status,
    ) -> rusqlite::Result<()> {
        let dedup_key = &message.dedup_key;
        if self.starts_held(dedup_key)? {
            self.hold_again(dedup_key)?;
        }
        self.hold_as_due(&Subject::unread(OWN, message), Occasion::Upload, None)?;

        if status.is_waiting() && self.hold_if_period_is_missing(id)? {
            // The lost upload may have had another secret or appointment, or have been made by a
            // release with random ids.
            self.lose_trace(id)?;
            self.apply_reports(id)?;
        }
        Ok(())
    }
}
