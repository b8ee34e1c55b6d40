//! Ways to pair the rows and the messages of one number. `mod.rs` decides in which order they are tried.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use jiff::civil::DateTime;

use super::{Entry, Pairing, Place};
use crate::operations::lists::key::RowKey;
use crate::operations::lists::members::{Known, Person};

/// Bounds the slow comparisons of names and texts, because one number can have a whole list. Skipping one must never send anything.
pub(super) const HOUSEHOLD_MAX: usize = 40;

#[derive(Clone, Copy)]
pub(super) struct Earlier<'a> {
    pub(super) key: RowKey,
    pub(super) known: &'a Known,
    pub(super) at: Option<DateTime>,
    pub(super) person: Person,
}

/// The rows and messages of one number that are still unpaired, and the pairs.
pub(super) struct Group<'a> {
    pub(super) rows: Vec<&'a Entry>,
    pub(super) earlier: Vec<Earlier<'a>>,
    pub(super) pairs: Vec<(&'a Entry, Earlier<'a>, Likeness)>,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Likeness {
    Same,
    /// Only the time agrees.
    SameTime,
    Moved,
}

impl Group<'_> {
    /// Pairs rows and messages that have the same mark, and first those that also have the same key cell.
    pub(super) fn pair_by<Mark: Ord>(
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

    /// Without names: pairs a row and a message of one time if that text alone quotes a cell that only this row has.
    pub(super) fn pair_by_quotes(
        &mut self,
        pairing: &mut Pairing,
        values_of: &dyn Fn(&Entry) -> Vec<String>,
    ) {
        if self.earlier.is_empty() || !(3..=HOUSEHOLD_MAX).contains(&(self.rows.len() + self.earlier.len())) {
            return;
        }
        let rows = Vec::from_iter(
            self.rows.iter().filter(|row| row.person.name.is_none()).map(|row| (*row, values_of(row))),
        );
        let mut found = Vec::new();
        for (row, values) in &rows {
            let is_own = |value: &&String| {
                rows.iter().all(|(other, values)| {
                    // Mary Ann's text has "Ann" too. An equal cell at another time is the same customer's next visit.
                    let is_confusable =
                        |its: &String| its.contains(*value) && (its != *value || other.at() == row.at());
                    other.row == row.row || !values.iter().any(is_confusable)
                })
            };
            let is_quoted = |one: &&Earlier<'_>| {
                let text = one.known.text.as_deref().unwrap_or_default();
                values
                    .iter()
                    .filter(is_own)
                    .any(|value| value.contains(char::is_alphabetic) && quotes(text, value))
            };
            let (at_its_time, elsewhere): (Vec<&Earlier<'_>>, _) =
                self.earlier.iter().filter(is_quoted).partition(|one| one.at == row.at());
            // Ann, whose reminder is held, may have taken the time of Mary Ann, whose row is gone.
            let is_held = |one: &&Earlier<'_>| one.known.is_held_by_hand();
            if elsewhere.iter().any(is_held) && !at_its_time.iter().all(is_held) {
                pairing.guessed.insert(row.row);
            }
            found.extend(at_its_time.into_iter().map(|one| (*row, *one)));
        }
        for (row, one) in &found {
            if found.iter().filter(|(other, its)| other.row == row.row || its.key == one.key).count() == 1 {
                self.rows.retain(|other| other.row != row.row);
                self.earlier.retain(|other| other.key != one.key);
                self.pairs.push((row, *one, Likeness::Same));
            }
        }
    }

    /// The times of several unpaired rows, and those stored with an unpaired message that may have gone.
    pub(super) fn shared_times(&self) -> BTreeSet<Option<DateTime>> {
        let mut seen = BTreeSet::new();
        let repeated = self.rows.iter().map(|row| row.at()).filter(|at| !seen.insert(*at));
        let gone = self.earlier.iter().filter(|one| one.known.was_requested);
        repeated.chain(gone.filter_map(|one| one.known.appointment).map(Some)).collect()
    }

    /// Pairs rows with messages whose appointment is not stored.
    pub(super) fn pair_if(&mut self, likeness: Likeness, fits: impl Fn(&Entry, &Earlier<'_>) -> bool) {
        let mut unsure = Vec::from_iter(self.earlier.extract_if(.., |one| one.known.appointment.is_none()));
        self.rows.retain(|row| {
            let found = unsure.iter().position(|one| fits(row, one)).map(|index| unsure.remove(index));
            self.pairs.extend(found.map(|one| (*row, one, likeness)));
            found.is_none()
        });
        self.earlier.extend(unsure);
    }

    /// A message that may have gone, and that only its time has paired, may as well be about a row that is left over, or that only its time
    /// has given a message that can still go. Neither is sent.
    pub(super) fn set_rivals_apart(
        &mut self,
        pairing: &mut Pairing,
        may_own: impl Fn(&Entry, &Earlier<'_>) -> bool,
    ) {
        let is_weak = |one: &Earlier<'_>, likeness| {
            likeness == Likeness::SameTime && one.known.was_requested && !one.known.is_changeable()
        };
        let weak = self.pairs.iter().filter(|(_, one, likeness)| is_weak(one, *likeness));
        let weak = Vec::from_iter(weak.map(|(_, one, _)| *one));
        for (row, one, _) in self.pairs.extract_if(.., |(row, one, likeness)| {
            *likeness == Likeness::SameTime
                && (one.known.is_changeable() || one.known.may_return)
                && row.text.is_some()
                && weak.iter().any(|gone| gone.key != one.key && may_own(row, gone))
        }) {
            self.rows.push(row);
            self.earlier.push(one);
        }
        let rows = &self.rows;
        let contested = Vec::from_iter(self.pairs.extract_if(.., |(_, one, likeness)| {
            is_weak(one, *likeness) && rows.iter().any(|row| row.text.is_some() && may_own(row, one))
        }));
        for (row, one, _) in &contested {
            pairing.places.insert(row.row, Place::Unsure(Some(one.key)));
        }
        for row in self.rows.extract_if(.., |row| contested.iter().any(|(_, one, _)| may_own(row, one))) {
            pairing.places.insert(row.row, Place::Unsure(None));
        }
    }

    /// Takes out the rows that have the appointment of another row.
    pub(super) fn set_doubles_apart(&mut self, pairing: &mut Pairing) {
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

/// Not as the beginning of a longer word. A script without case, such as Hangul, joins titles to a name.
fn quotes(text: &str, value: &str) -> bool {
    text.split(value)
        .skip(1)
        .any(|rest| !rest.starts_with(|next: char| next.is_lowercase() || next.is_uppercase()))
}
