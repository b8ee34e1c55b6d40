//! An upload without `--update` changes no earlier message, so a row that speaks against its
//! waiting message is invalid. If the upload goes on without that row, the message is held.
//!
//! A row speaks against its message if it has another text or appointment, or if it is struck
//! through, refuses or says that it is cancelled. Any other hidden or excluded row changes nothing,
//! because the file may be one part of the list. A new row speaks against a message whose row is
//! missing, if it has the same booking under another number.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::DateTime;

use super::Plan;
use crate::base::text::remark::remark;
use crate::lists::RowRemark;
use crate::lists::key::RowKey;
use crate::lists::members::{Known, Person};
use crate::lists::unreadable::Subject;
use crate::model::lifecycle::Status;
use crate::model::remark_code;
use crate::spreadsheet::table::Row;
use crate::store::outbox::OWN;

#[derive(Default)]
pub(in crate::lists) struct Contradictions {
    /// The rows whose cells speak against any message. They are read last, when it is known which
    /// messages belong to other rows.
    pub(super) rows: BTreeSet<u32>,
    /// The waiting messages, if there are such rows.
    waiting: BTreeMap<Subject, Vec<RowKey>>,
    /// The messages that this upload puts on hold.
    pub(in crate::lists) to_hold: BTreeSet<RowKey>,
}

/// What identifies a row apart from its number.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Booking {
    person: Person,
    appointment: Option<DateTime>,
}

impl Booking {
    /// `None` for a bare name or a bare appointment, which another customer may have too.
    fn of(known: &Known) -> Option<Self> {
        let Known {
            person,
            appointment,
            ..
        } = *known;
        let is_distinct =
            person.key_cell.is_some() || person.name.is_some() && appointment.is_some();
        is_distinct.then_some(Self {
            person,
            appointment,
        })
    }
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
        let rows = mailing.rows().chain(mailing.sheet().hidden_rows());
        let rows = rows.filter(|row| self.speaks_against_message(row));
        let mut found = Contradictions {
            rows: rows.map(|row| row.number).collect(),
            ..Contradictions::default()
        };

        if !found.rows.is_empty() {
            for (key, known) in waiting() {
                let appointment = self.calendar.appointment_of(known);
                let subject = Subject::of_message(self.composer, *key, appointment);
                found.waiting.entry(subject).or_default().push(*key);
            }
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
        let mut keys = waiting.cloned().unwrap_or_default();
        keys.retain(|key| !self.in_file.contains_key(key));
        if keys.is_empty() {
            return false;
        }

        self.report.rows += 1;
        self.reject_contradiction(row, &keys);
        true
    }

    /// Rejects the new rows that give the booking of a waiting message another number. The old
    /// number may be a stranger's.
    pub(super) fn reject_changed_numbers(&mut self) {
        if self.update.is_some() || self.additions.is_empty() {
            return;
        }

        let waiting = self.bookings_without_rows();
        if waiting.is_empty() {
            return;
        }

        let mut additions = std::mem::take(&mut self.additions);
        additions.retain(|new| {
            let row = self.row(new.row);
            let booking = Booking {
                person: Person::of(&self.composer.sheet_row(&row)),
                appointment: new.appointment.map(|appointment| appointment.at),
            };
            let mut keys = waiting.get(&booking).cloned().unwrap_or_default();
            keys.retain(|key| key.recipient != new.key.recipient);
            if keys.is_empty() {
                return true;
            }

            self.in_file.remove(&new.key);
            self.reject_contradiction(&row, &keys);
            false
        });
        self.additions = additions;
    }

    /// The waiting messages whose rows the file does not have.
    fn bookings_without_rows(&self) -> BTreeMap<Booking, Vec<RowKey>> {
        let mut waiting = BTreeMap::<_, Vec<_>>::new();
        for (key, known) in self.missing().filter(|(_, known)| known.may_still_go()) {
            if let Some(booking) = Booking::of(known) {
                waiting.entry(booking).or_default().push(*key);
            }
        }

        // Without a name, a key cell that several numbers share, such as a month, identifies nobody.
        let mut seen = BTreeSet::new();
        let nameless = self.members.values().filter_map(Booking::of);
        for booking in nameless.filter(|booking| booking.person.name.is_none()) {
            if waiting.contains_key(&booking)
                && let Some(shared) = seen.replace(booking)
            {
                waiting.remove(&shared);
            }
        }
        waiting
    }

    /// Rejects a row, and plans to hold its waiting messages.
    pub(super) fn reject_contradiction(&mut self, row: &Row<'_>, keys: &[RowKey]) {
        let is_shared = self.calendar.batch.source != OWN;
        for key in keys {
            let known = &self.members[key];
            let needs_hold = if is_shared {
                known.status == Some(Status::Pending)
            } else {
                !known.is_held_for_its_row()
            };
            if needs_hold && self.contradictions.to_hold.insert(*key) {
                self.report.contradicted += 1;
            }
        }

        let remark = if is_shared {
            remark!(
                remark_code::CONTRADICTED_SHARED,
                "the row has changed or no longer applies, but its earlier message still waits. A list in a shared outbox cannot be updated, so cancel that message",
                "내용이 바뀌었거나 더는 보내지 않을 행인데, 전에 등록한 메시지가 아직 대기 중입니다. 여러 서버가 함께 보내는 명단은 고쳐 올릴 수 없으니 그 메시지를 취소해 주세요"
            )
        } else {
            remark!(
                remark_code::CONTRADICTED,
                "the row has changed or no longer applies, but its earlier message still waits. Upload the whole sheet as an update",
                "내용이 바뀌었거나 더는 보내지 않을 행인데, 전에 등록한 메시지가 아직 대기 중입니다. ‘바뀐 내용 반영’을 선택하고 명단 전체를 올려 주세요"
            )
        };
        let mut problems = vec![RowRemark::new(row.number, remark)];
        if self.composer.mailing.filter.excludes(row).is_none() {
            problems.extend(self.objections.problem(self.composer, row));
        }
        self.reject(row, problems);
    }
}
