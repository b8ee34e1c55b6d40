//! Finds the new rows that a lost server may have sent, from a list that `source reassign` has given
//! up. Only that list's definition is left, so a row is judged by its time alone.

use super::{Checked, Plan};
use crate::base::clock::DAY_MS;
use crate::base::text::remark::{Remark, remark};
use crate::lists::stored::calendar::Calendar;
use crate::store::outbox::list_owner::GivenUp;

impl Plan<'_> {
    /// Whether a new row was due before the move of a list with this name or text.
    pub(crate) fn was_due_before_move(&self, row: &Checked) -> bool {
        !self.members.contains_key(&row.key)
            && self.predecessors.iter().any(|old| self.was_due(row, old))
    }

    fn was_due(&self, row: &Checked, GivenUp { list, at_ms }: &GivenUp) -> bool {
        let had_row_times = !list.written.at_columns.is_empty();
        if had_row_times && let Some(appointment) = row.appointment {
            // The old list may have had an earlier lead time.
            let old = Calendar {
                batch: list,
                ..self.calendar
            };
            return old.first_due_ms(appointment, row.timing) < *at_ms;
        }
        if had_row_times && self.composer.row_times.is_some() {
            return row.timing.not_before_ms < *at_ms;
        }

        // Any other row was due when its old list was, or at once. An update replaces that time, so
        // it counts only after one upload, which makes two revisions.
        let list_ms = list.not_before_ms.filter(|_| list.revision <= 2);
        let due_ms = row.timing.not_before_ms.min(list_ms.unwrap_or(0));

        // That must not hold every later row. Under another name, a text counts as repeated only for a
        // day, and a job prints its old rows in its first runs.
        let is_recent = self.now_ms < at_ms + DAY_MS;
        let may_be_old = if self.options.is_job {
            is_recent || self.members.is_empty()
        } else {
            is_recent || list.name == self.calendar.batch.name
        };
        due_ms < *at_ms && may_be_old
    }

    pub(crate) fn warning_of_move(&self) -> Option<Remark> {
        let held = self.to_send().filter(|row| self.was_due_before_move(row));
        let count = held.count();
        let old = &self.predecessors.last().filter(|_| count > 0)?.list;
        let (name, host) = (&old.name, &old.host);

        Some(remark!(
            "MAY_BE_SENT",
            "rows that are put on hold, because the server {host} may have sent them in its list {name}: {count}. Compare them with the \
             vendor's history, and then release or cancel them",
            "{host} 서버의 명단({name})으로 이미 발송되었을 수 있어 {count}개 행은 확인 대기로 등록됩니다. \
             업체의 발송 내역을 확인한 뒤 보내거나 취소해 주세요"
        ))
    }
}
