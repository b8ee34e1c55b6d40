//! Reads when a row of a vendor's list was sent.
//!
//! A wrong time hides a message's row, and the message is then sent again. A row without a time is
//! merely proposed too often. So any doubt about a heading or a cell leaves the row without a time.

use jiff::ZonedDateTime;

use crate::base::text::pattern::{captures, is_match};
use crate::base::text::time::{self, Towards};
use crate::spreadsheet::meaning::comparable;
use crate::spreadsheet::table::{Cell, Row};

/// The columns that say when the vendor got or sent a message.
#[derive(Default)]
pub(super) struct SendTimes {
    columns: Vec<u32>,
    /// Their headings do not name the event.
    is_bare: bool,
}

/// What a heading says about the time in its column.
#[derive(Clone, Copy, PartialEq)]
enum Heading {
    Send,
    /// Such as `time`, which does not name its event.
    Bare,
    /// Such as the time of an appointment or of a delivery report.
    Other,
}

impl Heading {
    /// The whole heading counts, because a remark such as `(UTC)` changes its meaning.
    fn of(heading: &str) -> Option<Self> {
        let text = comparable(heading);
        let is_send = is_match!(
            r"^(발송|전송|발신|요청|접수|보낸)+(일시|일자?|날짜|시간|시각)$|^(sen[dt]|request(ed)?|submit(ted)?)(at|on|dt|date|time|datetime|timestamp)$|^(date|time|datetime)(sent|requested|submitted)$",
            &text
        );

        if is_send {
            Some(Self::Send)
        } else if is_match!(
            "^(일시|일자|날짜|시간|시각|date|time|datetime|timestamp)$",
            &text
        ) {
            Some(Self::Bare)
        } else if is_match!(
            "일시|일자|날짜|시간|시각|일$|date|time|dt$|(ed|sent)(at|on)?$",
            &text
        ) {
            Some(Self::Other)
        } else {
            None
        }
    }
}

impl SendTimes {
    /// A bare heading counts only if the sheet has no other kind of time.
    pub(super) fn of(headings: &Row<'_>) -> Self {
        let columns = |wanted| {
            let cells = headings.cells.iter();
            let cells = cells.filter(|cell| Heading::of(cell.text) == Some(wanted));
            Vec::from_iter(cells.map(|cell| cell.column))
        };

        let named = columns(Heading::Send);
        let is_bare = named.is_empty() && columns(Heading::Other).is_empty();
        Self {
            columns: if is_bare {
                columns(Heading::Bare)
            } else {
                named
            },
            is_bare,
        }
    }

    /// The readable send times of a row. A date and a time of day may be in adjacent cells.
    pub(super) fn read_ms(&self, row: &Row<'_>, now: &ZonedDateTime) -> Vec<i64> {
        let is_send_time = |cell: &Cell<'_>| self.columns.contains(&cell.column);

        // That time may be the send time, under a heading that does not look like a time's.
        let is_other_time = |cell: &Cell<'_>| !is_send_time(cell) && looks_like_time(cell.text);
        if self.is_bare && row.cells.iter().any(is_other_time) {
            return Vec::new();
        }

        let mut texts = Vec::new();
        for cell in row.cells.iter().filter(|cell| is_send_time(cell)) {
            texts.push(match captures!(r"^(20\d{6})(\d{6})$", cell.text) {
                Some(parts) => format!("{}T{}", &parts[1], &parts[2]),
                None => cell.text.to_owned(),
            });
        }
        for pair in row.cells.windows(2) {
            if pair.iter().all(is_send_time) {
                texts.push(format!("{} {}", pair[0].text, pair[1].text));
            }
        }

        texts
            .iter()
            .filter(|text| has_date_and_time(text))
            .filter_map(|text| time::parse(text, Towards::Past, now).ok())
            .map(|time| time.as_millisecond())
            .collect()
    }
}

/// It also takes the formats that cannot be read, such as a spreadsheet's serial number.
pub(super) fn looks_like_time(text: &str) -> bool {
    const CHARS_MAX: usize = 32;
    text.chars().count() <= CHARS_MAX
        && is_match!(r"\d:\d\d|\d시|^20\d{6}T?\d{4,6}$|^\d{5}\.\d+$", text)
}

/// Exports write a date alone as its midnight.
fn has_date_and_time(text: &str) -> bool {
    is_match!(r"20\d\d.*(\d:\d\d|T\d{6})", text)
        && !is_match!(
            r"(?i)[ T]00?:?00(:?00)?(\.0+)?($|[ Z+-])|오전 ?12:00(:00)?$|12:00(:00)? ?am",
            text
        )
}
