//! Turns an outbox row of any store into a message. An invalid row becomes a message too, so that
//! it can be parked and shown.

use super::validate::{self, FieldError};
use crate::base::clock;
use crate::model::message::{Class, DestinationName, Message, MessageId};
use crate::model::reason::ReasonCode;

/// The columns as a store read them. `None` is NULL or unreadable.
pub(crate) struct RawRow {
    pub(crate) message_id: MessageId,
    pub(crate) dedup_key: Key,
    pub(crate) kind: Option<String>,
    pub(crate) recipient: Option<String>,
    pub(crate) payload: Option<String>,
    pub(crate) class: Option<String>,
    pub(crate) destination: Option<String>,
    pub(crate) ordering_key: Option<String>,
    pub(crate) traceparent: Option<String>,
    pub(crate) priority: Option<i64>,
    pub(crate) not_before_ms: Option<i64>,
    pub(crate) expires_at_ms: Option<i64>,
    pub(crate) created_at_ms: Option<i64>,
    /// A column that holds the wrong type.
    pub(crate) unreadable: Option<FieldError>,
}

pub(crate) enum Key {
    Text(String),
    /// A reversible encoding of bytes that are not UTF-8.
    Encoded(String),
}

pub(crate) struct ParsedRow {
    /// The message, with stand-ins for invalid values.
    pub(crate) message: Message,
    /// The reason to park the message.
    pub(crate) damage: Option<String>,
}

impl RawRow {
    pub(crate) fn parse(self) -> ParsedRow {
        let required = [
            ("kind", &self.kind),
            ("recipient", &self.recipient),
            ("payload", &self.payload),
        ];
        let missing = required
            .iter()
            .find(|(_, text)| text.is_none())
            .map(|(field, _)| FieldError::new(field, "is NULL"));
        let class = validate::class(self.class.as_deref());
        let priority = validate::priority(self.priority);
        let (key_error, dedup_key) = match self.dedup_key {
            Key::Text(key) => (validate::name("dedup_key", &key).err(), key),
            Key::Encoded(key) => (
                Some(FieldError::new("dedup_key", "is not readable text")),
                key,
            ),
        };

        let created_at_ms = self.created_at_ms.unwrap_or_else(clock::wall_ms);
        let message = Message {
            message_id: self.message_id,
            dedup_key,
            kind: self.kind.unwrap_or_default(),
            class: class.clone().unwrap_or(Class::Advertising),
            destination: DestinationName::new(self.destination.unwrap_or_default()),
            recipient: self.recipient.unwrap_or_default(),
            payload: self.payload.unwrap_or_default(),
            ordering_key: self.ordering_key,
            priority: priority.clone().unwrap_or(5),
            not_before_ms: self.not_before_ms.unwrap_or(created_at_ms),
            expires_at_ms: self.expires_at_ms,
            created_at_ms,
            traceparent: self.traceparent,
        };

        // The key comes last: it is the only fault that still allows a release, so it must not hide
        // another.
        let errors = [
            self.unreadable,
            missing,
            class.err(),
            priority.err(),
            validate::content(&message).err(),
            key_error,
        ];
        let first_error = errors.into_iter().flatten().next();
        ParsedRow {
            message,
            damage: first_error.map(|error| ReasonCode::Damaged.with(error)),
        }
    }
}
