//! A repair for release 0.1.0, which stored a message's id instead of a deduplication key that was
//! not UTF-8. Without the real key, the inbox would not recognise that event if it came again.

use super::{BATCH, Link, RelayError};
use crate::model::message::MessageId;
use crate::store::inbox;
use crate::store::outbox::sqlite::waiting;

impl Link {
    /// Copies those keys from the outbox to the inbox. Runs once, before the first claim.
    pub(super) fn restore_lost_keys(&mut self) -> Result<(), RelayError> {
        if self.has_restored_keys {
            return Ok(());
        }

        let mut after = 0;
        while inbox::has_lost_keys(&self.inbox, &self.source.name)? {
            let page = waiting::page(&self.source.path, after, BATCH)?;
            if let Some((last_row, ..)) = page.rows.last() {
                after = *last_row;
            }

            let source = self.source.name.clone();
            self.write(move |turn| {
                if page.rows.is_empty() {
                    return turn.mark_keys_restored(&source);
                }

                for (_, key, id, _) in &page.rows {
                    turn.restore_key(&source, &MessageId::new(id), key)?;
                }
                Ok(())
            })?;
        }

        self.has_restored_keys = true;
        Ok(())
    }
}
