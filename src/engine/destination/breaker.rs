//! A circuit breaker with exponential backoff. Its states avoid the words "open" and "closed",
//! which describe destinations.

use std::time::{Duration, Instant};

const TRIAL_RETRY: Duration = Duration::from_secs(1);

pub(super) type Backoff = (Duration, Duration);

#[derive(Clone, Debug, Default)]
pub(super) struct CircuitBreaker {
    trip: Option<Trip>,
    /// The current backoff; zero after a success.
    pause: Duration,
    last_failure: Option<Instant>,
}

#[derive(Clone, Debug)]
struct Trip {
    reason: String,
    since: Instant,
    /// `None` while a trial is in flight.
    next_trial: Option<Instant>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum BreakerState {
    Passing,
    /// One request may start, to test for recovery.
    Trial,
    /// No request may start until this time or, if `None`, until the trial in flight ends.
    Tripped(Option<Instant>),
}

impl CircuitBreaker {
    /// Creates a tripped breaker, with a trial due at once.
    pub(super) fn tripped(reason: &str, now: Instant) -> Self {
        let trip = Trip {
            reason: reason.to_owned(),
            since: now,
            next_trial: Some(now),
        };
        Self {
            trip: Some(trip),
            pause: Duration::ZERO,
            last_failure: None,
        }
    }

    pub(super) fn state(&self, now: Instant) -> BreakerState {
        match &self.trip {
            None => BreakerState::Passing,
            Some(Trip {
                next_trial: Some(next_trial),
                ..
            }) if *next_trial <= now => BreakerState::Trial,
            Some(trip) => BreakerState::Tripped(trip.next_trial),
        }
    }

    pub(super) fn why_tripped(&self) -> Option<(&str, Option<Instant>)> {
        self.trip
            .as_ref()
            .map(|trip| (trip.reason.as_str(), trip.next_trial))
    }

    pub(super) fn start_trial(&mut self) {
        if let Some(trip) = &mut self.trip {
            trip.next_trial = None;
        }
    }

    pub(super) fn fail(&mut self, began: Instant, backoff: Backoff, reason: &str, now: Instant) {
        if self.is_stale(began) {
            return;
        }
        self.pause = (self.pause * 2).clamp(backoff.0, backoff.1);
        self.last_failure = Some(now);
        let since = self.tripped_since().unwrap_or(now);
        self.trip = Some(Trip {
            reason: reason.to_owned(),
            since,
            next_trial: Some(now + self.pause),
        });
    }

    /// Schedules another trial if the one in flight has neither succeeded nor failed.
    pub(super) fn inconclusive(&mut self, began: Instant, now: Instant) {
        if let Some(trip) = &mut self.trip
            && trip.next_trial.is_none()
            && self
                .last_failure
                .is_none_or(|last_failure| last_failure <= began)
        {
            trip.next_trial = Some(now + TRIAL_RETRY);
        }
    }

    /// Lets requests pass but keeps the backoff, so that the next failure still doubles it.
    pub(super) fn resume(&mut self) {
        self.trip = None;
    }

    /// Allows a trial at once, and starts the backoff again.
    pub(super) fn start_over(&mut self, now: Instant) {
        self.try_now(now);
        self.pause = Duration::ZERO;
    }

    pub(super) fn succeed(&mut self) {
        self.trip = None;
        self.pause = Duration::ZERO;
    }

    pub(super) fn try_now(&mut self, now: Instant) {
        if let Some(Trip {
            next_trial: Some(next_trial),
            ..
        }) = &mut self.trip
        {
            *next_trial = now;
        }
    }

    pub(super) fn tripped_since(&self) -> Option<Instant> {
        self.trip.as_ref().map(|trip| trip.since)
    }

    /// Whether a request began before the last failure. If so, its outcome does not show whether
    /// the vendor has recovered.
    pub(super) fn is_stale(&self, began: Instant) -> bool {
        self.last_failure
            .is_some_and(|last_failure| began < last_failure)
    }
}
