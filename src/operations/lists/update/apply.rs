//! Writes an update's changes to the inbox.

use std::collections::BTreeSet;

use jiff::civil::DateTime;

use crate::base::kill;
use crate::ingest::render;
use crate::model::content::Rendered;
use crate::model::message::Message;
use crate::operations::lists::key::RowKey;
use crate::operations::lists::plan::{Checked, Plan};
use crate::operations::lists::schedule::Timing;
use crate::operations::sources::store::OwnOutbox;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::admin::sheet_rows::SheetRow;
use crate::store::inbox::recovery::missing::MissingPeriod;
use crate::store::inbox::{By, Did, Turn};
use crate::store::outbox::sqlite::batches;

const ROWS_PER_TURN: usize = 100;

enum Step {
    Remove,
    Hold,
    Call,
    /// Like `Call`, for a message that is changed or removed too.
    AlsoCall,
    Supersede,
    Restore,
    Change {
        message: Box<Message>,
        rendered: Rendered,
        row: SheetRow,
        appointment: Option<DateTime>,
        has_moved: bool,
        returns: bool,
        is_to_hold: bool,
    },
}

impl Step {
    /// Returns false if the message no longer waits, although the step needs that.
    fn apply(&self, turn: &Turn<'_>, key: &str, by: &By) -> rusqlite::Result<bool> {
        match self {
            Self::Remove => return turn.remove_row(key, by),
            Self::Change { message, rendered, row, appointment, has_moved, returns, is_to_hold } => {
                if !turn.update_row(message, rendered, by)? {
                    return Ok(false);
                }
                turn.reassign_sheet_row(message, row, *appointment)?;
                if *is_to_hold {
                    turn.hold_again(key)?;
                }
                // The key of a reminder depends on the uploads before it, so a lost history may have sent it under another id.
                let may_have_other_id =
                    *returns && appointment.is_some() && MissingPeriod::read(turn)?.is_some();
                if *has_moved || may_have_other_id { turn.note_new_appointment(key) } else { Ok(()) }
            }
            Self::Hold => turn.hold_row(key, by),
            Self::Call => turn.stop_row(key, by).and_then(|()| turn.set_to_call(key, true)),
            Self::AlsoCall => turn.set_to_call(key, true),
            Self::Supersede => turn
                .stop_row(key, by)
                .and_then(|()| Self::Restore.apply(turn, key, by))
                .and_then(|_| turn.set_superseded(key, true)),
            Self::Restore => turn.set_to_call(key, false).and_then(|()| turn.set_superseded(key, false)),
        }
        .map(|()| true)
    }
}

impl Plan<'_> {
    /// Changes the earlier messages. Those that were claimed since the plan was made join the customers to call.
    pub(in crate::operations::lists) fn apply_update(
        &mut self,
        operator: &Operator,
        who: &str,
    ) -> Result<(), Refusal> {
        let Some(mut update) = self.update.take() else { return Ok(()) };
        let by = By::new(who, Did::SendList, None);
        let own = |key: &RowKey, step| (self.composer.dedup_key(*key), step);
        let related = Vec::from_iter(self.report.related.iter().filter(|_| self.options.cancel_related));
        let too_late = write(operator, &by, &related, |one| (one.dedup_key.clone(), Step::Remove))?;
        write(operator, &by, &too_late, |one| (one.dedup_key.clone(), Step::AlsoCall))?;
        write(operator, &by, &update.to_call, |key| own(key, Step::Call))?;
        write(operator, &by, &update.superseded, |key| own(key, Step::Supersede))?;
        write(operator, &by, &update.restored, |key| own(key, Step::Restore))?;
        write(operator, &by, &update.held, |key| own(key, Step::Hold))?;
        let mut missed = BTreeSet::from_iter(
            write(operator, &by, &update.removed, |key| own(key, Step::Remove))?.into_iter().copied(),
        );
        // A new row of the same customer may be the same booking under another key, unless it is another appointment.
        let reached: BTreeSet<_> = missed.iter().map(|key| key.recipient).collect();
        let is_reached =
            |row: &mut Checked| row.appointment.is_none() && reached.contains(&row.key.recipient);
        let dropped = Vec::from_iter(self.additions.extract_if(.., is_reached));
        self.report.new -= dropped.iter().filter(|row| !row.is_opted_out).count() as u32;
        self.report.opted_out -= dropped.iter().filter(|row| row.is_opted_out).count() as u32;
        missed.extend(
            dropped.into_iter().chain(update.returning.extract_if(.., is_reached)).map(|row| row.key),
        );
        let change = |row: &Checked| {
            let Timing { not_before_ms, expires_at_ms } = row.timing;
            let mut message =
                Message { class: row.class, not_before_ms, expires_at_ms, ..self.message(row.row) };
            let rendered = render::predict(self.settings, &mut message);
            (
                message.dedup_key.clone(),
                Step::Change {
                    message: Box::new(message),
                    rendered,
                    appointment: row.appointment.map(|appointment| appointment.at),
                    row: self.composer.sheet_row(&self.row(row.row)),
                    is_to_hold: self.pairing.to_hold.contains(&row.row),
                    has_moved: row.has_moved,
                    returns: self.members.get(&row.key).is_some_and(|known| known.may_return),
                },
            )
        };
        for rows in [&update.changed, &update.returning] {
            missed.extend(write(operator, &by, rows, change)?.into_iter().map(|row| row.key));
        }
        let reached = Vec::from_iter(missed.iter().chain(&update.maybe_reached));
        write(operator, &by, &reached, |key| (self.composer.dedup_key(**key), Step::AlsoCall))?;
        update.removed.retain(|key| !missed.contains(key));
        update.changed.retain(|row| !missed.contains(&row.key));
        update.returning.retain(|row| !missed.contains(&row.key));
        self.report.changed += missed.iter().filter(|key| self.in_file.contains_key(key)).count() as u32;
        update.to_call.extend(missed);
        self.update = Some(update);
        self.report_update(operator)
    }
}

/// Takes a step for the message of each item. Returns the items whose step was no longer possible.
fn write<'a, T>(
    operator: &Operator,
    by: &By,
    items: &'a [T],
    step: impl Fn(&T) -> (String, Step),
) -> Result<Vec<&'a T>, Refusal> {
    let (mut outbox, mut missed) = (OwnOutbox::open(operator)?, Vec::new());
    for chunk in items.chunks(ROWS_PER_TURN) {
        let (mut steps, by) = (Vec::new(), by.clone());
        for (key, step) in chunk.iter().map(&step) {
            let found = outbox.run(|outbox| batches::with_key(outbox, &key))?;
            steps.push((key, found.and_then(|(message, is_waiting)| is_waiting.then_some(message)), step));
        }
        let results: Vec<bool> = operator.write(move |turn| {
            let apply = |(key, in_outbox, step): &(String, Option<Message>, Step)| {
                in_outbox.iter().try_for_each(|message| turn.ingest_ahead(message))?;
                step.apply(turn, key, &by)
            };
            steps.iter().map(apply).collect()
        })?;
        missed.extend(chunk.iter().zip(results).filter(|(_, is_done)| !is_done).map(|(item, _)| item));
        let _ = kill::point("list-after-update");
    }
    Ok(missed)
}
