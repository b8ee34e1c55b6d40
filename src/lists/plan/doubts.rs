//! Rows that need a second look before the list is confirmed, collected into one warning for each
//! kind. A `Doubt` only warns. It has nothing to do with a message that is *in doubt*, which may
//! have been sent.

use std::collections::BTreeMap;

use super::{Checked, Plan};
use crate::base::text::remark::{Remark, remark};
use crate::base::text::time;
use crate::lists::options::schedule;
use crate::model::message::Class;
use crate::model::remark_code;
use crate::spreadsheet::table::{Flaw, Row};

/// Maximum number of rows that one warning names.
const ROWS_NAMED: usize = 10;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Doubt {
    /// Left out, because a cell that the message needs is struck through.
    Struck,
    /// Sent, although it begins like a footer.
    Footer,
    /// Hidden or excluded by a condition, while its earlier message still waits.
    StaysQueued,
    /// Sent, although its number was reminded of its time under another name.
    Takeover,
    /// Sent, because only its key cell distinguishes it from a cancelled row.
    OtherKey,
    /// Held, because a person may have stopped its customer's reminder.
    HeldAgain,
    /// Sent, although a cell is struck through, in part or outside the used columns.
    StruckElsewhere,
    /// Sent, although it has fewer cells than there are headings.
    Short,
    Landline,
    /// Sent at once, because its send time has passed.
    TimePassed,
    Night,
    /// The text quotes a time in another zone.
    OtherZone,
}

/// The rows of each kind.
#[derive(Default)]
pub(crate) struct Doubts(BTreeMap<Doubt, Vec<u32>>);

impl Doubts {
    pub(crate) fn note(&mut self, doubt: Doubt, row: u32) {
        self.0.entry(doubt).or_default().push(row);
    }

    pub(crate) fn warnings(&self) -> impl Iterator<Item = Remark> {
        self.0.iter().map(|(doubt, rows)| {
            let (code, english, korean) = doubt.words();
            naming_rows(rows, code, english, korean)
        })
    }
}

/// A remark that ends with the first of these row numbers.
fn naming_rows(rows: &[u32], code: &str, english: &str, korean: &str) -> Remark {
    let first = Vec::from_iter(rows.iter().take(ROWS_NAMED).map(u32::to_string));
    let list = first.join(", ");

    match (rows.len(), rows.len() - first.len()) {
        (1, _) => remark!(code, "{english}: row {list}", "{korean}: {list}행"),
        (_, 0) => remark!(code, "{english}: rows {list}", "{korean}: {list}행"),
        (_, more) => remark!(
            code,
            "{english}: rows {list} and {more} more",
            "{korean}: {list}행 외 {more}개"
        ),
    }
}

impl Plan<'_> {
    /// Adds the rows and their customers' names to a remark. `None` without rows.
    pub(crate) fn about_rows(&self, rows: &[u32], remark: &Remark) -> Option<Remark> {
        if rows.is_empty() {
            return None;
        }

        let first = rows.iter().take(ROWS_NAMED);
        let names = first.filter_map(|row| self.composer.sheet_row(&self.row(*row)).name);
        let names = Vec::from_iter(names).join(", ");

        let mut named = naming_rows(rows, &remark.code, &remark.text, &remark.korean);
        if !names.is_empty() {
            named.text += &format!(" ({names})");
            named.korean += &format!(" ({names})");
        }
        Some(named)
    }

    /// Notes what is odd about a row whose message will be queued or changed.
    pub(crate) fn doubt(&mut self, checked: &Checked) {
        let mailing = &self.composer.mailing;
        let zone = &self.settings.agent.timezone;
        let row = self.row(checked.row);

        let time_ms = checked.timing.not_before_ms;
        let is_overdue =
            self.composer.row_times.is_some() && schedule::has_passed(time_ms, self.now_ms);
        let is_requested =
            || !is_overdue && self.options.at.as_deref().is_some_and(time::names_its_hour);
        let is_held = self.is_held_afterwards(checked);
        let is_takeover = !is_held && self.pairing.exchanged.contains(&checked.row);
        let has_other_key = self.pairing.spared.contains(&checked.row);
        let is_held_again = self.pairing.to_hold.contains(&checked.row);
        let quotes_other_zone = self.composer.shows_time()
            && self
                .composer
                .row_times
                .as_ref()
                .is_some_and(|times| times.has_other_zone(&row));
        let is_landline = mailing
            .number(&row, self.settings.agent.region)
            .is_ok_and(|number| number.is_landline());
        let goes_at_once = is_overdue && !is_held && self.postponed_ms(checked).is_none();
        let goes_at_night = checked.class != Class::Advertising
            && schedule::is_at_night(self.due_ms(checked), zone)
            && !is_requested();

        for (doubt, applies) in [
            (Doubt::Takeover, is_takeover),
            (Doubt::OtherKey, has_other_key),
            (Doubt::HeldAgain, is_held_again),
            (Doubt::OtherZone, quotes_other_zone),
            (Doubt::Short, mailing.is_short(&row)),
            (Doubt::Landline, is_landline),
            (Doubt::TimePassed, goes_at_once),
            (Doubt::Night, goes_at_night),
        ] {
            if applies {
                self.doubts.note(doubt, row.number);
            }
        }
    }

    /// Notes the signs that a row is not meant to be sent: a strikethrough or the start of a
    /// footer. Applies to every row whose message will go, even an earlier one.
    pub(crate) fn doubt_marks(&mut self, row: &Row<'_>) {
        let mailing = &self.composer.mailing;
        let has_struck_cell = row
            .cells
            .iter()
            .any(|cell| cell.is_struck || cell.flaw == Some(Flaw::PartlyStruck));

        if has_struck_cell {
            self.doubts.note(Doubt::StruckElsewhere, row.number);
        }
        if mailing.begins_like_footer(row) {
            self.doubts.note(Doubt::Footer, row.number);
        }
    }
}

impl Doubt {
    /// The warning's code, English text and Korean text.
    #[rustfmt::skip]
    fn words(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::Struck => (remark_code::STRUCK_ROWS, "rows that are struck through are left out", "취소선이 있는 행은 보내지 않습니다"),
            Self::Footer => ("FOOTER_ROWS", "these rows will be sent, although they look like a footer. Delete any that is not a customer",
                             "안내문이나 합계처럼 보이지만 발송합니다. 고객이 아닌 행은 지워 주세요"),
            Self::StaysQueued => ("STAYS_QUEUED", "hidden and excluded rows keep their earlier messages, which will be sent. To cancel one, delete its row and update",
                                  "숨겼거나 조건에서 제외한 행도 전에 등록한 메시지는 그대로 발송됩니다. 취소하려면 행을 지우고 다시 올려 주세요"),
            Self::Takeover => ("REMINDED_UNDER_OTHER_NAME", "these rows will be sent, although their numbers were reminded of the same time under another name. Check that it is another person",
                               "같은 번호, 같은 시각의 알림을 다른 이름으로 이미 보냈지만 또 발송합니다. 다른 사람이 맞는지 확인해 주세요"),
            Self::OtherKey => ("CANCELLED_UNDER_OTHER_KEY", "these rows will be sent, although a reminder to their number was cancelled under another key. Check that it is another booking",
                "같은 번호의 알림을 취소했지만 구분 값이 달라 발송합니다. 다른 예약이 맞는지 확인해 주세요"),
            Self::HeldAgain => ("HELD_AGAIN", "an earlier reminder that was held or cancelled may be for the same customer, so these are on hold until you release them",
                                "전에 알림을 보류했거나 취소한 고객일 수 있어 확인 대기 상태로 등록합니다. 보내야 하는 알림은 확인 후 발송해 주세요"),
            Self::StruckElsewhere => ("STRUCK_CELLS", "these rows have a struck cell that their messages do not use", "메시지에 쓰지 않는 칸에 취소선이 있는 행입니다"),
            Self::Short => ("SHORT_ROWS", "these rows will be sent, although they have fewer cells than there are headings", "열 제목보다 칸이 적지만 발송합니다"),
            Self::Landline => ("LANDLINE", "these numbers are landlines, which usually cannot receive text messages", "문자를 받지 못할 수 있는 일반 전화번호입니다"),
            Self::TimePassed => (remark_code::SENT_AT_ONCE, "these reminders are overdue and will be sent immediately. Check that their text is still correct", "보낼 시각이 이미 지나 바로 발송합니다. 내용이 여전히 맞는지 확인해 주세요"),
            Self::OtherZone => ("OTHER_TIME_ZONE", "these texts quote a time in another time zone, which is not the local time of the appointment. Export local times",
                "내용에 들어가는 시각이 다른 시간대 기준이어서 실제 예약 시각과 다릅니다. 현지 시각으로 적어 주세요"),
            Self::Night => ("NIGHT", "these messages would go out at night, between 21:00 and 08:00", "밤(21:00~08:00)에 발송됩니다"),
        }
    }
}
