//! Stores the *sheet row* of each message, for the results and for later updates: its row number,
//! key cell, name and appointment. Also stores its marks and statuses, and the rows without a message.

use std::collections::BTreeSet;

use crate::lists::plan::{Checked, Plan};
use crate::lists::preview::statuses::possible_status_columns;
use crate::lists::stored::statuses::digest;
use crate::model::mark::Identity;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::Turn;
use crate::store::inbox::lists::sheet_rows::{FirstHolds, SheetRow};

const ROWS_PER_TURN: usize = 1_000;

/// A sheet row that is ready to be stored.
struct Note {
    key: String,
    row: SheetRow,
    identity: Identity,
    send_time_ms: i64,
}

impl Note {
    fn store(&self, turn: &Turn<'_>) -> rusqlite::Result<()> {
        turn.store_sheet_row(&self.key, &self.row, self.identity, self.send_time_ms)
    }
}

/// Stores the rows of the new messages. An update also numbers the earlier ones as the sheet
/// now does.
pub(crate) fn store_sheet_rows(plan: &Plan<'_>) -> Result<(), Refusal> {
    if plan.update.is_some() {
        store_known_rows(plan)?;
    }

    let new = plan
        .additions
        .iter()
        .chain(&plan.claims.in_file)
        .map(|row| {
            let mut note = note(plan, row);
            note.row.appointment = row
                .appointment
                .map(|appointment| appointment.at.to_string());
            let holds = FirstHolds {
                follows_stop: plan.pairing.to_hold.contains(&row.row),
                may_be_sent: plan.was_due_before_move(row),
            };
            (note, holds)
        });
    write_each(plan.operator, new, |turn, (note, holds)| {
        note.store(turn)?;
        turn.set_first_holds(&note.key, *holds)
    })
}

/// Updates the sheet rows of the messages that this update does not change. The others have got
/// theirs in the turn that changed them. A reminder that has ended keeps its name.
fn store_known_rows(plan: &Plan<'_>) -> Result<(), Refusal> {
    let mut numbers = Vec::from_iter(plan.claims.gone.iter().map(|key| (*key, None)));
    let mut unchanged = Vec::new();
    let changed = BTreeSet::from_iter(plan.to_change().map(|row| row.key));
    let stopped = BTreeSet::from_iter(plan.stopped());

    for (key, known) in plan.members {
        if known.content.is_none() || changed.contains(key) {
            continue;
        }
        let Some(row) = plan.in_file.get(key) else {
            let number = plan.kept.get(key).copied();
            if known.has_row || number.is_some() {
                numbers.push((*key, number));
            }
            continue;
        };

        let identity = identity(plan, row);
        let waits = known.is_changeable() && !stopped.contains(key);
        if row.appointment.is_none() || waits || known.identity.name == identity.name {
            unchanged.push((row, identity));
        } else if known.identity.name.is_none() {
            let nameless = Identity {
                name: None,
                ..identity
            };
            unchanged.push((row, nameless));
        } else {
            numbers.push((*key, Some(row.row)));
        }
    }

    let numbers = numbers
        .into_iter()
        .map(|(key, number)| (plan.composer.dedup_key(key), number));
    write_each(plan.operator, numbers, |turn, (key, number)| {
        turn.renumber_sheet_row(key, *number)
    })?;

    let notes = unchanged.into_iter().map(|(row, identity)| Note {
        identity,
        ..note(plan, row)
    });
    write_each(plan.operator, notes, |turn, note| note.store(turn))
}

/// Stores the dropped appointments that have related reminders. Call this before the update,
/// after which nothing else tells from where an appointment has moved.
pub(crate) fn store_dropped_appointments(plan: &Plan<'_>) -> Result<(), Refusal> {
    let notes = plan.claims.dropped.iter().map(|(key, row, time_ms)| Note {
        key: plan.composer.dedup_key(*key),
        row: row.clone(),
        identity: Identity::default(),
        send_time_ms: *time_ms,
    });
    write_each(plan.operator, notes, |turn, note| note.store(turn))
}

pub(crate) fn store_marks(plan: &Plan<'_>) -> Result<(), Refusal> {
    let marks = plan
        .pairing
        .new_marks
        .iter()
        .map(|(key, mark)| (plan.composer.dedup_key(*key), *mark));
    write_each(plan.operator, marks, |turn, (key, mark)| {
        turn.add_mark(key, mark)
    })
}

pub(crate) fn identity(plan: &Plan<'_>, row: &Checked) -> Identity {
    plan.pairing
        .identities
        .get(&row.row)
        .copied()
        .unwrap_or_default()
}

fn note(plan: &Plan<'_>, row: &Checked) -> Note {
    Note {
        key: plan.composer.dedup_key(row.key),
        row: plan.composer.sheet_row(&plan.row(row.row)),
        identity: identity(plan, row),
        send_time_ms: row.timing.not_before_ms,
    }
}

/// Writes the items to the inbox, in turns of [`ROWS_PER_TURN`].
pub(crate) fn write_each<T: Send + Sync + 'static>(
    operator: &Operator,
    items: impl Iterator<Item = T>,
    write: fn(&Turn<'_>, &T) -> rusqlite::Result<()>,
) -> Result<(), Refusal> {
    let mut items = items.peekable();
    while items.peek().is_some() {
        let chunk = Vec::from_iter(items.by_ref().take(ROWS_PER_TURN));
        operator.write(move |turn| {
            for item in &chunk {
                write(turn, item)?;
            }
            Ok(())
        })?;
    }
    Ok(())
}

pub(crate) fn store_statuses(plan: &Plan<'_>) -> Result<(), Refusal> {
    let secret = &plan.calendar.batch.digest_key();
    let columns = possible_status_columns(plan);
    if columns.is_empty() {
        return Ok(());
    }

    let headings = Vec::from_iter(
        columns
            .iter()
            .map(|column| digest(secret, &plan.composer.mailing.name_of(*column))),
    );

    let going = plan.going_rows();
    let rows = plan
        .in_file
        .values()
        .filter(|row| going.contains(&row.row))
        .map(|row| {
            let cells = plan.row(row.row);
            let values = columns
                .iter()
                .map(|column| digest(secret, cells.text_in(*column).unwrap_or_default()));
            let pairs = headings.iter().zip(values);
            let stored = Vec::from_iter(pairs.flat_map(|(heading, value)| [*heading, value]));
            (plan.composer.dedup_key(row.key), stored)
        });
    write_each(plan.operator, rows, |turn, (key, stored)| {
        turn.store_statuses(key, stored.as_flattened())
    })
}

pub(crate) fn store_left_out(plan: &Plan<'_>) -> Result<(), Refusal> {
    let ended = plan.ended_left_out();
    let rows = Vec::from_iter(plan.left_out.in_file.values().cloned());
    if ended.is_empty() && rows.is_empty() {
        return Ok(());
    }

    plan.operator.write(move |turn| {
        for key in &ended {
            turn.delete_sheet_rows(key)?;
        }
        for row in &rows {
            turn.store_left_out(row)?;
        }
        Ok(())
    })
}

pub(crate) fn store_repeats(plan: &Plan<'_>) -> Result<(), Refusal> {
    let new = plan.claims.repeats.new.iter();
    let new = new.map(|one| {
        (
            plan.composer.dedup_key(one.key),
            one.list,
            one.text,
            one.due_ms,
        )
    });
    write_each(plan.operator, new, |turn, (key, list, text, due_ms)| {
        turn.store_repeat(key, *list, *text, *due_ms)
    })
}
