//! Blocks sending after the process starts or resumes from a freeze, until the relays have checked
//! the shared outboxes for `pause --all-servers`. Messages from local outboxes need no lease, so
//! nothing else would stop them. The wait is bounded, because those messages must be sent even
//! while the shared database is down.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use crate::base::current::SharedCell;

/// How long a read of the pauses counts as recent. `pause --all-servers` waits equally long for the
/// agents to confirm.
const READ_VALID_FOR: Duration = Duration::from_secs(2);
/// The longest time for which sending is blocked. It is enough for a relay to notice a broken
/// connection and to retry.
const WAIT_MAX: Duration = Duration::from_secs(3);
/// A longer gap between turns counts as a freeze. Normally there is a turn every second.
const FROZEN_AFTER: Duration = Duration::from_secs(3);
/// The time between turns while the gate is closed.
pub(super) const RECHECK: Duration = Duration::from_millis(50);

/// For each source, the time at which its relay began its last complete read of the pauses in the
/// shared outbox.
#[derive(Clone, Default)]
pub(crate) struct PauseReads(SharedCell<HashMap<String, Instant>>);

impl PauseReads {
    /// Call this only once the pauses that were read are durable in the inbox.
    pub(crate) fn report(&self, source: &str, began: Instant) {
        self.0.lock().insert(source.to_owned(), began);
    }

    fn is_recent(&self, source: &str, now: Instant) -> bool {
        let reads = self.0.lock();
        reads
            .get(source)
            .is_some_and(|began| now < *began + READ_VALID_FOR)
    }
}

pub(super) struct PauseGate {
    /// For each shared source, when to stop waiting for its relay to read the pauses. `None` while
    /// the last read is recent.
    deadlines: Vec<(String, Option<Instant>)>,
    last_turn: Instant,
    was_late: bool,
    pub(super) is_open: bool,
}

impl PauseGate {
    pub(super) fn new(sources: impl Iterator<Item = String>, now: Instant) -> Self {
        Self {
            deadlines: sources.map(|source| (source, None)).collect(),
            last_turn: now,
            was_late: false,
            is_open: true,
        }
    }

    /// Opens or closes the gate. Call this once in each turn.
    pub(super) fn update(&mut self, reads: &PauseReads, now: Instant) {
        // A series of slow turns counts as one freeze, so that it cannot keep the gate closed.
        let is_late = now > self.last_turn + FROZEN_AFTER;
        let was_frozen = is_late && !self.was_late;
        self.was_late = is_late;

        for (source, deadline) in &mut self.deadlines {
            if reads.is_recent(source, now) {
                *deadline = None;
            } else if deadline.is_none() || was_frozen {
                *deadline = Some(now + WAIT_MAX);
            }
        }

        self.is_open = self
            .deadlines
            .iter()
            .all(|(_, deadline)| deadline.is_none_or(|end| end <= now));
        self.last_turn = now;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_closes_at_the_start_and_after_a_freeze_until_a_read_or_the_deadline() {
        let start = crate::base::clock::mono();
        let reads = PauseReads::default();
        let at = |second| start + Duration::from_secs(second);
        let mut gate = PauseGate::new(["shop".to_owned()].into_iter(), start);
        let mut is_open = |second| {
            gate.update(&reads, at(second));
            gate.is_open
        };
        assert_eq!([0, 2, 3, 60].map(&mut is_open), [false, false, true, false]);
        reads.report("shop", at(60));
        assert_eq!([61, 90, 95].map(is_open), [true, false, true]);
    }
}
