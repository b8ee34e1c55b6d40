//! `resend`: sends a failed message again, as a copy with its own row, key and id.
//!
//! A message is refused if it was retried after an ERROR, or has a report from a vendor from which
//! it had been moved away.
//!
//! # Invariants
//!
//! - **A message that a vendor had is sent again only as a copy, with stored proof of its
//!   failure.** `src/store/inbox/rules/objection.rs` checks that proof.
//!   A person can waive one part of it, the report of a fallback that the account could not pay for.
//! - **A message has at most one copy.** The copy's id derives from its parent's (see
//!   `relation.rs`), which makes a second one impossible.
//! - **A waiting copy is cancelled if its original is delivered after all,** or if a correction is
//!   released.

use rusqlite::{OptionalExtension, Result};

use crate::config::Settings;
use crate::model::lifecycle::Status;
use crate::model::message::{DestinationName, Message, MessageId};
use crate::model::reason::{Occasion, ReasonCode};
use crate::model::recipient::for_sending;
use crate::store::db::Lossy;
use crate::store::inbox::record::event_group::{self, Lineage};
use crate::store::inbox::record::relation::{self, Relation, Role, copy_id};
use crate::store::inbox::record::{age, list_keys};
use crate::store::inbox::rules::holds::{Context, Subject, due};
use crate::store::inbox::rules::lost_fallback;
use crate::store::inbox::rules::objection::Objection;
use crate::store::inbox::rules::resend::{Eligibility, NewCopy, Proof, eligibility};
use crate::store::inbox::{
    Arrival, By, Did, Fact, InitialStatus, Record, Turn, has_key, named, records,
};

/// How `resend` copies one message.
#[derive(Clone, Default)]
pub(crate) struct CopyTerms {
    /// Set if the original's destination is no longer in the settings.
    pub(crate) destination: Option<String>,
    /// A filter has selected the message. Its copy then inherits its age (`record/age.rs`), and does not
    /// delay fresh messages.
    pub(crate) is_in_bulk: bool,
    pub(crate) proof: Proof,
}

/// The ordering key for the copies of messages with this one. Copies keep their order among
/// themselves. Under the original's key, they would wait for its later messages, which can be weeks
/// away. `erase` ignores the `#` when it compares ordering keys, and the result fits the 200
/// characters of a shared outbox.
fn ordering_key_of_copies(key: &str) -> String {
    key.chars().take(199).chain(['#']).collect()
}

fn delivered_after_all(original: &MessageId) -> String {
    ReasonCode::OriginalDelivered.with(format_args!(
        "the original message {original} was delivered after all"
    ))
}

/// The hold for a copy that a restore may have lost, and that may therefore have been sent.
fn possibly_repeated() -> InitialStatus {
    InitialStatus::Hold(
        ReasonCode::Adopted
            .with("this resent copy may already have been made and sent before a restore"),
    )
}

impl Turn<'_> {
    /// Copies a message if it is eligible. The copy is rendered and checked against opt-outs when
    /// it is claimed.
    pub(crate) fn resend(
        &self,
        id: i64,
        terms: &CopyTerms,
        by: &By,
        settings: Option<&Settings>,
    ) -> rusqlite::Result<Eligibility> {
        let Some(record) = records(self, &[id])?.pop() else {
            return Ok(Err(Objection::Deleted));
        };

        let context = Context {
            is_in_bulk: terms.is_in_bulk,
            ..self.context(settings)
        };
        let mut new = match eligibility(self, &record, terms.proof)? {
            Ok(new) => new,
            refused => return Ok(refused),
        };
        new.holds = due(context, &Subject::of(&record), Occasion::Resend)?;

        let copy = self.insert_copy(&record, terms, &new, by)?;
        if terms.is_in_bulk {
            let age_from_ms = age::start_of_copy_ms(self, &record)?;
            self.establish(Fact::AgeFrom, copy.as_str(), &age_from_ms.to_string())?;
        } else {
            self.pass_list_hold(&record.message.dedup_key, copy.as_str())?;
        }
        Ok(Ok(new))
    }

    /// Inserts a copy of `parent` without checking its eligibility, and returns the copy's id.
    pub(super) fn insert_copy(
        &self,
        parent: &Record,
        terms: &CopyTerms,
        new: &NewCopy,
        by: &By,
    ) -> rusqlite::Result<MessageId> {
        let original = &parent.message.message_id;
        let mut message = Message {
            message_id: copy_id(original),
            created_at_ms: self.now_ms,
            not_before_ms: self.now_ms,
            ..parent.message.clone()
        };
        // Behind a list, such a copy could miss its deadline, or keep its later ones waiting.
        let is_pressing = message.priority == 0
            || message.expires_at_ms.is_some()
            || message.ordering_key.is_some();
        if terms.is_in_bulk && !is_pressing {
            message.priority = list_keys::PRIORITY;
        }
        for key in relation::copy_keys(&parent.message.dedup_key) {
            if !has_key(self, &parent.source, &key)? {
                message.dedup_key = key;
                break;
            }
        }
        if !parent.is_copy() {
            message.ordering_key = message.ordering_key.as_deref().map(ordering_key_of_copies);
        }
        if let Some(number) = parent
            .former_region(self.region)
            .and_then(|region| for_sending(&message.recipient, region))
        {
            message.recipient = number;
        }
        if let Some(name) = &terms.destination {
            message.destination = DestinationName::new(name);
        }

        let relation = Relation {
            role: Role::Copy,
            parent: parent.message.dedup_key.clone(),
        };
        let initial = if new.may_repeat {
            possibly_repeated()
        } else {
            InitialStatus::Wait
        };
        let arrival = Arrival { message, initial };
        let copy = self.ingest_as(&parent.source, &arrival, None, Some(&relation))?;

        // A payload that is not neutral keeps its recipient's spelling, so only `phone` knows the
        // country.
        if parent.region_of_phone(self.region).is_some() {
            self.execute(
                "UPDATE inbox SET phone = ?2 WHERE message_id = ?1",
                (copy.as_str(), &parent.phone),
            )?;
        }

        if !new.holds.is_empty() {
            for holder in records(self, &named(self, copy.as_str(), None)?)? {
                self.store_holds(&new.holds, &Subject::of(parent), &holder)?;
            }
        }

        // The opt-outs of a former destination apply to the copy too, and so do the producer's
        // choice and a person's decision on its region. Its key contains the original's.
        for fact in [
            Fact::FailedOver,
            Fact::NamedDestination,
            Fact::HeldForRegion,
            Fact::NamesErased,
        ] {
            for value in fact.values(self, original.as_str())? {
                self.establish(fact, copy.as_str(), &value)?;
            }
        }

        self.audit(by, original.as_str(), None, Some(copy.as_str()))?;
        self.audit(
            &by.doing(Did::Copy),
            copy.as_str(),
            Some(original.as_str()),
            None,
        )?;
        Ok(copy)
    }

    /// The reason to cancel a copy, if one of its ancestors was delivered after all, or may have been.
    pub(crate) fn needless_copy(
        &self,
        id: i64,
        message: &Message,
    ) -> rusqlite::Result<Option<String>> {
        if !relation::is_copy_id(&message.message_id) {
            return Ok(None);
        }
        let Some(record) = records(self, &[id])?.pop() else {
            return Ok(None);
        };

        let lineage = Lineage::of(self, &record)?;
        if let Some(original) = lineage.delivered() {
            return Ok(Some(delivered_after_all(&original.message.message_id)));
        }

        for ancestor in lineage.ancestors() {
            let id = ancestor.message.message_id.as_str();
            if lost_fallback::is_contradicted(self, id)? {
                let why = format!(
                    "the vendor has since reported on the fallback of {id}, so the customer may have it"
                );
                return Ok(Some(ReasonCode::Cancel.with(why)));
            }
        }
        Ok(None)
    }

    /// Cancels the waiting copies of a delivered message. A copy in flight is checked again if it
    /// needs a retry.
    pub(in crate::store::inbox) fn cancel_copies(
        &self,
        original: &MessageId,
    ) -> rusqlite::Result<()> {
        let mut select =
            self.prepare_cached("SELECT id, status FROM inbox WHERE message_id = ?1")?;

        let mut copy = copy_id(original);
        while let Some((id, status)) = select
            .query_row([&copy], |row| {
                Ok((row.get("id")?, row.lossy::<Status>("status")?))
            })
            .optional()?
        {
            if status.is_waiting() {
                let reason = delivered_after_all(original);
                self.move_on(id, status, Status::Cancelled, Some(&reason))?;
            }
            copy = copy_id(&copy);
        }
        Ok(())
    }

    /// Cancels the copies that a released key conflict supersedes. They would deliver the old text
    /// after the correction.
    pub(in crate::store::inbox) fn cancel_superseded_copies(
        &self,
        released: &Record,
        by: &By,
    ) -> rusqlite::Result<()> {
        let lineage = Lineage::of(self, released)?;
        if !event_group::may_have_open_copies(self, &released.source, lineage.event_key())? {
            return Ok(());
        }

        let reason = ReasonCode::Cancel.with(format_args!(
            "superseded by {}",
            released.message.message_id
        ));
        for copy in event_group::members(self, &released.source, lineage.event_key())? {
            if copy.is_copy()
                && copy.id != released.id
                && !copy.status.is_finished()
                && event_group::is_superseded(self, &copy)?
            {
                self.cancel(&copy, Some(&reason), &by.doing(Did::Cancel))?;
            }
        }
        Ok(())
    }

    /// Makes bulk resends skip a message for which a bulk cancellation has come too late.
    pub(crate) fn note_matched_cancellation(&self, record: &Record, by: &By) -> Result<()> {
        let id = record.message.message_id.as_str();
        self.establish(Fact::MatchedCancellation, id, &by.who)
    }
}
