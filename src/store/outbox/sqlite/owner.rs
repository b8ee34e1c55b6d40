//! Records which source a file is, and which agent serves it.
//!
//! Keys are deduplicated per inbox and per source name. If a second agent served the file, or the
//! same agent under a second name, a claimed row would become a second message. So `outbox_meta`
//! stores both, under `name` and `served_by`, and the relay refuses a file that is not its own.

use rusqlite::Connection;

use super::{OutboxFile, adopt};
use crate::store::db::{self, DbError};
use crate::store::outbox::Source;

/// The statement of [`bind`], which takes the source name and the agent id.
pub(super) const BIND: &str = "INSERT OR REPLACE INTO outbox_meta (key, value) VALUES ('name', ?1), ('served_by', ?2), ('told', 0)";

/// Records the file's source name and owner. Resets the write-back cursor `told`, because each
/// agent numbers its own changes.
pub fn bind(connection: &Connection, name: &str, agent: &str) -> rusqlite::Result<()> {
    connection.execute(BIND, [name, agent])?;
    Ok(())
}

/// Fails if the file was added under another name, or belongs to another agent.
pub(in crate::store::outbox) fn check_owner(
    file: &OutboxFile,
    source: &Source,
    agent: &str,
) -> Result<(), DbError> {
    let failed = |error| DbError::new(&source.path, error);
    let name = file.meta("name").map_err(failed)?;
    let served_by = file.meta("served_by").map_err(failed)?;

    if name.as_deref() != Some(source.name.as_str()) {
        let name = name.as_deref().unwrap_or("-");
        let why = format!("belongs to the source {name:?}, not to {:?}", source.name);
        return Err(DbError::unusable(&source.path, why));
    }
    if served_by.as_deref() == Some(agent) {
        return Ok(());
    }

    if served_by == Some(adopt::interim_owner(agent)) {
        let why = "is not adopted yet. Run `onceward adopt` again once the application's database is readable";
        return Err(DbError::unusable(&source.path, why));
    }
    let other = served_by.as_deref().unwrap_or("nobody");
    let why = format!(
        "belongs to another agent ({other}). Run `onceward adopt` to transfer it to this agent and put its unfinished messages on hold"
    );
    Err(DbError::unusable(&source.path, why))
}

/// Fails if another agent has adopted the file since it was opened. Call this under the write lock,
/// so that the owner cannot change before the commit.
pub(super) fn require(tx: &OutboxFile, agent: &str) -> rusqlite::Result<()> {
    if tx.meta("served_by")?.as_deref() != Some(agent) {
        return Err(db::other("another agent has just adopted this outbox"));
    }
    Ok(())
}
