//! The circuit breakers for unknown outcomes: one for the destination, and one for each kind of message that fails alone.

use std::time::{Duration, Instant};

use super::Destination;
use super::breaker::{BreakerState, CircuitBreaker, Pauses};

/// Pauses after too many unknown outcomes: each try may cost a message.
const UNKNOWN: Pauses = (Duration::from_secs(60), Duration::from_secs(3_600));
/// So many unknown outcomes of one kind in a row, while others succeed, and the kind waits alone.
const KIND_UNKNOWN_MAX: u32 = 3;
/// Kinds that are remembered. Nobody has so many, unless kinds have numbers in them.
const KINDS_MAX: usize = 100;

/// A kind of message whose last outcome was unknown.
#[derive(Clone, Debug)]
pub(super) struct Kind {
    name: String,
    unknown_in_a_row: u32,
    /// Another kind has succeeded since: so the kind is the trouble, not the destination.
    others_succeed: bool,
    /// Closed while it waits alone.
    pub(super) breaker: CircuitBreaker,
}

impl Destination {
    /// Whether messages are kept back because of unknown outcomes.
    pub fn is_unclear(&self) -> bool {
        self.answers.why_closed().is_some()
    }

    /// How long a message of this kind has to wait because its kind waits alone.
    pub fn kind_waits(&self, kind: &str, now: Instant) -> Option<Duration> {
        match self.kinds.iter().find(|known| known.name == kind)?.breaker.state(now) {
            BreakerState::Open | BreakerState::Try => None,
            BreakerState::Closed(Some(next_try)) => Some(next_try - now),
            // If the try goes well, the others can follow at once.
            BreakerState::Closed(None) => Some(self.timeout),
        }
    }

    /// Kinds without a clear answer. The one that was tried last is the last.
    pub fn unclear_kinds(&self) -> Vec<String> {
        self.kinds.iter().map(|kind| kind.name.clone()).collect()
    }

    /// Kinds that wait alone.
    pub fn closed_kinds(&self) -> impl Iterator<Item = &str> {
        self.kinds.iter().filter(|kind| kind.breaker.why_closed().is_some()).map(|kind| kind.name.as_str())
    }

    pub(super) fn kind(&mut self, name: &str) -> Option<&mut Kind> {
        self.kinds.iter_mut().find(|known| known.name == name)
    }

    pub(super) fn succeeded(&mut self, kind: &str, now: Instant) {
        self.unknown_in_a_row = 0;
        self.link.succeed();
        self.answers.succeed();
        self.kinds.retain(|known| known.name != kind);
        for other in &mut self.kinds {
            other.others_succeed = true;
            other.close_if_alone("others succeed", now, now);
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
        // What a kind does that waits alone says nothing of the others.
        if known.breaker.why_closed().is_some() {
            known.breaker.fail(began, UNKNOWN, reason, now);
        } else {
            known.close_if_alone(reason, began, now);
            self.unknown_in_a_row += 1;
        }
        if self.kinds.len() == KINDS_MAX {
            self.kinds.remove(0);
        }
        self.kinds.push(known);
        if self.is_unclear() || self.unknown_in_a_row >= self.close_after_unknown {
            self.answers.fail(began, UNKNOWN, reason, now);
            self.look_up_at(now); // settling these messages reopens the destination
        }
    }

    /// The vendor had a message whose outcome was unknown. That outcome needs no person, so it no longer counts.
    pub(crate) fn settled_unknown(&mut self, kind: &str) {
        self.unknown_in_a_row = self.unknown_in_a_row.saturating_sub(1);
        if self.unknown_in_a_row < self.close_after_unknown {
            self.answers.succeed();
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
        Self { name: name.to_owned(), unknown_in_a_row: 0, others_succeed: false, breaker }
    }

    fn close_if_alone(&mut self, reason: &str, began: Instant, now: Instant) {
        if self.others_succeed
            && self.unknown_in_a_row >= KIND_UNKNOWN_MAX
            && self.breaker.why_closed().is_none()
        {
            self.breaker.fail(began, UNKNOWN, reason, now);
        }
    }
}
