//! A row whose phone number was corrected looks like a new row. What has happened to its old message
//! must still count, so that message is found by its booking (`bookings.rs`).
//!
//! | The old message | Result |
//! |---|---|
//! | Waits | An update removes it. In any other upload, the row is invalid (`contradictions.rs`). |
//! | Was held or cancelled by a person | The new row is held. |
//! | Did not arrive | It is not resent, because the old number may be a stranger's. |
//!
//! An update stops every message whose row is gone. Any other upload may be only a part of its list,
//! so it needs evidence that a new row replaces the old one.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::DateTime;

use super::Plan;
use super::bookings::{Booking, Bookings};
use crate::lists::options::key::RowKey;
use crate::lists::row::person::Person;
use crate::lists::stored::members::{Known, has_failed};
use crate::operations::Refusal;
use crate::store::inbox::lists::sheet_rows::{self, SheetRow};

/// What a row may have in common with its old message if it has no booking. Another customer may have
/// it too.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Likeness {
    Named(Person, Option<DateTime>),
    /// The row number, in a sheet without names or key cells.
    At(Option<u32>),
}

impl Likeness {
    fn of(row: &SheetRow) -> Self {
        match Person::of(row) {
            person if person == Person::default() => Self::At(row.number),
            person => Self::Named(person, row.appointment()),
        }
    }
}

impl Plan<'_> {
    /// The bookings of those messages without a row that `is_meant` selects.
    pub(super) fn missing_bookings(&self, is_meant: impl Fn(&Known) -> bool) -> Bookings {
        let missing = self.missing().filter(|(_, known)| is_meant(known));
        let mut bookings = Bookings::of_messages(missing, self.members, |_| true);
        if !bookings.is_empty() {
            bookings.forget_shared_cells(self.additions.iter().flat_map(|new| {
                Booking::of_row(self.composer, &self.row(new.row)).map(|booking| (booking, new.key))
            }));
        }
        bookings
    }

    /// The new rows that have the booking of such a message under another number, with those messages.
    pub(super) fn renumbered_rows(&self, bookings: &Bookings) -> BTreeMap<u32, Vec<RowKey>> {
        let mut found = BTreeMap::new();
        if bookings.is_empty() {
            return found;
        }

        for new in &self.additions {
            let mut keys = bookings.messages_of(self.composer, &self.row(new.row));
            keys.retain(|key| key.recipient != new.key.recipient);
            if !keys.is_empty() {
                found.insert(new.row, keys);
            }
        }
        found
    }

    /// Those messages without a row that `is_meant` selects, and whose bookings have another number now.
    pub(crate) fn renumbered(&self, is_meant: impl Fn(&Known) -> bool) -> BTreeSet<RowKey> {
        let rows = self.renumbered_rows(&self.missing_bookings(is_meant));
        rows.into_values().flatten().collect()
    }

    /// Holds the new rows whose bookings a person has stopped under another number.
    pub(super) fn hold_renumbered_stops(&mut self) {
        let stopped = self.missing_bookings(|known| {
            (known.is_held_by_hand() || known.is_cancelled_by_hand())
                && !self.calendar.is_over(known)
        });
        let rows = self.renumbered_rows(&stopped);
        self.pairing.to_hold.extend(rows.into_keys());
    }

    /// The messages that did not arrive, and whose customers are among the new rows.
    pub(crate) fn corrected_numbers(&self) -> Result<Vec<RowKey>, Refusal> {
        let is_open = |known: &Known| has_failed(known) && known.has_row;
        if self.update.is_some() || !self.missing().any(|(_, known)| is_open(known)) {
            return Ok(Vec::new());
        }

        let booked = self.renumbered(|known| known.has_row).into_iter();
        let (mut found, others): (BTreeSet<_>, _) =
            booked.partition(|key| is_open(&self.members[key]));
        // A further part of the list whose key cells start again also matches other messages.
        let by_booking = if others.is_empty() {
            Vec::from_iter(found.iter().copied())
        } else {
            Vec::new()
        };

        let inbox = self.operator.read()?;
        let added = self.additions.iter().map(|row| self.row(row.row));
        let added =
            BTreeSet::from_iter(added.map(|row| Likeness::of(&self.composer.booking(&row))));
        for (key, _) in self.missing().filter(|(_, known)| is_open(known)) {
            if let Some(row) = sheet_rows::of_key(&inbox, &self.composer.dedup_key(*key))?
                && added.contains(&Likeness::of(&row))
            {
                found.insert(*key);
            }
        }

        // A further part of the list can have a namesake, but has none of the earlier rows.
        let is_same_sheet = self.in_file.len() > self.additions.len();
        let has_only_corrections = found.len() == self.additions.len();
        if is_same_sheet || has_only_corrections {
            Ok(Vec::from_iter(found))
        } else {
            Ok(by_booking)
        }
    }
}
