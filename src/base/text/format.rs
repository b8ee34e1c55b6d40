//! Formats counts, durations and times.

use jiff::Unit;
use jiff::tz::TimeZone;

use crate::base::clock;

/// A duration as text: `40 s`, `3 min`, `2 h`, `5 days`.
pub(crate) fn span(ms: i64) -> String {
    match span_parts(ms) {
        (count, Unit::Second) => format!("{count} s"),
        (count, Unit::Minute) => format!("{count} min"),
        (count, Unit::Hour) => format!("{count} h"),
        (count, _) => format!("{count} days"),
    }
}

/// A duration in whole seconds, minutes, hours or days, whichever reads best.
pub(crate) fn span_parts(ms: i64) -> (i64, Unit) {
    let seconds = ms.max(0) / 1_000;
    match seconds {
        0..60 => (seconds, Unit::Second),
        60..3_600 => (seconds / 60, Unit::Minute),
        3_600..172_800 => (seconds / 3_600, Unit::Hour),
        _ => (seconds / 86_400, Unit::Day),
    }
}

/// A number with its singular or plural: `1 message is`, `2 messages are`.
pub(crate) fn count(number: u32, one: &str, many: &str) -> String {
    format!("{number} {}", if number == 1 { one } else { many })
}

/// A local time as short as it can be: `15:04`, `tomorrow 08:00`, `2026-12-31 15:04`.
pub(crate) fn time(ms: i64, now_ms: i64, zone: &TimeZone) -> String {
    let at = clock::local(ms, zone);
    let now = clock::local(now_ms, zone);
    let clock = at.strftime("%H:%M").to_string();

    let days_ahead = now.date().until((Unit::Day, at.date()));
    match days_ahead.map(|days| days.get_days()) {
        Ok(0) => clock,
        Ok(1) => format!("tomorrow {clock}"),
        Ok(-1) => format!("yesterday {clock}"),
        _ => format!("{} {clock}", at.date()),
    }
}

/// A result of [`time`] for a sentence: `at 15:04`, but `tomorrow 08:00`.
pub(crate) fn at(time: &str) -> String {
    if time.starts_with("tomorrow") || time.starts_with("yesterday") {
        time.to_owned()
    } else {
        format!("at {time}")
    }
}

/// Joins a field and what is wrong with it: `kind is empty`. A problem that has its own subject
/// follows a colon: `payload: the text is too long`.
pub(crate) fn about(field: &str, problem: &str) -> String {
    let first_word = problem.split(' ').next().unwrap_or_default();
    if !field.is_empty() && ["the", "this", "a", "an", "its", "no"].contains(&first_word) {
        format!("{field}: {problem}")
    } else {
        format!("{field} {problem}")
    }
}

/// A local time to the minute, as in `2026-03-01 09:30`.
pub(crate) fn date_and_time(time_ms: i64, zone: &TimeZone) -> String {
    clock::local(time_ms, zone)
        .strftime("%Y-%m-%d %H:%M")
        .to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_as_short_as_they_can_be() {
        let zone = TimeZone::get("Asia/Seoul").expect("known");
        let ms = |text: &str| {
            format!("{text}+09:00")
                .parse::<jiff::Timestamp>()
                .expect("a time")
                .as_millisecond()
        };
        let now = ms("2026-12-31T23:30:00");
        for (at, said) in [
            ("2026-12-31T08:05:59", "08:05"),
            ("2027-01-01T00:10:00", "tomorrow 00:10"),
            ("2026-12-30T23:59:00", "yesterday 23:59"),
            ("2027-01-02T08:00:00", "2027-01-02 08:00"),
        ] {
            assert_eq!(time(ms(at), now, &zone), said);
        }

        assert_eq!(
            ["08:05", "tomorrow 00:10"].map(at),
            ["at 08:05", "tomorrow 00:10"]
        );
    }
}
