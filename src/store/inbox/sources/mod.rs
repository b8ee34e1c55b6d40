//! Writes the table `source`, which lists this agent's outboxes.
//! `src/store/inbox/queries/overview.rs` reads it.

pub(crate) mod drift;
pub(crate) mod followed_path;

use rusqlite::{Connection, params};

use crate::store::db::Lossy;
use crate::store::inbox::recovery::forgotten;
use crate::store::inbox::{Fact, Turn, last_adoption_ms};

/// The kinds of outbox. They differ in who may claim a row, not only in the database.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum SourceKind {
    /// A SQLite file that only this agent serves.
    File,
    /// A database server that several agents share.
    Shared,
}

impl SourceKind {
    /// Tells a URL from a file path in `source.path`. File paths are canonical, so they never
    /// contain `://`.
    pub(crate) fn of(stored_path: &str) -> Self {
        if stored_path.contains("://") {
            Self::Shared
        } else {
            Self::File
        }
    }
}

/// The name of the built-in source.
pub(crate) const OWN: &str = "outbox";

/// [`SourceKind::Shared`] as a condition on the table `source`.
pub(in crate::store::inbox) const IS_SHARED: &str = "source.path GLOB '*://*'";

/// The names under which this file has been added, also through a link. `file` is a real path.
pub(crate) fn former_names(inbox: &Connection, file: &str) -> rusqlite::Result<Vec<String>> {
    let added: Vec<(String, String)> = inbox
        .prepare_cached("SELECT subject, value FROM fact WHERE kind = ?1")?
        .query_map([Fact::SourceFile.as_str()], |row| {
            Ok((row.lossy(0)?, row.lossy(1)?))
        })?
        .collect::<rusqlite::Result<_>>()?;
    Ok(added
        .into_iter()
        .filter(|(_, path)| leads_to(path, file))
        .map(|(name, _)| name)
        .collect())
}

pub(crate) fn leads_to(path: &str, real_path: &str) -> bool {
    std::fs::canonicalize(path).is_ok_and(|real| real.as_os_str() == real_path)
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
