//! Accepted messages whose delivery report is overdue. A scan gives them the reason NO_RESULT a day
//! after they were sent, so a message that is reported in time costs no extra write.

use rusqlite::{Connection, params};

use crate::model::reason::ReasonCode;
use crate::store::db::Lossy;
use crate::store::inbox::meta_keys::{meta_json, set_meta_json};
use crate::store::inbox::rules::views;
use crate::store::inbox::{Meta, Turn};

const OVERDUE_MS: i64 = 86_400_000;
/// How far back the scan reaches. Older messages would no longer count as a problem.
const SHOWN_MS: i64 = 7 * 86_400_000;
const ROWS: u32 = 2_000;

/// A destination's messages with an overdue report.
pub(crate) struct Overdue {
    pub(crate) count: u32,
    /// When the oldest was sent.
    pub(crate) sent_ms: i64,
    pub(crate) message_id: String,
}

pub(crate) fn overdue(
    inbox: &Connection,
    destination: &str,
    now_ms: i64,
    limit: u32,
) -> rusqlite::Result<Option<Overdue>> {
    let sql = format!(
        "SELECT count(*), min(updated_at_ms), message_id FROM (
           SELECT inbox.updated_at_ms, message_id FROM ({}) CROSS JOIN inbox USING (id)
            WHERE problem = 'NO_RESULT' AND destination = ?1 LIMIT ?2)",
        views::troubled_messages(now_ms)
    );
    inbox
        .prepare_cached(&sql)?
        .query_row(params![destination, limit], |row| {
            let count = row.get(0)?;
            if count == 0 {
                return Ok(None);
            }
            Ok(Some(Overdue {
                count,
                sent_ms: row.lossy(1)?,
                message_id: row.lossy(2)?,
            }))
        })
}

impl Turn<'_> {
    /// Examines the next messages that were sent a day ago. `has_reports` says whether a
    /// destination should have reported them.
    pub(crate) fn mark_overdue_results(
        &self,
        has_reports: impl Fn(&str) -> bool,
    ) -> rusqlite::Result<()> {
        let earliest_ms = self.now_ms - SHOWN_MS;
        let latest_ms = self.now_ms - OVERDUE_MS;
        let stored: Option<(i64, i64)> = meta_json(self, Meta::ResultsExamined)?;
        // A cursor in the future was written under a wrong clock.
        let (time_ms, id) = stored
            .filter(|(time_ms, _)| (earliest_ms..=latest_ms).contains(time_ms))
            .unwrap_or((earliest_ms, 0));

        let rows: Vec<(i64, i64, Option<String>)> = self
            .prepare_cached(
                "SELECT updated_at_ms, id, iif(delivery IS NULL, destination, NULL) FROM ended_message
                  WHERE status = 'SENT' AND updated_at_ms BETWEEN ?1 AND ?3 AND (updated_at_ms > ?1 OR id > ?2) ORDER BY updated_at_ms, id LIMIT ?4",
            )?
            .query_map(params![time_ms, id, latest_ms, ROWS], |row| Ok((row.get(0)?, row.get(1)?, row.lossy(2)?)))?
            .collect::<rusqlite::Result<_>>()?;
        let Some((time_ms, last_id, _)) = rows.last() else {
            return Ok(());
        };

        let reason = ReasonCode::NoResult
            .with("the vendor accepted it, but sent no delivery report within a day");
        for (_, id, destination) in &rows {
            if !destination.as_deref().is_some_and(&has_reports) {
                continue;
            }
            // A message that an operator has settled has no report to wait for, and a fallback has longer.
            self.prepare_cached(
                "UPDATE inbox SET reason = ?2, change = ?3 WHERE id = ?1 AND ifnull(reason, '') NOT GLOB 'SETTLE:*'
                    AND NOT EXISTS (SELECT 1 FROM report WHERE message_id = inbox.message_id AND +fallback_open)",
            )?
            .execute(params![id, reason, self.next_change()])?;
        }

        set_meta_json(self, Meta::ResultsExamined, &(time_ms, last_id))
    }
}
