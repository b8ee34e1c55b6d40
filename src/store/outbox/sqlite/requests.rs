//! The table `outbox_request` in SQLite, through which applications cancel and reschedule messages.
//!
//! # Invariants
//!
//! - **A request is synced before the agent acts on it,** so that a power cut cannot take back a
//!   request that was applied.
//! - **An answer commits together with the change of its row** (`revise.rs`).

use rusqlite::types::Value;
use rusqlite::{Row, params, params_from_iter};

use super::adopt::Position;
use super::exchange::begin_write;
use super::file::Durability;
use super::put::force_sync_on_commit;
use super::revise::revise;
use super::{OutboxFile, SqliteOutbox, key, owner};
use crate::base::clock::wall_ms;
use crate::store::db::{self, DbError, Lossy, dropped_sync};
use crate::store::inbox::actions::requests::{Answer, OutboxRequest, RequestedAction, Revised};
use crate::store::outbox::requests::{Corrections, RequestTable, Selection, time_of_log_row};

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

const ANSWER: &str = "UPDATE outbox_request SET result = ?3, reason = ?4, answered_at_ms = ?5 WHERE id = ?1 AND request_id = ?2";

impl RequestTable for SqliteOutbox {
    fn unanswered(&mut self, selection: Selection<'_>) -> Result<Vec<OutboxRequest>, DbError> {
        let requests = self.with(|file| select(file, selection))?;
        let is_synced =
            |request: &OutboxRequest| self.synced_requests.contains(&request.request_id);
        if requests.iter().all(is_synced) {
            return Ok(requests);
        }

        // Read them again under the write lock, so that the sync covers all that are returned.
        let requests = self.in_synced_transaction(|tx| {
            force_sync_on_commit(tx.connection())?;
            select_with_ids(tx, selection)
        })?;

        self.synced_requests = requests
            .iter()
            .map(|request| request.request_id.clone())
            .collect();
        Ok(requests)
    }

    fn corrections(&mut self) -> Result<Corrections, DbError> {
        self.with(|file| {
            let mut select =
                file.prepare("SELECT id, dedup_key FROM outbox_conflict ORDER BY id")?;
            let mut rows = select.query([])?;

            let mut found = Corrections::default();
            while let Some(row) = rows.next()? {
                found.keys.extend(key::read(row.get_ref("dedup_key")?));
                found.last_row = row.get("id")?;
            }
            Ok(found)
        })
    }

    fn write_back(&mut self, answers: &[Answer], revisions: &[Revised]) -> Result<usize, DbError> {
        self.in_synced_transaction(|tx| {
            tx.as_agent(|| {
                for revised in revisions {
                    revise(tx, revised)?;
                }
                Ok(())
            })?;

            let mut written = 0;
            for answer in answers {
                written += write_answer(tx, answer)?;
            }
            Ok(written)
        })
    }

    fn delete_answered(&mut self, before_ms: i64) -> Result<bool, DbError> {
        const OLD: &str = "SELECT id FROM (SELECT id, answered_at_ms FROM outbox_request ORDER BY id LIMIT 500) WHERE answered_at_ms < ?1";

        self.with(|file| {
            // Reading first avoids taking the write lock for nothing.
            if !has_table(file)? || !file.prepare(OLD)?.exists([before_ms])? {
                return Ok(false);
            }

            let delete = format!("DELETE FROM outbox_request WHERE id IN ({OLD})");
            Ok(file.execute(&delete, [before_ms])? > 0)
        })
    }
}

impl SqliteOutbox {
    /// Runs `work` under the write lock, as the file's owner, and syncs the commit.
    fn in_synced_transaction<T>(
        &mut self,
        work: impl FnOnce(&OutboxFile) -> rusqlite::Result<T>,
    ) -> Result<T, DbError> {
        let role = self.role;
        let agent = self.agent.clone();

        self.with(|file| {
            let tx = begin_write(file, role, Durability::Synced)?;
            owner::require(&tx, &agent)?;

            let result = work(&tx)?;
            tx.commit()?;
            if role.is_ours() {
                dropped_sync::check(file.connection())?;
            }
            Ok(result)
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

/// Whether any request has no result yet. False if the file lacks our table.
pub(super) fn has_unanswered(file: &OutboxFile) -> rusqlite::Result<bool> {
    // The table nearly always exists, so check for it only after an error.
    let found = file
        .prepare_cached("SELECT answered_at_ms FROM outbox_request WHERE result IS NULL")
        .and_then(|mut statement| statement.exists([]));

    match found {
        Err(error) if !db::is_busy(&error) && !has_table(file)? => Ok(false),
        found => found,
    }
}

/// Like [`select`], but first gives an id to any request that lacks one.
fn select_with_ids(
    tx: &OutboxFile,
    selection: Selection<'_>,
) -> rusqlite::Result<Vec<OutboxRequest>> {
    let requests = select(tx, selection)?;
    if requests
        .iter()
        .all(|request| !request.request_id.is_empty())
    {
        return Ok(requests);
    }

    tx.execute(ASSIGN_IDS, [])?;
    select(tx, selection)
}

/// The selected unanswered requests, in commit order.
fn select(file: &OutboxFile, selection: Selection<'_>) -> rusqlite::Result<Vec<OutboxRequest>> {
    if !has_unanswered(file)? {
        return Ok(Vec::new());
    }

    let (keys, values): (_, Vec<Value>) = match selection {
        Selection::Oldest { after, limit } => (
            "SELECT dedup_key FROM outbox_request WHERE result IS NULL AND id > ?1 ORDER BY id LIMIT ?2",
            vec![after.into(), limit.into()],
        ),
        Selection::Keys(keys) => (
            "SELECT value FROM json_each(?1)",
            vec![serde_json::Value::from(keys).to_string().into()],
        ),
    };

    // `+id` keeps SQLite from scanning the whole table in id order to avoid a sort.
    file.prepare_cached(&format!("{SELECT} AND dedup_key IN ({keys}) ORDER BY +id"))?
        .query_map(params_from_iter(values), |row| read(file, row))?
        .collect()
}

/// Up to `limit` unanswered requests with `id > after`, and with this position relative to their
/// message.
pub(super) fn unanswered_after(
    file: &OutboxFile,
    after: i64,
    position: Position,
    limit: u32,
) -> rusqlite::Result<Vec<OutboxRequest>> {
    let had_message = position == Position::AfterItsMessage;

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

/// Stores a request's result, and returns the number of changed rows. That is 0 if the row id now
/// belongs to another request, as it can after a restore.
fn write_answer(tx: &OutboxFile, Answer { request, decision }: &Answer) -> rusqlite::Result<usize> {
    tx.prepare_cached(ANSWER)?.execute(params![
        request.row,
        request.request_id,
        decision.result(),
        decision.reason(),
        wall_ms()
    ])
}
