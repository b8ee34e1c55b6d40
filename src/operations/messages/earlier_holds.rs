//! Warns a bulk `hold` of the matches that an operator has held before. A message has room for one
//! operator's hold, so these keep the earlier one.

use super::batch::{Changed, for_each_match};
use super::lift::OperatorHold;
use crate::model::lifecycle::Status;
use crate::operations::text::words;
use crate::operations::{Filter, Operator, Refusal, Selection};

#[derive(Default)]
pub(super) struct EarlierHolds {
    with_same_note: u32,
    with_other_note: u32,
}

impl EarlierHolds {
    /// Counts them. Call this before the new holds are placed.
    pub(super) fn among(
        operator: &Operator,
        selection: &Selection,
        note: Option<&str>,
    ) -> Result<Self, Refusal> {
        let held = selection.with(Filter {
            states: vec![Status::Held],
            ..selection.filter.clone()
        });
        let same = OperatorHold {
            note: Some(note.unwrap_or_default().to_owned()),
        };

        let mut found = Self::default();
        for_each_match(operator, &held, |records| {
            for record in &records {
                if same.is_among(&record.holds()) {
                    found.with_same_note += 1;
                } else if OperatorHold::default().is_among(&record.holds()) {
                    found.with_other_note += 1;
                }
            }
            Ok(())
        })?;
        Ok(found)
    }

    pub(super) fn summarize(&self, changed: &mut Changed) {
        if self.with_other_note > 0 {
            let many = words::count(self.with_other_note, "match keeps", "matches keep");
            changed.text += &format!(
                " Warning: {many} an earlier hold with another note instead, and will go when that is lifted."
            );
        }

        // Without a new hold, this is only a repeat.
        if self.with_same_note > 0 && changed.changed > 0 {
            let many = words::count(self.with_same_note, "match was", "matches were");
            changed.text += &format!(
                " Warning: {many} already on hold with the same note, or also without one. `release --operator-hold` cannot tell those from yours."
            );
        }
    }
}
