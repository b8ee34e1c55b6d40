//! Divides the messages that are due later into scheduled ones and those that the agent holds back.

use rusqlite::Connection;

use super::overview::Load;
use crate::store::db::{Lossy, from_row};

/// The longest wait for a kind, the clock or a job is an hour. Rows that are due after this are not read.
const HELD_BACK_MAX_MS: i64 = 65 * 60_000;

/// The parts of [`Load::later`].
#[derive(Clone, Debug, Default)]
pub(crate) struct Later {
    /// Held back because earlier messages of their kind had unknown outcomes.
    pub(crate) for_kind: u32,
    /// Held back because the clock is not trusted.
    pub(crate) for_clock: u32,
    /// Held back until a job has run.
    pub(crate) for_job: u32,
    /// All others.
    pub(crate) scheduled: u32,
    /// When the first scheduled message is due, UTC milliseconds.
    pub(crate) next_ms: Option<i64>,
}

impl Later {
    /// For messages of which none is held back.
    pub(crate) fn scheduled(count: u32, next_ms: Option<i64>) -> Self {
        Self {
            scheduled: count,
            next_ms,
            ..Self::default()
        }
    }

    /// Divides one destination's `load`, which must be from the same snapshot.
    pub(crate) fn of(
        inbox: &Connection,
        destination: &str,
        load: &Load,
        now_ms: i64,
    ) -> rusqlite::Result<Self> {
        let held_until_ms = now_ms + HELD_BACK_MAX_MS;
        if load.next_ms.is_none_or(|next_ms| next_ms > held_until_ms) {
            return Ok(Self::scheduled(load.later, load.next_ms));
        }

        inbox
            .prepare_cached(
                "SELECT count(*) FILTER (WHERE cause = 'kind') AS for_kind, count(*) FILTER (WHERE cause = 'clock') AS for_clock,
                        count(*) FILTER (WHERE cause = 'job') AS for_job,
                        count(*) FILTER (WHERE cause IS NULL) AS scheduled, min(due_ms) FILTER (WHERE cause IS NULL) AS next_ms
                   FROM (SELECT due_ms, CASE WHEN due_ms > ?3 THEN NULL
                                             WHEN reason GLOB 'KIND_WAITS:*' THEN 'kind'
                                             WHEN reason GLOB 'JOB_WAIT:*' THEN 'job'
                                             WHEN reason GLOB 'CLOCK:*' THEN 'clock' END AS cause
                           FROM inbox INDEXED BY inbox_due WHERE status = 'PENDING' AND destination = ?1 AND due_ms > ?2)",
            )?
            .query_row((destination, now_ms, held_until_ms), |row| {
                from_row!(row => Self { for_kind, for_clock, for_job, scheduled, next_ms })
            })
    }

    /// Adds the counts of `other`.
    pub(crate) fn add(&mut self, other: &Self) {
        self.for_kind += other.for_kind;
        self.for_clock += other.for_clock;
        self.for_job += other.for_job;
        self.scheduled += other.scheduled;
        self.next_ms = self.next_ms.into_iter().chain(other.next_ms).min();
    }
}

/// The kinds of which a destination holds messages back, because earlier ones had unknown outcomes.
pub(crate) fn kinds_held_back(
    inbox: &Connection,
    destination: &str,
    now_ms: i64,
) -> rusqlite::Result<Vec<String>> {
    inbox
        .prepare_cached(
            "SELECT DISTINCT kind FROM inbox INDEXED BY inbox_due
              WHERE status = 'PENDING' AND destination = ?1 AND due_ms <= ?2 AND reason GLOB 'KIND_WAITS:*' ORDER BY kind",
        )?
        .query_map((destination, now_ms + HELD_BACK_MAX_MS), |row| row.lossy(0))?
        .collect()
}
