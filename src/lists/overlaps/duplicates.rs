//! Prevents a second reminder of one appointment from another batch.
//!
//! Both batches have appointments. Each row that would be queued or changed is compared with what
//! the other batch has for its phone number and appointment. The row is a duplicate, and is left
//! out, in two cases:
//!
//! 1. The other batch has a reminder of the appointment, with the same sending day and the same or
//!    a wiped wording, which waits, may have gone, can be resent, was cancelled for this customer,
//!    or was skipped for an opt-out. Once the row was left out, its own wording no longer matters.
//! 2. The row is due by today, and the other batch had a reminder in doubt at its slot, which it
//!    has changed or removed since.
//!
//! Any lesser match is only recorded in the `Overlap`, for `warnings.rs`.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use jiff::civil::Date;

use super::warnings::{Visits, has_visit_elsewhere};
use super::{Claim, Other, Slots, is_claimed};
use crate::base::text::remark::remark;
use crate::lists::options::key::RowKey;
use crate::lists::options::schedule::{Appointment, Timing};
use crate::lists::plan::{Checked, Plan};
use crate::lists::report::Overlap;
use crate::lists::stored::members::Known;
use crate::model::content::Number;
use crate::model::lifecycle::Status;
use crate::model::mark::{self, MarkKind};
use crate::model::reason::{self, ReasonCode};
use crate::model::remark_code;

/// What a message or a mark of another batch is about.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Appointment(mark::Time),
    /// The deadline of a reminder without a stored appointment.
    Deadline(Option<i64>),
}

/// What another batch has for one number.
#[derive(Default)]
struct Household<'a> {
    messages: BTreeMap<Subject, Vec<&'a Known>>,
    marks: BTreeSet<(MarkKind, Subject)>,
    visits: Visits,
}

/// What another batch has for one number and one subject.
#[derive(Default)]
struct Alike {
    /// It has a message in any state, or the mark of a cancellation.
    exists: bool,
    /// A message waits, or may have gone.
    is_live: bool,
    /// A reminder has the row's sending day.
    has_same_day: bool,
    /// A reminder was in doubt, and has been changed or removed since.
    may_have_gone: bool,
    /// The wordings that make an equal reminder needless. `None` is a wiped one.
    texts: BTreeSet<Option<u64>>,
    /// One of those reminders has not been reworded since a row was left to it.
    keeps_claim: bool,
    /// The wordings of the live reminders that go a day earlier or later.
    next_day_texts: BTreeSet<u64>,
    /// A live reminder has the row's sending day.
    is_live_on_same_day: bool,
}

impl Other<'_> {
    fn household(&self, number: &Number) -> Household<'_> {
        let keys = self.key_of(number).siblings();
        let mut household = Household::default();

        for (_, known) in self.members.range(keys.clone()) {
            let subject = match known.appointment {
                Some(at) => Subject::Appointment(mark::time(at)),
                None => Subject::Deadline(known.timing.expires_at_ms),
            };
            household.messages.entry(subject).or_default().push(known);
            if is_live(known) && !self.calendar.is_over(known) {
                household
                    .visits
                    .entry(known.person.name)
                    .or_default()
                    .extend(known.appointment);
            }
        }

        for mark in self.marks.range(keys).flat_map(|(_, marks)| marks) {
            let subject = if mark.is_deadline {
                Subject::Deadline(Some(mark.time))
            } else {
                Subject::Appointment(mark.time)
            };
            household.marks.insert((mark.kind, subject));
        }

        household
    }
}

pub(super) fn is_live(known: &Known) -> bool {
    known.was_requested || known.may_still_go()
}

/// Whether a message waits, may have gone or can be resent, or shows that a copy is unwanted too: it
/// was cancelled for this customer, or skipped for an opt-out.
pub(super) fn makes_a_copy_needless(known: &Known) -> bool {
    let is_unwanted = known.status == Some(Status::Cancelled)
        && (reason::code(known.reason.as_deref()) == Some(ReasonCode::Cancel)
            || known.content.is_none())
        && !known.facts.is_cancelled_in_bulk;
    let may_arrive = match known.status {
        Some(Status::Failed) => !known.facts.is_cancelled,
        _ => known.was_requested,
    };

    known.may_still_go() || may_arrive || is_unwanted || known.was_skipped_for_opt_out()
}

/// Compares the rows to queue or change with another batch. Adds each duplicate to
/// `duplicates`, with that batch's name.
pub(super) fn find_overlap(
    plan: &Plan<'_>,
    other: &Other<'_>,
    slots: &Slots,
    claims: &BTreeMap<RowKey, Claim>,
    duplicates: &mut BTreeMap<u32, String>,
) -> Overlap {
    let batch = other.calendar.batch;
    let mut rows = Vec::from_iter(plan.new_texts());
    rows.sort_by_key(|row| row.key);

    let mut overlap = Overlap {
        batch: batch.name.clone(),
        ..Overlap::default()
    };
    for rows in rows.chunk_by(|one, other| one.key.recipient == other.key.recipient) {
        let Ok(number) = plan.composer.number(&plan.row(rows[0].row)) else {
            continue;
        };
        let household = other.household(&number);
        if household.messages.is_empty() {
            continue;
        }

        // One number can have a whole list, so each slot and each name is compared once.
        let mut by_slot = BTreeMap::new();
        let mut by_name = BTreeMap::new();
        for row in rows {
            let own = row.appointment.expect("the batch has appointments");
            let alike = by_slot
                .entry(own.at)
                .or_insert_with(|| alike(plan, other, &household, own, row));
            overlap.is_twin |= alike.has_same_day;

            // The text of a reminder in doubt is lost, so only a later sending day can tell a
            // second reminder from a copy.
            let is_due_by_today =
                plan.calendar.day(row.timing.not_before_ms) <= plan.calendar.day(plan.now_ms);
            let has_its_text = alike.texts.contains(&Some(row.wording))
                || alike.texts.contains(&None)
                || alike.keeps_claim && is_claimed(claims, row);
            if has_its_text || alike.may_have_gone && is_due_by_today {
                duplicates
                    .entry(row.row)
                    .or_insert_with(|| batch.name.clone());
                overlap.left_out += 1;
            } else if alike.may_have_gone || alike.is_live {
                overlap.rows.push(row.row);
                if alike.may_have_gone || alike.is_live_on_same_day {
                    overlap.same_day_rows.push(row.row);
                } else if alike.next_day_texts.contains(&row.wording) {
                    overlap.next_day_rows.push(row.row);
                }
            } else if alike.exists {
                overlap.cancelled_rows.push(row.row);
            } else {
                let name = plan.composer.person(&plan.row(row.row)).name;
                let is_elsewhere = *by_name.entry(name).or_insert_with(|| {
                    has_visit_elsewhere(&household.visits, slots, row.key, name)
                });
                if is_elsewhere {
                    overlap.moved_rows.push(row.row);
                }
            }
        }
    }

    overlap.all_rows().for_each(|rows| rows.sort_unstable());
    overlap
}

fn alike(
    plan: &Plan<'_>,
    other: &Other<'_>,
    household: &Household<'_>,
    appointment: Appointment,
    row: &Checked,
) -> Alike {
    // A reminder without a stored appointment counts if its deadline fits the row's slot.
    let deadlines = other.calendar.deadlines_ms(appointment, row.timing);
    let deadlines = deadlines.into_iter().map(Some).chain([None]);
    let mut subjects = vec![Subject::Appointment(mark::time(appointment.at))];
    subjects.extend(deadlines.map(Subject::Deadline));

    let has_mark = |kind| {
        subjects
            .iter()
            .any(|subject| household.marks.contains(&(kind, *subject)))
    };
    let mut alike = Alike {
        may_have_gone: has_mark(MarkKind::InDoubt),
        exists: has_mark(MarkKind::Cancelled),
        ..Alike::default()
    };

    let messages = subjects
        .iter()
        .filter_map(|subject| household.messages.get(subject));
    for known in messages.flatten() {
        alike.exists = true;
        alike.is_live |= is_live(known);
        // Release 0.4.0 removed a reminder in doubt without a mark.
        alike.may_have_gone |=
            known.was_removed() && known.was_requested && known.timing.not_before_ms <= plan.now_ms;
        match days_apart(plan, row, known) {
            0 => {
                alike.has_same_day = true;
                alike.is_live_on_same_day |= is_live(known);
                if makes_a_copy_needless(known) {
                    alike.texts.insert(known.wording());
                    alike.keeps_claim |= !known.was_reworded;
                }
            }
            1 if is_live(known) => alike.next_day_texts.extend(known.wording()),
            _ => {}
        }
    }
    alike
}

/// The days between two spans of sending days. Zero if they have a day in common.
pub(super) fn gap(one: &RangeInclusive<Date>, other: &RangeInclusive<Date>) -> i32 {
    let (first_end, last_start) = (one.end().min(other.end()), one.start().max(other.start()));
    (*last_start - *first_end).get_days().max(0)
}

/// The [`gap`] between a row and a reminder. An overdue reminder has every day from that for which
/// it was meant to that on which it goes.
fn days_apart(plan: &Plan<'_>, row: &Checked, known: &Known) -> i32 {
    let days = |timing: Timing, goes_ms: i64| {
        plan.calendar.day(timing.not_before_ms)
            ..=plan.calendar.day(timing.not_before_ms.max(goes_ms))
    };
    let went_ms = if known.was_requested && !known.may_still_go() {
        known.changed_at_ms
    } else {
        Some(plan.now_ms)
    };

    let ours = days(row.timing, plan.now_ms);
    let theirs = days(known.timing, went_ms.unwrap_or(0));
    gap(&ours, &theirs)
}

/// Takes the duplicates out of the plan. A new appointment becomes a claim, and the waiting
/// message of a changed row is removed.
pub(super) fn leave_out_duplicates(plan: &mut Plan<'_>, duplicates: &BTreeMap<u32, String>) {
    plan.claims.in_file = plan
        .additions
        .extract_if(.., |row| duplicates.contains_key(&row.row))
        .filter(|row| row.appointment.is_some() && !plan.members.contains_key(&row.key))
        .collect();
    if let Some(update) = &mut plan.update {
        let needless = update
            .changed
            .extract_if(.., |row| duplicates.contains_key(&row.row));
        update.removed.extend(needless.map(|row| row.key));
    }

    for (row, batch) in duplicates {
        plan.digest.update(format!("without {row}").as_bytes());
        plan.report.duplicates += 1;
        let remark = if plan.composer.has_appointments() {
            remark!(
                remark_code::IN_OTHER_BATCH,
                "the list {batch} already has this reminder",
                "‘{batch}’ 명단에 같은 알림이 이미 있습니다"
            )
        } else {
            let remark = if plan.claims.repeats.reworded.contains(row) {
                remark!(
                    remark_code::IN_OTHER_BATCH,
                    "the row was left to the list {batch}, which had its earlier text. It gets the new text only from an update, while this list has waiting messages",
                    "예전 내용이 ‘{batch}’ 명단과 같아 그 명단에 맡긴 행입니다. 바뀐 내용은 이 명단에 대기 중인 메시지가 있을 때 ‘바뀐 내용 반영’으로만 보냅니다"
                )
            } else {
                remark!(
                    remark_code::IN_OTHER_BATCH,
                    "the row is left to the list {batch}, which had the same message for this number",
                    "이 번호로 보내는 같은 메시지가 ‘{batch}’ 명단에 있어 그 명단에 맡긴 행입니다"
                )
            };
            plan.keep_left_out(&plan.row(*row), remark.clone(), None);
            remark
        };
        plan.report.leave_out(*row, remark);
    }

    // A row that is left out needs no warning that it will be sent.
    let is_sent = |row: &u32| !duplicates.contains_key(row);
    for overlap in &mut plan.report.overlaps {
        overlap.all_rows().for_each(|rows| rows.retain(is_sent));
    }
}
