//! Remembers that an outbox row had an invalid value. The stored form is `DAMAGED: COLUMN problem`,
//! as one of the message's [`Holds`].
//!
//! # Invariants
//!
//! - **An invalid row is never released,** because the inbox has only a stand-in for the value.
//! - Code that replaces a reason keeps the part that names the column, with `carry_over`.

use super::{Holds, ReasonCode};

/// The columns whose damage prevents a release: all but `dedup_key`, which is stored without loss
/// even if it is invalid.
const COLUMNS: [&str; 13] = [
    "action",
    "message_id",
    "kind",
    "recipient",
    "payload",
    "class",
    "destination",
    "ordering_key",
    "priority",
    "not_before_ms",
    "expires_at_ms",
    "traceparent",
    "created_at_ms",
];

/// The invalid column and its problem, if the reason names one.
pub(crate) fn invalid_column(stored: &str) -> Option<&str> {
    let damage = Holds::parse(Some(stored))
        .iter()
        .find(|reason| reason.code == ReasonCode::Damaged)?
        .detail;
    let column = damage.split(' ').next()?;
    COLUMNS.contains(&column).then_some(damage)
}

/// A reason that replaces `previous` and still names its invalid column.
pub(crate) fn carry_over(reason: &str, previous: Option<&str>) -> String {
    let Some(damage) = previous.and_then(invalid_column) else {
        return reason.to_owned();
    };
    if invalid_column(reason).is_some() {
        return reason.to_owned();
    }

    let damaged = ReasonCode::Damaged.with(damage);
    Holds::parse(Some(reason))
        .with(&Holds::parse(Some(&damaged)))
        .to_string()
}
