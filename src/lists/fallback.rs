//! Finds the time and name of a reminder that has not stored them: it is from release 0.3.0, from
//! another server, or from an outbox that has outlived the inbox. It marks every slot of its number
//! that fits its deadline.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use super::key::RowKey;
use super::members::Known;
use super::plan::Plan;
use super::reading::Entry;
use crate::model::mark::{self, Identity, Mark, MarkKind, Time};

/// The row from which a reminder was made.
pub(super) struct Origin {
    /// The likeliest, by which it is paired.
    pub(super) time: Time,
    pub(super) identity: Identity,
    /// All that it marks.
    pub(super) possible: Vec<(Time, Identity)>,
    /// If it has gone, and its name or time is unknown: a row that it may be about.
    pub(super) possible_row: Option<u32>,
}

pub(super) struct Fallback<'a> {
    plan: &'a Plan<'a>,
    /// Of one number.
    rows: &'a [Entry],
    by_text: BTreeMap<(u64, Time), &'a Entry>,
    by_time: BTreeMap<Time, &'a Entry>,
    /// One row of each slot. A message without a deadline fits them all.
    by_deadline: OnceCell<BTreeMap<Option<i64>, Vec<&'a Entry>>>,
}

impl<'a> Fallback<'a> {
    pub(super) fn new(plan: &'a Plan<'a>, rows: &'a [Entry]) -> Self {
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
        if let Some(time) = self.wiped_time(key).filter(|_| known.content.is_none()) {
            return Origin {
                time,
                identity: Identity::default(),
                possible: Vec::new(),
                possible_row: None,
            };
        }

        let composer = self.plan.composer;
        let calendar = &self.plan.calendar;
        let stored = known.appointment.map(mark::time);
        let twin = self.row_with_its_text(known);
        let is_certain = stored.is_some() || twin.is_some() && composer.shows_time();
        let fitting = if is_certain {
            &[]
        } else {
            self.fitting(known.timing.expires_at_ms)
        };

        let namesake = fitting
            .iter()
            .find(|row| row.identity.name == known.identity.name);
        let likeliest = twin.or(namesake.or(fitting.first()).copied());
        let own_time = calendar.appointment_of(known).map_or(0, mark::time);
        let time = likeliest.map_or(own_time, |row| row.time);

        // Release 0.3.0 could rename a reminder that had gone, so a name in the text counts beside
        // a stored one.
        let quoted = twin
            .filter(|_| composer.shows_name())
            .map(|row| row.identity);
        let named = if known.identity.name.is_some() {
            known.identity
        } else {
            quoted.unwrap_or_default()
        };
        let mut possible = Vec::from_iter(
            fitting
                .iter()
                .map(|row| row.time)
                .chain(stored)
                .map(|time| (time, named)),
        );
        // A removed row of long ago must not look like an erased one that is missing.
        if known.content.is_some() || !known.was_removed() {
            possible.push((time, quoted.unwrap_or(named)));
        }

        let is_guess = twin.is_none()
            && likeliest
                .and_then(|row| row.times)
                .is_some_and(|(_, own)| calendar.may_be_about_another(known, own));

        // A text that quotes nobody is the same for every booking of its slot, so only the key cell
        // tells whose it is.
        let unsent_cell = known.identity.key_cell.filter(|_| !known.has_gone());
        let has_its_cell = |row: &Entry| {
            unsent_cell.is_none()
                || unsent_cell == row.identity.key_cell
                || !composer.quoted(&self.plan.row(row.row)).is_empty()
        };
        let identity = match twin {
            Some(row) if known.identity.name.is_none() && has_its_cell(row) => row.identity,
            _ if is_guess && known.has_gone() => Identity::default(),
            _ => known.identity,
        };
        let possible_row = self
            .by_time
            .get(&time)
            .filter(|_| known.has_gone() && identity.name.is_none());
        Origin {
            time,
            identity,
            possible,
            possible_row: possible_row.map(|row| row.row),
        }
    }

    /// A stored mark, for each slot that it may be about.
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

    /// A reminder that was erased without its marks may have gone for any slot that was due by
    /// then, or by the latest restore.
    pub(super) fn closed_slots(&self) -> impl Iterator<Item = Mark> {
        let plan = self.plan;
        let mut last_ms = None;
        for (key, known) in plan.members.range(self.rows[0].key.siblings()) {
            if known.content.is_none() && self.wiped_time(*key).is_none() {
                let ended_ms = known
                    .changed_at_ms
                    .unwrap_or(plan.now_ms)
                    .max(plan.restored_at_ms.unwrap_or(0));
                last_ms = last_ms.max(
                    known
                        .timing
                        .expires_at_ms
                        .map(|deadline_ms| ended_ms.min(deadline_ms - 1)),
                );
            }
        }

        self.rows.iter().filter_map(move |row| {
            let (last_ms, (timing, appointment)) = last_ms.zip(row.times)?;
            let was_due = plan.calendar.first_due_ms(appointment, timing) <= last_ms;
            was_due.then(|| Mark::new(MarkKind::InDoubt, row.time, Identity::default()))
        })
    }

    fn wiped_time(&self, key: RowKey) -> Option<Time> {
        self.plan
            .marks
            .get(&key)?
            .iter()
            .find(|mark| mark.kind == MarkKind::Wiped)
            .map(|mark| mark.time)
    }

    fn row_with_its_text(&self, known: &Known) -> Option<&'a Entry> {
        let text = known.content?;
        let calendar = &self.plan.calendar;
        let own_time = calendar.appointment_of(known).map_or(0, mark::time);
        let mut twins = self
            .by_text
            .range((text, Time::MIN)..=(text, Time::MAX))
            .map(|(_, row)| *row);
        let in_place = self.by_text.get(&(text, own_time)).copied();

        if self.plan.composer.shows_time() && !known.is_changeable() && !calendar.is_over(known) {
            // The cells are the same, whichever way they are read now.
            return in_place.or_else(|| twins.next());
        }
        if known.appointment.is_some() {
            return in_place;
        }

        let day = calendar.day(known.timing.not_before_ms);
        let has_its_day = |row: &&Entry| {
            row.times
                .is_some_and(|(own, _)| calendar.day(own.not_before_ms) == day)
        };
        in_place
            .into_iter()
            .chain(twins)
            .find(has_its_day)
            .or(in_place)
    }

    fn fitting(&self, deadline_ms: Option<i64>) -> &[&'a Entry] {
        let by_deadline = self.by_deadline.get_or_init(|| {
            let mut all = BTreeMap::<_, Vec<_>>::new();
            for row in self.by_time.values() {
                let Some((timing, appointment)) = row.times else {
                    continue;
                };
                for deadline_ms in self
                    .plan
                    .calendar
                    .deadlines_ms(appointment, timing)
                    .into_iter()
                    .map(Some)
                    .chain([None])
                {
                    all.entry(deadline_ms).or_default().push(*row);
                }
            }
            all
        });
        by_deadline.get(&deadline_ms).map_or(&[], Vec::as_slice)
    }
}
