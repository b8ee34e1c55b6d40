//! Decides whether the typed dates of a column have the month or the day first.
//!
//! The sender's word decides, or else the column's unambiguous dates, unless one of those contradicts
//! the stated order or the region's. Only in the region US is a date that is still ambiguous then read
//! month first, and only in its usual form, `3/4/2027`. A workbook's date cells have their own formats,
//! and say nothing about a date that is typed as text.

use jiff::ToSpan;
use jiff::ZonedDateTime;
use jiff::civil::{Date, Time};

use crate::base::text::normalize;
use crate::base::text::pattern::is_match;
use crate::base::text::remark::{Remark, Remedy, remark};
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

/// A two-digit year is read only if its date is at most this many years from today.
const SHORT_YEARS_MAX: i16 = 2;

pub(crate) struct ColumnOrder {
    order: Option<DateOrder>,
    /// Some dates are read month first because of the region alone.
    assumes_month: bool,
    /// The first row whose date has the opposite of the expected order. It may be a typo, so it
    /// decides nothing.
    contradicting_row: Option<u32>,
    /// In a date with a two-digit year.
    is_year_first: bool,
    /// The column has several values, and all are midnight in UTC, as some programs export dates.
    pub(crate) has_utc_dates: bool,
}

impl ColumnOrder {
    pub(crate) fn of<'a>(
        rows: impl Iterator<Item = Row<'a>>,
        column: u32,
        stated: Option<DateOrder>,
        region: Region,
        now: &ZonedDateTime,
    ) -> Self {
        let is_year_first = region == Region::KOREA && stated != Some(DateOrder::DayFirst);
        let typed = Vec::from_iter(rows.filter_map(|row| {
            let cell = row.cell_in(column).filter(|cell| cell.time.is_none())?;
            let text = time::without_last_day(mailing::without_text_mark(cell.text), now);
            Some((row.number, time::with_full_year(text, is_year_first)))
        }));
        let texts = || typed.iter().map(|(_, text)| &**text);

        let is_us = region.as_str() == "US";
        let expected = match stated {
            None if is_us => Some(DateOrder::MonthFirst),
            None if !MONTH_BEFORE_DAY.contains(&region.as_str()) => Some(DateOrder::DayFirst),
            stated => stated,
        };
        let contradicts = |text| {
            expected.is_some_and(|one| DateOrder::of_cell(text).is_some_and(|other| one != other))
        };
        let contradicting = typed.iter().find(|(_, text)| contradicts(text));
        let order = stated.or_else(|| DateOrder::of_column(texts()));

        // A repeated heading or a placeholder is no value.
        let values = || texts().filter(|text| text.starts_with(|c: char| c.is_ascii_digit()));
        Self {
            order: order.filter(|_| contradicting.is_none()),
            assumes_month: is_us
                && order.is_none()
                && texts().any(|text| needs_assumption(text, now))
                && !texts().any(|text| has_day_first(text, now)),
            contradicting_row: contradicting.map(|(row, _)| *row),
            is_year_first,
            has_utc_dates: values().nth(1).is_some()
                && values().all(|text| time::date_of_utc_midnight(text).is_some()),
        }
    }

    /// Reads a cell of the column, as [`time::in_cell`] does.
    pub(crate) fn read(
        &self,
        text: &str,
        time: Option<&str>,
        now: &ZonedDateTime,
    ) -> Result<(Date, Option<Time>), TimeError> {
        let text = time::without_last_day(text, now);
        let full = time::with_full_year(text, self.is_year_first);
        let order = if self.assumes_month && needs_assumption(&full, now) {
            Some(DateOrder::MonthFirst)
        } else {
            self.order
        };
        let found = time::in_cell(&full, time, order, now);

        // Beside a column of times, midnight in UTC is only a date.
        if let Some(date) = time.and_then(|_| time::date_of_utc_midnight(text))
            && (self.has_utc_dates || found == Err(TimeError::TwoTimes))
        {
            return time::in_cell(date, time, order, now);
        }

        let (day, time) = found?;
        let earliest = now.date().saturating_sub(SHORT_YEARS_MAX.years());
        let latest = now.date().saturating_add(SHORT_YEARS_MAX.years());
        if full != text && !(earliest..=latest).contains(&day) {
            return Err(TimeError::FarShortYear);
        }
        Ok((day, time))
    }

    /// The problem of a date in which either number may be the month.
    pub(crate) fn question(&self) -> Remark {
        let remark = match self.contradicting_row {
            None => remark!(
                "INVALID_TIME",
                "the date is ambiguous, as 06/04 can mean 6 April or June 4. Begin it with the year, or say whether the day or the month comes first",
                "어느 숫자가 월인지 알 수 없습니다. ‘2027-01-05’처럼 적거나, 일과 월 중 어느 쪽이 먼저인지 선택해 주세요"
            ),
            Some(row) => remark!(
                "INVALID_TIME",
                "the date is ambiguous. Row {row} has day and month in an unexpected order. Correct it if that is a typo, or say whether the day or the month comes first",
                "어느 숫자가 월인지 알 수 없습니다. {row}행은 월과 일의 순서가 다릅니다. 잘못 적은 것이면 고치고, 아니라면 일과 월 중 어느 쪽이 먼저인지 선택해 주세요"
            ),
        };
        remark.offering(Remedy::DateOrder)
    }

    pub(crate) fn warning(&self) -> Option<Remark> {
        self.assumes_month.then(|| {
            remark!(
                remark_code::MONTH_FIRST,
                "dates such as 3/4/2027 are read month first, as March 4, because the region is US",
                "국가 설정이 US이므로 3/4/2027 같은 날짜는 월을 먼저, 즉 3월 4일로 읽습니다"
            )
        })
    }
}

/// Whether a date is ambiguous by itself, and has slashes and a four-digit year.
fn needs_assumption(text: &str, now: &ZonedDateTime) -> bool {
    is_match!(r"\d/ ?\d\d?/ ?\d{4}", &normalize::for_parsing(text))
        && time::in_cell(text, None, None, now) == Err(TimeError::AmbiguousCell)
}

/// Whether a date has the day first, by its numbers or by its weekday.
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
