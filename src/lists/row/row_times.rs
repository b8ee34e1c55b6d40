//! Reads each row's send time or appointment from its cells.
//! `date_order.rs` decides which number of a date such as `1/5` is the month.

use std::cell::RefCell;
use std::collections::HashMap;

use jiff::ToSpan;
use jiff::civil::{Date, DateTime, Time};
use jiff::{Span, ZonedDateTime};

use super::date_order::ColumnOrder;
use super::zones::Zones;
use crate::base::clock;
use crate::base::text::pattern::is_match;
use crate::base::text::remark::{Remark, remark};
use crate::base::text::time::{self, DateOrder, TimeError};
use crate::config::AgentSettings;
use crate::lists::options::ListOptions;
use crate::lists::options::schedule::{Appointment, SENDING_DAY, Timing, has_hours, send_time};
use crate::model::remark_code;
use crate::spreadsheet::list::mailing::{self, Mailing};
use crate::spreadsheet::table::Row;

/// The columns of appointments are proposed from this many rows.
const SAMPLE_ROWS: usize = 50;
/// The limit for `RowTimes::parsed`. It is a year of slots of ten minutes, in about 3 MB.
const PARSED_MAX: usize = 20_000;

/// A date, with its time of day if it has one.
type Written = (Date, Option<Time>);

/// `--at-column`: a time for each row.
pub(crate) struct RowTimes {
    /// The column of the date, then that of the time of day if it is separate.
    pub(crate) columns: Vec<u32>,
    /// The lead time. With one, the cell is an appointment. Without, it is the send time.
    before: Option<Span>,
    time_of_day: Option<Time>,
    /// Each message expires at the end of its sending day.
    ends_with_day: bool,
    pub(crate) order: ColumnOrder,
    zones: Zones,
    now: ZonedDateTime,
    /// The valid times by the texts of their cells. Parsing is slow, each row is read several
    /// times, and many rows have the same time.
    parsed: RefCell<HashMap<Vec<String>, Written>>,
}

impl RowTimes {
    pub(crate) fn new(
        options: &ListOptions,
        mailing: &Mailing<'_>,
        agent: &AgentSettings,
    ) -> Result<Option<Self>, Remark> {
        let columns = Self::columns(options, mailing)?;
        if columns.is_empty() && options.before.is_none() {
            return Ok(None);
        }
        if !(1..=2).contains(&columns.len()) {
            return Err(remark!(
                "INVALID_TIME",
                "choose one column with the date and time, or a date column and a time column",
                "예약 날짜가 있는 열을 골라 주세요. 시각이 따로 있으면 시각 열도 고릅니다"
            ));
        }

        let before = options.before.as_deref().map(|text| {
            time::lead_time(text).ok_or_else(|| {
                remark!(
                    "INVALID_TIME",
                    "{text:?} is not a time before the appointment, such as 1d or 2h",
                    "{text:?}을(를) 읽을 수 없습니다. ‘1일 전’이나 ‘2시간 전’처럼 적어 주세요"
                )
            })
        });
        let time_of_day = options.at.as_deref().map(|text| {
            time::time_of_day(text).ok_or_else(|| {
                remark!(
                    "INVALID_TIME",
                    "with a time column, the send time must be a time of day such as 10:00, not {text:?}",
                    "예약 일시 열을 쓸 때는 발송 시각을 ‘10:00’처럼 시각만 적어 주세요: {text:?}"
                )
            })
        });
        let before = before.transpose()?;
        let time_of_day = time_of_day.transpose()?;
        if time_of_day.is_some() && before.is_some_and(has_hours) {
            return Err(remark!(
                "INVALID_TIME",
                "a time of day needs a whole number of days before the appointment, such as 1d",
                "발송 시각을 적을 때는 ‘1일 전’처럼 날짜 단위로 적어 주세요"
            ));
        }

        Ok(Some(Self {
            before,
            time_of_day,
            ends_with_day: options.expires.as_deref() == Some(SENDING_DAY),
            zones: Zones::of(mailing, &columns),
            ..Self::of_appointments(&columns, mailing.rows(), options.date_order, agent)
        }))
    }

    /// Reads appointments from one or two columns, before a lead time is chosen. Unless it is `stated`,
    /// `rows` decide the order of day and month.
    pub(crate) fn of_appointments<'a>(
        columns: &[u32],
        rows: impl Iterator<Item = Row<'a>>,
        stated: Option<DateOrder>,
        agent: &AgentSettings,
    ) -> Self {
        let now = clock::local(clock::wall_ms(), &agent.timezone);
        Self {
            columns: columns.to_vec(),
            before: Some(Span::new()),
            time_of_day: None,
            ends_with_day: false,
            order: ColumnOrder::of(rows, columns[0], stated, agent.region, &now),
            zones: Zones::default(),
            now,
            parsed: RefCell::default(),
        }
    }

    pub(crate) fn appointment(&self, row: &Row<'_>) -> Option<DateTime> {
        Some(self.of(row).ok()?.1?.at)
    }

    pub(crate) fn is_upcoming(&self, row: &Row<'_>) -> bool {
        self.appointment(row)
            .is_some_and(|at| at > self.now.datetime())
    }

    /// The columns that `--at-column` names. One value can name two, joined by `,` or `+`.
    pub(crate) fn columns(
        options: &ListOptions,
        mailing: &Mailing<'_>,
    ) -> Result<Vec<u32>, Remark> {
        match &options.at_columns[..] {
            [both] if mailing.column(both).is_err() => both
                .split([',', '+'])
                .map(|name| mailing.column(name.trim()))
                .collect(),
            names => names.iter().map(|name| mailing.column(name)).collect(),
        }
    }

    /// Proposes the time columns: the first one that has mostly dates, some of them upcoming. If
    /// they have no time of day, also the nearest column that has one.
    pub(crate) fn propose(mailing: &Mailing<'_>, agent: &AgentSettings) -> Vec<u32> {
        let rows = Vec::from_iter(mailing.rows_with_phone().take(SAMPLE_ROWS));
        let now = clock::local(clock::wall_ms(), &agent.timezone);
        // The appointments in these columns, if most rows have one. The page asks for their order later.
        let read = |columns: Vec<u32>| {
            let orders = [None, Some(DateOrder::DayFirst), Some(DateOrder::MonthFirst)];
            orders.into_iter().find_map(|order| {
                let sample = mailing.rows().take(SAMPLE_ROWS);
                let times = Self::of_appointments(&columns, sample, order, agent);
                let found = Vec::from_iter(rows.iter().filter_map(|row| times.appointment(row)));
                Some(found).filter(|found| 2 * found.len() > rows.len())
            })
        };
        let has_hours = |found: &[DateTime]| found.iter().any(|at| at.time() != Time::MIN);

        let upcoming = |column| {
            let found = read(vec![column])?;
            let has_upcoming = found.iter().any(|at| *at > now.datetime());
            has_upcoming.then_some((column, found))
        };
        let Some((day, found)) = mailing.columns().take(COLUMNS_MAX).find_map(upcoming) else {
            return Vec::new();
        };
        if has_hours(&found) {
            return vec![day];
        }

        let is_time = |column: &u32| {
            let is_count = |row: &Row<'_>| {
                row.text_in(*column)
                    .is_some_and(|text| text.parse::<u32>().is_ok())
            };
            *column != day
                && !rows.iter().any(is_count)
                && read(vec![day, *column]).is_some_and(|found| has_hours(&found))
        };
        let time = mailing
            .columns()
            .take(COLUMNS_MAX)
            .filter(is_time)
            .min_by_key(|column| (*column < day, column.abs_diff(day)));
        [day].into_iter().chain(time).collect()
    }

    /// A column that has a part of the appointments' time, but is not read: their time of day, or
    /// AM and PM.
    pub(crate) fn unread_column(&self, mailing: &Mailing<'_>) -> Option<u32> {
        let rows = mailing.rows_with_phone().take(SAMPLE_ROWS);
        let rows = Vec::from_iter(rows.filter_map(|row| Some((self.of(&row).ok()?.1?, row))));

        let is_unread = |column: u32, appointment: &Appointment, row: &Row<'_>| {
            let Some(cell) = row.cell_in(column) else {
                return false;
            };
            // A reminder on an earlier day cannot be late.
            if appointment.ends_ms > appointment.starts_ms {
                let time = Some(without_dummy_date(cell.time.unwrap_or(cell.text)));
                return time::in_cell("2000-01-01", time, None, &self.now).is_ok()
                    && !cell.text.bytes().all(|byte| byte.is_ascii_digit());
            }
            (1..12).contains(&appointment.at.hour())
                && is_match!(r"(?i)^(p\.?m\.?|오후)$", cell.text)
        };

        let mut others = mailing
            .columns()
            .take(COLUMNS_MAX)
            .filter(|column| !mailing.is_ignored(*column) && !self.columns.contains(column));
        others.find(|column| {
            rows.iter()
                .any(|(appointment, row)| is_unread(*column, appointment, row))
        })
    }

    pub(crate) fn has_other_zone(&self, row: &Row<'_>) -> bool {
        row.text_in(self.columns[0])
            .is_some_and(|text| time::has_other_zone(text, &self.now))
    }

    /// The row's times, or the invalid column with its problem.
    pub(crate) fn of(&self, row: &Row<'_>) -> Result<(Timing, Option<Appointment>), (u32, Remark)> {
        self.of_written(self.written(row)?)
    }

    /// Like [`Self::of`] for a row that is to be sent, whose time must also be certain.
    pub(crate) fn checked(
        &self,
        row: &Row<'_>,
    ) -> Result<(Timing, Option<Appointment>), (u32, Remark)> {
        let written = self.written(row)?;
        let times = self.of_written(written)?;
        self.doubt_about(row, written).map_or(Ok(times), Err)
    }

    fn of_written(
        &self,
        (day, time): Written,
    ) -> Result<(Timing, Option<Appointment>), (u32, Remark)> {
        self.timing(day.to_datetime(time.unwrap_or(Time::MIN)), time.is_some())
            .map_err(|_| invalid(self.last_column(), &"is out of range"))
    }

    fn last_column(&self) -> u32 {
        self.columns[self.columns.len() - 1]
    }

    /// Why a time that could be read may not be the one that is meant.
    fn doubt_about(&self, row: &Row<'_>, (day, time): Written) -> Option<(u32, Remark)> {
        // No other reading makes such a row upcoming, and a sheet keeps its old rows.
        let at = day.to_datetime(time.unwrap_or(Time::MIN));
        if at.saturating_add(1.day()) <= self.now.datetime() {
            return None;
        }

        let first = row.text_in(self.columns[0]).unwrap_or_default();
        let utc_date = time::date_of_utc_midnight(first);
        if self.columns.len() == 1
            && self.order.has_utc_dates
            && utc_date.is_some_and(|date| date.parse().ok() != Some(day))
        {
            let remark = remark!(
                "UTC_DATE",
                "every value of the column is midnight in UTC, which is the day before here. Export plain dates such as 2027-01-05, or local times",
                "이 열의 값이 모두 UTC 자정이어서 이곳에서는 전날이 됩니다. ‘2027-01-05’처럼 날짜만 적거나 현지 시각으로 적어 주세요"
            );
            return Some((self.columns[0], remark));
        }

        if let Some(problem) = self.zones.problem(row, at, self.now.time_zone())
            && (self.columns.len() > 1 && utc_date.is_some() || !time::has_offset(first))
        {
            return Some(problem);
        }

        let last = self.last_column();
        // With a time of day on an earlier day, the appointment's own hour decides nothing.
        let has_own_hour = self.time_of_day.is_some();
        let is_on_its_day = self.before.is_some_and(|before| before.is_zero());
        let remark = match time {
            None if has_own_hour => return None,
            None if self.before.is_some_and(has_hours) => remark!(
                "INVALID_TIME",
                "the cell has no time of day, or has 00:00, which exports write for none. Add the time, or write 00:01 for midnight",
                "시각이 없거나 00:00입니다. 예약 시각을 적어 주세요. 자정이라면 00:01로 적습니다"
            ),
            None => remark!(
                remark_code::NEEDS_TIME,
                "the cell has no time of day, so its message would go at midnight. Choose the time of day at which to send",
                "시각이 없어 자정에 발송됩니다. 발송 시각을 ‘10:00’처럼 적어 주세요"
            ),
            Some(time)
                if (1..7).contains(&time.hour())
                    && (!has_own_hour || is_on_its_day)
                    && row.text_in(last).is_some_and(time::has_bare_hour) =>
            {
                remark!(
                    "INVALID_TIME",
                    "the hour can mean the night or the afternoon. Write it as 14:30 or 2:30 PM, or as 02:30 for the night",
                    "새벽인지 오후인지 알 수 없습니다. ‘14:30’이나 ‘오후 2:30’처럼 적고, 새벽이라면 ‘02:30’처럼 적어 주세요"
                )
            }
            Some(_) => return None,
        };
        Some((last, remark))
    }

    fn written(&self, row: &Row<'_>) -> Result<Written, (u32, Remark)> {
        let cell = |column: &u32| {
            let text = mailing::value(row, *column).map_err(|remark| (*column, remark))?;
            let time = row.cell_in(*column).and_then(|cell| cell.time);
            Ok(time.unwrap_or(mailing::without_text_mark(text)).to_owned())
        };
        let texts: Vec<String> = self.columns.iter().map(cell).collect::<Result<_, _>>()?;

        let mut parsed = self.parsed.borrow_mut();
        if let Some(written) = parsed.get(&texts) {
            return Ok(*written);
        }

        let written = self.parse(&texts)?;
        if parsed.len() == PARSED_MAX {
            parsed.clear();
        }
        parsed.insert(texts, written);
        Ok(written)
    }

    fn parse(&self, texts: &[String]) -> Result<Written, (u32, Remark)> {
        // The date is first read alone, so that an error names the right column.
        let alone = self.order.read(&texts[0], None, &self.now);
        let alone = alone.map_err(|error| match error {
            TimeError::AmbiguousCell => (self.columns[0], self.order.question()),
            error => invalid(self.columns[0], &error),
        })?;
        let Some(time) = texts.get(1) else {
            return Ok(alone);
        };

        self.order
            .read(&texts[0], Some(without_dummy_date(time)), &self.now)
            .map_err(|error| invalid(self.last_column(), &error))
    }

    fn timing(
        &self,
        written: DateTime,
        has_time: bool,
    ) -> Result<(Timing, Option<Appointment>), jiff::Error> {
        let zone = self.now.time_zone();
        let ms = |time: DateTime| {
            time.to_zoned_datetime(zone.clone())
                .map(|zoned| zoned.timestamp().as_millisecond())
        };
        let send_time = send_time(written, self.before.unwrap_or_default(), self.time_of_day)?;

        // An appointment without a time may begin at any hour, so only a reminder that is meant for
        // its day may go on that day.
        let is_open_all_day = !has_time && send_time.date() == written.date();
        let deadline = if is_open_all_day {
            written.checked_add(1.day())?
        } else {
            written
        };

        let not_before_ms = ms(send_time)?;
        let starts_ms = ms(written)?;
        let ends_ms = ms(deadline)?;
        let appointment = self.before.map(|_| Appointment {
            at: written,
            starts_ms,
            ends_ms,
        });

        let appointment_deadline_ms = appointment.map(|appointment| appointment.ends_ms);
        let day_deadline_ms = self
            .ends_with_day
            .then(|| clock::end_of_day(not_before_ms, zone));
        let timing = Timing {
            not_before_ms,
            expires_at_ms: appointment_deadline_ms
                .into_iter()
                .chain(day_deadline_ms)
                .min(),
        };
        Ok((timing, appointment))
    }

    /// Whether a send time in the past still means "as soon as possible". That needs an
    /// appointment, which limits how late the message may go.
    pub(crate) fn catches_up(&self) -> bool {
        self.before.is_some()
    }
}

fn invalid(column: u32, error: &dyn std::fmt::Display) -> (u32, Remark) {
    let remark = remark!(
        "INVALID_TIME",
        "the cell {error}",
        "날짜나 시각을 읽을 수 없습니다. ‘2027-01-05 14:30’처럼 적고, 요일이 맞는지 확인해 주세요"
    );
    (column, remark)
}

/// The time of day in a cell of a column of times.
fn without_dummy_date(text: &str) -> &str {
    // Elsewhere, these two can be real dates, such as birthdays.
    let after_epoch = || {
        let rest = text
            .strip_prefix("1970-01-01")
            .or(text.strip_prefix("2000-01-01"))?;
        rest.strip_prefix([' ', 'T'])
    };
    time::after_dummy_date(text)
        .or_else(after_epoch)
        .filter(|time| time.contains(|c: char| matches!(c, '1'..='9')))
        .unwrap_or(text)
}

pub(crate) const COLUMNS_MAX: usize = 40;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::recipient::Region;
    use crate::spreadsheet::table::Cell;

    fn row<'a>(texts: [&'a str; 2]) -> Row<'a> {
        let cell = |column: u32| Cell {
            column,
            text: texts[column as usize],
            time: None,
            flaw: None,
            is_struck: false,
            is_from_above: false,
        };
        Row {
            number: 2,
            cells: vec![cell(0), cell(1)],
            is_exact: false,
        }
    }

    #[test]
    fn a_remembered_time_belongs_to_both_cells_and_few_are_remembered() {
        let now = clock::local(0, &jiff::tz::TimeZone::UTC);
        let times = RowTimes {
            columns: vec![0, 1],
            before: Some(Span::new()),
            time_of_day: None,
            ends_with_day: false,
            order: ColumnOrder::of(std::iter::empty(), 0, None, Region::KOREA, &now),
            zones: Zones::default(),
            now,
            parsed: RefCell::default(),
        };

        let first = jiff::civil::date(2036, 1, 5).at(0, 0, 0, 0);
        for index in (0..100).chain(0..=PARSED_MAX as i64).chain(0..100) {
            let at = first + index.hours();
            let (day, time) = (at.date().to_string(), at.strftime("%R").to_string());
            assert_eq!(times.appointment(&row([&day, &time])), Some(at));
            assert!(times.parsed.borrow().len() <= PARSED_MAX);
        }

        // A workbook's cell shows less than its value.
        let mut shown = row(["2036-01-05", "09:00"]);
        shown.cells[0].time = Some("2037-01-05");
        assert_eq!(times.appointment(&shown).map(|at| at.year()), Some(2037));
        assert_eq!(times.appointment(&row(["2036-01-05", "25:70"])), None);
    }
}
