//! Turns the jobs' refusals into ordinary opt-outs once another agent shares an outbox with this one,
//! because only opt-outs are replicated. Until the last refusal is gone, the others send nothing in its
//! scope (`src/engine/relay/shared/jobs.rs`).

use std::collections::BTreeSet;
use std::time::Duration;

use crossbeam_channel::Receiver;
use rusqlite::Connection;

use super::OwnFiles;
use super::opt_outs::store;
use crate::base::{channel, clock, kill};
use crate::engine::dispatcher::ToDispatcher;
use crate::model::recipient::{self, Region};
use crate::store::db::DbError;
use crate::store::inbox::jobs::{self, shared};
use crate::store::inbox::opt_outs::OptOutRow;
use crate::store::inbox::opt_outs::refusals::{self, JobRefusal, RefusingJob};
use crate::store::inbox::{Turn, agent_id, needs_adopt};
use crate::store::outbox::suppress::{BATCH, rows};

pub(super) fn share(
    files: &OwnFiles,
    inbox: &Connection,
    dispatcher: &ToDispatcher,
    stop: &Receiver<()>,
) -> Result<(), DbError> {
    let failed = |error| DbError::new(&files.inbox, error);
    while shared::has_peers(inbox).map_err(failed)? && !channel::stops_within(stop, Duration::ZERO)
    {
        // A run's comparison must stay true until its last write. The next round tries again.
        let Some(_only_change) = refusals::try_exclude_others() else {
            break;
        };
        let batch = refusals::oldest(inbox, BATCH).map_err(failed)?;
        if batch.is_empty() || !are_settled(inbox, &batch).map_err(failed)? {
            break;
        }

        let opt_outs = as_opt_outs(inbox, &batch, dispatcher.opt_outs.region).map_err(failed)?;
        store(files, &opt_outs)?;
        log::info!(
            "another agent shares the outbox, so {} refusals of jobs become ordinary opt-outs",
            opt_outs.len()
        );
        let _ = kill::point("refusals-half-shared");

        // A claim reads only the index. The dispatcher reports its own failures.
        let ids = Vec::from_iter(batch.iter().map(|refusal| refusal.id));
        let delete = move |turn: &Turn<'_>| ids.iter().try_for_each(|id| turn.delete_refusal(*id));
        if dispatcher.sync_opt_outs().is_err() || dispatcher.write(delete).is_err() {
            break;
        }
    }
    Ok(())
}

/// No yes ends an opt-out. So this waits for a run after a restore, which can bring back refusals that
/// have ended, and for a person who must confirm endings.
fn are_settled(inbox: &Connection, batch: &[JobRefusal]) -> rusqlite::Result<bool> {
    let agent = agent_id(inbox)?;
    for name in BTreeSet::from_iter(batch.iter().filter_map(|one| one.scope.job.as_ref())) {
        let Some(job) = jobs::named(inbox, name)? else {
            continue;
        };
        let refusing = RefusingJob::named(inbox, name)?.unwrap_or_default();
        if job.agent.as_ref() != Some(&agent) || refusing.unconfirmed.is_some() {
            return Ok(false);
        }
    }
    Ok(needs_adopt(inbox)?.is_none())
}

/// One opt-out for each reading of a number that is a complete number too.
fn as_opt_outs(
    inbox: &Connection,
    batch: &[JobRefusal],
    region: Region,
) -> rusqlite::Result<Vec<OptOutRow>> {
    let mut opt_outs = Vec::new();
    for refusal in batch
        .iter()
        .filter(|one| one.is_main() || one.key.starts_with('+'))
    {
        let job = refusal.scope.job.as_deref().unwrap_or_default();
        let own_note = RefusingJob::named(inbox, job)?.and_then(|job| job.note);
        let note = rows::note_of_job(job, own_note.as_deref());

        let number = recipient::stored_form(&refusal.key, region);
        opt_outs.push(OptOutRow::new(
            &number,
            &refusal.scope,
            Some(&note),
            clock::wall_ms(),
        ));
    }
    Ok(opt_outs)
}
