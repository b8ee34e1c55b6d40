//! The agent's id, and whether its inbox has turned out to be a copy.
//!
//! If the inbox does not match its witness (`witness.rs`), nothing is ingested or sent until
//! `adopt`.

pub(crate) mod forgotten;
pub(crate) mod missing;
pub(crate) mod unadopted;
pub(crate) mod witness;

use std::path::{Path, PathBuf};

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use crate::model::fingerprint::random;
use crate::store::db;
use crate::store::inbox::meta_keys::{meta_json, meta_number, set_meta_json};
use crate::store::inbox::{Fact, Meta, Turn, meta, set_meta};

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
pub(in crate::store::inbox) fn running_place(inbox: &Connection) -> String {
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
    meta_number(inbox, Meta::AdoptedUpTo)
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
        meta_json(inbox, Meta::Witnessed)
    }

    pub(crate) fn store(&self, inbox: &Connection) -> rusqlite::Result<()> {
        set_meta_json(inbox, Meta::Witnessed, self)
    }
}

impl Turn<'_> {
    /// Makes [`predates_adoption`] true of every present message.
    pub(crate) fn note_lost_history(&self) -> rusqlite::Result<()> {
        set_meta(self, Meta::AdoptedUpTo, &self.last_row()?.to_string())
    }
}

pub(crate) fn last_adoption_ms(inbox: &Connection) -> rusqlite::Result<Option<i64>> {
    last_time_ms(inbox, Fact::Adopted)
}

/// The latest time that this agent has stored as the value of `fact`.
fn last_time_ms(inbox: &Connection, fact: Fact) -> rusqlite::Result<Option<i64>> {
    let times = fact.values(inbox, &agent_id(inbox)?)?;
    Ok(times.last().and_then(|ms| ms.parse().ok()))
}

/// The time since which the inbox has every message that was sent from this source.
pub(crate) fn known_since_ms(inbox: &Connection, source: &str) -> rusqlite::Result<i64> {
    let added_ms: i64 = inbox.query_row(
        "SELECT added_at_ms FROM source WHERE name = ?1",
        [source],
        |row| row.get(0),
    )?;
    Ok(added_ms.max(last_adoption_ms(inbox)?.unwrap_or(added_ms)))
}
