//! Groups the changes of an update for display: one line for each customer, as the person who
//! edited the sheet sees it. A move can be two changes of messages, such as a call and a new
//! reminder.

use std::collections::BTreeMap;

use super::{RowAction, RowChange, UpdateReport};
use crate::store::inbox::lists::sheet_rows::{SheetRow, number_of};

pub(crate) struct Line<'a> {
    /// The change for the row in the file or, without one, for the row that is gone.
    pub(crate) change: &'a RowChange,
    /// The change for the message that a new one replaces.
    pub(crate) replaced: Option<&'a RowChange>,
    pub(crate) call: Option<&'a RowChange>,
    /// Another line removes a row with the same name and masked number, but another number.
    pub(crate) has_lookalike: bool,
}

impl<'a> Line<'a> {
    pub(crate) fn old_row(&self) -> Option<&'a SheetRow> {
        if self.change.row.number.is_none() {
            Some(&self.change.row)
        } else if let Some(replaced) = self.replaced {
            Some(&replaced.row)
        } else {
            self.change.earlier.as_ref()
        }
    }

    pub(crate) fn new_row(&self) -> Option<&'a SheetRow> {
        Some(&self.change.row).filter(|row| row.number.is_some())
    }

    /// The former phone number, masked, if the number has changed.
    pub(crate) fn old_recipient(&self) -> Option<&'a str> {
        self.replaced
            .filter(|old| !has_same_number(old, self.change))
            .map(|old| old.recipient.as_str())
    }

    /// Whether this line's new row seems to be the same booking as a row that is gone. This affects
    /// only the display.
    fn continues(&self, gone: &RowChange) -> bool {
        let old = &gone.row;
        let new = &self.change.row;
        let is_new = matches!(self.change.action, RowAction::Add | RowAction::Return)
            && self.replaced.is_none();
        let has_its_origin = self
            .change
            .earlier
            .as_ref()
            .is_none_or(|origin| origin.appointment == old.appointment);
        let has_new_number =
            old.name.is_some() && old.appointment.is_some() && old.appointment == new.appointment;

        is_new
            && has_its_origin
            && old.name == new.name
            && (has_same_number(gone, self.change) || has_new_number)
    }
}

fn has_same_number(one: &RowChange, other: &RowChange) -> bool {
    number_of(&one.dedup_key) == number_of(&other.dedup_key)
}

/// Marks the new rows that would look like a removed one. They get their own lines if the time has
/// changed too, or if the sheet has no names or appointments.
fn mark_lookalikes(lines: &mut [Line<'_>]) {
    let mut gone = BTreeMap::new();
    for line in lines.iter() {
        let change = line.change;
        if change.row.number.is_none() {
            gone.insert((&change.recipient, &change.row.name), change);
        }
    }

    for line in lines {
        let change = line.change;
        if matches!(change.action, RowAction::Add | RowAction::Return)
            && let Some(old) = gone.get(&(&change.recipient, &change.row.name))
        {
            line.has_lookalike = !has_same_number(old, change);
        }
    }
}

impl UpdateReport {
    /// The lines to show, beginning with the customers to call.
    pub(crate) fn lines(&self) -> Vec<Line<'_>> {
        let mut lines: Vec<Line<'_>> = Vec::new();
        // In reverse, new rows come before those that they replace, and calls come last.
        for change in self.changes.iter().rev() {
            let call = Some(change).filter(|change| change.action == RowAction::Call);
            let is_same = |other: &RowChange| {
                (&other.dedup_key, other.row.number) == (&change.dedup_key, change.row.number)
            };
            let is_gone = change.row.number.is_none() && change.action != RowAction::Hold;

            if call.is_some()
                && let Some(line) = lines
                    .iter_mut()
                    .find(|line| is_same(line.change) || line.replaced.is_some_and(is_same))
            {
                line.call = call;
            } else if is_gone
                && let Some(line) = lines.iter_mut().find(|line| line.continues(change))
            {
                line.replaced = Some(change);
                line.call = call;
            } else {
                lines.push(Line {
                    change,
                    replaced: None,
                    call,
                    has_lookalike: false,
                });
            }
        }

        mark_lookalikes(&mut lines);
        lines.reverse();
        lines.sort_by_key(|line| line.call.is_none());
        lines
    }
}
