//! A message must not go to a number that a correction has called into question.
//!
//! When a key conflict with another number arrives, the waiting versions of its key are held with
//! `NUMBER_CORRECTED`. A correction that is inserted again is a duplicate, and holds nothing.
//!
//! A version that a vendor has had cannot be held, so it gets [`Fact::NumberCorrected`] instead. It is held
//! if it returns to the queue, and a bulk resend skips it.
//!
//! # Invariant
//!
//! **Only a decision on a named message lifts this hold.** A person releases the held message, or
//! cancels or releases its correction. A bulk action, an erasure and an expiry say nothing about which
//! number is right.

use std::collections::{BTreeMap, HashSet};

use rusqlite::{Connection, Result};

use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::ReasonCode;
use crate::store::inbox::record::event_group::{self, Lineage};
use crate::store::inbox::{By, Fact, Record, Turn, named, records};

/// The messages that lose this hold, or that fact, by a decision on these corrections, which are inbox rows. The
/// result is the same before and after that decision.
pub(crate) fn freed_by(inbox: &Connection, decided: &[i64]) -> Result<Vec<Record>> {
    let mut events = BTreeMap::<_, Vec<Record>>::new();
    for correction in records(inbox, decided)? {
        let key = Lineage::of(inbox, &correction)?.event_key().to_owned();
        let event = (correction.source.clone(), key);
        events.entry(event).or_default().push(correction);
    }

    let decided: HashSet<&i64> = decided.iter().collect();
    let mut freed = Vec::new();
    for ((source, key), corrections) in events {
        let mut members = event_group::members(inbox, &source, &key)?;
        members.retain(|member| !decided.contains(&member.id));

        for held in &members {
            let differs = |other: &Record| other.number() != held.number();
            let is_questioned = held.holds().has(ReasonCode::NumberCorrected)
                || Fact::NumberCorrected.is_true_of(inbox, held.message.message_id.as_str())?;
            if is_questioned
                && corrections.iter().any(differs)
                && !members
                    .iter()
                    .any(|other| other.is_held_conflict() && differs(other))
            {
                freed.push(held.clone());
            }
        }
    }
    Ok(freed)
}

/// Whether a message that is [`freed_by`] a decision returns to the queue.
pub(crate) fn has_no_other_hold(record: &Record) -> bool {
    let others = record.holds().without(ReasonCode::NumberCorrected);
    record.status == Status::Held && others.is_empty()
}

fn reason() -> String {
    ReasonCode::NumberCorrected.with("a correction with its key has another number")
}

impl Turn<'_> {
    /// Holds the waiting versions whose number differs from that of the new correction `id`.
    pub(in crate::store::inbox) fn hold_for_corrected_number(&self, id: &MessageId) -> Result<()> {
        let found = records(self, &named(self, id.as_str(), None)?)?.pop();
        found.map_or(Ok(()), |correction| self.hold_for(&correction))
    }

    /// Applies the held corrections of a key to its original, which a shared outbox has delivered
    /// after them, because it was scheduled for later.
    pub(in crate::store::inbox) fn hold_for_earlier_corrections(
        &self,
        source: &str,
        key: &str,
    ) -> Result<()> {
        let members = event_group::members(self, source, key)?;
        members.iter().try_for_each(|member| self.hold_for(member))
    }

    /// Holds a message that has returned to the queue, if its number was corrected while it was in
    /// flight or had an unknown outcome. Returns whether it did.
    pub(crate) fn apply_late_correction(&self, id: i64, message_id: &MessageId) -> Result<bool> {
        if !Fact::NumberCorrected.is_true_of(self, message_id.as_str())? {
            return Ok(false);
        }
        self.retract(Fact::NumberCorrected, message_id.as_str())?;
        self.hold(&[id], &reason())?;
        Ok(true)
    }

    fn hold_for(&self, correction: &Record) -> Result<()> {
        // The number of an erased one is unknown.
        if !correction.is_held_conflict() || correction.wiped {
            return Ok(());
        }

        let lineage = Lineage::of(self, correction)?;
        let mut versions =
            event_group::released_members(self, &correction.source, lineage.event_key())?;
        // No release can send a message to an invalid number.
        versions.retain(|version| {
            version.number() != correction.number()
                && !version.is_held_conflict()
                && !version.holds().has(ReasonCode::InvalidRecipient)
        });

        for version in &versions {
            let has_request = matches!(
                version.status,
                Status::Sending | Status::Error | Status::Failed | Status::Sent
            );
            if has_request && !version.is_delivered() {
                self.establish(
                    Fact::NumberCorrected,
                    version.message.message_id.as_str(),
                    "",
                )?;
            }
        }

        let ids = Vec::from_iter(versions.iter().map(|version| version.id));
        self.hold(&ids, &reason())
    }

    /// Lifts the hold of the messages that are [`freed_by`] these corrections, and returns those
    /// messages as they were. Their other holds stay.
    pub(crate) fn free_corrected(&self, decided: &[i64], by: &By) -> Result<Vec<Record>> {
        let freed = freed_by(self, decided)?;
        for record in &freed {
            self.retract(Fact::NumberCorrected, record.message.message_id.as_str())?;
            if record.holds().has(ReasonCode::NumberCorrected) {
                self.lift_hold(record, ReasonCode::NumberCorrected, by)?;
            }
        }
        Ok(freed)
    }
}
