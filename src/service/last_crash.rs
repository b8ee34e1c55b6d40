//! Notices at a start that the previous run did not stop cleanly. This uses files in the state
//! directory, because a backup must not carry the mark of a running agent, and a crashing agent may
//! be unable to write to its database.

use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use rustix::fs::{FlockOperation, flock};
use serde::{Deserialize, Serialize};

use crate::base::clock;
use crate::service::last_start;

/// The file that exists from a start until a clean stop, and is locked while the process lives.
/// It has the machine's uptime at that start.
const RUNNING: &str = "running";
const CRASH: &str = "last-crash.json";
/// A crash is a problem for this long. Each further one extends it, so a crash loop is one problem.
const RECENT_MS: i64 = 3_600_000;
const SERIES_MS: i64 = 15 * 60_000;

/// The mark of a run. Unless [`Run::end`] is called, the next start records a crash.
pub(crate) struct Run {
    path: PathBuf,
    _lock: File,
}

impl Run {
    /// Marks the start of a run, and records a crash if the previous mark is still there. Returns
    /// `None` if another agent is running or the state directory cannot be written, which the start
    /// then reports.
    pub(crate) fn begin(state_dir: &Path) -> Option<Self> {
        let path = state_dir.join(RUNNING);
        let was_left = path.exists();

        let mut lock = File::options()
            .append(true)
            .create(true)
            .mode(0o600)
            .open(&path)
            .ok()?;
        flock(&lock, FlockOperation::NonBlockingLockExclusive).ok()?;

        let uptime_ms = clock::uptime_ms(clock::mono());
        let _ = lock.set_len(0).and_then(|()| write!(lock, "{uptime_ms}"));

        if was_left {
            Crash::record(state_dir);
        }
        Some(Self { path, _lock: lock })
    }

    /// When the running agent started, by the clock as it is set now, which may have been wrong at the
    /// time. It means nothing unless an agent runs.
    pub(crate) fn began_ms(state_dir: &Path) -> Option<i64> {
        let then: i64 = fs::read_to_string(state_dir.join(RUNNING))
            .ok()?
            .parse()
            .ok()?;
        Some(clock::wall_ms() - (clock::uptime_ms(clock::mono()) - then))
    }

    pub(crate) fn end(self) {
        let _ = fs::remove_file(&self.path);
    }
}

/// The last crash. Times are those of the starts that followed, in UTC milliseconds.
#[derive(Serialize, Deserialize)]
pub(crate) struct Crash {
    pub(crate) restarted_ms: i64,
    /// The first restart of a series, which lasts [`SERIES_MS`].
    series_ms: i64,
}

impl Crash {
    pub(crate) fn recent(state_dir: &Path) -> Option<Self> {
        let bytes = fs::read(state_dir.join(CRASH)).ok()?;
        let crash: Self = serde_json::from_slice(&bytes).ok()?;

        let is_recent = (clock::wall_ms() - crash.restarted_ms).abs() < RECENT_MS;
        is_recent.then_some(crash)
    }

    /// Whether it closely follows another crash.
    pub(crate) fn is_repeated(&self) -> bool {
        self.restarted_ms != self.series_ms
    }

    fn record(state_dir: &Path) {
        let now_ms = clock::wall_ms();
        let series_ms = match Self::recent(state_dir) {
            Some(earlier) if (now_ms - earlier.series_ms).abs() < SERIES_MS => earlier.series_ms,
            _ => now_ms,
        };
        let crash = Self {
            restarted_ms: now_ms,
            series_ms,
        };

        let text = serde_json::json!(crash).to_string();
        if let Err(error) = last_start::replace(&state_dir.join(CRASH), &text) {
            log::error!(
                "the last run did not stop cleanly, which cannot be recorded in {}: {error}",
                state_dir.display()
            );
        }
    }
}
