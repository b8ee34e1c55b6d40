//! Polls the outbox without taking its write lock.
//!
//! Before it claims rows, a relay must know about schema drift, requests to cancel or reschedule,
//! and changed opt-outs. Usually there are none, so a *glance* rules out all three in the same read
//! transaction as the look. Only if it cannot does the relay ask for each of them.

use super::{OutboxFile, Role, SqliteOutbox, requests};
use crate::model::message::LogPosition;
use crate::store::db::DbError;
use crate::store::outbox::{Look, suppress};

const LOOK: &str = "SELECT (SELECT value FROM outbox_meta WHERE key = 'told') AS told,
                (SELECT count(*) FROM (SELECT 1 FROM outbox WHERE status = 'PENDING' OR status = 'PUBLISHING' LIMIT 1000))
                + (SELECT count(*) FROM (SELECT 1 FROM outbox_conflict LIMIT 1000)) AS waiting";

impl SqliteOutbox {
    /// Starts watching for commits, and closes a file that was replaced.
    pub(super) fn before_look(&mut self) {
        self.watch.before_look();

        // A mirror's watch is on the followed file. The relay closes a mirror that was replaced.
        if self.role != Role::Mirror && self.watch.was_replaced() {
            self.close();
        }
    }

    /// The glance: returns the look, or `None` if the schema, a request or an opt-out needs the
    /// relay's attention first.
    pub(super) fn look_if_routine(&mut self) -> Result<Option<Look>, DbError> {
        self.connect()?;
        if self.connection.is_none() || !self.drift.is_empty() || self.drift.was_repaired {
            return Ok(None);
        }

        let role = self.role;
        let known_cookie = self.schema_cookie;
        let (look, opt_out_log) = self.with_connected(|file| {
            let snapshot = file.snapshot()?;
            let is_routine =
                snapshot.schema_cookie()? == known_cookie && !requests::has_unanswered(&snapshot)?;
            let look = if is_routine {
                Some(read(&snapshot)?)
            } else {
                None
            };
            Ok((look, end_of_opt_out_log(&snapshot, role)))
        })?;

        if opt_out_log != self.opt_out_log {
            self.opt_out_log = opt_out_log;
            return Ok(None);
        }
        Ok(look)
    }
}

/// Reads the write-back cursor, and counts the rows that wait to be ingested.
pub(super) fn read(file: &OutboxFile) -> rusqlite::Result<Look> {
    file.prepare_cached(LOOK)?.query_row([], |row| {
        Ok(Look {
            last_change: row.get("told")?,
            waiting: row.get("waiting")?,
            permission: None,
        })
    })
}

/// The position of the last change of an opt-out. `None` if the file has no such log, or if the log
/// cannot be read, which the next sync of the opt-outs reports.
pub(super) fn end_of_opt_out_log(file: &OutboxFile, role: Role) -> Option<LogPosition> {
    match role {
        Role::Own => suppress::log::head(file.connection()).ok().flatten(),
        Role::Mirror | Role::Application => None,
    }
}
