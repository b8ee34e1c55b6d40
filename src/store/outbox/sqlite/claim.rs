//! Claims the rows that the relay ingests next, by making them PUBLISHING.
//!
//! Rows are selected by priority, then in insertion order, so that an urgent message does not wait
//! behind a backlog. The selected rows are returned in insertion order.
//!
//! # Invariants
//!
//! - **A row is claimed again until it is PUBLISHED.** Every query here selects PUBLISHING as well
//!   as PENDING rows, so a crash after the claim loses nothing. The inbox ignores the repeat.
//! - **No row overtakes an earlier row with the same `ordering_key`,** whatever their priorities,
//!   because the inbox sends them in the order in which it receives them.
//! - **A key's original is ingested before its conflicts.** Rows of `outbox_conflict` are claimed
//!   in their order, each as soon as its original is, so that new rows do not delay them.

use std::collections::BTreeSet;

use super::row::read_copied;
use super::{MESSAGE, OutboxFile, read, read_with_id};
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
/// The waiting rows that precede the row `?1` and have its `ordering_key`.
const EARLIER_IN_LINE: &str = "
    SELECT id FROM outbox WHERE ordering_key = (SELECT ordering_key FROM outbox WHERE id = ?1) AND id < ?1
       AND (status = 'PENDING' OR status = 'PUBLISHING') ORDER BY id";
const MARK_PUBLISHING: &str = "UPDATE outbox SET status = 'PUBLISHING' WHERE id BETWEEN ?1 AND ?2";

/// Claims up to `limit` rows, including earlier claims that are not PUBLISHED yet.
pub(super) fn claim(tx: &OutboxFile, version: u32, limit: u32) -> rusqlite::Result<Vec<Row>> {
    let ids = if version >= PRIORITY_VERSION {
        by_priority(tx, limit as usize)?
    } else {
        in_insertion_order(tx, limit)?
    };

    let mut rows = mark_and_read(tx, &ids)?;

    add_conflicts(tx, &mut rows, &ids, limit)?;
    Ok(rows)
}

/// Makes the rows PUBLISHING, and reads their messages.
fn mark_and_read(tx: &OutboxFile, ids: &BTreeSet<i64>) -> rusqlite::Result<Vec<Row>> {
    let mut mark = tx.prepare_cached(MARK_PUBLISHING)?;
    let mut select = tx.prepare_cached(&format!(
        "SELECT id, message_id, {MESSAGE}, reason FROM outbox WHERE id BETWEEN ?1 AND ?2 ORDER BY id"
    ))?;
    let read_row = if tx.is_mirror() {
        read_copied
    } else {
        read_with_id
    };

    // A backlog mostly has consecutive ids, which share one statement and its journal.
    let ids = Vec::from_iter(ids.iter().copied());
    let mut rows = Vec::with_capacity(ids.len());
    for run in ids.chunk_by(|id, next| id + 1 == *next) {
        let range = [run[0], run[run.len() - 1]];
        mark.execute(range)?;

        for row in select.query_map(range, read_row)? {
            rows.push(row?);
        }
    }
    Ok(rows)
}

/// Appends up to `limit` rows of `outbox_conflict`, until one has an original that waits and is not
/// `claimed`. They have no status to mark: each is returned again until the write-back deletes it.
fn add_conflicts(
    tx: &OutboxFile,
    rows: &mut Vec<Row>,
    claimed: &BTreeSet<i64>,
    limit: u32,
) -> rusqlite::Result<()> {
    let mut select = tx.prepare_cached(&format!(
        "SELECT id, NULL AS message_id, {MESSAGE},
                (SELECT id FROM outbox WHERE dedup_key = conflict_row.dedup_key AND +status IN ('PENDING', 'PUBLISHING')) AS original
           FROM outbox_conflict AS conflict_row ORDER BY id LIMIT ?1"
    ))?;

    let mut conflicts = select.query([limit])?;
    while let Some(row) = conflicts.next()? {
        let original: Option<i64> = row.get("original")?;
        if original.is_some_and(|id| !claimed.contains(&id)) {
            break;
        }
        rows.push(read(row, Place::Conflict(row.get("id")?))?);
    }
    Ok(())
}

/// The ids of the `limit` oldest waiting rows.
fn in_insertion_order(tx: &OutboxFile, limit: u32) -> rusqlite::Result<BTreeSet<i64>> {
    tx.prepare_cached(BY_ID)?
        .query_map([limit], |row| row.get(0))?
        .collect()
}

/// The ids of up to `limit` waiting rows: the most urgent ones, and those that must precede them.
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
            // If the earlier rows have filled the batch, this row waits for the next one.
            if ids.len() < limit {
                ids.insert(id);
            }
        }
    }

    Ok(ids)
}

/// Adds the rows that must be ingested before the row `id`, oldest first, until `ids` is full.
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
