//! A batch *relies* on the waiting messages of another, to which it has left rows. If such a
//! message is cancelled, neither batch has one, so the relying batch is named to be uploaded again.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::DateTime;

use super::Other;
use crate::lists::options::key::RowKey;
use crate::lists::plan::Plan;
use crate::lists::report::Overlap;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::lists::ties::{self, TieKind};
use crate::store::outbox::batches::Definition;

/// Plans a tie for each waiting message of the other batch that has made a row a duplicate.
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

    let mut left = BTreeSet::new();
    for row in plan.to_send().chain(plan.to_change()) {
        if duplicates.get(&row.row) == Some(&other.calendar.batch.name)
            && let Ok(number) = plan.composer.number(&plan.row(row.row))
        {
            let at = row.appointment.map(|own| own.at);
            left.insert((other.key_of(&number), subject(at, Some(row.wording))));
        }
    }

    for (key, known) in other.members.iter().filter(|(_, one)| one.may_still_go()) {
        let subject = subject(other.calendar.appointment_of(known), known.wording());
        if left.contains(&(key.number(), subject)) {
            let tie = other.tie(plan, *key, TieKind::ReliedOn);
            plan.claims.relied_on.push(tie);
        }
    }
}

/// The unsent messages of the other batch on which earlier uploads of this one have relied.
pub(super) fn relied_on(
    plan: &Plan<'_>,
    operator: &Operator,
    other: &Definition,
) -> Result<BTreeSet<RowKey>, Refusal> {
    let prefix = format!("{}:", other.key());
    let mut all = ties::with_prefix(&*operator.read()?, &prefix, TieKind::ReliedOn)?;
    let id = plan.calendar.batch.id();
    all.retain(|tie| tie.list == id);
    Ok(all
        .iter()
        .filter_map(|tie| RowKey::parse(&tie.dedup_key))
        .collect())
}

/// Counts, for each of `batches`, the messages on which it relies and that this update removes or
/// moves. A row that is cancelled or refuses wants no message from any batch.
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
    let mut unwanted = BTreeSet::new();
    for row in mailing.rows().chain(mailing.sheet().hidden_rows()) {
        let objections = &plan.objections;
        if objections.plainly_says_cancelled(row.number) || objections.plainly_refuses(row.number) {
            let at = composer.appointment(&row).map(|(_, own)| own.at);
            unwanted.extend(composer.key_of(&row).map(|key| (key.number(), at)));
        }
    }

    let prefix = format!("{}:", composer.blank.dedup_key);
    let mut uncovered = BTreeMap::<_, BTreeSet<_>>::new();
    for tie in ties::with_prefix(&*operator.read()?, &prefix, TieKind::ReliedOn)? {
        if let Some(key) = RowKey::parse(&tie.dedup_key)
            && keys.contains(&key)
            && !unwanted.contains(&(key.number(), plan.members[&key].appointment))
        {
            uncovered.entry(tie.list).or_default().insert(key);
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
        // A job's next run sends those rows by itself.
        if !batch.is_from_job {
            plan.claims.uncovered.push(batch.key());
        }
    }
    Ok(())
}
