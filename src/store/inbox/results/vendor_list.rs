//! Settles messages from a send history that an operator has downloaded from the vendor.

use rusqlite::{Connection, OptionalExtension, params};

use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::{ReasonCode, legacy};
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::queries::usage::requested_ms;
use crate::store::inbox::{By, Fact, Move, Turn, formats};

/// A message that may have been sent, and that could still be sent again.
#[derive(Clone)]
pub(crate) struct Unsettled {
    pub id: i64,
    pub message_id: MessageId,
    pub dedup_key: String,
    pub vendor_ref: Option<String>,
    pub recipient: String,
    pub payload: String,
    pub destination: String,
    /// Its request began between these times.
    pub earliest_ms: i64,
    pub latest_ms: i64,
    /// The time of its request or, if none is recorded, the time at which it is due.
    pub send_at_ms: i64,
}

/// A message that has reached the vendor, so that its history can have a row for it.
pub(crate) struct Sent {
    pub id: i64,
    pub message_id: MessageId,
    pub vendor_ref: Option<String>,
    pub send_at_ms: i64,
}

/// SQL: when the current `inbox` row was first due.
const DUE_MS: &str = "max(created_at_ms, ifnull(not_before_ms, 0))";

/// Messages in ERROR or in doubt, and those requeued from either state but not yet sent.
pub(crate) fn unsettled(inbox: &Connection) -> rusqlite::Result<Vec<Unsettled>> {
    let requested = requested_ms(inbox)?;
    let doubt = crate::store::inbox::doubt::cause_sql(inbox)?;

    formats::prepare(inbox, &format!(
            "SELECT id, message_id, dedup_key, vendor_ref, recipient, payload, destination, coalesce({requested}, created_at_ms) AS earliest_ms,
                    coalesce({requested}, updated_at_ms) AS latest_ms, coalesce({requested}, {DUE_MS}) AS send_at_ms
               FROM inbox WHERE id IN (
                 SELECT id FROM inbox WHERE status = 'ERROR'
                 UNION SELECT id FROM inbox WHERE status IN ('HELD', 'PARKED', 'CANCELLED') AND {doubt} IS NOT NULL
                 UNION SELECT id FROM inbox WHERE status IN ('PENDING', 'HELD', 'PARKED') AND message_id IN (SELECT subject FROM fact WHERE kind = ?1))
              ORDER BY id"
        ))?
        .query_map([Fact::Overruled.as_str()], |row| from_row!(row => Unsettled { id, message_id, dedup_key, vendor_ref, recipient, payload, destination, earliest_ms, latest_ms, send_at_ms }))?
        .collect()
}

/// The SENT messages to the same number as this message, and optionally the FAILED ones.
pub(crate) fn sent_to_same_number(
    inbox: &Connection,
    id: i64,
    with_failed: bool,
) -> rusqlite::Result<Vec<Sent>> {
    let requested = requested_ms(inbox)?;
    let sql = format!(
        "SELECT id, message_id, vendor_ref, coalesce({requested}, {DUE_MS}) AS send_at_ms FROM inbox
          WHERE phone = (SELECT phone FROM inbox WHERE id = ?1) AND (+status = 'SENT' OR ?2 AND +status = 'FAILED')"
    );
    inbox
        .prepare_cached(&sql)?
        .query_map(
            (id, with_failed),
            |row| from_row!(row => Sent { id, message_id, vendor_ref, send_at_ms }),
        )?
        .collect()
}

/// How many messages have `id` as their `message_id` or `vendor_ref`.
pub(crate) fn owners(inbox: &Connection, id: &str) -> rusqlite::Result<u32> {
    inbox
        .prepare_cached("SELECT count(*) FROM inbox WHERE message_id = ?1 OR vendor_ref = ?1")?
        .query_row([id], |row| row.get(0))
}

impl Turn<'_> {
    /// Records that the vendor's send history lists a message, so that it is never sent again.
    /// Changes its status to `to` if the message is still unsettled. Returns the resulting status.
    pub(crate) fn settle_listed(
        &self,
        message: &Unsettled,
        to: Status,
        by: &By,
    ) -> rusqlite::Result<Option<Status>> {
        let id = message.id;
        let listed = ReasonCode::Settle.with("it is in the vendor's list");
        self.prepare_cached(
            "INSERT INTO report (at_ms, destination, item, message_id, text)
             SELECT ?2, destination, 'list/' || message_id, message_id, ?3 FROM inbox WHERE id = ?1 ON CONFLICT DO NOTHING",
        )?
        .execute(params![id, self.now_ms, listed])?;

        let status = || {
            self.query_row("SELECT status FROM inbox WHERE id = ?1", [id], |row| {
                row.lossy::<Status>(0)
            })
            .optional()
        };
        let is_in_doubt = self.has_incomplete_history(id)?;
        let is_open = |from: &Status| match from {
            Status::Cancelled => is_in_doubt,
            from => from.is_waiting() || *from == Status::Error,
        };
        let Some(from) = status()?.filter(|from| *from != to && is_open(from)) else {
            return status();
        };

        let reason = match to {
            Status::Sent => ReasonCode::Settle.with(legacy::SETTLED_SENT),
            Status::Failed => ReasonCode::Settle.with(legacy::SETTLED_FAILED),
            _ => listed,
        };
        let change = Move {
            id,
            message_id: message.message_id.clone(),
            from,
            to,
            reason: Some(reason),
            at_once: false,
            destination: None,
        };
        self.change(&change, by)?;
        status()
    }
}
