//! Rules 3 to 5: what the marks of a phone number mean for one of its rows.
//!
//! One number can have a whole list, so `Rule::new` indexes the marks once, and every question
//! about a row is a lookup.
//!
//! People with the same name at one slot are told apart by the other cells that the text quotes.

use std::collections::{BTreeMap, BTreeSet};

use super::Bar;
use super::history::{Earlier, History};
use crate::lists::options::key::RowKey;
use crate::lists::plan::Plan;
use crate::lists::plan::reading::Entry;
use crate::model::mark::{Digest, Mark, MarkKind, Time};

/// One release ends at most this many stops. Any others last until their appointments.
const LINKED_MAX: usize = 10;

/// `None` if the name was wiped, erased or never stored.
type Name = Option<Digest>;

#[derive(Default)]
pub(super) struct Verdict {
    /// Why the row is listed, if it is.
    pub(super) bar: Option<Bar>,
    /// If the row is stopped: its own new mark, and the stops under its name that hold it.
    pub(super) stops: Vec<Mark>,
    /// Only its key cell distinguishes the row from a cancelled one.
    pub(super) is_spared: bool,
    /// Its slot lacks a reminded name. Unless the row is listed, the two have exchanged times.
    pub(super) has_exchanged: bool,
}

#[derive(Default)]
pub(super) struct Rule {
    /// The names and slots that were reminded, or may have been.
    reminded: BTreeSet<(Name, Time)>,
    /// For each slot, the reminded names that it no longer has, with their messages.
    replaced: BTreeMap<Time, BTreeMap<Name, RowKey>>,
    /// The names that have left a slot since the last update.
    left: BTreeSet<(Name, Time)>,
    /// The names that have arrived at a slot since the last update.
    arrived: BTreeSet<(Name, Time)>,
    /// The slots that an erasure has closed.
    erased: BTreeMap<Time, Bar>,
    /// The key cells of the erased slots that have no row, whose bookings may have moved. `None`
    /// matches every row.
    erased_key_cells: BTreeMap<Option<Digest>, Bar>,
    /// All stops, by name and slot.
    stops: BTreeMap<(Name, Time), Vec<Mark>>,
    /// The stops whose rows are missing, by name and key cell.
    missing: BTreeMap<Name, BTreeMap<Option<Digest>, Vec<Mark>>>,
    /// The key cells of those stops, under any name.
    missing_key_cells: BTreeSet<Option<Digest>>,
}

impl Rule {
    pub(super) fn new(plan: &Plan<'_>, rows: &[Entry], history: &History<'_>) -> Self {
        // Who is at which slot, after and before this upload.
        let visible = rows.iter().filter(|row| row.text.is_some());
        let after = BTreeSet::from_iter(visible.map(|row| (row.identity.name, row.time)));
        let times = BTreeSet::from_iter(after.iter().map(|(_, time)| *time));
        let current = history
            .reminders
            .iter()
            .filter(|one| one.known.has_row && plan.update.is_some());
        let before = BTreeSet::from_iter(current.map(|one| (one.identity.name, one.time)));
        let mut rule = Self {
            left: &before - &after,
            arrived: &after - &before,
            ..Self::default()
        };

        for (mark, key) in &history.marks {
            let is_missing = !after.contains(&(mark.name, mark.time));
            match mark.kind {
                MarkKind::Reminded | MarkKind::InDoubt => {
                    rule.reminded.insert((mark.name, mark.time));
                    if is_missing {
                        let names = rule.replaced.entry(mark.time).or_default();
                        names.entry(mark.name).or_insert(*key);
                    }
                }
                MarkKind::Held | MarkKind::Cancelled => {
                    rule.stops
                        .entry((mark.name, mark.time))
                        .or_default()
                        .push(*mark);
                    if is_missing {
                        let by_key_cell = rule.missing.entry(mark.name).or_default();
                        by_key_cell.entry(mark.key_cell).or_default().push(*mark);
                        rule.missing_key_cells.insert(mark.key_cell);
                    }
                }
                MarkKind::Erased => {
                    let may_have_gone = plan
                        .members
                        .get(key)
                        .is_some_and(|known| known.was_requested);
                    let bar = if may_have_gone && mark.key_cell.is_none() {
                        Bar::Reminded
                    } else {
                        Bar::Erased
                    };
                    rule.erased.insert(mark.time, bar);
                    if !times.contains(&mark.time) {
                        rule.erased_key_cells.insert(mark.key_cell, bar);
                    }
                }
                MarkKind::Wiped => {}
            }
        }
        rule
    }

    /// Judges a row. `own` is the reminder that rule 2 gave it.
    pub(super) fn judge(&self, row: &Entry, own: Option<&Earlier<'_>>) -> Verdict {
        let own_with_same_name = own.filter(|own| own.identity.name == row.identity.name);
        let unchanged = own_with_same_name
            .filter(|own| own.time == row.time)
            .map(|own| own.known);

        // Only changed rows are judged. A row that returns to its slot and name counts as changed.
        if row.is_past || unchanged.is_some_and(|known| known.has_row && !known.may_return) {
            return Verdict::default();
        }

        // Rule 3 does not apply to a row whose own reminder still waits for this slot and name.
        let mut verdict = Verdict::default();
        if !unchanged.is_some_and(|known| known.is_changeable()) {
            verdict.bar = self.bar(row, unchanged.is_some_and(|known| known.waits_in_doubt()));
            verdict.has_exchanged = self.replaced.contains_key(&row.time);
        }

        // The exception of rule 4, which needs a column of names.
        let keeps_its_own = row.has_name_cell()
            && verdict.bar.is_none()
            && own_with_same_name.is_some_and(|own| own.known.is_changeable());
        self.apply_stops(row, keeps_its_own, &mut verdict);
        verdict
    }

    /// Why rule 3 or an erasure lists the row, if either does.
    fn bar(&self, row: &Entry, returns_in_doubt: bool) -> Option<Bar> {
        // Its own name was reminded here. A reminder that returns in doubt has left that mark
        // itself, and waits for a person anyway.
        if self.reminded.contains(&(row.identity.name, row.time)) && !returns_in_doubt {
            return Some(Bar::Reminded);
        }

        // Another name was reminded here, and is missing.
        let mut replaced = self.replaced.get(&row.time).into_iter().flatten().rev();
        if let Some((name, key)) = replaced.find(|(name, _)| !self.have_exchanged(row, **name)) {
            return Some(if name.is_some() {
                Bar::Replaces(*key)
            } else {
                Bar::Reminded
            });
        }

        // Its slot was erased, or it may have moved here from an erased slot.
        let moved = [None, row.identity.key_cell]
            .iter()
            .find_map(|cell| self.erased_key_cells.get(cell));
        self.erased.get(&row.time).or(moved).copied()
    }

    /// Whether `other` has left this row's slot, and arrived at one that the row's name has left.
    fn have_exchanged(&self, row: &Entry, other: Name) -> bool {
        let name = row.identity.name;
        let mut former = self.left.range((name, Time::MIN)..=(name, Time::MAX));
        row.has_name_cell()
            && self.left.contains(&(other, row.time))
            && former.any(|(_, time)| self.arrived.contains(&(other, *time)))
    }

    /// Applies rules 4 and 5. A stop has a key cell only if it is a cancellation in a batch with a
    /// key column, so rule 5 is about the stops that have one, and rule 4 about the others.
    ///
    /// If the row `keeps_its_own` waiting reminder, missing stops under other names do not count.
    fn apply_stops(&self, row: &Entry, keeps_its_own: bool, verdict: &mut Verdict) {
        let name = row.identity.name;
        let key_cell = row.identity.key_cell;

        // The stops at the row's slot, and the missing ones, under its name or an unknown one.
        let in_place = || {
            [None, name]
                .into_iter()
                .filter_map(|name| self.stops.get(&(name, row.time)))
                .flatten()
        };
        let own_missing = || {
            [None, name]
                .into_iter()
                .filter_map(|name| self.missing.get(&name))
        };
        let is_missing = |cell| {
            if keeps_its_own {
                own_missing().any(|stops| stops.contains_key(&cell))
            } else {
                self.missing_key_cells.contains(&cell)
            }
        };

        if key_cell.is_some()
            && (is_missing(key_cell) || in_place().any(|stop| stop.key_cell == key_cell))
        {
            // Rule 5: the row has the cancelled key cell.
            verdict.bar = Some(Bar::Cancelled);
            verdict.stops.push(row.mark(MarkKind::Cancelled));
        } else if is_missing(None) || in_place().next().is_some() {
            // Rule 4. The stops under its name are copied to its key, so that a release ends them.
            let elsewhere = self.missing.get(&name).and_then(|stops| stops.get(&None));
            let under_its_name = self
                .stops
                .get(&(name, row.time))
                .into_iter()
                .chain(elsewhere)
                .flatten();
            verdict.stops.extend(under_its_name.take(LINKED_MAX));
            verdict.stops.push(row.mark(MarkKind::Held));
        } else {
            // Rule 5: any stop that is missing has another key cell.
            verdict.is_spared = if keeps_its_own {
                own_missing().next().is_some()
            } else {
                !self.missing.is_empty()
            };
        }
    }
}
