//! Reads a whole outbox for `onceward adopt`. The file is open only for one batch at a time.

use std::path::Path;

use rusqlite::{TransactionBehavior, params};

use super::{BIND, MESSAGE, OutboxFile, meta, notes, read};
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::{self, Holds, ReasonCode};
use crate::store::db::{DbError, Lossy, Use, from_row};
use crate::store::inbox::actions::requests::{AnsweredCancel, OutboxRequest};
pub use crate::store::inbox::recovery::adopt::MAY_BE_SENT;
use crate::store::inbox::recovery::adopt::{AdoptedRow, RowState};
use crate::store::inbox::{InitialStatus, RESTORE_TOKEN};
use crate::store::outbox::requests::time_of_log_row;
use crate::store::outbox::{Place, Row, Source};

/// The agent that owns a file, if any.
pub fn served_by(source: &Source) -> Result<Option<String>, DbError> {
    let outbox = OutboxFile::open(&source.path, Use::Application)?;
    let found = meta(&outbox, "name").and_then(|name| Ok((name, meta(&outbox, "served_by")?)));
    match found.map_err(|error| DbError::new(&source.path, error))? {
        (Some(name), _) if name != source.name => Err(DbError::unusable(
            &source.path,
            format!("was added as the source {name:?}"),
        )),
        (_, agent) => Ok(agent),
    }
}

pub(crate) fn restore_token(path: &Path) -> Result<Option<String>, DbError> {
    meta(&OutboxFile::open(path, Use::Application)?, RESTORE_TOKEN)
        .map_err(|error| DbError::new(path, error))
}

/// The next rows. Those up to the id `backup_rows` are from the backup.
pub(crate) fn states_after(
    path: &Path,
    id: i64,
    limit: u32,
    backup_rows: i64,
) -> Result<Vec<(Row, AdoptedRow)>, DbError> {
    let outbox = OutboxFile::open(path, Use::Application)?;
    let with_state = |row: Row, state, revision| {
        let adopted = AdoptedRow {
            message: row.message.clone(),
            state,
            is_from_backup: row.place.id() <= backup_rows,
            revision,
            keeps_first: false,
        };
        (row, adopted)
    };
    let adopted = |row: &rusqlite::Row<'_>| {
        let read = read(row, Place::Outbox(row.get("id")?))?;
        let (status, reason): (String, Option<String>) =
            (row.lossy("status")?, row.lossy("reason")?);
        let says_removed = status == "CANCELLED"
            && reason::code(reason.as_deref()) == Some(ReasonCode::RowRemoved)
            && !read.message.recipient.is_empty();
        if let Some(status) =
            Status::parse(&status).filter(|status| status.is_finished() && !says_removed)
        {
            let revision = (status == Status::Error)
                .then(|| notes::revision(&outbox, &read.message.dedup_key))
                .transpose()?
                .flatten();
            let state = RowState::Ended(status, reason);
            return Ok(with_state(read, state, revision));
        }
        // The relay writes the revision before the status.
        let revision = notes::revision(&outbox, &read.message.dedup_key)?;
        let state = if revision
            .as_ref()
            .map_or(says_removed, |revision| revision.is_removal())
        {
            RowState::Removed
        } else {
            let problem = Holds::parse(read.initial.as_ref().and_then(InitialStatus::reason));
            let holds = Holds::parse(reason.as_deref())
                .without(ReasonCode::RowRemoved)
                .with(&problem)
                .to_string();
            RowState::Open {
                is_ingested: revision.is_some() || status != "PENDING" && status != "PUBLISHING",
                holds,
            }
        };
        Ok(with_state(read, state, revision))
    };
    let sql = format!(
        "SELECT id, message_id, {MESSAGE}, status, reason FROM outbox WHERE id > ?1 ORDER BY id LIMIT ?2"
    );
    let rows = || {
        outbox
            .prepare(&sql)?
            .query_map(params![id, limit], adopted)?
            .collect::<rusqlite::Result<_>>()
    };
    rows().map_err(|error| DbError::new(path, error))
}

/// The key conflicts that have been ingested, and have not ended.
pub(crate) fn corrections(path: &Path) -> Result<Vec<AdoptedRow>, DbError> {
    let adopted = |notes::Correction { message, problem }| {
        let conflict =
            ReasonCode::OtherContent.with("its dedup_key was already used with different content");
        let holds = Holds::parse(Some(&conflict))
            .with(&Holds::parse(problem.as_deref()))
            .to_string();
        AdoptedRow {
            message,
            state: RowState::Open {
                is_ingested: true,
                holds,
            },
            is_from_backup: false,
            revision: None,
            keeps_first: false,
        }
    };
    let all = notes::corrections(&OutboxFile::open(path, Use::Application)?)
        .map_err(|error| DbError::new(path, error))?;
    Ok(all.into_iter().map(adopted).collect())
}

/// A row or correction that the inbox has under another id.
pub(crate) struct NewId {
    pub(crate) dedup_key: String,
    pub(crate) from: MessageId,
    pub(crate) to: MessageId,
}

pub(crate) fn change_ids(path: &Path, ids: &[NewId]) -> Result<(), DbError> {
    if ids.is_empty() {
        return Ok(());
    }
    let outbox = OutboxFile::open(path, Use::Application)?;
    let change = |NewId {
                      dedup_key,
                      from,
                      to,
                  }: &NewId| {
        outbox.execute(
            "UPDATE outbox SET message_id = ?3 WHERE dedup_key = ?1 AND message_id = ?2",
            params![dedup_key, from, to],
        )?;
        notes::rename_correction(&outbox, from, to)
    };
    let change_all = || {
        let tx = outbox.transaction_with_behavior(TransactionBehavior::Immediate)?;
        tx.as_agent(|| ids.iter().try_for_each(change))?;
        tx.commit()
    };
    change_all().map_err(|error| DbError::new(path, error))
}

/// Up to `limit` cancel requests answered APPLIED or TOO_LATE, with `id > after`.
pub(crate) fn answered_cancels(
    path: &Path,
    after: i64,
    limit: u32,
) -> Result<Vec<AnsweredCancel>, DbError> {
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

/// Where a request stands in a followed table.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Position {
    BeforeItsMessage,
    AfterItsMessage,
}

/// Up to `limit` unanswered requests of a mirror, with `id > after`. A lost history may have
/// applied any of them.
pub(crate) fn requests_to_replay(
    path: &Path,
    position: Position,
    after: i64,
    limit: u32,
) -> Result<Vec<OutboxRequest>, DbError> {
    let mirror = OutboxFile::open(path, Use::Application)?;
    let mut requests = super::requests::unanswered_after(
        &mirror,
        after,
        position == Position::AfterItsMessage,
        limit,
    )
    .map_err(|error| DbError::new(path, error))?;
    for request in &mut requests {
        request.replay_at_ms = Some(time_of_log_row(&request.request_id));
    }
    Ok(requests)
}

/// The owner of a file until `adopt` has read all of it, so that no relay serves it.
pub(crate) fn interim_owner(agent: &str) -> String {
    format!("{agent}, which has not taken all of it over yet")
}

/// Makes `agent` the file's owner, so that no other agent can claim its rows.
pub fn take(source: &Source, agent: &str) -> Result<(), DbError> {
    let outbox = OutboxFile::open(&source.path, Use::Application)?;
    outbox
        .execute(BIND, [&source.name, agent])
        .map(drop)
        .map_err(|error| DbError::new(&source.path, error))
}
