//! An update's part of the report.

use std::collections::{BTreeMap, BTreeSet};

use rusqlite::Connection;

use crate::lists::options::key::RowKey;
use crate::lists::options::schedule::Timing;
use crate::lists::plan::{Checked, Plan};
use crate::lists::report::{RowAction, RowChange, UpdateReport};
use crate::operations::Refusal;
use crate::operations::sources::store::OwnOutbox;
use crate::operations::text::words;
use crate::store::inbox::lists::sheet_rows::{self, SheetRow};
use crate::store::outbox::sqlite::batches;

/// Counts and lists the changes.
pub(crate) fn report_update(plan: &mut Plan<'_>) -> Result<(), Refusal> {
    let Some(update) = &plan.update else {
        return Ok(());
    };

    let keys = |rows: &[Checked]| Vec::from_iter(rows.iter().map(|row| row.key));
    // In a new batch, every row would be listed.
    let added = if plan.members.is_empty() {
        Vec::new()
    } else {
        plan.to_send().map(|row| row.key).collect()
    };
    let to_call = BTreeSet::from_iter(update.to_call.iter().chain(&update.maybe_reached).copied());
    let groups = [
        (RowAction::Call, Vec::from_iter(to_call.iter().copied())),
        (RowAction::Hold, update.held.clone()),
        (RowAction::Remove, update.removed.clone()),
        (RowAction::Update, keys(&update.changed)),
        (RowAction::Return, keys(&update.returning)),
        (RowAction::Add, added),
    ];
    let all = groups
        .into_iter()
        .flat_map(|(action, keys)| keys.into_iter().map(move |key| (action, key)));

    let mut outbox = OwnOutbox::open(plan.operator)?;
    let inbox = plan.operator.read()?;
    let mut changes = Vec::new();
    for (action, key) in all.take(UpdateReport::LISTED_MAX) {
        changes.push(describe(plan, &inbox, &mut outbox, action, key)?);
    }

    // After the update, only its plan still has the earlier rows.
    let planned = plan
        .report
        .update
        .take()
        .into_iter()
        .flat_map(|planned| planned.changes);
    let mut earlier =
        BTreeMap::from_iter(planned.map(|one| ((one.action, one.dedup_key), one.earlier)));
    for change in &mut changes {
        if let Some(row) = earlier.remove(&(change.action, change.dedup_key.clone())) {
            change.earlier = row;
        }
    }

    changes.sort_by_key(|change| (change.action, change.row.number, change.from_ms));
    let waiting = plan
        .members
        .values()
        .filter(|known| known.is_changeable())
        .count();
    plan.report.update = Some(UpdateReport {
        updated: update.changed.len() as u32,
        returned: update.returning.len() as u32,
        removed: update.removed.len() as u32,
        to_call: to_call.len() as u32,
        held: update.held.len() as u32,
        restored: update.restored.len() as u32,
        cancels_most: 2 * update.removed.len() > waiting,
        changes,
    });
    Ok(())
}

fn describe(
    plan: &Plan<'_>,
    inbox: &Connection,
    outbox: &mut OwnOutbox,
    action: RowAction,
    key: RowKey,
) -> Result<RowChange, Refusal> {
    let dedup_key = plan.composer.dedup_key(key);
    let known = plan.members.get(&key);
    let in_file = plan.in_file.get(&key);
    let listed = match action {
        RowAction::Call => plan.left_out.calls.get(&key).map(|call| call.row),
        _ => None,
    };
    let number = listed.or(in_file.map(|checked| checked.row));

    let earlier_key = match action {
        RowAction::Add => number.and_then(|number| plan.pairing.moved_from.get(&number).copied()),
        RowAction::Return => None,
        _ => Some(key),
    };
    let mut earlier = match earlier_key {
        Some(key) => sheet_rows::of_key(inbox, &plan.composer.dedup_key(key))?,
        None => None,
    };

    let (row, recipient) = match number {
        Some(number) => (
            plan.composer.booking(&plan.row(number)),
            plan.message(number).recipient,
        ),
        None => {
            let message = outbox.run(|outbox| batches::with_key(outbox, &dedup_key))?;
            let row = SheetRow {
                number: None,
                ..earlier.take().unwrap_or_default()
            };
            let recipient = message.map(|(message, _)| message.recipient);
            (row, recipient.unwrap_or_default())
        }
    };

    let upcoming =
        |timing: Timing| Some(timing.not_before_ms).filter(|time_ms| *time_ms > plan.now_ms);
    let changed = plan
        .update
        .iter()
        .flat_map(|update| &update.changed)
        .find(|row| action == RowAction::Update && row.key == key);
    let is_queued = matches!(
        action,
        RowAction::Update | RowAction::Return | RowAction::Add
    );
    let queued_row = if is_queued { changed.or(in_file) } else { None };

    Ok(RowChange {
        action,
        row,
        earlier,
        recipient: words::masked(&recipient),
        status: known.and_then(|known| known.status),
        from_ms: known
            .filter(|known| known.is_changeable())
            .and_then(|known| upcoming(known.timing)),
        to_ms: queued_row.and_then(|row| upcoming(row.timing)),
        has_new_text: known
            .zip(in_file)
            .is_some_and(|(known, row)| known.content != Some(row.content)),
        is_open_call: action == RowAction::Call
            && number.is_none()
            && known.is_some_and(|known| known.facts.is_to_call && !known.has_row),
        is_held: is_queued && in_file.is_some_and(|row| plan.is_held_afterwards(row)),
        dedup_key,
    })
}
