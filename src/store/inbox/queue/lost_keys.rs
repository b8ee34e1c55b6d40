//! A repair for release 0.1.0, which stored a message's id instead of a deduplication key that was
//! not UTF-8. `src/engine/relay/lost_keys.rs` reads the real keys from the outbox.

use rusqlite::{Connection, params};

use super::keys::BINARY_KEY_PREFIX;
use crate::model::message::MessageId;
use crate::store::inbox::{Meta, Turn, meta, remove_meta};

/// Whether release 0.1.0 may have replaced this source's non-UTF-8 keys with message ids.
pub(crate) fn has_lost_keys(inbox: &Connection, source: &str) -> rusqlite::Result<bool> {
    Ok(meta(inbox, Meta::LostKeys.of(source))?.is_some())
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
