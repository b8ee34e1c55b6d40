//! Writes an update's changes to the inbox, as one `Step` for each message.
//!
//! The agent keeps sending meanwhile, so a message may be claimed after the plan was made. Its step
//! is then *missed*, and its customer is called instead.
//!
//! # Invariants
//!
//! - **The inbox decides an update of a list.** `src/store/inbox/lists/update.rs` changes a message
//!   in the same turn in which it finds it unclaimed, and the relay copies the change to the outbox
//!   row.
//! - **A slot that was reminded meanwhile gets no second reminder.** If the removal, move or
//!   renaming of a message is missed, no row is moved or added to its slot (`Writer::reached`).

use std::collections::BTreeSet;

use jiff::civil::DateTime;

use super::causes::{causes, store_causes};
use super::sheet_rows::identity;
use crate::base::kill;
use crate::ingest::render;
use crate::lists::options::key::RowKey;
use crate::lists::plan::{Checked, Plan};
use crate::lists::preview::changes::report_update;
use crate::model::content::Rendered;
use crate::model::mark::Identity;
use crate::model::message::Message;
use crate::operations::sources::store::OwnOutbox;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::identity::missing::MissingPeriod;
use crate::store::inbox::lists::sheet_rows::{SheetRow, number_of};
use crate::store::inbox::lists::ties::Tie;
use crate::store::inbox::lists::update::RowHold;
use crate::store::inbox::record::removal::Removal;
use crate::store::inbox::{By, Did, Turn};
use crate::store::outbox::sqlite::batches;

const ROWS_PER_TURN: usize = 100;

enum Step {
    Remove(Removal),
    Hold(RowHold),
    Call,
    /// Like `Call`, but without stopping the message, which another step may change or remove.
    AlsoCall,
    /// Like `Call`, but without the call.
    Stop,
    Supersede,
    Restore,
    ForgetCall,
    Change(Box<Change>),
}

struct Change {
    message: Message,
    rendered: Rendered,
    row: SheetRow,
    identity: Identity,
    /// The slots that it leaves and enters. Both are `None` if the row keeps its time and name.
    from: Option<Slot>,
    to: Option<Slot>,
    has_moved: bool,
    returns: bool,
    is_to_hold: bool,
    /// They tell the lists that rely on the old text that it is replaced.
    ties: Vec<Tie>,
}

/// A number and an appointment.
type Slot = (RowKey, DateTime);

impl Step {
    /// Returns false if the message no longer waits, although the step needs that. `reached` are
    /// the slots of such messages.
    fn apply(
        &self,
        turn: &Turn<'_>,
        key: &str,
        reached: &BTreeSet<Slot>,
        by: &By,
    ) -> rusqlite::Result<bool> {
        match self {
            Self::Remove(why) => return turn.remove_row(key, *why, by),
            Self::Change(change) if change.to.is_some_and(|slot| reached.contains(&slot)) => {
                turn.remove_row(key, Removal::AlreadyReminded, by)?;
                return Ok(false);
            }
            Self::Change(change) => return change.apply(turn, key, by),
            Self::Hold(why) => turn.hold_row(key, *why, by)?,
            Self::Call => {
                turn.stop_row(key, by)?;
                turn.set_to_call(key, true)?;
            }
            Self::AlsoCall => turn.set_to_call(key, true)?,
            Self::Stop => turn.stop_row(key, by)?,
            Self::ForgetCall => turn.set_to_call(key, false)?,
            Self::Supersede => {
                turn.stop_row(key, by)?;
                turn.set_to_call(key, false)?;
                turn.set_superseded(key, true)?;
            }
            Self::Restore => {
                turn.set_to_call(key, false)?;
                turn.set_superseded(key, false)?;
                turn.forget_move(key)?;
            }
        }
        Ok(true)
    }
}

impl Change {
    fn apply(&self, turn: &Turn<'_>, key: &str, by: &By) -> rusqlite::Result<bool> {
        if !turn.update_row(&self.message, &self.rendered, by)? {
            return Ok(false);
        }

        turn.store_sheet_row(key, &self.row, self.identity, self.message.not_before_ms)?;
        self.ties.iter().try_for_each(|tie| turn.store_tie(tie))?;
        if self.is_to_hold {
            turn.hold_again(key)?;
        }

        // The key of a reminder depends on the uploads before it, so a lost history may have sent
        // it under another id.
        let may_have_other_id =
            self.returns && self.row.appointment.is_some() && MissingPeriod::read(turn)?.is_some();
        if self.has_moved || may_have_other_id {
            turn.note_new_appointment(key)?;
        }
        Ok(true)
    }
}

/// Holds the messages that the file contradicts and that no update changes: those of an upload
/// without `--update`, and the related reminders of other batches. Call this before the dropped
/// appointments are stored, which record that their reminders were held.
pub(crate) fn hold_contradicted(plan: &Plan<'_>, who: &str) -> Result<(), Refusal> {
    let own = plan.contradictions.to_hold.iter();
    let own = Vec::from_iter(own.map(|key| plan.composer.dedup_key(*key)));
    let related = plan.report.related.iter();
    let related = related.filter(|one| one.needs_hold && !plan.options.cancel_related);
    let related = Vec::from_iter(related);
    if own.is_empty() && related.is_empty() {
        return Ok(());
    }

    let mut writer = Writer {
        operator: plan.operator,
        by: By::new(who, Did::SendList, None),
        reached: BTreeSet::new(),
    };
    writer.write(&own, |key| (key.clone(), Step::Hold(RowHold::Contradicted)))?;
    writer.write(&related, |one| {
        (one.dedup_key.clone(), Step::Hold(RowHold::OtherList))
    })?;
    Ok(())
}

/// Changes the earlier messages. Those that were claimed since the plan was made join the
/// customers to call.
pub(crate) fn apply_update(plan: &mut Plan<'_>, who: &str) -> Result<(), Refusal> {
    let Some(mut update) = plan.update.take() else {
        return Ok(());
    };

    let causes = causes(plan, &update);
    store_causes(plan, &update, &causes)?;

    let mut writer = Writer {
        operator: plan.operator,
        by: By::new(who, Did::SendList, None),
        reached: BTreeSet::new(),
    };
    let composer = plan.composer;
    let own = |key: &RowKey, step| (composer.dedup_key(*key), step);

    let related: &[_] = if plan.options.cancel_related {
        &plan.report.related
    } else {
        &[]
    };
    let too_late = writer.write(related, |one| {
        (one.dedup_key.clone(), Step::Remove(Removal::OtherList))
    })?;
    writer.write(&too_late, |one| (one.dedup_key.clone(), Step::AlsoCall))?;

    writer.write(&update.to_call_again, |key| own(key, Step::ForgetCall))?;
    writer.write(&update.to_call, |key| own(key, Step::Call))?;
    writer.write(&update.reworded, |key| own(key, Step::Stop))?;
    writer.write(&update.superseded, |key| own(key, Step::Supersede))?;
    writer.write(&update.restored, |key| own(key, Step::Restore))?;
    writer.write(&update.held, |key| own(key, Step::Hold(RowHold::Invalid)))?;

    let not_removed = writer.write(&update.removed, |key| own(key, Step::Remove(causes[key])))?;
    let mut missed = BTreeSet::from_iter(not_removed.into_iter().copied());
    writer
        .reached
        .extend(missed.iter().filter_map(|key| stored_slot(plan, *key)));

    // In a plain list, a new row of the same customer may be the same one under another key.
    let numbers: BTreeSet<_> = missed.iter().map(|key| key.recipient).collect();
    let is_rekeyed =
        |row: &Checked| row.appointment.is_none() && numbers.contains(&row.key.recipient);
    for row in update.returning.extract_if(.., |row| is_rekeyed(row)) {
        missed.insert(row.key);
    }

    // In the order of the keys, so that the changes of one number are adjacent.
    let mut changes = Vec::from_iter(update.changed.iter().chain(&update.returning));
    changes.sort_by_key(|row| row.key);
    let not_changed = writer.write(&changes, |row| own(&row.key, change(plan, row)))?;
    missed.extend(not_changed.into_iter().map(|row| row.key));

    // A new row is not queued if a missed message may have reminded its customer.
    let is_reached = |row: &mut Checked| {
        is_rekeyed(row) || slot(row).is_some_and(|slot| writer.reached.contains(&slot))
    };
    for row in plan.additions.extract_if(.., is_reached) {
        if row.is_opted_out {
            plan.report.opted_out -= 1;
        } else {
            plan.report.new -= 1;
        }
        missed.insert(row.key);
    }

    let to_call = Vec::from_iter(missed.iter().chain(&update.maybe_reached));
    writer.write(&to_call, |key| own(key, Step::AlsoCall))?;

    // Report what was done, instead of what was planned.
    update.removed.retain(|key| !missed.contains(key));
    update.changed.retain(|row| !missed.contains(&row.key));
    update.returning.retain(|row| !missed.contains(&row.key));
    plan.report.changed += missed
        .iter()
        .filter(|key| plan.in_file.contains_key(key))
        .count() as u32;
    update.to_call.extend(missed);
    plan.update = Some(update);
    report_update(plan)
}

fn stored_slot(plan: &Plan<'_>, key: RowKey) -> Option<Slot> {
    let at = plan.calendar.appointment_of(plan.members.get(&key)?)?;
    Some((key.number(), at))
}

fn change(plan: &Plan<'_>, row: &Checked) -> Step {
    let mut message = plan.to_store(row);
    let rendered = render::predict(plan.settings, &mut message);

    let known = &plan.members[&row.key];
    let identity = identity(plan, row);
    let is_changed = row.has_moved || known.may_return || known.identity.name != identity.name;
    let from = if is_changed {
        stored_slot(plan, row.key)
    } else {
        None
    };
    let to = if is_changed { slot(row) } else { None };

    Step::Change(Box::new(Change {
        message,
        rendered,
        row: plan.composer.booking(&plan.row(row.row)),
        identity,
        from,
        to,
        has_moved: row.has_moved,
        returns: known.may_return,
        is_to_hold: plan.pairing.to_hold.contains(&row.row),
        ties: plan
            .claims
            .reworded
            .get(&row.key)
            .cloned()
            .unwrap_or_default(),
    }))
}

fn slot(row: &Checked) -> Option<Slot> {
    Some((row.key.number(), row.appointment?.at))
}

struct Writer<'a> {
    operator: &'a Operator,
    by: By,
    /// The slots that were reminded since the plan was made, under a name that the file no longer
    /// has there.
    reached: BTreeSet<Slot>,
}

impl Writer<'_> {
    /// Takes a step for the message of each item. Returns the items whose step was no longer
    /// possible.
    fn write<'a, T>(
        &mut self,
        items: &'a [T],
        step: impl Fn(&T) -> (String, Step),
    ) -> Result<Vec<&'a T>, Refusal> {
        if items.is_empty() {
            return Ok(Vec::new());
        }

        // The plan has seen all these rows, so none of them can enter the outbox later.
        let mut outbox = OwnOutbox::open(self.operator)?;
        let may_be_in_outbox = outbox.run(|outbox| batches::has_waiting_rows(outbox))?;
        let mut results = Vec::new();
        let mut steps = items.iter().map(step).peekable();
        let mut turn = Vec::new();

        while let Some((key, step)) = steps.next() {
            // A household's reminders change together, so that none goes from a slot into which
            // another has moved.
            let limit = match steps.peek() {
                Some((next, _)) if number_of(next) == number_of(&key) => 10 * ROWS_PER_TURN,
                Some(_) => ROWS_PER_TURN,
                None => 0,
            };

            let found = if may_be_in_outbox {
                outbox.run(|outbox| batches::with_key(outbox, &key))?
            } else {
                None
            };
            let in_outbox = found.and_then(|(message, is_waiting)| is_waiting.then_some(message));
            turn.push((key, in_outbox, step));
            if turn.len() >= limit {
                results.extend(self.commit(std::mem::take(&mut turn))?);
            }
        }

        Ok(items
            .iter()
            .zip(results)
            .filter(|(_, is_done)| !is_done)
            .map(|(item, _)| item)
            .collect())
    }

    /// Applies steps in one turn, and returns whether each was possible. Each step comes with its
    /// key, and with its message if that is still in the outbox.
    fn commit(
        &mut self,
        steps: Vec<(String, Option<Message>, Step)>,
    ) -> Result<Vec<bool>, Refusal> {
        let by = self.by.clone();
        let known = std::mem::take(&mut self.reached);
        let (results, reached) = self.operator.write(move |turn| {
            // Find all reached slots before any step moves a message into one.
            let mut reached = known.clone();
            for (key, in_outbox, step) in &steps {
                if let Some(message) = in_outbox {
                    turn.ingest_ahead(message)?;
                }
                if let Step::Change(change) = step
                    && let Some(slot) = change.from
                    && !turn.is_changeable(key)?
                {
                    reached.insert(slot);
                }
            }

            let results = steps
                .iter()
                .map(|(key, _, step)| step.apply(turn, key, &reached, &by));
            Ok((results.collect::<rusqlite::Result<_>>()?, reached))
        })?;

        self.reached = reached;
        let _ = kill::point("list-after-update");
        Ok(results)
    }
}

/// Keeps those messages from being resent, and notes that the list no longer has their rows.
pub(crate) fn stop_corrected_numbers(plan: &Plan<'_>, who: &str) -> Result<(), Refusal> {
    for key in plan.corrected_numbers()? {
        let key = plan.composer.dedup_key(key);
        let by = By::new(who, Did::SendList, None);
        plan.operator.write(move |turn| {
            turn.stop_row(&key, &by)?;
            turn.renumber_sheet_row(&key, None)
        })?;
    }
    Ok(())
}
