//! Finds the message that each appointment of a file already has. An appointment is somebody at a number, and a time. A name or a
//! key cell only helps to tell which is which, because people edit both.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use jiff::civil::DateTime;

use super::key::RowKey;
use super::members::{Known, Members, Person};
use super::schedule::{Appointment, Calendar, Timing};
use super::unreadable::Unreadable;
use crate::model::lifecycle::Status;

/// A row of the file.
pub(super) struct Entry {
    pub(super) row: u32,
    /// From its number and key cells.
    pub(super) key: RowKey,
    pub(super) person: Person,
    pub(super) times: Option<(Timing, Appointment)>,
    /// `None` for a row that is hidden or excluded, and only keeps its message.
    pub(super) text: Option<Text>,
}

#[derive(Clone, Copy)]
pub(super) struct Text {
    pub(super) content: u64,
    /// Of the variables other than the number and the time, without spaces.
    pub(super) values: u64,
}

impl Entry {
    fn at(&self) -> Option<DateTime> {
        self.times.map(|(_, appointment)| appointment.at)
    }
}

#[derive(Clone, Copy)]
pub(super) enum Place {
    /// This message is about the row's appointment, or will be.
    Own(RowKey),
    /// This message is about the time from which the row has moved.
    Moved(RowKey),
    /// The row is the same as this one.
    Repeats(u32),
    /// This row has the same appointment, and another text.
    Collides(u32),
}

#[derive(Default)]
pub(super) struct Pairing {
    pub(super) places: BTreeMap<u32, Place>,
    /// Messages that may have gone, and whose customers get a reminder of their new time before the old one comes.
    pub(super) superseded: BTreeSet<RowKey>,
}

pub(super) struct Matcher<'a> {
    pub(super) members: &'a Members,
    pub(super) unreadable: &'a Unreadable,
    pub(super) calendar: &'a Calendar<'a>,
    pub(super) is_update: bool,
    /// The text quotes the cells of the appointment.
    pub(super) shows_time: bool,
    /// A row's `n`th choice of a key.
    pub(super) key_for: &'a dyn Fn(&Entry, u32) -> RowKey,
}

#[derive(Clone, Copy)]
struct Earlier<'a> {
    key: RowKey,
    known: &'a Known,
    at: Option<DateTime>,
    person: Person,
}

/// The rows and messages of one number that are still unpaired, and the pairs.
struct Group<'a> {
    rows: Vec<&'a Entry>,
    earlier: Vec<Earlier<'a>>,
    pairs: Vec<(&'a Entry, Earlier<'a>, Likeness)>,
}

#[derive(Clone, Copy, PartialEq)]
enum Likeness {
    Same,
    Moved,
}

impl Matcher<'_> {
    pub(super) fn pair(&self, mut entries: Vec<Entry>) -> Pairing {
        entries.sort_by_key(|entry| (entry.key.recipient, entry.text.is_none(), entry.at(), entry.row));
        let mut pairing = Pairing::default();
        for rows in entries.chunk_by(|one, other| one.key.recipient == other.key.recipient) {
            let mut group = self.group(rows);
            self.pair_group(&mut group, &mut pairing);
            self.place(rows[0].key, group, &mut pairing);
        }
        pairing
    }

    fn group<'a>(&'a self, rows: &'a [Entry]) -> Group<'a> {
        let key_cells = BTreeMap::from_iter(rows.iter().map(|entry| (entry.key, entry.person.key_cell)));
        let mut earlier = Vec::from_iter(self.members.range(rows[0].key.siblings()).map(|(key, known)| {
            let key_cell = known.person.key_cell.or_else(|| *key_cells.get(key)?);
            let at = self.calendar.appointment_of(known);
            Earlier { key: *key, known, at, person: Person { key_cell, ..known.person } }
        }));
        earlier.sort_by_key(|one| (!one.known.was_requested, !one.known.may_still_go(), one.at));
        Group { rows: rows.iter().collect(), earlier, pairs: Vec::new() }
    }

    /// From the surest likeness to the weakest. A row at the time of a message that may have gone is about that appointment, unless the
    /// names show that two people have changed places.
    fn pair_group(&self, group: &mut Group<'_>, pairing: &mut Pairing) {
        use Likeness::{Moved, Same};
        let names = BTreeSet::from_iter(group.earlier.iter().filter_map(|one| one.person.name));
        let content = |row: &Entry| row.text.map(|text| text.content);
        // A removed message is last, because bringing it back sends something.
        for is_removed in [false, true] {
            let at = |one: &Earlier<'_>| one.at.filter(|_| one.known.may_return == is_removed);
            group.pair_by(Same, |row| row.at().zip(content(row)), |one| at(one).zip(one.known.content));
            if !is_removed {
                group.set_doubles_apart(pairing);
            }
            group.pair_by(Same, |row| row.at().zip(row.person.name), |one| at(one).zip(one.person.name));
        }
        let is_stranger = |row: &Entry| row.person.name.is_none_or(|name| !names.contains(&name));
        group.pair_by(
            Same,
            |row| row.at().filter(|_| is_stranger(row)),
            |one| one.at.filter(|_| !one.known.may_return),
        );
        let unpaired = BTreeSet::from_iter(group.rows.iter().filter_map(|row| row.person.name));
        let is_elsewhere = |one: &Earlier<'_>| one.person.name.is_some_and(|name| unpaired.contains(&name));
        group
            .pair_by(Same, Entry::at, |one| one.at.filter(|_| one.known.was_requested && !is_elsewhere(one)));
        if self.shows_time {
            // The cells are the same, whichever way they are read.
            group.pair_by(Same, content, |one| {
                one.known.content.filter(|_| !self.calendar.is_over(one.known))
            });
        }
        group.pair_if(|row, known| self.may_be_about(row, known));

        let is_ahead =
            |row: &Entry| row.times.is_none_or(|(timing, _)| !timing.is_too_late(self.calendar.now_ms));
        for rank in 0..3 {
            let name = |one: &Earlier<'_>| one.person.name.filter(|_| self.mobility(one) == Some(rank));
            group.pair_by(Moved, |row| row.person.name.filter(|_| is_ahead(row)), name);
        }
        group.pair_by(Same, Entry::at, |one| one.at);
        for rank in 0..3 {
            let may_move = |one: &Earlier<'_>| self.mobility(one) == Some(rank);
            let key_cell = |one: &Earlier<'_>| one.person.key_cell.filter(|_| may_move(one));
            group.pair_by(Moved, |row| row.person.key_cell.filter(|_| is_ahead(row)), key_cell);
            let is_nameless = |row: &Entry| is_ahead(row) && row.person.name.is_none();
            group.pair_by(Moved, |row| is_nameless(row).then_some(()), |one| may_move(one).then_some(()));
            // A corrected name must not shed a hold or a doubt.
            let fits_anybody = |one: &Earlier<'_>| {
                one.person.name.is_none()
                    || one.known.is_changeable()
                        && (one.known.status != Some(Status::Pending) || one.known.was_requested)
            };
            group.pair_by(
                Moved,
                |row| is_ahead(row).then_some(()),
                |one| (may_move(one) && fits_anybody(one)).then_some(()),
            );
        }
    }

    /// In which order messages are taken for those from which a row has moved.
    fn mobility(&self, one: &Earlier<'_>) -> Option<u8> {
        let known = one.known;
        if self.calendar.is_over(known) || self.unreadable.may_own(one.key, known, one.at) {
            None
        } else if known.is_changeable() {
            Some(0)
        } else if known.may_return {
            Some(1)
        } else {
            (known.was_requested || known.content.is_none()).then_some(2)
        }
    }

    /// For a message whose appointment is not stored: it is from an earlier release or another server, or was erased or restored.
    fn may_be_about(&self, row: &Entry, known: &Known) -> bool {
        let Some((timing, appointment)) = row.times else { return false };
        let day = |timing: Timing| self.calendar.day(timing.not_before_ms);
        self.calendar.fits_deadline(appointment, timing, known.timing)
            || known.content == row.text.map(|text| text.content) && day(timing) == day(known.timing)
    }

    fn place(&self, number: RowKey, mut group: Group<'_>, pairing: &mut Pairing) {
        for (row, Earlier { key, known, at, person }, likeness) in group.pairs {
            let stays = row.text.is_none() || known.is_changeable() || known.content.is_none();
            let stays = stays || if self.is_update { known.may_return } else { known.was_requested };
            if likeness == Likeness::Same {
                pairing.places.insert(row.row, Place::Own(key));
            } else if stays {
                pairing.places.insert(row.row, Place::Moved(key));
            } else {
                let due = row.times.map(|(timing, _)| self.calendar.local(timing.not_before_ms));
                pairing.superseded.extend((due < at && !person.is_other_than(row.person)).then_some(key));
                group.rows.push(row);
            }
        }
        // The order of the file must not decide, because two servers may take the same rows at once.
        group.rows.retain(|row| row.text.is_some());
        group.rows.sort_by_key(|row| (row.at(), row.text.map(|text| text.content)));
        let mut taken =
            BTreeSet::from_iter(self.members.range(number.siblings()).map(|(key, _)| key.in_id()));
        for row in group.rows {
            let key = (0..).map(|choice| (self.key_for)(row, choice)).find(|key| taken.insert(key.in_id()));
            pairing.places.extend(key.map(|key| (row.row, Place::Own(key))));
        }
    }
}

impl Group<'_> {
    /// Pairs rows and messages that have the same mark, and first those that also have the same key cell.
    fn pair_by<Mark: Ord>(
        &mut self,
        likeness: Likeness,
        of_row: impl Fn(&Entry) -> Option<Mark>,
        of_message: impl Fn(&Earlier<'_>) -> Option<Mark>,
    ) {
        for needs_key in [true, false] {
            if self.rows.is_empty() || self.earlier.is_empty() {
                return;
            }
            let key_cell = |person: Person| person.key_cell.filter(|_| needs_key);
            let mut offers = BTreeMap::<_, VecDeque<Earlier<'_>>>::new();
            for one in &self.earlier {
                if let Some(mark) = of_message(one) {
                    offers.entry((mark, key_cell(one.person))).or_default().push_back(*one);
                }
            }
            let mut taken = BTreeSet::new();
            self.rows.retain(|row| {
                let found =
                    of_row(row).and_then(|mark| offers.get_mut(&(mark, key_cell(row.person)))?.pop_front());
                taken.extend(found.map(|one| one.key));
                self.pairs.extend(found.map(|one| (*row, one, likeness)));
                found.is_none()
            });
            self.earlier.retain(|one| !taken.contains(&one.key));
        }
    }

    /// Pairs rows with messages whose appointment is not stored.
    fn pair_if(&mut self, fits: impl Fn(&Entry, &Known) -> bool) {
        let mut unsure = Vec::from_iter(self.earlier.extract_if(.., |one| one.known.appointment.is_none()));
        self.rows.retain(|row| {
            let found = unsure.iter().position(|one| fits(row, one.known)).map(|index| unsure.remove(index));
            self.pairs.extend(found.map(|one| (*row, one, Likeness::Same)));
            found.is_none()
        });
        self.earlier.extend(unsure);
    }

    /// Takes out the rows that have the appointment of another row.
    fn set_doubles_apart(&mut self, pairing: &mut Pairing) {
        let (mut texts, mut values, mut people) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        let mut place = |entry: &Entry| {
            let (at, text, row) = (entry.at(), entry.text?, entry.row);
            let other = |first: &mut u32| Some(*first).filter(|first| *first != row);
            let repeated = other(texts.entry((at, text.content)).or_insert(row));
            let respelled = other(values.entry((at, text.values)).or_insert(row));
            let named = other(people.entry((at, entry.person)).or_insert(row))
                .filter(|_| entry.person != Person::default());
            repeated.map(Place::Repeats).or(respelled.or(named).map(Place::Collides))
        };
        for (row, ..) in &self.pairs {
            place(row);
        }
        self.rows.retain(|row| {
            let found = place(row);
            pairing.places.extend(found.map(|place| (row.row, place)));
            found.is_none()
        });
    }
}
