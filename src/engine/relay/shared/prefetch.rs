//! Decides how many messages an agent claims ahead of its workers. A destination's claimed messages
//! that are due form its *buffer*.
//!
//! Refilling a buffer takes two transactions in the shared database, and the workers must not run
//! out of messages meanwhile. But if this agent crashes, its claimed messages stay unsent until it
//! returns. So a buffer grows beyond its configured size only while its destination sends fast
//! enough to empty it soon.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use crate::base::clock;
use crate::engine::relay::{BATCH, Link, RelayError};
use crate::model::lifecycle::Status;
use crate::store::inbox;
use crate::store::inbox::queue::counters;
use crate::store::inbox::rules::names::Names;

/// A claim should keep the workers busy this long at the measured rate. The next claim begins when
/// half of the messages are left.
const CLAIM_LASTS: Duration = Duration::from_millis(250);
/// The largest size to which a buffer grows.
const GROWN_MAX: u32 = 128;
/// While buffers are refilled frequently, this is the shortest interval between claims that take
/// only expired messages.
const EXPIRED_EVERY: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct Prefetch {
    measured_at: Option<Instant>,
    destinations: HashMap<String, Throughput>,
    was_last_claim_large: bool,
    last_refill: Option<Instant>,
    last_expired_claim: Option<Instant>,
}

#[derive(Default)]
struct Throughput {
    /// The destination's total of accepted messages.
    sent: i64,
    /// Messages accepted per [`CLAIM_LASTS`].
    per_claim: u32,
    sent_at_claim: i64,
    /// How many messages of the last large claim may still be in the buffer.
    surplus: u32,
}

impl Throughput {
    /// Whether to claim although the buffer is full. After a destination slows down, a large buffer
    /// lasts for minutes, while urgent messages wait in the outbox. So the agent claims half of
    /// `size` each time it has sent `size` messages, until the surplus is gone.
    fn is_due_despite_surplus(&self, size: u32) -> bool {
        self.surplus > 2 * size && self.sent - self.sent_at_claim >= i64::from(size)
    }

    fn record_claim(&mut self, rows: u32) {
        self.sent_at_claim = self.sent;
        self.surplus = self.surplus.saturating_sub(rows).max(rows + rows / 2);
    }
}

/// What the next claim asks for.
#[derive(Default)]
pub(super) struct Demand {
    /// The destinations for which this agent claims only expired messages.
    pub(super) busy: Vec<String>,
    pub(super) rows: u32,
}

pub(super) struct Buffer {
    destination: String,
    configured: u32,
    size: u32,
    /// The buffer is full, so the claim has half the usual size.
    has_surplus: bool,
}

impl Prefetch {
    /// The buffers that have room for more messages.
    pub(super) fn free(&mut self, link: &Link) -> Result<Vec<Buffer>, RelayError> {
        let now = clock::mono();
        if self.measured_at.is_none_or(|at| at + CLAIM_LASTS <= now) {
            let finished = counters::finished(&link.inbox)?;
            let sent = finished
                .into_iter()
                .filter(|(_, status, _)| *status == Status::Sent);
            self.measure(sent.map(|(name, _, count)| (name, count)), now);
        }

        let buffer = |(name, configured): &(String, u32)| Buffer {
            destination: name.clone(),
            configured: *configured,
            size: self.size(name, *configured),
            has_surplus: false,
        };

        let mut buffers: Vec<Buffer> = link.context.enough.iter().map(buffer).collect();
        let sizes: Vec<_> = buffers
            .iter()
            .map(|one| (one.destination.clone(), one.size))
            .collect();
        let busy = inbox::busy(&link.inbox, &sizes, clock::wall_ms())?;

        let failover = &link.context.dispatcher.failover_demand;
        buffers.retain_mut(|one| {
            if !busy.contains(&one.destination) || failover.contains(&one.destination) {
                return true;
            }

            let known = self.destinations.get(&one.destination);
            one.has_surplus = known.is_some_and(|known| known.is_due_despite_surplus(one.size));
            one.has_surplus
        });
        Ok(buffers)
    }

    pub(super) fn next_claim(&mut self, link: &Link) -> Result<Demand, RelayError> {
        let mut free = self.free(link)?;
        let now = clock::mono();
        if !free.is_empty() {
            self.last_refill = Some(now);
        } else if !self.begin_expired_claim(now) {
            return Ok(Demand::default());
        }

        let rows = self.choose(&mut free);
        for buffer in &free {
            let throughput = self
                .destinations
                .entry(buffer.destination.clone())
                .or_default();
            throughput.record_claim(rows);
        }

        let names = link.context.enough.iter().map(|(name, _)| name);
        let busy = names.filter(|name| free.iter().all(|one| one.destination != **name));

        // Rows may still have a destination's former name.
        let former = Names::read(&link.inbox)?;
        let busy = busy.flat_map(|name| former.aliases(name).chain([name]));
        Ok(Demand {
            busy: busy.cloned().collect(),
            rows,
        })
    }

    /// Whether to make a claim that takes only expired messages. Only one agent can claim at a
    /// time, so such claims are kept rare while refills are frequent. They are still needed,
    /// because a refill passes over expired messages that are less urgent than the backlog.
    fn begin_expired_claim(&mut self, now: Instant) -> bool {
        let is_within = |at: Option<Instant>, interval| at.is_some_and(|at| now < at + interval);
        if is_within(self.last_refill, CLAIM_LASTS)
            && is_within(self.last_expired_claim, EXPIRED_EVERY)
        {
            return false;
        }

        self.last_expired_claim = Some(now);
        true
    }

    /// Returns the size of the next claim, and leaves in `free` the buffers that the claim is for.
    /// All the claimed rows could belong to one destination, so a large claim excludes slow
    /// destinations. It then alternates with a small claim that includes them.
    fn choose(&mut self, free: &mut Vec<Buffer>) -> u32 {
        if let Some(full) = free.iter().find(|one| one.has_surplus) {
            return full.size.div_ceil(2);
        }

        let Some(small) = free.iter().map(|one| one.configured).max() else {
            return BATCH;
        };
        let large = free.iter().map(|one| one.size).fold(small, u32::max);
        let is_fast = |one: &Buffer| 2 * one.size >= large;

        self.was_last_claim_large =
            large > small && (free.iter().all(is_fast) || !self.was_last_claim_large);
        if !self.was_last_claim_large {
            return small;
        }

        free.retain(is_fast);
        large
    }

    /// Updates each destination's rate from its total of accepted messages.
    fn measure(&mut self, totals: impl Iterator<Item = (String, i64)>, now: Instant) {
        let elapsed = self
            .measured_at
            .replace(now)
            .map(|at| now.saturating_duration_since(at));

        for (name, sent) in totals {
            let known = self.destinations.entry(name).or_default();
            let per_claim = match elapsed {
                Some(elapsed) => (sent - known.sent) as f64 * CLAIM_LASTS.div_duration_f64(elapsed),
                None => 0.0,
            };

            known.sent = sent;
            known.per_claim = per_claim as u32;
        }
    }

    fn size(&self, destination: &str, configured: u32) -> u32 {
        self.destinations
            .get(destination)
            .map_or(0, |known| known.per_claim)
            .min(GROWN_MAX)
            .max(configured)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_fast_destination_gets_more_than_its_configured_size() {
        let mut prefetch = Prefetch::default();
        let start = clock::mono();
        for (second, fast_total, slow_total, expected) in [
            (0, 90_000, 90_000, [16, 16]), // the first sample gives no rate
            (1, 90_400, 90_020, [100, 16]),
            (2, 99_000, 90_040, [GROWN_MAX, 16]),
            (3, 99_000, 90_060, [16, 16]),
        ] {
            let totals = [
                ("fast".to_owned(), fast_total),
                ("slow".to_owned(), slow_total),
            ];
            prefetch.measure(totals.into_iter(), start + Duration::from_secs(second));
            assert_eq!(
                ["fast", "slow"].map(|name| prefetch.size(name, 16)),
                expected,
                "after {second} s"
            );
        }
    }

    #[test]
    fn a_slow_destination_is_neither_starved_nor_part_of_a_large_claim() {
        let mut prefetch = Prefetch::default();
        for (sizes, expected_rows, expected_sizes) in [
            (&[200, 16][..], 200, &[200][..]),
            (&[200, 16], 16, &[200, 16]),
            (&[200, 150], 200, &[200, 150]),
            (&[200], 200, &[200]),
            (&[16], 16, &[16]),
        ] {
            let mut free = sizes
                .iter()
                .map(|&size| Buffer {
                    destination: String::new(),
                    configured: 16,
                    size,
                    has_surplus: false,
                })
                .collect();
            assert_eq!(prefetch.choose(&mut free), expected_rows, "{sizes:?}");
            assert_eq!(
                free.iter().map(|one| one.size).collect::<Vec<_>>(),
                expected_sizes
            );
        }
    }

    #[test]
    fn expired_messages_are_claimed_despite_frequent_refills() {
        let mut prefetch = Prefetch::default();
        let start = clock::mono();
        let claims = |ms: &u64| {
            let now = start + Duration::from_millis(*ms);
            prefetch.last_refill = Some(now);
            prefetch.begin_expired_claim(now)
        };
        assert_eq!(
            Vec::from_iter((0..5_000).step_by(100).filter(claims)),
            [0, 2_000, 4_000]
        );
    }

    #[test]
    fn claims_continue_after_a_slowdown_until_the_surplus_is_gone() {
        let mut throughput = Throughput::default();
        throughput.record_claim(128);
        let mut claimed_at = Vec::new();
        for sent in 1..10_000 {
            throughput.sent = sent;
            if throughput.is_due_despite_surplus(16) {
                throughput.record_claim(8);
                claimed_at.push(sent);
            }
        }
        assert_eq!(claimed_at, Vec::from_iter((16..=320).step_by(16)));
    }
}
