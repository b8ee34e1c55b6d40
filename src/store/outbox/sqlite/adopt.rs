//! Reads a whole outbox for `onceward adopt`, and transfers it to this agent. The file is open only
//! for one batch at a time.

use std::path::Path;

use rusqlite::params;

use super::owner::BIND;
use super::{MESSAGE, OutboxFile, notes, read_with_id, requests};
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::{self, Holds, ReasonCode};
use crate::model::revision::Revision;
use crate::store::db::{DbError, Lossy, from_row};
use crate::store::inbox::actions::requests::{AnsweredCancel, OutboxRequest};
use crate::store::inbox::recovery::adopt::{AdoptedRow, RowState};
use crate::store::inbox::{InitialStatus, RESTORE_TOKEN};
use crate::store::outbox::requests::time_of_log_row;
use crate::store::outbox::{Row, Source};

/// The agent that owns a file, if any. Fails if the file was added under another source name.
pub(crate) fn served_by(source: &Source) -> Result<Option<String>, DbError> {
    let (name, served_by) = OutboxFile::with(&source.path, |outbox| {
        Ok((outbox.meta("name")?, outbox.meta("served_by")?))
    })?;

    if let Some(name) = name
        && name != source.name
    {
        let why = format!("was added as the source {name:?}");
        return Err(DbError::unusable(&source.path, why));
    }
    Ok(served_by)
}

/// The token that pairs this file with the inbox of the same restore, if it has one.
pub(crate) fn restore_token(path: &Path) -> Result<Option<String>, DbError> {
    OutboxFile::with(path, |outbox| outbox.meta(RESTORE_TOKEN))
}

/// Up to `limit` rows with an id above `id`, each with its state. Those up to the id `backup_rows`
/// are from the backup.
pub(crate) fn states_after(
    path: &Path,
    id: i64,
    limit: u32,
    backup_rows: i64,
) -> Result<Vec<(Row, AdoptedRow)>, DbError> {
    let select = format!(
        "SELECT id, message_id, {MESSAGE}, status, reason FROM outbox WHERE id > ?1 ORDER BY id LIMIT ?2"
    );

    OutboxFile::with(path, |outbox| {
        let read_with_state = |columns: &rusqlite::Row<'_>| {
            let row = read_with_id(columns)?;
            let status: String = columns.lossy("status")?;
            let reason: Option<String> = columns.lossy("reason")?;

            let (state, revision) = state_of(outbox, &row, &status, reason)?;
            let adopted = AdoptedRow {
                message: row.message.clone(),
                state,
                is_from_backup: row.place.id() <= backup_rows,
                revision,
                keeps_first: false,
            };
            Ok((row, adopted))
        };

        outbox
            .prepare(&select)?
            .query_map(params![id, limit], read_with_state)?
            .collect()
    })
}

/// What a row says about its message, and the row's revision if the message may still be sent.
fn state_of(
    outbox: &OutboxFile,
    row: &Row,
    status: &str,
    reason: Option<String>,
) -> rusqlite::Result<(RowState, Option<Revision>)> {
    let key = &row.message.dedup_key;

    // An update of a list can bring back a removed row, so it has not ended until it is wiped.
    let says_removed = status == "CANCELLED"
        && reason::code(reason.as_deref()) == Some(ReasonCode::RowRemoved)
        && !row.message.recipient.is_empty();
    if let Some(status) = Status::parse(status)
        && status.is_finished()
        && !says_removed
    {
        let revision = match status {
            Status::Error => notes::revision(outbox, key)?,
            _ => None,
        };
        return Ok((RowState::Ended(status, reason), revision));
    }

    // The relay writes the revision before the status, so the revision decides.
    let revision = notes::revision(outbox, key)?;
    let is_removed = revision.as_ref().map_or(says_removed, Revision::is_removal);
    if is_removed {
        return Ok((RowState::Removed, revision));
    }

    let problem = Holds::parse(row.initial.as_ref().and_then(InitialStatus::reason));
    let holds = Holds::parse(reason.as_deref())
        .without(ReasonCode::RowRemoved)
        .with(&problem)
        .to_string();
    let is_waiting = status == "PENDING" || status == "PUBLISHING";
    let is_ingested = revision.is_some() || !is_waiting;
    Ok((RowState::Open { is_ingested, holds }, revision))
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

    let all = OutboxFile::with(path, notes::corrections)?;
    Ok(all.into_iter().map(adopted).collect())
}

/// A row or correction that the inbox has under another id.
pub(crate) struct NewId {
    pub(crate) dedup_key: String,
    pub(crate) from: MessageId,
    pub(crate) to: MessageId,
}

/// Gives rows and corrections the ids that their messages have in the inbox, in one transaction.
pub(crate) fn change_ids(path: &Path, ids: &[NewId]) -> Result<(), DbError> {
    if ids.is_empty() {
        return Ok(());
    }

    OutboxFile::with(path, |outbox| {
        let tx = outbox.write_transaction()?;
        tx.as_agent(|| {
            for id in ids {
                change_id(&tx, id)?;
            }
            Ok(())
        })?;
        tx.commit()
    })
}

fn change_id(tx: &OutboxFile, id: &NewId) -> rusqlite::Result<()> {
    tx.execute(
        "UPDATE outbox SET message_id = ?3 WHERE dedup_key = ?1 AND message_id = ?2",
        params![id.dedup_key, id.from, id.to],
    )?;
    notes::rename_correction(tx, &id.from, &id.to)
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

    OutboxFile::with(path, |outbox| {
        if !requests::has_table(outbox)? {
            return Ok(Vec::new());
        }

        outbox
            .prepare(SELECT)?
            .query_map(params![after, limit], |row| {
                from_row!(row => AnsweredCancel { row: row.get("id")?, request_id, dedup_key, message_id, answered_at_ms })
            })?
            .collect()
    })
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
    let mut requests = OutboxFile::with(path, |mirror| {
        requests::unanswered_after(mirror, after, position, limit)
    })?;

    for request in &mut requests {
        request.replay_at_ms = Some(time_of_log_row(&request.request_id));
    }
    Ok(requests)
}

/// The owner of a file until `adopt` has read all of it, so that no relay serves it. Outboxes store
/// this text, so it must not change.
pub(crate) fn interim_owner(agent: &str) -> String {
    format!("{agent}, which has not taken all of it over yet")
}

/// Makes `agent` the file's owner, so that no other agent can claim its rows.
pub(crate) fn take(source: &Source, agent: &str) -> Result<(), DbError> {
    OutboxFile::with(&source.path, |outbox| {
        outbox.execute(BIND, [&source.name, agent])?;
        Ok(())
    })
}

#[cfg(test)]
mod tests;
