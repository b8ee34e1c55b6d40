//! Message states and their legal transitions. The trigger `inbox_move` in `schema.sql` enforces
//! them.

use std::fmt;

use Status::*;
use rusqlite::types::{Assign, FromSql, FromSqlError, FromSqlResult, ToSql, ValueRef};

/// The state of a message.
#[derive(
    Clone,
    Copy,
    PartialEq,
    Eq,
    Debug,
    Hash,
    PartialOrd,
    Ord,
    serde::Serialize,
    serde::Deserialize,
    schemars::JsonSchema,
)]
#[schemars(rename = "MessageStatus")]
#[serde(rename_all = "UPPERCASE")]
pub enum Status {
    /// Queued, scheduled or waiting for a retry.
    Pending,
    /// A request may be in flight. Stored on disk before the request begins.
    Sending,
    /// The vendor accepted it.
    Sent,
    /// The vendor rejected it permanently.
    Failed,
    /// The outcome is unknown. It is not retried.
    Error,
    /// Stopped for review by an operator.
    Held,
    /// It is invalid, or its retries are exhausted.
    Parked,
    /// Blocked by an opt-out or by `allowed_recipients`.
    Skipped,
    /// Its deadline has passed.
    Expired,
    /// An operator or the application cancelled it.
    Cancelled,
}

impl Status {
    /// All states, in display order.
    pub const ALL: [Self; 10] = [
        Pending, Sending, Sent, Failed, Error, Held, Parked, Skipped, Expired, Cancelled,
    ];

    /// The stored form.
    pub fn as_str(self) -> &'static str {
        match self {
            Pending => "PENDING",
            Sending => "SENDING",
            Sent => "SENT",
            Failed => "FAILED",
            Error => "ERROR",
            Held => "HELD",
            Parked => "PARKED",
            Skipped => "SKIPPED",
            Expired => "EXPIRED",
            Cancelled => "CANCELLED",
        }
    }

    /// Parses the stored form.
    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|status| status.as_str().eq_ignore_ascii_case(text))
    }

    /// The status of the outbox row: PUBLISHED until the message is finished.
    pub fn in_outbox(self) -> &'static str {
        if self.is_finished() {
            self.as_str()
        } else {
            "PUBLISHED"
        }
    }

    /// Whether the agent has finished with the message. Includes ERROR.
    pub fn is_finished(self) -> bool {
        !matches!(self, Pending | Sending | Held | Parked)
    }

    /// Whether it can still be sent, and no request is in flight.
    pub(crate) fn is_waiting(self) -> bool {
        matches!(self, Pending | Held | Parked)
    }

    /// Whether the message needs an operator's attention.
    pub fn needs_a_person(self) -> bool {
        matches!(self, Error | Held | Parked)
    }

    /// Whether the transition to `next` is legal.
    pub fn may_become(self, next: Self) -> bool {
        MOVES
            .iter()
            .any(|(from, to, _)| *from == self && to.contains(&next))
    }
}

/// The legal transitions: from, to, and the usual cause. A limit or an application can also hold or
/// cancel a message, and a vendor that deduplicates allows a retry without certainty.
///
/// The trigger allows a few more. A message that was CANCELLED in doubt can also become
/// SENT, FAILED or ERROR, and one that an update of its list has removed can become PENDING again.
pub(crate) const MOVES: &[(Status, &[Status], &str)] = &[
    (
        Pending,
        &[Sending],
        "claimed for a free worker, in a synced commit",
    ),
    (
        Pending,
        &[Skipped, Expired, Parked],
        "no longer allowed; too late; its destination was removed",
    ),
    (Pending, &[Held, Cancelled], "a person"),
    (
        Pending,
        &[Sent, Failed, Error],
        "a report, or what an outbox knows after `adopt`",
    ),
    (
        Sending,
        &[Sent, Failed, Error],
        "accepted; refused for good; nobody knows",
    ),
    (
        Sending,
        &[Pending, Parked, Skipped, Expired],
        "certainly not sent",
    ),
    (Held, &[Pending, Cancelled], "a person"),
    (
        Held,
        &[Sent, Failed, Error, Skipped, Expired, Parked],
        "a report, or what an outbox knows after `adopt`",
    ),
    (Parked, &[Pending, Cancelled], "a person"),
    (
        Parked,
        &[Sent, Failed, Error, Skipped, Expired, Held],
        "a report, or what an outbox knows after `adopt`",
    ),
    (
        Error,
        &[Sent, Failed, Pending],
        "a report, a lookup or a person; PENDING only by a lookup or a person",
    ),
    (
        Error,
        &[Cancelled],
        "another agent has it now, and a person settles it there",
    ),
    (Failed, &[Sent], "a report says that the customer has it"),
];

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl ToSql for Status {
    fn to_sql(&self, place: Assign) -> rusqlite::Result<()> {
        self.as_str().to_sql(place)
    }
}

impl FromSql for Status {
    fn column_result(value: ValueRef<'_>) -> FromSqlResult<Self> {
        Self::parse(value.as_str()?).ok_or(FromSqlError::InvalidType)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn inbox_with_message(status: Status) -> rusqlite::Connection {
        let connection = rusqlite::Connection::open_in_memory().expect("opens");
        connection
            .execute_batch(crate::store::db::schema("inbox"))
            .expect("the schema is sound");
        connection
            .execute(
                "INSERT INTO inbox (message_id, source, dedup_key, kind, class, destination, recipient, payload, priority, urgency,
                                    not_before_ms, due_ms, created_at_ms, taken_at_ms, status, updated_at_ms)
                 VALUES ('ow-1', 'outbox', 'k', 'K', 'TRANSACTIONAL', 'd', '010', '{}', 5, 10, 0, 0, 0, 0, ?1, 0)",
                [status],
            )
            .expect("inserted");
        connection
    }

    #[test]
    fn the_trigger_in_the_schema_allows_exactly_these_moves() {
        for from in Status::ALL {
            for to in Status::ALL.into_iter().filter(|to| *to != from) {
                let moved = inbox_with_message(from)
                    .execute("UPDATE inbox SET status = ?1, reason = 'new'", [to])
                    .is_ok();
                assert_eq!(moved, from.may_become(to), "{from} -> {to}");
            }
        }
    }

    #[test]
    fn an_unknown_outcome_does_not_wait_again_without_a_reason() {
        for status in [Sending, Error] {
            let inbox = inbox_with_message(status);
            let moved = inbox.execute("UPDATE inbox SET status = 'PENDING'", []);
            assert!(moved.is_err(), "{status}");
        }
    }
}
