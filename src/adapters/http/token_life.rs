//! Reads a token's lifetime from a login's response.
//!
//! Only `expires_in` is standard, and it is believed. Any other field is a guess, so it can only
//! shorten the default: a wrong guess then costs an early login, and nothing else.

use std::time::Duration;

use jiff::civil::DateTime;
use jiff::tz::Offset;
use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use crate::adapters::short_text;
use crate::base::text::pattern::{captures, is_match};
use crate::net::pace::{http_date_ms, unix_ms};

const DEFAULT_LIFE: Duration = Duration::from_secs(3_600);
const LIFE_MAX: Duration = Duration::from_secs(86_400);

/// A smaller number without a unit may be minutes, hours or days.
const BARE_SECONDS_MIN: f64 = 60.0;
/// The zones in which a time without an offset is read. The earliest reading that is ahead counts.
const ZONES: [Offset; 2] = [Offset::UTC, Offset::constant(9)];

/// `objects` are those around the token, from the nearest to the whole response. `now_ms` is the
/// server's time, as far as it is known.
pub(super) fn read(objects: &[&Value], now_ms: i64) -> Duration {
    let mut nearest_and_top = objects.first().into_iter().chain(objects.last());
    if let Some(life) = nearest_and_top.find_map(|object| standard(object)) {
        return life.min(LIFE_MAX);
    }

    let mut life = DEFAULT_LIFE;
    for object in objects {
        let now_ms = stated_now_ms(object).unwrap_or(now_ms);
        let fields = object.as_object().into_iter().flatten();
        // As in {"expiry": 2, "unit": "hours"}, whose number would be taken for seconds.
        if fields
            .clone()
            .any(|(name, _)| is_match!(r"(?i)unit$", name))
        {
            continue;
        }

        for (name, value) in fields {
            if let Some(guess) = guess(name, value, now_ms) {
                life = life.min(guess);
            }
        }
    }
    life
}

fn standard(object: &Value) -> Option<Duration> {
    // Some servers send the number as a string.
    let seconds = short_text(&object["expires_in"])?.parse().ok()?;
    Duration::try_from_secs_f64(seconds).ok()
}

/// The server's time, which PortOne gives beside the expiry.
fn stated_now_ms(object: &Value) -> Option<i64> {
    unix_ms(object["now"].as_f64()?)
}

/// The lifetime that a field states. `None` if it states none, or if that has passed.
fn guess(name: &str, value: &Value, now_ms: i64) -> Option<Duration> {
    let name = name.to_ascii_lowercase().replace(['_', '-', '.'], "");
    let unit = unit_of_lifetime(&name)?;
    let text = short_text(value)?;

    let is_small = text
        .parse()
        .is_ok_and(|number: f64| number < BARE_SECONDS_MIN);
    let is_form_of_expires_in = is_match!(r"exp[a-z]*in(?:time)?$", &name);
    if is_small && unit.is_empty() && !is_form_of_expires_in {
        return None;
    }

    let until = |end_ms: i64| end_ms.saturating_sub(now_ms);
    let mut readings_ms = Vec::from_iter(ends_ms(&text).into_iter().map(until));
    if readings_ms.is_empty() {
        readings_ms.extend(duration_ms(&text, unit));
    }

    let left_ms = readings_ms.into_iter().filter(|left| *left > 0).min()?;
    Some(Duration::from_millis(left_ms.unsigned_abs()))
}

/// The unit at the end of a lifetime's name, which may be empty. `None` for any other name, such as
/// that of a refresh token's lifetime.
fn unit_of_lifetime(name: &str) -> Option<&str> {
    let found = captures!(
        r"^(?:access|auth|session|jwt)?(?:token)?(?:expir(?:es|ed|e|y|ation)|exp|ttl|lifetime|maxage|validity|valid(?:for|until|to|till))(?:in|at|on|after)?(?:date)?(?:time|timestamp|dt|ts|utc)?(ms|millis|milliseconds|s|secs?|seconds|mins?|minutes|)$",
        name
    );
    Some(found?.get(1)?.as_str())
}

/// Reads a number in its unit, or a text such as `15m`.
fn duration_ms(text: &str, unit: &str) -> Option<i64> {
    let Ok(number) = text.parse::<f64>() else {
        let duration: SignedDuration = text.parse().ok()?;
        return duration.as_millis().try_into().ok();
    };

    let unit_ms = match unit {
        "ms" | "millis" | "milliseconds" => 1.0,
        "min" | "mins" | "minutes" => 60_000.0,
        // 1800000 is half an hour, rather than 500 hours.
        "" if number % 60_000.0 == 0.0 => 1.0,
        _ => 1_000.0,
    };
    Some((number * unit_ms) as i64)
}

/// The moments that a text may mean. Empty if it is no time.
fn ends_ms(text: &str) -> Vec<i64> {
    if is_match!(r"^20\d{12}$", text) {
        return in_each_zone(DateTime::strptime("%Y%m%d%H%M%S", text).ok());
    }
    if let Ok(number) = text.parse() {
        return Vec::from_iter(unix_ms(number));
    }

    let exact = text.parse().ok().map(Timestamp::as_millisecond);
    match exact.or_else(|| http_date_ms(text)) {
        Some(end_ms) => vec![end_ms],
        None => in_each_zone(text.replace('/', "-").parse().ok()),
    }
}

fn in_each_zone(time: Option<DateTime>) -> Vec<i64> {
    let moments = ZONES
        .iter()
        .filter_map(|zone| zone.to_timestamp(time?).ok());
    Vec::from_iter(moments.map(Timestamp::as_millisecond))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_names_than_expires_in_only_shorten_the_hour() {
        // That is 21:00 in Korea, and 1784548800 in Unix time.
        let now: Timestamp = "2026-07-20T12:00:00Z".parse().unwrap();

        for (fields, seconds) in [
            (r#""token_type": "Bearer""#, 3_600),
            (r#""expires_in": 7200, "ttl": 5"#, 7_200),
            (r#""expires_in": "600", "is_expires": "N""#, 600),
            (r#""expires_in": 9999999"#, 86_400),
            (r#""expires_in": "15m""#, 900),
            (r#""expiresIn": 4"#, 4),
            (r#""expiresIn": 86400"#, 3_600),
            (r#""expiresIn": 1800000"#, 1_800),
            (r#""expire_in": "1200""#, 1_200),
            (r#""expires_in_ms": 4000"#, 4),
            (r#""expiresInSeconds": 300"#, 300),
            (r#""expires_in_minutes": 10"#, 600),
            (r#""accessTokenExpiresIn": 900, "ttl": 1200"#, 900),
            (r#""refresh_expires_in": 60, "refreshTokenTtl": 60"#, 3_600),
            (r#""expires_at": 1784549400"#, 600),
            (r#""expiresAt": 1784549400000"#, 600),
            (r#""exp": "1784549400""#, 600),
            (r#"".expires": "Mon, 20 Jul 2026 12:10:00 GMT""#, 600),
            (r#""expires_at": "2026-07-20 12:10:00""#, 600),
            (r#""token_expiry": "soon""#, 3_600),
            // PortOne, whose clock differs from ours.
            (r#""now": 1700000000, "expired_at": 1700001800"#, 1_800),
            // BizPpurio, Popbill and Infobank.
            (r#""expired": "20260720211000""#, 600),
            (r#""expired": 20260720211000"#, 600),
            (r#""expired": "20260721210000""#, 3_600),
            (r#""expiration": "2026-07-20T12:30:00.000Z""#, 1_800),
            (r#""expired": "2026-07-20T21:20:00+09:00""#, 1_200),
            // Only the name can say that a small number is in seconds.
            (r#""expires": 7"#, 3_600),
            (
                r#""ttl": "24", "validity": 0.5, "expires_after": 59"#,
                3_600,
            ),
            (r#""expires": 7, "ttl": 60"#, 60),
            (r#""expires": 299"#, 299),
            (r#""expires": "30s""#, 30),
            (r#""ttl_seconds": 7"#, 7),
            (r#""accessTokenExpireIn": 7"#, 7),
            // It has passed, or is no lifetime.
            (r#""expiry": 2, "unit": "hours""#, 3_600),
            (r#""expires_at": 1784548799"#, 3_600),
            (r#""expiration": "2026-07-20T11:00:00Z""#, 3_600),
            (r#""expired": "20260720110000""#, 3_600),
            (r#""expiresIn": 0, "ttl": -1, "expired": false"#, 3_600),
            (r#""expiry": "NaN", "ttl": "inf", "exp": 1e300"#, 3_600),
        ] {
            let json = serde_json::from_str(&format!("{{{fields}}}")).unwrap();
            let life = read(&[&json], now.as_millisecond());
            assert_eq!(life, Duration::from_secs(seconds), "{fields}");
        }
    }
}
