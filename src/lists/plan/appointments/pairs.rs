//! Rule 2: gives the rows of one phone number their reminders.
//!
//! Pairing is greedy, and runs in passes from the strongest evidence to the weakest. Each pass
//! (`Pairs::by`) offers some of the free reminders to the unpaired rows, and pairs those that agree
//! in one value. A wrong pair repeats nothing, because every changed row is judged afterwards.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::Place;
use super::history::Earlier;
use crate::lists::plan::Plan;
use crate::lists::plan::reading::Entry;
use crate::lists::row::person::Person;

/// The pairs of one phone number. The keys of the maps are row numbers.
#[derive(Default)]
pub(super) struct Pairs<'a> {
    /// The reminder that a row keeps or takes.
    pub(super) own: BTreeMap<u32, &'a Earlier<'a>>,
    /// For a row without a reminder: one that has gone, and from whose time it has moved.
    pub(super) origins: BTreeMap<u32, &'a Earlier<'a>>,
    /// Rows that repeat another row, or collide with it.
    pub(super) doubles: BTreeMap<u32, Place>,
    /// The reminders that no row has.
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
        // Of equal matches, a row gets a reminder that has gone, then one on hold, then the
        // earliest.
        pairs.free.sort_by_key(|one| {
            (
                !one.known.has_gone(),
                !one.known.is_held_by_hand(),
                one.time,
            )
        });

        // Which reminders a pass offers.
        let is_not_removed = |one: &Earlier<'_>| !one.known.may_return;
        let has_gone = |one: &Earlier<'_>| one.known.has_gone() && one.possible_row.is_none();
        let may_move = |one: &Earlier<'_>| {
            !plan.calendar.is_over(one.known) && !plan.may_be_invalid(one.key, one.known)
        };
        let waits = |one: &Earlier<'_>| one.known.is_changeable() && may_move(one);

        // Unchanged rows: the same slot with the same name and text, name, or sent text.
        let slot_and_name = |row: &Entry| Some((row.time, row.identity.name));
        pairs.by(
            is_not_removed,
            |row| Some((row.time, row.identity.name, row.text)),
            |one| (one.time, one.identity.name, one.known.content),
        );
        pairs.by(is_not_removed, slot_and_name, |one| {
            (one.time, one.identity.name)
        });
        pairs.by(
            has_gone,
            |row| Some((row.time, Some(row.text?))),
            |one| (one.time, one.known.content),
        );
        pairs.set_doubles_apart(rows);

        // Returning rows: this pass also offers the removed reminders.
        pairs.by(|_| true, slot_and_name, |one| (one.time, one.identity.name));

        // Past rows are only counted, so their names do not matter.
        pairs.by(
            is_not_removed,
            |row| row.is_past.then_some(row.time),
            |one| one.time,
        );

        // Moved and renamed rows: a waiting reminder with the same name, time or key cell.
        let name =
            |row: &Entry| (row.is_in_time && row.has_name_cell()).then_some(row.identity.name);
        let key_cell = |row: &Entry| {
            let has_key_cell = row.identity.key_cell.is_some();
            (row.is_in_time && has_key_cell).then_some(row.identity.key_cell)
        };
        pairs.by(waits, name, |one| one.identity.name);
        pairs.by(
            |one| one.known.is_changeable(),
            |row| Some(row.time),
            |one| one.time,
        );
        pairs.by(waits, key_cell, |one| one.identity.key_cell);

        // Without such evidence, any row takes a reminder that is on hold or has no name, and a row
        // without a name cell takes any reminder that waits.
        let fits_any =
            |one: &Earlier<'_>| one.known.is_held_by_hand() || one.identity.name.is_none();
        let nameless = |row: &Entry| (row.is_in_time && !row.has_name_cell()).then_some(());
        pairs.by(
            |one| waits(one) && fits_any(one),
            |row| row.is_in_time.then_some(()),
            |_| (),
        );
        pairs.by(waits, nameless, |_| ());

        // Rows that have moved away from a reminder that has gone. These pairs become `origins`.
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

    /// One pass: pairs each unpaired row with the first offered reminder that has the same value. A
    /// row whose value is `None` takes no part.
    fn by<Value: Ord>(
        &mut self,
        is_offered: impl Fn(&Earlier<'_>) -> bool,
        of_row: impl Fn(&Entry) -> Option<Value>,
        of_reminder: impl Fn(&Earlier<'_>) -> Value,
    ) {
        if self.unpaired.is_empty() {
            return;
        }

        let mut offers = BTreeMap::<Value, VecDeque<_>>::new();
        for one in self.free.iter().filter(|one| is_offered(one)) {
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

    /// Moves to `doubles` the unpaired rows that have another row's slot, and its text, quoted
    /// cells or person. The original is a row that has a reminder, or else the first in the file.
    fn set_doubles_apart(&mut self, rows: &[Entry]) {
        let mut rows = Vec::from_iter(rows.iter().filter(|row| row.text.is_some()));
        rows.sort_by_key(|row| (!self.own.contains_key(&row.row), row.row));

        // The first row of each slot with a text, with quoted values, and with a person.
        let mut by_text = BTreeMap::new();
        let mut by_values = BTreeMap::new();
        let mut by_person = BTreeMap::new();
        for entry in rows {
            let Entry { row, time, .. } = *entry;
            let same_text = *by_text.entry((time, entry.text)).or_insert(row);
            let same_values = *by_values.entry((time, entry.values)).or_insert(row);
            let same_person = *by_person.entry((time, entry.person)).or_insert(row);
            if self.own.contains_key(&row) {
                continue;
            }

            if same_text != row {
                self.doubles.insert(row, Place::Repeats(same_text));
            } else if same_values != row {
                self.doubles.insert(row, Place::Collides(same_values));
            } else if same_person != row && entry.person != Person::default() {
                self.doubles.insert(row, Place::Collides(same_person));
            }
        }

        self.unpaired
            .retain(|row| !self.doubles.contains_key(&row.row));
    }
}
