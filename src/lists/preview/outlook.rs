//! What the page's preview says beyond the report: the class, the true send time, the left-out rows
//! that keep a message, and another list that has gone to the same customers today. Nothing here
//! changes what is sent.

use std::collections::{BTreeMap, BTreeSet};

use crate::base::clock::{self, DAY_MS};
use crate::lists::options::key::RowKey;
use crate::lists::plan::{Checked, OPT_OUT_CHUNK, Plan, left_out};
use crate::lists::report::outlook::{EarlierList, Outlook, Waiting};
use crate::lists::row::remark::RowRemark;
use crate::lists::stored::identity;
use crate::lists::stored::members::{self, Known};
use crate::model::lifecycle::Status;
use crate::model::message::{Class, Message};
use crate::operations::Refusal;
use crate::operations::opt_outs::verdict;
use crate::policy::Policy;
use crate::spreadsheet::meaning::{Basis, Objection};
use crate::spreadsheet::table::Row;
use crate::store::outbox::batches::Definition;

const NAMED_MAX: usize = 200;
/// A list may have gone today if it was due this recently. A hold or an outage can delay it.
const DELAY_MAX_MS: i64 = 7 * DAY_MS;

pub(crate) fn outlook(plan: &Plan<'_>) -> Result<Outlook, Refusal> {
    let first = plan.new_texts().next();
    let with_common_time = first.filter(|_| plan.composer.row_times.is_none());
    let (refused_texts, refused_advertising) = count_refusals(plan);

    Ok(Outlook {
        is_advertising: plan.composer.is_advertising,
        refused_advertising,
        refused_texts,
        has_refusals: plan.objections.has_refusals(),
        sends_ms: send_times_ms(plan),
        waits_until_ms: with_common_time.and_then(|row| wait_ms(plan, row)),
        ends_with_day: first.is_some_and(|row| ends_with_day(plan, row)),
        earlier: earlier_list(plan)?,
        opted_out: opted_out_rows(plan),
        waiting: waiting_rows(plan),
    })
}

/// How many of the new messages go to customers who have refused all texts, and how many to those
/// who have refused advertising.
fn count_refusals(plan: &Plan<'_>) -> (usize, usize) {
    let mailing = &plan.composer.mailing;
    // Only in these columns can a plain refusal have failed to stop its row.
    let overruled = mailing.ignored_columns().chain(mailing.filter.columns());
    let overruled = Vec::from_iter(overruled.map(|one| (one, mailing.meaning(one, false))));
    let weightiest_refusal = |row: Row<'_>| {
        let refusals = overruled.iter().filter_map(|(column, meaning)| {
            let text = row.text_in(*column)?;
            let objection = meaning.objection(text)?;
            (objection.is_refusal() && meaning.basis(text) == Basis::Fact).then_some(objection)
        });
        refusals.min()
    };

    let (mut texts, mut advertising) = (0, 0);
    let mut others = Vec::new();
    for row in plan.to_send() {
        match weightiest_refusal(plan.row(row.row)) {
            Some(Objection::Refusal) => texts += 1,
            Some(_) => advertising += 1,
            None if plan.objections.plainly_refuses(row.row) => advertising += 1,
            None => others.push(row.row),
        }
    }
    if plan.composer.is_advertising {
        return (texts, advertising);
    } else if plan.composer.reminds() {
        return (texts, 0);
    }

    let as_advertising = |row: &u32| Message {
        class: Class::Advertising,
        ..plan.message(*row)
    };
    for rows in others.chunks(OPT_OUT_CHUNK) {
        let messages = Vec::from_iter(rows.iter().map(as_advertising));
        let verdicts = verdict::opted_out(plan.operator, &Vec::from_iter(&messages));
        advertising += verdicts.into_iter().filter(|refuses| *refuses).count();
    }
    (texts, advertising)
}

fn send_times_ms(plan: &Plan<'_>) -> Option<(i64, i64)> {
    let going = || {
        let rows = plan.new_texts();
        rows.filter(|row| !row.is_opted_out && !plan.is_held_afterwards(row))
    };
    let first = going().min_by_key(|row| plan.due_ms(row))?;
    let last = going().max_by_key(|row| plan.due_ms(row))?;

    let time_ms = |row| wait_ms(plan, row).unwrap_or(plan.due_ms(row));
    Some((time_ms(first), time_ms(last)))
}

fn wait_ms(plan: &Plan<'_>, row: &Checked) -> Option<i64> {
    Policy::new(plan.settings).opens_at(&plan.outgoing(row.row), plan.due_ms(row))
}

fn ends_with_day(plan: &Plan<'_>, row: &Checked) -> bool {
    let zone = &plan.settings.agent.timezone;
    row.timing.expires_at_ms == Some(clock::end_of_day(plan.due_ms(row), zone))
}

fn opted_out_rows(plan: &Plan<'_>) -> Vec<RowRemark> {
    let is_unnamed = |row: &&Checked| row.is_opted_out && row.appointment.is_none();
    let name = |row: &Checked| RowRemark {
        name: plan.composer.sheet_row(&plan.row(row.row)).name,
        ..RowRemark::new(row.row, left_out::blocked())
    };

    let rows = plan.additions.iter().filter(is_unnamed);
    rows.take(NAMED_MAX).map(name).collect()
}

fn waiting_rows(plan: &Plan<'_>) -> BTreeMap<u32, Waiting> {
    let report = &plan.report;
    let remarks = report.problems.iter().chain(&report.left_out);
    let listed = BTreeSet::from_iter(remarks.map(|remark| remark.row));
    let in_file = plan.in_file.iter().map(|(key, row)| (row.row, *key));
    let kept = plan.kept.iter().map(|(key, row)| (*row, *key));
    let own_keys = in_file.chain(kept).filter(|(row, _)| listed.contains(row));
    let own_keys = BTreeMap::from_iter(own_keys);

    let held = BTreeSet::from_iter(plan.held_keys());
    let stopped = BTreeSet::from_iter(plan.stopped());
    let state = |key: &RowKey| {
        let known = plan.members.get(key).filter(|known| known.may_still_go())?;
        if held.contains(key) {
            Some(Waiting::Held)
        } else if stopped.contains(key) {
            None
        } else if known.status == Some(Status::Pending) {
            Some(Waiting::Queued)
        } else {
            Some(Waiting::Held)
        }
    };

    let going = plan.going_rows();
    let mailing = &plan.composer.mailing;
    let rows = mailing.all_rows();
    let mut waiting = BTreeMap::new();
    for row in rows.filter(|row| listed.contains(&row.number)) {
        let found = match own_keys.get(&row.number) {
            Some(key) => state(key),
            None => rowless_messages(plan, &row).iter().find_map(state),
        };
        let in_other_row =
            || is_served_by_other_row(plan, &row, &going).then_some(Waiting::InOtherRow);
        waiting.extend(found.or_else(in_other_row).map(|state| (row.number, state)));
    }
    waiting
}

/// The earlier messages that no valid row has, and that may be this row's.
fn rowless_messages(plan: &Plan<'_>, row: &Row<'_>) -> Vec<RowKey> {
    let Some(key) = plan.composer.key_of(row) else {
        return Vec::new();
    };

    let at = plan.composer.appointment_time(row);
    let person = plan.composer.person(row);
    let may_be_its = |key: RowKey, known: &Known| {
        !plan.composer.has_appointments()
            || !known.person.is_other_than(person)
                && (known.appointment == at || plan.may_be_invalid(key, known))
    };

    let siblings = plan.members.range(key.siblings());
    siblings
        .filter(|(key, known)| !plan.in_file.contains_key(key) && may_be_its(**key, known))
        .map(|(key, _)| *key)
        .collect()
}

/// Whether one of the `going` rows has this row's number, and its name and appointment if there
/// are appointments.
fn is_served_by_other_row(plan: &Plan<'_>, row: &Row<'_>, going: &BTreeSet<u32>) -> bool {
    let Some(key) = plan.composer.key_of(row) else {
        return false;
    };

    let at = plan.composer.appointment_time(row);
    let person = plan.composer.person(row);
    let is_same_customer = |other: &Checked| {
        other.appointment.is_none_or(|theirs| {
            Some(theirs.at) == at
                && !person.is_other_than(plan.composer.person(&plan.row(other.row)))
        })
    };

    let mut siblings = plan.in_file.range(key.siblings());
    siblings.any(|(_, other)| going.contains(&other.row) && is_same_customer(other))
}

/// The latest list of today that has over half of the file's numbers, or whose own numbers are
/// mostly in the file.
fn earlier_list(plan: &Plan<'_>) -> Result<Option<EarlierList>, Refusal> {
    let mut batches = identity::latest_definitions(plan.operator)?;
    batches.retain(|batch| {
        let due_ms = batch.last_time_ms.unwrap_or(batch.created_at_ms);
        batch.name != plan.calendar.batch.name && due_ms > plan.now_ms - DELAY_MAX_MS
    });
    if batches.is_empty() {
        return Ok(None);
    }

    let rows = plan.in_file.values().map(|row| plan.row(row.row));
    let numbers = rows.filter_map(|row| plan.composer.number(&row).ok());
    let numbers = BTreeSet::from_iter(numbers.map(|number| number.e164().to_owned()));

    let mut found = Vec::new();
    for batch in &batches {
        found.extend(compare_numbers(plan, batch, &numbers)?);
    }
    Ok(found.into_iter().max_by_key(|list| list.time_ms))
}

fn compare_numbers(
    plan: &Plan<'_>,
    batch: &Definition,
    numbers: &BTreeSet<String>,
) -> Result<Option<EarlierList>, Refusal> {
    let members = members::load(plan.operator, batch)?;

    let today = plan.calendar.day(plan.now_ms);
    let went_today_ms = |known: &Known| {
        let due_ms = known.timing.not_before_ms.max(batch.created_at_ms);
        let time_ms = known.changed_at_ms.unwrap_or(due_ms);
        let may_have_arrived = known.has_gone() && known.status != Some(Status::Failed);
        (may_have_arrived && plan.calendar.day(time_ms) == today).then_some(time_ms)
    };
    let is_due = |known: &Known| {
        known.status == Some(Status::Pending)
            && plan.calendar.day(known.timing.not_before_ms) <= today
    };
    if !members
        .values()
        .any(|known| is_due(known) || went_today_ms(known).is_some())
    {
        return Ok(None);
    }

    let secret = batch.digest_key();
    let mut times_ms = Vec::new();
    let mut shared = 0;
    for number in numbers {
        let keys = RowKey::new(&secret, number, &[]).siblings();
        let theirs = || members.range(keys.clone()).map(|(_, known)| known);
        let time_ms = theirs().find_map(went_today_ms);
        times_ms.extend(time_ms);
        shared += usize::from(time_ms.is_some() || theirs().any(is_due));
    }
    if 2 * shared <= numbers.len().min(members.len()) {
        return Ok(None);
    }

    Ok(Some(EarlierList {
        batch: batch.name.clone(),
        customers: if times_ms.is_empty() {
            shared
        } else {
            times_ms.len()
        },
        time_ms: times_ms.into_iter().min(),
    }))
}
