//! Times of day: `18:00`, `6:30 pm`, `오후 6시 반`.

use jiff::SignedDuration;
use jiff::civil::Time;

use super::error::TimeError;
use crate::base::text::normalize;
use crate::base::text::pattern::{captures, number};

/// Parses a time from 00:00 to 23:59:59.
pub(crate) fn time_of_day(text: &str) -> Option<Time> {
    if let Ok(time) = Time::strptime("%H:%M", text) {
        return Some(time);
    }

    let text = normalize::for_parsing(text).to_lowercase();
    Time::MIN.checked_add(since_midnight(&text).ok()?).ok()
}

/// Parses the time that follows a date, where it may be missing or have no colons.
pub(super) fn after_date(text: &str) -> Result<SignedDuration, TimeError> {
    match captures!(r"^(?:([0-9]{2})([0-9]{2})([0-9]{2})?)?$", text) {
        Some(found) => duration(number(&found, 1), number(&found, 2), number(&found, 3)),
        None => since_midnight(text),
    }
}

/// Parses a time of day as the time since midnight. The maximum is 24 hours, the end of the day.
pub(super) fn since_midnight(text: &str) -> Result<SignedDuration, TimeError> {
    match text {
        "noon" | "정오" => return duration(12, 0, 0),
        "midnight" | "자정" => return duration(24, 0, 0),
        _ => {}
    }
    // The British `2.30pm`. Without its suffix, it could be a date or an amount.
    if let Some(found) = captures!(r"^([0-9]{1,2})\.([0-9]{2} ?[ap]\.?m\.?)$", text) {
        return since_midnight(&format!("{}:{}", &found[1], &found[2]));
    }

    let found = captures!(
        concat!(
            r"^t?(오전|오후|새벽|아침|낮|저녁|밤|am|pm)? ?([0-9]{1,2})",
            r"(?::([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)?| ?(시)(?: ?([0-9]{1,2}) ?분(?: ?([0-9]{1,2}) ?초)?| ?(반)| ?정각)?)?",
            r" ?(오전|오후|[ap]\.?m\.?)?에?$"
        ),
        text
    )
    .ok_or(TimeError::Unrecognized)?;

    let text_of = |group| found.get(group).map_or("", |part| part.as_str());
    let period = [text_of(1), text_of(9)].concat().replace('.', "");
    let has_colon = found.get(3).is_some();
    let is_korean = found.get(5).is_some();

    let hour = match (period.as_str(), number(&found, 2)) {
        ("", _) if !has_colon && !is_korean => return Err(TimeError::Unrecognized),
        // In everyday speech, `3시` is in the afternoon.
        ("", 1..=7) if is_korean && found[2].len() == 1 => return Err(TimeError::AmbiguousHour),
        ("", hour) => hour,
        ("am" | "오전" | "새벽", hour @ 0..=12) | ("아침", hour @ 4..=11) => hour % 12,
        ("pm" | "오후", hour @ 1..=23) | ("낮", hour @ (1..=6 | 12..=18)) => hour % 12 + 12,
        ("저녁" | "밤", hour @ (5..=11 | 17..=23)) => hour % 12 + 12,
        ("밤", 12) => 24,
        _ => return Err(TimeError::AmbiguousHour),
    };

    let is_half_past = found.get(8).is_some();
    if has_colon {
        duration(hour, number(&found, 3), number(&found, 4))
    } else if is_half_past {
        duration(hour, 30, 0)
    } else {
        duration(hour, number(&found, 6), number(&found, 7))
    }
}

fn duration(hour: i64, minute: i64, second: i64) -> Result<SignedDuration, TimeError> {
    match (hour, minute, second) {
        (0..24, 0..60, 0..60) | (24, 0, 0) => Ok(SignedDuration::from_secs(
            3_600 * hour + 60 * minute + second,
        )),
        _ => Err(TimeError::OutOfRange),
    }
}
