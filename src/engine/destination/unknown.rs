//! The circuit breakers for unknown outcomes: one for the destination, and one for each message
//! kind that fails while others succeed.
//!
//! A message with an unknown outcome is normally not retried, so a vendor that times out on every
//! request would turn the whole queue into messages in doubt. After `close_after_unknown`
//! consecutive unknown outcomes, the destination therefore sends only single trials. The cause may
//! be just one kind of message, so a trial prefers another kind. If that succeeds, the destination
//! opens, and a kind that keeps failing gets a breaker of its own.
//!
//! A proxy that answers 404 during a deployment, or refuses the client certificate, would fail the
//! whole queue in the same way. Those rejections count for the destination's breaker, too.

use std::time::{Duration, Instant};

use super::Destination;
use super::breaker::{Backoff, BreakerState, CircuitBreaker};

/// The backoff after unknown outcomes. It is long, because each trial may lose a message.
const UNKNOWN: Backoff = Backoff {
    first: Duration::from_secs(60),
    max: Duration::from_secs(3_600),
};
/// A kind's own breaker trips after this many consecutive unknown outcomes, provided that another
/// kind has succeeded meanwhile.
const KIND_UNKNOWN_MAX: u32 = 3;
/// The most kinds to track. This bounds memory if an application makes every kind unique, for
/// example by including an order id.
const KINDS_MAX: usize = 100;

/// A message kind whose last outcome was unknown.
#[derive(Clone, Debug)]
pub(super) struct Kind {
    name: String,
    unknown_in_a_row: u32,
    /// Whether another kind has succeeded since this kind began to fail, so that the destination is
    /// not at fault.
    others_succeed: bool,
    pub(super) breaker: CircuitBreaker,
}

impl Destination {
    /// Whether unknown outcomes have tripped the destination's breaker.
    pub(crate) fn is_unclear(&self) -> bool {
        self.outcomes.why_tripped().is_some()
    }

    /// Whether the next message of this kind is the trial of a breaker.
    pub(crate) fn is_trial(&self, kind: &str, now: Instant) -> bool {
        let known = self.kinds.iter().find(|known| known.name == kind);

        [&self.outcomes, &self.account.breaker]
            .into_iter()
            .chain(known.map(|known| &known.breaker))
            .any(|breaker| breaker.state(now) == BreakerState::Trial)
    }

    /// How long this kind's own breaker delays its messages.
    pub(crate) fn kind_waits(&self, kind: &str, now: Instant) -> Option<Duration> {
        let known = self.kinds.iter().find(|known| known.name == kind)?;

        match known.breaker.state(now) {
            BreakerState::Passing | BreakerState::Trial => None,
            BreakerState::Tripped(Some(next_trial)) => Some(next_trial - now),
            // The trial in flight ends within the timeout.
            BreakerState::Tripped(None) => Some(self.settings.timeout),
        }
    }

    /// Kinds whose last outcome was unknown, least recently tried first.
    pub(crate) fn unclear_kinds(&self) -> Vec<String> {
        self.kinds.iter().map(|kind| kind.name.clone()).collect()
    }

    /// Kinds whose own breaker has tripped.
    pub(crate) fn closed_kinds(&self) -> impl Iterator<Item = &str> {
        self.kinds
            .iter()
            .filter(|kind| kind.breaker.why_tripped().is_some())
            .map(|kind| kind.name.as_str())
    }

    pub(super) fn kind(&mut self, name: &str) -> Option<&mut Kind> {
        self.kinds.iter_mut().find(|known| known.name == name)
    }

    /// Records that the vendor has accepted or rejected a message, which shows that it works.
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

    /// Records a request that was not sent. If it was a trial, it has shown nothing.
    pub(super) fn learn_not_sent(&mut self, kind: &str, began: Instant, now: Instant) {
        self.outcomes.inconclusive(began, now);
        if let Some(kind) = self.kind(kind) {
            kind.breaker.inconclusive(began, now);
        }
    }

    /// Records an unknown outcome, which may trip the kind's breaker or the destination's.
    pub(super) fn learn_unknown(&mut self, kind: &str, began: Instant, reason: &str, now: Instant) {
        if self.settings.close_after_unknown == 0 {
            return;
        }

        let mut known = match self.kinds.iter().position(|known| known.name == kind) {
            Some(index) => self.kinds.remove(index),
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

        if self.trip_if_due(began, reason, now) {
            // A lookup that finds these messages at the vendor can reopen the destination.
            self.look_up_at(now);
        }
    }

    /// Makes room for the unknown outcome of a retry that has gone before a backlog, so that its
    /// message counts only once. Otherwise a few bad messages would trip the breakers before any
    /// good one is tried.
    pub(crate) fn discount_retry(&mut self, kind: &str) {
        self.unknown_in_a_row = self.unknown_in_a_row.saturating_sub(1);
        if let Some(kind) = self.kind(kind) {
            kind.unknown_in_a_row = kind.unknown_in_a_row.saturating_sub(1);
        }
    }

    /// Records a rejection that probably comes from a proxy. It says nothing about the message's kind.
    pub(super) fn learn_proxys_rejection(
        &mut self,
        kind: &str,
        began: Instant,
        reason: &str,
        now: Instant,
    ) {
        if self.settings.close_after_unknown == 0 {
            return;
        }

        if let Some(kind) = self.kind(kind) {
            kind.breaker.inconclusive(began, now);
        }
        self.unknown_in_a_row += 1;
        self.trip_if_due(began, reason, now);
    }

    /// Trips the destination's breaker after too many failures in a row, or after a failed trial.
    /// Returns whether it has tripped.
    fn trip_if_due(&mut self, began: Instant, reason: &str, now: Instant) -> bool {
        if !self.is_unclear() && self.unknown_in_a_row < self.settings.close_after_unknown {
            return false;
        }

        // A failed request since the last failure shows that the link was not the cause.
        if !self.outcomes.is_stale(began) {
            self.blames_link = false;
        }
        self.outcomes.fail(began, UNKNOWN, reason, now);
        true
    }

    /// Stops counting an unknown outcome, because the vendor turned out to have the message.
    pub(crate) fn settled_unknown(&mut self, kind: &str) {
        self.unknown_in_a_row = self.unknown_in_a_row.saturating_sub(1);
        if self.unknown_in_a_row < self.settings.close_after_unknown {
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
        Self {
            name: name.to_owned(),
            unknown_in_a_row: 0,
            others_succeed: false,
            breaker: CircuitBreaker::default(),
        }
    }

    /// Trips this kind's breaker if the kind keeps failing while others succeed.
    fn trip_if_alone(&mut self, reason: &str, began: Instant, now: Instant) {
        if self.others_succeed
            && self.unknown_in_a_row >= KIND_UNKNOWN_MAX
            && self.breaker.why_tripped().is_none()
        {
            self.breaker.fail(began, UNKNOWN, reason, now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Settings;
    use crate::engine::dispatcher::tests::HTTP;

    #[test]
    fn a_message_can_be_the_trial_of_each_breaker() {
        let settings: Settings = HTTP.parse().unwrap();
        let now = Instant::now();

        for (tripped, expected) in [
            ("outcomes", true),
            ("account", true),
            ("K", true),
            ("OTHER", false),
        ] {
            let mut destination = Destination::new(&settings.destinations[0], false, now);
            destination.kinds = vec![Kind::new("K"), Kind::new("OTHER")];

            let breaker = match tripped {
                "outcomes" => &mut destination.outcomes,
                "account" => &mut destination.account.breaker,
                kind => &mut destination.kind(kind).unwrap().breaker,
            };
            *breaker = CircuitBreaker::tripped("", now);
            assert_eq!(destination.is_trial("K", now), expected, "{tripped}");
        }
    }
}
