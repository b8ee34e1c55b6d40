//! How many messages an agent claims ahead of its workers.
//!
//! A refill takes two transactions in the shared database, and the workers must not run out meanwhile. But claimed messages wait for
//! this agent if it crashes. So the buffer grows beyond its configured size only while a destination is fast enough to need that.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use crate::clock;
use crate::inbox::{self, counters};
use crate::lifecycle::Status;
use crate::relay::{BATCH, Link, inbox_failed};

/// One claim lasts at least this long at the measured rate. The next one begins when half of it is left.
const CLAIM_LASTS: Duration = Duration::from_millis(250);

#[derive(Default)]
pub(super) struct Prefetch {
    measured_at: Option<Instant>,
    destinations: HashMap<String, Throughput>,
}

#[derive(Clone, Copy)]
struct Throughput {
    /// All messages that the destination has ever accepted.
    sent: i64,
    /// How many it accepts within [`CLAIM_LASTS`].
    per_claim: u32,
}

/// What to claim now.
pub(super) struct Demand {
    /// The destinations for which this agent claims only expired messages.
    pub(super) busy: Vec<String>,
    pub(super) rows: u32,
}

impl Prefetch {
    pub(super) fn demand(&mut self, link: &Link) -> Result<Demand, String> {
        let now = clock::mono();
        if self.measured_at.is_none_or(|at| at + CLAIM_LASTS <= now) {
            let finished = counters::finished(&link.inbox).map_err(inbox_failed)?;
            let sent = finished.into_iter().filter(|(_, status, _)| *status == Status::Sent);
            self.measure(sent.map(|(name, _, count)| (name, count)), now);
        }
        let configured = link.context.enough.iter();
        let sizes: Vec<_> = configured.map(|(name, size)| (name.clone(), self.size(name, *size))).collect();
        let mut busy = inbox::busy(&link.inbox, &sizes, clock::wall_ms()).map_err(inbox_failed)?;
        busy.retain(|name| !link.context.dispatcher.failover_demand.contains(name));
        let free = sizes.iter().filter(|(name, _)| !busy.contains(name));
        let rows = free.map(|(_, size)| *size).max().unwrap_or(BATCH);
        Ok(Demand { busy, rows })
    }

    fn measure(&mut self, totals: impl Iterator<Item = (String, i64)>, now: Instant) {
        let elapsed = self.measured_at.replace(now).map(|at| now.saturating_duration_since(at));
        for (name, sent) in totals {
            let before = self.destinations.get(&name).map_or(0, |known| known.sent);
            let per_claim =
                elapsed.map_or(0.0, |elapsed| (sent - before) as f64 * CLAIM_LASTS.div_duration_f64(elapsed));
            self.destinations.insert(name, Throughput { sent, per_claim: per_claim as u32 });
        }
    }

    fn size(&self, destination: &str, configured: u32) -> u32 {
        self.destinations.get(destination).map_or(0, |known| known.per_claim).min(BATCH).max(configured)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_fast_destination_gets_more_than_its_configured_size() {
        let (mut prefetch, start) = (Prefetch::default(), clock::mono());
        for (second, fast_total, slow_total, expected) in [
            (0, 90_000, 90_000, [16, 16]), // history is no rate
            (1, 90_400, 90_020, [100, 16]),
            (2, 99_000, 90_040, [BATCH, 16]),
            (3, 99_000, 90_060, [16, 16]),
        ] {
            let totals = [("fast".to_owned(), fast_total), ("slow".to_owned(), slow_total)];
            prefetch.measure(totals.into_iter(), start + Duration::from_secs(second));
            assert_eq!(["fast", "slow"].map(|name| prefetch.size(name, 16)), expected, "after {second} s");
        }
    }
}
