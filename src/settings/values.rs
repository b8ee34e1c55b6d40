//! Parsers for setting values. Each converts one TOML value, or says what was expected.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use http::Uri;
use jiff::civil::Time;
use jiff::tz::TimeZone;
use toml::de::DeValue;

use super::limits::Quota;
use super::reader::{nearest, wrong};
use crate::base::clock::zone_named;

/// Parses a duration such as `500ms`, `10s`, `15m`, `2h` or `30d`.
pub fn parse_duration(text: &str) -> Option<Duration> {
    let span: jiff::Span = text.parse().ok()?;
    span.to_duration(jiff::SpanRelativeTo::days_are_24_hours())
        .ok()?
        .try_into()
        .ok()
}

/// A maximum request rate: `20/s`, `100/m` or `1/h`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Rate(Quota);

impl Rate {
    fn parse(text: &str) -> Option<Self> {
        let quota = Quota::with_units(text, ["s", "m", "h"])?;
        (quota.messages <= 10_000).then_some(Self(quota))
    }

    /// The minimum interval between the starts of two requests.
    pub fn gap(self) -> Duration {
        self.0.window / self.0.messages
    }
}

impl std::fmt::Display for Rate {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

/// A parser of strings. `expected` describes the valid ones in an error.
pub(crate) fn text<T>(
    expected: &str,
    parse: impl Fn(&str) -> Option<T>,
) -> impl Fn(&DeValue<'_>) -> Result<T, String> {
    move |value| {
        value
            .as_str()
            .and_then(&parse)
            .ok_or_else(|| wrong(value, expected))
    }
}

/// Like [`text`], for a string that is kept as it is.
pub(crate) fn text_if(
    expected: &str,
    is_valid: impl Fn(&str) -> bool,
) -> impl Fn(&DeValue<'_>) -> Result<String, String> {
    text(expected, move |text| {
        is_valid(text).then(|| text.to_owned())
    })
}

/// Makes a parser optional: `""` means that the key is not set.
pub(crate) fn unless_empty<T>(
    read: impl Fn(&DeValue<'_>) -> Result<T, String>,
) -> impl Fn(&DeValue<'_>) -> Result<Option<T>, String> {
    move |value| {
        if value.as_str() == Some("") {
            Ok(None)
        } else {
            read(value).map(Some)
        }
    }
}

/// A parser of arrays, whose error names every invalid entry.
pub(crate) fn list<T>(
    read: impl Fn(&DeValue<'_>) -> Result<T, String>,
) -> impl Fn(&DeValue<'_>) -> Result<Vec<T>, String> {
    move |value| {
        let entries = value
            .as_array()
            .ok_or_else(|| wrong(value, "an array in [ ]"))?;
        let results: Vec<_> = entries.iter().map(|entry| read(entry.get_ref())).collect();

        let errors: Vec<&str> = results
            .iter()
            .filter_map(|result| Some(result.as_ref().err()?.as_str()))
            .collect();
        if !errors.is_empty() {
            return Err(format!(
                "has an entry that {}",
                errors.join("; and one that ")
            ));
        }

        results.into_iter().collect()
    }
}

/// A parser of integers from `first` to `last`, inclusive.
pub(crate) fn whole(first: i64, last: i64) -> impl Fn(&DeValue<'_>) -> Result<u32, String> {
    move |value| {
        let number = integer(value).filter(|number| (first..=last).contains(number));
        let number = number.and_then(|number| u32::try_from(number).ok());
        number.ok_or_else(|| {
            let expected = format!("a number from {first} to {last}, without quotes");
            wrong(value, &expected)
        })
    }
}

pub(crate) fn integer(value: &DeValue<'_>) -> Option<i64> {
    let number = value.as_integer()?;
    i64::from_str_radix(number.as_str(), number.radix()).ok()
}

pub(crate) fn yes_or_no(value: &DeValue<'_>) -> Result<bool, String> {
    value
        .as_bool()
        .ok_or_else(|| wrong(value, "true or false, without quotes"))
}

/// A parser of durations from `first` to `last`, inclusive.
pub(crate) fn duration(
    first: &str,
    last: &str,
) -> impl Fn(&DeValue<'_>) -> Result<Duration, String> {
    move |value| {
        let given = value.as_str().and_then(parse_duration);
        let within = |given: &Duration| {
            parse_duration(first) <= Some(*given) && Some(*given) <= parse_duration(last)
        };
        given.filter(within).ok_or_else(|| {
            let expected = format!("a duration from {first} to {last}, like \"{last}\"");
            wrong(value, &expected)
        })
    }
}

/// Parses a size in bytes. Only zero may be written without a unit.
pub(crate) fn size(value: &DeValue<'_>) -> Result<u64, String> {
    let parse = |text: &str| {
        let units = [("KiB", 10), ("MiB", 20), ("GiB", 30), ("TiB", 40)];
        let (number, shift) = units
            .iter()
            .find_map(|(unit, shift)| Some((text.strip_suffix(unit)?, *shift)))
            .unwrap_or((text, 0));
        let bytes = number.parse::<u64>().ok()?.checked_mul(1 << shift)?;
        (shift > 0 || bytes == 0).then_some(bytes)
    };
    text("a size like \"64MiB\" or \"2GiB\", or \"0\"", parse)(value)
}

pub(crate) fn rate(value: &DeValue<'_>) -> Result<Rate, String> {
    text(
        "a rate like \"20/s\", \"100/m\" or \"1/h\", at most 10000",
        Rate::parse,
    )(value)
}

pub(crate) fn time_of_day(value: &DeValue<'_>) -> Result<Time, String> {
    text(
        "a time of day like \"08:00\"",
        crate::base::text::time::time_of_day,
    )(value)
}

pub(crate) fn zone(value: &DeValue<'_>) -> Result<TimeZone, String> {
    let name = value.as_str().unwrap_or_default();
    // "Etc/Unknown" is a name that stands for no zone.
    if let Some(zone) = zone_named(name)
        && !name.is_empty()
        && !zone.is_unknown()
    {
        return Ok(zone);
    }

    let known: Vec<String> = jiff::tz::db()
        .available()
        .map(|name| name.to_string())
        .collect();
    let hint = match nearest_zone(name, &known) {
        _ if known.is_empty() => {
            "; no time zone database was found: install the tzdata package".to_owned()
        }
        Some(near) => format!("; did you mean {near}?"),
        None => String::new(),
    };
    Err(format!(
        "{}{hint}",
        wrong(value, "a time zone like \"Asia/Seoul\"")
    ))
}

/// A spelling suggestion for a time zone. Only the name of a place is suggested: among
/// abbreviations and offsets, a single different character means a different time.
fn nearest_zone<'a>(name: &str, known: &'a [String]) -> Option<&'a str> {
    let city = |zone: &'a String| Some(zone.rsplit_once('/').filter(|(area, _)| *area != "Etc")?.1);
    let wanted = name.rsplit('/').next().filter(|city| city.len() > 4)?;
    let near = nearest(wanted, known.iter().filter_map(city))?;
    known
        .iter()
        .find(|zone| city(zone) == Some(near))
        .map(String::as_str)
}

/// Resolves a relative path against the directory of the settings file.
pub(crate) fn path(beside: &Path) -> impl Fn(&DeValue<'_>) -> Result<PathBuf, String> {
    move |value| {
        text("a path", |path| {
            (!path.is_empty()).then(|| beside.join(path))
        })(value)
    }
}

/// An HTTP or HTTPS URL. Errors do not quote it, because it may contain a password.
pub(crate) fn url(text: &str) -> Result<Uri, String> {
    let uri = text.parse::<Uri>().ok();
    let uri = uri.filter(|uri| matches!(uri.scheme_str(), Some("http" | "https")));
    let uri = uri.ok_or("is not a URL like \"https://api.example.com/send\"")?;

    let host = uri.host().unwrap_or_default();
    let authority = uri.authority().map_or("", |all| all.as_str());
    if authority.contains('@') {
        return Err(
            "contains a user name or password; secrets are not allowed in the settings file".into(),
        );
    }
    if host.is_empty() || (authority != host && uri.port_u16().is_none()) {
        return Err("has no host, or a port that is not a number".into());
    }

    Ok(uri)
}

pub(crate) fn is_loopback(uri: &Uri) -> bool {
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
}

/// Like `url`, but allows plain HTTP only to loopback or with `insecure_http`.
pub(crate) fn safe_url(insecure_http: bool) -> impl Fn(&DeValue<'_>) -> Result<Uri, String> {
    move |value| {
        let uri = url(value.as_str().unwrap_or_default())?;
        let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
        if uri.scheme_str() == Some("http") && !is_loopback(&uri) && !insecure_http {
            return Err(format!(
                "uses unencrypted http to {host}; use https, or set \
                 insecure_http = true"
            ));
        }
        Ok(uri)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The parsed value in debug format, or `-` for an error.
    fn read<T: std::fmt::Debug>(
        toml: &str,
        read: impl Fn(&DeValue<'_>) -> Result<T, String>,
    ) -> String {
        let value = DeValue::parse(toml).expect("TOML");
        read(value.get_ref()).map_or("-".into(), |value| format!("{value:?}"))
    }

    #[test]
    fn values_mean_what_people_expect() {
        let within = duration("1s", "2d");
        for (toml, expected) in [
            ("'1s'", "1s"),
            ("'90s'", "90s"),
            ("'15m'", "900s"),
            ("'2d'", "172800s"),
            ("'999ms'", "-"),
            ("'3d'", "-"),
            ("'5'", "-"),
            ("5", "-"),
            ("'-5s'", "-"),
            ("'1mo'", "-"),
        ] {
            assert_eq!(read(toml, &within), expected, "{toml}");
        }
        for (toml, expected) in [
            ("'0'", "0"),
            ("'64MiB'", "67108864"),
            ("'2GiB'", "2147483648"),
            ("'64'", "-"),
            ("'64MB'", "-"),
            ("'99999999999TiB'", "-"),
        ] {
            assert_eq!(read(toml, size), expected, "{toml}");
        }
        for (toml, expected) in [
            ("'08:00'", "08:00:00"),
            ("'23:59'", "23:59:00"),
            ("'24:00'", "-"),
            ("'0800'", "-"),
            ("800", "-"),
        ] {
            assert_eq!(read(toml, time_of_day), expected, "{toml}");
        }
        for (toml, expected) in [
            ("1", "1"),
            ("0x10", "16"),
            ("256", "256"),
            ("257", "-"),
            ("'5'", "-"),
            ("1.5", "-"),
        ] {
            assert_eq!(read(toml, whole(1, 256)), expected, "{toml}");
        }
    }

    #[test]
    fn a_rate_is_the_pause_between_two_requests() {
        for (text, gap_ms) in [("20/s", 50), ("120/m", 500), ("1/h", 3_600_000)] {
            let rate = Rate::parse(text).expect("a rate");
            assert_eq!(
                (rate.gap().as_millis(), rate.to_string().as_str()),
                (gap_ms, text)
            );
        }
        for text in [
            "", "20", "/s", "0/s", "-1/s", "1.5/s", "20/d", "20/ss", "10001/s",
        ] {
            assert_eq!(Rate::parse(text), None, "{text}");
        }
    }

    #[test]
    fn addresses_are_checked_and_never_repeated() {
        for (text, fits) in [
            ("https://api.example.com", true),
            ("http://127.0.0.1:7790/send", true),
            ("http://localhost:80", true),
            ("http://[::1]:7790/x", true),
            ("http://10.0.0.1", false),
            ("http://localhost.hunter2", false),
            ("ftp://hunter2", false),
            ("hunter2", false),
            ("https://me:hunter2@example.com", false),
            ("https:///hunter2", false),
            ("https://h/ hunter2", false),
            ("https://h:hunter2", false),
            ("", false),
        ] {
            let read = safe_url(false)(&DeValue::String(text.into()));
            assert_eq!(read.is_ok(), fits, "{text}: {read:?}");
            if !text.contains("localhost") {
                assert!(
                    read.is_ok() || !read.unwrap_err().contains("hunter2"),
                    "{text}"
                );
            }
        }
    }
}
