//! Times in a list. A cell was written on an unknown day, so it cannot say `tomorrow` or
//! `in 2 hours`.

use jiff::civil::{Date, DateTime, Time};
use jiff::{Span, Timestamp, ToSpan, ZonedDateTime};

use super::error::TimeError;
use super::numeric::{DateOrder, Numeric};
use super::{date, has_local_offset, looks_like_a_range, of_day, relative, span};
use crate::base::text::normalize;
use crate::base::text::pattern::{captures, is_match};

/// A date without a year is the nearest such date.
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

/// Whether a cell has an offset from UTC that makes its local time another than the one that it
/// shows.
pub(crate) fn has_other_zone(text: &str, now: &ZonedDateTime) -> bool {
    let text = normalize::for_parsing(text);
    text.parse::<Timestamp>().is_ok()
        && !has_local_offset(&text, now)
        && span::without_end(&fold(&text)).is_none()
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
    // A weekday can rule one out.
    match Vec::from_iter(readings.iter().flatten().copied())[..] {
        [one, other] if one != other => Err(TimeError::AmbiguousDate),
        [one, ..] => Ok(one),
        [] => readings
            .into_iter()
            .next()
            .unwrap_or(Err(TimeError::Unrecognized)),
    }
}

fn with_date_first(text: String) -> String {
    let swapped = captures!(r"^(\d\d?:\d\d(?: ?[ap]m)?),? (\d+[./-]\d+[./-]\d+)$", &text)
        .map(|found| format!("{} {}", &found[2], &found[1]));
    swapped.unwrap_or(text)
}

fn with_one_meaning(text: &str, now: &ZonedDateTime) -> Result<DateTime, TimeError> {
    let (mut day, rest) = date::split(text, now.date(), false)?.ok_or(TimeError::Unrecognized)?;
    if !is_match!(r"\d{4}|년", text) && day > now.date().checked_add(HALF_A_YEAR_DAYS.days())? {
        day = day.checked_sub(1.year())?;
    }
    Ok(DateTime::from(day).checked_add(of_day::after_date(rest)?)?)
}

pub(super) fn fold(text: &str) -> String {
    normalize::for_parsing(text)
        .to_lowercase()
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
}

/// How long before something a reminder goes: `1d`, `2 hours`, `하루 전`.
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
    text.starts_with(|first: char| first.is_ascii_digit())
        .then(|| relative::parse(&format!("{text} 후"), false))?
}

/// Whether the hour is beyond doubt. It is not in `3:00`, in a date alone, or in `12h`.
pub(crate) fn names_its_hour(text: &str) -> bool {
    is_match!(
        r"(^|[^\d:])(0\d|1[3-9]|2\d)(:\d\d| ?시($|[^간]))|\dt\d\d|\d ?[ap]\.?m|오전|오후|새벽|아침|저녁|밤|자정|midnight|^(now|지금|\d{13})$",
        &fold(text)
    )
}
