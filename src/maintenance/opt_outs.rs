//! Copies the opt-outs that vendors have reported from `inbox.db` to `suppress`, and replicates them to the shared outboxes. Each step
//! is recorded after it is durable, and can be repeated.

use std::time::{Duration, Instant};

use rusqlite::{Connection, Transaction, TransactionBehavior};

use super::OwnFiles;
use crate::clock;
use crate::config::{Settings, SourceSettings};
use crate::db::migrate::OUTBOX;
use crate::db::{DbError, Use};
use crate::dispatcher::ToDispatcher;
use crate::inbox::opt_outs::reported::{ReportedOptOut, Step};
use crate::outbox::shared;
use crate::outbox::sqlite::put::force_sync_on_commit;
use crate::outbox::suppress::{BATCH, rows};
use crate::recipient::{self, Region};

/// Backoff while a shared outbox is unreachable.
const REPLICATION_RETRY: Duration = Duration::from_secs(30);

pub(super) struct OptOutCopier {
    files: OwnFiles,
    sources: Vec<SourceSettings>,
    region: Region,
    /// None in a command, which has no passwords.
    next_replication: Option<Instant>,
}

impl OptOutCopier {
    pub(super) fn new(settings: &Settings) -> Self {
        Self {
            files: OwnFiles::new(&settings.agent.state_dir),
            sources: settings.sources.clone(),
            region: settings.agent.region,
            next_replication: settings.with_secrets.then(clock::mono),
        }
    }

    pub(super) fn round(&mut self, inbox: &Connection, dispatcher: &ToDispatcher) -> Result<(), DbError> {
        self.run(Step::Copy, inbox, dispatcher)?;
        if self.next_replication.is_none_or(|next| clock::mono() < next) {
            return Ok(());
        }
        self.run(Step::Replicate, inbox, dispatcher)
            .inspect_err(|_| self.next_replication = Some(clock::mono() + REPLICATION_RETRY))
    }

    fn run(&self, step: Step, inbox: &Connection, dispatcher: &ToDispatcher) -> Result<(), DbError> {
        let batch = ReportedOptOut::waiting_for(step, inbox, BATCH)
            .map_err(|error| DbError::new(&self.files.inbox, error))?;
        if batch.is_empty() {
            return Ok(());
        }
        let path = &self.files.outbox;
        match step {
            Step::Copy => {
                copy(&OUTBOX.open(path, Use::Own)?, &batch).map_err(|error| DbError::new(path, error))?
            }
            Step::Replicate => self.replicate(&batch)?,
        }
        // The dispatcher reports its own failure, and the next round repeats the step.
        let _ = dispatcher.write(move |turn| turn.finish_opt_out_step(step, &batch));
        Ok(())
    }

    fn replicate(&self, batch: &[ReportedOptOut]) -> Result<(), DbError> {
        for source in &self.sources {
            let mut server = shared::connect(source)?;
            for group in batch.chunk_by(|one, next| one.scope == next.scope && one.note == next.note) {
                let forms: Vec<String> = group
                    .iter()
                    .flat_map(|one| recipient::replicated_forms(&one.recipient, self.region))
                    .collect();
                let forms: Vec<&str> = forms.iter().map(String::as_str).collect();
                server.tell_opt_outs(&forms, &group[0].scope, Some(&group[0].note), false)?;
            }
        }
        Ok(())
    }
}

fn copy(outbox: &Connection, batch: &[ReportedOptOut]) -> rusqlite::Result<()> {
    let tx = Transaction::new_unchecked(outbox, TransactionBehavior::Immediate)?;
    batch.iter().try_for_each(|one| rows::insert(&tx, &one.row()).map(drop))?;
    force_sync_on_commit(&tx)?;
    tx.commit()
}
