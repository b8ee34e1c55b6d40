//! Parks and logs rows with a value that the agent never writes, so that they do not block other
//! messages.

use rusqlite::types::ValueRef;

use super::claim::URGENCIES;
use crate::model::lifecycle::Status;
use crate::model::message::{Class, DestinationName};
use crate::model::reason::ReasonCode;
use crate::store::db::{Lossy, NamedRow};
use crate::store::inbox::Turn;
use crate::store::inbox::record::behind::Behind::{Confirmation, EarlierMessage, Requests};
use crate::store::inbox::sources::IS_SHARED;

/// The first selected column that has an impossible value.
pub(super) fn damaged_column(row: &NamedRow<'_>) -> rusqlite::Result<Option<String>> {
    for (column, value) in row.columns() {
        let is_valid = match (column, value?) {
            ("priority", value) => matches!(value, ValueRef::Integer(0..=9)),
            ("attempts", value) => matches!(value, ValueRef::Integer(0..=1_000_000_000)),
            ("message_id", value) => value
                .as_str()
                .is_ok_and(|id| !id.is_empty() && !id.contains(char::is_control)),
            ("class", value) => value.as_str().ok().and_then(Class::parse).is_some(),
            (_, value) if column.ends_with("_ms") => {
                matches!(value, ValueRef::Integer(_) | ValueRef::Null)
            }
            (_, ValueRef::Text(bytes) | ValueRef::Blob(bytes)) => {
                std::str::from_utf8(bytes).is_ok()
            }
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
            self.query_row("SELECT message_id FROM inbox WHERE id = ?1", [id], |row| {
                row.lossy(0)
            })?;

        let damage = format!("row {id} of inbox.db has an invalid value in the column {column}");
        log::error!(
            "message {} is damaged and will not be sent: {damage}",
            message_id.escape_debug()
        );

        let reason = ReasonCode::Damaged.with(damage);
        self.move_on(id, Status::Pending, Status::Parked, Some(&reason))?;
        Ok(())
    }

    /// Parks rows with a damaged `behind` column: they wait for an earlier message but have no
    /// ordering key, or for a shared outbox's confirmation although their source is not shared.
    /// Reads only the head of the queue, where stuck rows end up.
    fn park_wrongly_blocked(&self, destination: &DestinationName) -> rusqlite::Result<()> {
        let ids: Vec<i64> = self
            .prepare_cached(&format!(
                "SELECT inbox.id FROM json_each(json_array({EarlierMessage}, {Confirmation}, {EarlierMessage} | {Confirmation})) AS blocker CROSS JOIN inbox
                  WHERE inbox.id IN (SELECT head.id FROM inbox AS head INDEXED BY inbox_due
                                      WHERE status = 'PENDING' AND destination = ?1 AND behind = blocker.value LIMIT 64)
                    AND (behind & {EarlierMessage} AND ordering_key IS NULL
                         OR behind & {Confirmation} AND source IN (SELECT name FROM source WHERE NOT {IS_SHARED}))",
            ))?
            .query_map([destination], |row| row.get("id"))?
            .collect::<rusqlite::Result<_>>()?;

        for id in ids {
            self.park_damaged(id, "behind")?;
        }
        Ok(())
    }

    /// Parks rows that no claim would ever select, because they lie outside the part of the index
    /// that claims read.
    pub(crate) fn park_unreachable(&self, destination: &DestinationName) -> rusqlite::Result<()> {
        let after_year_9999 =
            format!("behind = 0 AND urgency IN ({URGENCIES}) AND due_ms > 253402300799999");
        for (column, condition) in [
            ("due_ms", after_year_9999.as_str()),
            ("behind", "behind < 0"),
            ("behind", &format!("behind > {Requests}")),
            ("urgency", "behind = 0 AND urgency < 0"),
            ("urgency", "behind = 0 AND urgency > 19"),
        ] {
            let ids: Vec<i64> = self
                .prepare_cached(&format!(
                    "SELECT id FROM inbox INDEXED BY inbox_due WHERE status = 'PENDING' AND destination = ?1 AND {condition} LIMIT 256"
                ))?
                .query_map([destination], |row| row.get(0))?
                .collect::<rusqlite::Result<_>>()?;
            for id in ids {
                self.park_damaged(id, column)?;
            }
        }

        self.park_wrongly_blocked(destination)
    }
}
