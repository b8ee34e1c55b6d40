//! One row of a log. Its values stay as the application wrote them, so that the mirror's row is validated like that of any outbox.

use std::borrow::Cow;

use ring::digest::{Context, SHA256};
use rusqlite::types::{Value, ValueRef};

use crate::model::fingerprint;
use crate::model::message::Class;
use crate::model::reason::ReasonCode;
use crate::model::recipient::RecipientSearch;
use crate::store::inbox::actions::requests::{RequestedAction, VALID_TIMES};
use crate::store::outbox::sqlite::key;

/// Stands for a value that is too long to read, or that must not be NULL in the mirror. The relay parks a row that has it.
pub(super) const UNREADABLE: Value = Value::Blob(Vec::new());

pub(crate) struct LogRow {
    pub(crate) id: i64,
    pub(super) created_at_ms: Value,
    pub(super) dedup_key: Value,
    pub(super) kind: Value,
    pub(super) recipient: Value,
    pub(super) payload: Value,
    pub(super) action: Value,
    pub(super) not_before_ms: Value,
    pub(super) expires_at_ms: Value,
    pub(super) class: Value,
    pub(super) destination: Value,
    pub(super) ordering_key: Value,
    pub(super) priority: Value,
    pub(super) traceparent: Value,
    pub(super) message_id: Value,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Message,
    Request,
    /// It becomes a PARKED message of its own, so that an operator sees it.
    InvalidRequest,
}

/// What identifies a row, also after the application has renumbered it.
#[derive(PartialEq, Eq)]
pub(super) struct Identity {
    /// As the inbox stores it.
    pub(super) key: String,
    /// 0 if the row has no time.
    pub(super) created_at_ms: i64,
    pub(super) digest: i64,
}

impl LogRow {
    /// The columns besides `id`. A log may lack those after [`Self::REQUIRED`].
    pub(super) const COLUMNS: [&str; 14] = [
        "created_at_ms",
        "dedup_key",
        "kind",
        "recipient",
        "payload",
        "action",
        "not_before_ms",
        "expires_at_ms",
        "class",
        "destination",
        "ordering_key",
        "priority",
        "traceparent",
        "message_id",
    ];
    pub(super) const REQUIRED: usize = 5;

    /// `values` are those of [`Self::COLUMNS`]. Defaults become NULL, so that a migration that adds a column changes no row.
    pub(super) fn new(id: i64, values: [Value; 14]) -> Self {
        let [
            created_at_ms,
            dedup_key,
            kind,
            recipient,
            payload,
            action,
            not_before_ms,
            expires_at_ms,
            class,
            destination,
            ordering_key,
            priority,
            traceparent,
            message_id,
        ] = values;
        let unless = |value: Value, default: Value| if value == default { Value::Null } else { value };
        // Many ORMs write empty text for a column that was not set.
        let optional = |value| unless(value, Value::Text(String::new()));
        Self {
            id,
            created_at_ms,
            dedup_key: unless(optional(dedup_key), UNREADABLE),
            kind,
            recipient,
            payload,
            action: optional(action),
            not_before_ms: optional(not_before_ms),
            expires_at_ms: optional(expires_at_ms),
            class: unless(optional(class), Value::Text(Class::Transactional.as_str().into())),
            destination: optional(destination),
            ordering_key: optional(ordering_key),
            priority: unless(optional(priority), Value::Integer(5)),
            traceparent: optional(traceparent),
            message_id: optional(message_id),
        }
    }

    pub(super) fn purpose(&self) -> Purpose {
        let action = RequestedAction::parse(&text(&self.action), integer(&self.not_before_ms));
        match (&self.action, &self.dedup_key, action) {
            (Value::Null, ..) => Purpose::Message,
            (_, Value::Null, _) | (.., None) => Purpose::InvalidRequest,
            _ => Purpose::Request,
        }
    }

    /// Whether the mirror stores it under a key of our own.
    pub(super) fn lacks_key(&self) -> bool {
        self.dedup_key == Value::Null || self.purpose() == Purpose::InvalidRequest
    }

    /// The key under which the mirror and the inbox have it.
    pub(crate) fn key(&self) -> String {
        self.identity().key
    }

    /// `dedup_key` as the inbox would store it.
    pub(super) fn named_key(&self) -> String {
        key::read(ValueRef::from(&self.dedup_key)).unwrap_or_else(|| text(&self.dedup_key).into())
    }

    pub(super) fn identity(&self) -> Identity {
        let (created_at_ms, digest) = (integer(&self.created_at_ms).unwrap_or(0), self.digest());
        let key = match self.lacks_key() {
            true => format!("invalid-row:{created_at_ms:x}:{digest:x}"),
            false => self.named_key(),
        };
        Identity { key, created_at_ms, digest }
    }

    /// Stored, so it must never change.
    fn digest(&self) -> i64 {
        let Self {
            dedup_key,
            kind,
            recipient,
            payload,
            action,
            not_before_ms,
            expires_at_ms,
            class,
            destination,
            ordering_key,
            priority,
            ..
        } = self;
        let values = [
            dedup_key,
            kind,
            recipient,
            payload,
            action,
            not_before_ms,
            expires_at_ms,
            class,
            destination,
            ordering_key,
            priority,
        ];
        hash(&values.map(bytes))
    }

    pub(super) fn fingerprint(&self) -> String {
        fingerprint::of_parts(&text(&self.kind), &text(&self.recipient), &text(&self.payload))
    }

    /// `None` unless it is a time that a working clock can have shown.
    pub(super) fn plausible_created_ms(&self) -> Option<i64> {
        integer(&self.created_at_ms).filter(|ms| VALID_TIMES.contains(ms))
    }

    /// A message without its recipient or its text, as when the application has cleared them after the send.
    pub(super) fn is_cleared(&self) -> bool {
        self.purpose() == Purpose::Message
            && [&self.recipient, &self.payload].iter().any(|value| bytes(value).is_empty())
    }

    pub(crate) fn is_about(&self, customer: &RecipientSearch) -> bool {
        let recipient = text(&self.recipient);
        !recipient.is_empty() && customer.matches(&recipient, &text(&self.payload))
    }

    /// The reason to park it, for the faults that the mirror's row no longer shows.
    pub(super) fn damage(&self) -> Option<String> {
        let required = [("kind", &self.kind), ("recipient", &self.recipient), ("payload", &self.payload)];
        let fault = |(name, value): (&str, &Value)| match value {
            Value::Null => Some(format!("{name} is NULL")),
            value if *value == UNREADABLE => Some(format!("{name} is too long, or is not text")),
            _ => None,
        };
        let problem = match self.purpose() {
            Purpose::InvalidRequest => {
                Some("action needs a dedup_key, and must be cancel, or reschedule with not_before_ms in milliseconds".to_owned())
            }
            _ => required.into_iter().find_map(fault).or_else(|| self.lacks_key().then(|| "dedup_key is empty or too long".into())),
        };
        problem.map(|problem| {
            ReasonCode::Damaged.with(format_args!("{problem} (row {} of {})", self.id, super::TABLE))
        })
    }
}

pub(super) fn integer(value: &Value) -> Option<i64> {
    ValueRef::from(value).as_i64().ok()
}

fn bytes(value: &Value) -> Cow<'_, [u8]> {
    match value {
        Value::Null => Cow::Borrowed(&[]),
        Value::Integer(number) => number.to_string().into_bytes().into(),
        Value::Real(number) => number.to_string().into_bytes().into(),
        Value::Text(text) => text.as_bytes().into(),
        Value::Blob(bytes) => bytes.into(),
    }
}

fn text(value: &Value) -> Cow<'_, str> {
    match value {
        Value::Text(text) => text.into(),
        other => String::from_utf8_lossy(&bytes(other)).into_owned().into(),
    }
}

pub(super) fn hash(parts: &[impl AsRef<[u8]>]) -> i64 {
    let mut context = Context::new(&SHA256);
    for part in parts.iter().map(AsRef::as_ref) {
        context.update(&(part.len() as u64).to_le_bytes());
        context.update(part);
    }
    i64::from_le_bytes(*context.finish().as_ref().first_chunk().expect("a digest has 32 bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(class: Value, priority: Value) -> LogRow {
        let mut values = [const { Value::Null }; 14];
        values[1..5].clone_from_slice(&["a", "K", "01000000001", "{}"].map(|text| Value::Text(text.into())));
        (values[8], values[11]) = (class, priority);
        LogRow::new(1, values)
    }

    #[test]
    fn the_stored_digest_is_stable_and_ignores_defaults() {
        let plain = row(Value::Null, Value::Null).digest();
        assert_eq!(plain, 1_347_464_687_373_490_554);
        assert_eq!(row(Value::Text("TRANSACTIONAL".into()), Value::Integer(5)).digest(), plain);
        assert_ne!(row(Value::Null, Value::Integer(4)).digest(), plain);
    }
}
