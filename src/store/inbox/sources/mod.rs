//! The kinds and names of this agent's outboxes. `queue/sources.rs` writes their table.

pub(crate) mod followed_path;

use rusqlite::Connection;

use crate::model::condition::SourceCondition;
use crate::model::reason::{Reason, ReasonCode};
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::Fact;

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

/// A source's state, as its relay reported it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SourceState {
    /// `outbox`, or the application's name.
    pub name: String,
    /// The file's path, or a shared outbox's URL.
    pub path: String,
    /// OK or TROUBLE.
    pub state: String,
    /// The reason for the state.
    pub reason: Option<String>,
    /// The code of the reason, for programs.
    pub reason_code: Option<ReasonCode>,
    /// When the state began, UTC milliseconds.
    pub since_ms: Option<i64>,
}

/// All registered sources.
pub(crate) fn sources(inbox: &Connection) -> rusqlite::Result<Vec<SourceState>> {
    inbox
        .prepare_cached("SELECT name, path, state, reason, since_ms FROM source ORDER BY added_at_ms, name")?
        .query_map([], |row| {
            let stored: Option<String> = row.lossy("reason")?;
            let (code, detail) = stored.as_deref().map(Reason::parse_source).map(Reason::into_parts).unzip();
            from_row!(row => SourceState { name, path, state, reason: detail, reason_code: code, since_ms })
        })?
        .collect()
}

impl SourceState {
    pub(crate) fn new(name: &str, path: &str) -> Self {
        let state = SourceCondition::Ok.as_str().into();
        Self {
            name: name.into(),
            path: path.into(),
            state,
            reason: None,
            reason_code: None,
            since_ms: None,
        }
    }

    pub(crate) fn kind(&self) -> SourceKind {
        SourceKind::of(&self.path)
    }

    pub(crate) fn is_ok(&self) -> bool {
        SourceCondition::parse(&self.state) == SourceCondition::Ok
    }
}
