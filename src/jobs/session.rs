//! Notices a clock, a time zone, a query or a sqlite3 under which old events look new.
//!
//! A clock that is far behind the last success is accepted only if the kernel or another host
//! confirms it. Running steadily for ten minutes is not enough.

use super::Session;
use crate::base::clock;
use crate::operations::text::words;
use crate::operations::{Kind, Refusal};
use crate::store::inbox::jobs::{Job, Setup};

/// How far the clock may be behind the last success. Beyond it, a query selects a period from long
/// ago.
const BEHIND_MAX_MS: i64 = 86_400_000;
/// More than a program and its wait for other runs can take.
const RUN_MAX_MS: i64 = 3_600_000;

impl Session {
    /// Refuses a run under a clock that is far behind, when a query for recent events selects all
    /// old ones.
    pub(super) fn check(&self, job: &Job) -> Result<(), Refusal> {
        let Some(success_ms) = job.last_success_ms() else {
            return Ok(());
        };

        let now_ms = clock::wall_ms();
        let queried_ms = self
            .wall_ms
            .map_or(now_ms, |started_ms| started_ms.min(now_ms));

        // A confirmation does not cover the time before the clock was corrected.
        let was_corrected = now_ms - queried_ms > RUN_MAX_MS;
        if success_ms - queried_ms <= BEHIND_MAX_MS || !was_corrected && clock::is_confirmed() {
            return Ok(());
        }

        let text = format!(
            "the clock is {} behind the job's last success, so its query may select old events. Nothing was queued. \
             Correct the clock, to the second. If it is already correct and was wrong earlier, run `onceward source remove --job {}`",
            words::span(success_ms - queried_ms),
            job.name
        );
        Err(Refusal::new(Kind::Conflict, text))
    }

    /// Whether the query or its sqlite3 has changed, so that the job's events may have new keys.
    pub(super) fn has_other_setup_than(&self, setup: &Setup) -> bool {
        let differs = |new: &Option<String>, old: &Option<String>| {
            new.is_some() && old.is_some() && new != old
        };
        differs(&self.query, &setup.query) || differs(&self.fraction, &setup.fraction)
    }

    /// Whether the time zone has changed, so that the job's events may all have new keys.
    pub(super) fn has_other_zone_than(&self, job: &Job) -> bool {
        self.time_zone.is_some() && job.time_zone.is_some() && self.time_zone != job.time_zone
    }
}
