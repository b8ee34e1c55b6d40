//! Rows that are ignored in part: invalid requests, and repeats or reschedules with other values.
//! The mirror notes each in the commit that copies it, and the relay passes the notes on to the
//! inbox.
//!
//! An exact copy of any earlier row is not reported as unused input, nor is a duplicate under a
//! route with `keep_first`.

use rusqlite::types::Value;
use rusqlite::{Connection, OptionalExtension, Result, params};

use super::row::{Purpose, inbox_key, integer, text};
use super::{LogRow, Mirror, TABLE};
use crate::model::fingerprint::canonical;
use crate::model::reason::{Holds, ReasonCode};
use crate::model::unused::UnusedInput;
use crate::store::db::{DbError, Lossy};
use crate::store::outbox::sqlite::unused::{self, Note, Notes};

/// The notes that the inbox does not have yet.
pub(crate) struct Ignored {
    pub(crate) unused: Notes,
    /// The keys that an invalid request has named.
    pub(crate) disputed_keys: Vec<String>,
}

impl Ignored {
    pub(crate) fn hold_reason() -> String {
        ReasonCode::RowChanged.with(format_args!(
            "a later row in {TABLE} has an invalid action for it"
        ))
    }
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

            let disputed_keys = mirror
                .prepare_cached(
                    "SELECT value FROM outbox_meta WHERE key > 'disputed:' AND key < 'disputed;'",
                )?
                .query_map([], |row| row.lossy(0))?
                .collect::<Result<_>>()?;
            Ok(Some(Ignored {
                unused: Notes::read(mirror)?,
                disputed_keys,
            }))
        };
        read().map_err(|error| self.failed(error))
    }

    /// Deletes the notes. Call it once the inbox has them.
    pub(crate) fn forget(&self, ignored: Ignored) -> Result<(), DbError> {
        let delete = || {
            let tx = self.begin()?;
            for key in ignored.disputed_keys {
                tx.prepare_cached("DELETE FROM outbox_meta WHERE key = 'disputed:' || ?1")?
                    .execute([key])?;
            }
            ignored.unused.delete(&tx)?;
            tx.commit()
        };
        delete().map_err(|error| self.failed(error))
    }
}

/// Holds the message with this key, whether or not it is ingested yet, because an invalid request
/// may be a cancellation.
pub(super) fn dispute(mirror: &Connection, key: &Value) -> Result<()> {
    let waiting: Option<Option<String>> = mirror
        .prepare_cached(
            "SELECT reason FROM outbox WHERE dedup_key = ?1 AND status IN ('PENDING', 'PUBLISHING')",
        )?
        .query_row([key], |found| found.lossy(0))
        .optional()?;
    if let Some(reason) = waiting {
        let holds = Holds::parse(reason.as_deref())
            .with(&Holds::parse(Some(&Ignored::hold_reason())))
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

/// Disputes any message whose key differs from this unknown one only in its type or padding,
/// because a request may have meant that message.
pub(super) fn dispute_other_spelling(mirror: &Connection, key: &Value) -> Result<()> {
    let key = text(key);
    let spellings = [
        Value::Text(key.trim().into()),
        Value::Blob(key.as_bytes().into()),
    ];

    for other in spellings {
        let exists = mirror
            .prepare_cached("SELECT 1 FROM outbox WHERE dedup_key = ?1")?
            .exists([&other])?;
        if exists {
            dispute(mirror, &other)?;
        }
    }
    Ok(())
}

/// Notes a value that has no effect, in a request or in a row that repeats the key and content of
/// an earlier one.
pub(super) fn note_difference(mirror: &Connection, source: &str, row: &LogRow) -> Result<()> {
    let is_repeat = row.purpose() == Purpose::Message;
    let (column, cause) = if is_repeat {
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
    if is_exact_repeat(mirror, row)? {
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

/// The first option in which a repeat differs from its message. Two send times count as equal if
/// both had passed when their rows were created, because both mean "at once".
fn differing_option(mirror: &Connection, row: &LogRow) -> Result<Option<String>> {
    mirror
        .prepare_cached(
            "SELECT CASE WHEN time_ms IS NOT ?2 AND (time_ms > created_at_ms OR ?2 > ifnull(?3, 0)) THEN 'not_before_ms'
                         WHEN nullif(expires_at_ms, 0) IS NOT ?4 THEN 'expires_at_ms'
                         WHEN class IS NOT ?5 THEN 'class'
                         WHEN destination IS NOT ?6 THEN 'destination'
                         WHEN ordering_key IS NOT ?7 AND recipient <> '' THEN 'ordering_key'
                         WHEN priority IS NOT ?8 THEN 'priority' END
               FROM (SELECT *, ifnull((SELECT not_before_ms FROM outbox_request
                                        WHERE dedup_key = ?1 AND result IS NULL AND action = 'reschedule' ORDER BY id DESC), not_before_ms) AS time_ms
                       FROM outbox WHERE dedup_key = ?1)",
        )?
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
