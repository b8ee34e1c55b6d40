//! The rules for messages that are late, as after an outage: quiet hours, and a route's `max_age`.
//!
//! A message's age counts from `age_from_ms`: see `src/store/inbox/record/age.rs`.

use jiff::ToSpan;

use super::{Policy, SECONDS_MAX, Verdict, route};
use crate::base::clock;
use crate::base::text::format;
use crate::model::message::{Class, Message};
use crate::model::reason::ReasonCode;

/// Quiet hours apply to a message that is later than this.
pub(crate) const LATE_AFTER_MS: i64 = 3_600_000;

/// How long ago a message was meant to go. Zero if the application's clock was plainly wrong at the
/// insert.
pub(crate) fn age_ms(meant_ms: i64, now_ms: i64) -> i64 {
    if meant_ms < SECONDS_MAX {
        0
    } else {
        (now_ms - meant_ms).max(0)
    }
}

impl Policy {
    /// Whether the quiet hours can apply to a message. Priority 0 is exempt, and advertising has
    /// its own hours.
    fn has_quiet_hours(&self, message: &Message) -> bool {
        self.settings.agent.quiet_hours.is_some()
            && message.priority != 0
            && message.class != Class::Advertising
    }

    pub(crate) fn depends_on_age(&self, message: &Message) -> bool {
        self.has_quiet_hours(message) || route::max_age(&self.settings, &message.kind).is_some()
    }

    /// Whether the message is so late that the quiet hours or `max_age` can stop it.
    pub(crate) fn is_late(&self, message: &Message, age_from_ms: i64, now_ms: i64) -> bool {
        self.waits_when_quiet(message, age_from_ms, now_ms)
            || self.too_old(&message.kind, age_from_ms, now_ms).is_some()
    }

    fn waits_when_quiet(&self, message: &Message, age_from_ms: i64, now_ms: i64) -> bool {
        self.has_quiet_hours(message) && age_ms(age_from_ms, now_ms) > LATE_AFTER_MS
    }

    /// The reason to expire a message, if it is older than its route's `max_age` at this time.
    pub(crate) fn too_old(&self, kind: &str, meant_ms: i64, at_ms: i64) -> Option<String> {
        let max_ms = clock::ms(route::max_age(&self.settings, kind)?);
        if age_ms(meant_ms, at_ms) < max_ms {
            return None;
        }

        Some(ReasonCode::MaxAge.with(format_args!(
            "it was not sent within its route's max_age of {}",
            format::span(max_ms)
        )))
    }

    /// When the quiet hours end, if they are in force now.
    pub(crate) fn quiet_until(&self, now_ms: i64) -> Option<i64> {
        let (from, until) = self.settings.agent.quiet_hours?;
        let zone = &self.settings.agent.timezone;
        let now = clock::local(now_ms, zone);

        let has_begun = now.time() >= from;
        let is_before_end = now.time() < until;
        let is_quiet = if from < until {
            has_begun && is_before_end
        } else {
            // The quiet hours span midnight.
            has_begun || is_before_end
        };
        if !is_quiet {
            return None;
        }

        let day = if is_before_end {
            now.date()
        } else {
            now.date().saturating_add(1.day())
        };
        let end = zone
            .to_ambiguous_timestamp(day.to_datetime(until))
            .later()
            .ok()?;
        Some(end.as_millisecond())
    }

    /// Applies `max_age` and the quiet hours. Returns `None` if neither keeps the message from
    /// being sent now.
    pub(crate) fn judge_lateness(
        &self,
        message: &Message,
        age_from_ms: i64,
        now_ms: i64,
    ) -> Option<Verdict> {
        let too_old_at = |at_ms| self.too_old(&message.kind, age_from_ms, at_ms);
        if let Some(reason) = too_old_at(now_ms) {
            return Some(Verdict::Expire(reason));
        }
        if !self.waits_when_quiet(message, age_from_ms, now_ms) {
            return None;
        }

        let until_ms = self.quiet_until(now_ms)?;
        let has_time = message
            .expires_at_ms
            .is_none_or(|deadline_ms| until_ms < deadline_ms)
            && too_old_at(until_ms).is_none();
        if !has_time {
            let reason = ReasonCode::QuietHours
                .with("it is more than an hour late, and would expire before the quiet hours end");
            return Some(Verdict::Expire(reason));
        }

        let reason = ReasonCode::QuietHours
            .with("it is more than an hour late, so it waits for the quiet hours to end");
        Some(Verdict::Wait { until_ms, reason })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::clock::Now;
    use crate::policy::Stage;
    use crate::policy::tests::in_december as ms;

    fn policy(zone: &str, quiet_hours: &str) -> Policy {
        let text = format!(
            "[agent]\ntimezone = '{zone}'\nquiet_hours = {quiet_hours}\n[[destination]]\ntype = 'http'\nname = 'd'\nurl = 'https://d.example'
             [[route]]\nkind = 'REMINDER'\ndestination = 'd'\nmax_age = '6h'\n[[route]]\nkind = '*'\ndestination = 'd'"
        );
        Policy::new(&text.parse().expect("settings"))
    }

    #[test]
    fn a_late_message_waits_for_the_morning_or_expires() {
        let policy = policy("Asia/Seoul", "['21:00', '08:00']");
        for (kind, priority, meant, deadline, now, expected) in [
            ("K", 5, "01T12:00", None, "04T03:00", "04T08:00"),
            ("K", 5, "01T12:00", None, "03T21:00", "04T08:00"),
            ("K", 5, "01T12:00", None, "03T20:59", "go"),
            ("K", 5, "01T12:00", None, "04T08:00", "go"),
            ("K", 0, "01T12:00", None, "04T03:00", "go"),
            ("K", 5, "04T02:00", None, "04T03:00", "go"),
            ("K", 5, "04T01:59", None, "04T03:00", "04T08:00"),
            (
                "K",
                5,
                "01T12:00",
                Some("04T08:00"),
                "04T03:00",
                "QUIET_HOURS",
            ),
            ("K", 5, "01T12:00", Some("04T08:01"), "04T03:00", "04T08:00"),
            ("REMINDER", 5, "04T09:00", None, "04T14:59", "go"),
            ("REMINDER", 0, "04T09:00", None, "04T15:00", "MAX_AGE"),
            ("REMINDER", 5, "04T01:00", None, "04T03:00", "QUIET_HOURS"),
            ("REMINDER", 5, "04T02:30", None, "04T04:00", "04T08:00"),
        ] {
            // The age counts from the later of the two times, whichever that is.
            for (created_at_ms, not_before_ms) in [(ms(meant), 0), (ms("01T00:00"), ms(meant))] {
                let expires_at_ms = deadline.map(ms);
                let message = Message {
                    kind: kind.into(),
                    priority,
                    created_at_ms,
                    not_before_ms,
                    expires_at_ms,
                    ..Message::for_tests("ow-1")
                };
                let verdict = policy.judge(&message, Stage::Claim, Now::sure(ms(now)));
                let is_expected = match &verdict {
                    Verdict::Go(_) => expected == "go",
                    Verdict::Wait { until_ms, .. } => {
                        expected.starts_with('0') && *until_ms == ms(expected)
                    }
                    Verdict::Expire(reason) | Verdict::Skip(reason) => reason.starts_with(expected),
                };
                assert!(is_expected, "{kind} {priority} {meant} {now}: {verdict:?}");
            }
        }
    }

    #[test]
    fn quiet_hours_always_end_in_the_future_and_within_a_day() {
        for (zone, hours) in [
            ("Europe/Berlin", "['22:00', '02:30']"),
            ("America/New_York", "['00:00', '01:30']"),
        ] {
            let policy = policy(zone, hours);
            let moments = (0..366 * 96).map(|quarter| ms("01T00:00") + quarter * 900_000);
            let waits: Vec<i64> = moments
                .filter_map(|now_ms| Some(policy.quiet_until(now_ms)? - now_ms))
                .collect();
            assert!(
                waits.len() > 2_000
                    && waits
                        .iter()
                        .all(|wait_ms| (1..=6 * 3_600_000).contains(wait_ms)),
                "{zone}"
            );
        }
    }
}
