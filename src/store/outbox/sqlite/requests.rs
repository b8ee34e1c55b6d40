//! The table `outbox_request` in SQLite.

use rusqlite::{Row, TransactionBehavior, params};

use super::put::force_sync_on_commit;
use super::{OutboxFile, SqliteOutbox, key, meta, notes};
use crate::base::clock::wall_ms;
use crate::store::db::{self, DbError, Lossy};
use crate::store::inbox::actions::requests::{
    Answer, Content, OutboxRequest, RequestedAction, Revised,
};
use crate::store::outbox::requests::{RequestTable, Selection, time_of_log_row};

const SELECT: &str = "
    SELECT id, request_id, dedup_key, action, not_before_ms, last_conflict_id, reason, message_id IS NOT NULL AND (
             EXISTS (SELECT 1 FROM outbox WHERE dedup_key = outbox_request.dedup_key AND message_id = outbox_request.message_id
                                            AND status IN ('PENDING', 'PUBLISHING'))
             OR EXISTS (SELECT 1 FROM outbox_conflict WHERE dedup_key = outbox_request.dedup_key AND id <= last_conflict_id)) AS awaits_ingestion
      FROM outbox_request WHERE result IS NULL";

/// Does the work of the trigger `outbox_request_id`, in case a migration tool has dropped it.
const ASSIGN_IDS: &str = "
    UPDATE outbox_request SET request_id = lower(hex(randomblob(16))),
                              message_id = (SELECT message_id FROM outbox WHERE dedup_key = outbox_request.dedup_key)
     WHERE result IS NULL AND coalesce(request_id, '') = ''";

impl RequestTable for SqliteOutbox {
    fn unanswered(&mut self, selection: Selection<'_>) -> Result<Vec<OutboxRequest>, DbError> {
        let requests = self.with(|file| select(file, selection))?;
        if requests
            .iter()
            .all(|request| self.synced_requests.contains(&request.request_id))
        {
            return Ok(requests);
        }
        // Sync first, so that a power cut cannot undo a request after the agent has acted on it.
        let requests = self.in_synced_transaction(|tx| {
            force_sync_on_commit(tx.connection())?;
            let requests = select(tx, selection)?;
            if requests
                .iter()
                .all(|request| !request.request_id.is_empty())
            {
                return Ok(requests);
            }
            tx.execute(ASSIGN_IDS, [])?;
            select(tx, selection)
        })?;
        self.synced_requests = requests
            .iter()
            .map(|request| request.request_id.clone())
            .collect();
        Ok(requests)
    }

    fn write_back(&mut self, answers: &[Answer], revisions: &[Revised]) -> Result<usize, DbError> {
        self.in_synced_transaction(|tx| {
            tx.as_agent(|| revisions.iter().try_for_each(|revision| revise(tx, revision)))?;
            let write = |Answer { request, decision }: &Answer| {
                tx.prepare_cached(
                    "UPDATE outbox_request SET result = ?3, reason = ?4, answered_at_ms = ?5 WHERE id = ?1 AND request_id = ?2",
                )?
                .execute(params![request.row, request.request_id, decision.result(), decision.reason(), wall_ms()])
            };
            answers.iter().map(write).sum()
        })
    }

    fn delete_answered(&mut self, before_ms: i64) -> Result<bool, DbError> {
        const OLD: &str = "SELECT id FROM (SELECT id, answered_at_ms FROM outbox_request ORDER BY id LIMIT 500) WHERE answered_at_ms < ?1";
        self.with(|file| {
            // Reading first avoids taking the write lock for nothing.
            Ok(has_table(file)?
                && file.prepare(OLD)?.exists([before_ms])?
                && file.execute(
                    &format!("DELETE FROM outbox_request WHERE id IN ({OLD})"),
                    [before_ms],
                )? > 0)
        })
    }
}

impl SqliteOutbox {
    fn in_synced_transaction<T>(
        &mut self,
        work: impl FnOnce(&OutboxFile) -> rusqlite::Result<T>,
    ) -> Result<T, DbError> {
        let is_ours = self.is_ours();
        let agent = self.agent.clone();
        self.with(|file| {
            if is_ours {
                file.execute_batch("PRAGMA synchronous = FULL")?;
            }
            let tx = file.transaction_with_behavior(TransactionBehavior::Immediate)?;
            if meta(&tx, "served_by")? != Some(agent) {
                return Err(db::other("another agent has just adopted this outbox"));
            }
            let done = work(&tx)?;
            tx.commit()?;
            Ok(done)
        })
    }
}

/// Whether the file has our table `outbox_request`. An unmigrated file may have an unrelated table
/// of this name.
pub(super) fn has_table(file: &OutboxFile) -> rusqlite::Result<bool> {
    file.prepare_cached(
        "SELECT 1 FROM pragma_table_info('outbox_request') WHERE name = 'answered_at_ms'",
    )?
    .exists([])
}

pub(super) fn has_unanswered(file: &OutboxFile) -> rusqlite::Result<bool> {
    file.prepare_cached("SELECT answered_at_ms FROM outbox_request WHERE result IS NULL")
        .and_then(|mut statement| statement.exists([]))
        .or_else(|error| {
            if db::is_busy(&error) || has_table(file)? {
                Err(error)
            } else {
                Ok(false)
            }
        })
}

fn select(file: &OutboxFile, selection: Selection<'_>) -> rusqlite::Result<Vec<OutboxRequest>> {
    if !has_unanswered(file)? {
        return Ok(Vec::new());
    }
    let (keys, value): (_, rusqlite::types::Value) = match selection {
        Selection::Oldest(limit) => (
            "SELECT dedup_key FROM outbox_request WHERE result IS NULL ORDER BY id LIMIT ?1",
            limit.into(),
        ),
        Selection::Keys(keys) => (
            "SELECT value FROM json_each(?1)",
            serde_json::Value::from(keys).to_string().into(),
        ),
    };
    // `+id` keeps SQLite from scanning the whole table in id order to avoid a sort.
    file.prepare_cached(&format!("{SELECT} AND dedup_key IN ({keys}) ORDER BY +id"))?
        .query_map([value], |row| read(file, row))?
        .collect()
}

/// The next unanswered requests. `had_message` selects them by whether their key had a row when
/// they were made.
pub(super) fn unanswered_after(
    file: &OutboxFile,
    after: i64,
    had_message: bool,
    limit: u32,
) -> rusqlite::Result<Vec<OutboxRequest>> {
    file.prepare(&format!(
        "{SELECT} AND id > ?1 AND (message_id IS NOT NULL) = ?2 ORDER BY id LIMIT ?3"
    ))?
    .query_map(params![after, had_message, limit], |row| read(file, row))?
    .collect()
}

fn read(file: &OutboxFile, row: &Row<'_>) -> rusqlite::Result<OutboxRequest> {
    let text = |column: &str| {
        row.lossy::<Option<String>>(column)
            .map(Option::unwrap_or_default)
    };
    let request_id = text("request_id")?;
    let is_replay = file.is_mirror() && !text("reason")?.is_empty();
    Ok(OutboxRequest {
        row: row.get("id")?,
        replay_at_ms: is_replay.then(|| time_of_log_row(&request_id)),
        request_id,
        dedup_key: key::read(row.get_ref("dedup_key")?).unwrap_or_default(),
        action: RequestedAction::parse(&text("action")?, row.lossy("not_before_ms")?),
        awaits_ingestion: row.get("awaits_ingestion")?,
        last_conflict_id: row.lossy("last_conflict_id")?,
    })
}

fn revise(tx: &OutboxFile, revised: &Revised) -> rusqlite::Result<()> {
    let Revised {
        dedup_key,
        message_id,
        revision,
        not_before_ms,
        cancel_reason,
        updated_at_ms,
        content,
    } = revised;
    if revision.has_changed_row() {
        notes::set_revision(tx, dedup_key, message_id, revision)?;
    }
    if let Some(not_before_ms) = not_before_ms {
        notes::reschedule_correction(tx, message_id, *not_before_ms)?;
    }
    let outdated: Vec<(i64, String)> = tx
        .prepare_cached(
            "SELECT id, status FROM outbox WHERE dedup_key = ?1 AND message_id = ?2 AND (coalesce(not_before_ms, 0) <> ?3 OR ?4)",
        )?
        .query_map(params![dedup_key, message_id, not_before_ms, content.is_some()], |row| Ok((row.get("id")?, row.get("status")?)))?
        .collect::<rusqlite::Result<_>>()?;
    for (id, status) in outdated {
        // In every format version, a trigger refuses to change a claimed row's send time. So make
        // the row PENDING within this transaction.
        tx.prepare_cached("UPDATE outbox SET status = 'PENDING' WHERE id = ?1")?
            .execute([id])?;
        if let Some(Content {
            class,
            payload,
            expires_at_ms,
        }) = content
        {
            tx.prepare_cached("UPDATE outbox SET class = ?2, payload = ?3, expires_at_ms = ?4 WHERE id = ?1 AND recipient <> ''")?
                .execute(params![id, class, payload, expires_at_ms])?;
        }
        tx.prepare_cached(
            "UPDATE outbox SET status = ?2, not_before_ms = ?3, updated_at_ms = ?4 WHERE id = ?1",
        )?
        .execute(params![id, status, not_before_ms, updated_at_ms])?;
    }
    if cancel_reason.is_some() {
        tx.prepare_cached(
            "UPDATE outbox SET status = 'CANCELLED', reason = ?3, updated_at_ms = ?4
              WHERE dedup_key = ?1 AND message_id = ?2 AND status = 'PUBLISHED'",
        )?
        .execute(params![dedup_key, message_id, cancel_reason, updated_at_ms])?;
    }
    Ok(())
}
