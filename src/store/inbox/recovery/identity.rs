//! The agent's id, and the suspension of an inbox that turns out to be a copy.
//!
//! If the inbox does not match its witness (`witness.rs`), nothing is ingested or sent until
//! `adopt`.

use std::path::{Path, PathBuf};

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use super::missing::{self, MissingPeriod};
pub(crate) use super::witness::machine;
pub(crate) use super::witness::witness_dir;
pub(crate) use super::witness::{Revocation, Witness};
use crate::model::fingerprint::random;
use crate::store::db::{self, DbError};
use crate::store::inbox::{Fact, Inbox, Meta, Turn, doubt, meta, remove_meta, set_meta};

/// The path of `inbox.db`.
pub fn path(state_dir: &Path) -> PathBuf {
    state_dir.join("inbox/inbox.db")
}

/// Generates a readable, unique agent id.
pub(crate) fn new_agent_id(state_dir: &Path) -> String {
    let host = rustix::system::uname()
        .nodename()
        .to_string_lossy()
        .into_owned();
    format!("{host}:{}:{}", state_dir.display(), random::<8>()).replace('\n', " ")
}

/// This agent's id. Its outboxes store the id, so that no other agent serves them.
pub fn agent_id(inbox: &Connection) -> rusqlite::Result<String> {
    meta(inbox, Meta::Agent)?.ok_or(rusqlite::Error::QueryReturnedNoRows)
}

/// Sets the agent's id. Outboxes bound to a previous id must be bound again.
pub fn set_agent_id(inbox: &Connection, id: &str) -> rusqlite::Result<()> {
    set_meta(inbox, Meta::Agent, id)
}

/// A string that identifies this boot and this inbox file. Because of the state directory's lock,
/// no two running agents share it.
fn running_place(inbox: &Connection) -> String {
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    let (device, inode) = inbox
        .path()
        .and_then(|path| db::place(Path::new(path)))
        .unwrap_or_default();
    format!("{}-{device:x}-{inode:x}", boot.trim())
}

/// Why ingest and sending are suspended until `adopt`, if they are.
pub(crate) fn needs_adopt(inbox: &Connection) -> rusqlite::Result<Option<String>> {
    meta(inbox, Meta::NeedsAdopt)
}

/// Whether a message existed at the last `adopt` that followed a loss of history. If so, a failover
/// or resend of it may be unrecorded.
pub(crate) fn predates_adoption(inbox: &Connection, id: i64) -> rusqlite::Result<bool> {
    Ok(adopted_up_to(inbox)? >= Some(id))
}

/// Whether an `adopt` has ever followed a loss of history, and up to which message.
pub(crate) fn adopted_up_to(inbox: &Connection) -> rusqlite::Result<Option<i64>> {
    Ok(meta(inbox, Meta::AdoptedUpTo)?.and_then(|last| last.parse().ok()))
}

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

/// Key of a random token that pairs the two files of one restore. It is in `meta` until `adopt`,
/// and in `outbox_meta`.
pub(crate) const RESTORE_TOKEN: &str = Meta::RestoreToken.as_str();

pub(crate) fn restore_token(inbox: &Connection) -> rusqlite::Result<Option<String>> {
    meta(inbox, Meta::RestoreToken)
}

/// When the backup was made from which the inbox was restored, until `adopt`.
pub(crate) fn restored_backup_ms(inbox: &Connection) -> rusqlite::Result<Option<i64>> {
    let copied_at = restore_token(inbox)?.and(meta(inbox, Meta::CopiedAt)?);
    Ok(copied_at.and_then(|ms| ms.parse().ok()))
}

pub(crate) fn set_restore_token(inbox: &Connection) -> rusqlite::Result<String> {
    let token = random::<8>();
    set_meta(inbox, Meta::RestoreToken, &token)?;
    Ok(token)
}

/// What the witness confirmed about the previous inbox, which a restore replaced and merged into
/// this one. It is stored until `adopt`.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Witnessed {
    pub(crate) agent: String,
    pub(crate) turn: i64,
    /// The replaced inbox had every ingested message that was created after this time.
    pub(crate) complete_after_ms: i64,
    /// The backup was an earlier state of the replaced inbox, so no history is missing.
    pub(crate) continues_backup: bool,
    /// The replaced inbox has followed the backup's agent, directly or through other restores. Only
    /// its own missing period is missing.
    #[serde(default)]
    pub(crate) covers_backup: bool,
}

impl Witnessed {
    pub(crate) fn read(inbox: &Connection) -> rusqlite::Result<Option<Self>> {
        Ok(meta(inbox, Meta::Witnessed)?.and_then(|json| serde_json::from_str(&json).ok()))
    }

    pub(crate) fn store(&self, inbox: &Connection) -> rusqlite::Result<()> {
        set_meta(inbox, Meta::Witnessed, &serde_json::json!(self).to_string())
    }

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

impl Inbox {
    /// At startup: compares the inbox with its witness, which every later commit updates.
    pub fn compare_with(&mut self, witness: Witness) -> Result<(), DbError> {
        let compare = || {
            let mismatch = witness
                .mismatch(&agent_id(&self.connection)?, self.last.turn)
                .map_err(|error| db::other(format!("witness file: {error}")))?;
            // A reverted machine runs as usual until somebody deletes its witness.
            if mismatch == Some(super::witness::MISSING) {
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

    /// Makes [`predates_adoption`] true of every present message.
    pub(crate) fn note_lost_history(&self) -> rusqlite::Result<()> {
        set_meta(self, Meta::AdoptedUpTo, &self.last_row()?.to_string())
    }

    /// Like [`Turn::clear_copy_mark`], for an inbox with a complete history.
    pub(super) fn resume_sending(&self) -> rusqlite::Result<()> {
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
