//! Stores and reads batches in `outbox.db`, and finds the rows that the agent has yet to ingest.

use rusqlite::types::Value;
use rusqlite::{Connection, OptionalExtension, TransactionBehavior, params, params_from_iter};

use super::{MESSAGE, read_with_id};
use crate::model::message::Message;
use crate::model::recipient::Region;
use crate::store::db::{Lossy, dropped_sync};
use crate::store::inbox::Filter;
use crate::store::inbox::lists::batches::{Member, MemberQuery};
use crate::store::inbox::record::list_keys::row_id;
use crate::store::outbox::Row;
use crate::store::outbox::batches::Definition;

const INSERT: &str = "INSERT INTO outbox (dedup_key, kind, recipient, payload, class, destination, priority, not_before_ms, created_at_ms,
                                     expires_at_ms, message_id)
                 VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, nullif(?8, 0), ?9, ?10, ?11)";
const SELECT_MEMBERS: &str = "SELECT dedup_key, status, iif(?2 AND recipient <> '', payload, NULL) AS payload, not_before_ms, expires_at_ms, reason,
                    FALSE AS is_undelivered
               FROM outbox WHERE dedup_key > ?1 || ':' AND dedup_key < ?1 || ';'";

/// The definitions of all batches, as JSON.
pub(crate) fn definitions(outbox: &Connection) -> rusqlite::Result<Vec<String>> {
    outbox
        .prepare("SELECT value FROM outbox_meta WHERE key > 'batch:' AND key < 'batch;'")?
        .query_map([], |row| row.lossy(0))?
        .collect()
}

/// Stores or replaces a batch's definition.
pub(crate) fn define(outbox: &Connection, batch: &Definition) -> rusqlite::Result<()> {
    outbox.execute(
        "INSERT OR REPLACE INTO outbox_meta (key, value) VALUES (?1, ?2)",
        [batch.key(), batch.to_json()],
    )?;
    Ok(())
}

/// Calls `visit` for each row of a batch.
pub(crate) fn members(
    outbox: &Connection,
    query: MemberQuery<'_>,
    visit: &mut dyn FnMut(Member),
) -> rusqlite::Result<()> {
    let mut select = outbox.prepare(SELECT_MEMBERS)?;
    for member in select.query_map((query.batch_key, query.with_payloads), Member::read)? {
        visit(member?);
    }
    Ok(())
}

/// Inserts the messages whose keys are new, in one transaction, and counts them. Skips the others,
/// even if their content differs.
pub(crate) fn insert(outbox: &mut Connection, messages: &[Message]) -> rusqlite::Result<u32> {
    let transaction = outbox.transaction_with_behavior(TransactionBehavior::Immediate)?;

    let mut inserted = 0;
    for message in messages {
        let is_known = transaction
            .prepare_cached("SELECT 1 FROM outbox WHERE dedup_key = ?1")?
            .exists([&message.dedup_key])?;
        if is_known {
            continue;
        }

        transaction.prepare_cached(INSERT)?.execute(params![
            message.dedup_key,
            message.kind,
            message.recipient,
            message.payload,
            message.class.as_str(),
            message.destination,
            message.priority,
            message.not_before_ms,
            message.created_at_ms,
            message.expires_at_ms,
            row_id(&message.dedup_key),
        ])?;
        inserted += 1;
    }

    transaction.commit()?;
    dropped_sync::check(outbox)?;
    Ok(inserted)
}

/// Whether the agent has yet to ingest a row of some list.
pub(crate) fn has_waiting_rows(outbox: &Connection) -> rusqlite::Result<bool> {
    const SELECT: &str = "SELECT 1 FROM outbox WHERE (status = 'PENDING' OR status = 'PUBLISHING') AND +dedup_key GLOB 'batch:*'";
    outbox.prepare(SELECT)?.exists([])
}

/// The ids of the matching rows that the agent may not have ingested yet.
pub(crate) fn waiting_ids(
    outbox: &Connection,
    filter: &Filter,
    region: Region,
) -> rusqlite::Result<Vec<i64>> {
    filter.prepare(outbox, region)?;
    let mut values: Vec<Value> = vec![filter.since_ms.unwrap_or(i64::MIN).into()];
    let conditions = filter.conditions(&mut values);
    let select = format!(
        "SELECT id FROM outbox WHERE (status = 'PENDING' OR status = 'PUBLISHING') AND created_at_ms >= ?1 {conditions} ORDER BY id"
    );

    outbox
        .prepare(&select)?
        .query_map(params_from_iter(values), |row| row.get(0))?
        .collect()
}

/// The rows with these ids.
pub(crate) fn rows(outbox: &Connection, ids: &[i64]) -> rusqlite::Result<Vec<Row>> {
    let select = format!(
        "SELECT id, message_id, {MESSAGE} FROM outbox WHERE id IN (SELECT value FROM json_each(?1))"
    );
    let ids = serde_json::Value::from(ids).to_string();

    outbox
        .prepare_cached(&select)?
        .query_map([ids], read_with_id)?
        .collect()
}

/// The message with this key, and whether the agent may not have ingested it yet.
pub(crate) fn with_key(
    outbox: &Connection,
    key: &str,
) -> rusqlite::Result<Option<(Message, bool)>> {
    let select = format!(
        "SELECT id, message_id, {MESSAGE}, status IN ('PENDING', 'PUBLISHING') AS is_waiting FROM outbox WHERE dedup_key = ?1"
    );

    outbox
        .prepare_cached(&select)?
        .query_row([key], |row| {
            let message = read_with_id(row)?.message;
            Ok((message, row.get("is_waiting")?))
        })
        .optional()
}
