//! Tells the other agents of this agent's jobs of opt-outs, and learns of theirs, so that each one's
//! advertising waits for all of them after its start.
//!
//! The only agent of an outbox keeps its jobs' refusals to itself, so that a yes can end them. It
//! publishes their scopes, in which an agent that joins sends nothing until they have become opt-outs
//! (`src/service/maintenance/refusals.rs`).
//!
//! # Invariant
//!
//! **A run's opt-outs travel before its success.** They are in the shared outbox before the success
//! is published, and on the reading agent before its wait ends.

use rusqlite::Connection;

use super::{Progress, ask, opt_outs};
use crate::engine::relay::{Link, RelayError};
use crate::policy::consent::OptOut;
use crate::store::inbox::jobs::shared::{self, SharedJobs};
use crate::store::inbox::jobs::{self, Job};
use crate::store::inbox::opt_outs::refusals;
use crate::store::outbox::shared::Session;

/// What this agent has last published.
#[derive(Default, PartialEq)]
pub(super) struct Published {
    /// In another epoch, the database may have lost it.
    epoch: String,
    jobs: Vec<Job>,
    /// Changes when the first refusals arrive, and when the last are gone. A run changes `jobs`.
    refusal_ids: [Option<i64>; 2],
    has_peers: bool,
}

/// Publishes one page of opt-outs, and after the last one, the jobs that have changed.
pub(super) fn publish_with_opt_outs(
    link: &mut Link,
    published: &mut Published,
) -> Result<Progress, RelayError> {
    let Some(outbox) = link.outbox.shared() else {
        return Ok(Progress::Complete);
    };
    let epoch = outbox.session().opt_outs.epoch().to_owned();

    // In this order: a success follows its refusals, and a refusal is gone only once it is an opt-out.
    let mut jobs = jobs::all(&link.inbox)?;
    jobs.retain(|job| job.command == jobs::SUPPRESS);
    let refusal_ids = refusals::id_range(&link.inbox)?;
    let current = Published {
        epoch,
        jobs,
        refusal_ids,
        has_peers: shared::has_peers(&link.inbox)?,
    };
    let unshared = (current != *published).then(|| unshared(&link.inbox, &current));

    let progress = opt_outs::publish_page(link)?;
    if progress == Progress::Complete
        && let Some(unshared) = unshared.transpose()?
    {
        let jobs = with_removed(current.jobs.clone(), &unshared);
        if ask(link, |store, this| {
            store.publish_jobs(this, &jobs, &unshared)
        })? {
            *published = current;
        }
    }
    Ok(progress)
}

/// The scopes in which another agent would miss refusals, each with its job.
fn unshared(inbox: &Connection, current: &Published) -> rusqlite::Result<Vec<OptOut>> {
    let mut more = refusals::awaited(inbox)?;
    if !current.has_peers {
        // A run can add its first refusal while this agent is stopped, or cannot reach the outbox.
        for job in &current.jobs {
            more.push((
                job.name.clone(),
                Vec::from_iter(jobs::setup(inbox, &job.name)?.scope),
            ));
        }
    }

    let mut all = refusals::scopes(inbox)?;
    for (job, scopes) in more {
        for mut scope in scopes {
            scope.job = Some(job.clone());
            if !all.contains(&scope) {
                all.push(scope);
            }
        }
    }
    Ok(all)
}

/// Adds the jobs that were removed, and whose refusals still block messages.
fn with_removed(mut jobs: Vec<Job>, unshared: &[OptOut]) -> Vec<Job> {
    for name in unshared.iter().filter_map(|scope| scope.job.as_ref()) {
        if !jobs.iter().any(|job| job.name == *name) {
            jobs.push(Job::new(name));
        }
    }
    jobs
}

/// Stores the other agents' jobs, if they have changed.
pub(super) fn follow(link: &mut Link) -> Result<(), RelayError> {
    let Some(outbox) = link.outbox.shared() else {
        return Ok(());
    };
    let Session {
        store,
        this,
        opt_outs,
    } = outbox.session();

    let source = link.source.name.clone();
    let peers = store.peers(this)?;
    let last_opt_out = peers.as_ref().map_or(0, |peers| peers.last_opt_out);
    let shared = SharedJobs::of(&link.inbox, &source, peers, link.context.dispatcher.started)?;
    if shared.says_the_same(&SharedJobs::stored(&link.inbox, &source)?) {
        return Ok(());
    }

    opt_outs.follow(store, last_opt_out)?;
    link.write(move |turn| turn.store_shared_jobs(&source, &shared))
}
