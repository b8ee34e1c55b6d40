//! A job's overdue reminders wait for the end of the quiet hours, because nobody has confirmed a
//! send at night.
//!
//! Only the stored message gets the later time. A row keeps its own, by which a restore tells
//! whether it may have been sent.

use super::{Checked, Plan};
use crate::base::text::format;
use crate::base::text::remark::{Remark, remark};
use crate::lists::options::schedule::Timing;
use crate::lists::stored::members::Known;

impl Plan<'_> {
    /// The end of the quiet hours, if this row's message waits for it. A message that would expire
    /// before then goes at once.
    pub(crate) fn postponed_ms(&self, row: &Checked) -> Option<i64> {
        let morning_ms = self.quiet_until_ms?;

        // After a restore, a later time would make a message that may have been sent look as if it
        // had never been due.
        if self.is_held_afterwards(row) {
            return None;
        }

        let is_overdue = row.appointment.is_some() && row.timing.not_before_ms <= self.now_ms;
        (is_overdue && !row.timing.has_expired(morning_ms)).then_some(morning_ms)
    }

    /// When this row's message goes.
    pub(crate) fn due_ms(&self, row: &Checked) -> i64 {
        self.postponed_ms(row)
            .unwrap_or(row.timing.not_before_ms.max(self.now_ms))
    }

    /// Whether the stored message has the times that its row asks for.
    pub(crate) fn has_times_of(&self, known: &Known, row: &Checked) -> bool {
        let postponed = Timing {
            not_before_ms: self.due_ms(row),
            ..row.timing
        };
        row.timing.is_like(known.timing, self.now_ms)
            || postponed.is_like(known.timing, self.now_ms)
    }

    pub(crate) fn postponed_rows(&self) -> Option<Remark> {
        let time = format::date_and_time(self.quiet_until_ms?, &self.settings.agent.timezone);
        let rows = self
            .new_texts()
            .filter(|row| self.postponed_ms(row).is_some());

        let remark = remark!(
            "QUIET_HOURS",
            "overdue reminders wait until the quiet hours end at {time}",
            "발송 시각이 지난 알림은 야간 발송 제한이 끝나는 {time}에 보냅니다"
        );
        self.about_rows(&Vec::from_iter(rows.map(|row| row.row)), &remark)
    }
}
