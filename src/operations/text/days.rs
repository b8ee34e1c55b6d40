//! Calendar days in the agent's time zone, as filters and reports use them.

use std::ops::Range;

use jiff::ToSpan;
use jiff::civil::{Date, DateTime};
use jiff::tz::TimeZone;

use crate::base::clock;
use crate::base::text::normalize;
use crate::base::text::pattern::captures;
use crate::operations::{Filter, Kind, Refusal};

/// Parses `2026-12-01`, `today` or `yesterday`. A time of day is refused, because rounding it to a
/// day would widen an action.
pub(crate) fn parse(field: &str, text: &str, zone: &TimeZone) -> Result<Date, Refusal> {
    let today = clock::local(clock::wall_ms(), zone).date();
    let text = normalize::for_parsing(text);
    let date = match text.trim() {
        "today" | "오늘" => Some(today),
        "yesterday" | "어제" => Some(today.saturating_sub(1.day())),
        text if captures!(r"^2\d{3}-\d\d-\d\d$", text).is_some() => text.parse().ok(),
        text if captures!(r"^[^2]\d{3}-\d\d-\d\d$", text).is_some() => {
            let problem = "must be a date from 2000-01-01 to 2999-12-31";
            return Err(Refusal::in_field(Kind::Usage, field, problem));
        }
        _ => None,
    };

    let problem = "must be a date such as 2026-12-01, today or yesterday";
    date.ok_or_else(|| Refusal::in_field(Kind::Usage, field, problem))
}

/// When a day begins and ends, UTC milliseconds.
pub(crate) fn period(day: Date, zone: &TimeZone) -> Range<i64> {
    let start_ms = |day: Date| {
        let start = DateTime::from(day).to_zoned_datetime(zone.clone());
        // Only the year 9999 is out of range.
        start.map_or(i64::MAX, |start| start.timestamp().as_millisecond())
    };
    start_ms(day)..start_ms(day.saturating_add(1.day()))
}

/// Selects the days from `from` to `until`, including both.
pub(crate) fn between(
    from: Option<&str>,
    until: Option<&str>,
    zone: &TimeZone,
) -> Result<Filter, Refusal> {
    let first = from.map(|text| parse("from", text, zone)).transpose()?;
    let last = until.map(|text| parse("until", text, zone)).transpose()?;
    if first.is_some() && last.is_some() && last < first {
        return Err(Refusal::in_field(
            Kind::Usage,
            "until",
            "must not be before the first day",
        ));
    }

    Ok(Filter {
        from_ms: first.map(|day| period(day, zone).start),
        until_ms: last.map(|day| period(day, zone).end),
        ..Filter::default()
    })
}
