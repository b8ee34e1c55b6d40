//! Read-only queries for operators, mostly about rows that are not ingested yet.

use std::collections::BTreeSet;
use std::path::Path;

use rusqlite::params_from_iter;
use rusqlite::types::Value;

use super::claim::PRIORITY_VERSION;
use super::{MESSAGE, OutboxFile, key, read_with_id};
use crate::model::recipient::Region;
use crate::store::db::{DbError, Lossy};
use crate::store::inbox::Filter;
use crate::store::outbox::Row;

/// How many rows at the front of the queue may be in the inbox without being marked PUBLISHED.
const CLAIMED_MAX: u32 = 512;

/// The number of rows that wait to be ingested, and the creation time of the oldest one in UTC
/// milliseconds. A claimed row is left out if `is_taken` returns true for its key, which means that
/// the inbox already has the message.
pub(crate) fn count(
    path: &Path,
    is_taken: impl Fn(&str) -> rusqlite::Result<bool>,
) -> Result<(u32, Option<i64>), DbError> {
    OutboxFile::with(path, |outbox| {
        let outbox = outbox.snapshot()?;
        let mut count: u32 = outbox.query_row(
            "SELECT count(*) FROM outbox WHERE status = 'PENDING' OR status = 'PUBLISHING'",
            [],
            |row| row.get(0),
        )?;

        let mut front = outbox.prepare(&format!(
            "SELECT dedup_key, created_at_ms, status = 'PUBLISHING' AS is_claimed FROM outbox WHERE id IN ({}) ORDER BY id",
            front_of_queue(outbox.version()?)
        ))?;
        let mut rows = front.query([CLAIMED_MAX])?;

        let mut oldest_ms = None;
        while let Some(row) = rows.next()? {
            if row.get("is_claimed")?
                && is_taken(&key::read(row.get_ref("dedup_key")?).unwrap_or_default())?
            {
                count -= 1;
            } else if oldest_ms.is_none() {
                oldest_ms = row.lossy("created_at_ms")?;
            }
        }
        Ok((count, oldest_ms))
    })
}

/// SQL that selects the ids of the oldest and of the most urgent waiting rows. `+id` keeps SQLite
/// from scanning finished rows.
fn front_of_queue(version: u32) -> String {
    let first = |order| {
        format!(
            "SELECT id FROM (SELECT id FROM outbox WHERE status = 'PENDING' OR status = 'PUBLISHING' ORDER BY {order} LIMIT ?1)"
        )
    };

    if version < PRIORITY_VERSION {
        first("id")
    } else {
        [first("+id"), first("priority, id")].join(" UNION ALL ")
    }
}

/// The matching rows with an id below `before`, newest first. Numbers without a country code belong
/// to `region`.
pub(crate) fn list_before(
    region: Region,
    path: &Path,
    filter: &Filter,
    before: i64,
    limit: u32,
) -> Result<Vec<Row>, DbError> {
    let mut values: Vec<Value> = vec![limit.into(), before.into()];
    let mut conditions = filter.conditions(&mut values);
    if let Some(since_ms) = filter.since_ms {
        values.push(since_ms.into());
        conditions.push_str(&format!(" AND created_at_ms >= ?{}", values.len()));
    }

    // The plus signs keep SQLite from reading every finished row in the order of `id`.
    let and = format!("AND +id < ?2 {conditions} ORDER BY +id DESC LIMIT ?1");
    OutboxFile::with(path, |outbox| {
        filter.prepare(outbox.connection(), region)?;
        find(outbox, &and, values)
    })
}

/// The waiting row with this message id or key.
pub(crate) fn named(path: &Path, name: &str) -> Result<Option<Row>, DbError> {
    let sql = "AND (message_id = ?1 OR dedup_key = ?1) ORDER BY message_id = ?1 DESC LIMIT 1";
    let values = vec![name.to_owned().into()];

    let mut found = OutboxFile::with(path, |outbox| find(outbox, sql, values))?;
    Ok(found.pop())
}

/// Those of the ids and keys that name a waiting row.
pub(crate) fn among(path: &Path, names: &[String]) -> Result<Vec<String>, DbError> {
    OutboxFile::with(path, |outbox| {
        let mut found = Vec::new();
        for name in names {
            let is_named = "AND (message_id = ?1 OR dedup_key = ?1) LIMIT 1";
            if !find(outbox, is_named, vec![name.clone().into()])?.is_empty() {
                found.push(name.clone());
            }
        }
        Ok(found)
    })
}

/// The waiting rows that have these keys.
pub(crate) fn with_keys(path: &Path, keys: &BTreeSet<String>) -> Result<Vec<Row>, DbError> {
    let has_key = "AND dedup_key IN (SELECT value FROM json_each(?1))";
    let values = vec![serde_json::json!(keys).to_string().into()];
    OutboxFile::with(path, |outbox| find(outbox, has_key, values))
}

/// The waiting rows that satisfy `and`, which continues the WHERE clause.
fn find(outbox: &OutboxFile, and: &str, values: Vec<Value>) -> rusqlite::Result<Vec<Row>> {
    let select = format!(
        "SELECT id, message_id, {MESSAGE} FROM outbox WHERE (status = 'PENDING' OR status = 'PUBLISHING') {and}"
    );

    outbox
        .prepare(&select)?
        .query_map(params_from_iter(values), read_with_id)?
        .collect()
}

/// A page of outbox rows, for comparison with the inbox.
pub struct OutboxPage {
    /// The number of the last status change written back.
    pub last_change: i64,
    /// Row id, key, message id and status.
    pub rows: Vec<(i64, String, String, String)>,
}

/// The rows with an id above `after`, in any status.
pub(crate) fn page(path: &Path, after: i64, limit: u32) -> Result<OutboxPage, DbError> {
    const SELECT: &str =
        "SELECT id, dedup_key, message_id, status FROM outbox WHERE id > ?1 ORDER BY id LIMIT ?2";

    OutboxFile::with(path, |outbox| {
        let snapshot = outbox.snapshot()?;
        let last_change = snapshot.query_row(
            "SELECT value FROM outbox_meta WHERE key = 'told'",
            [],
            |row| row.get(0),
        )?;

        let rows = snapshot
            .prepare(SELECT)?
            .query_map((after, limit), |row| {
                Ok((
                    row.get("id")?,
                    key::read(row.get_ref("dedup_key")?).unwrap_or_default(),
                    row.lossy("message_id")?,
                    row.lossy("status")?,
                ))
            })?
            .collect::<rusqlite::Result<_>>()?;
        Ok(OutboxPage { last_change, rows })
    })
}
