//! Messages with an unknown outcome, whose vendor can be asked what became of them.

use rusqlite::{OptionalExtension, params};

use super::{By, Move, Turn, note, set_note};
use crate::db::Lossy;
use crate::lifecycle::Status;
use crate::message::{DestinationName, MessageId};
use crate::reason::ReasonCode;
use crate::reports::LookedUp;

/// First and longest pause before a message is looked up again, in milliseconds. In between it is half the time that the
/// message has been an ERROR.
const PAUSE_MS: (i64, i64) = (10_000, 6 * 3_600_000);

impl Turn<'_> {
    /// The message that should be looked up next.
    pub fn next_lookup(&self, destination: &DestinationName) -> rusqlite::Result<Option<(i64, MessageId)>> {
        // A time that is further ahead than the longest pause was set by a wrong clock.
        self.prepare_cached(
            "SELECT id, message_id FROM inbox WHERE status = 'ERROR' AND destination = ?1 AND due_ms NOT BETWEEN ?2 + 1 AND ?2 + ?3
              ORDER BY due_ms LIMIT 1",
        )?
        .query_row(params![destination, self.now_ms, PAUSE_MS.1], |row| Ok((row.lossy("id")?, row.lossy("message_id")?)))
        .optional()
    }

    /// A lookup brought nothing to go by: another one follows. False if the message is no ERROR any more.
    pub fn look_up_later(&self, id: i64) -> rusqlite::Result<bool> {
        let later = self.prepare_cached(
            "UPDATE inbox SET due_ms = ?2 + min(max((?2 - updated_at_ms) / 2, ?3), ?4) WHERE id = ?1 AND status = 'ERROR'",
        )?
        .execute([id, self.now_ms, PAUSE_MS.0, PAUSE_MS.1])?;
        Ok(later == 1)
    }

    /// Settles an ERROR. What the vendor never received goes again, but only once, and not if there is a report of it. False if
    /// it is no ERROR any more.
    pub fn settle_by_lookup(
        &self,
        id: i64,
        message_id: &MessageId,
        found: &LookedUp,
    ) -> rusqlite::Result<bool> {
        let LookedUp { status, code, vendor_ref } = found;
        if *status == Status::Pending && !self.may_go_again(message_id)? {
            return self.look_up_later(id);
        }
        let reason = match status {
            Status::Pending => ReasonCode::NeverReceived.with(format_args!(
                "a lookup showed that the vendor never received it ({code}), so it will be retried"
            )),
            _ => ReasonCode::Lookup.with(format_args!("confirmed by a lookup at the vendor ({code})")),
        };
        let change = Move {
            id,
            message_id: message_id.clone(),
            from: Status::Error,
            to: *status,
            reason: Some(reason),
            at_once: true,
            destination: None,
        };
        let by = By { who: "lookup".into(), did: "LOOKUP", note: Some(format!("code {code}")) };
        // Before the status, whose event includes them.
        self.prepare_cached(
            "UPDATE inbox SET vendor_code = ?2, vendor_ref = coalesce(?3, vendor_ref) WHERE id = ?1 AND status = 'ERROR'",
        )?
        .execute(params![id, code, vendor_ref])?;
        self.change(&change, &by)
    }

    /// At the start: remembers since which change a destination has led to this account.
    pub(crate) fn note_account(&self, destination: &DestinationName, account: u32) -> rusqlite::Result<()> {
        let (key, account) = (format!("account of {destination}"), account.to_string());
        if note(self, &key)?.as_ref() != Some(&account) {
            set_note(self, &key, &account)?;
            set_note(self, &format!("account since {destination}"), &self.next.get().change.to_string())?;
        }
        Ok(())
    }

    /// "Never received" proves nothing if the request went to another account, and it does not overrule a person who stopped the retries.
    fn may_go_again(&self, message_id: &MessageId) -> rusqlite::Result<bool> {
        self.prepare_cached(
            "SELECT NOT EXISTS (SELECT 1 FROM audit WHERE target = ?1
                                   AND (did = 'LOOKUP' AND after = 'PENDING' OR did IN ('HOLD', 'CANCEL') AND after = 'ERROR'))
                AND NOT EXISTS (SELECT 1 FROM report WHERE message_id = ?1)
                AND NOT EXISTS (SELECT 1 FROM inbox JOIN meta ON key = 'account since ' || destination
                                 WHERE message_id = ?1 AND change <= CAST(value AS INTEGER))",
        )?
        .query_row([message_id], |row| row.get(0))
    }
}
