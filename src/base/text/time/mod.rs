//! Dates, times and offsets from now, as people write them in English and Korean. Ambiguous input
//! is refused.
//!
//! `parse` first tries the forms that programs write: ISO 8601 and Unix milliseconds. It then tries
//! an offset from now (`relative.rs`), and finally a date (`date.rs`) with a time of day
//! (`of_day.rs`) and an optional zone. The cells of a list have their own rules, in `cell.rs`.

mod cell;
mod date;
mod error;
mod export;
mod numeric;
mod of_day;
mod relative;
mod span;
mod zone;

use jiff::civil::{Date, DateTime};
use jiff::fmt::temporal::DateTimeParser;
use jiff::tz::TimeZoneDatabase;
use jiff::tz::{Offset, TimeZone};
use jiff::{SignedDuration, Timestamp, ToSpan, ZonedDateTime};

pub(crate) use self::cell::{
    has_bare_hour, has_offset, has_other_zone, in_cell, lead_time, names_its_hour,
};
pub(crate) use self::error::TimeError;
pub(crate) use self::export::{after_dummy_date, date_of_utc_midnight, with_full_year};
pub(crate) use self::numeric::DateOrder;
pub(crate) use self::of_day::time_of_day;
pub(crate) use self::span::without_last_day;
pub(crate) use self::zone::zone_in;
use super::normalize;
use super::pattern::{captures, number};

/// The direction of a duration, or of a time without a date.
#[derive(Clone, Copy, PartialEq)]
pub enum Towards {
    /// `2h` is two hours ago, and `18:00` is the most recent one.
    Past,
    /// `2h` is in two hours, and `18:00` is the next one.
    Future,
}

/// Parses a point in time. Without a zone of its own, it is in the zone of `now`.
pub(crate) fn parse(
    text: &str,
    towards: Towards,
    now: &ZonedDateTime,
) -> Result<Timestamp, TimeError> {
    let text = normalize::for_parsing(text);
    if looks_like_a_range(&text) && !has_local_offset(&text, now) {
        return Err(TimeError::Range);
    }

    // The forms that programs write.
    if let Ok(exact) = text
        .parse()
        .or_else(|_| with_named_zone(&text).map(|zoned| zoned.timestamp()))
    {
        return Ok(exact);
    }
    if let Ok(ms @ 1_000_000_000_000..10_000_000_000_000) = text.parse() {
        return Ok(Timestamp::from_millisecond(ms)?);
    }
    if let Ok(local) = text.parse::<DateTime>() {
        return Ok(local
            .to_zoned_datetime(now.time_zone().clone())?
            .timestamp());
    }

    // The forms that people write.
    let text = text
        .to_lowercase()
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    if let Some(span) = relative::parse(&text, towards) {
        return Ok(now.checked_add(span)?.timestamp());
    }

    let (text, zone) = split_zone(&text)?;
    let zone = zone.unwrap_or_else(|| now.time_zone().clone());
    on_calendar(text, towards, &now.timestamp().to_zoned_datetime(zone))
}

/// Parses a date, a time of day or both, in the zone of `now`.
fn on_calendar(text: &str, towards: Towards, now: &ZonedDateTime) -> Result<Timestamp, TimeError> {
    let at = |date: Date, time: SignedDuration| -> Result<Timestamp, TimeError> {
        Ok(DateTime::from(date)
            .checked_add(time)?
            .to_zoned_datetime(now.time_zone().clone())?
            .timestamp())
    };

    if let Some((date, rest)) = date::split(text, now.date(), towards)? {
        return at(date, of_day::after_date(rest)?);
    }

    let time = of_day::since_midnight(text)?;
    let today = at(now.date(), time)?;
    match towards {
        Towards::Past if today > now.timestamp() => at(now.date().checked_sub(1.day())?, time),
        Towards::Future if today < now.timestamp() => at(now.date().checked_add(1.day())?, time),
        _ => Ok(today),
    }
}

/// Whether what ISO 8601 reads as a negative offset is more likely the end of a range:
/// `2026-12-01 09:00-10:00` is hardly a time in Hawaii. Programs write an offset with a `T` or with
/// seconds, and no zone is more than 12 hours behind UTC.
fn looks_like_a_range(text: &str) -> bool {
    let Some(found) = captures!(
        r"[0-9]([ Tt])([0-9]{2}):?([0-9]{2})?(:[0-9]{2})?-([0-9]{2}):?([0-9]{2})?$",
        text
    ) else {
        return false;
    };

    let end = 60 * number::<i32>(&found, 5) + number::<i32>(&found, 6);
    let is_informal = &found[1] == " " && found.get(4).is_none();
    let start = 60 * number::<i32>(&found, 2) + number::<i32>(&found, 3);
    let ends_later_or_overnight = start < end || (start >= 18 * 60 && end <= 2 * 60);
    end > 12 * 60 || is_informal && ends_later_or_overnight
}

/// Whether the text ends in the offset that the configured zone has at that time. Both readings
/// then begin at the same moment.
fn has_local_offset(text: &str, now: &ZonedDateTime) -> bool {
    let local = text
        .parse::<Timestamp>()
        .map(|exact| exact.to_zoned_datetime(now.time_zone().clone()).datetime());
    local.is_ok_and(|local| {
        text.parse::<jiff::civil::DateTime>()
            .is_ok_and(|written| written == local)
    })
}

/// Splits the zone off the end of a text. A negative offset needs a space or `UTC` before it,
/// because `09:00-10:00` is a range.
fn split_zone(text: &str) -> Result<(&str, Option<TimeZone>), TimeError> {
    let pattern = captures!(
        r" ?\(?(?:(kst)|(?:(?:utc|gmt| )(-)|(?:utc|gmt)?\+)([0-9]{1,2}):?([0-5][0-9])?|utc|gmt|z)\)?$",
        text
    );
    let Some(found) = pattern else {
        return Ok((text, None));
    };

    let is_kst = found.get(1).is_some();
    let is_negative = found.get(2).is_some();
    let hours = if is_kst { 9 } else { number(&found, 3) };
    let seconds = 3_600 * hours + 60 * number::<i32>(&found, 4);
    let offset = Offset::from_seconds(if is_negative { -seconds } else { seconds })?;

    let without_zone = &text[..text.len() - found[0].len()];
    Ok((without_zone, Some(TimeZone::fixed(offset))))
}

/// Parses a time such as `2027-01-05T10:00[US/Eastern]`, whose zone the system may lack.
fn with_named_zone(text: &str) -> Result<ZonedDateTime, jiff::Error> {
    text.parse().or_else(|_| {
        DateTimeParser::new().parse_zoned_datetime_with(&TimeZoneDatabase::bundled(), text)
    })
}

#[cfg(test)]
mod tests;
