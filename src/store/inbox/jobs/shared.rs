//! The jobs of opt-outs that the other agents of a shared outbox have. Advertising waits for them as
//! for this agent's own, also while that outbox cannot be reached.

use rusqlite::{Connection, Result};
use serde::{Deserialize, Serialize};

use super::{Job, SUPPRESS};
use crate::base::clock;
use crate::store::inbox::meta_keys::{meta_json, set_meta_json};
use crate::store::inbox::{Meta, Turn};

/// A job of opt-outs, as a shared outbox knows it.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct SharedJob {
    pub(crate) name: String,
    pub(crate) overdue_ms: i64,
    /// Its last success by the shared database's clock, or 0.
    pub(crate) success_ms: i64,
}

/// What this agent has last read in one shared outbox.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct SharedJobs {
    pub(crate) jobs: Vec<SharedJob>,
    /// The moment of that read: by the database's clock, and by this machine's uptime.
    read_at_ms: i64,
    boot_id: String,
    uptime_ms: i64,
}

impl SharedJobs {
    /// The jobs at this moment, which is `now_ms` by the database's clock.
    pub(crate) fn new(jobs: Vec<SharedJob>, now_ms: i64) -> Self {
        Self {
            jobs,
            read_at_ms: now_ms,
            boot_id: clock::boot_id().to_owned(),
            uptime_ms: clock::uptime_ms(clock::mono()),
        }
    }

    pub(crate) fn stored(inbox: &Connection, source: &str) -> Result<Self> {
        Ok(meta_json(inbox, Meta::SharedJobs.of(source))?.unwrap_or_default())
    }
}

/// The other agents' jobs, with as much of a record as the wait for them needs.
pub(super) fn all(inbox: &Connection) -> Result<Vec<Job>> {
    let mut select =
        inbox.prepare_cached("SELECT value FROM source CROSS JOIN meta ON key = ?1 || name")?;

    let mut found = Vec::new();
    for json in select.query_map([Meta::SharedJobs], |row| row.get::<_, String>(0))? {
        let read: SharedJobs = serde_json::from_str(&json?).unwrap_or_default();
        found.extend(read.jobs.into_iter().map(|job| Job {
            name: job.name,
            command: SUPPRESS.to_owned(),
            overdue_ms: job.overdue_ms,
            boot_id: read.boot_id.clone(),
            uptime_ms: read.uptime_ms - (read.read_at_ms - job.success_ms),
            ..Job::default()
        }));
    }
    Ok(found)
}

impl Turn<'_> {
    /// Call this only once this agent has the opt-outs of those jobs' runs.
    pub(crate) fn store_shared_jobs(&self, source: &str, new: &SharedJobs) -> Result<()> {
        for job in SharedJobs::stored(self, source)?.jobs {
            self.end_wait_for_job(&job.name)?;
        }
        set_meta_json(self, Meta::SharedJobs.of(source), new)
    }
}
