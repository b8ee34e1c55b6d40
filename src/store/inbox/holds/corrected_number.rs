//! Holds and frees the versions whose number a correction questions. See
//! `rules/holds/corrected_number.rs`.

use rusqlite::Result;

use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::ReasonCode;
use crate::store::inbox::record::event_group::{self, Lineage};
use crate::store::inbox::rules::holds::corrected_number::{freed_by, reason};
use crate::store::inbox::{By, Fact, Record, Turn, named, records};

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
