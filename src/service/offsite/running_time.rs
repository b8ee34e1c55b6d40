//! The clock by which off-site snapshots age. No wrong date makes it jump, and it never runs ahead
//! of the real time.
//!
//! It follows the server's uptime. Downtime counts only if a time daemon runs, and the time between
//! a lost server's last snapshot and its restore does not count.

use serde::{Deserialize, Serialize};

use crate::base::clock;

/// Counts the time for which the machine runs. The time between two boots counts once a trusted
/// clock has seen both.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct RunningTime {
    ms: i64,
    /// The boot and its uptime at the last reading.
    boot: Option<(String, i64)>,
    /// By how much the wall clock was ahead of `ms` when it was last trusted.
    trusted_lead_ms: Option<i64>,
}

impl RunningTime {
    /// Continues from a reading that was taken elsewhere.
    pub(crate) fn from_ms(ms: i64) -> Self {
        Self {
            ms,
            ..Self::default()
        }
    }

    pub(crate) fn read(&mut self) -> i64 {
        let now = clock::now();
        self.advance(
            clock::boot_id(),
            clock::uptime_ms(clock::mono()),
            now.trusted.then_some(now.ms),
        )
    }

    fn advance(&mut self, boot: &str, uptime_ms: i64, trusted_wall_ms: Option<i64>) -> i64 {
        let previous = self.boot.replace((boot.to_owned(), uptime_ms));
        if let Some((previous_boot, then_ms)) = previous
            && previous_boot == boot
        {
            let elapsed_ms = uptime_ms.saturating_sub(then_ms).max(0);
            self.ms = self.ms.saturating_add(elapsed_ms);
        }

        if let Some(wall_ms) = trusted_wall_ms {
            if let Some(lead_ms) = self.trusted_lead_ms {
                self.ms = self.ms.max(wall_ms.saturating_sub(lead_ms));
            }
            self.trusted_lead_ms = Some(wall_ms.saturating_sub(self.ms));
        }
        self.ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_between_boots_counts_only_by_a_trusted_clock() {
        let mut time = RunningTime::from_ms(5);
        for (boot, uptime_ms, trusted_wall_ms, expected_ms) in [
            ("a", 900, None, 5),
            ("a", 910, None, 15),
            ("b", 800, Some(7_000), 15),
            ("c", 1, None, 15),
            ("c", 3, Some(7_100), 115),
            ("c", 4, Some(2_000), 116),
        ] {
            assert_eq!(time.advance(boot, uptime_ms, trusted_wall_ms), expected_ms);
        }
    }
}
