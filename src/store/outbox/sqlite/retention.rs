//! Deletes old rows in small steps, so that applications never wait long for the write lock.
//!
//! No index covers a row's age. A *pass* therefore walks through the table by id. Each step
//! examines a page of 10,000 rows, and deletes at most 500 of them.

use super::{OutboxFile, SqliteOutbox, notes};
use crate::store::db::{DbError, Lossy};

const PAGE: &str = "SELECT id, message_id, status, updated_at_ms FROM outbox WHERE id > ?1 ORDER BY id LIMIT 10000";

impl SqliteOutbox {
    /// Runs the next step of a pass. Returns whether another step must follow.
    pub(super) fn delete_page(
        &mut self,
        before_ms: i64,
        is_retained: &dyn Fn(&str) -> bool,
    ) -> Result<bool, DbError> {
        let after = self.retention_cursor;
        let is_new_pass = after == 0;
        if is_new_pass && self.with(notes::delete_old_notes)? {
            return Ok(true);
        }

        let next = self.with(|file| delete_after(file, after, before_ms, is_retained))?;
        self.retention_cursor = next.unwrap_or(0);
        Ok(next.is_some())
    }
}

/// Deletes old rows in the page that follows the id `after`. Returns the id after which the pass
/// continues, or `None` at the end of the table.
fn delete_after(
    file: &OutboxFile,
    after: i64,
    before_ms: i64,
    is_retained: &dyn Fn(&str) -> bool,
) -> rusqlite::Result<Option<i64>> {
    let select_end = format!("SELECT CASE count(*) WHEN 10000 THEN max(id) END FROM ({PAGE})");
    let end_of_full_page: Option<i64> = file.query_row(&select_end, [after], |row| row.get(0))?;

    let is_old =
        "updated_at_ms < ?2 AND status IN ('SENT', 'FAILED', 'SKIPPED', 'EXPIRED', 'CANCELLED')";
    let select_old =
        format!("SELECT id, message_id FROM ({PAGE}) WHERE {is_old} ORDER BY id LIMIT 500");
    let old: Vec<(i64, String)> = file
        .prepare(&select_old)?
        .query_map([after, before_ms], |row| {
            Ok((row.get("id")?, row.lossy("message_id")?))
        })?
        .collect::<rusqlite::Result<_>>()?;

    let ids: Vec<i64> = old
        .iter()
        .filter(|(_, message_id)| !is_retained(message_id))
        .map(|(id, _)| *id)
        .collect();
    if !ids.is_empty() {
        // The reads held no lock, so the statement checks the age again.
        let delete = format!(
            "DELETE FROM outbox WHERE id IN (SELECT value FROM json_each(?1)) AND {is_old}"
        );
        let ids = serde_json::Value::from(ids).to_string();
        file.execute(&delete, (ids, before_ms))?;
    }

    if old.len() == 500 {
        // The page may have more old rows.
        return Ok(old.last().map(|(id, _)| *id));
    }
    Ok(end_of_full_page)
}
