//! What exports make of dates: two-digit years, dummy dates, and midnight in UTC.

use std::borrow::Cow;

use crate::base::text::pattern::{captures, is_match};

/// Gives a date with a two-digit year its four digits. Borrows any other text.
pub(crate) fn with_full_year(text: &str, is_year_first: bool) -> Cow<'_, str> {
    // Most cells begin with a full year, and the patterns are slow.
    if text.len() > 4 && text.as_bytes()[..4].iter().all(u8::is_ascii_digit) {
        return text.into();
    }

    let numeric = if is_year_first {
        captures!(r"^\D*(\d\d)[-./] ?\d\d?[-./] ?\d\d?\.?($|[ ,(])", text)
    } else {
        captures!(r"^\D*\d\d?[-./] ?\d\d?[-./] ?(\d\d)\.?($|[ ,(])", text)
    };
    let found = numeric.or_else(|| captures!(r"^\D*\d\d?-[A-Za-z]{3,9}-(\d\d)($|[ ,(])", text));

    match found.and_then(|found| found.get(1)) {
        Some(year) => format!("{}20{}", &text[..year.start()], &text[year.start()..]).into(),
        None => text.into(),
    }
}

/// What follows the date that a database or a spreadsheet gives to a time without one. `None` if
/// the text begins with no such date.
pub(crate) fn after_dummy_date(text: &str) -> Option<&str> {
    let is_old_year = |digits: &[u8]| matches!(digits, b"1899" | b"1900" | b"0000" | b"0001");
    if !text.as_bytes().windows(4).any(is_old_year) {
        return None;
    }

    let found = captures!(
        concat!(
            r"^(0000-00-00|0001-01-01|1899[-./] ?12[-./] ?3[01]|1900[-./] ?0?1[-./] ?0?[01]",
            r"|(12[-./]3[01]|3[01][-./]12)[-./]1899|0?[01][-./]0?[01][-./](1900|0001))\.?($|[ T])"
        ),
        text
    )?;
    Some(&text[found[0].len()..])
}

/// The date of a time such as `2028-01-14T00:00:00.000Z`.
pub(crate) fn date_of_utc_midnight(text: &str) -> Option<&str> {
    let (date, time) = text.split_at_checked(10)?;
    let is_midnight = time.get(1..3) == Some("00")
        && is_match!(r"^[ T]00:00(:00(\.0+)?)?([Zz]|[-+]00(:?00)?)$", time);
    is_midnight.then_some(date)
}
