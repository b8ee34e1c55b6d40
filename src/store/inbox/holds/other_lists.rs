//! The hold that one list's upload puts on another list's message (`src/lists/overlaps/holds.rs`).
//!
//! A message that a vendor has had cannot be held, so it gets [`Fact::Contradicted`] instead. It is
//! held if it returns to the queue, and so is its resent copy.

use rusqlite::Result;

use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::store::inbox::actions::event_group;
use crate::store::inbox::lists::batches;
use crate::store::inbox::lists::ties::Tie;
use crate::store::inbox::{By, Did, Fact, Turn};

impl Turn<'_> {
    /// Holds the messages with a tie's key, and stores the tie.
    pub(crate) fn hold_tied(&self, source: &str, tie: &Tie, reason: &str, by: &By) -> Result<()> {
        for record in event_group::members(self, source, &tie.dedup_key)? {
            let id = record.message.message_id.as_str();
            if record.status.is_waiting() {
                self.hold(&[record.id], reason)?;
                let (before, after) = (record.status.as_str(), Status::Held.as_str());
                self.audit(&by.doing(Did::Hold), id, Some(before), Some(after))?;
            } else {
                self.establish(Fact::Contradicted, id, reason)?;
            }
        }
        self.store_tie(tie)
    }

    /// Passes the holds that `message` could not get on to the row `id`, which is that message or its
    /// copy. Returns whether there were any.
    pub(crate) fn hold_if_contradicted(&self, id: i64, message: &Message) -> Result<bool> {
        if batches::list_key(&message.dedup_key).is_none() {
            return Ok(false);
        }

        let subject = message.message_id.as_str();
        let reasons = Fact::Contradicted.values(self, subject)?;
        if reasons.is_empty() {
            return Ok(false);
        }

        self.retract(Fact::Contradicted, subject)?;
        for reason in &reasons {
            self.hold(&[id], reason)?;
        }
        Ok(true)
    }
}
