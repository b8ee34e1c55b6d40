//! How much of the opt-out index each shared outbox has. The cursor is an `entry`, which is never reused.

use rusqlite::Connection;

use crate::store::inbox::{Turn, note, set_note};

/// The last entry that the outbox has. In a new `epoch` it may have lost any of them.
pub(crate) fn cursor(inbox: &Connection, source: &str, epoch: &str) -> rusqlite::Result<i64> {
    let in_this_epoch = |cursor: String| cursor.strip_prefix(epoch)?.strip_prefix(' ')?.parse().ok();
    Ok(note(inbox, &key(source))?.and_then(in_this_epoch).unwrap_or(0))
}

impl Turn<'_> {
    pub(crate) fn store_published_cursor(
        &self,
        source: &str,
        epoch: &str,
        entry: i64,
    ) -> rusqlite::Result<()> {
        set_note(self, &key(source), &format!("{epoch} {entry}"))
    }
}

fn key(source: &str) -> String {
    format!("opt-outs published to {source}")
}
