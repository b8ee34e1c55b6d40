//! *Steady time*, the clock of the limits. It follows the machine's uptime, so setting the wall
//! clock neither resets nor prolongs a limit. The wall clock, once it is trusted, only tells how
//! long the machine was off between two boots.

use serde::{Deserialize, Serialize};

use crate::base::clock::{self, JUMP_MS, Now};

/// One reading of the system's clocks.
#[derive(Clone, Copy)]
pub(crate) struct Reading<'a> {
    pub(crate) boot_id: &'a str,
    pub(crate) uptime_ms: i64,
    pub(crate) wall: Now,
}

impl Reading<'static> {
    pub(crate) fn at(wall: Now, mono: std::time::Instant) -> Self {
        Self {
            boot_id: clock::boot_id(),
            uptime_ms: clock::uptime_ms(mono),
            wall,
        }
    }
}

/// The offsets of steady time from the system's clocks. They change only at a boot, or when the
/// wall clock jumps.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct SteadyClock {
    boot_id: String,
    /// Steady time minus uptime.
    uptime_offset_ms: i64,
    /// Steady time minus wall-clock time, as measured when the wall clock was last trusted. `None`
    /// if it has never been trusted.
    wall_offset_ms: Option<i64>,
    /// The time for which the machine was off before this boot has not been added to steady time
    /// yet.
    owes_downtime: bool,
}

impl SteadyClock {
    /// The steady time. After a boot, it continues from `latest_ms`, the latest steady time that
    /// was stored.
    pub(super) fn advance(&mut self, reading: Reading<'_>, latest_ms: i64) -> i64 {
        let Reading {
            boot_id,
            uptime_ms,
            wall,
        } = reading;

        if self.boot_id != boot_id {
            self.boot_id = boot_id.to_owned();
            self.uptime_offset_ms = latest_ms - uptime_ms;
            self.owes_downtime = true;
        }

        let mut now_ms = uptime_ms + self.uptime_offset_ms;
        if !wall.trusted {
            return now_ms;
        }

        if std::mem::take(&mut self.owes_downtime)
            && let Some(offset_ms) = self.wall_offset_ms
        {
            now_ms = now_ms.max(wall.ms + offset_ms);
            self.uptime_offset_ms = now_ms - uptime_ms;
        }

        let has_jumped = |offset_ms: i64| (now_ms - wall.ms - offset_ms).abs() > JUMP_MS;
        if self.wall_offset_ms.is_none_or(has_jumped) {
            self.wall_offset_ms = Some(now_ms - wall.ms);
        }
        now_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steady_time_ignores_jumps_and_includes_downtime() {
        let mut clock = SteadyClock::default();
        let mut latest_ms = 0;
        for (boot_id, uptime_s, wall_s, trusted, expected_s) in [
            ("a", 50, 1_000, true, 0),
            ("a", 60, 9_000, true, 10),  // a jump forward
            ("a", 70, 1_020, true, 20),  // and back
            ("b", 5, 99_000, false, 20), // a boot with a wrong clock
            ("b", 15, 1_500, true, 500), // which is corrected
            ("b", 25, 7_000, true, 510),
            ("c", 5, 100, true, 510), // a boot with a clock that is behind
            ("c", 15, 110, true, 520),
        ] {
            let wall = Now {
                trusted,
                ..Now::sure(wall_s * 1_000)
            };
            latest_ms = clock.advance(
                Reading {
                    boot_id,
                    uptime_ms: uptime_s * 1_000,
                    wall,
                },
                latest_ms,
            );
            assert_eq!(
                latest_ms,
                expected_s * 1_000,
                "boot {boot_id}, after {uptime_s} s"
            );
        }
    }
}
