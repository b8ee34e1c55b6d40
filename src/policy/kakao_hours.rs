//! Kakao delivers brand messages to Korean numbers only from 08:00 to 20:50, Korean time, and fails
//! them outside these hours.
//!
//! Such a message therefore goes only while both the configured window and Kakao's are open.

use jiff::civil::time;

use super::Stage;
use super::window::{Hours, KOREAN_TIME, Window};
use crate::config::{Settings, WindowSettings};
use crate::model::content::{self, Native};
use crate::model::message::Message;
use crate::model::recipient;

/// The hours in which a message can be claimed.
pub(super) const DESCRIPTION: &str = "08:00 to 20:40, Korean time";

/// Whether the vendor gets a brand part of this rendered message, for a customer in Korea.
pub(super) fn apply_to(settings: &Settings, message: &Message) -> bool {
    let is_brand = match settings.neutral_destination(message.destination.as_str()) {
        Some(destination) if content::is_neutral(&message.payload) => {
            let takes_brand = destination
                .capabilities()
                .neutral
                .is_some_and(|channels| channels.brand);
            takes_brand && content::is_brand(&message.payload)
        }
        _ => Native::parse(&message.payload).has_brand_channel(),
    };
    if !is_brand {
        return false;
    }

    let region = content::region(&message.payload).unwrap_or(recipient::Region::KOREA);
    recipient::may_go_to_korea(&message.recipient, &message.payload, region)
}

/// Like [`Window::judge`], for the times that `configured` shares with Kakao's hours.
pub(super) fn judge(configured: &Window, due_ms: i64, stage: Stage, now_ms: i64) -> Hours {
    let kakao = Window::new(
        KOREAN_TIME,
        WindowSettings {
            opens: time(8, 0, 0, 0),
            closes: time(20, 50, 0, 0),
            relay_until: time(20, 40, 0, 0),
            is_written: false,
        },
    );

    // Each pass moves to a later opening, and the configured window is over after two days.
    let mut at_ms = now_ms;
    loop {
        // Kakao does not care when the message was due, so any time that today's window covers will
        // do.
        let recently_ms = at_ms - 3_600_000;
        let configured_hours = configured.judge(due_ms, stage, at_ms);
        let kakao_hours = kakao.judge(recently_ms, stage, at_ms);

        match (configured_hours, kakao_hours) {
            (Hours::Over, _) | (_, Hours::Over) => return Hours::Over,
            (Hours::Opens(opens_ms), _) | (_, Hours::Opens(opens_ms)) => at_ms = opens_ms,
            (Hours::Open(_), Hours::Open(_)) if at_ms > now_ms => return Hours::Opens(at_ms),
            (Hours::Open(first_ms), Hours::Open(second_ms)) => {
                return Hours::Open(first_ms.min(second_ms));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policy::tests::in_december as ms;

    #[test]
    fn both_windows_must_be_open() {
        let window = |opens, closes| {
            let settings = WindowSettings {
                opens: time(opens, 0, 0, 0),
                closes: time(closes, 0, 0, 0),
                relay_until: time(closes - 1, 50, 0, 0),
                is_written: true,
            };
            Window::new(KOREAN_TIME, settings)
        };

        for (configured, stage, now, expected) in [
            (
                window(6, 23),
                Stage::Claim,
                "02T07:00",
                Hours::Opens(ms("02T08:00")),
            ),
            (
                window(6, 23),
                Stage::Claim,
                "02T12:00",
                Hours::Open(ms("02T20:50")),
            ),
            (
                window(6, 23),
                Stage::Claim,
                "02T20:45",
                Hours::Opens(ms("03T08:00")),
            ),
            (
                window(6, 23),
                Stage::Request,
                "02T20:45",
                Hours::Open(ms("02T20:50")),
            ),
            (window(6, 23), Stage::Claim, "03T21:00", Hours::Over),
            (
                window(10, 18),
                Stage::Claim,
                "02T09:00",
                Hours::Opens(ms("02T10:00")),
            ),
            (
                window(10, 18),
                Stage::Claim,
                "02T12:00",
                Hours::Open(ms("02T18:00")),
            ),
            (window(22, 6), Stage::Claim, "02T23:00", Hours::Over),
        ] {
            assert_eq!(
                judge(&configured, ms("02T07:00"), stage, ms(now)),
                expected,
                "{now}"
            );
        }
    }
}
