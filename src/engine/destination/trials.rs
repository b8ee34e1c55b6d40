//! When a closed account is tried next, and whether staff may bring that forward, as after a top-up.
//!
//! A trial can cost a real message, so staff get one only in the state [`NextTrial::OnRequest`].
//! Unlike an administrator's `check`, their request ends no wait but that for the account.
//!
//! Their trial also starts the backoff again. It may go to a phone that is switched off, and the
//! next one must then not be an hour away.

use std::time::{Duration, Instant};

use super::Destination;
use super::breaker::{BreakerState, CircuitBreaker};
use crate::model::reason::Reason;
use crate::store::inbox::queue::signal::TrialRequest;

/// The shortest time between two trials that staff have asked for.
const INTERVAL: Duration = Duration::from_secs(60);

/// Where the trials of a closed account stand. Each time is that of the next automatic trial.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum NextTrial {
    /// Sending is paused or suspended.
    Stopped,
    /// The next message that is due is the trial.
    Due,
    /// The last trial has no result yet. There is no time while its request is in flight.
    Awaited(Option<Instant>),
    /// Unknown outcomes or the vendor's rate limit have set a wait, which stays.
    Fixed(Instant),
    /// Staff have had a trial within the last minute.
    TooSoon(Instant),
    /// Staff may start one now.
    OnRequest(Instant),
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Trials {
    /// The requests that this turn has yet to decide.
    pub(crate) requests: Vec<TrialRequest>,
    /// The inbox row of the last trial, until it has a result.
    pub(crate) awaited: Option<i64>,
    /// Whether a granted trial still waits for a message.
    is_granted: bool,
    interval_end: Option<Instant>,
}

impl Trials {
    pub(super) fn begin_interval(&mut self, now: Instant) {
        self.interval_end = Some(now + INTERVAL);
    }

    /// Records that the message in this row goes as a trial.
    pub(crate) fn start(&mut self, id: i64, now: Instant) {
        self.awaited = Some(id);

        // The message may have come long after the request.
        if std::mem::take(&mut self.is_granted) {
            self.begin_interval(now);
        }
    }
}

impl Destination {
    /// `None` unless the account is in trouble.
    pub(crate) fn next_trial(&self, is_suspended: bool, now: Instant) -> Option<NextTrial> {
        if self.account.trouble().is_none() && !self.is_login_denied() {
            return None;
        }
        if self.paused || is_suspended {
            return Some(NextTrial::Stopped);
        }
        if self.probing || self.account.breaker.state(now) == BreakerState::Tripped(None) {
            return Some(NextTrial::Awaited(None));
        }

        let own_wait = wait_end(&self.account.breaker, now).max(wait_end(&self.link, now));
        let other_wait = wait_end(&self.outcomes, now).max(self.slowed_down_until(now));
        let Some(at) = own_wait.max(other_wait) else {
            return Some(NextTrial::Due);
        };

        Some(if other_wait.is_some() {
            NextTrial::Fixed(at)
        } else if self.trials.awaited.is_some() {
            NextTrial::Awaited(Some(at))
        } else if self.trials.interval_end.is_some_and(|end| now < end) {
            NextTrial::TooSoon(at)
        } else {
            NextTrial::OnRequest(at)
        })
    }

    /// Allows a trial at once. The state must be [`NextTrial::OnRequest`].
    pub(crate) fn grant_trial(&mut self, now: Instant) {
        self.link.start_over(now);
        self.account.breaker.start_over(now);

        self.trials.is_granted = self.account.trouble().is_some();
        self.trials.begin_interval(now);
    }

    fn is_login_denied(&self) -> bool {
        self.link
            .why_tripped()
            .is_some_and(|(reason, _)| Reason::parse(reason).code.is_about_the_account())
    }
}

fn wait_end(breaker: &CircuitBreaker, now: Instant) -> Option<Instant> {
    match breaker.state(now) {
        BreakerState::Tripped(end) => end,
        BreakerState::Passing | BreakerState::Trial => None,
    }
}
