//! Keeps requests back after a failure. Each further failure makes the pause longer, until something succeeds.
//!
//! Open and closed are meant as with a shop, and not as with an electric switch: while it is closed, nothing is sent.

use std::time::{Duration, Instant};

/// After a try that showed nothing, the next one follows after this.
const AGAIN_SOON: Duration = Duration::from_secs(1);

/// First and longest pause.
pub(super) type Pauses = (Duration, Duration);

/// Closed by failures, open again after a success.
#[derive(Clone, Debug, Default)]
pub(super) struct CircuitBreaker {
    closed: Option<Closed>,
    /// The last pause; zero after a success.
    pause: Duration,
    /// The last failure that counted. What began before it and fails later says nothing new.
    failed: Option<Instant>,
}

#[derive(Clone, Debug)]
struct Closed {
    reason: String,
    since: Instant,
    /// None while a try is under way.
    next_try: Option<Instant>,
}

/// Whether something may begin.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum BreakerState {
    Open,
    /// One, to see whether it works again.
    Try,
    /// Nothing before then, or before the end of the try that is under way.
    Closed(Option<Instant>),
}

impl CircuitBreaker {
    /// Closed from the start: a try comes first.
    pub(super) fn closed(reason: &str, now: Instant) -> Self {
        let closed = Closed { reason: reason.to_owned(), since: now, next_try: Some(now) };
        Self { closed: Some(closed), pause: Duration::ZERO, failed: None }
    }

    pub(super) fn state(&self, now: Instant) -> BreakerState {
        match &self.closed {
            None => BreakerState::Open,
            Some(Closed { next_try: Some(next_try), .. }) if *next_try <= now => BreakerState::Try,
            Some(closed) => BreakerState::Closed(closed.next_try),
        }
    }

    /// What keeps it closed, and when it is tried next.
    pub(super) fn why_closed(&self) -> Option<(&str, Option<Instant>)> {
        self.closed.as_ref().map(|closed| (closed.reason.as_str(), closed.next_try))
    }

    /// A try begins.
    pub(super) fn start_try(&mut self) {
        if let Some(closed) = &mut self.closed {
            closed.next_try = None;
        }
    }

    /// Something that began then has failed.
    pub(super) fn fail(&mut self, began: Instant, pauses: Pauses, reason: &str, now: Instant) {
        if self.is_known(began) {
            return;
        }
        self.pause = (self.pause * 2).clamp(pauses.0, pauses.1);
        self.failed = Some(now);
        let since = self.closed_since().unwrap_or(now);
        self.closed = Some(Closed { reason: reason.to_owned(), since, next_try: Some(now + self.pause) });
    }

    /// Something that began then has ended, and has told nothing.
    pub(super) fn learn_nothing(&mut self, began: Instant, now: Instant) {
        if let Some(closed) = &mut self.closed
            && closed.next_try.is_none()
            && self.failed.is_none_or(|failed| failed <= began)
        {
            closed.next_try = Some(now + AGAIN_SOON);
        }
    }

    /// It seems to work again. The next failure still makes the pause longer.
    pub(super) fn open(&mut self) {
        self.closed = None;
    }

    /// It works.
    pub(super) fn succeed(&mut self) {
        self.closed = None;
        self.pause = Duration::ZERO;
    }

    /// A person wants it tried now.
    pub(super) fn try_now(&mut self, now: Instant) {
        if let Some(Closed { next_try: Some(next_try), .. }) = &mut self.closed {
            *next_try = now;
        }
    }

    /// Since when it has been closed without a break.
    pub(super) fn closed_since(&self) -> Option<Instant> {
        self.closed.as_ref().map(|closed| closed.since)
    }

    /// Whether something began before the last failure, and so says nothing about the time after it.
    pub(super) fn is_known(&self, began: Instant) -> bool {
        self.failed.is_some_and(|failed| began < failed)
    }
}
