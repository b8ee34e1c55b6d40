//! A message must not go unseen once a correction has called it into question.
//!
//! When a key conflict or a return arrives, the waiting versions with another number are held with
//! `NUMBER_CORRECTED`. The scheduled ones with its number are held with `TEXT_CORRECTED`, unless the customer
//! would get the same from both.
//!
//! A version with another number that a vendor has had cannot be held, so it gets [`Fact::NumberCorrected`] instead. It is held
//! if it returns to the queue, and a bulk resend skips it.
//!
//! # Invariants
//!
//! - **Only a decision on a named message lifts `NUMBER_CORRECTED`.** A person releases the held
//!   message, or cancels or releases its correction. A bulk action, an erasure and an expiry say nothing
//!   about which number is right.
//! - **Only a cancellation of its corrections frees a message from `TEXT_CORRECTED`,** also in bulk. One that
//!   was released, has failed or has expired still shows that the earlier text is wrong.

use std::collections::{BTreeMap, HashSet};

use rusqlite::{Connection, Result};

use super::Subject;
use crate::model::fingerprint::canonical;
use crate::model::lifecycle::Status;
use crate::model::reason::{Holds, ReasonCode};
use crate::store::inbox::record::event_group::{self, Lineage};
use crate::store::inbox::rules::latest::{is_same_time, stands};
use crate::store::inbox::{Fact, Record, records};

pub(super) fn due(inbox: &Connection, subject: &Subject<'_>) -> Result<Option<String>> {
    Ok(Fact::NumberCorrected
        .is_true_of(inbox, subject.id())?
        .then(reason))
}

fn reason() -> String {
    ReasonCode::NumberCorrected.with("a correction with its key has another number")
}

/// The hold that a waiting version gets for this correction, if any.
pub(in crate::store::inbox) fn hold_of(version: &Record, correction: &Record) -> Option<String> {
    // No release can send a message to an invalid number.
    if version.is_held_conflict() || version.holds().has(ReasonCode::InvalidRecipient) {
        return None;
    }
    if version.number() != correction.number() {
        return Some(reason());
    }

    let (old, new) = (version.outgoing(), correction.outgoing());
    let is_scheduled = old.not_before_ms > old.created_at_ms;
    let is_the_same = old.class == new.class
        && canonical(&old.payload) == canonical(&new.payload)
        && is_same_time(old.not_before_ms, new.not_before_ms);
    (is_scheduled && !is_the_same)
        .then(|| ReasonCode::TextCorrected.with("a correction with its key has other content"))
}

/// The held corrections on which an action decides, as inbox rows.
#[derive(Clone, Default)]
pub(crate) struct Decided {
    /// Those that a person has named, to release or cancel them.
    pub(crate) named: Vec<i64>,
    pub(crate) cancelled: Vec<i64>,
}

impl Decided {
    /// Parts for one turn each. A person names few, so only a bulk cancellation is divided.
    pub(crate) fn in_parts(self, size: usize) -> Vec<Self> {
        if !self.named.is_empty() {
            return vec![self];
        }
        let part = |cancelled: &[i64]| Self {
            named: Vec::new(),
            cancelled: cancelled.to_vec(),
        };
        self.cancelled.chunks(size).map(part).collect()
    }
}

/// A message as it was, and which of the two holds it loses.
pub(crate) struct Freed {
    pub(crate) record: Record,
    pub(crate) codes: Vec<ReasonCode>,
}

impl Freed {
    /// Whether it returns to the queue.
    pub(crate) fn has_no_other_hold(&self) -> bool {
        let others = self.record.holds().only(|code| !self.codes.contains(&code));
        self.record.status == Status::Held && others.is_empty()
    }

    pub(crate) fn was_for_number(&self) -> bool {
        self.codes.contains(&ReasonCode::NumberCorrected)
    }
}

/// The messages that lose a hold, or that fact, by these decisions. The result is the same before and
/// after them.
pub(crate) fn freed_by(inbox: &Connection, decided: &Decided) -> Result<Vec<Freed>> {
    let [named, cancelled] = [&decided.named, &decided.cancelled].map(HashSet::<&i64>::from_iter);
    let all = Vec::from_iter(named.union(&cancelled).map(|id| **id));

    let mut events = BTreeMap::<_, Vec<Record>>::new();
    for correction in records(inbox, &all)? {
        let key = Lineage::of(inbox, &correction)?.event_key().to_owned();
        let event = (correction.source.clone(), key);
        events.entry(event).or_default().push(correction);
    }

    let mut freed = Vec::new();
    for ((source, key), corrections) in events {
        let mut members = event_group::members(inbox, &source, &key)?;
        members.retain(|member| !named.contains(&member.id) && !cancelled.contains(&member.id));
        let are_all_cancelled = corrections.iter().all(|one| cancelled.contains(&one.id));

        for held in &members {
            let differs = |other: &Record| other.number() != held.number();
            let is_questioned = held.holds().has(ReasonCode::NumberCorrected)
                || Fact::NumberCorrected.is_true_of(inbox, held.message.message_id.as_str())?;
            let frees_number = is_questioned
                && corrections
                    .iter()
                    .any(|one| named.contains(&one.id) && differs(one))
                && !members
                    .iter()
                    .any(|other| other.is_held_conflict() && differs(other));
            let frees_text = are_all_cancelled
                && held.holds().has(ReasonCode::TextCorrected)
                && stands(inbox, held, |id| cancelled.contains(&id))?;

            let mut codes = Vec::from_iter(frees_number.then_some(ReasonCode::NumberCorrected));
            codes.extend(frees_text.then_some(ReasonCode::TextCorrected));
            if !codes.is_empty() {
                let record = held.clone();
                freed.push(Freed { record, codes });
            }
        }
    }
    Ok(freed)
}

/// Whether a message is on hold only for a correction of its text.
pub(crate) fn waits_only_for_correction(holds: Holds<'_>) -> bool {
    !holds.is_empty() && holds.without(ReasonCode::TextCorrected).is_empty()
}
