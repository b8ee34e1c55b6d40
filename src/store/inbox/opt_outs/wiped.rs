//! Opt-outs that a vendor reports after the message was wiped. They are stored under the
//! recipient's alias.

use ring::hmac;
use rusqlite::{OptionalExtension, params};

use super::alias::{alias, letters};
use crate::model::message::Message;
use crate::model::recipient::{self, Region};
use crate::policy::consent::OptOut;
use crate::store::db::Lossy;
use crate::store::inbox::{Meta, Turn};

/// How long after a message's last change a report may still come. Recipient hashes are kept only
/// this long, because a phone number can be guessed from its hash.
const REPORT_PERIOD_MS: i64 = 30 * 86_400_000;

impl Turn<'_> {
    /// Before a message is wiped: keeps the hash of its recipient, if a report may still come.
    pub(in crate::store::inbox) fn keep_recipient_hash(&self, id: i64) -> rusqlite::Result<()> {
        let recent: Option<(String, String)> = self
            .prepare_cached("SELECT recipient, coalesce(rendered_payload, payload) AS sent FROM inbox WHERE id = ?1 AND updated_at_ms > ?2")?
            .query_row([id, self.now_ms - REPORT_PERIOD_MS], |row| Ok((row.lossy("recipient")?, row.lossy("sent")?)))
            .optional()?;
        let Some((text, payload)) = recent else {
            return Ok(());
        };

        let mut insert = self.prepare_cached("INSERT OR IGNORE INTO wiped_recipient SELECT message_id, ?2, updated_at_ms FROM inbox WHERE id = ?1")?;
        for region in super::regions(self)?.into_iter().chain([Region::KOREA]) {
            let keys = recipient::keys_with_payload(&text, &payload, region);
            let hash = self.recipient_hash(keys.first().unwrap_or(&text))?;
            insert.execute(params![id, hash])?;
        }
        Ok(())
    }

    /// Deletes up to `limit` expired hashes. Returns whether more may remain.
    pub(in crate::store::inbox) fn forget_recipient_hashes(
        &self,
        limit: u32,
    ) -> rusqlite::Result<bool> {
        self.prepare_cached("DELETE FROM wiped_recipient WHERE message_id IN (SELECT message_id FROM wiped_recipient WHERE at_ms < ?1 LIMIT ?2)")?
            .execute(params![self.now_ms - REPORT_PERIOD_MS, limit])
            .map(|deleted| deleted > 0)
    }

    /// Adds an opt-out for a wiped message's recipient. Returns false if no hash of the recipient
    /// is left.
    pub(super) fn add_wiped_opt_out(
        &self,
        message: &Message,
        scope: &OptOut,
        region: Region,
    ) -> rusqlite::Result<bool> {
        let aliases: Vec<String> = self
            .prepare_cached("SELECT digest FROM wiped_recipient WHERE message_id = ?1")?
            .query_map([&message.message_id], |row| row.lossy(0))?
            .collect::<Result<_, _>>()?;

        for alias in &aliases {
            self.add_reported(
                &message.destination,
                alias,
                scope.clone(),
                message.message_id.as_str(),
                region,
            )?;
        }
        Ok(!aliases.is_empty())
    }

    fn recipient_hash(&self, key: &str) -> rusqlite::Result<String> {
        let secret = self.hash_key(Meta::WipedRecipientsKey)?;
        let salt = letters(hmac::sign(&secret, b"salt"));
        Ok(alias(&salt, key))
    }
}
