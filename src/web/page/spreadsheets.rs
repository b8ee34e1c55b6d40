//! The CSV files of the command line, the API and the page. They use the page's wording, because
//! the same people read them.

use jiff::civil::Time;

use super::words::{Words, say};
use crate::base::clock;
pub(crate) use crate::base::text::language::Language;
use crate::base::text::pattern::captures;
use crate::base::text::spreadsheet::{BYTE_ORDER_MARK, Cell, lines};
use crate::config::Settings;
use crate::model::recipient::{self, Region};
use crate::operations::messages::queries::export::ExportRow;
use crate::operations::text::words::host;
use crate::store::inbox::lists::sheet_rows::SheetRow;
use crate::usage::{Usage, UsageRow};

// Formulas and scripts find columns by these headings, so a change needs an upgrade step.
const MESSAGE_HEADINGS: [(&str, &str); 15] = [
    ("Created", "등록 시각"),
    ("To", "받는 사람"),
    ("Result", "결과"),
    ("Reason", "사유"),
    ("Due", "발송 예정 시각"),
    ("Requested", "발송 요청 시각"),
    ("Kind", "종류"),
    ("Type", "메시지 유형"),
    ("Destination", "발송 채널"),
    ("Status", "상태 코드"),
    ("Vendor code", "업체 코드"),
    ("Vendor ID", "업체 참조 번호"),
    ("Onceward ID", "Onceward 참조 번호"),
    ("Key", "키"),
    ("Source", "출처"),
];

/// The additional headings in the results of a list.
const SHEET_HEADINGS: [(&str, &str); 4] = [
    ("Row", "행"),
    ("Key cell", "구분 값"),
    ("Name", "이름"),
    ("Appointment", "예약 일시"),
];

const USAGE_HEADINGS: [(&str, &str); 13] = [
    ("Day", "날짜"),
    ("Kind", "종류"),
    ("Destination", "발송 채널"),
    ("Type", "메시지 유형"),
    ("Sent", "발송"),
    ("Delivered", "도착"),
    ("Not delivered", "미도착"),
    ("Rejected", "거절"),
    ("Unknown", "결과 미확인"),
    ("Skipped", "제외"),
    ("Expired", "기한 지남"),
    ("Delivery rate", "도착률"),
    ("List", "명단"),
];

pub(crate) struct Spreadsheet {
    words: Words,
    region: Region,
}

/// The lines of a list's results, which can be put in the order of its sheet only when all are
/// known.
#[derive(Default)]
pub(crate) struct ListResults {
    /// Each line, after its row number and creation time.
    lines: Vec<(u32, i64, String)>,
    pub(crate) bytes: usize,
}

impl ListResults {
    pub(crate) fn add(&mut self, sheet: &Spreadsheet, rows: &[ExportRow]) {
        for row in rows {
            let sheet_row = row.message.sheet_row.clone().unwrap_or_default();
            self.push(sheet.message(row), sheet_row, row.message.created_at_ms);
        }
    }

    /// Adds a row that has no message, with the reason.
    pub(in crate::web) fn add_left_out(&mut self, sheet: &Spreadsheet, row: SheetRow, why: &str) {
        let cells = MESSAGE_HEADINGS.map(|(heading, _)| match heading {
            "Result" => Cell::text(sheet.words.say("No message", "보내지 않음")),
            "Reason" => Cell::text(why),
            _ => Cell::text(""),
        });
        self.push(cells.into(), row, i64::MAX);
    }

    fn push(&mut self, mut cells: Vec<Cell>, row: SheetRow, created_at_ms: i64) {
        let number = row.number.map(|number| number.to_string());
        // An appointment without a time is stored as its midnight.
        let appointment = row.appointment().map(|at| match at.time() {
            Time::MIN => at.strftime("%F").to_string(),
            _ => at.strftime("%F %H:%M").to_string(),
        });
        cells.push(Cell::Value(number.unwrap_or_default()));
        cells.extend([row.key_cell, row.name].map(|text| Cell::Text(text.unwrap_or_default())));
        cells.push(Cell::Value(appointment.unwrap_or_default()));

        let line = lines([cells]);
        self.bytes += line.len();
        self.lines
            .push((row.number.unwrap_or(u32::MAX), created_at_ms, line));
    }

    pub(crate) fn len(&self) -> usize {
        self.lines.len()
    }

    /// A whole file with the first `limit` lines. A copy follows its original, and rows without a
    /// number come last.
    pub(crate) fn into_file(mut self, sheet: &Spreadsheet, limit: usize) -> String {
        self.lines.reverse(); // pages are newest first
        self.lines
            .sort_by_key(|(number, created_at_ms, _)| (*number, *created_at_ms));

        let mut file = sheet.headings(&[&MESSAGE_HEADINGS[..], &SHEET_HEADINGS].concat());
        for (.., line) in self.lines.iter().take(limit) {
            file += line;
        }
        file
    }
}

impl Spreadsheet {
    pub(crate) fn new(settings: &Settings, language: Language) -> Self {
        let zone = settings.agent.timezone.clone();
        let words = Words {
            ko: language == Language::Ko,
            zone,
            now_ms: clock::wall_ms(),
        };
        Self {
            words,
            region: settings.agent.region,
        }
    }

    pub(crate) fn message_headings(&self) -> String {
        self.headings(&MESSAGE_HEADINGS)
    }

    pub(crate) fn messages(&self, rows: &[ExportRow]) -> String {
        lines(rows.iter().map(|row| self.message(row)))
    }

    /// A whole file. It has no totals, so that its columns can be summed, and it ends with the
    /// caveats.
    pub(crate) fn usage(&self, usage: &Usage) -> String {
        let rows = usage.rows.iter().map(UsageRow::cells);
        let caveats = self
            .caveats(usage)
            .into_iter()
            .map(|caveat| vec![Cell::Text(caveat)]);

        self.headings(&USAGE_HEADINGS) + &lines(rows.chain(caveats))
    }

    /// Why a report may count less than the invoice.
    pub(crate) fn caveats(&self, usage: &Usage) -> Vec<String> {
        let words = &self.words;
        let mut caveats = Vec::new();

        if let Some(day) = &usage.deleted_until {
            caveats.push(say!(
                words,
                "Incomplete: messages up to {day} were deleted after the retention period.",
                "일부 누락: {day}까지의 메시지는 보관 기간이 지나 삭제되었습니다."
            ));
        }
        if let Some(day) = &usage.restored_on {
            caveats.push(say!(
                words,
                "The data was restored or moved on {day}. Messages sent between the backup and that day may be missing, or be counted under the wrong vendor, day or type.",
                "{day}에 데이터를 복원하거나 옮겼습니다. 백업 이후 그날까지 보낸 메시지는 빠져 있거나 업체, 날짜, 유형이 실제와 다르게 집계되었을 수 있습니다."
            ));
        }
        if usage.this_server_only {
            caveats.push(say!(
                words,
                "This server only. Add the other servers’ reports.",
                "이 서버의 건수입니다. 다른 서버의 건수를 더해 주세요."
            ));
        }
        caveats
    }

    fn headings(&self, headings: &[(&str, &str)]) -> String {
        let cells = headings
            .iter()
            .map(|(english, korean)| Cell::text(self.words.say(english, korean)));
        format!("{BYTE_ORDER_MARK}{}", lines([cells.collect()]))
    }

    fn message(&self, row: &ExportRow) -> Vec<Cell> {
        let words = &self.words;
        let message = &row.message;
        let time =
            |ms: Option<i64>| Cell::Value(ms.map(|ms| words.time(ms, "%F %T")).unwrap_or_default());
        let optional = |text: &Option<String>| Cell::Text(text.clone().unwrap_or_default());

        let (_, state) = words.state(message.status, message.delivery());
        let reason = message
            .reason
            .as_deref()
            .map(|reason| words.reason(Some(reason)));
        let due_ms = message
            .expected_ms()
            .map(|due_ms| due_ms.max(message.created_at_ms));
        let server = message
            .agent
            .as_deref()
            .map(|agent| format!(" ({})", host(agent)))
            .unwrap_or_default();

        vec![
            time(Some(message.created_at_ms)),
            self.recipient(&message.recipient),
            Cell::text(state),
            optional(&reason),
            time(due_ms),
            time(message.asked_at_ms),
            Cell::text(&message.kind),
            optional(&row.message_type),
            Cell::text(&message.destination),
            Cell::text(message.status.as_str()),
            optional(&row.vendor_code),
            optional(&row.vendor_ref),
            Cell::text(&message.message_id),
            Cell::text(&message.dedup_key),
            Cell::Text(format!("{}{server}", message.source)),
        ]
    }

    /// The cell of a recipient. Hyphens or asterisks keep the leading zero of a Korean number
    /// without an apostrophe.
    fn recipient(&self, text: &str) -> Cell {
        if captures!(r"^\d{3}\*{4}\d\d$", text).is_some() {
            return Cell::Value(text.to_owned());
        }

        let e164 = if self.region == Region::KOREA {
            recipient::for_sending(text, self.region).unwrap_or_default()
        } else {
            String::new()
        };
        match captures!(r"^\+82(2|1[016-9]|[3-7]\d)(\d{3,4})(\d{4})$", &e164) {
            Some(groups) => Cell::Value(format!("0{}-{}-{}", &groups[1], &groups[2], &groups[3])),
            None => Cell::text(text),
        }
    }
}
