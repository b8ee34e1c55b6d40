//! Rule 2: gives the rows of one number their reminders. A wrong pair repeats nothing, because
//! every changed row is judged afterwards.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::Place;
use super::history::Earlier;
use crate::lists::members::Person;
use crate::lists::plan::Plan;
use crate::lists::reading::Entry;

/// Each map is by the number of the row.
#[derive(Default)]
pub(super) struct Pairs<'a> {
    pub(super) own: BTreeMap<u32, &'a Earlier<'a>>,
    /// For a row without a reminder: one that has gone, and from whose time it has moved.
    pub(super) origins: BTreeMap<u32, &'a Earlier<'a>>,
    pub(super) doubles: BTreeMap<u32, Place>,
    pub(super) free: Vec<&'a Earlier<'a>>,
    unpaired: Vec<&'a Entry>,
}

impl<'a> Pairs<'a> {
    pub(super) fn find(plan: &Plan<'_>, rows: &'a [Entry], reminders: &'a [Earlier<'a>]) -> Self {
        let mut pairs = Self {
            unpaired: rows.iter().collect(),
            free: reminders.iter().collect(),
            ..Self::default()
        };
        pairs.free.sort_by_key(|one| {
            (
                !one.known.has_gone(),
                !one.known.is_held_by_hand(),
                one.time,
            )
        });

        let stands = |one: &Earlier<'_>| !one.known.may_return;
        let has_gone = |one: &Earlier<'_>| one.known.has_gone() && one.possible_row.is_none();
        let may_move = |one: &Earlier<'_>| {
            !plan.calendar.is_over(one.known) && !plan.may_be_invalid(one.key, one.known)
        };
        let waits = |one: &Earlier<'_>| one.known.is_changeable() && may_move(one);

        // Unchanged and returning rows. A past row is only counted, so its name does not matter.
        let slot_and_name = |row: &Entry| Some((row.time, row.identity.name));
        pairs.by(
            stands,
            |row| Some((row.time, row.identity.name, row.text)),
            |one| (one.time, one.identity.name, one.known.content),
        );
        pairs.by(stands, slot_and_name, |one| (one.time, one.identity.name));
        pairs.by(
            has_gone,
            |row| Some((row.time, Some(row.text?))),
            |one| (one.time, one.known.content),
        );
        pairs.set_doubles_apart(rows);
        pairs.by(|_| true, slot_and_name, |one| (one.time, one.identity.name));
        pairs.by(
            stands,
            |row| row.is_past.then_some(row.time),
            |one| one.time,
        );

        // Moved and renamed rows.
        let name =
            |row: &Entry| (row.is_in_time && row.has_name_cell()).then_some(row.identity.name);
        let key_cell = |row: &Entry| row.identity.key_cell.filter(|_| row.is_in_time).map(Some);
        let nameless = |row: &Entry| (row.is_in_time && !row.has_name_cell()).then_some(());
        let fits_any =
            |one: &Earlier<'_>| one.known.is_held_by_hand() || one.identity.name.is_none();
        pairs.by(waits, name, |one| one.identity.name);
        pairs.by(
            |one| one.known.is_changeable(),
            |row| Some(row.time),
            |one| one.time,
        );
        pairs.by(waits, key_cell, |one| one.identity.key_cell);
        pairs.by(
            |one| waits(one) && fits_any(one),
            |row| row.is_in_time.then_some(()),
            |_| (),
        );
        pairs.by(waits, nameless, |_| ());

        // Rows that have moved away from a reminder that has gone.
        let own = std::mem::take(&mut pairs.own);
        let times = BTreeSet::from_iter(pairs.unpaired.iter().map(|row| row.time));
        let is_left =
            |one: &Earlier<'_>| has_gone(one) && may_move(one) && one.known.content.is_some();
        let is_vacant = |one: &Earlier<'_>| is_left(one) && !times.contains(&one.time);
        pairs.by(is_left, name, |one| one.identity.name);
        pairs.by(is_vacant, key_cell, |one| one.identity.key_cell);
        pairs.by(is_vacant, nameless, |_| ());
        Self {
            origins: pairs.own,
            own,
            ..pairs
        }
    }

    /// Pairs each row with the first of the offered reminders that has the same value.
    fn by<Value: Ord>(
        &mut self,
        is_offered: impl Fn(&Earlier<'_>) -> bool,
        of_row: impl Fn(&Entry) -> Option<Value>,
        of_reminder: impl Fn(&Earlier<'_>) -> Value,
    ) {
        let mut offers = BTreeMap::<Value, VecDeque<_>>::new();
        for one in self
            .free
            .iter()
            .filter(|one| !self.unpaired.is_empty() && is_offered(one))
        {
            offers.entry(of_reminder(one)).or_default().push_back(*one);
        }

        let mut taken = BTreeSet::new();
        for row in &self.unpaired {
            if let Some(one) = of_row(row).and_then(|value| offers.get_mut(&value)?.pop_front()) {
                taken.insert(one.key);
                self.own.insert(row.row, one);
            }
        }

        self.unpaired.retain(|row| !self.own.contains_key(&row.row));
        self.free.retain(|one| !taken.contains(&one.key));
    }

    /// Takes out the unpaired rows that have the appointment of another row.
    fn set_doubles_apart(&mut self, rows: &[Entry]) {
        let mut rows = Vec::from_iter(rows.iter().filter(|row| row.text.is_some()));
        rows.sort_by_key(|row| (!self.own.contains_key(&row.row), row.row));

        let mut texts = BTreeMap::new();
        let mut values = BTreeMap::new();
        let mut people = BTreeMap::new();
        for &Entry {
            row,
            time,
            text,
            values: quoted,
            person,
            ..
        } in rows
        {
            let other = |first: &mut u32| Some(*first).filter(|first| *first != row);
            let repeated = other(texts.entry((time, text)).or_insert(row));
            let respelled = other(values.entry((time, quoted)).or_insert(row));
            let named = other(people.entry((time, person)).or_insert(row))
                .filter(|_| person != Person::default());

            let place = repeated
                .map(Place::Repeats)
                .or(respelled.or(named).map(Place::Collides));
            self.doubles.extend(
                place
                    .filter(|_| !self.own.contains_key(&row))
                    .map(|place| (row, place)),
            );
        }
        self.unpaired
            .retain(|row| !self.doubles.contains_key(&row.row));
    }
}
