//! Rows that are ignored in part: invalid requests, and repeats or reschedules with other values.
//! The mirror notes each in the commit that copies it, and the relay passes the notes on to the
//! inbox.
//!
//! An invalid request also holds the message that it may have meant. An exact copy of an earlier row is
//! reported only after a cancellation. Whether a repeat holds anything is for the inbox to decide.

use rusqlite::types::Value;
use rusqlite::{Connection, OptionalExtension, Result, params};

use super::row::{Purpose, inbox_key, integer, text};
use super::{LogRow, Mirror, TABLE, spellings};
use crate::model::fingerprint::canonical;
use crate::model::reason::{Holds, ReasonCode};
use crate::model::unused::UnusedInput;
use crate::store::db::{DbError, Lossy};
use crate::store::inbox::rules::latest::SAME_TIME_MS;
use crate::store::outbox::sqlite::unused::{self, Note, Notes};

/// The notes that the inbox does not have yet.
pub(crate) struct Ignored {
    pub(crate) unused: Notes,
    /// The keys of the messages to hold.
    pub(crate) disputed: Vec<String>,
}

/// The hold of a message for which a later row may be a request.
pub(crate) fn disputed_reason() -> String {
    ReasonCode::RowChanged.with(format_args!(
        "a later row in {TABLE} may be meant to cancel or reschedule it, but has an invalid action or another spelling of its key"
    ))
}

impl Mirror {
    pub(crate) fn ignored(&self) -> Result<Option<Ignored>, DbError> {
        let read = || {
            let mirror = self.connection();
            // Every round calls this, so the usual case costs one statement.
            let any = "SELECT 1 FROM outbox_meta WHERE key > 'disputed:' AND key < 'disputed;' OR key > 'unused:' AND key < 'unused;'";
            if !mirror.prepare_cached(any)?.exists([])? {
                return Ok(None);
            }

            let disputed = mirror
                .prepare_cached(
                    "SELECT value FROM outbox_meta WHERE key > 'disputed:' AND key < 'disputed;'",
                )?
                .query_map([], |row| row.lossy(0))?
                .collect::<Result<_>>()?;
            Ok(Some(Ignored {
                unused: Notes::read(mirror)?,
                disputed,
            }))
        };
        read().map_err(|error| self.failed(error))
    }

    /// Deletes the notes. Call it once the inbox has them.
    pub(crate) fn forget(&self, ignored: Ignored) -> Result<(), DbError> {
        let delete = || {
            let tx = self.begin()?;
            for key in ignored.disputed {
                tx.prepare_cached("DELETE FROM outbox_meta WHERE key = 'disputed:' || ?1")?
                    .execute([key])?;
            }
            ignored.unused.delete(&tx)?;
            tx.commit()
        };
        delete().map_err(|error| self.failed(error))
    }
}

/// Holds the message with this key, whether or not it is ingested yet.
pub(super) fn dispute(mirror: &Connection, key: &Value) -> Result<()> {
    let waiting: Option<Option<String>> = mirror
        .prepare_cached(
            "SELECT reason FROM outbox WHERE dedup_key = ?1 AND status IN ('PENDING', 'PUBLISHING')",
        )?
        .query_row([key], |found| found.lossy(0))
        .optional()?;
    if let Some(reason) = waiting {
        let holds = Holds::parse(reason.as_deref())
            .with(&Holds::parse(Some(&disputed_reason())))
            .to_string();
        mirror.execute(
            "UPDATE outbox SET reason = ?2 WHERE dedup_key = ?1",
            params![key, holds],
        )?;
    }

    mirror
        .execute(
            "INSERT OR IGNORE INTO outbox_meta (key, value) VALUES ('disputed:' || ?1, ?1)",
            [inbox_key(key)],
        )
        .map(drop)
}

/// Disputes the messages whose keys differ from this unknown one only in their spelling, because a
/// request may have meant those.
pub(super) fn dispute_other_spellings(mirror: &Connection, key: &Value) -> Result<()> {
    for other in spellings::of(mirror, &text(key))? {
        dispute(mirror, &other)?;
    }
    Ok(())
}

/// Whether a row with the content of its key's first one is certainly a retry. The trigger
/// `outbox_same_key` makes the same test for an outbox.
pub(super) fn is_retry(mirror: &Connection, row: &LogRow, now_ms: i64) -> Result<bool> {
    let sql = format!(
        "SELECT 1 FROM outbox_conflict WHERE dedup_key = ?1
         UNION ALL SELECT 1 FROM outbox_meta WHERE key = 'repeated:' || ?1
         UNION ALL SELECT 1 FROM ({FIRST}) WHERE abs(time_ms * 1.0 - ifnull(nullif(?2, 0), ?3)) > {SAME_TIME_MS}
                      AND time_ms > created_at_ms AND status IN ('PENDING', 'PUBLISHING', 'PUBLISHED')"
    );
    let created_ms = row.plausible_created_ms().unwrap_or(now_ms);
    let values = params![row.dedup_key, row.not_before_ms, created_ms];
    Ok(!mirror.prepare_cached(&sql)?.exists(values)?)
}

/// Notes a value that has no effect, in a request or in a row that repeats the key and content of
/// an earlier one.
pub(super) fn note_difference(mirror: &Connection, source: &str, row: &LogRow) -> Result<()> {
    let is_repeat = row.purpose() == Purpose::Message;
    let is_revival = is_repeat && is_cancelled(mirror, &row.dedup_key)?;
    let (column, cause) = if is_revival {
        (
            Some("dedup_key".to_owned()),
            "was cancelled, so this row sends nothing unless it is inserted with a new key",
        )
    } else if is_repeat {
        (
            differing_option(mirror, row)?,
            "differs in a repeat of the key, which neither changes nor revives its message",
        )
    } else {
        (
            ignored_by_reschedule(mirror, row)?,
            "differs in a reschedule, which changes only the time",
        )
    };
    let Some(column) = column else { return Ok(()) };
    if !is_revival && is_exact_repeat(mirror, row)? {
        return Ok(());
    }

    let input = UnusedInput::new(
        &format!("source {source}"),
        Some(&row.named_key()),
        &column,
        cause,
    );
    let repeated_kind = is_repeat.then(|| text(&row.kind).into());
    unused::add(
        mirror,
        &Note {
            input,
            repeated_kind,
        },
    )
}

/// Notes a copy of a correction that the table has cancelled since. A new text is held instead.
pub(super) fn note_cancelled_correction(
    mirror: &Connection,
    source: &str,
    row: &LogRow,
) -> Result<()> {
    if is_cancelled(mirror, &row.dedup_key)? && is_exact_repeat(mirror, row)? {
        note_difference(mirror, source, row)?;
    }
    Ok(())
}

/// Whether a row of the table has cancelled this key's message, or is about to. A cancellation that
/// came before the message has no `message_id`.
fn is_cancelled(mirror: &Connection, key: &Value) -> Result<bool> {
    mirror
        .prepare_cached(
            "SELECT 1 FROM outbox WHERE dedup_key = ?1 AND (status = 'CANCELLED' AND reason GLOB 'WITHDRAWN:*'
                 OR EXISTS (SELECT 1 FROM outbox_request WHERE dedup_key = ?1 AND result IS NULL AND action = 'cancel' AND message_id IS NOT NULL)
                    AND status IN ('PENDING', 'PUBLISHING', 'PUBLISHED'))",
        )?
        .exists([key])
}

/// The first message with the key `?1`. Its `time_ms` is the send time after the unanswered requests.
const FIRST: &str = "
    SELECT *, ifnull((SELECT not_before_ms FROM outbox_request
                       WHERE dedup_key = ?1 AND result IS NULL AND action = 'reschedule' ORDER BY id DESC), not_before_ms) AS time_ms
      FROM outbox WHERE dedup_key = ?1";

/// The first option in which a repeat differs from its message. Two send times count as equal if
/// both had passed when their rows were created, because both mean "at once".
fn differing_option(mirror: &Connection, row: &LogRow) -> Result<Option<String>> {
    mirror
        .prepare_cached(&format!(
            "SELECT CASE WHEN time_ms IS NOT ?2 AND (time_ms > created_at_ms OR ?2 > ifnull(?3, 0)) THEN 'not_before_ms'
                         WHEN nullif(expires_at_ms, 0) IS NOT ?4 THEN 'expires_at_ms'
                         WHEN class IS NOT ?5 THEN 'class'
                         WHEN destination IS NOT ?6 THEN 'destination'
                         WHEN ordering_key IS NOT ?7 AND recipient <> '' THEN 'ordering_key'
                         WHEN priority IS NOT ?8 THEN 'priority' END
               FROM ({FIRST})"
        ))?
        .query_row(
            params![row.dedup_key, row.not_before_ms, row.created_at_ms, row.expires_at_ms, row.class, row.destination, row.ordering_key, row.priority],
            |found| found.get(0),
        )
        .optional()
        .map(Option::flatten)
}

/// The first column that a reschedule tries to change in vain. Empty values and the message's own
/// do not count, because an ORM may write them.
fn ignored_by_reschedule(mirror: &Connection, row: &LogRow) -> Result<Option<String>> {
    if row.action != Value::Text("reschedule".into()) {
        return Ok(None);
    }

    let differing = |message: &rusqlite::Row<'_>| {
        for (column, value) in [("recipient", &row.recipient), ("payload", &row.payload)] {
            let given = text(value);
            if !["", "null", "{}"].contains(&&*given)
                && canonical(&given) != canonical(&message.lossy::<String>(column)?)
            {
                return Ok(Some(column.to_owned()));
            }
        }

        let deadline_ms = integer(&row.expires_at_ms);
        if deadline_ms.is_some() && deadline_ms != message.get("expires_at_ms").ok() {
            return Ok(Some("expires_at_ms".to_owned()));
        }
        Ok(None)
    };

    mirror
        .prepare_cached(
            "SELECT recipient, payload, expires_at_ms FROM outbox WHERE dedup_key = ?1 AND recipient <> ''",
        )?
        .query_row([&row.dedup_key], differing)
        .optional()
        .map(Option::flatten)
}

fn is_exact_repeat(mirror: &Connection, row: &LogRow) -> Result<bool> {
    let identity = row.identity();
    mirror
        .prepare_cached("SELECT 1 FROM log_row WHERE dedup_key = ?1 AND digest = ?2")?
        .exists(params![identity.key, identity.digest])
}
