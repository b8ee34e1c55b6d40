//! An upload that is repeated after a restore can leave out a row that the lost upload has sent. That row has no message to hold in
//! doubt, so it becomes a former row of another reminder to its number.

use super::key::RowKey;
use super::members::Known;
use super::plan::{Checked, Plan};
use super::schedule::Timing;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::admin::former_rows::FormerRow;

const ROWS_PER_TURN: usize = 100;

impl Plan<'_> {
    /// Whether a row was paired with a reminder that has gone, perhaps to somebody else.
    pub(super) fn has_anothers_reminder(&self, row: &Checked) -> bool {
        let has_gone = |known: &&Known| known.was_requested && !known.is_changeable() && !known.may_return;
        self.members.get(&row.key).filter(has_gone).is_some_and(|known| {
            match known.person.name {
                Some(name) => self.composer.person(&self.row(row.row)).name != Some(name),
                // Also one that was erased, or recovered from an outbox.
                None => self.is_outdated(row, known),
            }
        })
    }

    /// Whether a lost upload may have reminded the row. That matters after its deadline too, which an update can extend.
    pub(super) fn may_have_lost_reminder(&self, row: &Checked) -> bool {
        let Timing { not_before_ms, expires_at_ms } = row.timing;
        self.may_lack_rows
            && not_before_ms <= self.now_ms
            && !row.timing.has_expired(not_before_ms)
            && row.appointment.is_some_and(|own| !self.calendar.has_passed(Some(own.at), expires_at_ms))
    }

    pub(super) fn note_if_repeated(&mut self, row: &Checked) {
        let Some(appointment) = row.appointment.filter(|_| self.may_have_lost_reminder(row)) else { return };
        let mut former = FormerRow::in_doubt(
            self.composer.sheet_row(&self.row(row.row)),
            appointment.at,
            row.timing.expires_at_ms,
        );
        let may_be_erased = self.members.range(row.key.siblings()).any(|(_, known)| {
            known.content.is_none()
                && (!known.timing.has_expired(self.calendar.first_due_ms(appointment, row.timing))
                    || self.calendar.fits_deadline(appointment, row.timing, known.timing))
        });
        if may_be_erased {
            former = former.anonymous();
        }
        // Best is one that no update can change any more. An erased one must get no name.
        let keeper =
            self.members.range(row.key.siblings()).filter(|(_, known)| known.content.is_some()).min_by_key(
                |(_, known)| {
                    (
                        !known.was_requested,
                        known.is_changeable() || known.may_return,
                        known.appointment != Some(appointment.at),
                    )
                },
            );
        if let Some((key, _)) = keeper.filter(|(_, known)| !known.former.contains(&former)) {
            self.repeated.push((*key, former));
            self.report.new_doubts += 1;
        }
    }

    pub(super) fn store_repeated_rows(&self, operator: &Operator) -> Result<(), Refusal> {
        let with_key = |(key, former): &(RowKey, FormerRow)| (self.composer.dedup_key(*key), former.clone());
        for chunk in self.repeated.chunks(ROWS_PER_TURN) {
            let chunk = Vec::from_iter(chunk.iter().map(with_key));
            operator.write(move |turn| {
                chunk.iter().try_for_each(|(key, former)| turn.add_former_row(key, former))
            })?;
        }
        Ok(())
    }
}
