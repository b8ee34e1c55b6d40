//! Selects the rows that the relay ingests next: by priority, then in insertion order. Before a row
//! with an `ordering_key`, it selects the earlier rows of that key, because the inbox sends them in
//! the order in which it receives them.

use std::collections::BTreeSet;

use rusqlite::OptionalExtension;

use super::row::read_copied;
use super::{MESSAGE, OutboxFile, read};
use crate::store::outbox::{Place, Row};

/// The first format version with the indexes `outbox_queue` and `outbox_line`. Earlier outboxes are
/// ingested in insertion order.
pub(super) const PRIORITY_VERSION: u32 = 6;

const BY_ID: &str =
    "SELECT id FROM outbox WHERE status = 'PENDING' OR status = 'PUBLISHING' ORDER BY id LIMIT ?1";
/// Queries for priorities below, at and above 5. Together they cover every row: NULL counts as 5,
/// and text sorts after all numbers.
const BY_PRIORITY: [&str; 3] = [
    "SELECT id, ordering_key IS NOT NULL AS is_ordered FROM outbox
      WHERE (status = 'PENDING' OR status = 'PUBLISHING') AND priority < 5 ORDER BY priority, id",
    "SELECT id, ordering_key IS NOT NULL AS is_ordered FROM outbox WHERE (status = 'PENDING' OR status = 'PUBLISHING') AND priority = 5
      UNION ALL
     SELECT id, ordering_key IS NOT NULL FROM outbox WHERE (status = 'PENDING' OR status = 'PUBLISHING') AND priority IS NULL ORDER BY id",
    "SELECT id, ordering_key IS NOT NULL AS is_ordered FROM outbox
      WHERE (status = 'PENDING' OR status = 'PUBLISHING') AND priority > 5 ORDER BY priority, id",
];
const EARLIER_IN_LINE: &str = "
    SELECT id FROM outbox WHERE ordering_key = (SELECT ordering_key FROM outbox WHERE id = ?1) AND id < ?1
       AND (status = 'PENDING' OR status = 'PUBLISHING') ORDER BY id";

/// Claims up to `limit` rows, including earlier claims that are not PUBLISHED yet.
pub(super) fn claim(tx: &OutboxFile, version: u32, limit: u32) -> rusqlite::Result<Vec<Row>> {
    let ids = if version >= PRIORITY_VERSION {
        by_priority(tx, limit as usize)?
    } else {
        tx.prepare_cached(BY_ID)?
            .query_map([limit], |row| row.get(0))?
            .collect::<rusqlite::Result<_>>()?
    };
    let mut mark = tx.prepare_cached("UPDATE outbox SET status = 'PUBLISHING' WHERE id = ?1")?;
    let mut select = tx.prepare_cached(&format!(
        "SELECT message_id, {MESSAGE}, reason FROM outbox WHERE id = ?1"
    ))?;
    let read_original = if tx.is_mirror() { read_copied } else { read };
    let mut rows = Vec::with_capacity(ids.len());
    for &id in &ids {
        mark.execute([id])?;
        rows.extend(
            select
                .query_row([id], |row| read_original(row, Place::Outbox(id)))
                .optional()?,
        );
    }
    // Rows of `outbox_conflict` are claimed only when no other row is left, so a key's original is
    // always ingested before its conflicts.
    let left = limit - ids.len() as u32;
    let mut conflicts = tx.prepare_cached(&format!(
        "SELECT id, NULL AS message_id, {MESSAGE} FROM outbox_conflict ORDER BY id LIMIT ?1"
    ))?;
    for conflict in conflicts.query_map([left], |row| read(row, Place::Conflict(row.get("id")?)))? {
        rows.push(conflict?);
    }
    Ok(rows)
}

fn by_priority(tx: &OutboxFile, limit: usize) -> rusqlite::Result<BTreeSet<i64>> {
    let mut ids = BTreeSet::new();
    for sql in BY_PRIORITY {
        let mut statement = tx.prepare_cached(sql)?;
        let mut rows = statement.query([])?;
        while ids.len() < limit
            && let Some(row) = rows.next()?
        {
            let id = row.get("id")?;
            if row.get("is_ordered")? {
                add_earlier_rows(tx, id, &mut ids, limit)?;
            }
            if ids.len() < limit {
                ids.insert(id);
            }
        }
    }
    Ok(ids)
}

fn add_earlier_rows(
    tx: &OutboxFile,
    id: i64,
    ids: &mut BTreeSet<i64>,
    limit: usize,
) -> rusqlite::Result<()> {
    let mut statement = tx.prepare_cached(EARLIER_IN_LINE)?;
    let mut rows = statement.query([id])?;
    while ids.len() < limit
        && let Some(row) = rows.next()?
    {
        ids.insert(row.get(0)?);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outbox() -> OutboxFile {
        let file = OutboxFile::new(
            rusqlite::Connection::open_in_memory().expect("opens"),
            Default::default(),
        );
        file.execute_batch(crate::store::db::schema("outbox"))
            .expect("created");
        file
    }

    #[test]
    fn urgent_rows_come_first_but_never_before_earlier_rows_of_their_ordering_key() {
        let file = outbox();
        file.execute_batch(
            "INSERT INTO outbox (dedup_key, priority, ordering_key, kind, recipient, payload) SELECT *, 'K', '1', '{}' FROM (VALUES
               ('a', 9, NULL), ('b', 5, NULL), ('c', NULL, NULL), ('d', 5, NULL), ('e', 9, 'x'), ('f', 5, 'x'), ('g', 0, NULL),
               ('h', 1, 'x'), ('i', 5, NULL));
             UPDATE outbox SET priority = 'damaged' WHERE dedup_key = 'i'",
        )
        .expect("inserted");
        for expected in ["eg", "fh", "bc", "ad", "i", ""] {
            let rows = claim(&file, PRIORITY_VERSION, 2).expect("claimed");
            assert_eq!(
                rows.into_iter()
                    .map(|row| row.message.dedup_key)
                    .collect::<String>(),
                expected
            );
            file.execute_batch(
                "UPDATE outbox SET status = 'PUBLISHED' WHERE status = 'PUBLISHING'",
            )
            .expect("marked");
        }
    }

    #[test]
    fn no_query_scans_or_sorts_the_backlog() {
        let file = outbox();
        for sql in BY_PRIORITY.into_iter().chain([EARLIER_IN_LINE]) {
            let mut explain = file
                .prepare(&format!("EXPLAIN QUERY PLAN {sql}"))
                .expect("valid");
            let plan: String = explain
                .raw_query()
                .mapped(|row| row.get::<_, String>("detail"))
                .flatten()
                .collect();
            assert!(
                plan.contains("INDEX outbox_")
                    && !plan.contains("SCAN")
                    && !plan.contains("B-TREE"),
                "{plan}"
            );
        }
    }
}
