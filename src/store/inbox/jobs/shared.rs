//! The jobs of opt-outs that the agents of a shared outbox tell each other of. Refusals are never
//! shared, so each agent must run such a job itself.
//!
//! # Invariant
//!
//! **An agent sends in the scope of another agent's job only once it has run that job itself,** or a
//! person has retired the job. What it has read is stored, so that also holds while the outbox cannot be
//! reached.

use std::collections::BTreeSet;

use rusqlite::{Connection, Result};
use serde::{Deserialize, Serialize};

use crate::policy::consent::OptOut;
use crate::store::inbox::meta_keys::{meta_json, set_meta_json};
use crate::store::inbox::opt_outs::refusals;
use crate::store::inbox::{Meta, Turn};

/// One agent's job of opt-outs.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct SharedJob {
    pub(crate) name: String,
    /// The messages that it can refuse. Without any, that is advertising.
    #[serde(rename = "unshared")]
    pub(crate) scopes: Vec<OptOut>,
    pub(crate) has_refusals: bool,
    /// Only for this agent's own job: whether a run has succeeded. It then has that run's one scope.
    #[serde(skip)]
    pub(crate) has_run: bool,
    /// Only for another agent's job: the outbox's epoch in which it was last read.
    pub(crate) epoch: String,
}

impl SharedJob {
    pub(crate) fn scopes_or_default(&self) -> Vec<OptOut> {
        if self.scopes.is_empty() {
            return vec![OptOut::advertising()];
        }
        self.scopes.clone()
    }
}

/// This agent's jobs, including those that were removed and whose refusals still block messages.
pub(crate) fn own(inbox: &Connection) -> Result<Vec<SharedJob>> {
    let refused = refusals::scopes(inbox)?;
    let awaited = refusals::awaited(inbox)?;
    let mut names = BTreeSet::from_iter(super::of_opt_outs(inbox)?.into_iter().map(|job| job.name));
    names.extend(refused.iter().filter_map(|scope| scope.job.clone()));

    let mut jobs = Vec::new();
    for name in names {
        let own = refused.iter().filter(|one| one.job.as_ref() == Some(&name));
        let mut scopes = Vec::from_iter(own.cloned());
        let has_refusals = !scopes.is_empty();

        let last_scope = super::setup(inbox, &name)?.scope;
        if let Some(scope) = &last_scope {
            scopes = vec![scope.clone()];
        } else if let Some((_, lost)) = awaited.iter().find(|(job, _)| *job == name) {
            scopes.extend_from_slice(lost);
        }
        jobs.push(SharedJob {
            name,
            scopes,
            has_refusals,
            has_run: last_scope.is_some(),
            ..SharedJob::default()
        });
    }
    Ok(jobs)
}

/// What this agent has last read in one shared outbox.
#[derive(Default, Serialize, Deserialize)]
struct Stored {
    jobs: Vec<SharedJob>,
}

pub(crate) fn stored(inbox: &Connection, source: &str) -> Result<Vec<SharedJob>> {
    let stored: Option<Stored> = meta_json(inbox, Meta::SharedJobs.of(source))?;
    Ok(stored.unwrap_or_default().jobs)
}

/// The other agents' jobs that this agent has yet to run, each with the scopes that wait for that.
pub(crate) fn missing(inbox: &Connection) -> Result<Vec<SharedJob>> {
    let mut select =
        inbox.prepare_cached("SELECT value FROM source CROSS JOIN meta ON key = ?1 || name")?;

    let mut found = Vec::new();
    for json in select.query_map([Meta::SharedJobs], |row| row.get::<_, String>(0))? {
        let stored: Stored = serde_json::from_str(&json?).unwrap_or_default();
        for mut job in stored.jobs {
            job.scopes = job.scopes_or_default();
            if let Some(own) = last_scope(inbox, &job.name)? {
                job.scopes.retain(|scope| !own.includes(scope));
            }
            if !job.scopes.is_empty() {
                found.push(job);
            }
        }
    }
    Ok(found)
}

/// The scope in which this agent's job of opt-outs has last succeeded.
fn last_scope(inbox: &Connection, name: &str) -> Result<Option<OptOut>> {
    if super::named(inbox, name)?.is_none_or(|job| job.command != super::SUPPRESS) {
        return Ok(None);
    }
    Ok(super::setup(inbox, name)?.scope)
}

/// What to store after reading these jobs in this epoch. A job that has gone was retired, unless the
/// epoch has changed since it was last read: the database may then have lost it.
pub(crate) fn merged(
    stored: &[SharedJob],
    mut read: Vec<SharedJob>,
    epoch: &str,
) -> Vec<SharedJob> {
    for job in &mut read {
        epoch.clone_into(&mut job.epoch);
    }

    let is_lost =
        |old: &&SharedJob| old.epoch != epoch && read.iter().all(|new| new.name != old.name);
    let lost = Vec::from_iter(stored.iter().filter(is_lost).cloned());
    [read, lost].concat()
}

impl Turn<'_> {
    /// Changes what is stored for this source, and lets the gates decide anew.
    pub(crate) fn change_shared_jobs(
        &self,
        source: &str,
        change: impl FnOnce(Vec<SharedJob>) -> Vec<SharedJob>,
    ) -> Result<()> {
        let old = stored(self, source)?;
        for job in &old {
            self.end_wait_for_job(&job.name)?;
        }
        let jobs = change(old);
        set_meta_json(self, Meta::SharedJobs.of(source), &Stored { jobs })
    }
}
