//! Reads a message with its attempts, reports and audit entries.

pub(crate) mod age;
pub(crate) mod behind;
pub(crate) mod doubt;
pub(crate) mod event_group;
pub(crate) mod list_keys;
pub(crate) mod lookup;
pub(crate) mod relation;
pub(crate) mod removal;
pub(crate) mod rendered;

use std::sync::LazyLock;

use rusqlite::{Connection, OptionalExtension, Row};
use serde::{Deserialize, Serialize};

use self::behind::Behind::EarlierMessage;
use self::doubt::{CAUSE, Cause};
use self::relation::{Relation, Role};
use self::rendered::RENDERED;
use crate::model::content::{MessageType, Rendered};
use crate::model::lifecycle::Status;
use crate::model::message::{Message, MessageId};
use crate::model::reason::{self, Holds, Reason, ReasonCode};
use crate::model::reports::Delivery;
use crate::policy::consent;
use crate::store::db::{ColumnNames, Lossy, from_row};
use crate::store::inbox::{MESSAGE, message};

/// A row of `inbox`.
#[derive(Clone, Debug)]
pub struct Record {
    /// `inbox.id`, in order of ingest.
    pub id: i64,
    /// The source's name.
    pub source: String,
    /// The unrendered message.
    pub message: Message,
    pub(crate) rendered: Option<Rendered>,
    /// The recipient as it was read at ingest.
    pub(crate) phone: Option<String>,
    /// The current status.
    pub status: Status,
    /// An earlier message of its `ordering_key` is not finished.
    pub behind: bool,
    /// When the next attempt is due, UTC milliseconds.
    pub due_ms: i64,
    /// The time of ingest, UTC milliseconds.
    pub taken_at_ms: i64,
    /// The last status change, UTC milliseconds.
    pub updated_at_ms: i64,
    /// When the last request to send this message began, UTC milliseconds.
    pub asked_at_ms: Option<i64>,
    /// Attempts so far.
    pub attempts: u32,
    /// The reason for the status.
    pub reason: Option<String>,
    /// The vendor's last code.
    pub vendor_code: Option<String>,
    /// The vendor's own id for the message.
    pub vendor_ref: Option<String>,
    /// DELIVERED or UNDELIVERED, from reports.
    pub delivery: Option<String>,
    /// The recipient and payload were redacted.
    pub wiped: bool,
    /// Why the customer may have the message, although its status does not say so.
    pub(crate) doubt: Option<Cause>,
    /// `None` for an original.
    pub(crate) relation: Option<Relation>,
    /// See [`age::start_ms`].
    pub(crate) age_from_ms: i64,
}

impl Record {
    pub(crate) fn delivery(&self) -> Option<Delivery> {
        self.delivery.as_deref().and_then(Delivery::parse)
    }

    pub(crate) fn is_delivered(&self) -> bool {
        self.delivery() == Some(Delivery::Delivered)
    }

    pub(crate) fn is_undelivered(&self) -> bool {
        self.delivery() == Some(Delivery::Undelivered)
    }

    /// Whether its status shows a request that may have reached a vendor.
    pub(in crate::store::inbox) fn shows_request(&self) -> bool {
        matches!(
            self.status,
            Status::Sending | Status::Sent | Status::Failed | Status::Error
        )
    }

    /// The record of a message that is still only in its outbox.
    pub(crate) fn not_ingested(message: Message, source: &str) -> Self {
        Self {
            id: 0,
            source: source.to_owned(),
            rendered: None,
            phone: None,
            status: Status::Pending,
            behind: false,
            due_ms: message.not_before_ms,
            taken_at_ms: message.created_at_ms,
            updated_at_ms: message.created_at_ms,
            asked_at_ms: None,
            attempts: 0,
            reason: None,
            vendor_code: None,
            vendor_ref: None,
            delivery: None,
            wiped: false,
            doubt: None,
            relation: Relation::of_arrival(&message),
            age_from_ms: message.meant_ms(),
            message,
        }
    }

    /// The message as it is sent, after rendering.
    pub(crate) fn outgoing(&self) -> Message {
        rendered::apply(self.rendered.as_ref(), self.message.clone())
    }

    pub(crate) fn message_type(&self) -> Option<MessageType> {
        self.rendered.as_ref().map(|rendered| rendered.message_type)
    }
}

/// The messages with these ids, in the same order. Omits deleted ones.
pub fn records(inbox: &Connection, ids: &[i64]) -> rusqlite::Result<Vec<Record>> {
    static SELECT: LazyLock<String> = LazyLock::new(|| {
        format!(
        "SELECT {MESSAGE}, phone, id, source, status, behind & {EarlierMessage} AS behind, due_ms, taken_at_ms, updated_at_ms, attempts, reason, vendor_code,
                vendor_ref, delivery, fingerprint IS NOT NULL AS wiped, {RENDERED},
                {CAUSE} AS doubt, role, parent,
                (SELECT max(started_at_ms) FROM attempt WHERE message = inbox.id) AS asked_at_ms FROM inbox WHERE id = ?1"
)
    });
    let mut statement = inbox.prepare_cached(&SELECT)?;

    let mut found = Vec::with_capacity(ids.len());
    for id in ids {
        let row = statement.query_row([id], |row| record(inbox, row));
        found.extend(row.optional()?);
    }
    Ok(found)
}

fn record(inbox: &Connection, row: &Row<'_>) -> rusqlite::Result<Record> {
    static COLUMNS: ColumnNames = ColumnNames::new();
    let row = &COLUMNS.apply_to(row);
    let role = row
        .lossy::<Option<String>>("role")?
        .as_deref()
        .and_then(Role::parse);
    let relation = role
        .zip(row.lossy("parent")?)
        .map(|(role, parent)| Relation { role, parent });

    let message = message(row)?;
    let age_from_ms = age::start_ms(inbox, &message)?;

    from_row!(row => Record {
        relation: relation, age_from_ms: age_from_ms,
        message: message, phone, id, source, status, behind, due_ms, taken_at_ms, updated_at_ms, attempts, reason, vendor_code,
        vendor_ref, delivery, wiped, asked_at_ms, rendered: rendered::read(row)?, doubt: row.lossy::<Option<String>>("doubt")?.as_deref().map(Cause::of)
    })
}

/// A message's *meant time*: the later of its insertion and its send time.
pub(crate) fn meant_ms(inbox: &Connection, message_id: &str) -> rusqlite::Result<Option<i64>> {
    inbox
        .prepare_cached(
            "SELECT max(created_at_ms, not_before_ms) FROM inbox WHERE message_id = ?1",
        )?
        .query_row([message_id], |row| row.lossy(0))
        .optional()
}

/// A request to the vendor.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Attempt {
    /// When it began, UTC milliseconds.
    pub started_at_ms: i64,
    /// ACCEPTED, REJECTED, NOT_SENT or UNKNOWN.
    pub outcome: String,
    /// The response's HTTP status.
    pub http_status: Option<u16>,
    /// The vendor's code.
    pub code: Option<String>,
    /// The reason for the outcome.
    pub reason: Option<String>,
    /// Onceward's reason code for this request, parsed from `reason`. `code` is the vendor's own.
    pub reason_code: Option<ReasonCode>,
    /// Time for DNS, TCP and TLS, microseconds; 0 on a reused connection.
    pub connect_us: i64,
    /// From the first byte of the request to the end of the response, microseconds.
    pub answer_us: i64,
}

/// A delivery report.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "DeliveryReport")]
pub struct KeptReport {
    /// When it arrived, UTC milliseconds.
    pub at_ms: i64,
    /// DELIVERED or UNDELIVERED, if the report states a result.
    pub delivery: Option<String>,
    /// The vendor's code.
    pub code: Option<String>,
    /// The description of the vendor's code.
    pub text: Option<String>,
    /// Onceward's reason code for this report, parsed from its stored text. `code` is the vendor's
    /// own.
    pub reason_code: Option<ReasonCode>,
}

impl KeptReport {
    pub(crate) fn delivery(&self) -> Option<Delivery> {
        self.delivery.as_deref().and_then(Delivery::parse)
    }

    pub(crate) fn is_delivered(&self) -> bool {
        self.delivery() == Some(Delivery::Delivered)
    }
}

/// An entry in the audit log.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct AuditEntry {
    /// When the action was taken, UTC milliseconds.
    pub at_ms: i64,
    /// The actor's name.
    pub who: String,
    /// The action: HOLD, RELEASE, CANCEL, SETTLE, ...
    pub did: String,
    /// The state before.
    pub before: Option<String>,
    /// The state after.
    pub after: Option<String>,
    /// The actor's note.
    pub note: Option<String>,
}

/// A message's requests, oldest first.
pub(crate) fn attempts(inbox: &Connection, id: i64) -> rusqlite::Result<Vec<Attempt>> {
    inbox
        .prepare_cached(
            "SELECT started_at_ms, outcome, http_status, code, reason, connect_us, answer_us FROM attempt
              WHERE message = ?1 ORDER BY number",
        )?
        .query_map([id], |row| {
            let code = reason::code(row.lossy::<Option<String>>("reason")?.as_deref());
            from_row!(row => Attempt { started_at_ms, outcome, http_status, code, reason, reason_code: code, connect_us, answer_us })
        })?
        .collect()
}

/// A message's reports, oldest first.
pub(crate) fn reports(
    inbox: &Connection,
    message_id: &MessageId,
) -> rusqlite::Result<Vec<KeptReport>> {
    inbox
        .prepare_cached("SELECT at_ms, delivery, code, text FROM report WHERE message_id = ?1 ORDER BY id")?
        .query_map([message_id], |row| {
            let stored: Option<String> = row.lossy("text")?;
            let (reason_code, text) = stored.as_deref().map(Reason::parse).map(Reason::into_parts).unzip();
            from_row!(row => KeptReport { at_ms, delivery, code, text: text, reason_code: reason_code })
        })?
        .collect()
}

/// The audit entries of a message, destination or source, oldest first.
pub(crate) fn actions(inbox: &Connection, target: &str) -> rusqlite::Result<Vec<AuditEntry>> {
    inbox
        .prepare_cached(
            "SELECT at_ms, who, did, before, after, note FROM audit WHERE target = ?1 ORDER BY id",
        )?
        .query_map(
            [target],
            |row| from_row!(row => AuditEntry { at_ms, who, did, before, after, note }),
        )?
        .collect()
}

/// SQL: when the application wanted the message to go. Valid in the inbox and in an outbox.
pub(in crate::store::inbox) const MEANT_MS: &str = "max(created_at_ms, ifnull(not_before_ms, 0))";

/// SQL for the start time of the current `inbox` row's last request that may have reached the
/// vendor. NULL if none is recorded.
pub(in crate::store::inbox) const REQUESTED_MS: &str = "(SELECT max(ms) FROM (
    SELECT max(started_at_ms) AS ms FROM attempt WHERE message = inbox.id AND outcome <> 'NOT_SENT'
    UNION ALL SELECT claimed_at_ms FROM lookup WHERE message = inbox.id))";

impl Record {
    /// Why a HELD or PARKED message waits. Empty for any other.
    pub(crate) fn holds(&self) -> Holds<'_> {
        Holds::of(self.status, self.reason.as_deref())
    }

    /// For a message in ERROR that was reassigned from another agent: the holds that it had there.
    /// They apply again if the message is settled as not sent.
    pub(crate) fn dormant_holds(&self) -> Holds<'_> {
        if self.status != Status::Error {
            return Holds::parse(None);
        }

        let reasons = Holds::parse(self.reason.as_deref());
        let is_reassigned = reasons.has(ReasonCode::Reassigned);
        reasons.only(|code| is_reassigned && code.is_hold())
    }

    /// The recipient as E.164, or as it is written if it is no valid number.
    pub(in crate::store::inbox) fn number(&self) -> &str {
        self.phone.as_deref().unwrap_or(&self.message.recipient)
    }

    /// Whether the vendor may have sent a fallback although the message is FAILED, which release
    /// 0.2.0 recorded for some refusals. It asks every adapter, because the destination may be
    /// gone.
    pub(crate) fn may_have_fallen_back(&self) -> bool {
        let falls_back = self
            .vendor_code
            .as_deref()
            .is_some_and(crate::adapters::falls_back_after);
        self.status == Status::Failed
            && falls_back
            && (self.wiped || consent::channels(&self.outgoing()).len() > 1)
    }
}
