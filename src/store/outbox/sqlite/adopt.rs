//! Reads a whole outbox for `onceward adopt`. The file is open only for one batch at a time.

use std::path::Path;

use rusqlite::params;

use super::{BIND, MESSAGE, OutboxFile, meta, read};
use crate::model::lifecycle::Status;
use crate::model::reason::Holds;
use crate::store::db::{DbError, Lossy, Use, from_row};
use crate::store::inbox::actions::requests::{AnsweredCancel, Content, Revision};
pub use crate::store::inbox::recovery::adopt::MAY_BE_SENT;
use crate::store::inbox::recovery::adopt::RowState;
use crate::store::inbox::{InitialStatus, RESTORE_TOKEN};
use crate::store::outbox::{Place, Row, Source};

/// The agent that owns a file, if any.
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

pub(crate) fn restore_token(path: &Path) -> Result<Option<String>, DbError> {
    meta(&OutboxFile::open(path, Use::Application)?, RESTORE_TOKEN).map_err(|error| DbError::new(path, error))
}

pub(crate) fn states_after(path: &Path, id: i64, limit: u32) -> Result<Vec<(Row, RowState)>, DbError> {
    let outbox = OutboxFile::open(path, Use::Application)?;
    let rows = || -> rusqlite::Result<_> {
        outbox
            .prepare(&format!("SELECT id, message_id, {MESSAGE}, status, reason FROM outbox WHERE id > ?1 ORDER BY id LIMIT ?2"))?
            .query_map(params![id, limit], |row| {
                let read = read(row, Place::Outbox(row.get("id")?))?;
                let (status, reason): (String, Option<String>) = (row.lossy("status")?, row.lossy("reason")?);
                let state = match Status::parse(&status) {
                    Some(status) if status.is_finished() => RowState::Ended(status, reason),
                    _ => {
                        let problem = Holds::parse(read.initial.as_ref().and_then(InitialStatus::reason));
                        let holds = Holds::parse(reason.as_deref()).with(&problem).to_string();
                        RowState::Open { is_ingested: status != "PENDING" && status != "PUBLISHING", holds }
                    }
                };
                Ok((read, state))
            })?
            .collect()
    };
    rows().map_err(|error| DbError::new(path, error))
}

/// The send times of the ingested, unfinished rows in a range of ids. A row may have been rescheduled or updated after the inbox was backed up.
pub(crate) fn send_times(path: &Path, after: i64, last: i64) -> Result<Vec<Revision>, DbError> {
    let outbox = OutboxFile::open(path, Use::Application)?;
    let times = || -> rusqlite::Result<_> {
        outbox
            .prepare(
                "SELECT dedup_key, message_id, not_before_ms, updated_at_ms, class, payload, expires_at_ms, dedup_key GLOB 'batch:*' AS has_content
                   FROM outbox WHERE id > ?1 AND id <= ?2 AND status = 'PUBLISHED'",
            )?
            .query_map([after, last], |row| {
                from_row!(row => Revision { dedup_key, message_id, not_before_ms, cancel_reason: None, updated_at_ms, content: Content::read(row)? })
            })?
            .collect()
    };
    times().map_err(|error| DbError::new(path, error))
}

/// Up to `limit` cancel requests answered APPLIED or TOO_LATE, with `id > after`.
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

/// Makes `agent` the file's owner, so that no other agent can claim its rows.
pub fn take(source: &Source, agent: &str) -> Result<(), DbError> {
    let outbox = OutboxFile::open(&source.path, Use::Application)?;
    outbox.execute(BIND, [&source.name, agent]).map(drop).map_err(|error| DbError::new(&source.path, error))
}
