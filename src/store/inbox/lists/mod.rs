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
use crate::model::reason::{Occasion, ReasonCode};
use crate::store::inbox::OWN;
use crate::store::inbox::rules::holds::Subject;

impl Turn<'_> {
    /// Holds a row that was just ingested, if its customer's earlier message was stopped, if its list
    /// is on hold, or if a lost server or an upload that a restore has lost may have sent it.
    pub(super) fn apply_list_holds(
        &self,
        id: i64,
        message: &Message,
        status: Status,
    ) -> rusqlite::Result<()> {
        let dedup_key = &message.dedup_key;
        let first = self.first_holds(dedup_key)?;
        if first.follows_stop {
            self.hold_again(dedup_key)?;
        }
        if first.may_be_sent && status.is_waiting() {
            let why = "its row was due before this server took over the lists of another one";
            self.hold(&[id], &ReasonCode::MayBeSent.with(why))?;
            // That server had another id for it.
            self.lose_trace(id)?;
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
