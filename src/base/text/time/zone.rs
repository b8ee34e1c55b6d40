//! Time zones that a list names in a heading or a cell. Only UTC, offsets and IANA names count,
//! because an abbreviation such as `CST` has several meanings.

use jiff::tz::{Offset, TimeZone};

use crate::base::clock::zone_named;
use crate::base::text::normalize;
use crate::base::text::pattern::{captures, number};

/// The zone that a text names, as in `Start (UTC)`, `GMT-5` or `America/New_York`.
pub(crate) fn zone_in(text: &str) -> Option<TimeZone> {
    let text = normalize::for_parsing(text).replace('\u{2212}', "-");
    if let Some(found) = captures!(r"[A-Z][A-Za-z]+(/[A-Za-z][-+\w]+)+", &text)
        && let Some(zone) = zone_named(&found[0])
    {
        return Some(zone);
    }

    let utc = captures!(
        r"(?:(?:^|[^A-Za-z])(?i:utc|gmt)|[a-z](?:UTC|Utc|GMT|Gmt))(?: ?([-+])(\d\d?):?([0-5]\d)?|$|[^A-Za-z])",
        &text
    );
    let found =
        utc.or_else(|| captures!(r"(?:^|[(\[])([-+])(\d\d):?([0-5]\d)(?:$|[)\]])", &text))?;

    let seconds = 3_600 * number::<i32>(&found, 2) + 60 * number::<i32>(&found, 3);
    let is_negative = found.get(1).is_some_and(|sign| sign.as_str() == "-");
    let offset = Offset::from_seconds(if is_negative { -seconds } else { seconds }).ok()?;
    Some(TimeZone::fixed(offset))
}
