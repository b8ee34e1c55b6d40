//! When a person may send a message before an earlier one with its ordering key.

use rusqlite::{Connection, Result};

use crate::model::lifecycle::Status;
use crate::store::inbox::Record;

/// Whether the message is due, and waits only behind messages that are not. It never passes one that is
/// due or on hold, so a release keeps the order of a feed.
pub(crate) fn may_go_ahead(inbox: &Connection, record: &Record, now_ms: i64) -> Result<bool> {
    if record.status != Status::Pending || !record.behind || record.due_ms > now_ms {
        return Ok(false);
    }

    inbox
        .prepare_cached(
            "SELECT 1 FROM (SELECT min(status = 'PENDING' AND due_ms > ?3) AS are_scheduled FROM inbox WHERE source = ?1 AND ordering_key = ?2 AND id < ?4
                               AND (status = 'PENDING' OR status = 'SENDING' OR status = 'HELD' OR status = 'PARKED'))
              WHERE are_scheduled",
        )?
        .exists((&record.source, &record.message.ordering_key, now_ms, record.id))
}
