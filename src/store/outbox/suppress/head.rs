//! Detects changes of `suppress`. The check runs before every vendor request, so it is one short
//! read on a connection that stays open.

use std::hash::{BuildHasher, RandomState};
use std::path::Path;

use rusqlite::Connection;

use super::log;
use crate::model::message::LogPosition;
use crate::store::db::migrate::OUTBOX;
use crate::store::db::{DbError, Use};

/// While this statement is open, the following ones share its read transaction. It must read a
/// table, because SQLite cannot load a changed schema for them until it has ended.
const BEGIN_SNAPSHOT: &str = "SELECT 1 FROM sqlite_schema";

/// The state of `suppress`. The position differs after every change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Head {
    pub position: LogPosition,
    /// Whether `position` comes from `suppress_log`. Otherwise it is valid only in this process.
    pub has_log: bool,
}

#[derive(Debug)]
pub(crate) struct HeadReader {
    connection: Connection,
    /// The `PRAGMA schema_version` at which the log and its triggers were last found.
    checked_schema: Option<i64>,
    /// The last result, and the `PRAGMA data_version` before it, which every commit changes.
    last: Option<(i64, Head)>,
    hasher: RandomState,
}

impl HeadReader {
    pub(crate) fn open(path: &Path) -> Result<Self, DbError> {
        Ok(Self {
            connection: OUTBOX.open(path, Use::Reading)?,
            checked_schema: None,
            last: None,
            hasher: RandomState::new(),
        })
    }

    pub(crate) fn read(&mut self) -> rusqlite::Result<Head> {
        // This comes first, so that a commit between the two reads makes the next call read again.
        let commits = self
            .connection
            .prepare_cached("PRAGMA data_version")?
            .query_row([], |row| row.get(0))?;
        if let Some((known_commits, head)) = self.last
            && known_commits == commits
        {
            return Ok(head);
        }

        let head = match self.end_of_log()? {
            Some(position) => Head {
                position,
                has_log: true,
            },
            // Without a log, any commit may have changed the list.
            None => Head {
                position: LogPosition {
                    seq: -1,
                    token: self.hasher.hash_one(commits).cast_signed(),
                },
                has_log: false,
            },
        };
        self.last = Some((commits, head));
        Ok(head)
    }

    /// `None` if the log is empty, or it or one of its triggers is missing.
    fn end_of_log(&mut self) -> rusqlite::Result<Option<LogPosition>> {
        let outbox = &self.connection;
        let mut snapshot = outbox.prepare_cached(BEGIN_SNAPSHOT)?;
        let mut rows = snapshot.query([])?;
        rows.next()?;
        let schema = outbox
            .prepare_cached("PRAGMA schema_version")?
            .query_row([], |row| row.get(0))?;

        if schema != self.checked_schema && !log::is_installed(outbox)? {
            return Ok(None);
        }
        self.checked_schema = schema;
        log::head(outbox)
    }
}

#[cfg(test)]
mod tests;
