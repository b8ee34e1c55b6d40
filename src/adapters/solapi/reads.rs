//! The rate limit for reads, which Solapi counts separately from sends. The figure is from the
//! manual of its sister brand CoolSMS.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Reads per period: two below the limit of 20, for `check` and `release`, which have clients of
/// their own.
const READS: usize = 18;
const PERIOD: Duration = Duration::from_secs(5);

/// A sliding window: the start times of the latest reads, including those that are still waiting.
#[derive(Default)]
pub(super) struct ReadLimit(Mutex<VecDeque<Instant>>);

impl ReadLimit {
    /// Reserves the next free slot, and returns how long to wait for it.
    pub(super) fn reserve(&self, now: Instant) -> Duration {
        let mut latest = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let oldest = if latest.len() == READS {
            latest.pop_front()
        } else {
            None
        };

        let start = oldest.map_or(now, |oldest| now.max(oldest + PERIOD));
        latest.push_back(start);
        start - now
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_goes_at_once_and_the_rest_in_later_periods() {
        let limit = ReadLimit::default();
        let now = Instant::now();
        let waits = Vec::from_iter((0..=2 * READS).map(|_| limit.reserve(now).as_secs()));
        assert_eq!(waits, [vec![0; READS], vec![5; READS], vec![10]].concat());
        assert_eq!(limit.reserve(now + 4 * PERIOD), Duration::ZERO);
    }
}
