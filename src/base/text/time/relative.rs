//! Offsets from now: `2h`, `in 10 minutes`, `3 days ago`, `30분 후`.

use jiff::Span;

use super::Towards;
use crate::base::text::pattern::captures;

const KOREAN_UNITS: [(&str, &str); 9] = [
    ("시간 반", "h 30m"),
    ("시간반", "h 30m"),
    ("시간", "h"),
    ("개월", "mo"),
    ("주일", "w"),
    ("주", "w"),
    ("일", "d"),
    ("분", "m"),
    ("초", "s"),
];

/// Parses a signed offset. `towards` applies if the text names no direction.
pub(super) fn parse(text: &str, towards: Towards) -> Option<Span> {
    if matches!(text, "now" | "지금") {
        return Some(Span::new());
    }

    let found = captures!(r"^(in )?(.+?) ?(?:(후|뒤|later|from now)|(전))?에?$", text)?;
    let is_later = found.get(1).or(found.get(3)).is_some();
    let is_earlier = found.get(4).is_some();
    // `18:00:00` is a time of day, and `3일` may be a day of the month.
    let has_unit = found[2].contains(char::is_alphabetic) || text.starts_with(['+', '-']);
    if !is_later && !is_earlier && (!has_unit || text.replace("주일", "").contains('일')) {
        return None;
    }

    let english = KOREAN_UNITS
        .iter()
        .fold(found[2].to_owned(), |text, (korean, unit)| {
            text.replace(korean, unit)
        });
    let span: Span = english.parse().ok()?;

    if is_earlier || (towards == Towards::Past && !is_later) {
        Some(span.abs().negate())
    } else {
        Some(span)
    }
}
