//! Decides whether the typed dates of a column have the month or the day first.
//!
//! The column's unambiguous dates decide. Only in the region US is a date that is still ambiguous
//! then read month first, and only in its usual form, `3/4/2027`, and if no date of the column
//! contradicts that. A workbook's date cells have their own formats, and say nothing about a date
//! that is typed as text.

use jiff::ZonedDateTime;
use jiff::civil::{Date, Time};

use crate::base::text::normalize;
use crate::base::text::pattern::is_match;
use crate::base::text::remark::{Remark, remark};
use crate::base::text::time::{self, DateOrder, TimeError};
use crate::model::recipient::Region;
use crate::model::remark_code;
use crate::spreadsheet::list::mailing;
use crate::spreadsheet::table::Row;

/// The regions that commonly write the month before the day, with the year first or last.
const MONTH_BEFORE_DAY: [&str; 20] = [
    "AS", "CA", "CN", "FM", "GU", "HU", "IR", "JP", "KP", "KR", "LT", "MH", "MN", "MP", "PH", "PR",
    "PW", "TW", "US", "VI",
];

pub(super) struct ColumnOrder {
    order: Option<DateOrder>,
    surprise: Option<Surprise>,
}

/// A reading that a list warns of.
#[derive(Clone, Copy)]
enum Surprise {
    /// Some dates are read month first because of the region alone.
    MonthAssumed,
    /// This row is the first that has the day first, in the region US.
    DayFirst(u32),
    /// This row is the first that has the month first, in a region that writes the day first.
    MonthFirst(u32),
}

impl ColumnOrder {
    pub(super) fn of<'a>(
        rows: impl Iterator<Item = Row<'a>>,
        column: u32,
        region: Region,
        now: &ZonedDateTime,
    ) -> Self {
        let typed = Vec::from_iter(rows.filter_map(|row| {
            let cell = row.cell_in(column).filter(|cell| cell.time.is_none())?;
            Some((row.number, mailing::without_text_mark(cell.text)))
        }));
        let texts = || typed.iter().map(|(_, text)| *text);
        let order = DateOrder::of_column(texts());

        let deciding_row = || {
            let found = typed
                .iter()
                .find(|(_, text)| DateOrder::of_cell(text).is_some());
            found.map(|(row, _)| *row)
        };

        let is_us = region.as_str() == "US";
        let writes_day_first = !MONTH_BEFORE_DAY.contains(&region.as_str());
        let surprise = match order {
            Some(DateOrder::MonthFirst) if writes_day_first => {
                deciding_row().map(Surprise::MonthFirst)
            }
            Some(DateOrder::DayFirst) if is_us => deciding_row().map(Surprise::DayFirst),
            None if is_us => {
                let is_open = |text| needs_assumption(text, now);
                let may_assume =
                    texts().any(is_open) && !texts().any(|text| has_day_first(text, now));
                may_assume.then_some(Surprise::MonthAssumed)
            }
            _ => None,
        };
        Self { order, surprise }
    }

    /// Reads a cell of the column, as [`time::in_cell`] does.
    pub(super) fn read(
        &self,
        text: &str,
        time: Option<&str>,
        now: &ZonedDateTime,
    ) -> Result<(Date, Option<Time>), TimeError> {
        let order = match self.surprise {
            Some(Surprise::MonthAssumed) if needs_assumption(text, now) => {
                Some(DateOrder::MonthFirst)
            }
            _ => self.order,
        };
        time::in_cell(text, time, order, now)
    }

    pub(super) fn warning(&self) -> Option<Remark> {
        Some(match self.surprise? {
            Surprise::MonthAssumed => remark!(
                remark_code::MONTH_FIRST,
                "dates such as 3/4/2027 are read month first, as March 4, because the region is US",
                "국가 설정이 US이므로 3/4/2027 같은 날짜는 월을 먼저, 즉 3월 4일로 읽습니다"
            ),
            Surprise::MonthFirst(row) => remark!(
                remark_code::MONTH_FIRST,
                "dates such as 3/4/2027 are read month first, as March 4, because row {row} has the month first. If that is a typo, correct it",
                "{row}행의 날짜는 월이 먼저이므로 3/4/2027 같은 날짜도 3월 4일로 읽습니다. 잘못 적은 것이면 그 행을 고쳐 주세요"
            ),
            Surprise::DayFirst(row) => remark!(
                remark_code::DAY_FIRST,
                "dates such as 3/4/2027 are read day first, as April 3, because row {row} has the day first. If that is a typo, correct it",
                "{row}행의 날짜는 일이 먼저이므로 3/4/2027 같은 날짜도 4월 3일로 읽습니다. 잘못 적은 것이면 그 행을 고쳐 주세요"
            ),
        })
    }
}

/// Whether a date is ambiguous by itself, and has slashes and a four-digit year.
fn needs_assumption(text: &str, now: &ZonedDateTime) -> bool {
    is_match!(r"\d/ ?\d\d?/ ?\d{4}", &normalize::for_parsing(text))
        && time::in_cell(text, None, None, now) == Err(TimeError::AmbiguousCell)
}

/// Whether a date has the day first, by its numbers or by its weekday. Its year may have two digits,
/// although such a date is refused.
fn has_day_first(text: &str, now: &ZonedDateTime) -> bool {
    let read = |order| time::in_cell(text, None, order, now);
    let alone = read(None);

    DateOrder::of_cell(text) == Some(DateOrder::DayFirst)
        || is_match!(
            r"(^|[^\d/.-])(1[3-9]|2\d|3[01])[/.-] ?\d\d?[/.-] ?\d\d",
            text
        )
        || alone.is_ok() && alone != read(Some(DateOrder::MonthFirst))
}
