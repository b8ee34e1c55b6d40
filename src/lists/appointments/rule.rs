//! Rules 3 to 5: what the marks of a number mean for one of its rows. One number can have a whole
//! list, so every question is a lookup.

use std::collections::{BTreeMap, BTreeSet};

use super::Bar;
use super::history::{Earlier, History};
use crate::lists::key::RowKey;
use crate::lists::plan::Plan;
use crate::lists::reading::Entry;
use crate::model::mark::{Digest, Mark, MarkKind, Time};

/// One release ends at most this many stops. Any others last until their appointments.
const LINKED_MAX: usize = 10;

type Name = Option<Digest>;

#[derive(Default)]
pub(super) struct Verdict {
    pub(super) bar: Option<Bar>,
    /// If the row is stopped: its own new mark, and the stops under its name that hold it.
    pub(super) stops: Vec<Mark>,
    pub(super) is_spared: bool,
    pub(super) has_exchanged: bool,
}

#[derive(Default)]
pub(super) struct Rule {
    reminded: BTreeSet<(Name, Time)>,
    /// For each slot, the reminded names that it no longer has, with their messages.
    replaced: BTreeMap<Time, BTreeMap<Name, RowKey>>,
    /// Since the last update.
    left: BTreeSet<(Name, Time)>,
    arrived: BTreeSet<(Name, Time)>,
    erased: BTreeMap<Time, Bar>,
    /// Of the erased slots that have no row.
    erased_key_cells: BTreeMap<Option<Digest>, Bar>,
    stops: BTreeMap<(Name, Time), Vec<Mark>>,
    /// The stops whose rows are missing, by name and key cell.
    missing: BTreeMap<Name, BTreeMap<Option<Digest>, Vec<Mark>>>,
    missing_key_cells: BTreeSet<Option<Digest>>,
}

impl Rule {
    pub(super) fn new(plan: &Plan<'_>, rows: &[Entry], history: &History<'_>) -> Self {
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
                        rule.replaced
                            .entry(mark.time)
                            .or_default()
                            .entry(mark.name)
                            .or_insert(*key);
                    }
                }
                MarkKind::Held | MarkKind::Cancelled => {
                    rule.stops
                        .entry((mark.name, mark.time))
                        .or_default()
                        .push(*mark);
                    if is_missing {
                        rule.missing
                            .entry(mark.name)
                            .or_default()
                            .entry(mark.key_cell)
                            .or_default()
                            .push(*mark);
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
                    rule.erased_key_cells
                        .extend((!times.contains(&mark.time)).then_some((mark.key_cell, bar)));
                }
                MarkKind::Wiped => {}
            }
        }
        rule
    }

    pub(super) fn judge(&self, row: &Entry, own: Option<&Earlier<'_>>) -> Verdict {
        let namesake = own.filter(|own| own.identity.name == row.identity.name);
        let unchanged = namesake
            .filter(|own| own.time == row.time)
            .map(|own| own.known);
        if row.is_past || unchanged.is_some_and(|known| known.has_row && !known.may_return) {
            return Verdict::default();
        }

        let mut verdict = Verdict::default();
        if !unchanged.is_some_and(|known| known.is_changeable()) {
            verdict.bar = self.bar(row, unchanged.is_some_and(|known| known.waits_in_doubt()));
            verdict.has_exchanged = self.replaced.contains_key(&row.time);
        }

        let keeps_its_own = row.has_name_cell()
            && verdict.bar.is_none()
            && namesake.is_some_and(|own| own.known.is_changeable());
        self.apply_stops(row, keeps_its_own, &mut verdict);
        verdict
    }

    /// Rule 3, and erasure. A reminder that returns in doubt has left its own mark, and waits for a
    /// person anyway.
    fn bar(&self, row: &Entry, returns_in_doubt: bool) -> Option<Bar> {
        if self.reminded.contains(&(row.identity.name, row.time)) && !returns_in_doubt {
            return Some(Bar::Reminded);
        }

        let mut replaced = self.replaced.get(&row.time).into_iter().flatten().rev();
        if let Some((name, key)) = replaced.find(|(name, _)| !self.have_exchanged(row, **name)) {
            return Some(if name.is_some() {
                Bar::Replaces(*key)
            } else {
                Bar::Reminded
            });
        }

        let moved = [None, row.identity.key_cell]
            .iter()
            .find_map(|cell| self.erased_key_cells.get(cell));
        self.erased.get(&row.time).or(moved).copied()
    }

    fn have_exchanged(&self, row: &Entry, other: Name) -> bool {
        let name = row.identity.name;
        let mut former = self.left.range((name, Time::MIN)..=(name, Time::MAX));
        row.has_name_cell()
            && self.left.contains(&(other, row.time))
            && former.any(|(_, time)| self.arrived.contains(&(other, *time)))
    }

    /// Rules 4 and 5. Only a cancellation in a batch with a key column has a key cell.
    fn apply_stops(&self, row: &Entry, keeps_its_own: bool, verdict: &mut Verdict) {
        let name = row.identity.name;
        let key_cell = row.identity.key_cell;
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
        let is_missing = |cell| match keeps_its_own {
            true => own_missing().any(|stops| stops.contains_key(&cell)),
            false => self.missing_key_cells.contains(&cell),
        };

        if key_cell.is_some()
            && (is_missing(key_cell) || in_place().any(|stop| stop.key_cell == key_cell))
        {
            verdict.bar = Some(Bar::Cancelled);
            verdict.stops.push(row.mark(MarkKind::Cancelled));
        } else if is_missing(None) || in_place().next().is_some() {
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
            verdict.is_spared = if keeps_its_own {
                own_missing().next().is_some()
            } else {
                !self.missing.is_empty()
            };
        }
    }
}
