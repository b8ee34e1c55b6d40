//! Finds the message that each appointment of a file already has. An appointment is somebody at a number, and a time. A name or a
//! key cell only helps to tell which is which, because people edit both.

mod group;
mod names;
mod precedents;
mod respelled;

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::{DateTime, Time};

use self::group::{Earlier, Group, Likeness};
pub(super) use self::names::Resemblance;
use super::key::RowKey;
use super::members::{Known, Members, Person};
use super::schedule::{Appointment, Calendar, Timing};
use super::unreadable::Unreadable;
use crate::model::lifecycle::Status;

/// How many of a row's possible keys are compared with that of a message about which little else is known.
const KEYS_TRIED: u32 = 4;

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
    /// Nothing tells whether this row or another was reminded. One of them keeps the message.
    Unsure(Option<RowKey>),
}

#[derive(Default)]
pub(super) struct Pairing {
    pub(super) places: BTreeMap<u32, Place>,
    /// Messages that may have gone, and whose rows get a new one for their new time.
    pub(super) moved_from: BTreeSet<RowKey>,
    /// Rows at a time of which somebody else at their number may have been reminded.
    pub(super) takeovers: BTreeSet<u32>,
    /// Rows whose customer may be one whose reminder a person has held or cancelled.
    pub(super) to_hold: BTreeSet<u32>,
    /// Rows that have moved, or that only their time or an unclear quote has paired. Without names, their message may have been a companion's.
    guessed: BTreeSet<u32>,
}

impl Pairing {
    pub(super) fn key_of(&self, row: u32) -> Option<RowKey> {
        match self.places.get(&row)? {
            Place::Own(key) | Place::Moved(key) => Some(*key),
            Place::Unsure(key) => *key,
            Place::Repeats(_) | Place::Collides(_) => None,
        }
    }
}

pub(super) struct Matcher<'a> {
    pub(super) members: &'a Members,
    pub(super) unreadable: &'a Unreadable,
    pub(super) calendar: &'a Calendar<'a>,
    pub(super) is_update: bool,
    pub(super) restored_at_ms: Option<i64>,
    /// The text quotes the cells of the appointment.
    pub(super) shows_time: bool,
    /// The cells that a row's text quotes, other than its number and time.
    pub(super) values_of: &'a dyn Fn(&Entry) -> Vec<String>,
    pub(super) name_of: &'a dyn Fn(&Entry) -> Option<String>,
    /// A row's payload.
    pub(super) text_of: &'a dyn Fn(&Entry) -> Option<String>,
    /// A row's `n`th choice of a key.
    pub(super) key_for: &'a dyn Fn(&Entry, u32) -> RowKey,
}

impl Matcher<'_> {
    pub(super) fn pair(&self, mut entries: Vec<Entry>) -> Pairing {
        entries.sort_by_key(|entry| (entry.key.recipient, entry.text.is_none(), entry.at(), entry.row));
        let mut pairing = Pairing::default();
        for rows in entries.chunk_by(|one, other| one.key.recipient == other.key.recipient) {
            let mut group = self.group(rows);
            self.pair_group(&mut group, &mut pairing);
            self.place(rows[0].key, group, &mut pairing);
            self.apply_precedents(rows, &mut pairing);
        }
        pairing
    }

    fn group<'a>(&'a self, rows: &'a [Entry]) -> Group<'a> {
        let key_cells =
            BTreeMap::from_iter(rows.iter().map(|entry| (entry.key.of_cells(), entry.person.key_cell)));
        let mut earlier = Vec::from_iter(self.members.range(rows[0].key.siblings()).map(|(key, known)| {
            let key_cell = known.person.key_cell.or_else(|| *key_cells.get(&key.of_cells())?);
            // A deadline at midnight may also end a sending day, or an appointment without a time.
            let at = self
                .calendar
                .appointment_of(known)
                .filter(|at| known.appointment.is_some() || at.time() != Time::MIN);
            Earlier { key: *key, known, at, person: Person { key_cell, ..known.person } }
        }));
        earlier.sort_by_key(|one| (!one.known.was_requested, !one.known.may_still_go(), one.at));
        Group { rows: rows.iter().collect(), earlier, pairs: Vec::new() }
    }

    /// From the surest likeness to the weakest. A row at the time of a message that may have gone is about that appointment, unless the
    /// names show that two people have changed places.
    fn pair_group(&self, group: &mut Group<'_>, pairing: &mut Pairing) {
        use Likeness::{Moved, Same, SameTime};
        let names = BTreeSet::from_iter(group.earlier.iter().filter_map(|one| one.person.name));
        let content = |row: &Entry| row.text.map(|text| text.content);
        let deadline = |row: &Entry| row.times.and_then(|(timing, _)| timing.expires_at_ms);
        // A removed message is last, because bringing it back sends something.
        for is_removed in [false, true] {
            let at = |one: &Earlier<'_>| one.at.filter(|_| one.known.may_return == is_removed);
            let unsure = |one: &Earlier<'_>| {
                one.known
                    .timing
                    .expires_at_ms
                    .filter(|_| one.known.appointment.is_none() && one.known.may_return == is_removed)
            };
            group.pair_by(
                Same,
                |row| Some((row.at()?, content(row)?, row.person.name)),
                |one| Some((at(one)?, one.known.content?, one.person.name)),
            );
            // A text that may have gone outranks the name, which a later upload may have changed.
            let sent_text = |one: &Earlier<'_>| one.known.content.filter(|_| one.known.was_requested);
            group.pair_by(Same, |row| row.at().zip(content(row)), |one| at(one).zip(sent_text(one)));
            group.pair_by(Same, |row| row.at().zip(row.person.name), |one| at(one).zip(one.person.name));
            group.pair_by(Same, |row| row.at().zip(content(row)), |one| at(one).zip(one.known.content));
            group.pair_by(
                Same,
                |row| deadline(row).zip(content(row)),
                |one| unsure(one).zip(one.known.content),
            );
            if !is_removed {
                group.set_doubles_apart(pairing);
            }
            group.pair_by(
                Same,
                |row| deadline(row).zip(row.person.name),
                |one| unsure(one).zip(one.person.name),
            );
        }
        if self.shows_time {
            // The cells are the same, whichever way they are read.
            group.pair_by(Same, content, |one| {
                one.known.content.filter(|_| !self.calendar.is_over(one.known))
            });
        }
        group
            .pair_if(Same, |row, one| content(row) == one.known.content && self.may_be_about(row, one.known));
        let has_its_key = |row: &Entry, key| {
            (0..KEYS_TRIED).any(|choice| (self.key_for)(row, choice) == key && key != row.key)
        };
        let fits_key =
            |row: &Entry, one: &Earlier<'_>| self.may_be_about(row, one.known) && has_its_key(row, one.key);
        // A key tells the time, but not which of those who share it.
        let shared = group.shared_times();
        group.pair_if(Same, |row, one| !shared.contains(&row.at()) && fits_key(row, one));

        group.pair_by_quotes(pairing, self.values_of);

        // Whoever takes over the time of somebody who has cancelled or moved needs a reminder of their own.
        let unpaired = BTreeSet::from_iter(group.rows.iter().filter_map(|row| row.person.name));
        let is_elsewhere = |one: &Earlier<'_>| one.person.name.is_some_and(|name| unpaired.contains(&name));
        let is_open = |one: &Earlier<'_>| {
            let Known { was_requested, facts, .. } = one.known;
            one.person.name.is_none()
                || one.known.may_still_go()
                || *was_requested && !facts.is_to_call && !facts.is_superseded
        };
        let is_stranger = |row: &Entry| row.person.name.is_none_or(|name| !names.contains(&name));
        // Before any row moves, or a row that was left out would later take the message of its customer's next visit.
        group.pair_respelled(pairing, self, is_open);
        group.pair_respelled_unsent(self, is_elsewhere);
        let is_ahead =
            |row: &Entry| row.times.is_none_or(|(timing, _)| !timing.is_too_late(self.calendar.now_ms));
        group.keep_doubts_from_strangers(pairing, self, is_ahead);
        let stranger_fits = |one: &Earlier<'_>| !one.known.may_return && is_open(one) && !is_elsewhere(one);
        group.pair_by(
            SameTime,
            |row| row.at().filter(|_| is_stranger(row)),
            |one| one.at.filter(|_| stranger_fits(one)),
        );
        group.pair_by(SameTime, Entry::at, |one| {
            one.at.filter(|_| one.known.was_requested && is_open(one) && !is_elsewhere(one))
        });
        group.pair_if(SameTime, fits_key);
        group.pair_if(SameTime, |row, one| deadline(row) == one.known.timing.expires_at_ms);
        group.pair_if(SameTime, |row, one| self.may_be_about(row, one.known));
        group.set_rivals_apart(pairing, |row, one| {
            (is_stranger(row) || one.person.name.is_none())
                && one
                    .known
                    .appointment
                    .map_or_else(|| self.may_be_about(row, one.known), |at| row.at() == Some(at))
        });
        for rank in 0..2 {
            let name = |one: &Earlier<'_>| one.person.name.filter(|_| self.mobility(one) == Some(rank));
            group.pair_by(Moved, |row| row.person.name.filter(|_| is_ahead(row)), name);
        }
        // Again, because a row with its name may have taken another message.
        group.keep_doubts_from_strangers(pairing, self, is_ahead);
        group.pair_by(SameTime, Entry::at, |one| one.at.filter(|_| is_open(one) || one.known.may_return));
        group.pair_by(SameTime, |row| row.at().filter(|_| row.person.name.is_none()), |one| one.at);
        for rank in 0..2 {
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

    /// In which order messages are taken for those from which a row has moved. One that can return never is: it may have gone in a
    /// history that a restore has lost, and the vendor's record of its id would then pass for that of the new appointment.
    fn mobility(&self, one: &Earlier<'_>) -> Option<u8> {
        let known = one.known;
        // Once wiped, a removed message would otherwise fit any new booking of its number.
        let is_only_removed = known.was_removed() && !known.was_requested && !known.facts.was_removed_on_hold;
        if known.may_return
            || is_only_removed
            || self.calendar.is_over(known)
            || self.unreadable.may_own(one.key, known, one.at)
        {
            None
        } else if known.is_changeable() {
            Some(0)
        } else {
            (known.was_requested || known.content.is_none()).then_some(1)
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
        for (row, Earlier { key, known, .. }, likeness) in group.pairs {
            let is_guessed = match likeness {
                Likeness::Same => false,
                // A text that quotes only the time is the same for any companion.
                Likeness::SameTime => !(self.values_of)(row).is_empty(),
                Likeness::Moved => true,
            };
            pairing.guessed.extend(is_guessed.then_some(row.row));
            let stays = row.text.is_none() || known.is_changeable() || known.content.is_none();
            let stays = stays || !self.is_update && known.was_requested;
            if likeness != Likeness::Moved {
                pairing.places.insert(row.row, Place::Own(key));
            } else if stays {
                pairing.places.insert(row.row, Place::Moved(key));
            } else {
                pairing.moved_from.insert(key);
                group.rows.push(row);
            }
        }
        // The order of the file must not decide, because two servers may take the same rows at once.
        group.rows.retain(|row| row.text.is_some());
        group.rows.sort_by_key(|row| (row.at(), row.text.map(|text| text.content)));
        let mut taken =
            BTreeSet::from_iter(self.members.range(number.siblings()).map(|(key, _)| key.in_id()));
        let mut tried = BTreeMap::new();
        for row in group.rows {
            let last = tried.entry(row.at()).or_insert(0);
            let mut keys =
                std::iter::once(0).chain(*last + 1..).map(|choice| (choice, (self.key_for)(row, choice)));
            if let Some((choice, key)) = keys.find(|(_, key)| taken.insert(key.in_id())) {
                *last = choice.max(*last);
                pairing.places.insert(row.row, Place::Own(key));
            }
        }
    }
}
