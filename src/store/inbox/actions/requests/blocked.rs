//! Blocks due messages until the relay has read their source's `outbox_request`. The [`Requests`]
//! bit hides a message from claims without changing its place in the queue. Clearing the bit is
//! always safe, because each claim checks again.

use rusqlite::Connection;

use crate::store::db::{Lossy, from_row};
use crate::store::inbox::Turn;
use crate::store::inbox::record::behind::Behind::Requests;

pub(crate) fn is_blocked(inbox: &Connection, id: i64) -> rusqlite::Result<bool> {
    inbox
        .prepare_cached(&format!(
            "SELECT 1 FROM inbox WHERE id = ?1 AND behind = {Requests}"
        ))?
        .exists([id])
}

pub(crate) struct BlockedMessage {
    pub(crate) id: i64,
    pub(crate) dedup_key: String,
    pub(crate) due_ms: i64,
}

/// The blocked messages of a source that were scheduled for a later time.
pub(crate) fn blocked_scheduled(
    inbox: &Connection,
    source: &str,
) -> rusqlite::Result<Vec<BlockedMessage>> {
    inbox
        .prepare_cached(&format!(
            "SELECT id, dedup_key, due_ms FROM inbox INDEXED BY inbox_due
              WHERE status = 'PENDING' AND destination IN (SELECT name FROM destination) AND behind = {Requests} AND source = ?1
                AND not_before_ms > created_at_ms"
        ))?
        .query_map([source], |row| from_row!(row => BlockedMessage { id, dedup_key, due_ms }))?
        .collect()
}

impl Turn<'_> {
    pub(crate) fn due_ms(&self, id: i64) -> rusqlite::Result<i64> {
        self.prepare_cached("SELECT due_ms FROM inbox WHERE id = ?1")?
            .query_row([id], |row| row.lossy(0))
    }

    /// Blocks a message. Returns false instead if its source was removed, because no relay would
    /// read the requests.
    pub(crate) fn block_for_requests(&self, id: i64) -> rusqlite::Result<bool> {
        let sql = format!(
            "UPDATE inbox SET behind = {Requests} WHERE id = ?1 AND source IN (SELECT name FROM source)"
        );
        Ok(self.prepare_cached(&sql)?.execute([id])? == 1)
    }

    /// Unblocks the messages of one source, or of all.
    pub(crate) fn unblock(&self, source: Option<&str>) -> rusqlite::Result<()> {
        self.prepare_cached(
            &format!("UPDATE inbox INDEXED BY inbox_due SET behind = 0
              WHERE status = 'PENDING' AND destination IN (SELECT name FROM destination) AND behind = {Requests} AND source = coalesce(?1, source)"),
        )?
        .execute([source])
        .map(drop)
    }
}
