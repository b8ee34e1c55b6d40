//! Times in a list. A cell was written on an unknown day, so it cannot say `tomorrow` or
//! `in 2 hours`.

use jiff::civil::{Date, DateTime, Time};
use jiff::{Span, Timestamp, ToSpan, ZonedDateTime};

use super::error::TimeError;
use super::numeric::{DateOrder, Numeric};
use super::{Towards, date, has_local_offset, looks_like_a_range, of_day, relative, span};
use crate::base::text::normalize;
use crate::base::text::pattern::{captures, is_match};

/// How far ahead a date without a year can be. Beyond that, last year's date is nearer.
const HALF_A_YEAR_DAYS: i32 = 183;

/// The local date in a cell, with its time of day if it has one. `time` is a second cell that has
/// only the time of day.
pub(crate) fn in_cell(
    text: &str,
    time: Option<&str>,
    order: Option<DateOrder>,
    now: &ZonedDateTime,
) -> Result<(Date, Option<Time>), TimeError> {
    let text =
        span::without_end(&fold(text)).unwrap_or_else(|| normalize::for_parsing(text).to_string());
    let written = date_and_time(&text, order, now).map_err(TimeError::in_cell)?;

    // Exports write a date as its midnight.
    let own_time = Some(written.time()).filter(|time| *time != Time::MIN);
    let Some(time) = time.map(fold) else {
        return Ok((written.date(), own_time));
    };

    let time = span::without_end(&time).unwrap_or(time);
    let time = Time::MIN.checked_add(of_day::after_date(&time).map_err(TimeError::in_cell)?)?;
    if own_time.is_some_and(|own| own != time) {
        return Err(TimeError::TwoTimes);
    }
    Ok((written.date(), Some(time)))
}

/// Whether a cell has its own offset from UTC.
pub(crate) fn has_offset(text: &str) -> bool {
    let text = normalize::for_parsing(text);
    text.parse::<Timestamp>().is_ok() && span::without_end(&fold(&text)).is_none()
}

/// Whether a cell has an offset from UTC, and so means a different local time than it shows.
pub(crate) fn has_other_zone(text: &str, now: &ZonedDateTime) -> bool {
    has_offset(text) && !has_local_offset(&normalize::for_parsing(text), now)
}

/// Whether a cell has a time such as `2:30`, which people also write for the afternoon.
pub(crate) fn has_bare_hour(text: &str) -> bool {
    let text = fold(text);
    is_match!(
        r"(^|[^\d:])[1-6]:\d\d|(^| )[1-6]\.\d\d$|^[1-6] ?[-~]",
        &text
    ) && !is_match!(r"\d ?a\.?m|(^| )am ?\d|오전|새벽|아침", &text)
}

fn date_and_time(
    text: &str,
    order: Option<DateOrder>,
    now: &ZonedDateTime,
) -> Result<DateTime, TimeError> {
    if looks_like_a_range(text) && !has_local_offset(text, now) {
        return Err(TimeError::Range);
    }
    if let Ok(exact) = text.parse::<Timestamp>() {
        return Ok(exact.to_zoned_datetime(now.time_zone().clone()).datetime());
    }

    let text = with_date_first(fold(text));
    if date::names_a_day(&text) {
        return Err(TimeError::Unrecognized);
    }
    let Some(numeric) = Numeric::find(&text) else {
        return with_one_meaning(&text, now);
    };

    let readings = Vec::from_iter(
        numeric
            .readings(order)
            .iter()
            .map(|text| with_one_meaning(text, now)),
    );

    // A weekday can rule out one of two readings.
    match Vec::from_iter(readings.iter().flatten().copied())[..] {
        [one, other] if one != other => Err(TimeError::AmbiguousDate),
        [one, ..] => Ok(one),
        [] => readings
            .into_iter()
            .next()
            .unwrap_or(Err(TimeError::Unrecognized)),
    }
}

/// Turns `14:30 5/1/2027` into `5/1/2027 14:30`.
fn with_date_first(text: String) -> String {
    let swapped = captures!(r"^(\d\d?:\d\d(?: ?[ap]m)?),? (\d+[./-]\d+[./-]\d+)$", &text)
        .map(|found| format!("{} {}", &found[2], &found[1]));
    swapped.unwrap_or(text)
}

/// Parses a date whose month and day cannot be confused, and the time that follows it.
fn with_one_meaning(text: &str, now: &ZonedDateTime) -> Result<DateTime, TimeError> {
    let (mut day, rest) =
        date::split(text, now.date(), Towards::Future)?.ok_or(TimeError::Unrecognized)?;
    let has_year = is_match!(r"\d{4}|년", text);
    if !has_year && day > now.date().checked_add(HALF_A_YEAR_DAYS.days())? {
        day = day.checked_sub(1.year())?;
    }

    Ok(DateTime::from(day).checked_add(of_day::after_date(rest)?)?)
}

/// Normalises a cell to lower case with single spaces.
pub(super) fn fold(text: &str) -> String {
    normalize::for_parsing(text)
        .to_lowercase()
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
}

/// Parses how long before an appointment its reminder is sent: `1d`, `2 hours`, `하루 전`.
pub(crate) fn lead_time(text: &str) -> Option<Span> {
    let words = [
        ("하루", "1일"),
        ("이틀", "2일"),
        ("사흘", "3일"),
        ("일주일", "1주"),
        ("당일", "0일"),
        ("전날", "1일"),
    ];
    let text = words.iter().fold(fold(text), |text, (word, number)| {
        text.replace(word, number)
    });
    let text = text
        .trim_end_matches("before")
        .trim_end_matches(['전', ' ']);

    if !text.starts_with(|first: char| first.is_ascii_digit()) {
        return None;
    }
    relative::parse(&format!("{text} 후"), Towards::Future)
}

/// Whether a text has an unambiguous hour. `3:00`, a date alone and `12h` do not.
pub(crate) fn names_its_hour(text: &str) -> bool {
    is_match!(
        r"(^|[^\d:])(0\d|1[3-9]|2\d)(:\d\d| ?시($|[^간]))|\dt\d\d|\d ?[ap]\.?m|오전|오후|새벽|아침|저녁|밤|자정|midnight|^(now|지금|\d{13})$",
        &fold(text)
    )
}
