//! The rate limit from the settings, and the pauses that a vendor asks for.
//!
//! Requests are spaced evenly: each start moves `next_start` forward by one *gap*. Agents that
//! share an outbox share the rate, so each multiplies the gap by their number. An idle destination
//! saves up no more than [`CATCH_UP`], so there are no bursts.

use std::time::{Duration, Instant};

use super::Destination;
use crate::config::{DestinationSettings, Rate};

/// How long to pause after a rate-limit response that does not say how long to wait.
pub(super) const SLOW_DOWN: Duration = Duration::from_secs(5);
/// The longest pause, even if the vendor asks for more.
const SLOW_DOWN_MAX: Duration = Duration::from_secs(3_600);
/// How much time a destination may make up after a late timer, by starting requests closer together
/// than its rate allows.
const CATCH_UP: Duration = Duration::from_millis(20);
/// The longest pause between a probe or a login and the next message.
const AFTER_PROBE_MAX: Duration = Duration::from_secs(2);

/// The minimum interval between requests, or zero without a rate limit. It is 2% longer than the
/// rate requires, so that [`CATCH_UP`] cannot exceed the rate in any second.
pub(super) fn gap(settings: &DestinationSettings) -> Duration {
    settings.rate.map_or(Duration::ZERO, Rate::gap) * 51 / 50
}

impl Destination {
    /// The time from which the rate limit allows the next request. It may be slightly in the past.
    pub(super) fn earliest_start(&self, now: Instant) -> Instant {
        let catch_up_from = now.checked_sub(CATCH_UP).unwrap_or(now);
        self.next_start.max(catch_up_from)
    }

    /// How many requests the rate limit allows now, given that it allows one.
    pub(super) fn starts_allowed(&self, now: Instant) -> usize {
        if self.gap.is_zero() {
            return usize::MAX;
        }

        let behind = now - self.earliest_start(now);
        let starts = 1 + behind.as_nanos() / (self.gap * self.agents).as_nanos();
        usize::try_from(starts).unwrap_or(usize::MAX)
    }

    /// Reserves a worker for a request, and counts the request towards the rate limit.
    pub(super) fn take_worker(&mut self, now: Instant) {
        self.free -= 1;
        self.next_start = self.earliest_start(now) + self.gap * self.agents;
    }

    /// Delays the next message after a probe or a login, because a gateway may count those towards
    /// its limit. The token must outlast the pause, or the destination would log in forever.
    pub(crate) fn pause_after_probe(&mut self, token_life: Option<Duration>, now: Instant) {
        let longest = token_life.map_or(AFTER_PROBE_MAX, |life| AFTER_PROBE_MAX.min(life / 2));
        let pause = (self.gap * self.agents).min(longest);
        self.next_start = self.next_start.max(now + pause);
    }

    /// Pauses all requests, unless a longer pause is in force.
    pub(super) fn slow_down(&mut self, pause: Duration, reason: &str, now: Instant) {
        let until = now + pause.min(SLOW_DOWN_MAX);
        if let Some((known, _)) = &self.slow_until
            && *known >= until
        {
            return;
        }

        self.slow_until = Some((until, reason.to_owned()));
    }

    /// The end of the current pause, if there is one.
    pub(super) fn slowed_down_until(&self, now: Instant) -> Option<Instant> {
        let (until, _) = self.slow_until.as_ref()?;
        (now < *until).then_some(*until)
    }
}
