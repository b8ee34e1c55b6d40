//! Decides which reminder each appointment of a file gets, by the six rules in
//! `docs/reference/reminders.md`.
//!
//! Numbers are independent. For each, `history.rs` collects its reminders and marks (rule 1),
//! `pairs.rs` gives each row its reminder (rule 2), and `rule.rs` judges the rows that have changed
//! (rules 3 to 5). Names are equal or different, and never alike.

mod history;
mod pairs;
mod rule;

use std::collections::{BTreeMap, BTreeSet};

use self::history::{Earlier, History};
use self::pairs::Pairs;
use self::rule::Rule;
use super::key::RowKey;
use super::plan::Plan;
use super::reading::Entry;
use crate::model::mark::{Identity, Mark, MarkKind};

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
    Listed(Bar),
}

/// Why a row gets no reminder.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Bar {
    /// Its slot may have been reminded under its own name, or under one that is unknown.
    Reminded,
    /// This message has reminded its slot under a name that is missing, so somebody should call.
    Replaces(RowKey),
    Cancelled,
    Erased,
}

#[derive(Default)]
pub(super) struct Pairing {
    pub(super) places: BTreeMap<u32, Place>,
    pub(super) identities: BTreeMap<u32, Identity>,
    /// Rows that get a new message for a new time, each with the one that may have gone for the old
    /// time.
    pub(super) moved_from: BTreeMap<u32, RowKey>,
    /// Messages that may be about a listed row, and so are not known to be out of date.
    pub(super) unsure: BTreeMap<RowKey, u32>,
    /// The messages of every [`Bar::Replaces`].
    pub(super) replaced: BTreeSet<RowKey>,
    /// Rows that have exchanged times with a reminded name.
    pub(super) exchanged: BTreeSet<u32>,
    /// Rows that only their key cell tells from a cancelled one.
    pub(super) spared: BTreeSet<u32>,
    pub(super) to_hold: BTreeSet<u32>,
    pub(super) new_marks: BTreeSet<(RowKey, Mark)>,
    pub(super) erased_numbers: BTreeSet<RowKey>,
}

impl Pairing {
    /// `rows` are all those of one number.
    pub(super) fn add(&mut self, plan: &Plan<'_>, rows: &[Entry]) {
        let history = History::read(plan, rows);
        let pairs = Pairs::find(plan, rows, &history.reminders);
        let rule = Rule::new(plan, rows, &history);
        let mut keys = FreeKeys::new(&history);
        if history
            .marks
            .keys()
            .any(|mark| mark.kind == MarkKind::Erased)
        {
            self.erased_numbers.insert(rows[0].key.number());
        }

        // Every row is judged by the same marks, so the order of the file cannot permit a send.
        for row in rows {
            let own = pairs.own.get(&row.row).copied();
            let origin = pairs.origins.get(&row.row).copied();
            let place = match (pairs.doubles.get(&row.row), own.or(origin)) {
                (Some(double), _) => *double,
                (None, Some(kept)) if row.text.is_none() || plan.update.is_none() => {
                    kept.place_of(row)
                }
                (None, None) if row.text.is_none() => continue,
                (None, _) => self.judge(plan, &rule, row, own, || keys.take(plan, row)),
            };

            self.places.insert(row.row, place);
            self.identities.insert(row.row, row.identity);
            self.moved_from
                .extend(origin.map(|origin| (row.row, origin.key)));
        }

        self.unsure.extend(
            pairs
                .free
                .iter()
                .filter_map(|one| Some((one.key, one.possible_row?))),
        );
    }

    fn judge(
        &mut self,
        plan: &Plan<'_>,
        rule: &Rule,
        row: &Entry,
        own: Option<&Earlier<'_>>,
        new_key: impl FnOnce() -> RowKey,
    ) -> Place {
        let verdict = rule.judge(row, own);
        let has_ended = own.is_some_and(|own| !own.known.is_changeable() && !own.known.may_return);
        let bar = verdict.bar.filter(|_| !has_ended);
        let place = match (bar, own) {
            (Some(bar), _) => Place::Listed(bar),
            (None, Some(own)) => own.place_of(row),
            (None, None) => Place::Own(new_key()),
        };
        if let Some(Bar::Replaces(key)) = bar {
            self.replaced.insert(key);
        } else if bar.is_none() && !has_ended {
            self.to_hold
                .extend((!verdict.stops.is_empty()).then_some(row.row));
            self.spared.extend(verdict.is_spared.then_some(row.row));
            self.exchanged
                .extend(verdict.has_exchanged.then_some(row.row));
        }

        // Rule 6. A row that is not listed has its doubt in its message.
        let doubt =
            (bar.is_some() && row.may_have_lost_reminder).then(|| row.mark(MarkKind::InDoubt));
        let key = place.key().unwrap_or(row.key.number());
        for mark in verdict.stops.into_iter().chain(doubt) {
            if !plan
                .marks
                .get(&key)
                .is_some_and(|stored| stored.contains(&mark))
            {
                self.new_marks.insert((key, mark));
            }
        }
        place
    }

    pub(super) fn key_of(&self, row: u32) -> Option<RowKey> {
        self.places.get(&row)?.key()
    }
}

impl Place {
    fn key(self) -> Option<RowKey> {
        match self {
            Self::Own(key) | Self::Moved(key) => Some(key),
            Self::Repeats(_) | Self::Collides(_) | Self::Listed(_) => None,
        }
    }
}

/// Gives new reminders keys whose message ids differ from all others of their number.
struct FreeKeys {
    taken: BTreeSet<[u8; 3]>,
    /// For each time.
    last_choices: BTreeMap<i64, u32>,
}

impl FreeKeys {
    fn new(history: &History<'_>) -> Self {
        let taken = history
            .reminders
            .iter()
            .map(|one| one.key.in_id())
            .collect();
        Self {
            taken,
            last_choices: BTreeMap::new(),
        }
    }

    fn take(&mut self, plan: &Plan<'_>, row: &Entry) -> RowKey {
        let (_, appointment) = row.times.expect("a valid row has its appointment");
        let choose = |choice| {
            plan.composer
                .appointment_key(&plan.row(row.row), appointment.at, choice)
        };

        let last_choice = self.last_choices.entry(row.time).or_default();
        let mut key = choose(0);
        while !self.taken.insert(key.in_id()) {
            *last_choice += 1;
            key = choose(*last_choice);
        }
        key
    }
}
