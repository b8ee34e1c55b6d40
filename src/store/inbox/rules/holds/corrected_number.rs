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

use super::Subject;
use crate::model::lifecycle::Status;
use crate::model::reason::ReasonCode;
use crate::store::inbox::record::event_group::{self, Lineage};
use crate::store::inbox::{Fact, Record, records};

pub(super) fn due(inbox: &Connection, subject: &Subject<'_>) -> Result<Option<String>> {
    Ok(Fact::NumberCorrected
        .is_true_of(inbox, subject.id())?
        .then(reason))
}

pub(in crate::store::inbox) fn reason() -> String {
    ReasonCode::NumberCorrected.with("a correction with its key has another number")
}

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
