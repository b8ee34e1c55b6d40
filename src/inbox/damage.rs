//! Rows with a value that the agent never writes. Such a row is PARKED and named, and the other messages flow.

use rusqlite::Row;
use rusqlite::types::ValueRef;

use super::Turn;
use crate::db::Lossy;
use crate::lifecycle::Status;
use crate::message::{Class, DestinationName};

/// The first selected column that has an impossible value.
pub(super) fn damaged_column(row: &Row<'_>) -> rusqlite::Result<Option<String>> {
    let statement = row.as_ref();
    for index in 0..statement.column_count() {
        let column = statement.column_name(index)?;
        let is_valid = match (column, row.get_ref(index)?) {
            ("priority", value) => matches!(value, ValueRef::Integer(0..=9)),
            ("attempts", value) => matches!(value, ValueRef::Integer(0..=1_000_000_000)),
            ("class", value) => value.as_str().ok().and_then(Class::parse).is_some(),
            (_, value) if column.ends_with("_ms") => matches!(value, ValueRef::Integer(_) | ValueRef::Null),
            (_, ValueRef::Text(bytes) | ValueRef::Blob(bytes)) => std::str::from_utf8(bytes).is_ok(),
            _ => true,
        };
        if !is_valid {
            return Ok(Some(column.to_owned()));
        }
    }
    Ok(None)
}

impl Turn<'_> {
    pub(super) fn park_damaged(&self, id: i64, column: &str) -> rusqlite::Result<()> {
        let message_id: String =
            self.query_row("SELECT message_id FROM inbox WHERE id = ?1", [id], |row| row.lossy(0))?;
        let damage = format!("row {id} of inbox.db has an impossible value in the column {column}");
        log::error!("message {} is set aside: {damage}", message_id.escape_debug());
        self.move_on(id, Status::Pending, Status::Parked, Some(&format!("DAMAGED: {damage}"))).map(drop)
    }

    /// Parks rows that no claim would ever select, because they lie outside the part of the index that claims read.
    pub(crate) fn park_unreachable(&self, destination: &DestinationName) -> rusqlite::Result<()> {
        for (column, condition) in [
            ("behind", "behind < 0"),
            ("behind", "behind > 3"),
            ("urgency", "behind = 0 AND urgency < 0"),
            ("urgency", "behind = 0 AND urgency > 19"),
        ] {
            let ids: Vec<i64> = self
                .prepare_cached(&format!(
                    "SELECT id FROM inbox INDEXED BY inbox_due WHERE status = 'PENDING' AND destination = ?1 AND {condition} LIMIT 256"
                ))?
                .query_map([destination], |row| row.get(0))?
                .collect::<rusqlite::Result<_>>()?;
            ids.into_iter().try_for_each(|id| self.park_damaged(id, column))?;
        }
        Ok(())
    }
}
