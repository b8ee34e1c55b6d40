//! Holds and frees the versions that a correction questions. See
//! `rules/holds/corrected.rs`.

use rusqlite::Result;

use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::store::inbox::record::event_group::{self, Lineage};
use crate::store::inbox::rules::holds::corrected::{
    Decided, Freed, freed_by, hold_of, still_corrects,
};
use crate::store::inbox::{By, Fact, Record, Turn, named, records};

impl Turn<'_> {
    /// Holds the waiting versions that the new correction `id` questions.
    pub(in crate::store::inbox) fn hold_for_correction(&self, id: &MessageId) -> Result<()> {
        let found = records(self, &named(self, id.as_str(), None)?)?.pop();
        let held = found.filter(Record::is_held_conflict);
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

        for correction in later {
            if correction.is_held_conflict() {
                self.hold_for(correction)?;
            } else if still_corrects(correction, original)
                && correction.number() == original.number()
                && let Some(hold) = hold_of(original, correction)
            {
                self.hold(&[original.id], &hold)?;
            }
        }
        Ok(())
    }

    fn hold_for(&self, correction: &Record) -> Result<()> {
        // The number of an erased one is unknown.
        if correction.wiped {
            return Ok(());
        }

        let lineage = Lineage::of(self, correction)?;
        let versions =
            event_group::released_members(self, &correction.source, lineage.event_key())?;
        for version in &versions {
            let Some(hold) = hold_of(version, correction) else {
                continue;
            };

            let has_request = matches!(
                version.status,
                Status::Sending | Status::Error | Status::Failed | Status::Sent
            );
            if has_request && !version.is_delivered() && version.number() != correction.number() {
                self.establish(
                    Fact::NumberCorrected,
                    version.message.message_id.as_str(),
                    "",
                )?;
            }
            self.hold(&[version.id], &hold)?;
        }
        Ok(())
    }

    /// Lifts the holds of the messages that are [`freed_by`] these decisions, and returns those
    /// messages as they were. Their other holds stay.
    pub(crate) fn free_corrected(&self, decided: &Decided, by: &By) -> Result<Vec<Freed>> {
        let freed = freed_by(self, decided)?;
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
