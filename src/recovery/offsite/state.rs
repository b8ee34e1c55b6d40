//! Whether a state directory may be stored, and whether it has changed. Only reads, and takes the
//! same time for any history.
//!
//! Root must call whatever reads the state directory within [`crate::base::user::as_owner_of`].

use std::path::Path;

use ring::digest::{Context, SHA256};

use super::setup::Setup;
use crate::operations::{Kind, Refusal};
use crate::recovery::backup::{Database, databases, mirrors};
use crate::store::db::migrate::{INBOX, OUTBOX};
use crate::store::db::{self, DbError, Use};
use crate::store::inbox::recovery::moving::Retirement;
use crate::store::inbox::recovery::progress;
use crate::store::inbox::{self, Witness};
use crate::store::outbox::follow::files;
use crate::store::outbox::sqlite;

pub(super) const FRESH: &str = "this server has had no message or opt-out yet";

pub(super) struct State {
    /// A digest of the agent's id.
    pub(super) agent: String,
    /// A digest that changes with every message, result, opt-out and setting.
    pub(super) digest: String,
    pub(super) bytes: u64,
}

/// Why this state must not become a branch's newest snapshot, if so.
pub(super) fn objection(state_dir: &Path) -> Result<Option<&'static str>, Refusal> {
    let inbox = INBOX.open(&inbox::path(state_dir), Use::Reading)?;
    let agent = inbox::agent_id(&inbox)?;
    // An agent that has not started since has not marked a copy yet.
    let is_witnessed = Witness::open_to_read(state_dir).is_ok_and(|witness| {
        witness.confirms_running(&agent, || progress::last_turn(&inbox).unwrap_or(i64::MIN))
    });
    Ok(if Retirement::exists(&inbox)? {
        Some("this server is retired")
    } else if inbox::needs_adopt(&inbox)?.is_some() {
        Some("these databases are restored or copied, and wait for `onceward adopt`")
    } else if !is_witnessed {
        // A failure, because a running agent goes on sending, and reports nothing else.
        let text = "the witness does not confirm these databases, so they may be a copy. Restart the agent, and see `onceward status`";
        return Err(Refusal::new(Kind::Conflict, text));
    } else if is_fresh(state_dir)? {
        Some(FRESH)
    } else {
        None
    })
}

/// A digest of the agent's id.
pub(super) fn agent(state_dir: &Path) -> Result<String, Refusal> {
    Ok(digest(&[inbox::agent_id(
        &INBOX.open(&inbox::path(state_dir), Use::Reading)?,
    )?
    .into()]))
}

pub(super) fn is_fresh(state_dir: &Path) -> Result<bool, Refusal> {
    Ok(
        progress::is_fresh(&INBOX.open(&inbox::path(state_dir), Use::Reading)?)?
            && sqlite::progress::is_fresh(
                &OUTBOX.open(&sqlite::own_path(state_dir), Use::Reading)?,
            )?,
    )
}

impl State {
    /// Read this before copying, so that a change during the copy causes another snapshot.
    pub(super) fn read(state_dir: &Path, setup: &Setup) -> Result<Self, Refusal> {
        let [outbox, inbox] = databases(state_dir);
        let outboxes = Vec::from_iter(
            mirrors(state_dir, &files::folder(state_dir))?
                .into_iter()
                .chain([outbox]),
        );
        let reader = INBOX.open(&inbox.path, Use::Reading)?;
        let mut parts = Vec::from_iter(setup.parts());
        parts.push(
            progress::summary(&reader)
                .map_err(|error| DbError::new(&inbox.path, error))?
                .into(),
        );
        for Database {
            path, name, store, ..
        } in &outboxes
        {
            let summary = sqlite::progress::summary(&store.open(path, Use::Reading)?);
            parts.push(
                format!(
                    "{name} {}",
                    summary.map_err(|error| DbError::new(path, error))?
                )
                .into(),
            );
        }
        let files = outboxes
            .iter()
            .chain([&inbox])
            .flat_map(|database| ["", "-wal"].map(|end| db::beside(&database.path, end)));
        let bytes = files
            .flat_map(|file| file.metadata())
            .map(|found| found.len())
            .sum();
        Ok(Self {
            agent: agent(state_dir)?,
            digest: digest(&parts),
            bytes,
        })
    }
}

pub(super) fn digest(parts: &[Vec<u8>]) -> String {
    let mut context = Context::new(&SHA256);
    for part in parts {
        context.update(&(part.len() as u64).to_le_bytes());
        context.update(part);
    }
    hex::encode(&context.finish().as_ref()[..12])
}

/// Checks every database of a working copy, and returns the last turn of its inbox.
pub(super) fn verify(folder: &Path) -> Result<i64, Refusal> {
    for Database { name, store, .. } in mirrors(folder, folder)?
        .into_iter()
        .chain(databases(folder))
    {
        let path = folder.join(&name);
        db::check_integrity(&store.open(&path, Use::Reading)?)
            .map_err(|error| DbError::new(Path::new(&name), error))?;
    }
    Ok(progress::last_turn(
        &INBOX.open(&folder.join("inbox.db"), Use::Reading)?,
    )?)
}
