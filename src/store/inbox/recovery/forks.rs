//! What becomes of a message whose histories have forked. `history/revisions.rs` has the rules.

use rusqlite::Result;

use crate::model::message::MessageId;
use crate::model::reason::Holds;
use crate::model::revision::Revision;
use crate::store::inbox::{Fact, Turn, records};

pub(crate) const FORKED: &str =
    "ROW_CHANGED: two copies of the data have changed it differently. Check its text and time";

impl Turn<'_> {
    /// Records a removal that has lost against a possible send, so that it still keeps the message
    /// from being queued again.
    pub(in crate::store::inbox) fn keep_removal(&self, id: &MessageId) -> Result<()> {
        self.establish(Fact::Cancelled, id.as_str(), "an update of its list")
    }

    /// Holds a message that is waiting or removed, unless every history has removed it. `merged` is
    /// the revision of them all.
    pub(in crate::store::inbox) fn settle_fork(&self, id: i64, merged: &Revision) -> Result<()> {
        let Some(record) = records(self, &[id])?.pop() else {
            return Ok(());
        };

        if merged.is_removal() {
            self.mark_removed(&record)?;
        } else {
            self.undo_removal(&record)?;
            self.add_holds(id, &Holds::parse(Some(FORKED)))?;
        }
        self.set_revision(id, merged)
    }
}
