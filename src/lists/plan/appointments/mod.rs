//! Decides which reminder each appointment of a file gets.
//!
//! A row of an appointment book has no stable identity: it is moved, renamed, deleted and typed in
//! again. So a key from its cells cannot tell whether its customer was already reminded. Instead,
//! each row is compared with the history of its phone number.
//!
//! # Terms
//!
//! | Term | Meaning |
//! |---|---|
//! | slot | A phone number and an appointment time. |
//! | name | A row's name cell, else the other cells that its text quotes, else its key cells. |
//! | changed row | A row that is new, returning, moved or renamed. |
//! | stop | A person's hold or cancellation of a reminder. |
//! | mark | A record that a slot was reminded, stopped or erased, and under which name. |
//! | missing | Of a mark: no row has its slot and name. Hidden and excluded rows do not count. |
//! | listed row | A row that gets no reminder, and is named in the report instead. |
//!
//! # The six rules
//!
//! `docs/operators/reminders.md` states them in full, with examples. Phone numbers are independent,
//! and `Pairing::add` applies the rules to one at a time.
//!
//! 1. A reminder that may have gone, or that is stopped, leaves a mark (`history.rs`).
//! 2. An unchanged row keeps its reminder. Any other row takes a waiting one that has the same
//!    name, time or key cell (`pairs.rs`).
//! 3. At a reminded slot, a changed row is listed, unless its name was not reminded there and every
//!    reminded name is still there or has exchanged times with it (`Rule::bar`).
//! 4. A stopped row that returns is still stopped. While it is missing, a changed row of its number
//!    is held, unless that has another name and its own waiting reminder (`Rule::apply_stops`).
//! 5. For a cancellation in a list with a key column, the key cell decides instead: the same one
//!    stays cancelled, and another is sent with a warning (`Rule::apply_stops`).
//! 6. While a period is missing, a listed row that was already due is marked as in doubt
//!    (`Pairing::judge`). Other new, moved and returning rows are held in doubt by the inbox.
//!
//! # Invariants
//!
//! - **An appointment has one reminder.** Every changed row is judged by the marks of its number.
//!   Names are compared only for equality. If the rules miss a case, hold more rows or list them
//!   for a call; never match similar names.
//! - **The order of the file cannot permit a send.** All rows are judged by the marks from before
//!   the upload.

mod fallback;
mod history;
mod pairs;
mod rule;

use std::collections::{BTreeMap, BTreeSet};

use self::history::{Earlier, History};
use self::pairs::Pairs;
use self::rule::Rule;
use super::Plan;
use super::reading::Entry;
use crate::lists::options::key::RowKey;
use crate::model::mark::{Identity, Mark, MarkKind};

/// What the rules have decided for one row.
#[derive(Clone, Copy)]
pub(crate) enum Place {
    /// This message is about the row's appointment, or will be.
    Own(RowKey),
    /// This message is about the time from which the row has moved.
    Moved(RowKey),
    /// The row is the same as the row with this number.
    Repeats(u32),
    /// The row with this number has the same appointment, and another text.
    Collides(u32),
    /// The row gets no reminder.
    Listed(Bar),
}

/// Why a row gets no reminder.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Bar {
    /// Its slot may have been reminded under its own name, or under one that is unknown.
    Reminded,
    /// This message has reminded its slot under a name that is missing, so somebody should call.
    Replaces(RowKey),
    /// A person has cancelled the reminder with its key cell.
    Cancelled,
    /// An erased reminder may have been the row's.
    Erased,
}

/// The result of the rules for a whole file. Each `u32` is a row number.
#[derive(Default)]
pub(crate) struct Pairing {
    pub(crate) places: BTreeMap<u32, Place>,
    pub(crate) identities: BTreeMap<u32, Identity>,
    /// Rows that get a new message for a new time, each with the one that may have gone for the old
    /// time.
    pub(crate) moved_from: BTreeMap<u32, RowKey>,
    /// Messages that may be about a listed row, and so are not known to be out of date.
    pub(crate) unsure: BTreeMap<RowKey, u32>,
    /// The messages of every [`Bar::Replaces`].
    pub(crate) replaced: BTreeSet<RowKey>,
    /// Rows that have exchanged times with a reminded name.
    pub(crate) exchanged: BTreeSet<u32>,
    /// Rows that are sent because only their key cell distinguishes them from a cancelled one.
    pub(crate) spared: BTreeSet<u32>,
    /// Rows whose reminders are held by rule 4.
    pub(crate) to_hold: BTreeSet<u32>,
    /// The marks to store, each under the key of a message or of a number.
    pub(crate) new_marks: BTreeSet<(RowKey, Mark)>,
    /// Numbers that have the mark of an erasure.
    pub(crate) erased_numbers: BTreeSet<RowKey>,
}

impl Pairing {
    /// Applies the rules to `rows`, which are all the rows of one phone number.
    pub(crate) fn add(&mut self, plan: &Plan<'_>, rows: &[Entry]) {
        let history = History::read(plan, rows);
        let pairs = Pairs::find(plan, rows, &history.reminders);
        let rule = Rule::new(plan, rows, &history);
        let mut keys = FreeKeys::new(&history);

        let is_erased = |mark: &Mark| mark.kind == MarkKind::Erased;
        if history.marks.keys().any(is_erased) {
            self.erased_numbers.insert(rows[0].key.number());
        }

        // Every row is judged by the same marks, so the order of the file cannot permit a send.
        for row in rows {
            let own = pairs.own.get(&row.row).copied();
            let origin = pairs.origins.get(&row.row).copied();
            let is_hidden_or_excluded = row.text.is_none();

            let place = if let Some(double) = pairs.doubles.get(&row.row) {
                *double
            } else if let Some(kept) = own.or(origin)
                && (is_hidden_or_excluded || plan.update.is_none())
            {
                // Its message stays as it is, so there is nothing to judge.
                kept.place_of(row)
            } else if is_hidden_or_excluded {
                continue;
            } else {
                self.judge(plan, &rule, row, own, || keys.take(plan, row))
            };

            self.places.insert(row.row, place);
            self.identities.insert(row.row, row.identity);
            if let Some(origin) = origin {
                self.moved_from.insert(row.row, origin.key);
            }
        }

        for reminder in &pairs.free {
            if let Some(row) = reminder.possible_row {
                self.unsure.insert(reminder.key, row);
            }
        }
    }

    /// Judges one row, and records the verdict. `own` is the reminder that rule 2 gave it.
    fn judge(
        &mut self,
        plan: &Plan<'_>,
        rule: &Rule,
        row: &Entry,
        own: Option<&Earlier<'_>>,
        new_key: impl FnOnce() -> RowKey,
    ) -> Place {
        let verdict = rule.judge(row, own);

        // A row whose own reminder has ended gets no new one anyway, so it is not listed.
        let has_ended = own.is_some_and(|own| !own.known.is_changeable() && !own.known.may_return);
        let bar = if has_ended { None } else { verdict.bar };
        let place = match (bar, own) {
            (Some(bar), _) => Place::Listed(bar),
            (None, Some(own)) => own.place_of(row),
            (None, None) => Place::Own(new_key()),
        };

        if let Some(Bar::Replaces(key)) = bar {
            self.replaced.insert(key);
        } else if bar.is_none() && !has_ended {
            if !verdict.stops.is_empty() {
                self.to_hold.insert(row.row);
            }
            if verdict.is_spared {
                self.spared.insert(row.row);
            }
            if verdict.has_exchanged {
                self.exchanged.insert(row.row);
            }
        }

        // Rule 6. A row that is not listed has its doubt in its message.
        let mut marks = verdict.stops;
        if bar.is_some() && row.may_have_lost_reminder {
            marks.push(row.mark(MarkKind::InDoubt));
        }

        let key = place.key().unwrap_or(row.key.number());
        let stored = plan.batch.marks.get(&key);
        for mark in marks {
            if !stored.is_some_and(|stored| stored.contains(&mark)) {
                self.new_marks.insert((key, mark));
            }
        }
        place
    }

    pub(crate) fn key_of(&self, row: u32) -> Option<RowKey> {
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
    /// For each appointment time, the last choice that was tried.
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
