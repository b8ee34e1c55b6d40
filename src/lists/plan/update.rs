//! `--update`: makes the messages of earlier uploads follow the file.
//!
//! This file plans the update from what is stored. `Plan::follow` decides about each message whose
//! row is in the file, and `Plan::find_removed_rows` about the others. A waiting message is changed
//! or removed. One that may have gone cannot be, so if it is out of date, somebody is asked to call
//! its customer, unless a reminder of the new time goes soon enough to *supersede* it.
//!
//! `preview/changes.rs` reports the plan, `apply/causes.rs` explains its removals, and
//! `apply/update.rs` writes it.
//!
//! No call is needed if the appointment is over, or if a sent reminder was only reworded. Its old
//! text is still kept from being resent, because it may turn out to be lost. If a due reminder moves
//! while it is in doubt, its customer needs a call even after it is SENT, because the vendor may
//! have the old text. A removed reminder returns only for a row with the same time and name.
//!
//! A job's reminder needs no call if its row disappears or moves later: the customer has usually just
//! done what it asked.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::Date;

use super::{Checked, Plan};
use crate::base::text::remark::remark;
use crate::lists::options::key::RowKey;
use crate::lists::options::schedule::Timing;
use crate::lists::row::remark::RowRemark;
use crate::lists::stored::members::Known;
use crate::model::lifecycle::Status;

/// The phone number, text, deadline and key of a message that may have gone.
type SentText = (RowKey, Option<u64>, Option<i64>, RowKey);

/// For each number and name, when its first reminder goes after this update. `None` stands for any
/// name.
type FirstReminders = BTreeMap<RowKey, BTreeMap<Option<u64>, i64>>;

/// The planned changes to a batch's earlier messages.
#[derive(Default)]
pub(crate) struct Update {
    /// The batch was not advertising until now, so every waiting text needs its marks.
    becomes_advertising: bool,
    /// The conditions are those of every earlier upload, so a row that fails them has changed.
    pub(crate) removes_excluded_rows: bool,
    /// Waiting messages that get a new text or time.
    pub(crate) changed: Vec<Checked>,
    /// Messages that an earlier update removed, and that are queued again.
    pub(crate) returning: Vec<Checked>,
    /// Waiting messages that are cancelled.
    pub(crate) removed: Vec<RowKey>,
    /// Waiting messages that are held, because their rows may be among the invalid ones.
    pub(crate) held: Vec<RowKey>,
    /// Messages that can no longer change, and that a reminder of the new time corrects.
    pub(crate) superseded: Vec<RowKey>,
    /// Messages that can no longer change and need no call, but whose old text must not be resent.
    pub(crate) reworded: Vec<RowKey>,
    /// Messages that were out of date, and are right again.
    pub(crate) restored: Vec<RowKey>,
    /// Messages that are out of date, and can no longer change.
    pub(crate) to_call: Vec<RowKey>,
    /// Messages whose customers are called because they may have another text than the stored one.
    pub(crate) maybe_reached: Vec<RowKey>,
    /// Messages whose customers were called, but not about the row that is now listed at their
    /// slot.
    pub(crate) to_call_again: Vec<RowKey>,
    /// A cache for `was_sent_under_another_key`, which only a plain list needs.
    sent_texts: Option<BTreeSet<SentText>>,
}

impl Update {
    pub(crate) fn new(becomes_advertising: bool, removes_excluded_rows: bool) -> Self {
        Self {
            becomes_advertising,
            removes_excluded_rows,
            ..Self::default()
        }
    }

    /// The messages that no longer go, if they were waiting, apart from those that are held.
    pub(crate) fn stopped(&self) -> impl Iterator<Item = &RowKey> {
        [&self.removed, &self.superseded, &self.to_call]
            .into_iter()
            .flatten()
    }
}

impl Plan<'_> {
    fn update(&mut self) -> &mut Update {
        self.update
            .as_mut()
            .expect("only an update follows its rows")
    }

    /// Decides about a row that the batch has. Returns true if it is to be queued again, which
    /// needs the checks of a new row.
    pub(crate) fn follow(&mut self, mut row: Checked, known: &Known) -> bool {
        // Without a time of its own or a given one, a message keeps the time that it has.
        if self.composer.row_times.is_none() && self.options.at.is_none() {
            row.timing = Timing {
                not_before_ms: known.timing.not_before_ms,
                expires_at_ms: self
                    .composer
                    .deadline_ms(self.written_for_ms(&row, known), None),
            };
        }

        let is_outdated = self.is_outdated(&row, known);
        let keeps_doubt =
            (known.may_return || known.waits_in_doubt()) && self.may_have_lost_reminder(&row);
        let is_too_late =
            !keeps_doubt && (self.is_too_late(&row) || row.timing.is_too_late(self.now_ms));
        let differs = is_outdated
            || self.update().becomes_advertising
            || known.is_held_for_its_row()
            || self.pairing.to_hold.contains(&row.row)
            || !self.has_times_of(known, &row);
        // A reminder in other words still tells the customer what they need to know.
        let is_misleading = is_outdated
            && (row.appointment.is_none()
                || row.has_moved
                || known
                    .person
                    .is_other_than(self.composer.person(&self.row(row.row))));
        let has_arrived = known.has_arrived();
        if has_arrived && is_outdated && !is_misleading {
            self.report.reminded.insert(row.row);
        }
        let call_is_needless = known.facts.is_to_call
            && (!is_outdated || row.appointment.is_some() && has_arrived)
            && !known.may_still_go()
            && !known.may_have_told_another_time;

        // First, what the customer may have been told.
        if is_misleading {
            self.note_if_reached(row.key, known);
        } else if known.appointment.is_some()
            && known.was_found_early()
            && !self.calendar.is_over(known)
        {
            if known.facts.is_superseded {
                self.update().restored.push(row.key);
            }
            if !known.facts.was_called {
                self.update().maybe_reached.push(row.key);
            }
        } else if self.pairing.replaced.contains(&row.key) {
            // Its call is about another row, and stays.
        } else if known.facts.is_superseded || call_is_needless {
            self.update().restored.push(row.key);
        }

        // Then, what becomes of the message.
        if known.may_return && is_too_late {
            self.count_too_late(&row);
        } else if known.may_return {
            return true;
        } else if known.is_changeable() && differs && is_too_late {
            self.count_too_late(&row);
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
            self.update().changed.push(row);
        } else if row.timing.has_expired(self.now_ms) && self.calendar.is_over(known) {
            self.count_known(&row, known); // too late for a correction
        } else if is_outdated && known.is_delivered && !is_misleading {
            let remark = remark!(
                "CHANGED",
                "the text has changed, but the customer was already reminded of this appointment",
                "내용이 바뀌었지만 이미 알림을 보낸 예약이어서 다시 보내지 않습니다"
            );
            self.report.leave_out_changed(row.row, remark);
        } else if is_outdated && has_arrived && !is_misleading {
            let remark = remark!(
                "CHANGED",
                "the text has changed, but a reminder of this appointment has gone. Once the list is saved, its old text is never resent. If it was not delivered, it needs attention",
                "내용이 바뀌었지만 이미 알림을 보낸 예약이어서 다시 보내지 않습니다. 명단을 저장하면 예전 내용도 재발송되지 않습니다. 도착하지 않았다면 ‘확인 필요’에 나옵니다"
            );
            self.report.leave_out_changed(row.row, remark);
            self.stop_old_text(row.key, known);
        } else if is_outdated && known.facts.was_called {
            let remark = remark!(
                "CHANGED",
                "the customer was already called about this row. Call again if it has changed since",
                "전화로 알린 고객입니다. 그 뒤에 또 바뀌었다면 다시 연락해 주세요"
            );
            self.report.leave_out_changed(row.row, remark);
            self.stop_old_text(row.key, known);
        } else if is_outdated && (known.was_requested || known.status == Some(Status::Expired)) {
            self.report.changed += 1;
            self.update().to_call.push(row.key);
        } else if is_outdated && known.status == Some(Status::Skipped) {
            let remark = remark!(
                "CHANGED",
                "the row has changed, but its message was skipped and will not be sent",
                "내용이 바뀌었지만 발송에서 제외된 메시지여서 보내지 않습니다"
            );
            self.report.leave_out_changed(row.row, remark);
        } else if is_outdated || known.was_removed() {
            let remark = remark!(
                "CHANGED",
                "this row's message was cancelled earlier and will not be sent",
                "전에 취소한 메시지여서 다시 보내지 않습니다"
            );
            self.report.leave_out_changed(row.row, remark);
        } else {
            self.count_known(&row, known);
        }
        false
    }

    /// A time on the day for which a message's text is meant. An unchanged "tomorrow" must not get
    /// another day because a job repeats its update.
    fn written_for_ms(&self, row: &Checked, known: &Known) -> i64 {
        let Timing {
            not_before_ms,
            expires_at_ms,
        } = known.timing;

        if known.content != Some(row.content) {
            not_before_ms.max(self.now_ms)
        } else if not_before_ms > 0 {
            not_before_ms
        } else {
            expires_at_ms.map_or(self.now_ms, |deadline_ms| self.now_ms.min(deadline_ms - 1))
        }
    }

    /// Plans to stop an outdated message that nothing else stops. A job repeats its update, so this
    /// counts as work only while it changes something.
    fn stop_old_text(&mut self, key: RowKey, known: &Known) {
        let is_in_inbox = known.changed_at_ms.is_some();
        let has_ended_unsent = matches!(
            known.status,
            Some(Status::Cancelled | Status::Expired | Status::Skipped)
        );
        if is_in_inbox && !has_ended_unsent && !known.is_delivered && !known.facts.is_cancelled {
            self.update().reworded.push(key);
            self.report.new_notes += 1;
        }
    }

    /// Asks for a call if a waiting message is in doubt, and so may have reached its customer. It
    /// can have been sent only once it was due.
    fn note_if_reached(&mut self, key: RowKey, known: &Known) {
        if known.is_changeable()
            && known.was_requested
            && known.timing.not_before_ms <= self.now_ms
            && !self.calendar.is_over(known)
        {
            self.update().maybe_reached.push(key);
        }
    }

    /// Whether the row's number may have got the same text, with the same deadline, from another
    /// row.
    fn was_sent_under_another_key(&mut self, row: &Checked) -> bool {
        let sent = self.members.iter().filter(|(_, known)| known.was_requested);
        let texts = sent.map(|(key, known)| {
            let deadline_ms = known.timing.expires_at_ms;
            (key.number(), known.content, deadline_ms, *key)
        });
        let texts = self
            .update()
            .sent_texts
            .get_or_insert_with(|| texts.collect());

        let deadline_ms = row.timing.expires_at_ms;
        let with_key = |key| (row.key.number(), Some(row.content), deadline_ms, key);
        let (first, last) = row.key.siblings().into_inner();
        texts
            .range(with_key(first)..=with_key(last))
            .any(|(.., key)| *key != row.key)
    }

    /// Decides about the earlier messages whose rows the file does not have.
    pub(crate) fn find_removed_rows(&mut self) {
        if self.update.is_none() || self.report.is_stopped_by_rows() {
            return;
        }

        let mut outdated = Vec::new();
        for (key, known) in Vec::from_iter(self.missing()) {
            if self.may_be_invalid(*key, known) {
                if known.may_still_go() && !known.is_held_for_its_row() {
                    self.update().held.push(*key);
                }
            } else if known.is_changeable() {
                self.update().removed.push(*key);
                self.note_if_reached(*key, known);
            } else if known.was_requested
                && !known.may_return
                && known.content.is_some()
                && !self.calendar.is_over(known)
            {
                outdated.push((*key, known));
            }
        }

        if self.options.is_job && self.composer.has_appointments() {
            let renumbered = self.renumbered(|known| known.was_requested);
            let needs_no_call = |(key, known): &mut (RowKey, &Known)| {
                !known.facts.is_to_call
                    && !renumbered.contains(key)
                    && !self.left_out.calls.contains_key(key)
                    && !self.may_be_earlier_or_renamed(*key, known)
            };
            for (key, known) in Vec::from_iter(outdated.extract_if(.., needs_no_call)) {
                self.stop_old_text(key, known);
            }
        }

        let mut update = std::mem::take(self.update());
        self.find_calls(&outdated, &mut update);
        self.update = Some(update);
    }

    /// Whether the number has a new or moved row from today on, which is before this message's appointment
    /// or has another name.
    fn may_be_earlier_or_renamed(&self, key: RowKey, known: &Known) -> bool {
        self.in_file.range(key.siblings()).any(|(key, row)| {
            let is_new = row.has_moved || self.members.get(key).is_none_or(|one| one.may_return);
            let at = row.appointment.map(|own| own.at);
            let is_renamed =
                || self.composer.identity(&self.row(row.row)).name != known.identity.name;
            is_new
                && (at < self.calendar.appointment_of(known) || is_renamed())
                && at.map(|at| at.date()) >= Some(self.calendar.day(self.now_ms))
        })
    }

    /// Decides which customers are called. `outdated` are the messages without a row that may have
    /// gone.
    fn find_calls(&self, outdated: &[(RowKey, &Known)], update: &mut Update) {
        let moved = BTreeSet::from_iter(self.pairing.moved_from.values());
        let first_reminders = LazyCell::new(|| self.first_reminders());
        let begins_later = LazyCell::new(|| self.begins_after_today());
        let is_before_the_file = |known: &Known| {
            self.calendar
                .appointment_of(known)
                .is_some_and(|at| at.date() == self.calendar.day(self.now_ms))
                && *begins_later
        };

        update.maybe_reached.retain(|key| {
            self.in_file.contains_key(key) || !is_before_the_file(&self.members[key])
        });

        for (key, known) in outdated {
            if !known.may_still_go() && is_before_the_file(known) {
                continue;
            }

            let is_put_right = (known.facts.is_superseded || moved.contains(key))
                && !known.may_have_told_another_time
                && !known.was_found_early()
                && self.is_reminded_in_time(*key, known, &first_reminders);
            if is_put_right {
                if !known.facts.is_superseded {
                    update.superseded.push(*key);
                }
            } else if !known.facts.was_called {
                update.to_call.push(*key);
            }
        }

        for (key, call) in &self.left_out.calls {
            let was_called = self.members[key].facts.was_called;
            if was_called && call.is_new {
                update.to_call_again.push(*key);
            }
            if !was_called || call.is_new {
                update.maybe_reached.push(*key);
            }
        }
    }

    /// Whether the file's first appointment is after today, counting the rows that are left out.
    /// Such an export of the coming days says nothing about today's appointments.
    fn begins_after_today(&self) -> bool {
        self.days().min() > Some(self.calendar.day(self.now_ms))
    }

    /// The days of the file's appointments, counting the rows that are left out.
    pub(crate) fn days(&self) -> impl Iterator<Item = Date> {
        let rows = self.composer.mailing.all_rows();
        rows.filter_map(|row| Some(self.composer.appointment_time(&row)?.date()))
    }

    fn first_reminders(&self) -> FirstReminders {
        let opted_out = self.additions.iter().filter(|row| row.is_opted_out);
        let opted_out = BTreeSet::from_iter(opted_out.map(|row| row.key));

        let mut all = FirstReminders::new();
        for (key, row) in &self.in_file {
            let goes = match self.members.get(key) {
                Some(known) => {
                    known.may_return
                        || matches!(
                            known.status,
                            Some(Status::Pending | Status::Sending | Status::Sent)
                        )
                }
                None => !self.is_too_late(row),
            };
            if goes
                && self.is_upcoming(row)
                && !opted_out.contains(key)
                && !self.pairing.to_hold.contains(&row.row)
            {
                let names = all.entry(key.number()).or_default();
                for name in [None, self.composer.person(&self.row(row.row)).name] {
                    let first_ms = names.entry(name).or_insert(i64::MAX);
                    *first_ms = row.timing.not_before_ms.min(*first_ms);
                }
            }
        }
        all
    }

    /// Whether another reminder to the same person goes before the appointment of an outdated one.
    fn is_reminded_in_time(&self, key: RowKey, outdated: &Known, all: &FirstReminders) -> bool {
        let first_ms = all
            .get(&key.number())
            .and_then(|names| names.get(&outdated.person.name));
        first_ms.is_some_and(|ms| {
            Some(self.calendar.local(*ms)) < self.calendar.appointment_of(outdated)
        })
    }

    /// Moves the additions that the batch already has to `Update::returning`.
    pub(crate) fn set_returning_rows_apart(&mut self) {
        let Some(update) = &mut self.update else {
            return;
        };
        update.returning.extend(
            self.additions
                .extract_if(.., |row| self.members.contains_key(&row.key)),
        );
    }
}
