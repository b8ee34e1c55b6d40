//! Reading an outbox anew, as a whole, to take it over from another agent. The file is open only for one batch at a time.

use std::path::Path;

use rusqlite::params;

use super::{BIND, MESSAGE, OutboxFile, meta, read};
use crate::db::{DbError, Lossy, Use, from_row};
use crate::inbox::InitialStatus;
use crate::inbox::requests::{AnsweredCancel, Revision};
use crate::lifecycle::Status;
use crate::outbox::{Place, Row, Source};
use crate::reason::damage;

/// Why a row of an outbox that was adopted waits for a person.
pub const MAY_BE_SENT: &str = "ADOPTED: another agent, or this one before a restore, may have sent it";

/// The agent that a file belongs to, if it belongs to one.
pub fn served_by(source: &Source) -> Result<Option<String>, DbError> {
    let outbox = OutboxFile::open(&source.path, Use::Application)?;
    let found = meta(&outbox, "name").and_then(|name| Ok((name, meta(&outbox, "served_by")?)));
    match found.map_err(|error| DbError::new(&source.path, error))? {
        (Some(name), _) if name != source.name => {
            Err(DbError::unusable(&source.path, format!("was added as the source {name:?}")))
        }
        (_, agent) => Ok(agent),
    }
}

/// The next rows after that one, each with the state in which it begins here: as the outbox knows it, or HELD.
pub fn rows_after(path: &Path, id: i64, most: u32) -> Result<Vec<(Row, InitialStatus)>, DbError> {
    let outbox = OutboxFile::open(path, Use::Application)?;
    let rows = || -> rusqlite::Result<_> {
        outbox
            .prepare(&format!(
                "SELECT id, message_id, {MESSAGE}, status, reason FROM outbox WHERE id > ?1 ORDER BY id LIMIT ?2"
            ))?
            .query_map(params![id, most], |row| {
                let read = read(row, Place::Outbox(row.get("id")?))?;
                let problem = read.initial.as_ref().and_then(InitialStatus::reason);
                let initial = match Status::parse(&row.get::<_, String>("status")?) {
                    Some(status) if status.is_finished() => InitialStatus::Ended(status, row.get("reason")?),
                    _ => InitialStatus::Hold(damage::carry_over(MAY_BE_SENT, problem)),
                };
                Ok((read, initial))
            })?
            .collect()
    };
    rows().map_err(|error| DbError::new(path, error))
}

/// The send times of the ingested, unfinished rows in a range of ids. They may have been rescheduled since the inbox was backed up.
pub(crate) fn send_times(path: &Path, after: i64, last: i64) -> Result<Vec<Revision>, DbError> {
    let outbox = OutboxFile::open(path, Use::Application)?;
    let times = || -> rusqlite::Result<_> {
        outbox
            .prepare("SELECT dedup_key, message_id, not_before_ms, updated_at_ms FROM outbox WHERE id > ?1 AND id <= ?2 AND status = 'PUBLISHED'")?
            .query_map([after, last], |row| {
                from_row!(row => Revision { dedup_key, message_id, not_before_ms, cancel_reason: None, updated_at_ms })
            })?
            .collect()
    };
    times().map_err(|error| DbError::new(path, error))
}

/// The next cancellations after a row of `outbox_request`.
pub(crate) fn answered_cancels(path: &Path, after: i64, limit: u32) -> Result<Vec<AnsweredCancel>, DbError> {
    const SELECT: &str = "
        SELECT id, ifnull(request_id, '') AS request_id, dedup_key, message_id, answered_at_ms FROM outbox_request
         WHERE id > ?1 AND action = 'cancel' AND result IN ('APPLIED', 'TOO_LATE') ORDER BY id LIMIT ?2";
    let outbox = OutboxFile::open(path, Use::Application)?;
    let cancels = || -> rusqlite::Result<_> {
        if !super::requests::has_table(&outbox)? {
            return Ok(Vec::new());
        }
        outbox
            .prepare(SELECT)?
            .query_map(params![after, limit], |row| {
                from_row!(row => AnsweredCancel { row: row.get("id")?, request_id, dedup_key, message_id, answered_at_ms })
            })?
            .collect()
    };
    cancels().map_err(|error| DbError::new(path, error))
}

/// From now on the file belongs to this agent, and no other one claims anything there.
pub fn take(source: &Source, agent: &str) -> Result<(), DbError> {
    let outbox = OutboxFile::open(&source.path, Use::Application)?;
    outbox.execute(BIND, [&source.name, agent]).map(drop).map_err(|error| DbError::new(&source.path, error))
}
