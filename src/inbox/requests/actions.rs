//! What cancelling and rescheduling do to a message in each state.

use super::Decision;
use crate::db::Lossy;
use crate::inbox::{By, Record, Turn, records};
use crate::lifecycle::Status;
use crate::reason::ReasonCode;

impl Turn<'_> {
    /// The message with this key, and its conflicts and resent copies.
    pub(super) fn messages_of_key(&self, source: &str, key: &str) -> rusqlite::Result<Vec<Record>> {
        let similar: Vec<(i64, String)> = self
            .prepare_cached(
                "SELECT id, dedup_key FROM inbox WHERE source = ?1 AND dedup_key = ?2 UNION ALL
                 SELECT id, dedup_key FROM inbox WHERE source = ?1 AND dedup_key > ?2 || '#' AND dedup_key < ?2 || '$'",
            )?
            .query_map([source, key], |row| Ok((row.get("id")?, row.lossy("dedup_key")?)))?
            .collect::<rusqlite::Result<_>>()?;
        let ids: Vec<i64> =
            similar.iter().filter(|(_, other)| derives_from(other, key)).map(|(id, _)| *id).collect();
        records(self, &ids)
    }

    /// Stops all of these messages that still wait. The request is in time only if none of them may have been sent.
    pub(super) fn cancel_all(&self, messages: &[Record], by: &By) -> rusqlite::Result<Decision> {
        let mut first_too_late = None;
        for record in messages {
            let too_late = self.why_too_late(record)?;
            if matches!(record.status, Status::Pending | Status::Held | Status::Parked) {
                // A possible send stays in the reason, for operators and for later requests.
                let code = if too_late.is_some() { ReasonCode::MayBeSent } else { ReasonCode::Withdrawn };
                let remark = if too_late.is_some() { ", but it may have been sent before" } else { "" };
                let reason = code.with(format_args!("the application cancelled it{remark}"));
                let is_cancelled =
                    self.move_on(record.id, record.status, Status::Cancelled, Some(&reason))?;
                let after = if is_cancelled { Status::Cancelled } else { Status::Error };
                self.audit(
                    by,
                    record.message.message_id.as_str(),
                    Some(record.status.as_str()),
                    Some(after.as_str()),
                )?;
            }
            if too_late.is_some() {
                self.record_late_cancel(&record.message.message_id, by)?;
            }
            first_too_late = first_too_late.or(too_late);
        }
        Ok(first_too_late.map_or(Decision::Applied, Decision::TooLate))
    }

    /// Gives a message, as read in this turn, a new send time. A HELD or PARKED one stays so.
    pub(crate) fn reschedule(
        &self,
        record: &Record,
        not_before_ms: i64,
        by: &By,
    ) -> rusqlite::Result<Decision> {
        let Record { id, status, ref message, .. } = *record;
        if let Some(reason) = self.why_too_late(record)? {
            return Ok(Decision::TooLate(reason));
        }
        if status.is_finished() {
            let detail = format!("it is {status}. Insert a new message with a new dedup_key");
            return Ok(Decision::Refused(ReasonCode::AlreadyEnded.with(detail)));
        }
        if message.expires_at_ms.is_some_and(|deadline_ms| deadline_ms <= not_before_ms.max(self.now_ms)) {
            let detail = "it would expire first. Cancel it, and insert a new message with a new dedup_key";
            return Ok(Decision::Refused(ReasonCode::PastDeadline.with(detail)));
        }
        self.set_requested_time(id, not_before_ms)?;
        // As a numbered change, the new time reaches the outbox.
        self.move_on(id, status, status, record.reason.as_deref().filter(|_| status != Status::Pending))?;
        self.audit(by, message.message_id.as_str(), Some(status.as_str()), Some(status.as_str()))?;
        Ok(Decision::Applied)
    }

    /// `None` if the message has certainly not reached the vendor.
    fn why_too_late(&self, record: &Record) -> rusqlite::Result<Option<String>> {
        let is_doubtful = record.status == Status::Error
            || self.doubt(record.id)?.is_some()
            || self.may_be_sent_elsewhere(record.id)?;
        let detail = match record.status {
            Status::Sending => "its request is in flight",
            Status::Sent => "the vendor has already accepted it",
            Status::Failed => "it was passed to the vendor, and has failed",
            _ if is_doubtful => "it may have been sent already",
            _ => return Ok(None),
        };
        Ok(Some(ReasonCode::AlreadyStarted.with(detail)))
    }
}

/// Whether `other` is `key`, with or without the suffixes that the agent appends. Applications' own keys may contain `#` too.
fn derives_from(other: &str, key: &str) -> bool {
    // PostgreSQL marks its conflicts with `0:`, and gives each a request of its own.
    let is_fingerprint = |suffix: &str| match suffix.as_bytes() {
        [b'1'..=b'9', b':', hash @ ..] => hash.len() == 32 && hash.iter().all(u8::is_ascii_hexdigit),
        _ => false,
    };
    other == key
        || other.rsplit_once('#').is_some_and(|(rest, suffix)| {
            (suffix == "resend" || is_fingerprint(suffix)) && derives_from(rest, key)
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_agents_own_suffixes_belong_to_a_key() {
        let conflict = format!("A#1#3:{}", "f".repeat(32));
        for other in ["A#1", "A#1#resend", "A#1#resend#resend", &conflict, &format!("{conflict}#resend")] {
            assert!(derives_from(other, "A#1") && !derives_from(other, "A"), "{other}");
        }
    }
}
