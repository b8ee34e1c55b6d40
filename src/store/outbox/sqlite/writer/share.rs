//! Leaves the write lock to applications and the relay for half as long as the writer has held it.
//!
//! SQLite has no queue for this lock: a waiting program only tries again, in the end every 100 ms.
//! A pause after each commit would not help it, because each commit wakes the relay, whose claim
//! would fill that pause. So the writer saves the time up, for a pause with room for several
//! commits. Time without requests counts as a pause.

use std::ops::Range;
use std::time::{Duration, Instant};

/// The longest pause, equal to the longest sleep of SQLite's busy handler.
const PAUSE_MAX: Duration = Duration::from_millis(100);
/// A pause is due once it has room for this many commits.
const COMMITS_PER_PAUSE: u32 = 3;

/// Decides the pause before the writer's next transaction.
#[derive(Default)]
pub(super) struct Share {
    /// The end of the last transaction.
    released_at: Option<Instant>,
    /// The time that other writers were owed at that moment.
    owed: Duration,
    /// The pause that began at that moment.
    pause: Duration,
}

impl Share {
    /// Records a transaction of so many `requests`: when it `asked` for the lock, and `held` it.
    pub(super) fn record(&mut self, asked: Instant, held: Range<Instant>, requests: usize) {
        let still_owed = self.owed.saturating_sub(self.free_until(asked));
        let took = held.end - held.start;
        self.owed = PAUSE_MAX.min(still_owed + took / 2);
        self.released_at = Some(held.end);

        self.pause = if self.owed >= PAUSE_MAX.min(took * COMMITS_PER_PAUSE) {
            self.owed
        } else if requests > 1 {
            // Otherwise the first of these clients to return would get a commit to itself.
            took / 4
        } else {
            Duration::ZERO
        };
    }

    pub(super) fn pause(&self, now: Instant) -> Duration {
        self.pause.saturating_sub(self.free_until(now))
    }

    pub(super) fn released_at(&self) -> Option<Instant> {
        self.released_at
    }

    fn free_until(&self, moment: Instant) -> Duration {
        moment.saturating_duration_since(self.released_at.unwrap_or(moment))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steady_requests_pause_and_occasional_ones_do_not() {
        for (idle_ms, commit_ms, requests, expected) in [
            (0, 30, 1, [0, 0, 0, 0, 0, 0, 90]),
            (0, 1, 1, [0, 0, 0, 0, 0, 0, 3]),
            (0, 80, 32, [0, 20, 20, 20, 100, 20, 20]),
            (0, 8_000, 1, [0, 100, 100, 100, 100, 100, 100]),
            (15, 30, 1, [0; 7]),
            (100, 8_000, 32, [0; 7]),
        ] {
            let mut share = Share::default();
            let mut now = Instant::now();

            let pauses = expected.map(|_| {
                now += Duration::from_millis(idle_ms);
                let pause = share.pause(now);
                let asked = now + pause;
                now = asked + Duration::from_millis(commit_ms);
                share.record(asked, asked..now, requests);
                pause.as_millis()
            });
            assert_eq!(pauses, expected, "{idle_ms} {commit_ms} {requests}");
        }
    }
}
