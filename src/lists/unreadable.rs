//! What can still be read of the invalid rows of a file. An update must not take their messages for
//! those of deleted rows.
//!
//! A waiting message without a valid row is held if an invalid row has its number. If that row's
//! number is itself invalid, every such message is held, unless its time and its name or key cell
//! rule the row out.

use std::collections::BTreeSet;

use jiff::civil::DateTime;

use super::compose::Composer;
use super::key::RowKey;
use super::members::{Known, Person};
use crate::spreadsheet::table::Row;

#[derive(Default)]
pub(super) struct Unreadable {
    /// The recipients of the invalid rows whose phone number is valid.
    recipients: BTreeSet<[u8; 10]>,
    /// The names, key cells and appointments of the rows without a valid number.
    names: BTreeSet<u64>,
    key_cells: BTreeSet<u64>,
    appointments: BTreeSet<DateTime>,
    /// For each such row: whether it has a name, and whether it has a key cell.
    clues: BTreeSet<(bool, bool)>,
}

impl Unreadable {
    pub(super) fn add(&mut self, composer: &Composer<'_>, row: &Row<'_>) {
        if !composer.has_cells_in_place(row) {
            self.clues.insert((false, false));
        } else if let Some(key) = composer.key_of(row) {
            self.recipients.insert(key.recipient);
        } else {
            let Person { name, key_cell } = Person::of(&composer.sheet_row(row));
            self.names.extend(name);
            self.key_cells.extend(key_cell);
            if let Some((_, appointment)) = composer.appointment(row) {
                self.appointments.insert(appointment.at);
            }
            self.clues.insert((name.is_some(), key_cell.is_some()));
        }
    }

    /// Whether a message may belong to one of the invalid rows. False only if something
    /// distinguishes it from each of them.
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
            || !self.clues.iter().all(is_comparable)
    }
}
