//! What can still be read of the invalid rows of a file. An update must not take their messages for
//! those of deleted rows.

use std::collections::BTreeSet;

use jiff::civil::DateTime;

use super::compose::Composer;
use super::key::RowKey;
use super::members::{Known, Person};
use crate::spreadsheet::table::Row;

#[derive(Default)]
pub(super) struct Unreadable {
    recipients: BTreeSet<[u8; 10]>,
    /// These are of the rows without a valid number.
    names: BTreeSet<u64>,
    key_cells: BTreeSet<u64>,
    appointments: BTreeSet<DateTime>,
    /// Whether such a row has a name, and whether it has a key cell.
    marks: BTreeSet<(bool, bool)>,
}

impl Unreadable {
    pub(super) fn add(&mut self, composer: &Composer<'_>, row: &Row<'_>) {
        if !composer.has_cells_in_place(row) {
            self.marks.insert((false, false));
        } else if let Some(key) = composer.key_of(row) {
            self.recipients.insert(key.recipient);
        } else {
            let Person { name, key_cell } = Person::of(&composer.sheet_row(row));
            self.names.extend(name);
            self.key_cells.extend(key_cell);
            self.appointments.extend(
                composer
                    .appointment(row)
                    .map(|(_, appointment)| appointment.at),
            );
            self.marks.insert((name.is_some(), key_cell.is_some()));
        }
    }

    /// False only if something tells the message from each of the rows.
    pub(super) fn may_own(
        &self,
        key: RowKey,
        known: &Known,
        appointment: Option<DateTime>,
    ) -> bool {
        let Person { name, key_cell } = known.person;
        let is_comparable = |(has_name, has_key): &(bool, bool)| {
            *has_name && name.is_some() || *has_key && key_cell.is_some()
        };
        self.recipients.contains(&key.recipient)
            || name.is_some_and(|name| self.names.contains(&name))
            || key_cell.is_some_and(|cell| self.key_cells.contains(&cell))
            || appointment.is_some_and(|at| self.appointments.contains(&at))
            || !self.marks.iter().all(is_comparable)
    }
}
