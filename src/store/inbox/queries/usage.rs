//! Vendor usage in a period. It is computed from columns that survive wiping, so sending keeps no
//! extra counters.

use std::ops::Range;
use std::time::Duration;

use rusqlite::Connection;

use super::period;
use crate::model::content::Native;
use crate::model::lifecycle::Status;
use crate::model::reports::Delivery;
use crate::store::db::{Lossy, NamedRow, from_row};
use crate::store::inbox::record::rendered::RENDERED;
use crate::store::inbox::{Meta, forgotten_before_ms, meta};

/// The statuses that a report counts.
const COUNTED: [Status; 5] = [
    Status::Sent,
    Status::Failed,
    Status::Error,
    Status::Skipped,
    Status::Expired,
];

/// A message whose status is one of [`COUNTED`].
pub(crate) struct Used {
    pub at_ms: i64,
    pub dedup_key: String,
    pub kind: String,
    pub destination: String,
    pub message_type: String,
    pub status: Status,
    pub delivery: Option<Delivery>,
}

/// Visits the messages that count in `period`. Reads only rows that finished after its start.
pub(crate) fn visit(
    inbox: &Connection,
    period: Range<i64>,
    key_pattern: Option<&str>,
    mut visitor: impl FnMut(Used),
) -> rusqlite::Result<()> {
    let counted_ms = period::counted_ms();
    let ended = period::ended(inbox, &COUNTED, &period)?;
    let mut statement = inbox.prepare(&format!(
        "SELECT at_ms, dedup_key, kind, destination, status, delivery, message_type, iif(message_type IS NULL, payload, '') AS payload FROM (
           SELECT {counted_ms} AS at_ms, dedup_key, kind, destination, status, delivery, payload, {RENDERED}
             {ended} AND (?1 IS NULL OR dedup_key GLOB ?1))"
    ))?;

    let mut rows = statement.query([key_pattern])?;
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

    from_row!(row => Used { at_ms, dedup_key, kind, destination, message_type: message_type, status, delivery })
}

/// Messages by result. `delivered` and `undelivered` are parts of `sent`.
#[derive(Clone, Copy, Debug, Default, serde::Serialize)]
pub(crate) struct Results {
    pub(crate) sent: u32,
    pub(crate) delivered: u32,
    pub(crate) undelivered: u32,
    pub(crate) failed: u32,
    pub(crate) unknown: u32,
    pub(crate) skipped: u32,
    pub(crate) expired: u32,
}

impl Results {
    pub(crate) fn add(&mut self, other: Self) {
        self.sent += other.sent;
        self.delivered += other.delivered;
        self.undelivered += other.undelivered;
        self.failed += other.failed;
        self.unknown += other.unknown;
        self.skipped += other.skipped;
        self.expired += other.expired;
    }

    pub(crate) fn total(self) -> u32 {
        self.sent + self.failed + self.unknown + self.skipped + self.expired
    }
}

/// The totals of [`visit`] for each kind. It is faster, because a message that began and finished
/// within the period needs no search for its last request.
pub(crate) fn by_kind(
    inbox: &Connection,
    period: Range<i64>,
) -> rusqlite::Result<Vec<(String, Results)>> {
    let counted_ms = period::counted_ms();
    let ended = period::ended(inbox, &COUNTED, &period)?;
    let mut statement = inbox.prepare(&format!(
        "SELECT kind, sum(status = 'SENT') AS sent, sum(status = 'SENT' AND delivery IS 'DELIVERED') AS delivered,
                sum(status = 'SENT' AND delivery IS 'UNDELIVERED') AS undelivered, sum(status = 'FAILED') AS failed,
                sum(status = 'ERROR') AS unknown, sum(status = 'SKIPPED') AS skipped, sum(status = 'EXPIRED') AS expired
           {ended} AND (min(created_at_ms, taken_at_ms) >= ?1 AND updated_at_ms < ?2 OR {counted_ms} BETWEEN ?1 AND ?2 - 1)
          GROUP BY kind"
    ))?;

    let read = |row: &rusqlite::Row<'_>| {
        let results: rusqlite::Result<Results> = from_row!(row => Results { sent, delivered, undelivered, failed, unknown, skipped, expired });
        Ok((row.lossy("kind")?, results?))
    };
    statement
        .query_map([period.start, period.end], read)?
        .collect()
}

/// The time up to which retention has deleted messages, if it has deleted any.
pub(crate) fn deleted_until_ms(
    inbox: &Connection,
    wiped_after: Duration,
) -> rusqlite::Result<Option<i64>> {
    if let Some(ms) = meta(inbox, Meta::DeletedUntil)? {
        return Ok(ms.parse().ok());
    }

    // Release 0.1.0 did not store this time, so estimate it if retention has left a cursor.
    if Meta::ForgottenUpTo.all(inbox)?.is_empty() {
        return Ok(None);
    }
    forgotten_before_ms(inbox, wiped_after).map(Some)
}

/// The messages that finished on one day.
pub(crate) struct DayTotals {
    pub(crate) sent: u32,
    /// A part of `sent`.
    pub(crate) undelivered: u32,
    /// FAILED, ERROR or EXPIRED.
    pub(crate) unsuccessful: u32,
}

/// The totals of the local date `day`, which lasts for `period`. Reads the daily counters, and the
/// index of undelivered messages.
pub(crate) fn totals_on(
    inbox: &Connection,
    day: &str,
    period: Range<i64>,
) -> rusqlite::Result<DayTotals> {
    inbox
        .prepare_cached(
            "SELECT coalesce(sum(count) FILTER (WHERE status = 'SENT'), 0) AS sent,
                    coalesce(sum(count) FILTER (WHERE status IN ('FAILED', 'ERROR', 'EXPIRED')), 0) AS unsuccessful,
                    (SELECT count(*) FROM inbox INDEXED BY inbox_undelivered
                      WHERE delivery = 'UNDELIVERED' AND status = 'SENT' AND updated_at_ms >= ?2 AND updated_at_ms < ?3) AS undelivered
               FROM tally WHERE day = ?1",
        )?
        .query_row((day, period.start, period.end), |row| from_row!(row => DayTotals { sent, undelivered, unsuccessful }))
}
