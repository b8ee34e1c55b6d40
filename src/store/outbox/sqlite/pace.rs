//! Shares the write lock with applications while the relay works through a backlog.
//!
//! SQLite has no queue for this lock. A writer that finds it taken sleeps for 1 ms, then 2 ms, then
//! longer. So while another program is writing, the relay holds the lock only briefly, and then
//! leaves it free for long enough that the first retry succeeds.

use std::time::{Duration, Instant};

use super::{OutboxFile, Role};

/// After its last commit, an application counts as active for this long.
const ACTIVE_FOR: Duration = Duration::from_secs(2);
/// Rows per transaction while an application is active.
const SMALL_BATCH: u32 = 16;
/// If a commit takes longer than this, a smaller batch would hardly shorten the transaction.
const SLOW_COMMIT: Duration = Duration::from_millis(3);
/// The shortest pause between transactions. It also leaves CPU time and disk bandwidth for the
/// application's own sync.
const PAUSE_MIN: Duration = Duration::from_millis(6);
/// The longest pause between transactions, equal to the longest sleep of SQLite's busy handler.
const PAUSE_MAX: Duration = Duration::from_millis(100);

/// A number that changes when an application writes to the file.
pub(super) fn activity(file: &OutboxFile, role: Role) -> rusqlite::Result<i64> {
    let sql = match role {
        // Only new messages and requests count, so that a changed opt-out slows no backlog.
        Role::Own => {
            "SELECT (SELECT ifnull(max(id), 0) FROM outbox) + (SELECT ifnull(max(id), 0) FROM outbox_request)"
        }
        Role::Application => "PRAGMA data_version",
        // No application writes to a mirror.
        Role::Mirror => return Ok(0),
    };

    file.prepare_cached(sql)?.query_row([], |row| row.get(0))
}

/// Decides the size of the relay's next transaction, and the pause before it.
#[derive(Default)]
pub(super) struct Pace {
    /// The last result of [`activity`].
    activity: Option<i64>,
    /// Until when an application counts as active.
    active_until: Option<Instant>,
    /// How long the last commits waited for the disk. Only the shortest counts, because the others
    /// may have met a checkpoint.
    commits: [Duration; 4],
    /// The earliest start of the next transaction.
    resume_at: Option<Instant>,
}

impl Pace {
    /// Records that the file was reopened. Commits made while it was closed cannot be detected, so
    /// the application counts as active.
    pub(super) fn reconnected(&mut self, now: Instant) {
        if self.activity.take().is_some() {
            self.active_until = Some(now + ACTIVE_FOR);
        }
    }

    /// Records a transaction of the relay, which took `work` before its commit. A change of
    /// `activity` means that an application has written.
    pub(super) fn record(
        &mut self,
        activity: i64,
        rows: usize,
        work: Duration,
        commit: Duration,
        now: Instant,
    ) {
        let previous = self.activity.replace(activity);
        if previous.is_some_and(|previous| previous != activity) {
            self.active_until = Some(now + ACTIVE_FOR);
        }

        // Writing a batch can take as long as preparing it. If that passed for a slow disk, one
        // large batch would justify the next.
        self.commits.rotate_right(1);
        self.commits[0] = commit.saturating_sub(work);

        self.resume_at = None;
        if rows >= SMALL_BATCH as usize && self.has_active_writer(now) {
            self.resume_at = Some(now + self.usual_commit().clamp(PAUSE_MIN, PAUSE_MAX));
        }
    }

    /// The most rows for the next transaction, if it must be short.
    pub(super) fn batch_limit(&self, now: Instant) -> Option<u32> {
        let has_fast_disk = self.usual_commit() < SLOW_COMMIT;
        (self.has_active_writer(now) && has_fast_disk).then_some(SMALL_BATCH)
    }

    /// How long to wait before the next transaction.
    pub(super) fn pause(&self, now: Instant) -> Duration {
        self.resume_at
            .map_or(Duration::ZERO, |at| at.saturating_duration_since(now))
    }

    fn has_active_writer(&self, now: Instant) -> bool {
        self.active_until.is_some_and(|until| now < until)
    }

    fn usual_commit(&self) -> Duration {
        self.commits.into_iter().min().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_relay_yields_only_during_a_backlog_beside_another_writer() {
        let mut pace = Pace::default();
        let start = Instant::now();
        for (second, activity, rows, commit_ms, limit, pause_ms) in [
            (0, 0, 128, 1, None, 0),
            (0, 1, 128, 1, Some(SMALL_BATCH), 6),
            (1, 1, 1, 1, Some(SMALL_BATCH), 0),
            (5, 1, 128, 1, None, 0),
            (6, 2, 128, 40, Some(SMALL_BATCH), 6), // a checkpoint
            (6, 3, 16, 40, Some(SMALL_BATCH), 6),
            (6, 4, 16, 40, Some(SMALL_BATCH), 6),
            (7, 5, 32, 40, None, 40), // a slow disk
        ] {
            let now = start + Duration::from_secs(second);
            pace.record(
                activity,
                rows,
                Duration::ZERO,
                Duration::from_millis(commit_ms),
                now,
            );
            assert_eq!(
                (pace.batch_limit(now), pace.pause(now).as_millis()),
                (limit, pause_ms),
                "second {second}"
            );
        }
    }

    #[test]
    fn large_batches_do_not_pass_for_a_slow_disk() {
        let mut pace = Pace::default();
        let now = Instant::now();
        for activity in 0..10 {
            pace.record(
                activity,
                256,
                Duration::from_millis(10),
                Duration::from_millis(8),
                now,
            );
        }
        assert_eq!(pace.batch_limit(now), Some(SMALL_BATCH));
    }
}
