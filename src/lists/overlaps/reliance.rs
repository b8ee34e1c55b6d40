//! A batch *relies* on the waiting messages of another, to which it has left rows. If such a
//! message is cancelled, neither batch has one, so the relying batch is named to be uploaded again.
//! It also needs attention, unless a person has cancelled the message for its customer.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::DateTime;

use super::Other;
use crate::lists::options::key::RowKey;
use crate::lists::plan::reading::Skip;
use crate::lists::plan::{Checked, Plan};
use crate::lists::report::Overlap;
use crate::lists::stored::members::Known;
use crate::lists::stored::repeats::Repeats;
use crate::model::lifecycle::Status;
use crate::operations::{Operator, Refusal};
use crate::spreadsheet::table::Row;
use crate::store::inbox::lists::ties::{self, TieKind};
use crate::store::outbox::batches::Definition;

/// Plans a tie for each waiting or rejected message of the other batch that has made a row a duplicate.
pub(super) fn rely_on(plan: &mut Plan<'_>, other: &Other<'_>, duplicates: &BTreeMap<u32, String>) {
    // Reminders are compared by their appointments, and other messages by their wording.
    let by_appointment =
        plan.composer.has_appointments() && other.calendar.batch.written.before.is_some();
    let subject = |at: Option<DateTime>, wording: Option<u64>| {
        if by_appointment {
            (at, None)
        } else {
            (None, wording)
        }
    };

    let mut left = BTreeMap::<_, BTreeSet<_>>::new();
    for row in plan.to_send().chain(plan.to_change()) {
        if duplicates.get(&row.row) == Some(&other.calendar.batch.name)
            && let Ok(number) = plan.composer.number(&plan.row(row.row))
        {
            let at = row.appointment.map(|own| own.at);
            let names = left.entry((other.key_of(&number), subject(at, Some(row.wording))));
            let name = plan.composer.person(&plan.row(row.row)).name;
            names.or_default().extend(name);
        }
    }

    let can_be_cancelled =
        |known: &Known| known.may_still_go() || known.status == Some(Status::Failed);
    for (key, known) in other
        .members
        .iter()
        .filter(|(_, one)| can_be_cancelled(one))
    {
        let subject = subject(other.calendar.appointment_of(known), known.wording());
        if let Some(names) = left.get(&(key.number(), subject)) {
            // A sibling's booking stands when this one is cancelled.
            let own_name = known.person.name;
            let is_shared = own_name.is_some() && names.iter().any(|name| Some(*name) != own_name);
            let booking = if is_shared { None } else { known.appointment };
            let tie = other.tie(plan, *key, TieKind::ReliedOn, booking);
            plan.claims.relied_on.push(tie);
        }
    }
}

/// Plans to end the ties to the other batch's messages for whose numbers this update leaves out no
/// row, as after that row was removed or reworded.
pub(super) fn end_reliance(
    plan: &mut Plan<'_>,
    operator: &Operator,
    other: &Other<'_>,
    duplicates: &BTreeMap<u32, String>,
    repeats: &Repeats,
) -> Result<(), Refusal> {
    let prefix = format!("{}:", other.calendar.batch.key());
    let mut ties = ties::with_prefix(&*operator.read()?, &prefix, TieKind::ReliedOn)?;
    ties.retain(|tie| tie.list == plan.calendar.batch.id());
    // An invalid row may be one of them.
    if ties.is_empty() || plan.report.invalid > 0 {
        return Ok(());
    }

    let is_left = |row: &&Checked| {
        duplicates.contains_key(&row.row) || repeats.lists_of(row.key).next().is_some()
    };
    let left = plan.to_send().chain(plan.to_change()).filter(is_left);
    // The file may be one part of the list, so these rows may still be wanted.
    let mailing = &plan.composer.mailing;
    let is_kept = |row: &Row<'_>| {
        matches!(
            plan.skip_of(row),
            Some(Skip::Excluded {
                keeps_message: true,
                ..
            })
        )
    };
    let hidden = mailing.sheet().hidden_rows();
    let kept = mailing
        .rows()
        .filter(is_kept)
        .chain(hidden.filter(|row| !plan.counts_as_deleted(row)));

    let rows = left.map(|row| plan.row(row.row)).chain(kept);
    let numbers = rows.filter_map(|row| plan.composer.number(&row).ok());
    let numbers = BTreeSet::from_iter(numbers.map(|number| other.key_of(&number)));

    ties.retain(|tie| {
        RowKey::parse(&tie.dedup_key).is_some_and(|key| !numbers.contains(&key.number()))
    });
    plan.report.new_notes += ties.len() as u32;
    plan.claims.no_longer_relied_on.extend(ties);
    Ok(())
}

/// Whoever cancels a message on which this batch relies is told to upload this one again, so the
/// cancellation counts like that of a whole list. A job's next run is no such decision.
pub(super) fn discount_cancellations(
    plan: &Plan<'_>,
    operator: &Operator,
    other: &mut Other<'_>,
) -> Result<(), Refusal> {
    if plan.options.is_job {
        return Ok(());
    }

    let prefix = format!("{}:", other.calendar.batch.key());
    let id = plan.calendar.batch.id();
    for tie in ties::with_prefix(&*operator.read()?, &prefix, TieKind::ReliedOn)? {
        let known = RowKey::parse(&tie.dedup_key).and_then(|key| other.members.get_mut(&key));
        if let Some(known) = known
            && tie.list == id
            && !tie.is_of_reminder
            && known.content.is_some()
        {
            known.facts.is_cancelled_in_bulk = true;
        }
    }
    Ok(())
}

/// Counts, for each of `batches`, the messages on which it relies and that this update removes or
/// moves. A cancelled booking and a number that refuses want no message from any batch.
pub(super) fn count_uncovered(
    plan: &mut Plan<'_>,
    operator: &Operator,
    batches: &[Definition],
) -> Result<(), Refusal> {
    let Some(update) = &plan.update else {
        return Ok(());
    };
    let moved = update.changed.iter().filter(|row| row.has_moved);
    let keys = update
        .removed
        .iter()
        .copied()
        .chain(moved.map(|row| row.key));
    // A message is held for its row when the relying batch drops that row.
    let keys = BTreeSet::from_iter(keys.filter(|key| !plan.members[key].is_held_for_its_row()));
    if keys.is_empty() {
        return Ok(());
    }

    let composer = plan.composer;
    let mailing = &composer.mailing;
    let objections = &plan.objections;
    let mut cancelled = BTreeSet::new();
    let mut refusing = BTreeSet::new();
    for row in mailing.rows().chain(mailing.sheet().hidden_rows()) {
        let number = || composer.key_of(&row).map(RowKey::number);
        if objections.plainly_says_cancelled(row.number) {
            cancelled.insert((number(), composer.appointment(&row).map(|(_, own)| own.at)));
        } else if objections.plainly_refuses(row.number) {
            refusing.extend(number().filter(|number| objections.of_number(*number).is_some()));
        }
    }

    let prefix = format!("{}:", composer.blank.dedup_key);
    let mut uncovered = BTreeMap::<_, BTreeMap<_, _>>::new();
    for tie in ties::with_prefix(&*operator.read()?, &prefix, TieKind::ReliedOn)? {
        if let Some(key) = RowKey::parse(&tie.dedup_key)
            && keys.contains(&key)
            && !refusing.contains(&key.number())
            && !(tie.is_of_reminder
                && cancelled.contains(&(Some(key.number()), plan.members[&key].appointment)))
        {
            let until_ms = tie.matters_until_ms(plan.now_ms, plan.calendar.zone);
            uncovered.entry(tie.list).or_default().insert(key, until_ms);
        }
    }

    let overlaps = &mut plan.report.overlaps;
    for batch in batches {
        let Some(keys) = uncovered.get(&batch.id()) else {
            continue;
        };
        if let Some(overlap) = overlaps.iter_mut().find(|one| one.batch == batch.name) {
            overlap.uncovered = keys.len() as u32;
        } else {
            overlaps.push(Overlap {
                batch: batch.name.clone(),
                uncovered: keys.len() as u32,
                ..Overlap::default()
            });
        }
        let until_ms = keys.values().copied().fold(0, i64::max);
        plan.claims
            .uncovered
            .push((batch.key(), batch.limit_to_deadline(until_ms)));
    }
    Ok(())
}
