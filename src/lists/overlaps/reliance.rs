//! A batch *relies* on the waiting messages of another, to which it has left rows. If such a
//! message is cancelled or reworded, neither batch has that text, so the relying batch is named to be
//! uploaded again. It also needs attention, unless a person has cancelled the message for its customer.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::DateTime;

use super::Other;
use crate::lists::options::key::RowKey;
use crate::lists::plan::reading::Skip;
use crate::lists::plan::{Checked, Plan};
use crate::lists::report::Overlap;
use crate::lists::stored::members::{self, Known};
use crate::lists::stored::repeats::Repeats;
use crate::model::lifecycle::Status;
use crate::operations::Refusal;
use crate::spreadsheet::table::Row;
use crate::store::inbox::lists::ties::{self, Tie, TieKind};
use crate::store::inbox::problems::uncovered::Cause;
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
    for row in plan.new_texts() {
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

/// This batch's ties of one kind to the other batch's messages.
fn ties_to(
    plan: &Plan<'_>,
    other: &Other<'_>,
    kind: TieKind,
) -> Result<BTreeMap<RowKey, Tie>, Refusal> {
    let prefix = format!("{}:", other.calendar.batch.key());
    let mut ties = ties::with_prefix(&*plan.operator.read()?, &prefix, kind)?;
    ties.retain(|tie| tie.list == plan.calendar.batch.id());
    let with_key = |tie: Tie| Some((RowKey::parse(&tie.dedup_key)?, tie));
    Ok(ties.into_iter().filter_map(with_key).collect())
}

/// Plans to end the ties to the other batch's messages for whose numbers this update leaves out no
/// row, as after that row was removed or reworded.
pub(super) fn end_reliance(
    plan: &mut Plan<'_>,
    other: &Other<'_>,
    duplicates: &BTreeMap<u32, String>,
    repeats: &Repeats,
) -> Result<(), Refusal> {
    let mut ties = ties_to(plan, other, TieKind::ReliedOn)?;
    // An invalid row may be one of them.
    if ties.is_empty() || plan.report.invalid > 0 {
        return Ok(());
    }

    let is_left = |row: &&Checked| {
        duplicates.contains_key(&row.row) || repeats.lists_of(row.key).next().is_some()
    };
    let left = plan.new_texts().filter(is_left);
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

    ties.retain(|key, _| !numbers.contains(&key.number()));
    plan.report.new_notes += ties.len() as u32;
    plan.claims.no_longer_relied_on.extend(ties.into_values());
    Ok(())
}

/// Whoever cancels or rewords a message on which this batch relies is told to upload this one again.
/// So the cancellation counts like that of a whole list, and the reworded message no longer stands
/// for the row. A job's next run is no such decision.
pub(super) fn discount_changes(plan: &Plan<'_>, other: &mut Other<'_>) -> Result<(), Refusal> {
    if plan.options.is_job {
        return Ok(());
    }

    for (key, tie) in ties_to(plan, other, TieKind::ReliedOn)? {
        if let Some(known) = other.members.get_mut(&key)
            && !tie.is_of_reminder
            && known.content.is_some()
        {
            known.facts.is_cancelled_in_bulk = true;
        }
    }

    // A tie does not say which of a number's rows it is for.
    let in_doubt = ties_to(plan, other, TieKind::RewordedInDoubt)?;
    for key in ties_to(plan, other, TieKind::Reworded)?.into_keys() {
        if let Some(known) = other.members.get_mut(&key) {
            known.was_reworded = in_doubt.range(key.siblings()).next().is_none();
        }
    }
    Ok(())
}

/// Counts, for each of `batches`, the messages on which it relies and that this update removes, moves
/// or rewords. A cancelled booking and a number that refuses want no message from any batch.
pub(super) fn count_uncovered(plan: &mut Plan<'_>, batches: &[Definition]) -> Result<(), Refusal> {
    let composer = plan.composer;
    let prefix = format!("{}:", composer.blank.dedup_key);
    let ties = ties::with_prefix(&*plan.operator.read()?, &prefix, TieKind::ReliedOn)?;
    let Some(update) = plan.update.as_ref().filter(|_| !ties.is_empty()) else {
        return Ok(());
    };

    let objections = &plan.objections;
    let mut cancelled = BTreeSet::new();
    let mut refusing = BTreeSet::new();
    for row in composer.mailing.all_rows() {
        let number = || composer.key_of(&row).map(RowKey::number);
        if objections.plainly_says_cancelled(row.number) {
            cancelled.insert((number(), composer.appointment_time(&row)));
        } else if objections.plainly_refuses(row.number) {
            refusing.extend(number().filter(|number| objections.of_number(*number).is_some()));
        }
    }

    let (stored, _) =
        members::load_to_compare(plan.operator, plan.calendar.batch, &composer.wording, false)?;
    let changed = BTreeMap::from_iter(plan.new_texts().map(|row| (row.key, *row)));
    let removed = BTreeSet::from_iter(&update.removed);
    let mut uncovered = BTreeMap::<_, BTreeSet<_>>::new();
    for tie in ties {
        let member = RowKey::parse(&tie.dedup_key).and_then(|key| plan.members.get_key_value(&key));
        let batch = batches.iter().find(|batch| batch.id() == tie.list);
        let Some(((key, known), batch)) = member.zip(batch) else {
            continue;
        };

        let is_unwanted = refusing.contains(&key.number())
            || tie.is_of_reminder && cancelled.contains(&(Some(key.number()), known.appointment));
        let until_ms =
            batch.limit_to_deadline(tie.matters_until_ms(plan.now_ms, plan.calendar.zone));
        let row = changed.get(key);
        let cause = if removed.contains(key) || row.is_some_and(|row| row.has_moved) {
            // A message is held for its row when the relying batch drops that row.
            (!known.is_held_for_its_row() && !is_unwanted).then_some(Cause::Cancelled)
        } else if row
            .is_some_and(|row| stored.get(key).and_then(Known::wording) != Some(row.wording))
        {
            let kind = if known.was_requested {
                TieKind::RewordedInDoubt
            } else {
                TieKind::Reworded
            };
            plan.claims
                .reworded
                .entry(*key)
                .or_default()
                .push(Tie { kind, ..tie });
            (!known.was_requested).then_some(Cause::Reworded)
        } else {
            None
        };

        if let Some(cause) = cause {
            let latest_ms = plan
                .claims
                .uncovered
                .entry((batch.key(), cause))
                .or_default();
            *latest_ms = until_ms.max(*latest_ms);
            uncovered.entry(&batch.name).or_default().insert(key);
        }
    }

    let overlaps = &mut plan.report.overlaps;
    for (name, keys) in uncovered {
        if let Some(overlap) = overlaps.iter_mut().find(|one| one.batch == *name) {
            overlap.uncovered = keys.len() as u32;
        } else {
            overlaps.push(Overlap {
                batch: name.clone(),
                uncovered: keys.len() as u32,
                ..Overlap::default()
            });
        }
    }
    Ok(())
}
