//! Suspends an inbox that turns out to be a copy, and lets it send again.

use rusqlite::Connection;

use crate::model::fingerprint::random;
use crate::store::db::{self, DbError};
use crate::store::inbox::identity::missing::{self, MissingPeriod};
use crate::store::inbox::identity::witness::{self, Revocation, Witness};
use crate::store::inbox::identity::{
    Witnessed, agent_id, needs_adopt, running_place, set_agent_id,
};
use crate::store::inbox::{Fact, Inbox, Meta, Turn, doubt, meta, remove_meta, set_meta};

/// Puts open messages in doubt, and suspends ingest and sending until `adopt`. Returns false,
/// changing nothing, if already suspended.
pub(crate) fn mark_as_copy(inbox: &Connection, why: &str) -> rusqlite::Result<bool> {
    missing::note_copy(inbox, None)?;
    if needs_adopt(inbox)?.is_some() {
        return Ok(false);
    }

    // Record the doubt first: the caller may have no transaction, and a crash must not leave the
    // suspension without the doubt.
    doubt::doubt_all(inbox)?;
    crate::store::inbox::inspection::mark_stopped(inbox)?;
    set_meta(inbox, Meta::NeedsAdopt, why)?;
    Ok(true)
}

/// For an inbox whose witness is missing or revoked. A namesake shows no further loss, so a period that
/// is missing already keeps its start.
fn note_start_of_loss(inbox: &Connection, why: Option<Revocation>) -> rusqlite::Result<()> {
    let from_ms = MissingPeriod::read(inbox)?.and_then(|period| period.from_ms);
    if why == Some(Revocation::Namesake) && from_ms.is_some() {
        missing::note_copy(inbox, from_ms)
    } else {
        missing::note_copy_of_unknown_age(inbox)
    }
}

impl Inbox {
    /// At startup: compares the inbox with its witness, which every later commit updates.
    pub fn compare_with(&mut self, witness: Witness) -> Result<(), DbError> {
        let compare = || {
            let mismatch = witness
                .mismatch(&agent_id(&self.connection)?, self.last.turn)
                .map_err(|error| db::other(format!("witness file: {error}")))?;
            // A reverted machine runs as usual until somebody deletes its witness.
            if mismatch == Some(witness::MISSING) {
                note_start_of_loss(&self.connection, witness.revoked())?;
            }
            if let Some(mismatch) = mismatch {
                mark_as_copy(&self.connection, &witness.explain(mismatch))?;
            }

            if Witnessed::read(&self.connection)?
                .is_some_and(|witnessed| !witness.confirms(&witnessed.agent, witnessed.turn))
            {
                Witnessed::revoke(&self.connection)?;
            }

            needs_adopt(&self.connection)
        };

        let why = compare().map_err(|error| DbError::new(&self.path, error))?;
        if let Some(why) = why {
            log::error!("sending is suspended: {why}. See `onceward adopt`");
        }
        self.witness = Some(witness);
        Ok(())
    }
}

impl Turn<'_> {
    /// Whether sending waits for `adopt`. If a command has revoked the witness since the agent's
    /// start, the suspension begins here.
    pub(crate) fn check_for_copy(&self) -> rusqlite::Result<bool> {
        if needs_adopt(self)?.is_some() {
            return Ok(true);
        }
        let Some(why) = self.witness.and_then(Witness::revoked) else {
            return Ok(false);
        };

        log::error!(
            "sending is suspended: {}. See `onceward check`",
            why.reason()
        );
        note_start_of_loss(self, Some(why))?;
        mark_as_copy(self, why.reason())
    }

    /// Stores a new id for this run of the agent, and returns the ids of recent runs. A shared
    /// outbox remembers the last run id that it saw. It can therefore detect a copy of the agent,
    /// whose list lacks that id.
    pub fn begin_run(&self) -> rusqlite::Result<Vec<String>> {
        const KEPT: usize = 100; // a database failover can revert to an older id

        let before = meta(self, Meta::Runs)?;
        let mut runs: Vec<String> = before
            .iter()
            .flat_map(|runs| runs.split(' '))
            .map(str::to_owned)
            .collect();

        runs.push(format!("{}/{}", running_place(self), random::<8>()));
        runs.drain(..runs.len().saturating_sub(KEPT));
        set_meta(self, Meta::Runs, &runs.join(" "))?;
        Ok(runs)
    }

    /// Gives the agent a new id, as the first step of `adopt`. The original agent may still be
    /// running, and a new id forces each outbox to be taken over from it.
    pub(crate) fn become_new_agent(&self, id: &str) -> rusqlite::Result<()> {
        let copied_at = meta(self, Meta::CopiedAt)?.unwrap_or_default();
        self.establish(Fact::FormerAgent, &agent_id(self)?, &copied_at)?;
        set_agent_id(self, id)
    }

    /// Resumes sending after `adopt`. The witness is rewritten first, so a failed commit leaves the
    /// inbox suspended.
    pub fn clear_copy_mark(&self) -> rusqlite::Result<()> {
        if !Witnessed::read(self)?.is_some_and(|witnessed| witnessed.continues_backup) {
            self.note_lost_history()?;
        }
        if needs_adopt(self)?.is_some() {
            self.set_missing_period(MissingPeriod::after_adopt(self, self.now_ms)?)?;
        }
        self.resume_sending()
    }

    /// Like [`Turn::clear_copy_mark`], for an inbox with a complete history.
    pub(in crate::store::inbox) fn resume_sending(&self) -> rusqlite::Result<()> {
        if let Some(witness) = self.witness {
            let begun = witness.begin(&agent_id(self)?, self.number());
            begun.map_err(|error| db::other(format!("cannot write the witness file: {error}")))?;
        }

        remove_meta(self, Meta::NeedsAdopt)?;
        remove_meta(self, Meta::Witnessed)?;
        remove_meta(self, Meta::RestoreToken)?;
        remove_meta(self, Meta::CopiedAt)?;
        self.finish_tracing()?;
        super::moving::FinalMark::remove(self)
    }
}

impl Witnessed {
    /// Drops the confirmation and puts open messages in doubt. Needed when the restored inbox has
    /// itself been copied.
    pub(crate) fn revoke(inbox: &Connection) -> rusqlite::Result<()> {
        if meta(inbox, Meta::Witnessed)?.is_some() {
            doubt::doubt_all(inbox)?;
            remove_meta(inbox, Meta::Witnessed)?;
        }
        Ok(())
    }
}
