//! Deletes old rows in small steps.

use super::{SqliteOutbox, notes};
use crate::store::db::{DbError, Lossy};

impl SqliteOutbox {
    pub(super) fn delete_page(
        &mut self,
        before_ms: i64,
        is_retained: &dyn Fn(&str) -> bool,
    ) -> Result<bool, DbError> {
        const PAGE: &str = "SELECT id, message_id, status, updated_at_ms FROM outbox WHERE id > ?1 ORDER BY id LIMIT 10000";
        let after = self.retention_cursor;
        if after == 0 && self.with(notes::delete_old_revisions)? {
            return Ok(true);
        }
        let next = self.with(|connection| {
            let last: Option<i64> = connection.query_row(
                &format!("SELECT CASE count(*) WHEN 10000 THEN max(id) END FROM ({PAGE})"),
                [after],
                |row| row.get(0),
            )?;
            let is_old =
                "updated_at_ms < ?2 AND status IN ('SENT', 'FAILED', 'SKIPPED', 'EXPIRED', 'CANCELLED')";
            let old: Vec<(i64, String)> = connection
                .prepare(&format!(
                    "SELECT id, message_id FROM ({PAGE}) WHERE {is_old} ORDER BY id LIMIT 500"
                ))?
                .query_map([after, before_ms], |row| Ok((row.get("id")?, row.lossy("message_id")?)))?
                .collect::<rusqlite::Result<_>>()?;
            let ids: Vec<i64> =
                old.iter().filter(|(_, message_id)| !is_retained(message_id)).map(|(id, _)| *id).collect();
            if !ids.is_empty() {
                let delete =
                    format!("DELETE FROM outbox WHERE id IN (SELECT value FROM json_each(?1)) AND {is_old}");
                connection.execute(&delete, (serde_json::Value::from(ids).to_string(), before_ms))?;
            }
            Ok(if old.len() == 500 { old.last().map(|(id, _)| *id) } else { last })
        })?;
        self.retention_cursor = next.unwrap_or(0);
        Ok(next.is_some())
    }
}
