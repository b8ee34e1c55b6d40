//! Holds the waiting messages of other batches that this file speaks against. Any upload does so,
//! also the first one under a new name.
//!
//! | The file has | It holds |
//! |---|---|
//! | A row that plainly says cancelled | The reminders of that number, name and appointment. |
//! | A customer at a new time | The reminder of the old time, if both batches have the same text and share an appointment, and that time lies within the file's days. |
//! | A row that refuses texts or advertising | The advertisements for that number. |
//!
//! A reminder stays if the file also has its appointment. Each cause holds a message only once, so
//! a release lasts although the next day's sheet says the same. A message that has failed, or may
//! yet fail, is held if it is to go again.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::DateTime;

use super::dropped::standing_slots;
use super::{Claim, Other, Slots, is_claimed, load_claims};
use crate::lists::options::key::RowKey;
use crate::lists::plan::Plan;
use crate::lists::plan::claims::HoldElsewhere;
use crate::lists::report::Overlap;
use crate::lists::stored::members::Known;
use crate::model::content::Number;
use crate::model::lifecycle::Status;
use crate::model::mark;
use crate::operations::Refusal;
use crate::store::inbox::lists::ties::{self, TieKind};

/// The rows that plainly speak against messages, whichever batch has them. Each `u32` is a row.
#[derive(Default)]
pub(super) struct Statements {
    /// Upcoming appointments, with their names.
    cancelled: Vec<(Number, DateTime, Option<u64>, u32)>,
    refusing: Vec<(Number, u32)>,
}

impl Statements {
    pub(super) fn read(plan: &Plan<'_>) -> Self {
        let composer = plan.composer;
        let mailing = &composer.mailing;

        let mut found = Self::default();
        for row in mailing.all_rows() {
            if plan.objections.plainly_says_cancelled(row.number)
                && let Some((_, own)) = composer.appointment(&row)
                && plan.calendar.is_ahead(mark::time(own.at))
                && let Ok(number) = composer.number(&row)
            {
                let name = composer.person(&row).name;
                found.cancelled.push((number, own.at, name, row.number));
            }
            if plan.objections.may_refuse(row.number)
                && let Ok(number) = composer.number(&row)
            {
                found.refusing.push((number, row.number));
            }
        }
        found
    }

    pub(super) fn is_empty(&self) -> bool {
        self.cancelled.is_empty() && self.refusing.is_empty()
    }
}

/// A message of the other batch, with the row that speaks against it.
type Found = (RowKey, TieKind, u32);

/// Plans to hold the other batch's messages, except those that were held before for that cause.
pub(super) fn find_holds(
    plan: &mut Plan<'_>,
    other: &Other<'_>,
    statements: &Statements,
    slots: &Slots,
    moved_rows: &[u32],
) -> Result<(), Refusal> {
    let mut found = refused_advertisements(other, statements);
    if other.calendar.batch.written.before.is_some() {
        let mut moved_rows = moved_rows;
        if !moved_rows.is_empty() && !is_same_book(plan, other)? {
            moved_rows = &[];
        }
        found.extend(outdated_reminders(
            plan, other, statements, slots, moved_rows,
        ));
    }

    let batch = other.calendar.batch;
    let related = plan.report.related.iter().map(|one| &one.dedup_key);
    let related = BTreeSet::from_iter(related);
    let reader = plan.operator.read()?;
    for (key, kind, row) in found {
        let known = &other.members[&key];
        let tie = other.tie(plan, key, kind, known.appointment);
        let waits = known.may_still_go();
        let is_related = waits && kind != TieKind::Refused && related.contains(&tie.dedup_key);
        if is_related || ties::is_stored(&reader, &tie)? {
            continue;
        }

        if waits {
            plan.report.contradicted += 1;
        } else if known.status != Some(Status::Sent) || known.is_undelivered {
            plan.report.new_notes += 1;
        }
        plan.claims.holds.push(HoldElsewhere {
            batch: batch.name.clone(),
            source: batch.source.clone(),
            tie,
            row,
            waits,
        });
    }
    Ok(())
}

fn refused_advertisements(other: &Other<'_>, statements: &Statements) -> Vec<Found> {
    let is_open_advertisement = |known: &Known| {
        (known.may_still_go() || known.may_go_again()) && other.is_advertisement(known)
    };
    if statements.refusing.is_empty() || !other.members.values().any(is_open_advertisement) {
        return Vec::new();
    }

    let refusing = statements.refusing.iter();
    let refusing = BTreeMap::from_iter(refusing.map(|(number, row)| (other.key_of(number), *row)));
    let mut found = Vec::new();
    for (key, known) in &other.members {
        if is_open_advertisement(known)
            && let Some(row) = refusing.get(&key.number())
        {
            found.push((*key, TieKind::Refused, *row));
        }
    }
    found
}

fn outdated_reminders(
    plan: &Plan<'_>,
    other: &Other<'_>,
    statements: &Statements,
    slots: &Slots,
    moved_rows: &[u32],
) -> Vec<Found> {
    /// A moved row speaks against a reminder of any time.
    const ANY_TIME: DateTime = DateTime::MIN;

    let composer = plan.composer;
    let may_be_held = |known: &Known| {
        (known.may_still_go() || known.may_go_again()) && !known.is_held_for_its_row()
    };
    if statements.cancelled.is_empty() && moved_rows.is_empty()
        || !other.members.values().any(may_be_held)
    {
        return Vec::new();
    }

    // The rows are under this batch's keys, which `own_keys` finds for the other's.
    let mut rows = Slots::default();
    let mut own_keys = BTreeMap::new();
    let mut add = |number: &Number, at, name, row| {
        let own = composer.key_of_number(number);
        own_keys.insert(other.key_of(number), own);
        rows.0.insert((own, at, name, row));
    };
    for (number, at, name, row) in &statements.cancelled {
        add(number, *at, *name, *row);
    }
    for row in moved_rows.iter().map(|row| plan.row(*row)) {
        if let Ok(number) = composer.number(&row) {
            add(&number, ANY_TIME, composer.person(&row).name, row.number);
        }
    }

    let days = LazyCell::new(|| plan.days().min()..=plan.days().max());
    let standing = LazyCell::new(|| standing_slots(plan, other, slots));

    let mut found = Vec::new();
    for (key, known) in other.members.iter().filter(|(_, known)| may_be_held(known)) {
        let own = own_keys.get(&key.number()).copied();
        let Some((own, at)) = own.zip(other.calendar.appointment_of(known)) else {
            continue;
        };
        let name = known.person.name;
        let row_at = |at| rows.find(own, at, name).next();

        let (kind, row) = match (row_at(at), row_at(ANY_TIME)) {
            (Some(row), _) => (TieKind::Cancelled, row),
            (None, Some(row)) if days.contains(&Some(at.date())) => (TieKind::Moved, row),
            _ => continue,
        };
        // A list that announces cancellations has them as valid rows.
        let is_booked = |row| !plan.objections.plainly_says_cancelled(row);
        if !slots.find(own, at, name).any(is_booked) && !standing.have(own, at, name) {
            found.push((*key, kind, row));
        }
    }
    found
}

/// The rows with which this upload brings a new time for a customer whom the other batch has at
/// another one. A row that the batch already had is no news.
pub(super) fn newly_moved_rows(
    plan: &Plan<'_>,
    overlap: &Overlap,
    claims: &BTreeMap<RowKey, Claim>,
) -> Vec<u32> {
    if overlap.moved_rows.is_empty() {
        return Vec::new();
    }

    let new = plan.to_send().filter(|row| !is_claimed(claims, row));
    let rows = new.chain(plan.to_change().filter(|row| row.has_moved));
    rows.map(|row| row.row)
        .filter(|row| overlap.moved_rows.binary_search(row).is_ok())
        .collect()
}

/// Whether both batches have the same text, and share an appointment.
fn is_same_book(plan: &Plan<'_>, other: &Other<'_>) -> Result<bool, Refusal> {
    let batch = other.calendar.batch;
    if !plan.options.has_text_of(batch) {
        return Ok(false);
    }

    let mut theirs = Slots::default();
    for (key, known) in &other.members {
        let slot = |at| (key.number(), at, known.person.name, 0);
        theirs.0.extend(known.appointment.map(slot));
    }
    for (key, claim) in load_claims(plan.operator, &batch.key(), &other.members)? {
        theirs
            .0
            .insert((key.number(), claim.at, claim.person.name, 0));
    }

    let composer = plan.composer;
    Ok(composer.mailing.rows().any(|row| {
        let slot = composer.number(&row).ok().zip(composer.appointment(&row));
        slot.is_some_and(|(number, (_, own))| {
            theirs.have(other.key_of(&number), own.at, composer.person(&row).name)
        })
    }))
}
