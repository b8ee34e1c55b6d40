//! Vendor usage in a period. It is computed from columns that survive wiping, so sending keeps no
//! extra counters.

use std::ops::Range;
use std::time::Duration;

use rusqlite::{Connection, OptionalExtension};

use super::filter::SOURCES;
use crate::model::content::Native;
use crate::model::lifecycle::Status;
use crate::model::reports::Delivery;
use crate::store::db::{Lossy, NamedRow, from_row};
use crate::store::inbox::queue::rendered;
use crate::store::inbox::{Meta, Turn, forgotten_before_ms, meta};

/// Key in `meta`: the finish time of the newest message that retention has deleted.
const DELETED_UNTIL: Meta = Meta::DeletedUntil;
const SAMPLE_STEP: i64 = 200;

/// A message that is SENT, FAILED or ERROR.
pub(crate) struct Used {
    pub at_ms: i64,
    pub kind: String,
    pub destination: String,
    pub message_type: String,
    pub status: Status,
    pub delivery: Option<Delivery>,
}

/// SQL for the start time of the current `inbox` row's last request that may have reached the
/// vendor. NULL if none is recorded.
pub(in crate::store::inbox) fn requested_ms(inbox: &Connection) -> rusqlite::Result<String> {
    let attempt = "SELECT max(started_at_ms) AS ms FROM attempt WHERE message = inbox.id AND outcome <> 'NOT_SENT'";
    let has_lookups = inbox
        .prepare_cached("SELECT 1 FROM sqlite_schema WHERE name = 'lookup'")?
        .exists([])?;
    if !has_lookups {
        return Ok(format!("({attempt})"));
    }
    Ok(format!(
        "(SELECT max(ms) FROM ({attempt} UNION ALL SELECT claimed_at_ms FROM lookup WHERE message = inbox.id))"
    ))
}

/// Visits the messages whose request was made in `period`. Reads only rows that were created before
/// the period's end and changed after its start.
pub(crate) fn visit(
    inbox: &Connection,
    period: Range<i64>,
    key_pattern: Option<&str>,
    mut visitor: impl FnMut(Used),
) -> rusqlite::Result<()> {
    let rendered = rendered::columns(inbox)?;
    let requested = requested_ms(inbox)?;
    let mut statement = inbox.prepare(&format!(
        "SELECT at_ms, kind, destination, status, delivery, message_type, iif(message_type IS NULL, payload, '') AS payload FROM (
           SELECT coalesce({requested}, min(max(created_at_ms, not_before_ms), updated_at_ms)) AS at_ms,
                  kind, destination, status, delivery, payload, {rendered}
             FROM inbox INDEXED BY inbox_change
            WHERE source IN ({SOURCES}) AND change > ?1 AND id < ?2 AND status IN ('SENT', 'FAILED', 'ERROR')
              AND (?3 IS NULL OR dedup_key GLOB ?3))"
    ))?;

    let after_change = change_bound(inbox, period.start)?;
    let before_id = id_bound(inbox, period.end)?;
    let mut rows = statement.query((after_change, before_id, key_pattern))?;
    while let Some(row) = rows.next()? {
        if period.contains(&row.lossy("at_ms")?) {
            visitor(used(&NamedRow::new(row)?)?);
        }
    }
    Ok(())
}

fn used(row: &NamedRow<'_>) -> rusqlite::Result<Used> {
    let stored: Option<String> = row.lossy("message_type")?;
    let payload: String = row.lossy("payload")?;
    // Release 0.1.0 stored no type.
    let message_type = match stored {
        Some(stored) => stored,
        None if payload.is_empty() => "UNKNOWN".into(),
        None => Native::parse(&payload).message_type().as_str().into(),
    };

    from_row!(row => Used { at_ms, kind, destination, message_type: message_type, status, delivery })
}

/// A change number lower than that of every change made at or after `start_ms`, even if the clock
/// was set back later.
fn change_bound(inbox: &Connection, start_ms: i64) -> rusqlite::Result<i64> {
    let sql = "SELECT coalesce(max(change), 0) FROM day
                WHERE change < coalesce((SELECT min(change) FROM day WHERE began_ms >= ?1), change + 1)";
    inbox.query_row(sql, [start_ms], |row| row.lossy(0))
}

/// An id higher than that of every message that existed at `end_ms`. Samples rows backwards from
/// the newest, because one wrong timestamp could mislead a binary search.
fn id_bound(inbox: &Connection, end_ms: i64) -> rusqlite::Result<i64> {
    let mut sample = inbox.prepare("SELECT id, min(created_at_ms, taken_at_ms) AS at_ms FROM inbox WHERE id <= ?1 ORDER BY id DESC LIMIT 1")?;
    let mut bound = i64::MAX;
    loop {
        let row = sample.query_row([bound - SAMPLE_STEP], |row| {
            Ok((row.get("id")?, row.lossy::<i64>("at_ms")?))
        });
        match row.optional()? {
            Some((id, at_ms)) if at_ms >= end_ms => bound = id,
            _ => return Ok(bound),
        }
    }
}

/// The time up to which retention has deleted messages, if it has deleted any.
pub(crate) fn deleted_until_ms(
    inbox: &Connection,
    wiped_after: Duration,
) -> rusqlite::Result<Option<i64>> {
    if let Some(ms) = meta(inbox, DELETED_UNTIL)? {
        return Ok(ms.parse().ok());
    }

    // Release 0.1.0 did not store this time, so estimate it if retention has left a cursor.
    if Meta::ForgottenUpTo.all(inbox)?.is_empty() {
        return Ok(None);
    }
    forgotten_before_ms(inbox, wiped_after).map(Some)
}

pub(crate) fn sent_on(inbox: &Connection, day: &str) -> rusqlite::Result<u32> {
    inbox
        .prepare_cached(
            "SELECT coalesce(sum(count), 0) FROM tally WHERE day = ?1 AND status = 'SENT'",
        )?
        .query_row([day], |row| row.lossy(0))
}

impl Turn<'_> {
    /// Advances [`DELETED_UNTIL`] to a message that retention is about to delete.
    pub(in crate::store::inbox) fn note_deletion(&self, id: i64) -> rusqlite::Result<()> {
        self.prepare_cached(
            "INSERT INTO meta (key, value) SELECT ?1, updated_at_ms FROM inbox WHERE id = ?2 AND fingerprint IS NOT NULL
             ON CONFLICT (key) DO UPDATE SET value = max(CAST(value AS INTEGER), CAST(excluded.value AS INTEGER))",
        )?
        .execute((DELETED_UNTIL, id))
        .map(drop)
    }
}
