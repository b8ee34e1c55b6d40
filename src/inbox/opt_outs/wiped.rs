//! Opt-outs that a vendor reports after the message has lost its recipient. They wait under a keyed hash, and become ordinary
//! opt-outs when another message supplies the number.

use ring::hmac;
use rusqlite::{Connection, OptionalExtension, params};

use crate::db::{Lossy, from_row};
use crate::inbox::Turn;
use crate::message::{DestinationName, Message};
use crate::policy::consent::{self, OptOut};
use crate::policy::fingerprint;
use crate::recipient::{self, Region};

const KEY_NOTE: &str = "wiped recipients key";
/// How long after a message a report is expected. Numbers can be guessed from their hashes, so these are not kept as long as keys.
const REPORT_PERIOD_MS: i64 = 30 * 86_400_000;

struct WipedOptOut {
    message_id: String,
    reported_by: DestinationName,
    scope: OptOut,
}

pub(crate) fn any(inbox: &Connection) -> rusqlite::Result<bool> {
    inbox.prepare_cached("SELECT 1 FROM wiped_opt_out")?.exists([])
}

impl Turn<'_> {
    /// Before a message is wiped: keeps the hash of its recipient, if a report may still come.
    pub(in crate::inbox) fn keep_recipient_hash(&self, id: i64) -> rusqlite::Result<()> {
        let recent: Option<(String, String)> = self
            .prepare_cached("SELECT recipient, coalesce(rendered_payload, payload) AS sent FROM inbox WHERE id = ?1 AND updated_at_ms > ?2")?
            .query_row([id, self.now_ms - REPORT_PERIOD_MS], |row| Ok((row.lossy("recipient")?, row.lossy("sent")?)))
            .optional()?;
        let Some((text, payload)) = recent else { return Ok(()) };
        let mut insert = self.prepare_cached("INSERT OR IGNORE INTO wiped_recipient SELECT message_id, ?2, updated_at_ms FROM inbox WHERE id = ?1")?;
        for region in super::regions(self)?.into_iter().chain([Region::KOREA]) {
            let keys = recipient::keys_with_payload(&text, &payload, region);
            insert.execute(params![id, self.recipient_hash(keys.first().unwrap_or(&text))?])?;
        }
        Ok(())
    }

    /// Returns whether more hashes may be due.
    pub(in crate::inbox) fn forget_recipient_hashes(&self, limit: u32) -> rusqlite::Result<bool> {
        self.prepare_cached("DELETE FROM wiped_recipient WHERE message_id IN (SELECT message_id FROM wiped_recipient WHERE at_ms < ?1 LIMIT ?2)")?
            .execute(params![self.now_ms - REPORT_PERIOD_MS, limit])
            .map(|deleted| deleted > 0)
    }

    /// False if no hash of the message's recipient is left.
    pub(super) fn add_wiped_opt_out(&self, message: &Message, scope: &OptOut) -> rusqlite::Result<bool> {
        self.prepare_cached("INSERT OR REPLACE INTO wiped_opt_out SELECT digest, message_id, ?2, ?3, ?4 FROM wiped_recipient WHERE message_id = ?1")?
            .execute(params![message.message_id, scope.channel, scope.class, message.destination.as_str()])
            .map(|inserted| inserted > 0)
    }

    /// Before a claim: moves the waiting opt-outs of the message's recipient into the index.
    pub(crate) fn restore_wiped_opt_outs(&self, message: &Message, region: Region) -> rusqlite::Result<()> {
        if !any(self)? {
            return Ok(());
        }
        for key in consent::keys(message, region) {
            for one in self.wiped_opt_outs(&key)? {
                self.delete_wiped_opt_out(&one)?;
                let recipient = if key.starts_with('+') { &key } else { &message.recipient };
                self.add_reported(&one.reported_by, recipient, one.scope, &one.message_id, region)?;
            }
        }
        Ok(())
    }

    /// `suppress remove`. Returns whether the recipient had a waiting opt-out with this scope.
    pub(crate) fn lift_wiped_opt_outs(
        &self,
        text: &str,
        scope: &OptOut,
        region: Region,
    ) -> rusqlite::Result<bool> {
        let mut is_lifted = false;
        for key in recipient::keys(text, region) {
            for one in self.wiped_opt_outs(&key)?.iter().filter(|one| one.scope.is_same(scope)) {
                self.delete_wiped_opt_out(one)?;
                // A repeated report must not undo the removal.
                self.execute("DELETE FROM wiped_recipient WHERE message_id = ?1", [&one.message_id])?;
                is_lifted = true;
            }
        }
        Ok(is_lifted)
    }

    fn wiped_opt_outs(&self, key: &str) -> rusqlite::Result<Vec<WipedOptOut>> {
        self.prepare_cached("SELECT * FROM wiped_opt_out WHERE digest = ?1")?
            .query_map([self.recipient_hash(key)?], |row| {
                let scope = OptOut {
                    destination: String::new(),
                    channel: row.lossy("channel")?,
                    class: row.lossy("class")?,
                };
                from_row!(row => WipedOptOut { message_id, reported_by, scope: scope })
            })?
            .collect()
    }

    fn delete_wiped_opt_out(&self, one: &WipedOptOut) -> rusqlite::Result<()> {
        let sql = "DELETE FROM wiped_opt_out WHERE (message_id, channel, class) = (?1, ?2, ?3)";
        self.execute(sql, [&one.message_id, &one.scope.channel, &one.scope.class]).map(drop)
    }

    fn recipient_hash(&self, key: &str) -> rusqlite::Result<String> {
        Ok(fingerprint::hex(&hmac::sign(&self.hash_key(KEY_NOTE)?, key.as_bytes()).as_ref()[..16]))
    }
}
