//! Times as people write them.

use jiff::civil::{Date, DateTime, Time};
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp, ToSpan, ZonedDateTime};

use crate::clock;
use crate::operator::{Kind, Refusal};

/// Which way a span or a time of day points.
#[derive(Clone, Copy, PartialEq)]
pub enum Towards {
    /// `2h` is two hours ago, `18:00` the last one.
    Past,
    /// `2h` is in two hours, `18:00` the next one.
    Future,
}

/// A time as people write it, in UTC milliseconds.
pub fn moment(text: &str, towards: Towards, zone: &TimeZone) -> Result<i64, Refusal> {
    let moment = parse(text, towards, &clock::local(clock::wall_ms(), zone)).ok_or_else(|| {
        let text =
            format!("{text:?} is not a time. Write it like 2h, 18:00, 2026-12-01 or '2026-12-01 18:00'");
        Refusal::new(Kind::Usage, text)
    })?;
    Ok(moment.timestamp().as_millisecond())
}

/// A time that is still to come.
pub fn future(text: &str, zone: &TimeZone) -> Result<i64, Refusal> {
    let begun_ms = clock::wall_ms();
    let ms = moment(text, Towards::Future, zone)?;
    if ms < begun_ms {
        return Err(Refusal::new(Kind::Usage, format!("{text:?} has passed already. Is the year right?")));
    }
    Ok(ms)
}

fn parse(text: &str, towards: Towards, now: &ZonedDateTime) -> Option<ZonedDateTime> {
    let zone = || now.time_zone().clone();
    if let Ok(moment) = text.parse::<Timestamp>() {
        return Some(moment.to_zoned_datetime(zone()));
    }
    if let Ok(span) = text.parse::<Span>() {
        return match towards {
            Towards::Past => now.checked_sub(span.abs()).ok(),
            Towards::Future => now.checked_add(span.abs()).ok(),
        };
    }
    if let (true, Ok(time)) = (text.contains(':') && !text.contains('-'), text.parse::<Time>()) {
        let today = now.date().to_datetime(time).to_zoned_datetime(zone()).ok()?;
        return match towards {
            Towards::Past if today > *now => today.checked_sub(1.day()).ok(),
            Towards::Future if today < *now => today.checked_add(1.day()).ok(),
            _ => Some(today),
        };
    }
    let moment = text.parse::<DateTime>().or_else(|_| text.parse::<Date>().map(DateTime::from));
    moment.ok()?.to_zoned_datetime(zone()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_as_people_write_them() {
        let now: ZonedDateTime = "2026-11-30T16:40:00[Asia/Seoul]".parse().expect("a time");
        for (text, past, future) in [
            ("2h", "2026-11-30T14:40", "2026-11-30T18:40"),
            ("1d", "2026-11-29T16:40", "2026-12-01T16:40"),
            ("18:00", "2026-11-29T18:00", "2026-11-30T18:00"),
            ("08:30", "2026-11-30T08:30", "2026-12-01T08:30"),
            ("2026-12-01", "2026-12-01T00:00", "2026-12-01T00:00"),
            ("2026-12-01 18:00", "2026-12-01T18:00", "2026-12-01T18:00"),
            ("2026-12-01T18:00:00+02:00", "2026-12-02T01:00", "2026-12-02T01:00"),
        ] {
            for (towards, expected) in [(Towards::Past, past), (Towards::Future, future)] {
                let found = parse(text, towards, &now).unwrap_or_else(|| panic!("{text}"));
                assert_eq!(found.strftime("%Y-%m-%dT%H:%M").to_string(), expected, "{text}");
            }
        }
        for text in ["", "tomorrow", "25:00", "1796111111", "2026-13-01"] {
            assert_eq!(parse(text, Towards::Past, &now), None, "{text}");
        }
    }
}
