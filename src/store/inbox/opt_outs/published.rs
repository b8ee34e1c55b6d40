//! Tracks how much of the opt-out index was published to each shared outbox. The cursor is an
//! `opt_out.entry`, which is never reused.

use rusqlite::Connection;

use crate::store::inbox::{Meta, Turn, meta, set_meta};

/// The last entry published to the outbox. Returns 0 if `epoch` has changed, which happens when the
/// outbox may have lost commits.
pub(crate) fn cursor(inbox: &Connection, source: &str, epoch: &str) -> rusqlite::Result<i64> {
    let in_this_epoch =
        |cursor: String| cursor.strip_prefix(epoch)?.strip_prefix(' ')?.parse().ok();
    Ok(meta(inbox, Meta::OptOutsPublished.of(source))?
        .and_then(in_this_epoch)
        .unwrap_or(0))
}

impl Turn<'_> {
    pub(crate) fn store_published_cursor(
        &self,
        source: &str,
        epoch: &str,
        entry: i64,
    ) -> rusqlite::Result<()> {
        let key = Meta::OptOutsPublished.of(source);
        set_meta(self, key, &format!("{epoch} {entry}"))
    }
}
