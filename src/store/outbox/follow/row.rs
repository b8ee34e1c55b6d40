//! One row of a log. Invalid values stay as they are, so that the mirror's row is validated like
//! that of any outbox.

use std::borrow::Cow;
use std::ops::Deref;

use ring::digest::{Context, SHA256};
use rusqlite::types::{Value, ValueRef};

use super::values::Values;
use crate::model::fingerprint;
use crate::model::reason::ReasonCode;
use crate::model::recipient::RecipientSearch;
use crate::store::inbox::actions::requests::{RequestedAction, VALID_TIMES};
use crate::store::outbox::sqlite::key;

/// Stands for a value that is too long to read, or that must not be NULL in the mirror. The relay
/// parks a row that has it.
pub(super) const UNREADABLE: Value = Value::Blob(Vec::new());

/// A row as written and as normalised. It dereferences to the normalised values.
pub(crate) struct LogRow {
    pub(crate) id: i64,
    pub(super) written: Values,
    normalised: Values,
    /// The names and values of the application's columns that may stand for lost ones: see
    /// [`super::columns`].
    pub(super) successors: Vec<(String, Value)>,
}

impl Deref for LogRow {
    type Target = Values;

    fn deref(&self) -> &Values {
        &self.normalised
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Message,
    Request,
    /// A request without a key or a valid action. It becomes a PARKED message of its own, so that
    /// an operator sees it.
    InvalidRequest,
}

/// What identifies a row, also after the application has renumbered it.
#[derive(PartialEq, Eq)]
pub(super) struct Identity {
    /// The key as the inbox stores it.
    pub(super) key: String,
    /// The creation time, or 0 if the row has none.
    pub(super) created_at_ms: i64,
    pub(super) digest: i64,
}

impl Values {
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

    /// `dedup_key` as the inbox would store it.
    pub(super) fn named_key(&self) -> String {
        inbox_key(&self.dedup_key)
    }

    fn identity_with(&self, digest: i64) -> Identity {
        let created_at_ms = integer(&self.created_at_ms).unwrap_or(0);
        let key = if self.lacks_key() {
            format!("invalid-row:{created_at_ms:x}:{digest:x}")
        } else {
            self.named_key()
        };
        Identity {
            key,
            created_at_ms,
            digest,
        }
    }

    /// The hash of the row's content and options. It is stored, so it must never change.
    fn digest(&self) -> i64 {
        let values = [
            &self.dedup_key,
            &self.kind,
            &self.recipient,
            &self.payload,
            &self.action,
            &self.not_before_ms,
            &self.expires_at_ms,
            &self.class,
            &self.destination,
            &self.ordering_key,
            &self.priority,
        ];
        hash(&values.map(bytes))
    }
}

impl LogRow {
    /// `jsonb` is the payload's text, if it is stored as JSONB.
    pub(super) fn new(id: i64, values: [Value; 14], jsonb: Option<String>) -> Self {
        let written = Values::as_written(values);
        Self {
            id,
            normalised: written.clone().normalised(jsonb),
            written,
            successors: Vec::new(),
        }
    }

    /// The key under which the mirror and the inbox have it.
    pub(crate) fn key(&self) -> String {
        self.identity().key
    }

    pub(super) fn identity(&self) -> Identity {
        self.identity_with(self.written.digest())
    }

    /// Its other identities: from before some of the added columns existed, and from release 0.4.0,
    /// which normalised nothing.
    pub(super) fn former_identities(&self, is_added: impl Fn(&str) -> bool) -> Vec<Identity> {
        let mut versions = vec![self.written.clone()];
        for (at, (column, value)) in self.written.clone().options().into_iter().enumerate() {
            // A request that repeats its message's columns must not pass for that message.
            let is_request = column == "action" && self.purpose() == Purpose::Request;
            if *value != Value::Null && !is_request && is_added(column) {
                let mut without = versions.clone();
                for version in &mut without {
                    *version.options()[at].1 = Value::Null;
                }
                versions.extend(without);
            }
        }

        let mut identities = Vec::new();
        for version in versions {
            let digest = version.digest();
            identities.push(version.identity_with(digest));
            identities.push(version.normalised(None).identity_with(digest));
        }

        let current = self.identity();
        identities.dedup();
        identities.retain(|identity| *identity != current);
        identities
    }

    pub(super) fn fingerprint(&self) -> String {
        let [kind, recipient, payload] = [&self.kind, &self.recipient, &self.payload].map(text);
        fingerprint::of_parts(&kind, &recipient, &payload)
    }

    pub(super) fn has_content(&self, other: [&str; 3]) -> bool {
        let [kind, recipient, payload] = [&self.kind, &self.recipient, &self.payload].map(text);
        fingerprint::is_same([&kind, &recipient, &payload], other)
    }

    /// The creation time, if a working clock can have shown it.
    pub(super) fn plausible_created_ms(&self) -> Option<i64> {
        integer(&self.created_at_ms).filter(|ms| VALID_TIMES.contains(ms))
    }

    /// Whether this is a message without its recipient or its text, as when the application has
    /// cleared them after the send.
    pub(super) fn is_cleared(&self) -> bool {
        self.purpose() == Purpose::Message
            && [&self.recipient, &self.payload]
                .iter()
                .any(|value| bytes(value).is_empty())
    }

    pub(crate) fn is_about(&self, customer: &RecipientSearch) -> bool {
        let recipient = text(&self.recipient);
        !recipient.is_empty() && customer.matches(&recipient, &text(&self.payload))
    }

    /// The reason to park it, for the faults that the mirror's row no longer shows.
    pub(super) fn damage(&self) -> Option<String> {
        let problem = self.first_fault()?;
        Some(ReasonCode::Damaged.with(format_args!(
            "{problem} (row {} of {})",
            self.id,
            super::TABLE
        )))
    }

    fn first_fault(&self) -> Option<String> {
        if self.purpose() == Purpose::InvalidRequest {
            return Some("action needs a dedup_key, and must be cancel, or reschedule with not_before_ms in milliseconds".to_owned());
        }

        let required = [
            ("kind", &self.kind),
            ("recipient", &self.recipient),
            ("payload", &self.payload),
        ];
        for (name, value) in required {
            if *value == Value::Null {
                return Some(format!("{name} is NULL"));
            }
            if *value == UNREADABLE {
                let kib = super::sqlite::bytes_max(name) / 1_024;
                return Some(format!("{name} is longer than {kib} KiB, or is not text"));
            }
        }

        let times = [
            ("not_before_ms", &self.not_before_ms),
            ("expires_at_ms", &self.expires_at_ms),
            ("created_at_ms", &self.created_at_ms),
        ];
        for (name, value) in times {
            // The mirror's column turns whole numbers of any type into integers.
            let is_whole = *value == Value::Null
                || text(value)
                    .trim()
                    .parse()
                    .is_ok_and(|number: f64| number.fract() == 0.0);
            if !is_whole {
                return Some(format!(
                    "{name} is neither milliseconds since 1970 nor a time with its offset from UTC"
                ));
            }
        }

        self.lacks_key()
            .then(|| "dedup_key is empty or too long".into())
    }
}

pub(super) fn inbox_key(value: &Value) -> String {
    key::read(ValueRef::from(value)).unwrap_or_else(|| text(value).into())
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

pub(super) fn text(value: &Value) -> Cow<'_, str> {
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

    let digest = context.finish();
    let first_bytes = digest
        .as_ref()
        .first_chunk()
        .expect("a digest has 32 bytes");
    i64::from_le_bytes(*first_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(class: Value, priority: Value) -> Values {
        let mut values = [const { Value::Null }; 14];
        values[1..5].clone_from_slice(
            &["a", "K", "01000000001", "{}"].map(|text| Value::Text(text.into())),
        );
        (values[8], values[11]) = (class, priority);
        Values::as_written(values)
    }

    #[test]
    fn the_stored_digest_is_stable_and_ignores_defaults() {
        let plain = row(Value::Null, Value::Null).digest();
        assert_eq!(plain, 1_347_464_687_373_490_554);
        assert_eq!(
            row(Value::Text("TRANSACTIONAL".into()), Value::Integer(5)).digest(),
            plain
        );
        assert_ne!(row(Value::Null, Value::Integer(4)).digest(), plain);
    }
}
