//! Tells the other agents of this agent's jobs of opt-outs, and learns of theirs.
//! `src/store/inbox/jobs/shared.rs` has the rule that follows from those.

use super::ask;
use crate::engine::relay::{Link, RelayError};
use crate::store::inbox::jobs::{self, Job, shared};
use crate::store::inbox::opt_outs::refusals;

/// What this agent's jobs were when it last published them.
#[derive(Default, PartialEq)]
pub(super) struct Published {
    /// In another epoch, the database may have lost them.
    epoch: String,
    /// Each run changes these, and so brings back a job that was retired on another server.
    jobs: Vec<Job>,
    /// Changes when the first refusals arrive, and when the last are gone.
    refusal_ids: [Option<i64>; 2],
}

/// Publishes this agent's jobs, if they have changed.
pub(super) fn publish(link: &mut Link, published: &mut Published) -> Result<(), RelayError> {
    let current = Published {
        epoch: epoch(link),
        jobs: jobs::of_opt_outs(&link.inbox)?,
        refusal_ids: refusals::id_range(&link.inbox)?,
    };
    if current == *published {
        return Ok(());
    }

    let own = shared::own(&link.inbox)?;
    if ask(link, |store, this| store.publish_jobs(this, &own))? {
        *published = current;
    }
    Ok(())
}

/// Stores the other agents' jobs, if they have changed.
pub(super) fn follow(link: &mut Link) -> Result<(), RelayError> {
    let epoch = epoch(link);
    let read = ask(link, |store, this| store.jobs_of_others(this))?;

    let source = link.source.name.clone();
    let stored = shared::stored(&link.inbox, &source)?;
    if shared::merged(&stored, read.clone(), &epoch) == stored {
        return Ok(());
    }
    link.write(move |turn| {
        turn.change_shared_jobs(&source, |old| shared::merged(&old, read.clone(), &epoch))
    })
}

fn epoch(link: &mut Link) -> String {
    let outbox = link.outbox.shared();
    outbox.map_or_default(|outbox| outbox.session().opt_outs.epoch().to_owned())
}
