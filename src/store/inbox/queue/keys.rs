//! The deduplication keys of a source.

use rusqlite::{Connection, params};

/// Precedes the hex digits of a key that is not UTF-8 text.
pub(crate) const BINARY_KEY_PREFIX: &str = "not-utf8:";

/// The next page of a source's rows in the order of their keys, after the key of `row`.
pub(crate) fn by_key_after(
    inbox: &Connection,
    source: &str,
    row: Option<i64>,
    limit: u32,
) -> rusqlite::Result<Vec<i64>> {
    inbox
        .prepare_cached(
            "SELECT id FROM inbox WHERE source = ?1 AND dedup_key > coalesce((SELECT dedup_key FROM inbox WHERE id = ?2), '')
              ORDER BY dedup_key LIMIT ?3",
        )?
        .query_map(params![source, row, limit], |row| row.get(0))?
        .collect()
}
