//! Tells the other agents of this agent's jobs of opt-outs, and learns of theirs, so that each one's
//! advertising waits for all of them after its start.
//!
//! # Invariant
//!
//! **A run's opt-outs travel before its success.** They are in the shared outbox before the success
//! is published, and on the reading agent before its wait ends.

use super::{Progress, opt_outs};
use crate::engine::relay::{Link, RelayError};
use crate::store::inbox::jobs::shared::SharedJobs;
use crate::store::inbox::jobs::{self, Job};
use crate::store::outbox::shared::Session;

/// What this agent has last published.
#[derive(Default, PartialEq)]
pub(super) struct Published {
    /// In another epoch, the database may have lost it.
    epoch: String,
    jobs: Vec<Job>,
}

/// Publishes one page of opt-outs, and after the last one, the jobs that have changed.
pub(super) fn publish_with_opt_outs(
    link: &mut Link,
    published: &mut Published,
) -> Result<Progress, RelayError> {
    let mut jobs = jobs::all(&link.inbox)?;
    jobs.retain(|job| job.command == jobs::SUPPRESS);

    let progress = opt_outs::publish_page(link)?;
    if progress == Progress::Complete
        && let Some(outbox) = link.outbox.shared()
    {
        let session = outbox.session();
        let epoch = session.opt_outs.epoch().to_owned();
        let current = Published { epoch, jobs };
        if current != *published && session.store.publish_jobs(session.this, &current.jobs)? {
            *published = current;
        }
    }
    Ok(progress)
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
    let (shared, last_opt_out) = store.jobs_of_others(this)?;
    if shared.jobs == SharedJobs::stored(&link.inbox, &source)?.jobs {
        return Ok(());
    }

    opt_outs.follow(store, last_opt_out)?;
    link.write(move |turn| turn.store_shared_jobs(&source, &shared))
}
