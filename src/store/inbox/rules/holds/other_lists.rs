//! The hold that one list's upload puts on another list's message (`src/lists/overlaps/holds.rs`).
//!
//! A message that a vendor has had cannot be held, so it gets [`Fact::Contradicted`] instead. It is
//! held if it returns to the queue, and so is its resent copy.

use rusqlite::{Connection, Result};

use super::Subject;
use crate::store::inbox::Fact;
use crate::store::inbox::record::list_keys;

pub(super) fn due(inbox: &Connection, subject: &Subject<'_>) -> Result<Vec<String>> {
    if list_keys::list_key(&subject.message.dedup_key).is_none() {
        return Ok(Vec::new());
    }
    Fact::Contradicted.values(inbox, subject.id())
}
