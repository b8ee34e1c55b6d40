//! An upload without `--update` changes no earlier message, so a row that speaks against its
//! waiting message is invalid. If the upload goes on without that row, the message is held.
//!
//! A row speaks against its message if it has another text or appointment, or if it is struck
//! through, refuses or says that it is cancelled. Any other hidden or excluded row changes nothing,
//! because the file may be one part of the list. A row with another or an unreadable number speaks
//! against a message whose own row is missing, if it has the same booking (`bookings.rs`).

use std::collections::{BTreeMap, BTreeSet};

use super::Plan;
use super::bookings::{Booking, Bookings};
use super::unreadable::Subject;
use crate::base::text::remark::{Remark, remark};
use crate::lists::options::key::RowKey;
use crate::lists::row::remark::RowRemark;
use crate::lists::stored::members::Known;
use crate::model::remark_code;
use crate::spreadsheet::table::Row;

#[derive(Default)]
pub(crate) struct Contradictions {
    /// The rows whose cells speak against any message. They are read last, when it is known which
    /// messages belong to other rows.
    pub(super) rows: BTreeSet<u32>,
    /// The waiting messages, if there are such rows.
    waiting: BTreeMap<Subject, Vec<RowKey>>,
    /// Those of them that have the booking of such a row, under any number.
    bookings: Bookings,
    /// The invalid rows whose numbers cannot be read.
    without_number: Vec<u32>,
    /// The messages that this upload puts on hold.
    pub(crate) to_hold: BTreeSet<RowKey>,
}

impl Plan<'_> {
    pub(super) fn prepare_contradictions(&mut self) {
        let waiting = || {
            self.members
                .iter()
                .filter(|(_, known)| known.may_still_go())
        };
        if self.update.is_some() || waiting().next().is_none() {
            return;
        }

        let mailing = &self.composer.mailing;
        let rows = mailing.all_rows();
        let mut found = Contradictions::default();
        let mut booked = BTreeSet::new();
        for row in rows.filter(|row| self.speaks_against_message(row)) {
            found.rows.insert(row.number);
            booked.extend(Booking::of_row(self.composer, &row));
        }

        if !found.rows.is_empty() {
            for (key, known) in waiting() {
                let appointment = self.calendar.appointment_of(known);
                let subject = Subject::of_message(self.composer, *key, appointment);
                found.waiting.entry(subject).or_default().push(*key);
            }
            found.bookings =
                Bookings::of_messages(waiting(), self.members, |one| booked.contains(one));
        }
        self.contradictions = found;
    }

    /// Rejects a row whose cells speak against a message that still waits. Returns whether it did.
    pub(super) fn rejects_for_its_message(&mut self, row: &Row<'_>) -> bool {
        if !self.contradictions.rows.contains(&row.number) {
            return false;
        }

        let waiting = Subject::of_row(self.composer, row)
            .and_then(|subject| self.contradictions.waiting.get(&subject));
        let mut keys = waiting.cloned().unwrap_or_else(|| {
            // Its number may have been corrected too.
            let mut keys = self.contradictions.bookings.messages_of(self.composer, row);
            let own = self.composer.key_of(row).map(|key| key.recipient);
            keys.retain(|key| Some(key.recipient) != own);
            keys
        });
        keys.retain(|key| !self.in_file.contains_key(key));
        if keys.is_empty() {
            return false;
        }

        self.report.rows += 1;
        self.reject_contradiction(row, &keys);
        true
    }

    /// Notes an invalid row. If its number cannot be read, it may be a mistyped correction.
    pub(super) fn note_unreadable_number(&mut self, row: &Row<'_>) {
        if self.update.is_none() && !self.members.is_empty() && self.composer.key_of(row).is_none()
        {
            self.contradictions.without_number.push(row.number);
        }
    }

    /// Rejects the new rows that give the booking of a waiting message another number, and holds
    /// that message. The old number may be a stranger's.
    pub(super) fn reject_changed_numbers(&mut self) {
        let without_number = std::mem::take(&mut self.contradictions.without_number);
        if self.update.is_some() || self.additions.is_empty() && without_number.is_empty() {
            return;
        }

        let waiting = self.missing_bookings(Known::may_still_go);
        let renumbered = self.renumbered_rows(&waiting);
        for new in self
            .additions
            .extract_if(.., |new| renumbered.contains_key(&new.row))
        {
            self.in_file.remove(&new.key);
        }
        for (number, keys) in &renumbered {
            self.reject_and_hold(&self.row(*number), keys, other_number());
        }

        for number in without_number {
            self.plan_hold(&waiting.messages_of(self.composer, &self.row(number)));
        }
    }

    pub(super) fn reject_contradiction(&mut self, row: &Row<'_>, keys: &[RowKey]) {
        self.reject_and_hold(row, keys, other_row());
    }

    fn plan_hold(&mut self, keys: &[RowKey]) {
        for key in keys {
            let needs_hold = !self.members[key].is_held_for_its_row();
            if needs_hold && self.contradictions.to_hold.insert(*key) {
                self.report.contradicted += 1;
            }
        }
    }

    /// Rejects a row, and plans to hold its waiting messages.
    fn reject_and_hold(&mut self, row: &Row<'_>, keys: &[RowKey], remark: Remark) {
        self.plan_hold(keys);

        let mut problems = vec![RowRemark::new(row.number, remark)];
        if self.composer.mailing.filter.excludes(row).is_none() {
            problems.extend(self.objections.problem(self.composer, row));
        }
        self.reject(row, problems);
    }
}

fn other_row() -> Remark {
    remark!(
        remark_code::CONTRADICTED,
        "the row has changed or no longer applies, but its earlier message still waits. Upload the whole sheet as an update",
        "내용이 바뀌었거나 더는 보내지 않을 행인데, 전에 등록한 메시지가 아직 대기 중입니다. ‘바뀐 내용 반영’을 선택하고 명단 전체를 올려 주세요"
    )
}

fn other_number() -> Remark {
    remark!(
        remark_code::CONTRADICTED,
        "this booking has a waiting message to another number. For a second recipient, use another list name. For a corrected number, upload the whole sheet as an update",
        "같은 예약의 메시지가 다른 번호로 대기 중입니다. 받는 사람이 더 있다면 다른 이름으로 보내 주세요. 번호를 고친 것이라면 ‘바뀐 내용 반영’을 선택하고 명단 전체를 올려 주세요"
    )
}
