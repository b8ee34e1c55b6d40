//! The daily window in which advertising may be sent.
//!
//! A message is sent in the window of its due day or of the next day. A window that closes before
//! it opens spans midnight. A daylight saving change shortens a window rather than allowing a wrong
//! hour.

use jiff::civil::{Date, Time};
use jiff::tz::{TimeZone, offset};
use jiff::{Timestamp, ToSpan};

use super::{Stage, consent};
use crate::base::clock;
use crate::config::{Settings, WindowSettings};
use crate::model::message::Message;
use crate::model::recipient::Region;

/// The result of [`Window::judge`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Hours {
    /// The request must start before this time, in UTC milliseconds.
    Open(i64),
    /// The next window opens at this time, in UTC milliseconds.
    Opens(i64),
    /// The message's last window has passed.
    Over,
}

pub(super) const KOREAN_TIME: TimeZone = TimeZone::fixed(offset(9));

/// The advertising hours for each recipient. The default hours are those of Korean law, so on a
/// server abroad, a Korean number gets them in Korean time.
#[derive(Debug)]
pub(super) struct Windows {
    local: Window,
    /// `None` if Korean numbers get the local window too.
    korean: Option<Window>,
    region: Region,
}

impl Windows {
    pub(super) fn new(settings: &Settings) -> Self {
        let in_zone = |zone| Window::new(zone, settings.advertising.clone());
        let is_local =
            settings.advertising.is_written || settings.agent.zone_name() == "Asia/Seoul";
        Self {
            local: in_zone(settings.agent.timezone.clone()),
            korean: (!is_local).then(|| in_zone(KOREAN_TIME)),
            region: settings.agent.region,
        }
    }

    /// The window of the customers in the agent's own region.
    pub(super) fn usual(&self) -> &Window {
        match &self.korean {
            Some(korean) if self.region == Region::KOREA => korean,
            _ => &self.local,
        }
    }

    pub(super) fn is_any_open(&self, now_ms: i64) -> bool {
        let mut windows = self.korean.iter().chain([&self.local]);
        windows.any(|window| window.is_open(now_ms))
    }

    pub(super) fn of(&self, message: &Message) -> &Window {
        let Some(korean) = &self.korean else {
            return &self.local;
        };

        match consent::keys(message, self.region).first() {
            Some(number) if number.starts_with("+82") => korean,
            Some(number) if number.starts_with('+') => &self.local,
            _ => self.usual(),
        }
    }
}

/// The advertising hours in a time zone.
#[derive(Clone, Debug)]
pub(crate) struct Window {
    zone: TimeZone,
    settings: WindowSettings,
}

impl Window {
    /// Interprets `settings` in `zone`.
    pub(crate) fn new(zone: TimeZone, settings: WindowSettings) -> Self {
        Self { zone, settings }
    }

    /// Whether a message that is due at `due_ms` may go out at `now_ms`, and if not, when.
    pub(crate) fn judge(&self, due_ms: i64, stage: Stage, now_ms: i64) -> Hours {
        let WindowSettings {
            opens,
            closes,
            relay_until,
            ..
        } = self.settings;
        let due = clock::local(due_ms, &self.zone).date();

        // The previous day's window may span midnight.
        for day in [
            due.saturating_sub(1.day()),
            due,
            due.saturating_add(1.day()),
        ] {
            let end = |time: Time| {
                let end_day = if time <= opens {
                    day.saturating_add(1.day())
                } else {
                    day
                };
                self.ends(end_day, time)
            };
            let opens_ms = self.begins(day, opens);
            let last_begin_ms = end(relay_until);
            let closes_ms = end(closes);

            let until_ms = if stage == Stage::Request {
                closes_ms
            } else {
                last_begin_ms
            };
            if due_ms < last_begin_ms && opens_ms < last_begin_ms && now_ms < until_ms {
                return if now_ms < opens_ms {
                    Hours::Opens(opens_ms)
                } else {
                    Hours::Open(closes_ms)
                };
            }
        }
        Hours::Over
    }

    /// Whether a message that is due now can be claimed at once.
    pub(super) fn is_open(&self, now_ms: i64) -> bool {
        matches!(self.judge(now_ms, Stage::Claim, now_ms), Hours::Open(_))
    }

    /// The hours in which a message can be claimed, for display: `08:00 to 20:40`.
    pub(super) fn describe_starts(&self) -> String {
        let first = self.settings.opens.strftime("%H:%M");
        let last = self.settings.relay_until.strftime("%H:%M");
        let zone = if self.zone == KOREAN_TIME {
            ", Korean time"
        } else {
            ""
        };
        format!("{first} to {last}{zone}")
    }

    /// Resolves an ambiguous or skipped local time to the later instant.
    fn begins(&self, day: Date, time: Time) -> i64 {
        let moment = self
            .zone
            .to_ambiguous_timestamp(day.to_datetime(time))
            .later();
        moment.map_or(i64::MAX, Timestamp::as_millisecond)
    }

    /// Resolves an ambiguous or skipped local time to the earlier instant.
    fn ends(&self, day: Date, time: Time) -> i64 {
        let moment = self
            .zone
            .to_ambiguous_timestamp(day.to_datetime(time))
            .earlier();
        moment.map_or(i64::MIN, Timestamp::as_millisecond)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn window(zone: &str, opens: &str, closes: &str, relay_until: &str) -> Window {
        let time = |text: &str| text.parse().expect("a time");
        let settings = WindowSettings {
            opens: time(opens),
            closes: time(closes),
            relay_until: time(relay_until),
            is_written: true,
        };
        Window::new(TimeZone::get(zone).expect("a zone"), settings)
    }

    fn ms(text: &str) -> i64 {
        text.parse::<Timestamp>()
            .expect("a moment")
            .as_millisecond()
    }

    #[test]
    fn advertising_goes_out_on_its_day_or_the_next() {
        let claim = Stage::Claim;
        let request = Stage::Request;
        let day = window("Asia/Seoul", "08:00", "20:50", "20:40");
        let night = window("Asia/Seoul", "22:00", "06:00", "05:30");
        // Day and time, in Seoul; "+" is open, "-" is over, a time is when it opens.
        for (window, due, stage, now, expected) in [
            (&day, "02T10:00", claim, "02T07:59", "02T08:00"),
            (&day, "02T10:00", claim, "02T12:00", "+"),
            (&day, "02T10:00", claim, "02T20:39", "+"),
            (&day, "02T10:00", claim, "02T20:40", "03T08:00"),
            (&day, "02T10:00", request, "02T20:49", "+"),
            (&day, "02T10:00", request, "02T20:50", "03T08:00"),
            (&day, "02T10:00", claim, "03T08:00", "+"),
            (&day, "02T10:00", claim, "03T20:40", "-"),
            (&day, "02T02:00", claim, "02T02:00", "02T08:00"),
            (&day, "02T23:00", claim, "02T23:00", "03T08:00"),
            (&day, "02T23:00", claim, "03T12:00", "+"),
            (&day, "02T23:00", claim, "04T08:00", "-"),
            (&night, "02T22:30", claim, "02T23:00", "+"),
            (&night, "02T22:30", claim, "03T03:00", "+"),
            (&night, "02T22:30", claim, "03T05:30", "03T22:00"),
            (&night, "02T22:30", request, "03T05:59", "+"),
            (&night, "03T03:00", claim, "03T03:00", "+"), // the window that opened the day before
            (&night, "03T12:00", claim, "03T12:00", "03T22:00"),
        ] {
            let moment = |text: &str| ms(&format!("2026-12-{text}:00+09:00"));
            let expected = match expected {
                "+" => None,
                "-" => Some(Hours::Over),
                opens => Some(Hours::Opens(moment(opens))),
            };
            let hours = window.judge(moment(due), stage, moment(now));
            assert_eq!(
                (!matches!(hours, Hours::Open(_))).then_some(hours),
                expected,
                "{due} {stage:?} {now}"
            );
        }
    }

    #[test]
    fn no_moment_outside_the_hours_is_ever_open() {
        for zone in [
            "Asia/Seoul",
            "Europe/Berlin",
            "America/New_York",
            "Australia/Lord_Howe",
        ] {
            let tz = TimeZone::get(zone).expect("a zone");
            for (opens, closes, cut) in [
                ("08:00", "20:50", "20:40"),
                ("22:00", "02:15", "01:45"),
                ("00:00", "02:30", "02:10"),
            ] {
                let window = window(zone, opens, closes, cut);
                let opens = window.settings.opens;
                let closes = window.settings.closes;
                for quarter in 0..366 * 96 {
                    let now_ms = ms("2026-01-01T00:00:00Z") + quarter * 15 * 60_000;
                    let wall = Timestamp::from_millisecond(now_ms)
                        .expect("moment")
                        .to_zoned_datetime(tz.clone())
                        .time();
                    let is_inside = match opens < closes {
                        true => opens <= wall && wall < closes,
                        false => wall >= opens || wall < closes,
                    };
                    match window.judge(now_ms - 3 * 3_600_000, Stage::Request, now_ms) {
                        Hours::Open(until_ms) => {
                            assert!(is_inside && until_ms > now_ms, "{zone} {wall}")
                        }
                        Hours::Opens(next_ms) => assert!(next_ms > now_ms, "{zone} {wall}"),
                        Hours::Over => {}
                    }
                }
            }
        }
    }
}
