//! The column `inbox.revision`, and what becomes of a message whose histories have forked.
//!
//! A change is a new time or text, a removal or return by an update of a list, or a hold other than
//! the restore's. Forked copies are not held if both were last removed from their list.
//!
//! If two copies of a message that release 0.3.0 wrote were changed differently, the message is
//! held with `ROW_CHANGED`.
//!
//! # Invariants
//!
//! - **No clock orders two copies of a message.** A possible send or a cancellation wins, and
//!   otherwise `src/model/revision.rs` decides. If each copy has a change that the other lacks, the
//!   message is held.
//! - **Each real change of a waiting message calls `Turn::revise`.** The relay stores the revision
//!   beside the outbox row (`src/store/outbox/sqlite/notes.rs`).

use rusqlite::{Result, params};

use crate::model::message::MessageId;
use crate::model::reason::Holds;
use crate::model::revision::{Edit, Revision};
use crate::store::inbox::{Fact, Turn, records};

pub(crate) const FORKED: &str =
    "ROW_CHANGED: two copies of the data have changed it differently. Check its text and time";

impl Turn<'_> {
    pub(in crate::store::inbox) fn revision(&self, id: i64) -> Result<Revision> {
        self.prepare_cached("SELECT (SELECT revision FROM main.inbox WHERE id = ?1)")?
            .query_row([id], |row| row.get(0))
    }

    /// Adds an edit to a message's revision. Call this with each real change of a waiting message.
    pub(in crate::store::inbox) fn revise(&self, id: i64, edit: Edit) -> Result<()> {
        self.set_revision(id, &self.revision(id)?.after(edit))
    }

    pub(in crate::store::inbox) fn set_revision(&self, id: i64, revision: &Revision) -> Result<()> {
        self.prepare_cached("UPDATE main.inbox SET revision = ?2 WHERE id = ?1")?
            .execute(params![id, revision])
            .map(drop)
    }

    /// Records a removal that has lost against a possible send, so that it still keeps the message
    /// from being queued again.
    pub(super) fn keep_removal(&self, id: &MessageId) -> Result<()> {
        self.establish(Fact::Cancelled, id.as_str(), "an update of its list")
    }

    /// Holds a message that is waiting or removed, unless every history has removed it. `merged` is
    /// the revision of them all.
    pub(super) fn settle_fork(&self, id: i64, merged: &Revision) -> Result<()> {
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
