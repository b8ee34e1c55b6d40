//! What the agent has not taken over yet, for people who ask. Only reads, and gives up soon where the file is locked.

use std::path::Path;

use rusqlite::params_from_iter;
use rusqlite::types::Value;

use super::claim::PRIORITY_VERSION;
use super::{MESSAGE, OutboxFile, key, read};
use crate::model::recipient::Region;
use crate::store::db::{DbError, Lossy, Use};
use crate::store::inbox::Filter;
use crate::store::outbox::{Place, Row};

/// The agent may have a row on its disk that is still to be marked PUBLISHED. Such rows are at the front of the queue.
const CLAIMED_MAX: u32 = 512;

/// How many messages wait in an outbox, and since when the oldest, UTC milliseconds. `is_taken` knows the keys that the
/// agent has on its disk.
pub fn count(
    path: &Path,
    is_taken: impl Fn(&str) -> rusqlite::Result<bool>,
) -> Result<(u32, Option<i64>), DbError> {
    look(path, |outbox| {
        let outbox = outbox.snapshot()?;
        let mut count: u32 = outbox.query_row(
            "SELECT count(*) FROM outbox WHERE status = 'PENDING' OR status = 'PUBLISHING'",
            [],
            |row| row.get(0),
        )?;
        let mut oldest_ms = None;
        let mut front = outbox.prepare(&format!(
            "SELECT dedup_key, created_at_ms, status = 'PUBLISHING' AS is_claimed FROM outbox WHERE id IN ({}) ORDER BY id",
            front_of_queue(outbox.version()?)
        ))?;
        let mut rows = front.query([CLAIMED_MAX])?;
        while let Some(row) = rows.next()? {
            if row.get("is_claimed")? && is_taken(&key::read(row.get_ref("dedup_key")?).unwrap_or_default())?
            {
                count -= 1;
            } else if oldest_ms.is_none() {
                oldest_ms = row.lossy("created_at_ms")?;
            }
        }
        Ok((count, oldest_ms))
    })
}

/// Selects the ids of the oldest and of the most urgent rows. The plus sign keeps SQLite from walking the finished rows by id.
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

/// The matching rows with an id below `before`, newest first. Numbers without a country code belong to `region`.
pub(crate) fn list_before(
    region: Region,
    path: &Path,
    filter: &Filter,
    before: i64,
    most: u32,
) -> Result<Vec<Row>, DbError> {
    look(path, |outbox| matching(outbox, region, filter, before, most))
}

fn matching(
    outbox: &OutboxFile,
    region: Region,
    filter: &Filter,
    before: i64,
    most: u32,
) -> rusqlite::Result<Vec<Row>> {
    let mut values: Vec<Value> = vec![most.into(), before.into()];
    let mut conditions = filter.conditions(&mut values);
    if let Some(since_ms) = filter.since_ms {
        values.push(since_ms.into());
        conditions.push_str(&format!(" AND created_at_ms >= ?{}", values.len()));
    }
    filter.prepare(outbox.connection(), region)?;
    // The plus sign keeps the bound from changing the choice of index.
    find(outbox, &format!("AND +id < ?2 {conditions} ORDER BY id DESC LIMIT ?1"), values)
}

/// The one with this message id or key.
pub fn named(path: &Path, name: &str) -> Result<Option<Row>, DbError> {
    let sql = "AND (message_id = ?1 OR dedup_key = ?1) ORDER BY message_id = ?1 DESC LIMIT 1";
    Ok(look(path, |outbox| find(outbox, sql, vec![name.to_owned().into()]))?.pop())
}

fn find(outbox: &OutboxFile, and: &str, values: Vec<Value>) -> rusqlite::Result<Vec<Row>> {
    outbox
        .prepare(&format!(
            "SELECT id, message_id, {MESSAGE} FROM outbox WHERE (status = 'PENDING' OR status = 'PUBLISHING') {and}"
        ))?
        .query_map(params_from_iter(values), |row| read(row, Place::Outbox(row.get("id")?)))?
        .collect()
}

fn look<T>(path: &Path, work: impl FnOnce(&OutboxFile) -> rusqlite::Result<T>) -> Result<T, DbError> {
    // Whoever opens a file whose program has died in a transaction must be able to take that back.
    let outbox = OutboxFile::open(path, Use::Application)?;
    work(&outbox).map_err(|error| DbError::new(path, error))
}

/// Rows of an outbox, for comparing, and the number of the last change of status that was written there.
pub struct OutboxPage {
    /// See [`crate::store::outbox::Look`].
    pub last_change: i64,
    /// Row, key, message id and status.
    pub rows: Vec<(i64, String, String, String)>,
}

/// The next rows after that one, finished or not.
pub fn page(path: &Path, after: i64, most: u32) -> Result<OutboxPage, DbError> {
    look(path, |outbox| {
        let snapshot = outbox.snapshot()?;
        let last_change =
            snapshot.query_row("SELECT value FROM outbox_meta WHERE key = 'told'", [], |row| row.get(0))?;
        let rows = snapshot
            .prepare(
                "SELECT id, dedup_key, message_id, status FROM outbox WHERE id > ?1 ORDER BY id LIMIT ?2",
            )?
            .query_map((after, most), |row| {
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
