//! The circuit breakers for unknown outcomes: one for the destination, and one for each message
//! kind that fails while others succeed.

use std::time::{Duration, Instant};

use super::Destination;
use super::breaker::{Backoff, BreakerState, CircuitBreaker};

/// The backoff after unknown outcomes. It is long, because each trial may lose a message.
const UNKNOWN: Backoff = (Duration::from_secs(60), Duration::from_secs(3_600));
/// A kind's own breaker trips after this many consecutive unknown outcomes, provided that another
/// kind has succeeded meanwhile.
const KIND_UNKNOWN_MAX: u32 = 3;
/// The most kinds to track. This bounds memory if an application makes every kind unique, for
/// example by including an order id.
const KINDS_MAX: usize = 100;

#[derive(Clone, Debug)]
pub(super) struct Kind {
    name: String,
    unknown_in_a_row: u32,
    /// Another kind has succeeded since this kind began to fail, so the destination is not at
    /// fault.
    others_succeed: bool,
    pub(super) breaker: CircuitBreaker,
}

impl Destination {
    /// Whether unknown outcomes have tripped the destination's breaker.
    pub fn is_unclear(&self) -> bool {
        self.outcomes.why_tripped().is_some()
    }

    /// How long this kind's own breaker delays its messages.
    pub fn kind_waits(&self, kind: &str, now: Instant) -> Option<Duration> {
        match self
            .kinds
            .iter()
            .find(|known| known.name == kind)?
            .breaker
            .state(now)
        {
            BreakerState::Passing | BreakerState::Trial => None,
            BreakerState::Tripped(Some(next_try)) => Some(next_try - now),
            // The trial in flight ends within the timeout.
            BreakerState::Tripped(None) => Some(self.timeout),
        }
    }

    /// Kinds whose last outcome was unknown, least recently tried first.
    pub fn unclear_kinds(&self) -> Vec<String> {
        self.kinds.iter().map(|kind| kind.name.clone()).collect()
    }

    /// Kinds whose own breaker has tripped.
    pub fn closed_kinds(&self) -> impl Iterator<Item = &str> {
        self.kinds
            .iter()
            .filter(|kind| kind.breaker.why_tripped().is_some())
            .map(|kind| kind.name.as_str())
    }

    pub(super) fn kind(&mut self, name: &str) -> Option<&mut Kind> {
        self.kinds.iter_mut().find(|known| known.name == name)
    }

    pub(super) fn succeeded(&mut self, kind: &str, now: Instant) {
        self.unknown_in_a_row = 0;
        self.link.succeed();
        self.outcomes.succeed();
        self.kinds.retain(|known| known.name != kind);
        for other in &mut self.kinds {
            other.others_succeed = true;
            other.trip_if_alone("others succeed", now, now);
        }
    }

    pub(super) fn learn_unknown(&mut self, kind: &str, began: Instant, reason: &str, now: Instant) {
        if self.close_after_unknown == 0 {
            return;
        }
        let mut known = match self.kinds.iter().position(|known| known.name == kind) {
            Some(at) => self.kinds.remove(at),
            None => Kind::new(kind),
        };
        known.unknown_in_a_row += 1;
        // Once a kind's own breaker has tripped, its unknown outcomes no longer count towards the
        // destination's breaker.
        if known.breaker.why_tripped().is_some() {
            known.breaker.fail(began, UNKNOWN, reason, now);
        } else {
            known.trip_if_alone(reason, began, now);
            self.unknown_in_a_row += 1;
        }
        if self.kinds.len() == KINDS_MAX {
            self.kinds.remove(0);
        }
        self.kinds.push(known);
        if self.is_unclear() || self.unknown_in_a_row >= self.close_after_unknown {
            self.blames_link &= self.outcomes.is_stale(began);
            self.outcomes.fail(began, UNKNOWN, reason, now);
            // a lookup that finds these messages at the vendor can reopen the destination
            self.look_up_at(now);
        }
    }

    /// Stops counting an unknown outcome, because the vendor turned out to have the message.
    pub(crate) fn settled_unknown(&mut self, kind: &str) {
        self.unknown_in_a_row = self.unknown_in_a_row.saturating_sub(1);
        if self.unknown_in_a_row < self.close_after_unknown {
            self.outcomes.succeed();
        }
        if let Some(kind) = self.kind(kind) {
            kind.unknown_in_a_row = kind.unknown_in_a_row.saturating_sub(1);
            if kind.unknown_in_a_row < KIND_UNKNOWN_MAX {
                kind.breaker.succeed();
            }
        }
    }
}

impl Kind {
    fn new(name: &str) -> Self {
        let breaker = CircuitBreaker::default();
        Self {
            name: name.to_owned(),
            unknown_in_a_row: 0,
            others_succeed: false,
            breaker,
        }
    }

    fn trip_if_alone(&mut self, reason: &str, began: Instant, now: Instant) {
        if self.others_succeed
            && self.unknown_in_a_row >= KIND_UNKNOWN_MAX
            && self.breaker.why_tripped().is_none()
        {
            self.breaker.fail(began, UNKNOWN, reason, now);
        }
    }
}
