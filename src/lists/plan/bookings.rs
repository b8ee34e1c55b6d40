//! Finds the earlier messages of a row whose number has changed.

use std::collections::BTreeMap;

use jiff::civil::DateTime;

use crate::lists::options::key::RowKey;
use crate::lists::row::compose::Composer;
use crate::lists::row::person::Person;
use crate::lists::stored::members::Known;
use crate::model::lifecycle::Status;
use crate::spreadsheet::table::Row;

/// What identifies a row apart from its number. A bare name or a bare appointment does not, because
/// another customer may have it too.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Booking {
    KeyCell(u64),
    NameAndAppointment(u64, DateTime),
}

impl Booking {
    pub(super) fn of_row(
        composer: &Composer<'_>,
        row: &Row<'_>,
    ) -> impl Iterator<Item = Self> + use<> {
        Self::of(composer.person(row), composer.appointment_time(row))
    }

    fn of(person: Person, appointment: Option<DateTime>) -> impl Iterator<Item = Self> {
        let named = person.name.zip(appointment);
        let named = named.map(|(name, at)| Self::NameAndAppointment(name, at));
        person.key_cell.map(Self::KeyCell).into_iter().chain(named)
    }
}

/// Messages by their bookings.
#[derive(Default)]
pub(super) struct Bookings(BTreeMap<Booking, Vec<RowKey>>);

impl Bookings {
    /// `members` are all messages of the list.
    pub(super) fn of_messages<'a>(
        messages: impl Iterator<Item = (&'a RowKey, &'a Known)>,
        members: impl IntoIterator<Item = (&'a RowKey, &'a Known)>,
        is_wanted: impl Fn(&Booking) -> bool,
    ) -> Self {
        let bookings = |(key, known): (&'a RowKey, &'a Known)| {
            Booking::of(known.person, known.appointment).map(move |booking| (booking, *key))
        };

        let mut found = Self::default();
        for (booking, key) in messages
            .flat_map(bookings)
            .filter(|(one, _)| is_wanted(one))
        {
            found.0.entry(booking).or_default().push(key);
        }

        // A cancelled message may be that to a number which was corrected before.
        let members = members
            .into_iter()
            .filter(|(_, known)| known.status != Some(Status::Cancelled));
        found.forget_shared_cells(members.flat_map(bookings));
        found
    }

    /// Forgets each key cell that several of these numbers have, such as a month. It identifies
    /// nobody.
    pub(super) fn forget_shared_cells(&mut self, rows: impl Iterator<Item = (Booking, RowKey)>) {
        let mut first = BTreeMap::new();
        for (booking, key) in rows.filter(|(booking, _)| matches!(booking, Booking::KeyCell(_))) {
            if self.0.contains_key(&booking)
                && *first.entry(booking).or_insert(key.recipient) != key.recipient
            {
                self.0.remove(&booking);
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn messages_of(&self, composer: &Composer<'_>, row: &Row<'_>) -> Vec<RowKey> {
        let found = Booking::of_row(composer, row).find_map(|booking| self.0.get(&booking));
        found.cloned().unwrap_or_default()
    }
}
