//! Writes the table `source`, which lists this agent's outboxes.

use rusqlite::params;

use crate::store::inbox::identity::forgotten;
use crate::store::inbox::{Fact, Turn};

impl Turn<'_> {
    /// Registers a followed source, or turns a registered outbox into one.
    pub(crate) fn follow_source(
        &self,
        name: &str,
        mirror: &str,
        file: &str,
    ) -> rusqlite::Result<()> {
        self.add_source(name, mirror)?;
        self.establish(Fact::SourceFile, name, file)?;
        self.execute(
            "UPDATE source SET follows = ?2, added_at_ms = iif(follows IS NULL, ?3, added_at_ms) WHERE name = ?1",
            params![name, file, self.now_ms],
        )
        .map(drop)
    }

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
        self.mark_adopted(name)?;

        let was_forgotten = forgotten::clear(self, name)?;
        let was_registered = self.execute("DELETE FROM source WHERE name = ?1", [name])? == 1;
        Ok(was_forgotten || was_registered)
    }

    /// Stores a source's state.
    pub fn show_source(
        &self,
        name: &str,
        state: &str,
        reason: Option<&str>,
    ) -> rusqlite::Result<()> {
        self.prepare_cached(
            "UPDATE source SET state = ?2, reason = ?3, since_ms = ?4 WHERE name = ?1 AND (state, reason) IS NOT (?2, ?3)",
        )?
        .execute(params![name, state, reason, self.now_ms])?;
        Ok(())
    }
}
