//! A span of time or of days in a cell, such as `14:00~14:30`. It means its start.

use jiff::{SignedDuration, Timestamp, ZonedDateTime};

use super::cell::{fold, in_cell};
use super::{TimeError, of_day};
use crate::base::text::pattern::{captures, is_match};

const HALF_A_DAY: SignedDuration = SignedDuration::from_hours(12);
/// The longest span that passes noon on a 12-hour clock, such as `11:30-01:00`. In a longer one,
/// the second time is an offset from UTC.
const LENGTH_MAX: SignedDuration = SignedDuration::from_hours(4);

/// Removes the end of a range of days, such as `2027-03-26 ~ 2027-03-28` or `3/26-3/28`.
pub(crate) fn without_last_day<'a>(text: &'a str, now: &ZonedDateTime) -> &'a str {
    // Most cells have one ISO date and time, and the patterns are slow.
    if text.bytes().all(|byte| b"0123456789-: ".contains(&byte)) && !text.contains(" - ") {
        return text;
    }

    let Some(found) = captures!(
        r"^(.+?) ?(?:[~〜∼～–—]| - | to |부터) ?(.+?)(?:까지| ?\(\d.*)?$",
        text
    )
    .or_else(|| captures!(r"^([^-]+[/.][^-]+)-([^-]+)$", text)) else {
        return text;
    };
    let (start, end) = (&text[..found[1].len()], fold(&found[2]));

    // The end may omit the year or the month. After a time of day, `14.30` is a time too.
    let is_short = is_match!(r"^\d\d?(일|([-./] ?\d\d?){1,2}\.?)( ?\(.+\))?$", &end);
    let is_day = is_short && !start.contains(':')
        || matches!(
            in_cell(&end, None, None, now),
            Ok(_) | Err(TimeError::AmbiguousCell)
        );
    // A start whose year stands only at the end would be read as this year's.
    let has_year = |text: &str| is_match!(r"\d{4}|\d[-./] ?\d+[-./] ?\d", text);
    if is_day && (has_year(start) || !has_year(&end)) && !is_match!(r"^\d\d?\.\d\d ?[ap]m", &end) {
        start.trim_end()
    } else {
        text
    }
}

/// Removes the end of the span from a text in lower case. Returns `None` if it has no span.
pub(super) fn without_end(text: &str) -> Option<String> {
    // Most cells have no dash, or only those of a date. The pattern below is slow.
    let after_date = match text.get(10..) {
        Some(rest) if text.get(4..5) == Some("-") && text.get(7..8) == Some("-") => rest,
        _ => text,
    };
    if !after_date.contains(['-', '~', '〜', '∼', '–', '—', 'o', '부']) {
        return None;
    }

    let found = captures!(
        concat!(
            r"^(?<date>.*?[ t)일])??(?<before>오전|오후|새벽|아침|낮|저녁|밤|[ap]m)? ?",
            r"(?<start>\d\d?(?:(?::\d\d){1,2}|\d\d| ?시(?: ?\d\d? ?분| ?반)?)?) ?(?<after>[ap]\.?m\.?|오전|오후)?",
            r" ?(?:[-~〜∼–—]|to|부터) ?(?<end>[^-~]*?)(?:까지)?$"
        ),
        text
    )?;
    let part = |name| found.name(name).map_or("", |part| part.as_str());
    let date = part("date");
    let start = part("start");
    let end = part("end");

    let is_bare = |time: &str| is_match!(r"^\d{0,2}$", time);
    let is_time = is_match!(
        r"^[a-z가-힣]{0,2} ?\d\d?((:\d\d){1,2}| ?시( ?\d\d? ?분| ?반)?)? ?([ap]\.?m\.?|오전|오후)?$",
        end
    );
    let is_compact = is_match!(r"^\d{4}-\d{4}$", &format!("{start}-{end}"));
    let is_only_digits = is_bare(end) && !start.contains([':', '시']);
    if !(is_time || is_compact || end.is_empty())
        || is_only_digits
        || is_offset(text, date, start, end)
    {
        return None;
    }

    let unit = if !is_bare(start) {
        ""
    } else if end.contains('시') {
        "시"
    } else {
        ":00"
    };
    let start = format!("{}{start}{unit}{}", part("before"), part("after"));

    let has_period = !part("before").is_empty() || !part("after").is_empty();
    let period = if has_period {
        ""
    } else if start.starts_with("12") && is_match!(r"^(12|0?1)(:\d\d)? ?a\.?m", end) {
        "am"
    } else if end_shows_afternoon(&start, end) {
        "pm"
    } else {
        ""
    };
    Some(format!("{date}{start}{period}"))
}

/// Whether the end's `pm` also applies to the start, as in `2:00-2:30 pm`.
fn end_shows_afternoon(start: &str, end: &str) -> bool {
    let both = of_day::after_date(&format!("{start}pm"))
        .ok()
        .zip(of_day::after_date(end).ok());
    is_match!(r"p\.?m|오후$", end) && both.is_some_and(|(start, end)| start < end)
}

/// Whether `end` is an offset from UTC, not the end of a span. ISO 8601 reads `09:00-10:00` as a
/// time in Hawaii, but programs write such an offset after a `T` or after seconds.
fn is_offset(text: &str, date: &str, start: &str, end: &str) -> bool {
    if text.parse::<Timestamp>().is_err() {
        return false;
    }
    let Ok((from, to)) =
        of_day::after_date(start).and_then(|from| Ok((from, of_day::after_date(end)?)))
    else {
        return !super::looks_like_a_range(text);
    };

    let has_seconds = |time: &str| time.matches(':').count() == 2;
    let is_informal = !date.ends_with('t') && !has_seconds(start);
    let passes_noon = from.as_hours() <= 12 && to + HALF_A_DAY - from <= LENGTH_MAX;
    !(super::looks_like_a_range(text) || has_seconds(end) || is_informal && passes_noon)
}

#[cfg(test)]
mod tests {
    use crate::base::text::time::in_cell;

    #[test]
    fn a_span_means_its_start() {
        let now = "2026-12-30T10:00[Asia/Seoul]".parse().unwrap();
        let read = |day: &str, time| {
            in_cell(day, time, None, &now)
                .ok()
                .and_then(|(day, time)| Some(format!("{day} {:.5}", time?.to_string())))
        };
        for (span, start) in [
            ("14:00~14:30", "14:00"),
            ("14:00 ～ 14:30", "14:00"),
            ("09:00-10:00", "09:00"),
            ("09:00:00-09:30:00", "09:00"),
            ("11:30-01:00", "11:30"),
            ("14:00–14:30", "14:00"),
            ("14:00~", "14:00"),
            ("1400-1430", "14:00"),
            ("2:00-2:30 PM", "14:00"),
            ("11:30 - 12:30 pm", "11:30"),
            ("2-3pm", "14:00"),
            ("12:15-1am", "00:15"),
            ("9시~오후 10시", "09:00"),
            ("9am to 10am", "09:00"),
            ("오후 2시~3시", "14:00"),
            ("14~15시", "14:00"),
            ("오후 2시 30분부터 3시까지", "14:30"),
            ("23:30-00:30", "23:30"),
        ] {
            let expected = Some(format!("2027-01-05 {start}"));
            assert_eq!(read("2027-01-05", Some(span)), expected, "{span}");
            assert_eq!(
                read(&format!("2027-01-05 {span}"), None),
                expected,
                "{span}"
            );
            assert_eq!(
                read(&format!("1월 5일 (화) {span}"), None),
                expected,
                "{span}"
            );
        }
        for offset in [
            "2027-01-05T09:00-05:00",
            "2027-01-05 09:00:00-05",
            "2027-01-05 09:00-05:00",
        ] {
            assert_eq!(
                read(offset, None).as_deref(),
                Some("2027-01-05 23:00"),
                "{offset}"
            );
        }
        assert_eq!(
            read("2027-01-05T14:00-14:30", None).as_deref(),
            Some("2027-01-05 14:00")
        );
        for unclear in ["2~3시", "14:00~cancelled", "14:00->15:00", "2-3"] {
            assert_eq!(read("2027-01-05", Some(unclear)), None, "{unclear}");
        }
    }
}
