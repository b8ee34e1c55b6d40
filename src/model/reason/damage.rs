//! Remembers that an outbox row had an invalid value. The inbox has only a stand-in for that value,
//! so the message must never be released. The stored form is `DAMAGED: COLUMN problem`, as one of
//! its [`Holds`].

use super::{Holds, ReasonCode};

/// Every column but `dedup_key`, which is stored without loss even if it is invalid.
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
    COLUMNS
        .contains(&damage.split(' ').next()?)
        .then_some(damage)
}

/// A reason that replaces `previous` and still names its invalid column.
pub(crate) fn carry_over(reason: &str, previous: Option<&str>) -> String {
    match previous
        .and_then(invalid_column)
        .filter(|_| invalid_column(reason).is_none())
    {
        Some(damage) => Holds::parse(Some(reason))
            .with(&Holds::parse(Some(&ReasonCode::Damaged.with(damage))))
            .to_string(),
        None => reason.to_owned(),
    }
}
