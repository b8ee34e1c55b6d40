//! Decides about one row of the file: it is skipped, invalid, known or new.

use super::appointments::Place;
use super::doubts::Doubt;
use super::reading::{Skip, not_a_customer};
use super::{Checked, Plan};
use crate::base::text::remark::{Remark, Remedy, remark};
use crate::lists::options::schedule::Timing;
use crate::lists::row::remark::RowRemark;
use crate::lists::stored::members::Known;
use crate::model::message::Message;
use crate::model::{mark, remark_code};
use crate::spreadsheet::table::Row;

impl Plan<'_> {
    /// Counts the row as skipped if it is no customer to send to. Returns whether it did.
    fn skips(&mut self, row: &Row<'_>) -> bool {
        match self.skip_of(row) {
            Some(Skip::Struck) => {
                self.doubts.note(Doubt::Struck, row.number);
                let remark = remark!(
                    "STRUCK",
                    "the row is struck through",
                    "취소선이 있는 행입니다"
                );
                self.skip(row, remark);
            }
            Some(Skip::FreeSlot) => {
                let remark = remark!(
                    remark_code::FREE_SLOT,
                    "the row has neither a name nor a number",
                    "이름과 번호가 없는 빈 시간입니다"
                );
                self.report.skip(row.number, remark);
            }
            Some(Skip::Continued) => {
                let remark = remark!(
                    "CONTINUED",
                    "the name and number are merged with the row above, so both are one appointment",
                    "이름과 번호가 윗행과 병합되어 한 예약으로 봅니다"
                );
                self.skip(row, remark);
            }
            Some(Skip::Refused(remark)) => {
                self.keep_left_out(row, remark.clone(), None);
                self.skip(row, remark);
            }
            Some(Skip::Footer) => self.report.skip(row.number, not_a_customer()),
            Some(Skip::Excluded {
                column,
                keeps_message,
            }) => {
                let heading = self.composer.mailing.name_of(column);
                let remark = why_excluded(&heading, row.text_in(column).unwrap_or_default());

                if keeps_message {
                    self.keep(row, remark)
                } else {
                    self.skip(row, remark)
                }
            }
            None => return false,
        }
        true
    }

    /// Counts and lists a skipped row. Upcoming appointments have their own limit, so that a
    /// sheet's past rows cannot crowd them out of the report.
    fn skip(&mut self, row: &Row<'_>, remark: Remark) {
        let is_upcoming = self
            .composer
            .appointment(row)
            .is_some_and(|(_, own)| self.calendar.is_ahead(mark::time(own.at)));

        if is_upcoming {
            *self.report.skipped.entry(remark.code.clone()).or_default() += 1;
            self.report.leave_out_upcoming(row.number, remark);
        } else {
            self.report.skip(row.number, remark);
        }
    }

    pub(super) fn read_hidden(&mut self, row: &Row<'_>) {
        let remark = remark!(remark_code::HIDDEN, "the row is hidden", "숨겨진 행입니다");
        if self.counts_as_deleted(row) {
            self.skip(row, remark);
        } else if !self.rejects_for_its_message(row) {
            self.keep(row, remark);
        }
    }

    /// Skips a hidden or excluded row, and leaves its earlier message as it is.
    fn keep(&mut self, row: &Row<'_>, remark: Remark) {
        self.skip(row, remark);

        let key = if self.composer.has_appointments() {
            self.pairing.key_of(row.number)
        } else {
            self.composer.key_of(row)
        };
        let Some((key, known)) = key.and_then(|key| Some((key, self.members.get(&key)?))) else {
            return;
        };

        if self.update.is_some() && self.objections.of_number(key).is_some() {
            return;
        }

        self.kept.insert(key, row.number);
        if known.may_still_go() && !self.in_file.contains_key(&key) {
            self.doubts.note(Doubt::StaysQueued, row.number);
        }
    }

    /// Counts a row, or returns it with its rendered message if it is to be queued.
    pub(super) fn read(&mut self, row: &Row<'_>) -> Option<(Checked, Message)> {
        if self.rejects_for_its_message(row) || self.skips(row) {
            return None;
        }

        let result = match self.read_ahead.remove(&row.number) {
            Some(checked) => Ok(*checked),
            None => self.check(row),
        };
        if result.is_err() && self.composer.mailing.is_annotation(row) {
            self.report.skip(row.number, not_a_customer());
            return None;
        }

        self.report.rows += 1;
        let (mut checked, outgoing) = result.map_err(|problems| self.reject(row, problems)).ok()?;
        self.add_to_digest(row, &checked, &outgoing);

        if self.is_refused_in_another_row(row, &checked) {
            return None;
        }

        // An appointment gets its key from the pairing.
        match self.pairing.places.get(&row.number).copied() {
            Some(Place::Own(key)) => checked.key = key,
            Some(Place::Moved(key)) => {
                checked.key = key;
                checked.has_moved = true;
            }
            Some(Place::Repeats(first)) => {
                self.count_repeat(first, row.number);
                return None;
            }
            Some(Place::Listed(bar)) => {
                self.list(row, bar, &outgoing);
                return None;
            }
            Some(Place::Collides(first)) => {
                self.reject_collision(first, row);
                return None;
            }
            None => {}
        }

        // Only the first row with a key counts.
        let first = *self.in_file.entry(checked.key).or_insert(checked);
        if first.row != checked.row {
            if (first.content, first.timing) == (checked.content, checked.timing) {
                self.count_repeat(first.row, row.number);
            } else {
                self.reject_collision(first.row, row);
            }
            return None;
        }

        match self.members.get(&checked.key) {
            // A row that a lost upload may have reminded gets a message all the same, to keep that
            // doubt.
            None if self.is_too_late(&checked) && !self.may_have_lost_reminder(&checked) => {
                self.count_too_late(&checked)
            }
            None => return Some((checked, outgoing)),
            Some(known) if self.update.is_some() => {
                if self.follow(checked, known) {
                    return Some((checked, outgoing));
                }
            }
            Some(known) if known.may_return => {
                let remark = remark!(
                    "ROW_REMOVED",
                    "an earlier update cancelled this row. To send it, upload the file as an update",
                    "전에 명단에서 빼서 취소한 행입니다. 다시 보내려면 ‘바뀐 내용 반영’을 선택해 주세요"
                );
                self.report.leave_out_changed(row.number, remark);
            }
            Some(known) if self.contradicts(&checked, known) => {
                self.reject_contradiction(row, &[checked.key])
            }
            Some(known) if !self.is_outdated(&checked, known) => self.count_known(&checked, known),
            Some(known) => {
                if known.has_arrived() && checked.appointment.is_some() && !checked.has_moved {
                    self.report.reminded.insert(row.number);
                }
                // Otherwise a preview with another text, made before that message, would confirm.
                self.digest
                    .update(format!("changed {}", row.number).as_bytes());
                let remark = remark!(
                    "CHANGED",
                    "the row differs from the earlier upload, whose message no longer waits. Nothing is sent again",
                    "전에 올린 내용과 다르지만, 먼저 등록한 메시지가 이미 발송되었거나 끝나 다시 보내지 않습니다"
                );
                self.report.leave_out_changed(row.number, remark);
            }
        }
        None
    }

    /// Whether the row's message waits with another text or time, or without the marks of
    /// advertising that this upload asks for.
    fn contradicts(&self, row: &Checked, known: &Known) -> bool {
        let lacks_marks = self.options.advertising && !self.calendar.batch.is_advertising;
        known.may_still_go() && (lacks_marks || self.is_outdated(row, known))
    }

    /// Leaves out a row whose number refuses in another row. Returns whether it did. An update
    /// then removes its message, as for a deleted row.
    fn is_refused_in_another_row(&mut self, row: &Row<'_>, checked: &Checked) -> bool {
        let Some(remark) = self.objections.of_number(checked.key) else {
            return false;
        };

        match self.members.get(&checked.key) {
            Some(known) if !known.may_still_go() && !known.may_return => return false,
            Some(known) if known.may_still_go() && self.update.is_none() => {
                self.reject_contradiction(row, &[checked.key]);
            }
            _ => {
                self.report.rows -= 1;
                self.digest
                    .update(format!("without {}", row.number).as_bytes());
                self.keep_left_out(row, remark.clone(), None);
                self.report.skip(row.number, remark);
            }
        }
        true
    }

    /// Makes the confirmation code depend on a valid row.
    fn add_to_digest(&mut self, row: &Row<'_>, checked: &Checked, outgoing: &Message) {
        if self.composer.row_times.is_some() {
            let Timing {
                not_before_ms,
                expires_at_ms,
            } = checked.timing;
            let times = format!(
                "{not_before_ms} {expires_at_ms:?} {}",
                self.is_too_late(checked)
            );
            self.digest.update(times.as_bytes());
        }

        let key_cell = &self.composer.key_cells(row).join("\0");
        for part in [
            &outgoing.recipient,
            key_cell,
            &outgoing.payload,
            outgoing.class.as_str(),
            outgoing.destination.as_str(),
        ] {
            self.digest.update(part.as_bytes());
            self.digest.update(&[0]);
        }
    }

    pub(super) fn reject(&mut self, row: &Row<'_>, problems: Vec<RowRemark>) {
        self.digest
            .update(format!("invalid {}", row.number).as_bytes());
        self.unreadable.add(self.composer, row, &problems[0]);
        self.note_unreadable_number(row);
        self.note_invalid(row, &problems[0]);
        self.report.needs_class |= !self.composer.is_advertising
            && problems[0].remark.code == remark_code::REFUSES
            && self.objections.refuses_only_advertising(row.number);
        self.report.reject(problems);
    }

    fn count_repeat(&mut self, row: u32, repeat: u32) {
        self.report.repeated += 1;
        let remark = remark!(
            remark_code::REPEATED,
            "the row repeats row {row}",
            "{row}행과 같아 한 번만 보냅니다"
        );
        self.report.leave_out(repeat, remark);
    }

    fn reject_collision(&mut self, row: u32, repeat: &Row<'_>) {
        let remark = match self.composer.key_columns.first() {
            _ if self.composer.has_appointments() => remark!(
                "COLLISION",
                "row {row} has the same customer and time, and a different text. Remove one",
                "{row}행과 고객, 예약 시각은 같고 내용이 다릅니다. 한 행을 지워 주세요"
            ),
            None => remark!(
                "COLLISION",
                "row {row} has the same number and a different text or time. Remove one, or choose a key column that tells them apart",
                "{row}행과 번호는 같고 내용이나 시각이 다릅니다. 한 행을 지우거나 구분 열을 지정해 주세요"
            ).offering(Remedy::KeyColumn),
            Some(_) => remark!(
                "COLLISION",
                "row {row} has the same number and key, and a different text or time. Remove one, or correct its key",
                "{row}행과 번호, 구분 값은 같고 내용이나 시각이 다릅니다. 한 행을 지우거나 구분 값을 고쳐 주세요"
            ),
        };
        self.reject(repeat, vec![RowRemark::new(repeat.number, remark)]);
    }
}

/// Names the value that excludes a row, as in "Status is Postponed".
fn why_excluded(heading: &str, value: &str) -> Remark {
    let heading = format!("{:.40}", heading.replace(['\r', '\n'], " "));

    if value.is_empty() {
        remark!(
            remark_code::EXCLUDED,
            "{heading} is empty",
            "{heading} 칸이 비어 있습니다"
        )
    } else if value.contains(char::is_numeric) {
        // It is not shown, because it may be a phone number.
        remark!(
            remark_code::EXCLUDED,
            "{heading} has a value that this list does not send",
            "{heading} 값이 보내지 않기로 한 값입니다"
        )
    } else {
        let value = format!("{:.40}", value.escape_debug().to_string());
        remark!(
            remark_code::EXCLUDED,
            "{heading} is {value}",
            "{heading} 값이 ‘{value}’입니다"
        )
    }
}
