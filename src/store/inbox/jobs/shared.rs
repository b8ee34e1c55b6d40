//! The other agents of a shared outbox, and their jobs of opt-outs. Advertising waits for those as for
//! this agent's own, also while that outbox cannot be reached.

use rusqlite::{Connection, Result};
use serde::{Deserialize, Serialize};

use super::{Job, SUPPRESS};
use crate::base::clock;
use crate::policy::consent::OptOut;
use crate::store::inbox::meta_keys::{meta_json, set_meta_json};
use crate::store::inbox::{Fact, Meta, Turn};

/// A job of opt-outs, as a shared outbox knows it.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct SharedJob {
    pub(crate) name: String,
    pub(crate) overdue_ms: i64,
    /// Its last success by the shared database's clock, or 0.
    pub(crate) success_ms: i64,
    /// The scopes in which only its own agent has its refusals.
    #[serde(default)]
    pub(crate) unshared: Vec<OptOut>,
}

/// Another registered agent.
pub(crate) struct Peer {
    /// Its id, without the name of its source.
    pub(crate) id: String,
    pub(crate) is_running: bool,
    pub(crate) jobs: Vec<SharedJob>,
}

/// One read of a shared outbox.
#[derive(Default)]
pub(crate) struct Peers {
    pub(crate) all: Vec<Peer>,
    /// By the database's clock.
    pub(crate) now_ms: i64,
    /// A position in the log of opt-outs, after all that their jobs have added.
    pub(crate) last_opt_out: i64,
}

/// What this agent has last read in one shared outbox.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct SharedJobs {
    jobs: Vec<SharedJob>,
    #[serde(default)]
    pub(crate) has_peers: bool,
    /// The moment of that read: by the database's clock, and by this machine's uptime.
    read_at_ms: i64,
    boot_id: String,
    uptime_ms: i64,
}

impl SharedJobs {
    /// `None` is an outbox too old to tell an agent that joins what to wait for, so it counts as having
    /// others. The id that this agent had before `adopt` does not count, unless a copy runs under it.
    pub(crate) fn of(inbox: &Connection, peers: Option<Peers>) -> Result<Self> {
        let mut read = Self {
            has_peers: peers.is_none(),
            boot_id: clock::boot_id().to_owned(),
            uptime_ms: clock::uptime_ms(clock::mono()),
            ..Self::default()
        };

        let peers = peers.unwrap_or_default();
        read.read_at_ms = peers.now_ms;
        for peer in peers.all {
            if peer.is_running || !Fact::FormerAgent.is_true_of(inbox, &peer.id)? {
                read.has_peers = true;
                read.jobs.extend(peer.jobs);
            }
        }
        Ok(read)
    }

    pub(crate) fn stored(inbox: &Connection, source: &str) -> Result<Self> {
        Ok(meta_json(inbox, Meta::SharedJobs.of(source))?.unwrap_or_default())
    }

    pub(crate) fn says_the_same(&self, other: &Self) -> bool {
        self.jobs == other.jobs && self.has_peers == other.has_peers
    }
}

fn of_each_outbox(inbox: &Connection) -> Result<Vec<SharedJobs>> {
    let read = |row: &rusqlite::Row<'_>| {
        Ok(serde_json::from_str(&row.get::<_, String>(0)?).unwrap_or_default())
    };
    inbox
        .prepare_cached("SELECT value FROM source CROSS JOIN meta ON key = ?1 || name")?
        .query_map([Meta::SharedJobs], read)?
        .collect()
}

/// Whether another agent shared an outbox with this one, when that was last read.
pub(crate) fn has_peers(inbox: &Connection) -> Result<bool> {
    Ok(of_each_outbox(inbox)?.iter().any(|read| read.has_peers))
}

pub(super) fn of_peers(inbox: &Connection) -> Result<Vec<SharedJob>> {
    Ok(of_each_outbox(inbox)?
        .into_iter()
        .flat_map(|read| read.jobs)
        .collect())
}

/// The other agents' jobs, with as much of a record as the wait for them needs.
pub(super) fn all(inbox: &Connection) -> Result<Vec<Job>> {
    let mut found = Vec::new();
    for read in of_each_outbox(inbox)? {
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
