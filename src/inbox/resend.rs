//! Copies of messages that provably never reached the customer.
//!
//! The key and the id of a copy both derive from the original's. That is the link between the two, and it makes a second copy impossible.

use rusqlite::{Connection, OptionalExtension, params};

use super::{Arrival, By, InitialStatus, Record, Turn, needs_adopt, predates_adoption, records};
use crate::db::Lossy;
use crate::lifecycle::Status;
use crate::message::{DestinationName, Message, MessageId};
use crate::policy::fingerprint;
use crate::reason::ReasonCode;

pub(crate) const KEY_SUFFIX: &str = "#resend";
pub(crate) const ID_PREFIX: &str = "ow-r";

/// One request at most can have reached the vendor, and the vendor has refused it or reported its failure on every channel.
const HAS_PROOF: &str = "
    SELECT 1 FROM inbox WHERE id = ?1 AND (status = 'FAILED' OR status = 'SENT') AND delivery IS NOT 'DELIVERED'
       AND NOT EXISTS (SELECT 1 FROM doubt WHERE message = ?1)
       AND NOT EXISTS (SELECT 1 FROM audit WHERE target = inbox.message_id AND before = 'ERROR' AND after = 'PENDING')
       AND (EXISTS (SELECT 1 FROM report WHERE message_id = inbox.message_id AND final_failure)
            OR status = 'FAILED' AND NOT EXISTS (SELECT 1 FROM report WHERE message_id = inbox.message_id)
               AND (SELECT group_concat(outcome) FROM attempt WHERE message = ?1 AND outcome <> 'NOT_SENT') = 'REJECTED')";

/// What `resend` can do with a message.
pub(crate) enum Eligibility {
    Copy,
    /// A restore may have lost an earlier copy, so a person has to release this one.
    CopyOnHold,
    AlreadyCopied,
    Refused(&'static str),
}

impl Eligibility {
    pub(crate) fn allows_copy(&self) -> bool {
        matches!(self, Self::Copy | Self::CopyOnHold)
    }
}

pub(crate) fn eligibility(inbox: &Connection, record: &Record) -> rusqlite::Result<Eligibility> {
    let message = &record.message;
    let was_copied = inbox
        .prepare_cached("SELECT 1 FROM inbox WHERE message_id = ?2 UNION ALL SELECT 1 FROM audit WHERE target = ?1 AND did = 'RESEND'")?
        .exists([&message.message_id, &copy_id(&message.message_id)])?;
    Ok(if was_copied {
        Eligibility::AlreadyCopied
    } else if record.delivery.as_deref() == Some("DELIVERED")
        || superseded(inbox, &record.source, message)?.is_some()
    {
        Eligibility::Refused("the vendor has reported it as delivered")
    } else if super::was_cancelled_in_doubt(inbox, record.id, record.status)? {
        Eligibility::Refused(super::CANCELLED_IN_DOUBT)
    } else if !inbox.prepare_cached(HAS_PROOF)?.exists([record.id])? {
        Eligibility::Refused(why_no_proof(record.status))
    } else if super::requests::was_cancelled_late(inbox, record.id)? {
        Eligibility::Refused("the application has cancelled it")
    } else if record.wiped {
        Eligibility::Refused("its text has been deleted")
    } else if super::has_key(inbox, &record.source, &format!("{}{KEY_SUFFIX}", message.dedup_key))? {
        Eligibility::Refused("another message already has its key followed by #resend")
    } else if predates_adoption(inbox, record.id)? || needs_adopt(inbox)?.is_some() {
        Eligibility::CopyOnHold
    } else {
        Eligibility::Copy
    })
}

fn why_no_proof(status: Status) -> &'static str {
    match status {
        Status::Pending | Status::Sending => "it has not finished yet",
        Status::Held | Status::Parked => "it has not finished yet. Use `onceward release`",
        Status::Error => "its outcome is unknown. Ask the vendor, then use `onceward settle`",
        Status::Skipped | Status::Expired | Status::Cancelled => {
            "the vendor did not refuse it. To send it, insert it with a new dedup_key"
        }
        Status::Sent | Status::Failed => {
            "the customer may have it: the vendor has not confirmed a final failure of every request and channel"
        }
    }
}

fn copy_id(original: &MessageId) -> MessageId {
    let digest = ring::digest::digest(&ring::digest::SHA256, original.as_str().as_bytes());
    MessageId::new(format!("{ID_PREFIX}{}", fingerprint::hex(&digest.as_ref()[..13])))
}

/// If this is a copy, and a message that it descends from was delivered after all: the reason to cancel it.
pub(crate) fn superseded(
    inbox: &Connection,
    source: &str,
    copy: &Message,
) -> rusqlite::Result<Option<String>> {
    let (mut key, mut id) = (copy.dedup_key.as_str(), copy.message_id.clone());
    while let Some(original_key) = key.strip_suffix(KEY_SUFFIX) {
        let original: Option<(MessageId, bool)> = inbox
            .prepare_cached("SELECT message_id, delivery IS 'DELIVERED' AS is_delivered FROM inbox WHERE source = ?1 AND dedup_key = ?2")?
            .query_row([source, original_key], |row| Ok((row.lossy("message_id")?, row.get("is_delivered")?)))
            .optional()?;
        match original.filter(|(original, _)| copy_id(original) == id) {
            None => break,
            Some((original, true)) => return Ok(Some(superseded_by(&original))),
            Some((original, false)) => (key, id) = (original_key, original),
        }
    }
    Ok(None)
}

fn superseded_by(original: &MessageId) -> String {
    ReasonCode::OriginalDelivered
        .with(format_args!("the original message {original} was delivered after all"))
}

impl Turn<'_> {
    /// Copies a message if it is eligible. The copy is rendered and checked against opt-outs when it is claimed.
    pub(crate) fn resend(
        &self,
        id: i64,
        destination: Option<&str>,
        by: &By,
    ) -> rusqlite::Result<Eligibility> {
        let Some(record) = records(self, &[id])?.pop() else {
            return Ok(Eligibility::Refused("it has been deleted"));
        };
        let eligibility = eligibility(self, &record)?;
        let initial = match eligibility {
            Eligibility::Copy => InitialStatus::Wait,
            Eligibility::CopyOnHold => InitialStatus::Hold(
                ReasonCode::Adopted.with("this copy may already have been made and sent before a restore"),
            ),
            Eligibility::AlreadyCopied | Eligibility::Refused(_) => return Ok(eligibility),
        };
        let original = &record.message.message_id;
        let mut message = Message {
            message_id: copy_id(original),
            created_at_ms: self.now_ms,
            not_before_ms: self.now_ms,
            ..self.input(id)?
        };
        message.dedup_key += KEY_SUFFIX;
        if let Some(name) = destination {
            message.destination = DestinationName::new(name);
        }
        let copy = self.take_over(&record.source, &Arrival { message, initial })?;
        // The opt-outs of every destination that the original has passed through apply to the copy too.
        self.prepare_cached(
            "INSERT INTO audit (at_ms, who, did, target, before, after)
             SELECT at_ms, who, did, ?2, before, after FROM audit WHERE target = ?1 AND did = 'FAILOVER'",
        )?
        .execute(params![original, copy])?;
        self.audit(by, original.as_str(), None, Some(copy.as_str()))?;
        self.audit(&By { did: "COPY", ..by.clone() }, copy.as_str(), Some(original.as_str()), None)?;
        Ok(eligibility)
    }

    /// Cancels the waiting copies of a message that was delivered. One that is in flight is checked again if it needs a retry.
    pub(super) fn cancel_copies(&self, original: &MessageId) -> rusqlite::Result<()> {
        let mut select = self.prepare_cached("SELECT id, status FROM inbox WHERE message_id = ?1")?;
        let mut copy = copy_id(original);
        while let Some((id, status)) =
            select.query_row([&copy], |row| Ok((row.get("id")?, row.lossy("status")?))).optional()?
        {
            if matches!(status, Status::Pending | Status::Held | Status::Parked) {
                self.move_on(id, status, Status::Cancelled, Some(&superseded_by(original)))?;
            }
            copy = copy_id(&copy);
        }
        Ok(())
    }
}
