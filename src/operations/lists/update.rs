//! `--update`: makes the messages of earlier uploads follow the file. The plan is made from what is stored, and the inbox decides again
//! for each message when it is changed, because it may have been claimed meanwhile.

use std::collections::BTreeSet;

use jiff::civil::DateTime;

use super::key::RowKey;
use super::members::Known;
use super::plan::{Checked, Plan};
use super::report::{RowRemark, UpdateReport};
use super::schedule::Timing;
use super::{RowAction, RowChange};
use crate::base::kill;
use crate::base::text::remark::remark;
use crate::ingest::render;
use crate::model::content::Rendered;
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::operations::sources::store::OwnOutbox;
use crate::operations::text::words;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::admin::sheet_rows::{self, SheetRow};
use crate::store::inbox::recovery::missing::MissingPeriod;
use crate::store::inbox::{By, Did, Turn};
use crate::store::outbox::sqlite::batches;

const ROWS_PER_TURN: usize = 100;

#[derive(Default)]
pub(super) struct Update {
    /// The batch was not advertising until now, so every waiting text needs its marks.
    becomes_advertising: bool,
    /// The conditions are those of every earlier upload, so a row that fails them has changed.
    pub(super) removes_excluded_rows: bool,
    pub(super) changed: Vec<Checked>,
    pub(super) returning: Vec<Checked>,
    pub(super) removed: Vec<RowKey>,
    /// Their rows may be among the invalid ones.
    held: Vec<RowKey>,
    /// Beyond changing, and put right by a reminder of the new time.
    superseded: Vec<RowKey>,
    /// Out of date until now.
    restored: Vec<RowKey>,
    /// Out of date, and beyond changing.
    to_call: Vec<RowKey>,
    /// Changed or removed, but the customer may have the earlier text.
    maybe_reached: Vec<RowKey>,
}

impl Update {
    pub(super) fn new(becomes_advertising: bool, removes_excluded_rows: bool) -> Self {
        Self { becomes_advertising, removes_excluded_rows, ..Self::default() }
    }

    /// The messages that no longer go, if they were waiting.
    pub(super) fn stopped(&self) -> impl Iterator<Item = &RowKey> {
        [&self.removed, &self.held, &self.superseded, &self.to_call].into_iter().flatten()
    }
}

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
    fn update(&mut self) -> &mut Update {
        self.update.as_mut().expect("only an update follows its rows")
    }

    /// Decides about a row that the batch has. Returns true if it is to be queued again, which needs the checks of a new row.
    pub(super) fn follow(&mut self, mut row: Checked, known: &Known) -> bool {
        // Without a time of its own or a given one, a message keeps the time that it has.
        if self.composer.row_times.is_none() && self.options.at.is_none() {
            row.timing.not_before_ms = known.timing.not_before_ms;
        }
        let is_outdated = self.is_outdated(&row, known);
        let is_too_late = self.is_too_late(&row) || row.timing.is_too_late(self.now_ms);
        let differs = is_outdated
            || self.update().becomes_advertising
            || known.is_held_for_its_row()
            || self.pairing.to_hold.contains(&row.row)
            || !row.timing.is_like(known.timing, self.now_ms);
        // A reminder in other words still tells the customer what they need to know.
        let is_misleading = is_outdated
            && (row.appointment.is_none()
                || row.has_moved
                || known.person.is_other_than(self.composer.person(&self.row(row.row))));
        if is_misleading {
            self.note_if_reached(row.key, known);
        } else if known.facts.is_superseded || known.facts.is_to_call && !is_outdated && !known.may_still_go()
        {
            self.update().restored.push(row.key);
        }
        let has_arrived = known.status == Some(Status::Sent) && !known.is_undelivered;
        if known.may_return && is_too_late {
            self.count_too_late(row.row);
        } else if known.may_return {
            return true;
        } else if known.is_changeable() && differs && is_too_late {
            self.count_too_late(row.row);
            self.update().removed.push(row.key);
        } else if known.is_changeable()
            && is_outdated
            && row.appointment.is_none()
            && self.was_sent_under_another_key(&row)
        {
            let remark = remark!(
                "COLLISION",
                "this text was already sent to this number under another key. A key must stay with its booking when the sheet is sorted",
                "같은 번호에 같은 내용을 다른 구분 값으로 이미 보냈습니다. 정렬해도 구분 값이 예약을 따라가야 합니다"
            );
            self.report.reject(vec![RowRemark::new(row.row, remark)]);
        } else if known.is_changeable() && differs {
            self.doubt(&row);
            self.update().changed.push(row);
        } else if row.timing.has_expired(self.now_ms) && self.calendar.is_over(known) {
            self.report.known.add(known); // the appointment is over, so there is nothing to call about
        } else if is_outdated && has_arrived && !is_misleading {
            let remark = remark!(
                "CHANGED",
                "the text has changed, but the customer was already reminded of this appointment",
                "내용이 바뀌었지만 이미 알림을 보낸 예약이어서 다시 보내지 않습니다"
            );
            self.count_changed(row.row, remark);
        } else if is_outdated && known.facts.was_called {
            let remark = remark!(
                "CHANGED",
                "the row differs from its message, about which the customer was called. Call again if it has changed since",
                "전화로 알린 고객입니다. 그 뒤에 또 바뀌었다면 다시 연락해 주세요"
            );
            self.count_changed(row.row, remark);
        } else if is_outdated && (known.was_requested || known.status == Some(Status::Expired)) {
            self.report.changed += 1;
            self.update().to_call.push(row.key);
        } else if is_outdated || known.was_removed() {
            let remark = remark!(
                "CHANGED",
                "the row has changed or returned, but its message was cancelled or blocked, and is not sent again",
                "내용이 바뀌었지만 취소했거나 수신 거부된 메시지여서 다시 보내지 않습니다"
            );
            self.count_changed(row.row, remark);
        } else {
            self.report.known.add(known);
        }
        false
    }

    /// A message in doubt can have been sent only once it was due.
    fn note_if_reached(&mut self, key: RowKey, known: &Known) {
        if known.is_changeable()
            && known.was_requested
            && known.timing.not_before_ms <= self.now_ms
            && !self.calendar.is_over(known)
        {
            self.update().maybe_reached.push(key);
        }
    }

    fn was_sent_under_another_key(&self, row: &Checked) -> bool {
        self.members.range(row.key.siblings()).any(|(key, known)| {
            *key != row.key
                && known.was_requested
                && (known.content, known.timing.expires_at_ms)
                    == (Some(row.content), row.timing.expires_at_ms)
        })
    }

    pub(super) fn find_removed_rows(&mut self) {
        if self.update.is_none() || self.report.is_stopped_by_rows() {
            return;
        }
        let opted_out =
            BTreeSet::from_iter(self.additions.iter().filter(|row| row.is_opted_out).map(|row| row.key));
        for (key, known) in Vec::from_iter(self.missing()) {
            if self.may_be_invalid(*key, known) {
                self.update()
                    .held
                    .extend((known.may_still_go() && !known.is_held_for_its_row()).then_some(*key));
            } else if known.is_changeable() {
                self.update().removed.push(*key);
                self.note_if_reached(*key, known);
            } else if known.was_requested
                && !known.may_return
                && known.content.is_some()
                && !self.calendar.is_over(known)
            {
                let has_moved = known.facts.is_superseded || self.pairing.moved_from.contains(key);
                if has_moved && self.is_put_right(*key, known, &opted_out) {
                    self.update().superseded.extend((!known.facts.is_superseded).then_some(*key));
                } else if !known.facts.was_called {
                    self.update().to_call.push(*key);
                }
            }
        }
    }

    /// Whether another reminder to the same person goes before the appointment of an outdated one.
    fn is_put_right(&self, key: RowKey, outdated: &Known, opted_out: &BTreeSet<RowKey>) -> bool {
        self.in_file.range(key.siblings()).any(|(key, row)| {
            let goes = self.members.get(key).map_or(!self.is_too_late(row), |known| {
                known.may_return
                    || matches!(known.status, Some(Status::Pending | Status::Sending | Status::Sent))
            });
            goes && !opted_out.contains(key)
                && !self.pairing.to_hold.contains(&row.row)
                && Some(self.calendar.local(row.timing.not_before_ms))
                    < self.calendar.appointment_of(outdated)
                && !outdated.person.is_other_than(self.composer.person(&self.row(row.row)))
        })
    }

    pub(super) fn set_returning_rows_apart(&mut self) {
        let Some(update) = &mut self.update else { return };
        update.returning.extend(self.additions.extract_if(.., |row| self.members.contains_key(&row.key)));
    }

    /// Counts and lists the changes.
    pub(super) fn report_update(&mut self, operator: &Operator) -> Result<(), Refusal> {
        let Some(update) = &self.update else { return Ok(()) };
        let keys = |rows: &[Checked]| Vec::from_iter(rows.iter().map(|row| row.key));
        // In a new batch, every row would be listed.
        let added = Vec::from_iter(self.to_send().filter(|_| !self.members.is_empty()).map(|row| row.key));
        let to_call = BTreeSet::from_iter(update.to_call.iter().chain(&update.maybe_reached).copied());
        let groups = [
            (RowAction::Call, Vec::from_iter(to_call.iter().copied())),
            (RowAction::Hold, update.held.clone()),
            (RowAction::Remove, update.removed.clone()),
            (RowAction::Update, keys(&update.changed)),
            (RowAction::Return, keys(&update.returning)),
            (RowAction::Add, added),
        ];
        let all =
            groups.into_iter().flat_map(|(action, keys)| keys.into_iter().map(move |key| (action, key)));
        let (mut outbox, mut changes) = (OwnOutbox::open(operator)?, Vec::new());
        for (action, key) in all.take(UpdateReport::LISTED_MAX) {
            changes.push(self.describe(operator, &mut outbox, action, key)?);
        }
        changes.sort_by_key(|change| (change.action, change.row.number, change.from_ms));
        let waiting = self.members.values().filter(|known| known.is_changeable()).count();
        self.report.update = Some(UpdateReport {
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
        &self,
        operator: &Operator,
        outbox: &mut OwnOutbox,
        action: RowAction,
        key: RowKey,
    ) -> Result<RowChange, Refusal> {
        let (dedup_key, known, in_file) =
            (self.composer.dedup_key(key), self.members.get(&key), self.in_file.get(&key));
        let (row, recipient) = match in_file {
            Some(checked) => {
                (self.composer.sheet_row(&self.row(checked.row)), self.message(checked.row).recipient)
            }
            None => (
                SheetRow {
                    number: None,
                    ..sheet_rows::of_key(&*operator.read()?, &dedup_key)?.unwrap_or_default()
                },
                outbox
                    .run(|outbox| batches::with_key(outbox, &dedup_key))?
                    .map(|(message, _)| message.recipient)
                    .unwrap_or_default(),
            ),
        };
        let upcoming = |timing: Timing| Some(timing.not_before_ms).filter(|time_ms| *time_ms > self.now_ms);
        let changed = self
            .update
            .iter()
            .flat_map(|update| &update.changed)
            .find(|row| action == RowAction::Update && row.key == key);
        Ok(RowChange {
            action,
            row,
            recipient: words::masked(&recipient),
            status: known.and_then(|known| known.status),
            from_ms: known.filter(|known| known.is_changeable()).and_then(|known| upcoming(known.timing)),
            to_ms: changed
                .or(in_file)
                .filter(|_| action > RowAction::Remove)
                .and_then(|row| upcoming(row.timing)),
            has_new_text: known.zip(in_file).is_some_and(|(known, row)| known.content != Some(row.content)),
            is_held: action > RowAction::Remove && in_file.is_some_and(|row| self.is_held_afterwards(row)),
            dedup_key,
        })
    }

    /// Changes the earlier messages. Those that were claimed since the plan was made join the customers to call.
    pub(super) fn apply_update(&mut self, operator: &Operator, who: &str) -> Result<(), Refusal> {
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
