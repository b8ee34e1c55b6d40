//! The hold that one list's upload puts on another list's message (`src/lists/overlaps/holds.rs`).
//!
//! A message that a vendor has had cannot be held, so it gets [`Fact::Contradicted`] instead. It is
//! held if it returns to the queue, and so is its resent copy.

use rusqlite::Result;

use crate::model::message::Message;
use crate::store::inbox::record::list_keys;
use crate::store::inbox::{Fact, Turn};

impl Turn<'_> {
    /// Passes the holds that `message` could not get on to the row `id`, which is that message or its
    /// copy. Returns whether there were any.
    pub(crate) fn hold_if_contradicted(&self, id: i64, message: &Message) -> Result<bool> {
        if list_keys::list_key(&message.dedup_key).is_none() {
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
