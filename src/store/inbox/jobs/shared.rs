//! The other agents of a shared outbox, and their jobs of opt-outs. Advertising waits for those as for
//! this agent's own, also while that outbox cannot be reached.

use std::time::Instant;

use rusqlite::{Connection, OptionalExtension, Result};
use serde::{Deserialize, Serialize};

use super::first_run::WAIT_MAX;
use super::{Job, SUPPRESS};
use crate::base::clock;
use crate::policy::consent::OptOut;
use crate::store::inbox::meta_keys::{meta_json, set_meta_json};
use crate::store::inbox::{Fact, Meta, Turn, agent_id, identity};

/// An agent whose last heartbeat is this old does not run.
const SILENT_MS: i64 = 20_000;

/// A job of opt-outs, as a shared outbox knows it.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct SharedJob {
    pub(crate) name: String,
    pub(crate) overdue_ms: i64,
    /// Its last success by the shared database's clock, or 0.
    pub(crate) success_ms: i64,
    /// The scopes in which only its own agent has its refusals, or must read them again.
    #[serde(default)]
    pub(crate) unshared: Vec<OptOut>,
    /// The id of that agent.
    #[serde(default)]
    pub(crate) agent: String,
}

/// Another registration in a shared outbox.
pub(crate) struct Peer {
    /// Its agent's id, without the name of the source.
    pub(crate) id: String,
    /// Its last heartbeat, by the database's clock.
    pub(crate) seen_ms: i64,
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
    pub(crate) jobs: Vec<SharedJob>,
    #[serde(default)]
    pub(crate) has_peers: bool,
    /// The moment of that read: by the database's clock, and by this machine's uptime.
    read_at_ms: i64,
    boot_id: String,
    uptime_ms: i64,
}

impl SharedJobs {
    /// A registration outlasts its agent, and can be this one's own from before a restore. So:
    ///
    /// - The outbox counts as shared only if another agent has had a heartbeat since this one was adopted
    ///   or got this source. `started` guards that against a wrong clock.
    /// - A stopped agent's job is awaited until a job with its name has succeeded elsewhere.
    ///
    /// `None` is an outbox too old to tell an agent that joins what to wait for, so it counts as shared.
    pub(crate) fn of(
        inbox: &Connection,
        source: &str,
        peers: Option<Peers>,
        started: Instant,
    ) -> Result<Self> {
        let mut read = Self {
            has_peers: peers.is_none(),
            boot_id: clock::boot_id().to_owned(),
            uptime_ms: clock::uptime_ms(clock::mono()),
            ..Self::default()
        };
        let Some(Peers { all, now_ms, .. }) = peers.filter(|peers| !peers.all.is_empty()) else {
            return Ok(read);
        };
        read.read_at_ms = now_ms;

        let running_ms = clock::ms(clock::mono().saturating_duration_since(started));
        let since_ms = identity::known_since_ms(inbox, source).optional()?;
        let age_ms = running_ms.max(since_ms.map_or(0, |ms| clock::wall_ms() - ms));

        let mut successes = Vec::new();
        for job in super::all(inbox)?
            .into_iter()
            .filter(|job| job.command == SUPPRESS)
        {
            let success_ms = job.last_success_ms().map(|_| now_ms - job.age_ms());
            successes.push((agent_id(inbox)?, job.name, success_ms.unwrap_or(0)));
        }
        let of_peers = all.iter().flat_map(|peer| &peer.jobs);
        successes.extend(of_peers.map(|job| (job.agent.clone(), job.name.clone(), job.success_ms)));

        for Peer {
            id,
            seen_ms,
            mut jobs,
        } in all
        {
            let has_run = seen_ms > now_ms - age_ms;
            if id == agent_id(inbox)? || !has_run && Fact::FormerAgent.is_true_of(inbox, &id)? {
                continue;
            }

            read.has_peers |= has_run;
            let is_replaced = |job: &SharedJob| {
                let is_later = |(agent, name, success_ms): &(String, String, i64)| {
                    *agent != id && *name == job.name && *success_ms > seen_ms
                };
                seen_ms < now_ms - SILENT_MS && successes.iter().any(is_later)
            };
            jobs.retain(|job| !is_replaced(job));
            read.jobs.extend(jobs);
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
    /// Takes over the wait for the refusals that are lost with another agent.
    pub(crate) fn await_refusals_of_peer(&self, lost: &SharedJob) -> Result<()> {
        self.introduce_job(&lost.name, clock::ms(WAIT_MAX))?;
        match super::named(self, &lost.name)? {
            Some(job) => self.await_refusals(
                job,
                &lost.unshared,
                "its refusals were lost with another agent",
            ),
            None => Ok(()),
        }
    }

    /// Call this only once this agent has the opt-outs of those jobs' runs.
    pub(crate) fn store_shared_jobs(&self, source: &str, new: &SharedJobs) -> Result<()> {
        for job in SharedJobs::stored(self, source)?.jobs {
            self.end_wait_for_job(&job.name)?;
        }
        set_meta_json(self, Meta::SharedJobs.of(source), new)
    }
}
