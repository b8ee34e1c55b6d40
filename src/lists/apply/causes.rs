//! Finds out why messages lose their rows, so that the list can give the true reason. Nothing here
//! decides what is sent.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::DateTime;

use super::sheet_rows::write_each;
use crate::lists::options::key::RowKey;
use crate::lists::plan::Plan;
use crate::lists::plan::reading::Skip;
use crate::lists::plan::update::Update;
use crate::operations::Refusal;
use crate::spreadsheet::meaning::{Objection, Topic};
use crate::store::inbox::Fact;
use crate::store::inbox::record::removal::Removal;

pub(crate) type Causes = BTreeMap<RowKey, Removal>;

/// Identifies the row of a message, even if that row is skipped.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Booking {
    /// A number, a time and the hash of a name.
    Appointment(RowKey, Option<DateTime>, Option<u64>),
    Plain(RowKey),
}

/// The cause for each message that the update cancels, or whose customer is to be called.
pub(crate) fn causes(plan: &Plan<'_>, update: &Update) -> Causes {
    let mut causes = Causes::new();
    let mut missing = BTreeMap::new();

    for key in &update.removed {
        if let Some(row) = plan.in_file.get(key) {
            let is_too_late = plan.is_too_late(row) || row.timing.is_too_late(plan.now_ms);
            let cause = if is_too_late {
                Removal::TooLate
            } else {
                Removal::Duplicate
            };
            causes.insert(*key, cause);
        }
    }
    for key in update.removed.iter().chain(&update.to_call) {
        if !plan.in_file.contains_key(key) {
            causes.insert(*key, Removal::Deleted);
            missing.insert(booking_of(plan, *key), *key);
        }
    }

    if !missing.is_empty() {
        find_similar_rows(plan, update, &missing, &mut causes);
        find_new_numbers(plan, &mut causes);
        find_skipped_rows(plan, &missing, &mut causes);
    }
    causes
}

fn booking_of(plan: &Plan<'_>, key: RowKey) -> Booking {
    if !plan.composer.has_appointments() {
        return Booking::Plain(key);
    }

    let known = &plan.members[&key];
    let at = plan.calendar.appointment_of(known);
    Booking::Appointment(key.number(), at, known.person.name)
}

/// Finds the missing appointments whose number or name is in a new row. They may have moved, so
/// nobody must be told that they are cancelled.
fn find_similar_rows(
    plan: &Plan<'_>,
    update: &Update,
    missing: &BTreeMap<Booking, RowKey>,
    causes: &mut Causes,
) {
    let mut numbers = BTreeSet::new();
    let mut names = BTreeSet::new();
    for row in plan.additions.iter().chain(&update.returning) {
        numbers.insert(row.key.number());
        names.extend(plan.composer.person(&plan.row(row.row)).name);
    }

    for (booking, key) in missing {
        if let Booking::Appointment(number, _, name) = booking
            && (numbers.contains(number) || name.is_some_and(|name| names.contains(&name)))
        {
            causes.insert(*key, Removal::Unmatched);
        }
    }
}

/// Finds the missing appointments that are in a new row with another number.
fn find_new_numbers(plan: &Plan<'_>, causes: &mut Causes) {
    for key in plan.renumbered(|known| known.appointment.is_some()) {
        causes
            .entry(key)
            .and_modify(|cause| *cause = Removal::OtherNumber);
    }
}

/// Finds the missing rows that are still in the file, but struck through, hidden or excluded.
fn find_skipped_rows(plan: &Plan<'_>, missing: &BTreeMap<Booking, RowKey>, causes: &mut Causes) {
    let composer = plan.composer;
    let hidden = composer.mailing.sheet().hidden_rows();
    let hidden = hidden.filter(|row| plan.counts_as_deleted(row));
    for row in composer.mailing.rows().chain(hidden) {
        let objection = plan.objections.of(row.number);
        let cause = match plan.skip_of(&row) {
            Some(Skip::Struck) => Removal::Struck,
            _ if objection == Some(Objection::Void) => Removal::Status,
            _ if objection.is_some() => Removal::Condition,
            Some(Skip::Excluded { column, .. }) => match composer.mailing.topic(column) {
                Topic::Status => Removal::Status,
                _ => Removal::Condition,
            },
            _ => continue,
        };
        let Some(key) = composer.key_of(&row) else {
            continue;
        };

        let booking = if composer.has_appointments() {
            let at = composer.appointment_time(&row);
            Booking::Appointment(key.number(), at, composer.person(&row).name)
        } else {
            Booking::Plain(key)
        };
        if let Some(key) = missing.get(&booking) {
            causes.insert(*key, cause);
        }
    }
}

/// Stores what became of the appointments whose reminders have gone. Later, the list's rows
/// alone cannot tell a move from a cancellation beside a second appointment.
pub(crate) fn store_causes(
    plan: &Plan<'_>,
    update: &Update,
    causes: &Causes,
) -> Result<(), Refusal> {
    let mut facts = Vec::new();
    for key in &update.to_call {
        if let Some(cause) = causes.get(key) {
            facts.push((*key, Fact::LostRow, cause.reason().to_owned()));
        }
    }
    for (row, old_key) in &plan.pairing.moved_from {
        if let Some(new_key) = plan.pairing.key_of(*row)
            && new_key != *old_key
        {
            facts.push((*old_key, Fact::MovedTo, plan.composer.dedup_key(new_key)));
        }
    }

    let facts = facts
        .into_iter()
        .map(|(key, fact, value)| (plan.composer.dedup_key(key), fact, value));
    write_each(plan.operator, facts, |turn, (key, fact, value)| {
        turn.note_outdated(key, *fact, value)
    })
}
