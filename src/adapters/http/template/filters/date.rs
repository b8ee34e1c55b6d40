//! The filter `date`.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::fmt::strtime;
use jiff::tz::TimeZone;
use minijinja::value::Kwargs;
use minijinja::{Error, State};

use crate::adapters::http::template::refusal::BadInput;
use crate::base::clock::bundled_zone;

pub(super) fn filter(
    state: &State,
    time_ms: String,
    format: &str,
    zone: Option<&str>,
    named: Kwargs,
) -> Result<String, Error> {
    let zone = zone.or(named.get("zone")?);
    named.assert_all_used()?;

    let time_ms = time_ms.parse().map_err(|_| BadInput::NotTime)?;
    let text = formatted(time_ms, format, zone)?;
    match other_notation(time_ms) {
        // A login has no message to park, so a refusal would stop its destination.
        Some(why) if state.lookup("message_id").is_some() => Err(why.into()),
        _ => Ok(text),
    }
}

/// Recognises a time that is probably not in milliseconds. A birthday in January 1970 and a long
/// duration are as small as Unix seconds, but they are whole half hours.
fn other_notation(number: i64) -> Option<BadInput> {
    const HALF_HOUR_MS: i64 = 1_800_000;

    match number {
        1_000_000_000..=4_000_000_000 if number % HALF_HOUR_MS != 0 => Some(BadInput::Seconds),
        20_000_000..21_000_000 if is_date_and_time(number * 1_000_000) => {
            Some(BadInput::DateDigits)
        }
        20_000_000_000_000..21_000_000_000_000 if is_date_and_time(number) => {
            Some(BadInput::DateDigits)
        }
        _ => None,
    }
}

fn is_date_and_time(digits: i64) -> bool {
    DateTime::strptime("%Y%m%d%H%M%S", digits.to_string()).is_ok()
}

/// Formats milliseconds since 1970, by default in UTC.
pub(crate) fn formatted(
    time_ms: i64,
    format: &str,
    zone: Option<&str>,
) -> Result<String, BadInput> {
    let zone = match zone {
        // Unlike `zone_named`, the library does not read the file again for each message.
        Some(name) => {
            TimeZone::get(name).or_else(|_| bundled_zone(name).ok_or(BadInput::UnknownZone))?
        }
        None => TimeZone::UTC,
    };

    let time = Timestamp::from_millisecond(time_ms).map_err(|_| BadInput::NotTime)?;

    // Without a %, it is in another notation, such as yyyyMMdd, and would be sent as it is.
    if !format.contains('%') {
        return Err(BadInput::DateFormat);
    }
    strtime::format(format, &time.to_zoned_datetime(zone)).map_err(|_| BadInput::DateFormat)
}
