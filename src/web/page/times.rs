//! The page's wording for dates, times and durations, in English and Korean.

use jiff::Unit;
use jiff::civil::{Date, DateTime, Time};

use super::words::{Words, say};
use crate::base::clock;
use crate::operations::text::words;

impl Words {
    pub(super) fn time(&self, ms: i64, form: &str) -> String {
        clock::local(ms, &self.zone).strftime(form).to_string()
    }

    fn is_today(&self, ms: i64) -> bool {
        self.time(ms, "%F") == self.time(self.now_ms, "%F")
    }

    /// `17 Dec`, and in another year `5 Jan 2027`.
    pub(super) fn date(&self, date: Date) -> String {
        let is_this_year = date.year() == clock::local(self.now_ms, &self.zone).year();
        let form = if is_this_year {
            self.say("%-d %b", "%-m월 %-d일")
        } else {
            self.say("%-d %b %Y", "%Y년 %-m월 %-d일")
        };
        date.strftime(form).to_string()
    }

    pub(super) fn day(&self, ms: i64) -> String {
        self.date(clock::local(ms, &self.zone).date())
    }

    /// `Thu 17 Dec`.
    pub(super) fn weekday_and_date(&self, date: Date) -> String {
        const KOREAN: [&str; 7] = ["월", "화", "수", "목", "금", "토", "일"];

        let korean = KOREAN[date.weekday().to_monday_zero_offset() as usize];
        let english = date.strftime("%a");
        let date = self.date(date);
        say!(self, "{english} {date}", "{date}({korean})")
    }

    /// `Thu 17 Dec 11:00`.
    pub(super) fn weekday_and_time(&self, ms: i64) -> String {
        let day = self.weekday_and_date(clock::local(ms, &self.zone).date());
        format!("{day} {}", self.time(ms, "%H:%M"))
    }

    /// `Thu 17 Dec 11:00`. An appointment without a time is stored as its midnight.
    pub(super) fn booked(&self, at: DateTime) -> String {
        let day = self.weekday_and_date(at.date());
        if at.time() == Time::MIN {
            day
        } else {
            format!("{day} {}", at.strftime("%H:%M"))
        }
    }

    /// Whether an appointment is still to come. One without a time counts for its whole day.
    pub(super) fn is_ahead(&self, appointment: DateTime) -> bool {
        let now = clock::local(self.now_ms, &self.zone).datetime();
        appointment > now || appointment == now.date().to_datetime(Time::MIN)
    }

    /// `16:43`, `17 Dec 08:00`.
    pub(super) fn at(&self, ms: i64) -> String {
        let time = self.time(ms, "%H:%M");
        if self.is_today(ms) {
            time
        } else {
            format!("{} {time}", self.day(ms))
        }
    }

    /// `Today 16:43`, `17 Dec 08:00`.
    pub(super) fn day_at(&self, ms: i64) -> String {
        let day = if self.is_today(ms) {
            self.say("Today ", "오늘 ")
        } else {
            ""
        };
        format!("{day}{}", self.at(ms))
    }

    /// `Appointment Wed 30 Dec 11:00`, from what a sheet row has.
    pub(super) fn appointment(&self, stored: &str) -> String {
        let Ok(at) = stored.parse().map(|at| self.booked(at)) else {
            return String::new();
        };
        say!(self, "Appointment {at}", "{at} 예약")
    }

    /// `34 min`.
    pub(super) fn span(&self, ms: i64) -> String {
        if self.ko {
            self.long_span(ms)
        } else {
            words::span(ms)
        }
    }

    /// `34 minutes`.
    pub(super) fn long_span(&self, ms: i64) -> String {
        let (count, unit) = words::span_parts(ms);
        let unit = match unit {
            Unit::Second => self.say("second", "초"),
            Unit::Minute => self.say("minute", "분"),
            Unit::Hour => self.say("hour", "시간"),
            _ => self.say("day", "일"),
        };
        let plural = if count == 1 { "" } else { "s" };
        say!(self, "{count} {unit}{plural}", "{count}{unit}")
    }

    /// The agent's zone: `Times in Seoul`.
    pub(super) fn zone(&self) -> String {
        let city = self
            .zone
            .iana_name()
            .and_then(|name| name.rsplit('/').next())
            .unwrap_or("UTC");
        let city = city
            .replace('_', " ")
            .replace("Seoul", self.say("Seoul", "서울"));
        say!(self, "Times in {city}", "{city} 시간")
    }
}
