//! Writes the table `source`, which lists this agent's outboxes. `queries/overview.rs` reads it.

use rusqlite::params;

use crate::store::inbox::Turn;

/// The kinds of outbox. They differ in who may claim a row, not only in the database.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum SourceKind {
    /// A SQLite file that only this agent serves.
    File,
    /// A database server that several agents share.
    Shared,
}

impl SourceKind {
    /// Tells a URL from a file path in `source.path`. File paths are canonical, so they never contain `://`.
    pub(crate) fn of(stored_path: &str) -> Self {
        if stored_path.contains("://") { Self::Shared } else { Self::File }
    }
}

/// The name of the built-in source.
pub(crate) const OWN: &str = "outbox";

/// [`SourceKind::Shared`] as a condition on the table `source`.
pub(in crate::store::inbox) const IS_SHARED: &str = "source.path GLOB '*://*'";

impl Turn<'_> {
    /// Registers an outbox, or changes its path.
    pub fn add_source(&self, name: &str, path: &str) -> rusqlite::Result<()> {
        self.prepare_cached(
            "INSERT INTO source (name, path, added_at_ms) VALUES (?1, ?2, ?3)
             ON CONFLICT (name) DO UPDATE SET path = ?2 WHERE path <> ?2",
        )?
        .execute(params![name, path, self.now_ms])?;
        Ok(())
    }

    /// Unregisters an outbox; false if it is unknown. Its ingested messages stay.
    pub fn remove_source(&self, name: &str) -> rusqlite::Result<bool> {
        self.unblock(Some(name))?;
        Ok(self.execute("DELETE FROM source WHERE name = ?1", [name])? == 1)
    }

    /// Stores a source's state.
    pub fn show_source(&self, name: &str, state: &str, reason: Option<&str>) -> rusqlite::Result<()> {
        self.prepare_cached(
            "UPDATE source SET state = ?2, reason = ?3, since_ms = ?4 WHERE name = ?1 AND (state, reason) IS NOT (?2, ?3)",
        )?
        .execute(params![name, state, reason, self.now_ms])?;
        Ok(())
    }
}
