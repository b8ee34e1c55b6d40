//! What can still be read of the invalid rows of a file. An update must not take their messages for
//! those of deleted rows.
//!
//! A waiting message without a valid row is held if an invalid row has its number. If that row's
//! number is itself invalid, every such message is held, unless its time and its name or key cell
//! rule the row out. A row that is invalid only for an objection can be read in full, so it holds
//! only the message of its own appointment or key.

use std::collections::BTreeSet;

use jiff::civil::DateTime;

use crate::lists::options::key::RowKey;
use crate::lists::row::compose::Composer;
use crate::lists::row::person::Person;
use crate::lists::row::remark::RowRemark;
use crate::lists::stored::members::Known;
use crate::model::remark_code::{MARKED_VOID, REFUSES};
use crate::spreadsheet::table::Row;

/// What a row and its message have in common, whatever its other cells say.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Subject {
    /// A number and an appointment.
    Slot(RowKey, Option<DateTime>),
    Plain(RowKey),
}

impl Subject {
    pub(crate) fn of_row(composer: &Composer<'_>, row: &Row<'_>) -> Option<Self> {
        let appointment = composer.appointment_time(row);
        Some(Self::of_message(
            composer,
            composer.key_of(row)?,
            appointment,
        ))
    }

    pub(crate) fn of_message(
        composer: &Composer<'_>,
        key: RowKey,
        appointment: Option<DateTime>,
    ) -> Self {
        if composer.has_appointments() {
            Self::Slot(key.number(), appointment)
        } else {
            Self::Plain(key)
        }
    }
}

#[derive(Default)]
pub(crate) struct Unreadable {
    /// The rows with an objection.
    objecting: BTreeSet<Subject>,
    /// The recipients of the other invalid rows whose phone number is valid.
    recipients: BTreeSet<[u8; 10]>,
    /// The names, key cells and appointments of the rows without a valid number.
    names: BTreeSet<u64>,
    key_cells: BTreeSet<u64>,
    appointments: BTreeSet<DateTime>,
    /// For each such row: whether it has a name, and whether it has a key cell.
    clues: BTreeSet<(bool, bool)>,
}

impl Unreadable {
    pub(crate) fn add(&mut self, composer: &Composer<'_>, row: &Row<'_>, problem: &RowRemark) {
        if [REFUSES, MARKED_VOID].contains(&problem.remark.code.as_str()) {
            self.add_objecting(composer, row);
        } else if !composer.has_cells_in_place(row) {
            self.clues.insert((false, false));
        } else if let Some(key) = composer.key_of(row) {
            self.recipients.insert(key.recipient);
        } else {
            let Person { name, key_cell } = composer.person(row);
            self.names.extend(name);
            self.key_cells.extend(key_cell);
            self.appointments.extend(composer.appointment_time(row));
            self.clues.insert((name.is_some(), key_cell.is_some()));
        }
    }

    pub(super) fn add_objecting(&mut self, composer: &Composer<'_>, row: &Row<'_>) {
        self.objecting.extend(Subject::of_row(composer, row));
    }

    /// Whether every invalid row could be read in full.
    pub(crate) fn has_only_objections(&self) -> bool {
        self.recipients.is_empty() && self.clues.is_empty()
    }

    /// Whether a message belongs to a row with an objection.
    pub(crate) fn objects_to(&self, key: RowKey, appointment: Option<DateTime>) -> bool {
        self.objecting.contains(&Subject::Plain(key))
            || self
                .objecting
                .contains(&Subject::Slot(key.number(), appointment))
    }

    /// Whether a message may belong to one of the invalid rows. False only if something
    /// distinguishes it from each of them.
    pub(crate) fn may_own(
        &self,
        key: RowKey,
        known: &Known,
        appointment: Option<DateTime>,
    ) -> bool {
        let Person { name, key_cell } = known.person;
        let is_comparable = |(has_name, has_key): &(bool, bool)| {
            *has_name && name.is_some() || *has_key && key_cell.is_some()
        };

        self.objects_to(key, appointment)
            || self.recipients.contains(&key.recipient)
            || name.is_some_and(|name| self.names.contains(&name))
            || key_cell.is_some_and(|cell| self.key_cells.contains(&cell))
            || appointment.is_some_and(|at| self.appointments.contains(&at))
            || !self.clues.iter().all(is_comparable)
    }
}
