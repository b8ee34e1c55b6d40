//! The deduplication keys of a source.

use rusqlite::{Connection, params};

use crate::model::message::MessageId;
use crate::store::inbox::{Meta, Turn, meta, remove_meta};

/// Precedes the hex digits of a key that is not UTF-8 text.
pub(crate) const BINARY_KEY_PREFIX: &str = "not-utf8:";

/// Whether release 0.1.0 may have replaced this source's non-UTF-8 keys with message ids.
pub(crate) fn has_lost_keys(inbox: &Connection, source: &str) -> rusqlite::Result<bool> {
    Ok(meta(inbox, Meta::LostKeys.of(source))?.is_some())
}

pub(crate) fn by_key_after(
    inbox: &Connection,
    source: &str,
    row: Option<i64>,
    limit: u32,
) -> rusqlite::Result<Vec<i64>> {
    inbox
        .prepare_cached(
            "SELECT id FROM inbox WHERE source = ?1 AND dedup_key > coalesce((SELECT dedup_key FROM inbox WHERE id = ?2), '')
              ORDER BY dedup_key LIMIT ?3",
        )?
        .query_map(params![source, row, limit], |row| row.get(0))?
        .collect()
}

impl Turn<'_> {
    pub(crate) fn mark_keys_restored(&self, source: &str) -> rusqlite::Result<()> {
        remove_meta(self, Meta::LostKeys.of(source)).map(drop)
    }

    /// Restores a non-UTF-8 key that release 0.1.0 replaced with the message id. The message's
    /// status is then written back.
    pub(crate) fn restore_key(
        &self,
        source: &str,
        message_id: &MessageId,
        key: &str,
    ) -> rusqlite::Result<()> {
        if key.starts_with(BINARY_KEY_PREFIX) {
            self.prepare_cached(
                "UPDATE OR IGNORE inbox SET dedup_key = ?3, change = ?4 WHERE source = ?1 AND dedup_key = ?2 AND message_id = ?2",
            )?
            .execute(params![source, message_id, key, self.next_change()])?;
        }
        Ok(())
    }
}
