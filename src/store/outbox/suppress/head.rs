//! Detects changes of `suppress`. The check runs before every vendor request, so it is one short
//! read on a connection that stays open.

use std::hash::{BuildHasher, RandomState};
use std::path::Path;

use rusqlite::Connection;

use super::log;
use crate::model::message::LogPosition;
use crate::store::db::migrate::OUTBOX;
use crate::store::db::{DbError, Use};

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
    hasher: RandomState,
}

impl HeadReader {
    pub(crate) fn open(path: &Path) -> Result<Self, DbError> {
        Ok(Self {
            connection: OUTBOX.open(path, Use::Reading)?,
            checked_schema: None,
            hasher: RandomState::new(),
        })
    }

    pub(crate) fn read(&mut self) -> rusqlite::Result<Head> {
        let outbox = &self.connection;
        // While this statement is open, the following ones share its read transaction. It must read
        // a table, because SQLite cannot load a changed schema for them until it has ended.
        let mut snapshot = outbox.prepare_cached("SELECT 1 FROM sqlite_schema")?;
        let mut rows = snapshot.query([])?;
        rows.next()?;
        let schema = outbox
            .prepare_cached("PRAGMA schema_version")?
            .query_row([], |row| row.get(0))?;

        if schema == self.checked_schema || log::is_installed(outbox)? {
            self.checked_schema = schema;
            if let Some(position) = log::head(outbox)? {
                return Ok(Head {
                    position,
                    has_log: true,
                });
            }
        }

        // Without a log, any commit may have changed the list.
        let commits: i64 = outbox.query_row("PRAGMA data_version", [], |row| row.get(0))?;
        Ok(Head {
            position: LogPosition {
                seq: -1,
                token: self.hasher.hash_one(commits).cast_signed(),
            },
            has_log: false,
        })
    }
}
