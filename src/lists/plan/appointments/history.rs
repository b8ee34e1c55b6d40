//! Rule 1: collects the reminders and marks of one phone number.
//!
//! - A rejected reminder leaves a mark, because it can be resent, and so does a text that is sent
//!   from a call's page. A request that provably never reached the vendor leaves none.
//! - After erasure or retention, a mark says that its slot was reminded, but not for whom. No row
//!   can match its name, so it always counts as a mark whose row is missing from the file.
//! - If the file has no row at an erased slot, the booking may have moved. Changed rows with its
//!   key cell are then listed or, without a key column, all changed rows of its number.
//! - A reminder that was erased without a mark blocks the slots whose reminders were due by then.
//!
//! # Invariants
//!
//! - **A mark outlasts the row that had it.** A mark records that an appointment was reminded, held
//!   or cancelled. While the reminder has its row, `shown_marks` derives it from the reminder's
//!   state, so sending writes none. It is stored in the turn that changes the reminder's time or
//!   name, or removes its row (`src/store/inbox/lists/marks.rs`). Where the time is lost,
//!   `fallback.rs` marks every slot that fits the deadline.

use std::collections::BTreeMap;

use super::Place;
use super::fallback::{Fallback, Origin};
use crate::lists::options::key::RowKey;
use crate::lists::plan::Plan;
use crate::lists::plan::reading::Entry;
use crate::lists::stored::members::Known;
use crate::model::mark::{Identity, Mark, MarkKind, Time};

/// A reminder from an earlier upload, with the appointment and name under which it is paired.
pub(super) struct Earlier<'a> {
    pub(super) key: RowKey,
    pub(super) known: &'a Known,
    pub(super) time: Time,
    pub(super) identity: Identity,
    /// A row that it may be about. Only set if it has gone and its name or time is unknown.
    pub(super) possible_row: Option<u32>,
}

impl Earlier<'_> {
    pub(super) fn place_of(&self, row: &Entry) -> Place {
        if self.time == row.time {
            Place::Own(self.key)
        } else {
            Place::Moved(self.key)
        }
    }
}

#[derive(Default)]
pub(super) struct History<'a> {
    pub(super) reminders: Vec<Earlier<'a>>,
    /// The marks of upcoming appointments, each with the key under which it was left.
    pub(super) marks: BTreeMap<Mark, RowKey>,
}

impl<'a> History<'a> {
    pub(super) fn read(plan: &Plan<'a>, rows: &[Entry]) -> Self {
        let number = rows[0].key.number();
        let fallback = Fallback::new(plan, rows);
        let mut history = Self::default();

        for (key, marks) in plan.batch.marks.range(number.siblings()) {
            for mark in marks.iter().flat_map(|mark| fallback.expand(*mark)) {
                history.marks.insert(mark, *key);
            }
        }

        for (key, known) in plan.members.range(number.siblings()) {
            let origin = fallback.origin(*key, known);
            for mark in shown_marks(plan, known, &origin) {
                history.marks.insert(mark, *key);
            }
            history.reminders.push(Earlier {
                key: *key,
                known,
                time: origin.time,
                identity: origin.identity,
                possible_row: origin.possible_row,
            });
        }

        for mark in fallback.closed_slots() {
            history.marks.insert(mark, number);
        }

        history
            .marks
            .retain(|mark, _| plan.calendar.is_ahead(mark.time));
        history
    }
}

/// The marks that follow from a reminder's current state.
fn shown_marks(plan: &Plan<'_>, known: &Known, origin: &Origin) -> Vec<Mark> {
    // A row that is still in the outbox gets its doubt when it is ingested.
    let is_in_doubt =
        known.was_requested || plan.batch.may_lack_rows && known.changed_at_ms.is_none();
    let is_due = known.timing.not_before_ms <= plan.now_ms;
    // Without an update, a waiting reminder goes whatever the file says.
    let will_go = plan.update.is_none() && known.may_still_go();

    let mut marks = Vec::new();
    for (time, identity) in &origin.possible {
        if known.has_gone() || is_in_doubt && is_due || will_go {
            marks.push(Mark::new(MarkKind::Reminded, *time, *identity));
        }
        if known.content.is_none() {
            marks.push(Mark::new(MarkKind::Erased, *time, *identity));
        }
    }

    // A reminder stores its stop when it loses its row or its text, so that a release can end it.
    if known.content.is_some() && (known.has_row || known.may_still_go()) {
        let stop = |kind| Mark::new(kind, origin.time, origin.identity);
        if known.is_held_by_hand() {
            marks.push(stop(MarkKind::Held));
        }
        if known.is_cancelled_by_hand() {
            marks.push(stop(MarkKind::Cancelled));
        }
    }
    marks
}
