//! The column `inbox.revision`, by which `recovery/forks.rs` compares two histories of a message.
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

use crate::model::revision::{Edit, Revision};
use crate::store::inbox::Turn;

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
}
