//! The rows that get no message although their customers may expect one. The preview names them,
//! and the batch keeps them.
//!
//! A listed row needs no call if it is cancelled, or if a reminder with its name or text was sent
//! for its slot. If the reminded name is no longer known, the row is only listed.
//!
//! A stored row stays until an upload corrects or drops it, or `[retention] bodies` has passed. A
//! row without a valid number could be anybody's, so every `erase` removes the names of all such
//! rows.

use std::collections::{BTreeMap, BTreeSet};

use super::Plan;
use super::appointments::Bar;
use crate::base::text::remark::{Remark, remark};
use crate::ingest::render;
use crate::lists::options::key::RowKey;
use crate::lists::row::person::Person;
use crate::lists::row::remark::RowRemark;
use crate::lists::stored::members::Known;
use crate::model::lifecycle::Status;
use crate::model::mark::MarkKind;
use crate::model::message::Message;
use crate::model::reason::{self, ReasonCode};
use crate::operations::{Operator, Refusal};
use crate::spreadsheet::table::Row;
use crate::store::inbox::lists::left_out::{self, LeftOutRow};
use crate::store::inbox::lists::sheet_rows::number_of;
use crate::store::outbox::batches::Definition;

/// Maximum number of left-out rows that one upload stores.
const KEPT_MAX: usize = 2_000;

/// The rows that earlier uploads left out (`stored`) and that this one does (`in_file`), by key.
#[derive(Default)]
pub(crate) struct LeftOut {
    stored: BTreeMap<String, LeftOutRow>,
    pub(crate) in_file: BTreeMap<String, LeftOutRow>,
    /// The reminders whose slots have a listed row.
    pub(crate) calls: BTreeMap<RowKey, Call>,
}

/// A call about a listed row, whose slot was reminded under another name.
pub(crate) struct Call {
    pub(crate) row: u32,
    /// No earlier upload has listed the row, so no earlier call was about it.
    pub(crate) is_new: bool,
}

impl LeftOut {
    pub(crate) fn read(operator: &Operator, batch: &Definition) -> Result<Self, Refusal> {
        let stored = left_out::with_prefix(&*operator.read()?, &format!("{}:", batch.key()))?;
        Ok(Self {
            stored: stored
                .into_iter()
                .map(|one| (one.key.clone(), one))
                .collect(),
            ..Self::default()
        })
    }

    /// Whether an earlier upload has left out a row with this code.
    pub(crate) fn has_stored(&self, code: &str) -> bool {
        self.stored.values().any(|one| one.remark.code == code)
    }
}

impl Plan<'_> {
    /// Lists a row instead of reminding it. If it replaces a reminded name, also keeps its text, so
    /// that a person can send it by hand, and asks for a call.
    pub(crate) fn list(&mut self, row: &Row<'_>, bar: Bar, message: &Message) {
        let remark = why_listed(bar);
        self.report.leave_out_changed(row.number, remark.clone());

        let Bar::Replaces(key) = bar else {
            self.keep_left_out(row, remark, None);
            return;
        };

        let text = render::final_texts(self.settings, message)
            .into_iter()
            .next()
            .map(|first| first.text);
        let is_new = self.keep_left_out(row, remark, text);

        let member = self.members.get(&key);
        if member.is_some_and(|known| known.content.is_some()) {
            let call = self.left_out.calls.entry(key).or_insert(Call {
                row: row.number,
                is_new,
            });
            call.is_new |= is_new;
        }
    }

    pub(crate) fn note_invalid(&mut self, row: &Row<'_>, problem: &RowRemark) {
        let mut remark = problem.remark.clone();
        if let Some(column) = &problem.column {
            remark.text = format!("column {column}: {}", remark.text);
            remark.korean = format!("{column} 열: {}", remark.korean);
        }
        self.keep_left_out(row, remark, None);
    }

    /// Notes a left-out row for storing, and returns whether the batch has yet to store it. Skips a
    /// past appointment, and a customer who may have been erased: an upload must not undo that.
    pub(crate) fn keep_left_out(
        &mut self,
        cells: &Row<'_>,
        remark: Remark,
        text: Option<String>,
    ) -> bool {
        let number = self.composer.key_of(cells).map(RowKey::number);
        if self.left_out.in_file.len() == KEPT_MAX
            || number.is_some_and(|number| self.may_be_erased(number))
        {
            return false;
        }

        let row = self.composer.booking(cells);
        if row
            .appointment()
            .is_some_and(|at| at.date() < self.calendar.day(self.now_ms))
        {
            return false;
        }

        // A row's number changes with the rows above it, so it counts only if nothing else tells
        // whose row this is.
        let position = if number.is_none() && row.name.is_none() {
            row.number
        } else {
            None
        };
        let who = serde_json::json!([
            self.composer.identity(cells).name,
            row.appointment,
            position
        ]);
        let number = number.map(|number| number.to_string()).unwrap_or_default();
        let key = format!(
            "{}:{number}!{:016x}",
            self.composer.blank.dedup_key,
            self.composer.digest(&who.to_string())
        );

        let is_new = self
            .left_out
            .stored
            .get(&key)
            .is_none_or(|stored| stored.remark.code != remark.code);
        let name_digest = self
            .pairing
            .identities
            .get(&cells.number)
            .and_then(|identity| identity.name);
        self.left_out.in_file.insert(
            key.clone(),
            LeftOutRow {
                key,
                row,
                remark,
                text,
                name_digest,
            },
        );
        is_new
    }

    fn may_be_erased(&self, number: RowKey) -> bool {
        let is_wiped_early =
            |known: &Known| known.content.is_none() && !self.calendar.is_over(known);
        self.pairing.erased_numbers.contains(&number)
            || self
                .members
                .range(number.siblings())
                .next()
                .is_some_and(|(_, known)| is_wiped_early(known))
    }

    /// The keys of the stored rows that are no longer left out. Without an update, the file may be
    /// only a part of the list, so a row counts only if this upload adds it.
    pub(crate) fn ended_left_out(&self) -> Vec<String> {
        let LeftOut {
            stored, in_file, ..
        } = &self.left_out;
        let mut ended = Vec::from_iter(
            stored
                .values()
                .filter(|one| !in_file.contains_key(&one.key)),
        );

        if self.update.is_none() && !ended.is_empty() {
            let added = || self.additions.iter();
            let names = BTreeSet::from_iter(
                added().map(|row| self.composer.person(&self.row(row.row)).name),
            );
            let rows = BTreeSet::from_iter(added().map(|row| Some(row.row)));
            let numbers = BTreeSet::from_iter(added().map(|row| Some(row.key.number())));
            ended.retain(|one| match Person::of(&one.row).name {
                name @ Some(_) => names.contains(&name),
                None => {
                    rows.contains(&one.row.number)
                        || numbers.contains(&RowKey::parse(number_of(&one.key)))
                }
            });
        }

        ended.into_iter().map(|one| one.key.clone()).collect()
    }

    /// Counts what the batch has to store although it changes no message.
    pub(crate) fn count_notes(&mut self) {
        let LeftOut {
            stored, in_file, ..
        } = &self.left_out;
        let is_stored = |one: &&LeftOutRow| {
            stored.get(&one.key).is_some_and(|known| {
                (&known.remark.code, &known.text) == (&one.remark.code, &one.text)
            })
        };
        let rows = in_file.len() - in_file.values().filter(is_stored).count()
            + self.ended_left_out().len();

        // Waiting reminders whose rows have another name or key cell.
        let mut reassigned = 0;
        if self.update.is_some() {
            for row in self.in_file.values() {
                if let Some(known) = self.members.get(&row.key)
                    && known.is_changeable()
                    && let Some(identity) = self.pairing.identities.get(&row.row)
                    && known.identity != *identity
                {
                    reassigned += 1;
                }
            }
        }

        let marks = &self.pairing.new_marks;
        let doubts = marks
            .iter()
            .filter(|(_, mark)| mark.kind == MarkKind::InDoubt)
            .count();
        self.report.new_doubts = doubts as u32;
        self.report.new_notes += (rows + reassigned + marks.len() - doubts) as u32;
    }
}

fn why_listed(bar: Bar) -> Remark {
    match bar {
        Bar::Reminded => remark!(
            "ALREADY_REMINDED",
            "this number may already have been reminded of this time. If it is a new booking, contact the customer yourself",
            "이 번호로 같은 예약 시각의 알림을 이미 보냈을 수 있습니다. 새 예약이면 고객에게 따로 알려 주세요"
        ),
        Bar::Replaces(_) => remark!(
            "ALREADY_REMINDED",
            "this number may have been reminded of this time under another name. If this is another person, call them or send the reminder yourself",
            "이 번호로 같은 예약 시각의 알림을 다른 이름으로 보냈을 수 있습니다. 다른 사람이면 전화하거나 직접 보내 주세요"
        ),
        Bar::Cancelled => remark!(
            "CHANGED",
            "a staff member cancelled the reminder with this key, so it stays cancelled",
            "같은 구분 값의 알림을 담당자가 취소해 보내지 않습니다"
        ),
        Bar::Erased => remark!(
            "CHANGED",
            "an earlier reminder to this number was erased. It may have been this row's, so the row is not sent",
            "이 번호의 이전 알림이 삭제되었습니다. 이 예약의 알림일 수 있어 보내지 않습니다"
        ),
    }
}

/// Why a reminder did not reach its customer. `None` if it has arrived, may have, or still can.
pub(crate) fn why_unreminded(known: &Known) -> Option<Remark> {
    match known.status? {
        Status::Cancelled => Some(remark!(
            "CANCELLED",
            "its reminder was cancelled and will not be sent. If the appointment still stands, contact the customer yourself",
            "취소한 알림이어서 다시 보내지 않습니다. 예약이 유효하면 고객에게 따로 알려 주세요"
        )),
        Status::Skipped => Some(match reason::code(known.reason.as_deref()) {
            Some(ReasonCode::Consent) => blocked(),
            Some(ReasonCode::Environment) => remark!(
                "BLOCKED",
                "this test system sends only to approved numbers",
                "테스트 환경에서는 허용된 번호로만 발송합니다"
            ),
            _ => remark!(
                "BLOCKED",
                "its reminder was skipped",
                "발송에서 제외된 알림입니다"
            ),
        }),
        Status::Failed => Some(remark!(
            "NOT_ARRIVED",
            "the vendor rejected its reminder",
            "업체가 알림을 거절했습니다"
        )),
        Status::Expired => Some(remark!(
            "NOT_ARRIVED",
            "its reminder expired before it was sent",
            "기한이 지나 알림을 보내지 못했습니다"
        )),
        _ if known.is_undelivered => Some(remark!(
            "NOT_ARRIVED",
            "its reminder was not delivered",
            "알림이 도착하지 않았습니다"
        )),
        _ => None,
    }
}

pub(crate) fn blocked() -> Remark {
    remark!(
        "BLOCKED",
        "the number is on the opt-out list",
        "수신 거부 목록에 있는 번호입니다"
    )
}
