//! Decides whether a state directory may be stored, and whether it has changed. It only reads, and
//! takes the same time for any history.
//!
//! Root must call whatever reads the state directory within [`crate::base::user::as_owner_of`].

use std::path::Path;

use ring::digest::{Context, SHA256};
use rusqlite::Connection;

use super::setup::Setup;
use crate::operations::{Kind, Refusal};
use crate::recovery::backup::{Database, databases, mirrors};
use crate::store::db::migrate::OUTBOX;
use crate::store::db::{self, DbError, Use};
use crate::store::inbox::recovery::moving::Retirement;
use crate::store::inbox::recovery::progress;
use crate::store::inbox::{self, Inbox, Witness};
use crate::store::outbox::follow::files;
use crate::store::outbox::sqlite;

pub(super) const FRESH: &str = "this server has no messages or opt-outs yet";

pub(super) struct State {
    /// A digest of the agent's id.
    pub(super) agent: String,
    /// A digest that changes with every message, result, opt-out and setting.
    pub(super) digest: String,
    pub(super) bytes: u64,
}

/// Why this state must not become a branch's newest snapshot, if so.
pub(super) fn objection(state_dir: &Path) -> Result<Option<&'static str>, Refusal> {
    let inbox = Inbox::open_reader(&inbox::path(state_dir))?;
    let is_witnessed = is_witnessed(&inbox, state_dir)?;

    if Retirement::exists(&inbox)? {
        return Ok(Some("this server is retired"));
    }
    if awaits_adopt(&inbox, state_dir)? {
        return Ok(Some(
            "these databases are new, restored or copied, and are waiting for `onceward adopt`",
        ));
    }
    if !is_witnessed {
        // This is a failure, because a running agent goes on sending, and reports nothing else.
        let text = "the witness does not confirm these databases, so they may be a copy. Restart the agent, and see `onceward status`";
        return Err(Refusal::new(Kind::Conflict, text));
    }
    if is_fresh(state_dir)? {
        return Ok(Some(FRESH));
    }
    Ok(None)
}

/// Whether an agent that starts now would send from this state.
pub(super) fn may_send(state_dir: &Path) -> Result<bool, Refusal> {
    let inbox = Inbox::open_reader(&inbox::path(state_dir))?;
    Ok(!Retirement::exists(&inbox)?
        && inbox::needs_adopt(&inbox)?.is_none()
        && is_witnessed(&inbox, state_dir)?)
}

/// A copy is marked only when its agent starts. Until then, only the witness shows it.
fn is_witnessed(inbox: &Connection, state_dir: &Path) -> Result<bool, Refusal> {
    let agent = inbox::agent_id(inbox)?;
    let turn = || progress::last_turn(inbox).unwrap_or(i64::MIN);
    Ok(Witness::find(state_dir)?.is_some_and(|witness| witness.confirms_running(&agent, turn)))
}

/// A digest of the agent's id.
pub(super) fn agent(state_dir: &Path) -> Result<String, Refusal> {
    let inbox = Inbox::open_reader(&inbox::path(state_dir))?;
    Ok(digest(&[inbox::agent_id(&inbox)?.into()]))
}

/// Whether the agent is suspended until `adopt`, or will be in its next turn because its witness
/// was revoked.
pub(super) fn awaits_adopt(inbox: &Connection, state_dir: &Path) -> Result<bool, Refusal> {
    Ok(inbox::needs_adopt(inbox)?.is_some() || Witness::revocation(state_dir).is_some())
}

/// Whether neither database has had a message or an opt-out.
pub(super) fn is_fresh(state_dir: &Path) -> Result<bool, Refusal> {
    if !progress::is_fresh(&Inbox::open_reader(&inbox::path(state_dir))?)? {
        return Ok(false);
    }

    let outbox = OUTBOX.open(&sqlite::own_path(state_dir), Use::Reading)?;
    Ok(sqlite::progress::is_fresh(&outbox)?)
}

impl State {
    /// Reads the state's digests and size. Call it before copying, so that a change during the copy
    /// causes another snapshot.
    pub(super) fn read(state_dir: &Path, setup: &Setup) -> Result<Self, Refusal> {
        let [outbox, inbox] = databases(state_dir);
        let mut outboxes = mirrors(state_dir, &files::folder(state_dir))?;
        outboxes.push(outbox);

        let reader = Inbox::open_reader(&inbox.path)?;
        let mut parts = Vec::from_iter(setup.parts());
        let summary =
            progress::summary(&reader).map_err(|error| DbError::new(&inbox.path, error))?;
        parts.push(summary.into());
        for Database {
            path, name, store, ..
        } in &outboxes
        {
            let summary = sqlite::progress::summary(&store.open(path, Use::Reading)?)
                .map_err(|error| DbError::new(path, error))?;
            parts.push(format!("{name} {}", summary).into());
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

/// Checks every database of a working copy, and returns the last turn of its inbox. An error
/// names the file as one in `shown_folder`, so that a snapshot's damage is not taken for the agent's.
pub(super) fn verify(folder: &Path, shown_folder: &Path) -> Result<i64, Refusal> {
    let all = mirrors(folder, folder)?
        .into_iter()
        .chain(databases(folder));
    for Database { name, store, .. } in all {
        let path = folder.join(&name);
        store.open(&path, Use::Reading)?;
        db::check_integrity(&db::open_copy(&path)?)
            .map_err(|error| DbError::new(&shown_folder.join(&name), error))?;
    }

    let inbox = Inbox::open_reader(&folder.join("inbox.db"))?;
    Ok(progress::last_turn(&inbox)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::tests::Server;
    use crate::store::tests::add_message;

    #[test]
    fn a_retired_server_makes_no_copy() {
        let server = Server::new();
        add_message(&server.inbox(), "a", "");
        server.witness(0);
        assert_eq!(objection(&server.state_dir()).unwrap(), None);

        server.retire().unwrap();

        let found = objection(&server.state_dir()).unwrap();
        assert_eq!(found, Some("this server is retired"));
    }
}
