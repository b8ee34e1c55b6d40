//! Finds a message by its id or key, and says how far the inbox has come.

use rusqlite::{Connection, OptionalExtension};

use crate::model::fingerprint;
use crate::model::message::MessageId;
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::Turn;

/// Every source name in `inbox`, with one index seek each.
pub(in crate::store::inbox) const SOURCES: &str = "WITH RECURSIVE known (name) AS (
    SELECT min(source) FROM inbox
    UNION ALL SELECT (SELECT min(source) FROM inbox WHERE source > name) FROM known WHERE name IS NOT NULL)
  SELECT name FROM known WHERE name IS NOT NULL";

/// The `inbox.id` of the message whose message id is `name`, or else of each message whose key is
/// `name` (one per source).
pub(crate) fn named(
    inbox: &Connection,
    name: &str,
    source: Option<&str>,
) -> rusqlite::Result<Vec<i64>> {
    let by_id = inbox
        .prepare_cached("SELECT id FROM inbox WHERE message_id = ?1")?
        .query_row([name], |row| row.lossy(0))
        .optional()?;
    if let Some(id) = by_id {
        return Ok(vec![id]);
    }

    inbox
        .prepare_cached(&format!(
            "SELECT id FROM inbox WHERE dedup_key = ?1 AND source IN ({SOURCES}) AND source = coalesce(?2, source)"
        ))?
        .query_map((name, source), |row| row.lossy(0))?
        .collect()
}

/// Whether the inbox has this key.
pub(crate) fn has_key(inbox: &Connection, source: &str, dedup_key: &str) -> rusqlite::Result<bool> {
    inbox
        .prepare_cached("SELECT EXISTS (SELECT 1 FROM inbox WHERE source = ?1 AND dedup_key = ?2)")?
        .query_row([source, dedup_key], |row| row.lossy(0))
}

/// The message that has a key.
pub(crate) struct Known {
    pub id: i64,
    pub message_id: MessageId,
    pub fingerprint: String,
}

/// The message that has this key. A wiped message has a stored fingerprint, and any other one is
/// fingerprinted now.
pub(crate) fn known_key(
    inbox: &Connection,
    source: &str,
    dedup_key: &str,
) -> rusqlite::Result<Option<Known>> {
    let sql = "SELECT id, message_id, kind, recipient, payload, fingerprint FROM inbox WHERE source = ?1 AND dedup_key = ?2";
    let read = |row: &rusqlite::Row<'_>| {
        let fingerprint = match row.lossy("fingerprint")? {
            Some(fingerprint) => fingerprint,
            None => fingerprint_of(row)?,
        };

        from_row!(row => Known { id, message_id, fingerprint: fingerprint })
    };

    inbox
        .prepare_cached(sql)?
        .query_row([source, dedup_key], read)
        .optional()
}

/// The fingerprint of a row's `kind`, `recipient` and `payload`.
pub(in crate::store::inbox) fn fingerprint_of(row: &rusqlite::Row<'_>) -> rusqlite::Result<String> {
    let text = |column| row.lossy::<String>(column);
    let (kind, recipient, payload) = (text("kind")?, text("recipient")?, text("payload")?);
    Ok(fingerprint::of_parts(&kind, &recipient, &payload))
}

pub(crate) fn is_retained(inbox: &Connection, message_id: &str) -> rusqlite::Result<bool> {
    inbox
        .prepare_cached("SELECT 1 FROM inbox WHERE message_id = ?1")?
        .exists([message_id])
}

/// The highest row id in the inbox, or 0.
pub(crate) fn last_row(inbox: &rusqlite::Connection) -> rusqlite::Result<i64> {
    inbox.query_row("SELECT coalesce(max(id), 0) FROM inbox", [], |row| {
        row.get(0)
    })
}

impl Turn<'_> {
    pub(crate) fn last_row(&self) -> rusqlite::Result<i64> {
        last_row(self)
    }
}

/// The number of the last change.
pub(crate) fn last_change(inbox: &Connection) -> rusqlite::Result<i64> {
    inbox
        .prepare_cached("SELECT change FROM turn")?
        .query_row([], |row| row.lossy(0))
}
