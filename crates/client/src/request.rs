//! Cancelling and rescheduling in the application's own transaction.

use std::time::SystemTime;

use rusqlite::types::{FromSqlError, Type};
use rusqlite::{Connection, Error, Transaction, params};

use crate::outbox::{Outbox, milliseconds};

/// The `id` of a row in `outbox_request`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct RequestId(pub i64);

/// The agent's answer to a request. A reason has the form `CODE: detail`.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum RequestResult {
    /// A cancelled message was not sent and will not be. A rescheduled one has its new time.
    Applied,
    /// The message was, or may have been, passed to the vendor.
    TooLate(String),
    /// The message cannot be rescheduled: it ended without being sent, or it would expire first.
    Refused(String),
    /// No message had this key.
    UnknownKey,
}

impl Outbox {
    /// Cancels a message when the transaction commits. A commit before the message's `not_before`
    /// is always in time. The key stays used, so a replacement needs a new one.
    ///
    /// An outbox that release 0.1.0 created needs `onceward migrate` first.
    pub fn cancel(tx: &Transaction<'_>, dedup_key: &str) -> rusqlite::Result<RequestId> {
        insert(tx, dedup_key, "cancel", None)
    }

    /// Like [`Outbox::cancel`], but moves the message to an earlier or later time. Its content and
    /// `expires_at` stay the same.
    pub fn reschedule(
        tx: &Transaction<'_>,
        dedup_key: &str,
        not_before: SystemTime,
    ) -> rusqlite::Result<RequestId> {
        insert(tx, dedup_key, "reschedule", Some(milliseconds(not_before)))
    }

    /// The result of a request, or `None` until the agent has answered. Fails if there is no such
    /// request.
    pub fn request_result(
        connection: &Connection,
        request: RequestId,
    ) -> rusqlite::Result<Option<RequestResult>> {
        crate::table::prepare(
            connection,
            "SELECT result, reason FROM outbox_request WHERE id = ?1",
        )?
        .query_row([request.0], |row| {
            let Some(result) = row.get::<_, Option<String>>("result")? else {
                return Ok(None);
            };

            match result.as_str() {
                "APPLIED" => Ok(Some(RequestResult::Applied)),
                "TOO_LATE" => Ok(Some(RequestResult::TooLate(row.get("reason")?))),
                "REFUSED" => Ok(Some(RequestResult::Refused(row.get("reason")?))),
                "UNKNOWN_KEY" => Ok(Some(RequestResult::UnknownKey)),
                _ => Err(Error::FromSqlConversionFailure(
                    0,
                    Type::Text,
                    FromSqlError::InvalidType.into(),
                )),
            }
        })
    }
}

fn insert(
    tx: &Connection,
    dedup_key: &str,
    action: &str,
    not_before_ms: Option<i64>,
) -> rusqlite::Result<RequestId> {
    crate::table::prepare(
        tx,
        "INSERT INTO outbox_request (dedup_key, action, not_before_ms) VALUES (?1, ?2, ?3)",
    )?
    .insert(params![dedup_key, action, not_before_ms])
    .map(RequestId)
}
