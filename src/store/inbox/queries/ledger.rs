//! Consistency checks across all messages.

use rusqlite::{Connection, OptionalExtension};

use crate::model::lifecycle::Status;
use crate::store::db::Lossy;
use crate::store::inbox::record::behind::Behind::EarlierMessage;

/// How many messages are in each state.
pub(crate) fn by_state(inbox: &Connection) -> rusqlite::Result<Vec<(Status, u32)>> {
    inbox
        .prepare("SELECT status, count(*) AS count FROM inbox GROUP BY status")?
        .query_map([], |row| Ok((row.lossy("status")?, row.lossy("count")?)))?
        .collect()
}

/// Messages that the vendor has accepted more than once.
pub(crate) fn sent_twice(inbox: &Connection) -> rusqlite::Result<Vec<String>> {
    ids(
        inbox,
        "SELECT message_id FROM inbox WHERE id IN (
           SELECT message FROM attempt WHERE outcome = 'ACCEPTED' GROUP BY message HAVING count(*) > 1)",
    )
}

/// One message id for each `ordering_key` whose unfinished messages are all blocked.
pub(crate) fn stuck(inbox: &Connection) -> rusqlite::Result<Vec<String>> {
    ids(
        inbox,
        &format!("SELECT message_id FROM inbox
          WHERE ordering_key IS NOT NULL AND (status = 'PENDING' OR status = 'SENDING' OR status = 'HELD' OR status = 'PARKED')
          GROUP BY source, ordering_key HAVING min(behind & {EarlierMessage}) <> 0"),
    )
}

fn ids(inbox: &Connection, sql: &str) -> rusqlite::Result<Vec<String>> {
    inbox
        .prepare(sql)?
        .query_map([], |row| row.lossy(0))?
        .collect()
}

/// The state that a message's outbox row should show.
pub(crate) struct Entry {
    /// The id in the inbox.
    pub message_id: String,
    /// The status in the inbox.
    pub status: Status,
    /// The last change number. `None` if there is nothing to write back.
    pub change: Option<i64>,
}

/// The message for an outbox row. Prefers a match by id to one by key, because a key conflict is a
/// separate message.
pub(crate) fn entry(
    inbox: &Connection,
    source: &str,
    dedup_key: &str,
    message_id: &str,
) -> rusqlite::Result<Option<Entry>> {
    inbox
        .prepare_cached(
            "SELECT message_id, status, change FROM inbox WHERE message_id = ?3 OR (source = ?1 AND dedup_key = ?2)
              ORDER BY message_id = ?3 DESC LIMIT 1",
        )?
        .query_row([source, dedup_key, message_id], |row| {
            Ok(Entry { message_id: row.lossy("message_id")?, status: row.lossy("status")?, change: row.lossy("change")? })
        })
        .optional()
}
