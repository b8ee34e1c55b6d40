//! The few columns by which a search counts the matches that it does not show.

use rusqlite::{Connection, Result};

use crate::model::lifecycle::Status;
use crate::store::db::{Lossy, from_row};

#[derive(Clone, Debug)]
pub(crate) struct Brief {
    /// The value of `inbox.id`.
    pub(crate) id: i64,
    pub(crate) message_id: String,
    pub(crate) status: Status,
    /// The same for all spellings of a recipient.
    pub(crate) phone: String,
}

/// The messages with these ids. Omits deleted ones.
pub(crate) fn of_ids(inbox: &Connection, ids: &[i64]) -> Result<Vec<Brief>> {
    inbox
        .prepare_cached(
            "SELECT id, message_id, status, coalesce(phone, recipient) AS phone FROM inbox
              WHERE id IN (SELECT value FROM json_each(?1))",
        )?
        .query_map(
            [serde_json::json!(ids).to_string()],
            |row| from_row!(row => Brief { id, message_id, status: row.get("status")?, phone }),
        )?
        .collect()
}
