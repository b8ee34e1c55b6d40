//! Dates: `2026. 12. 1.`, `12월 1일 (화)`, `Dec 1, 2026`, `tomorrow`.

use jiff::ToSpan;
use jiff::civil::Date;

use super::Towards;
use super::error::TimeError;
use crate::base::text::pattern::{captures, number};

const NAMED_DAYS: [(&str, i32); 8] = [
    ("today", 0),
    ("tomorrow", 1),
    ("yesterday", -1),
    ("오늘", 0),
    ("내일", 1),
    ("모레", 2),
    ("어제", -1),
    ("그저께", -2),
];
const MONTHS: &str =
    "january february march april may june july august september october november december";
const WEEKDAYS: &str = "monday tuesday wednesday thursday friday saturday sunday";
const KOREAN_WEEKDAYS: &str = "월요일 화요일 수요일 목요일 금요일 토요일 일요일";

/// Whether a text has a word such as `tomorrow`.
pub(super) fn names_a_day(text: &str) -> bool {
    NAMED_DAYS.iter().any(|(name, _)| text.contains(name))
}

/// Splits a text into its date, if it has one, and its time of day.
pub(super) fn split(
    text: &str,
    today: Date,
    towards: Towards,
) -> Result<Option<(Date, &str)>, TimeError> {
    for (name, days) in NAMED_DAYS {
        match text.strip_prefix(name).or_else(|| text.strip_suffix(name)) {
            // Nobody who schedules a message for "tomorrow" means midnight.
            Some("") if towards == Towards::Future => return Err(TimeError::MissingTime),
            Some(rest) => return Ok(Some((today.checked_add(days.days())?, trim(rest)))),
            None => {}
        }
    }

    let (weekday_before, text) = split_weekday(text);
    let Some(Written {
        year,
        month,
        day,
        length,
    }) = written(text)?
    else {
        return Ok(None);
    };
    let date = match year {
        0 => without_year(month, day, today, towards)?,
        year => Date::new(year, month, day)?,
    };

    let (weekday_after, rest) = split_weekday(&text[length..]);
    let weekday = weekday_before.or(weekday_after);
    if weekday.is_some_and(|weekday| weekday != date.weekday().to_monday_one_offset()) {
        return Err(TimeError::WrongWeekday);
    }

    Ok(Some((date, trim(rest))))
}

/// A date at the start of a text.
struct Written {
    /// The year, or zero if it is omitted.
    year: i16,
    month: i8,
    day: i8,
    /// Bytes that the date occupies.
    length: usize,
}

/// Reads the date at the start of a text: with its year first, with its year last, or with the name
/// of its month.
fn written(text: &str) -> Result<Option<Written>, TimeError> {
    let year_first = captures!(
        r"^([12][0-9]{3}) ?[-./ ] ?([0-9]{1,2}) ?[-./ ] ?([0-9]{1,2})(?:[ ,._t(]|$)",
        text
    )
    .or_else(|| {
        captures!(
            r"^(?:([12][0-9]{3}|[1-9][0-9]) ?년 ?)?([0-9]{1,2}) ?월 ?([0-9]{1,2}) ?일",
            text
        )
    })
    .or_else(|| captures!(r"^(20[0-9]{2})([0-9]{2})([0-9]{2})t?", text));
    if let Some(found) = year_first {
        let year = match number(&found, 1) {
            short @ 1..100 => 2000 + short,
            year => year,
        };
        return Ok(Some(Written {
            year,
            month: number(&found, 2),
            day: number(&found, 3),
            length: found[0].len(),
        }));
    }

    if let Some(found) = captures!(
        r"^([0-9]{1,2})[-./] ?([0-9]{1,2})(?:[-./] ?([12][0-9]{3}))?",
        text
    ) {
        let year: i16 = number(&found, 3);
        let first: i8 = number(&found, 1);
        let second: i8 = number(&found, 2);

        // The order is clear only if the numbers are equal, or one is too large for a month.
        let month = first.min(second);
        let day = first.max(second);
        if year == 0 || (day <= 12 && day != month) {
            return Err(TimeError::AmbiguousDate);
        }
        return Ok(Some(Written {
            year,
            month,
            day,
            length: found[0].len(),
        }));
    }

    let named = captures!(
        r"^(?<month>[a-z]+)\.? (?<day>[0-9]{1,2})(?:st|nd|rd|th)?(?:,? (20[0-9]{2}))?(?:[ ,]|$)",
        text
    )
    .or_else(|| {
        captures!(
            r"^(?<day>[0-9]{1,2})(?:st|nd|rd|th)?[ -](?<month>[a-z]+)\.?(?:,?[ -](20[0-9]{2}))?",
            text
        )
    });
    Ok(named.and_then(|found| {
        let month = position(MONTHS, &found["month"])?;
        let day = found["day"].parse().ok()?;
        Some(Written {
            year: number(&found, 3),
            month,
            day,
            length: found[0].len(),
        })
    }))
}

/// The most recent or the next such date. One that passed within the last month is not moved to
/// next year.
fn without_year(month: i8, day: i8, today: Date, towards: Towards) -> Result<Date, TimeError> {
    let mut dates = (-1..=1).filter_map(|years| Date::new(today.year() + years, month, day).ok());
    let earliest = today.checked_sub(31.days())?;
    let date = match towards {
        Towards::Past => dates.rfind(|date| *date <= today),
        Towards::Future => dates.find(|date| *date >= earliest),
    };
    date.ok_or(TimeError::OutOfRange)
}

/// Splits a weekday off the start of a text. Monday is 1.
fn split_weekday(text: &str) -> (Option<i8>, &str) {
    let Some(found) = captures!(r"^[ ,(]*([a-z가-힣]+)[ ,.)]*", text) else {
        return (None, text);
    };

    let weekday = position(WEEKDAYS, &found[1]).or_else(|| position(KOREAN_WEEKDAYS, &found[1]));
    match weekday {
        Some(_) => (weekday, &text[found[0].len()..]),
        None => (None, text),
    }
}

/// The position, from 1, of a name that may be abbreviated to three letters or one syllable.
fn position(names: &str, word: &str) -> Option<i8> {
    (1..)
        .zip(names.split(' '))
        .find(|(_, name)| word.len() >= 3 && name.starts_with(word))
        .map(|(at, _)| at)
}

fn trim(text: &str) -> &str {
    text.trim_matches([' ', ',']).trim_start_matches("at ")
}
