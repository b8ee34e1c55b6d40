//! Rules for whether a message may be sent now, where it goes, and when it is retried. They read
//! neither the clock nor a database. Length limits are in the adapters, because each vendor counts
//! differently.
//!
//! `Policy::judge` runs at ingest, before the claim and right before the request, because a message
//! can wait between any two of them. It applies the rules in this order, and the first that objects
//! decides:
//!
//! 1. Outside production, the recipient must be allowed (`environment.rs`).
//! 2. A message that depends on the time waits until the clock is trusted.
//! 3. Its deadline must not have passed.
//! 4. A late message is subject to its route's `max_age` and the quiet hours (`lateness.rs`).
//! 5. Advertising waits for its sending hours (`window.rs`, `kakao_hours.rs`).
//!
//! Opt-outs need the database, so callers look them up and pass them to `consent.rs`.
//!
//! The dispatcher can waive rule 2 for a transactional message (`src/engine/dispatcher/epoch.rs`).

pub(crate) mod channel;
pub(crate) mod consent;
pub(crate) mod environment;
pub(crate) mod fitness;
pub(crate) mod idempotency;
mod kakao_hours;
pub(crate) mod lateness;
pub(crate) mod opt_out_validity;
pub(crate) mod retry;
pub(crate) mod route;
pub(crate) mod window;

use self::environment::Environment;
use self::window::{Hours, Windows};
use crate::base::clock::{self, Now};
use crate::config::Settings;
use crate::model::message::{Class, Message};
use crate::model::reason::ReasonCode;
pub(crate) use crate::model::recipient::frozen as number;

/// The sending rules: test environment, deadlines, lateness and advertising hours.
#[derive(Debug)]
pub struct Policy {
    advertising: Windows,
    environment: Environment,
    settings: Settings,
}

/// Where the check runs. Claims of advertising stop earlier in the day than requests do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Stage {
    /// The relay, before ingest.
    TakeOver,
    /// The dispatcher, before its claim.
    Claim,
    /// The worker, right before the request.
    Request,
}

/// The result of [`Policy::judge`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// Send. The request must start before this time, in UTC milliseconds.
    Go(Option<i64>),
    /// Postpone.
    Wait {
        /// When to check again, in UTC milliseconds.
        until_ms: i64,
        /// Shown to operators.
        reason: String,
    },
    /// The message becomes SKIPPED.
    Skip(String),
    /// The message becomes EXPIRED.
    Expire(String),
}

/// Recheck interval while the clock is known to be wrong. Correcting the clock ends the wait early.
const CLOCK_RETRY_MS: i64 = 60_000;

/// 2001-09-09 in milliseconds. A smaller timestamp was meant as seconds.
const SECONDS_MAX: i64 = 1_000_000_000_000;

impl Policy {
    /// Builds the rules from the settings.
    pub fn new(settings: &Settings) -> Self {
        let agent = &settings.agent;
        Self {
            settings: settings.clone(),
            advertising: Windows::new(settings),
            environment: Environment::in_region(
                &agent.environment,
                &agent.allowed_recipients,
                agent.region,
            ),
        }
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.settings
    }

    /// The local day of a time, `YYYY-MM-DD`.
    pub fn day(&self, now_ms: i64) -> String {
        let zone = &self.settings.agent.timezone;
        clock::local(now_ms, zone).date().to_string()
    }

    /// Whether advertising that is due now could be sent at once.
    pub fn advertises(&self, now: Now) -> bool {
        now.trusted && self.advertising.usual().is_open(now.ms)
    }

    /// Like [`Self::advertises`], for a recipient in any country.
    pub(crate) fn advertises_anywhere(&self, now: Now) -> bool {
        now.trusted && self.advertising.is_any_open(now.ms)
    }

    /// The reason for which a claim would expire the message now.
    pub(crate) fn expiry(&self, message: &Message, age_from_ms: i64, now: Now) -> Option<String> {
        match self.judge_aged(message, age_from_ms, Stage::Claim, now) {
            Verdict::Expire(reason) => Some(reason),
            _ => None,
        }
    }

    /// When the advertising hours begin, if the message would wait for them once it is due at `due_ms`.
    pub(crate) fn opens_at(&self, message: &Message, due_ms: i64) -> Option<i64> {
        let message = Message {
            not_before_ms: due_ms,
            ..message.clone()
        };

        match self.judge_when_due(&message) {
            Verdict::Wait { until_ms, .. } if message.class == Class::Advertising => Some(until_ms),
            _ => None,
        }
    }

    /// What a claim would decide at the message's send time.
    pub(crate) fn judge_when_due(&self, message: &Message) -> Verdict {
        self.judge(message, Stage::Claim, Now::sure(message.not_before_ms))
    }

    /// Applies every rule except opt-outs, which are in [`consent`].
    pub fn judge(&self, message: &Message, stage: Stage, now: Now) -> Verdict {
        self.judge_aged(message, message.meant_ms(), stage, now)
    }

    /// Like [`Self::judge`], for a message in the inbox, which may have inherited its age.
    pub(crate) fn judge_aged(
        &self,
        message: &Message,
        age_from_ms: i64,
        stage: Stage,
        now: Now,
    ) -> Verdict {
        if !self.environment.allows_message(message) {
            return Verdict::Skip(
                ReasonCode::Environment
                    .with("this is a test system, and the recipient is not in allowed_recipients"),
            );
        }

        let is_scheduled = message.not_before_ms > message.created_at_ms;
        let is_advertising = message.class == Class::Advertising;
        let depends_on_time = is_scheduled || is_advertising || message.expires_at_ms.is_some();
        if !now.trusted && (depends_on_time || self.is_late(message, age_from_ms, now.ms)) {
            return wait_for_clock(now);
        }

        let deadline_ms = message.expires_at_ms.unwrap_or(i64::MAX);
        if deadline_ms < SECONDS_MAX {
            return Verdict::Expire(
                ReasonCode::Deadline
                    .with("expires_at_ms takes milliseconds, and this looks like seconds"),
            );
        }
        if deadline_ms <= now.ms {
            return Verdict::Expire(ReasonCode::Deadline.with("expires_at_ms has passed"));
        }

        if let Some(verdict) = self.judge_lateness(message, age_from_ms, now.ms) {
            return verdict;
        }

        if !is_advertising {
            return Verdict::Go(message.expires_at_ms);
        }
        self.judge_hours(message, stage, now.ms)
    }

    /// Applies the sending hours to an advertisement.
    fn judge_hours(&self, message: &Message, stage: Stage, now_ms: i64) -> Verdict {
        let deadline_ms = message.expires_at_ms.unwrap_or(i64::MAX);
        let due_ms = wanted_ms(message, now_ms);
        let is_brand = kakao_hours::apply_to(&self.settings, message);
        let window = self.advertising.of(message);
        let hours = if is_brand {
            kakao_hours::judge(window, due_ms, stage, now_ms)
        } else {
            window.judge(due_ms, stage, now_ms)
        };

        match hours {
            Hours::Open(until_ms) => Verdict::Go(Some(until_ms.min(deadline_ms))),
            Hours::Opens(at_ms) if at_ms < deadline_ms => {
                let is_window_open = matches!(window.judge(due_ms, stage, now_ms), Hours::Open(_));
                let detail = if is_brand && is_window_open {
                    format!(
                        "a Kakao brand message is sent only from {}",
                        kakao_hours::DESCRIPTION
                    )
                } else {
                    format!("advertising is sent only from {}", window.describe_starts())
                };
                Verdict::Wait {
                    until_ms: at_ms,
                    reason: ReasonCode::Window.with(detail),
                }
            }
            Hours::Opens(_) => Verdict::Expire(
                ReasonCode::Window.with("it would expire before the advertising hours begin again"),
            ),
            Hours::Over => Verdict::Expire(
                ReasonCode::Window
                    .with("it could not be sent on the day it was due or the day after"),
            ),
        }
    }
}

/// Postpones a message until the clock may be trusted.
pub(crate) fn wait_for_clock(now: Now) -> Verdict {
    let until_ms = if now.trusted_from_ms > now.ms {
        now.trusted_from_ms
    } else {
        now.ms + CLOCK_RETRY_MS
    };

    Verdict::Wait {
        until_ms,
        reason: ReasonCode::Clock.with(
            "this server's clock is not synchronised, and the message depends on the time of day",
        ),
    }
}

/// The intended send time: now, if the message is unscheduled and the application's clock was wrong
/// at the insert.
fn wanted_ms(message: &Message, now_ms: i64) -> i64 {
    let is_scheduled = message.not_before_ms > message.created_at_ms;
    let is_plausible = (SECONDS_MAX..=now_ms).contains(&message.not_before_ms);
    if is_scheduled || is_plausible {
        message.not_before_ms
    } else {
        now_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn policy(environment: &str) -> Policy {
        let text = format!(
            "[[destination]]\ntype = 'http'\nname = 'd'\nurl = 'https://d.example'\n
             [agent]\nenvironment = '{environment}'\nallowed_recipients = ['010-0000-0001']"
        );
        Policy::new(&text.parse().expect("settings"))
    }

    /// A day in December and a time, in Seoul.
    pub(super) fn in_december(text: &str) -> i64 {
        ms(&format!("2026-12-{text}"))
    }

    fn ms(text: &str) -> i64 {
        format!("{text}+09:00")
            .parse::<jiff::Timestamp>()
            .expect("a moment")
            .as_millisecond()
    }

    fn message(class: Class, not_before: &str, expires_at_ms: Option<i64>) -> Message {
        Message {
            class,
            not_before_ms: ms(not_before),
            expires_at_ms,
            created_at_ms: ms(not_before),
            ..Message::for_tests("ow-1")
        }
    }

    fn word(verdict: &Verdict) -> &'static str {
        match verdict {
            Verdict::Go(_) => "go",
            Verdict::Wait { .. } => "wait",
            Verdict::Skip(_) => "skip",
            Verdict::Expire(_) => "expire",
        }
    }

    #[test]
    fn deadlines_windows_and_both_together() {
        let noon = "2026-11-30T12:00:00";
        for (class, due, deadline, stage, now, expected) in [
            (
                Class::Transactional,
                noon,
                None,
                Stage::Request,
                "2026-11-30T03:00:00",
                "go",
            ),
            (
                Class::Transactional,
                noon,
                Some("2026-11-30T12:30:00"),
                Stage::Request,
                "2026-11-30T12:29:59.999",
                "go",
            ),
            (
                Class::Transactional,
                noon,
                Some("2026-11-30T12:30:00"),
                Stage::Request,
                "2026-11-30T12:30:00",
                "expire",
            ),
            (
                Class::Advertising,
                noon,
                None,
                Stage::Claim,
                "2026-11-30T20:39:59.999",
                "go",
            ),
            (
                Class::Advertising,
                noon,
                None,
                Stage::Claim,
                "2026-11-30T20:40:00",
                "wait",
            ),
            (
                Class::Advertising,
                noon,
                None,
                Stage::Request,
                "2026-11-30T20:49:59.999",
                "go",
            ),
            (
                Class::Advertising,
                noon,
                None,
                Stage::Request,
                "2026-11-30T20:50:00",
                "wait",
            ),
            (
                Class::Advertising,
                noon,
                None,
                Stage::Request,
                "2026-12-01T09:00:00",
                "go",
            ),
            (
                Class::Advertising,
                noon,
                None,
                Stage::Request,
                "2026-12-02T09:00:00",
                "expire",
            ),
            // The deadline precedes the next window, so waiting is pointless.
            (
                Class::Advertising,
                noon,
                Some("2026-12-01T08:00:00"),
                Stage::Claim,
                "2026-11-30T20:40:00",
                "expire",
            ),
            (
                Class::Advertising,
                noon,
                Some("2026-12-01T08:00:01"),
                Stage::Claim,
                "2026-11-30T20:40:00",
                "wait",
            ),
        ] {
            let message = message(class, due, deadline.map(ms));
            let verdict = policy("production").judge(&message, stage, Now::sure(ms(now)));
            assert_eq!(
                word(&verdict),
                expected,
                "{class:?} {stage:?} {now}: {verdict:?}"
            );
        }
    }

    #[test]
    fn a_request_begins_before_the_window_closes_and_before_the_deadline() {
        let now = ms("2026-11-30T12:00:00");
        let closes = ms("2026-11-30T20:50:00");
        for (class, deadline, expected) in [
            (Class::Transactional, None, None),
            (Class::Transactional, Some(now + 5), Some(now + 5)),
            (Class::Advertising, None, Some(closes)),
            (Class::Advertising, Some(now + 5), Some(now + 5)),
            (Class::Advertising, Some(closes + 5), Some(closes)),
        ] {
            let message = message(class, "2026-11-30T10:00:00", deadline);
            let verdict = policy("production").judge(&message, Stage::Request, Now::sure(now));
            assert_eq!(verdict, Verdict::Go(expected), "{class:?} {deadline:?}");
        }
    }

    #[test]
    fn outside_production_only_listed_recipients_get_anything() {
        let now = ms("2026-11-30T12:00:00");
        for stage in [Stage::TakeOver, Stage::Claim, Stage::Request] {
            let mut message = message(Class::Transactional, "2026-11-30T10:00:00", None);
            assert_eq!(
                policy("staging").judge(&message, stage, Now::sure(now)),
                Verdict::Go(None)
            );
            message.recipient = "01099999999".into();
            assert_eq!(
                word(&policy("staging").judge(&message, stage, Now::sure(now))),
                "skip"
            );
            assert_eq!(
                policy("production").judge(&message, stage, Now::sure(now)),
                Verdict::Go(None)
            );
        }
    }

    #[test]
    fn while_the_clock_may_be_wrong_only_what_does_not_depend_on_it_goes_out() {
        let noon = "2026-11-30T12:00:00";
        let now = Now {
            trusted: false,
            ..Now::sure(ms(noon))
        };
        for (class, due_in_ms, deadline, expected) in [
            (Class::Transactional, 0, None, "go"),
            (Class::Advertising, 0, None, "wait"),
            (Class::Transactional, 1, None, "wait"),
            (Class::Transactional, 0, Some(3_600_000), "wait"),
            (Class::Transactional, 0, Some(-3_600_000), "wait"),
        ] {
            let mut message = message(class, noon, deadline.map(|offset| now.ms + offset));
            message.not_before_ms += due_in_ms;
            let verdict = policy("production").judge(&message, Stage::Request, now);
            assert_eq!(
                word(&verdict),
                expected,
                "{class:?} {due_in_ms} {deadline:?}"
            );
        }
    }

    #[test]
    fn advertising_that_a_wrong_clock_has_dated_is_wanted_today() {
        let now = ms("2026-11-30T12:00:00");
        for (inserted, due_in_ms, expected) in [
            ("2026-11-28T12:00:00", 0, "expire"),
            ("1970-01-01T12:00:00", 0, "go"),
            ("2029-11-30T12:00:00", 0, "go"),
            ("2029-11-30T12:00:00", 1, "wait"), // explicitly scheduled
        ] {
            let mut message = message(Class::Advertising, inserted, None);
            message.not_before_ms += due_in_ms;
            let verdict = policy("production").judge(&message, Stage::Claim, Now::sure(now));
            assert_eq!(word(&verdict), expected, "{inserted}: {verdict:?}");
        }
    }

    #[test]
    fn the_local_day_is_the_settings_zone_s() {
        let policy = policy("production");
        assert_eq!(policy.day(ms("2026-11-30T23:59:59.999")), "2026-11-30");
        assert_eq!(policy.day(ms("2026-12-01T00:00:00")), "2026-12-01");
        assert_eq!(policy.day(ms("2026-11-30T00:00:00")), "2026-11-30");
    }
}
