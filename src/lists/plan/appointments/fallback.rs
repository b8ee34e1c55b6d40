//! Infers the appointment and name of a reminder that has not stored them: it is from release
//! 0.3.0, from another server, or from an outbox that has outlived the inbox. Without them, the
//! reminder would leave no mark, and its row could be reminded again.
//!
//! Such a reminder still has a phone number, a send time, a deadline and, unless it was wiped, a
//! text. `Fallback::origin` compares these with the file's rows for that number:
//!
//! - The *same-text row* would be sent exactly the reminder's text. If the text quotes the time,
//!   that row proves the appointment. If it quotes the name, that row proves the name.
//! - A slot *fits* if its reminder could have had this deadline, under any options that the batch
//!   has had. Usually the deadline is the appointment. With `--expires`, several slots can fit.
//! - The *best match* is the same-text row, else the first fitting row with the reminder's name,
//!   else the first fitting row. The reminder is paired under that row's time.
//!
//! Every reminder passes through here. One with a stored appointment has no fitting slots, and
//! keeps its own time unless it can no longer change and its text is now read as another time.
//!
//! # Invariants
//!
//! - **Where the time is lost, a reminder marks every slot that fits its deadline,** not only that
//!   of its best match. A wrong guess can then list a row needlessly, but cannot remind it twice.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use crate::lists::options::key::RowKey;
use crate::lists::plan::Plan;
use crate::lists::plan::reading::Entry;
use crate::lists::stored::members::Known;
use crate::model::mark::{self, Identity, Mark, MarkKind, Time};

/// What is known or inferred about the row from which a reminder was made.
pub(super) struct Origin {
    /// The most likely appointment, under which the reminder is paired with a row.
    pub(super) time: Time,
    /// The name and key cell under which it is paired. Empty where they are unknown.
    pub(super) identity: Identity,
    /// Every appointment and name that it may be about. It marks them all.
    pub(super) possible: Vec<(Time, Identity)>,
    /// A row that it may be about. Only set if it has gone and its name or time is unknown.
    pub(super) possible_row: Option<u32>,
}

/// The file's rows for one phone number, indexed for comparison with that number's reminders.
pub(super) struct Fallback<'a> {
    plan: &'a Plan<'a>,
    rows: &'a [Entry],
    /// The first row with each text and time.
    by_text: BTreeMap<(u64, Time), &'a Entry>,
    /// The first row of each slot.
    by_time: BTreeMap<Time, &'a Entry>,
    /// For each deadline, the first row of each slot that fits it. A message without a deadline
    /// fits all slots.
    by_deadline: OnceCell<BTreeMap<Option<i64>, Vec<&'a Entry>>>,
}

impl<'a> Fallback<'a> {
    pub(super) fn new(plan: &'a Plan<'a>, rows: &'a [Entry]) -> Self {
        // In reverse, because a map keeps the last of several equal keys.
        let by_text = rows
            .iter()
            .rev()
            .filter_map(|row| Some(((row.text?, row.time), row)))
            .collect();
        let by_time = rows.iter().rev().map(|row| (row.time, row)).collect();

        Self {
            plan,
            rows,
            by_text,
            by_time,
            by_deadline: OnceCell::new(),
        }
    }

    pub(super) fn origin(&self, key: RowKey, known: &Known) -> Origin {
        // A reminder that stored its marks when it was wiped needs no inference.
        if known.content.is_none()
            && let Some(time) = self.wiped_time(key)
        {
            return Origin {
                time,
                identity: Identity::default(),
                possible: Vec::new(),
                possible_row: None,
            };
        }

        let composer = self.plan.composer;
        let calendar = &self.plan.calendar;

        // The slots that it may be about, unless its appointment is stored or its text shows it.
        let stored_time = known.appointment.map(mark::time);
        let same_text = self.row_with_its_text(known);
        let is_time_certain = stored_time.is_some() || same_text.is_some() && composer.shows_time();
        let fitting = if is_time_certain {
            &[]
        } else {
            self.fitting(known.timing.expires_at_ms)
        };

        // The one time under which it is paired.
        let same_name = fitting
            .iter()
            .find(|row| row.identity.name == known.identity.name);
        let best_match = same_text.or(same_name.or(fitting.first()).copied());
        let own_time = calendar.appointment_of(known).map_or(0, mark::time);
        let time = best_match.map_or(own_time, |row| row.time);

        // The slots and names that it marks. Release 0.3.0 could rename a reminder that had gone,
        // so a name in the text counts as well as a stored one.
        let in_text = match same_text {
            Some(row) if composer.shows_name() => Some(row.identity),
            _ => None,
        };
        let named = if known.identity.name.is_some() {
            known.identity
        } else {
            in_text.unwrap_or_default()
        };
        let times = fitting.iter().map(|row| row.time).chain(stored_time);
        let mut possible = Vec::from_iter(times.map(|time| (time, named)));
        // A reminder that was removed long ago, and wiped since, must not look like an erased one
        // whose row is missing.
        if known.content.is_some() || !known.was_removed() {
            possible.push((time, in_text.unwrap_or(named)));
        }

        // The name under which it is paired. If it has gone and its time is a guess, it gets no
        // name, so that it cannot pass for the reminder of an unchanged row.
        let is_time_guessed = same_text.is_none()
            && best_match
                .and_then(|row| row.times)
                .is_some_and(|(_, own)| calendar.may_be_about_another(known, own));
        let identity = match same_text {
            Some(row) if known.identity.name.is_none() && self.may_take_name_of(known, row) => {
                row.identity
            }
            _ if is_time_guessed && known.has_gone() => Identity::default(),
            _ => known.identity,
        };

        let possible_row = if known.has_gone() && identity.name.is_none() {
            self.by_time.get(&time).map(|row| row.row)
        } else {
            None
        };
        Origin {
            time,
            identity,
            possible,
            possible_row,
        }
    }

    /// Whether a reminder without a name may take that of its same-text row. A text that quotes
    /// nobody is the same for every booking of its slot, so an unsent reminder that has a key cell
    /// must then have the row's.
    fn may_take_name_of(&self, known: &Known, row: &Entry) -> bool {
        known.has_gone()
            || known.identity.key_cell.is_none()
            || known.identity.key_cell == row.identity.key_cell
            || !self
                .plan
                .composer
                .quoted(&self.plan.row(row.row))
                .is_empty()
    }

    /// Turns a stored mark that has only a deadline into one mark for each fitting slot. If no slot
    /// fits, the deadline is taken as the appointment.
    pub(super) fn expand(&self, mark: Mark) -> Vec<Mark> {
        if !mark.is_deadline {
            return vec![mark];
        }

        let mut times = Vec::from_iter(self.fitting(Some(mark.time)).iter().map(|row| row.time));
        if times.is_empty() {
            times.push(mark::time(self.plan.calendar.local(mark.time)));
        }

        times
            .into_iter()
            .map(|time| Mark {
                time,
                is_deadline: false,
                ..mark
            })
            .collect()
    }

    /// Marks for the slots that get no reminder because an earlier one was erased without its
    /// marks. That one may have gone for any slot that was due before its deadline, and by its last
    /// change or the latest restore, whichever is later.
    pub(super) fn closed_slots(&self) -> impl Iterator<Item = Mark> {
        let plan = self.plan;

        // The latest moment at which such a reminder can have been sent.
        let mut last_ms = None;
        for (key, known) in plan.members.range(self.rows[0].key.siblings()) {
            if known.content.is_none() && self.wiped_time(*key).is_none() {
                let ended_ms = known
                    .changed_at_ms
                    .unwrap_or(plan.now_ms)
                    .max(plan.batch.restored_at_ms.unwrap_or(0));
                let deadline_ms = known.timing.expires_at_ms;
                last_ms = last_ms.max(deadline_ms.map(|deadline_ms| ended_ms.min(deadline_ms - 1)));
            }
        }

        self.rows.iter().filter_map(move |row| {
            let (last_ms, (timing, appointment)) = last_ms.zip(row.times)?;
            let was_due = plan.calendar.first_due_ms(appointment, timing) <= last_ms;
            was_due.then(|| Mark::new(MarkKind::InDoubt, row.time, Identity::default()))
        })
    }

    /// The appointment of a reminder that stored its marks when it was wiped.
    fn wiped_time(&self, key: RowKey) -> Option<Time> {
        self.plan
            .batch
            .marks
            .get(&key)?
            .iter()
            .find(|mark| mark.kind == MarkKind::Wiped)
            .map(|mark| mark.time)
    }

    /// The reminder's same-text row. Of several, that at the reminder's own time is preferred.
    fn row_with_its_text(&self, known: &Known) -> Option<&'a Entry> {
        let text = known.content?;
        let calendar = &self.plan.calendar;
        let own_time = calendar.appointment_of(known).map_or(0, mark::time);
        let mut at_any_time = self
            .by_text
            .range((text, Time::MIN)..=(text, Time::MAX))
            .map(|(_, row)| *row);
        let at_own_time = self.by_text.get(&(text, own_time)).copied();

        // An equal text has equal time cells, even if they are now read as another time.
        if self.plan.composer.shows_time() && !known.is_changeable() && !calendar.is_over(known) {
            return at_own_time.or_else(|| at_any_time.next());
        }
        if known.appointment.is_some() {
            return at_own_time;
        }

        // Its own time is only its deadline, so a row with the same sending day comes first.
        let day = calendar.day(known.timing.not_before_ms);
        let has_its_day = |row: &&Entry| {
            row.times
                .is_some_and(|(own, _)| calendar.day(own.not_before_ms) == day)
        };
        at_own_time
            .into_iter()
            .chain(at_any_time)
            .find(has_its_day)
            .or(at_own_time)
    }

    /// The first row of each slot that fits a deadline, in the order of their times.
    fn fitting(&self, deadline_ms: Option<i64>) -> &[&'a Entry] {
        let by_deadline = self.by_deadline.get_or_init(|| {
            let mut all = BTreeMap::<_, Vec<_>>::new();
            for row in self.by_time.values() {
                let Some((timing, appointment)) = row.times else {
                    continue;
                };
                let deadlines_ms = self.plan.calendar.deadlines_ms(appointment, timing);
                for deadline_ms in deadlines_ms.into_iter().map(Some).chain([None]) {
                    all.entry(deadline_ms).or_default().push(*row);
                }
            }
            all
        });

        by_deadline.get(&deadline_ms).map_or(&[], Vec::as_slice)
    }
}
