//! Holds and frees the versions that a correction questions. See
//! `rules/holds/corrected.rs`.

use rusqlite::Result;

use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::markers;
use crate::store::inbox::history::facts::by_application;
use crate::store::inbox::record::event_group::{self, Lineage};
use crate::store::inbox::rules::holds::corrected::{Decided, Freed, freed_by, hold_of};
use crate::store::inbox::{By, Did, Fact, Record, Turn, named, records};

impl Turn<'_> {
    /// Holds the waiting versions that the new correction `id` questions.
    pub(in crate::store::inbox) fn hold_for_correction(&self, id: &MessageId) -> Result<()> {
        let found = records(self, &named(self, id.as_str(), None)?)?.pop();
        // The number of an erased one is unknown.
        let held = found.filter(|one| one.is_held_conflict() && !one.wiped);
        held.map_or(Ok(()), |correction| self.hold_for(&correction))
    }

    /// Applies the corrections of a key to its original, which a shared outbox has delivered after
    /// them, because it was scheduled for later or waited in line.
    pub(in crate::store::inbox) fn hold_for_earlier_corrections(
        &self,
        source: &str,
        key: &str,
    ) -> Result<()> {
        let members = event_group::members(self, source, key)?;
        let Some((original, later)) = members.split_first() else {
            return Ok(());
        };

        for correction in later.iter().filter(|one| one.is_conflict() && !one.wiped) {
            if correction.is_held_conflict() {
                self.hold_for(correction)?;
            } else if correction.status != Status::Cancelled
                && correction.number() == original.number()
                && let Some(hold) = hold_of(original, correction)
            {
                self.hold(&[original.id], &hold)?;
            }
        }
        Ok(())
    }

    /// Holds the waiting versions that differ from `correction`, which is what the application says now.
    pub(in crate::store::inbox) fn hold_for(&self, correction: &Record) -> Result<()> {
        let lineage = Lineage::of(self, correction)?;
        let versions =
            event_group::released_members(self, &correction.source, lineage.event_key())?;
        for version in &versions {
            let Some(hold) = hold_of(version, correction) else {
                continue;
            };

            let has_request = version.shows_request();
            if has_request && !version.is_delivered() && version.number() != correction.number() {
                self.establish(
                    Fact::NumberCorrected,
                    version.message.message_id.as_str(),
                    "",
                )?;
            }
            if version.status == Status::Pending {
                self.note_correction(version)?;
            }
            self.hold(&[version.id], &hold)?;
        }
        Ok(())
    }

    /// Tells a message's history, and any open question about it, that it is no longer the latest.
    pub(in crate::store::inbox) fn note_correction(&self, version: &Record) -> Result<()> {
        let by = by_application(&version.source, Did::Correct);
        self.audit(&by, version.message.message_id.as_str(), None, None)
    }

    /// Lifts the holds of the messages that are [`freed_by`] these decisions, and returns those
    /// messages as they were. Their other holds stay.
    pub(crate) fn free_corrected(&self, decided: &Decided, by: &By) -> Result<Vec<Freed>> {
        let freed = freed_by(self, decided)?;
        let by = &By {
            note: Some(markers::FREED.into()),
            ..by.clone()
        };
        for one in &freed {
            if one.was_for_number() {
                self.retract(
                    Fact::NumberCorrected,
                    one.record.message.message_id.as_str(),
                )?;
            }
            for &code in &one.codes {
                let current = records(self, &[one.record.id])?.pop();
                if let Some(record) = current.filter(|record| record.holds().has(code)) {
                    self.lift_hold(&record, code, by)?;
                }
            }
        }
        Ok(freed)
    }
}
