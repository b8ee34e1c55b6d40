//! The time at which a message counts, and how to find the messages of a period. The report and the
//! filter both use this file, so a figure and its list cannot disagree.
//!
//! # Invariants
//!
//! - **A finished message never counts after its `updated_at_ms`.** The index `inbox_ended` can
//!   therefore skip all older messages. Wiping does not change that column.

use std::ops::Range;

use rusqlite::{Connection, OptionalExtension, Result};

use crate::model::lifecycle::Status;
use crate::store::db::Lossy;
use crate::store::inbox::last_adoption_ms;
use crate::store::inbox::record::{MEANT_MS, REQUESTED_MS};

const SAMPLE_STEP: i64 = 200;
/// The condition of the index `inbox_ended`.
const HAS_ENDED: &str =
    "status <> 'PENDING' AND status <> 'SENDING' AND status <> 'HELD' AND status <> 'PARKED'";

/// SQL for the time at which the current `inbox` row counts: that of its last request or, if there
/// was none, when it was due.
pub(super) fn counted_ms() -> String {
    format!(
        "iif({HAS_ENDED}, min(coalesce({REQUESTED_MS}, {MEANT_MS}), updated_at_ms), {MEANT_MS})"
    )
}

/// The FROM and WHERE clauses for the finished messages with these statuses that may count in
/// `period`. They need only the index.
pub(super) fn ended(
    inbox: &Connection,
    statuses: &[Status],
    period: &Range<i64>,
) -> Result<String> {
    let names = Vec::from_iter(statuses.iter().map(|status| format!("'{status}'"))).join(", ");
    let start_ms = period.start;
    let before_id = sent_id_bound(inbox, period.end)?;
    Ok(format!(
        "FROM inbox INDEXED BY inbox_ended WHERE {HAS_ENDED} AND status IN ({names}) AND updated_at_ms >= {start_ms}
            AND (id < {before_id} OR +status <> 'SENT')"
    ))
}

/// A query for the ids of all messages with these statuses that may count in `period`.
pub(super) fn candidates(
    inbox: &Connection,
    statuses: &[Status],
    period: &Range<i64>,
) -> Result<String> {
    let mut finished = Vec::new();
    let mut queries = Vec::new();
    for &status in statuses {
        let index = match status {
            Status::Pending | Status::Sending => "inbox_due",
            Status::Held | Status::Parked => "inbox_not_sent",
            _ => {
                finished.push(status);
                continue;
            }
        };
        queries.push(format!(
            "SELECT id FROM inbox INDEXED BY {index} WHERE status = '{status}'"
        ));
    }

    if !finished.is_empty() {
        queries.push(format!("SELECT id {}", ended(inbox, &finished, period)?));
    }
    Ok(queries.join(" UNION ALL "))
}

/// An id higher than that of every SENT message that counts before `end_ms`. Other messages have no
/// such bound: without a request, they count when they were due, which may be days before ingest.
///
/// Samples rows backwards from the newest, because one wrong timestamp could mislead a binary
/// search.
pub(super) fn sent_id_bound(inbox: &Connection, end_ms: i64) -> Result<i64> {
    // `adopt` gives new ids to messages that were sent earlier.
    if last_adoption_ms(inbox)? >= Some(end_ms) {
        return Ok(i64::MAX);
    }

    let mut sample = inbox.prepare_cached("SELECT id, min(created_at_ms, taken_at_ms) AS at_ms FROM inbox WHERE id <= ?1 ORDER BY id DESC LIMIT 1")?;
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

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU64, Ordering};

    use rusqlite::functions::FunctionFlags;

    use super::*;
    use crate::model::recipient::Region;
    use crate::store::db;
    use crate::store::inbox::queries::filter::Filter;
    use crate::store::inbox::queries::usage;

    const PERIOD: Range<i64> = 1_000_000..2_000_000;

    fn new_inbox(folder: &std::path::Path) -> Connection {
        let inbox = db::create(&folder.join("inbox.db"), db::schema("inbox")).expect("made");
        crate::store::inbox::set_agent_id(&inbox, "agent").expect("named");
        inbox
    }

    /// How often each view of `PERIOD` reads a message's time, beside `older` messages. They were
    /// wiped recently, so they have the highest change numbers.
    fn rows_read(older: u32) -> Vec<u64> {
        let folder = tempfile::tempdir().expect("a folder");
        let inbox = new_inbox(folder.path());
        let fill = format!(
            "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {older} + 300),
                  m AS (SELECT i, iif(i > {older}, 1000000 + i - {older}, i) AS at FROM n)
             INSERT INTO inbox (id, message_id, source, dedup_key, kind, class, destination, recipient, payload, priority, urgency,
                                not_before_ms, due_ms, created_at_ms, taken_at_ms, status, delivery, change, updated_at_ms)
             SELECT i, i, 'outbox', i, 'K', 'TRANSACTIONAL', 'gateway', '', '', 5, 10, at, at, at, at,
                    iif(i % 3 = 0, 'FAILED', 'SENT'), iif(i % 3 = 1, 'UNDELIVERED', NULL), 9000000 - at, at FROM m"
        );
        inbox.execute_batch(&fill).expect("filled");

        let reads = Arc::new(AtomicU64::new(0));
        let counter = Arc::clone(&reads);
        inbox
            .create_scalar_function("ifnull", 2, FunctionFlags::SQLITE_UTF8, move |call| {
                counter.fetch_add(1, Ordering::Relaxed);
                call.get::<i64>(0)
            })
            .expect("defined");

        let mut counts = Vec::new();
        let mut visited = 0;
        usage::visit(&inbox, PERIOD, None, |_| visited += 1).expect("counted");
        assert_eq!(visited, 300);
        counts.push(reads.swap(0, Ordering::Relaxed));

        for (filter, matches) in [
            ("{}", 300),
            (
                r#"{"states": ["FAILED"], "kind": "K", "destination": "gateway"}"#,
                100,
            ),
            (r#"{"undelivered": true}"#, 100),
        ] {
            let filter: Filter = serde_json::from_str(filter).expect("a filter");
            let selection = Filter {
                from_ms: Some(PERIOD.start),
                until_ms: Some(PERIOD.end),
                ..filter
            };
            let found = selection
                .find_in(Region::KOREA, &inbox, i64::MAX, 1_000)
                .expect("found");
            assert_eq!((found.ids.len(), found.next), (matches, None));
            counts.push(reads.swap(0, Ordering::Relaxed));
        }

        // The candidates themselves come from a range of the index.
        let query = candidates(&inbox, &Status::ALL, &PERIOD).expect("built");
        let mut statement = inbox.prepare(&query).expect("valid");
        let found = statement.query_map([], |_| Ok(())).expect("runs").count();
        assert_eq!(found, 300);
        counts.push(statement.get_status(rusqlite::StatementStatus::VmStep) as u64);
        counts
    }

    #[test]
    fn a_message_that_was_ingested_days_late_counts_on_its_own_day() {
        let folder = tempfile::tempdir().expect("a folder");
        let inbox = new_inbox(folder.path());
        let fill = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 500),
                         m AS (SELECT i, i BETWEEN 451 AND 470 AS is_late FROM n),
                         t AS (SELECT i, is_late, iif(is_late, 1500000, 9000000) AS at FROM m)
             INSERT INTO inbox (id, message_id, source, dedup_key, kind, class, destination, recipient, payload, priority, urgency,
                                not_before_ms, due_ms, created_at_ms, taken_at_ms, status, change, updated_at_ms)
             SELECT i, i, 'outbox', i, 'K', 'TRANSACTIONAL', 'gateway', '', '', 5, 10, at, at, at, 9000000,
                    iif(is_late, 'EXPIRED', 'SENT'), i, 9000000 FROM t";
        inbox.execute_batch(fill).expect("filled");

        let mut counted = 0;
        usage::visit(&inbox, PERIOD, None, |_| counted += 1).expect("counted");
        assert_eq!(counted, 20);

        for from_ms in [Some(PERIOD.start), None] {
            let selection = Filter {
                from_ms,
                until_ms: Some(PERIOD.end),
                ..Filter::default()
            };
            let found = selection.find_in(Region::KOREA, &inbox, i64::MAX, 1_000);
            assert_eq!(found.expect("found").ids.len(), 20);
        }
    }

    #[test]
    fn older_messages_add_no_work_to_the_views_of_a_period() {
        let alone = rows_read(0);
        assert!(alone.iter().all(|count| *count > 0), "{alone:?}");
        assert_eq!(rows_read(30_000), alone);
    }
}
