//! A circuit breaker with exponential backoff. Its states avoid the words "open" and "closed",
//! which describe destinations.
//!
//! A failure *trips* the breaker, and no request passes for a while. Then a single request, the
//! *trial*, tests for recovery. Its success resets the breaker, and its failure doubles the pause.
//! Requests that were in flight when the breaker tripped do not lengthen the pause when they fail.

use std::time::{Duration, Instant};

/// The pause after a trial that has neither succeeded nor failed.
const TRIAL_RETRY: Duration = Duration::from_secs(1);

/// The bounds of a breaker's pause.
#[derive(Clone, Copy, Debug)]
pub(super) struct Backoff {
    pub(super) first: Duration,
    pub(super) max: Duration,
}

#[derive(Clone, Debug, Default)]
pub(super) struct CircuitBreaker {
    /// `None` while requests pass.
    trip: Option<Trip>,
    /// The current backoff; zero after a success.
    pause: Duration,
    last_failure: Option<Instant>,
}

#[derive(Clone, Debug)]
struct Trip {
    reason: String,
    /// When the breaker tripped. A failed trial does not change this.
    since: Instant,
    /// `None` while a trial is in flight.
    next_trial: Option<Instant>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum BreakerState {
    /// Requests may start.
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
        let Some(trip) = &self.trip else {
            return BreakerState::Passing;
        };

        match trip.next_trial {
            Some(next_trial) if next_trial <= now => BreakerState::Trial,
            next_trial => BreakerState::Tripped(next_trial),
        }
    }

    /// The reason and the time of the next trial, if the breaker has tripped.
    pub(super) fn why_tripped(&self) -> Option<(&str, Option<Instant>)> {
        self.trip
            .as_ref()
            .map(|trip| (trip.reason.as_str(), trip.next_trial))
    }

    /// Records the start of a request. If the breaker has tripped, that request is its trial.
    pub(super) fn start_trial(&mut self) {
        if let Some(trip) = &mut self.trip {
            trip.next_trial = None;
        }
    }

    /// Trips the breaker or doubles its pause, after the failure of a request that started at
    /// `began`.
    pub(super) fn fail(&mut self, began: Instant, backoff: Backoff, reason: &str, now: Instant) {
        if self.is_stale(began) {
            return;
        }

        self.pause = (self.pause * 2).clamp(backoff.first, backoff.max);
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
        if !self.is_stale(began)
            && let Some(trip) = &mut self.trip
            && trip.next_trial.is_none()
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

    /// Makes `first` the pause that is running or, if none is, the next pause.
    pub(super) fn reset_backoff(&mut self, first: Duration, now: Instant) {
        self.pause = Duration::ZERO;

        if let Some(trip) = &mut self.trip
            && let Some(next_trial) = &mut trip.next_trial
            && now < *next_trial
        {
            self.pause = first;
            *next_trial = (now + first).min(*next_trial);
        }
    }

    /// Lets requests pass, and resets the backoff.
    pub(super) fn succeed(&mut self) {
        self.trip = None;
        self.pause = Duration::ZERO;
    }

    /// Allows a trial at once, unless one is in flight.
    pub(super) fn try_now(&mut self, now: Instant) {
        if let Some(trip) = &mut self.trip
            && let Some(next_trial) = &mut trip.next_trial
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
