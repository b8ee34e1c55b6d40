//! The values of a row as the application wrote them, and their normalisation. A value is converted
//! only if it has a single meaning. Any other stays as it is, and parks its message.

use std::ops::Range;

use jiff::Timestamp;
use rusqlite::types::Value;

use super::row::{UNREADABLE, integer};
use crate::base::text::pattern::{captures, is_match};
use crate::model::message::Class;
use crate::store::inbox::actions::requests::VALID_TIMES;

/// The columns besides `id`. A log may lack those after the first [`REQUIRED`].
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

/// The numbers that can be a recent time in seconds since 1970.
const SECONDS: Range<f64> = 1e9..1e10;
/// The year 1, which Go and .NET write for a time that is not set.
const ZERO_TIME_MS: i64 = -62_135_596_800_000;

#[derive(Clone)]
pub(crate) struct Values {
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

impl Values {
    /// Names the values of [`COLUMNS`], and turns our defaults into NULL. Stored digests cover the
    /// result, so it must never change.
    pub(super) fn as_written(values: [Value; 14]) -> Self {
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
        // Many ORMs write empty text for a column that was not set.
        let optional = |value| unless(value, Value::Text(String::new()));
        Self {
            created_at_ms,
            dedup_key: unless(optional(dedup_key), UNREADABLE),
            kind,
            recipient,
            payload,
            action: optional(action),
            not_before_ms: optional(not_before_ms),
            expires_at_ms: optional(expires_at_ms),
            class: unless(
                optional(class),
                Value::Text(Class::Transactional.as_str().into()),
            ),
            destination: optional(destination),
            ordering_key: optional(ordering_key),
            priority: unless(optional(priority), Value::Integer(5)),
            traceparent: optional(traceparent),
            message_id: optional(message_id),
        }
    }

    /// Converts each value to the form that an outbox expects. `jsonb` is the payload's text, if it
    /// is stored as JSONB. The key and the action are never changed.
    pub(super) fn normalised(self, jsonb: Option<String>) -> Self {
        let counts_seconds = is_seconds(&self.created_at_ms);
        Self {
            created_at_ms: creation_time(self.created_at_ms),
            kind: text(self.kind),
            recipient: text(self.recipient),
            payload: payload(self.payload, jsonb),
            not_before_ms: optional_time(self.not_before_ms, counts_seconds),
            expires_at_ms: optional_time(self.expires_at_ms, counts_seconds),
            class: class(self.class),
            ..self
        }
    }

    /// The optional columns that a digest covers, in its order.
    pub(super) fn options(&mut self) -> [(&'static str, &mut Value); 7] {
        [
            ("action", &mut self.action),
            ("not_before_ms", &mut self.not_before_ms),
            ("expires_at_ms", &mut self.expires_at_ms),
            ("class", &mut self.class),
            ("destination", &mut self.destination),
            ("ordering_key", &mut self.ordering_key),
            ("priority", &mut self.priority),
        ]
    }
}

/// NULL if `value` equals `default`, and otherwise `value`.
fn unless(value: Value, default: Value) -> Value {
    if value == default { Value::Null } else { value }
}

/// Converts a blob of printable ASCII to text.
fn text(value: Value) -> Value {
    match value {
        Value::Blob(bytes)
            if !bytes.is_empty() && bytes.iter().all(|byte| (b' '..=b'~').contains(byte)) =>
        {
            Value::Text(String::from_utf8_lossy(&bytes).into())
        }
        other => other,
    }
}

/// Converts a blob of JSON or JSONB to text. Go and Python write encoded JSON as bytes.
fn payload(value: Value, jsonb: Option<String>) -> Value {
    let Value::Blob(bytes) = &value else {
        return value;
    };

    let is_json = |text: &&str| serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok();
    let json = str::from_utf8(bytes)
        .ok()
        .filter(is_json)
        .map(str::to_owned);
    json.or(jsonb).map_or(value, Value::Text)
}

fn class(value: Value) -> Value {
    let Value::Text(name) = &value else {
        return value;
    };
    match Class::parse(&name.trim().to_ascii_uppercase()) {
        Some(Class::Transactional) => Value::Null,
        Some(class) => Value::Text(class.as_str().into()),
        None => value,
    }
}

fn number(value: &Value) -> Option<f64> {
    match value {
        Value::Integer(number) => Some(*number as f64),
        Value::Real(number) => Some(*number),
        Value::Text(text) => text.trim().parse().ok(),
        Value::Null | Value::Blob(_) => None,
    }
}

fn is_seconds(value: &Value) -> bool {
    number(value).is_some_and(|number| SECONDS.contains(&number))
}

/// Reads a time from milliseconds, also with a fraction or as text, or from a date with its offset
/// from UTC.
pub(super) fn milliseconds(value: &Value) -> Option<i64> {
    match (value, number(value)) {
        (Value::Integer(ms), _) => Some(*ms),
        (_, Some(number)) => {
            Some(number as i64).filter(|ms| number == 0.0 || VALID_TIMES.contains(ms))
        }
        (Value::Text(text), None) => with_offset(text),
        _ => None,
    }
}

/// Parses ISO 8601 and its common spellings, including Go's, which adds the zone's name and a
/// monotonic clock.
fn with_offset(text: &str) -> Option<i64> {
    let parts = captures!(
        r"(?i)^(\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(?:Z|UTC|GMT|([+-]\d\d(?::?\d\d)?)(?: [\w+-]+(?: m=\S+)?|\[[\w/+-]+\])?)$",
        text.trim()
    )?;

    let offset = parts.get(2).map_or("Z", |offset| offset.as_str());
    let text = format!("{}{offset}", &parts[1]);
    // The last day of 9999, a common "never", is past the range of `Timestamp`.
    let time: Timestamp = text.replacen("9999-12-3", "9999-12-2", 1).parse().ok()?;
    Some(time.as_millisecond())
}

/// Converts a creation time to milliseconds. Its size tells its unit, because no row was created in
/// 1970 or in the year 30000.
pub(super) fn creation_time(value: Value) -> Value {
    let scaled = match integer(&value) {
        _ if is_seconds(&value) => number(&value).map(|seconds| (seconds * 1e3) as i64),
        Some(number) => [number / 1_000, number / 1_000_000]
            .into_iter()
            .find(|ms| VALID_TIMES.contains(ms)),
        None => None,
    };
    scaled
        .or_else(|| milliseconds(&value))
        .map_or(value, Value::Integer)
}

/// Whether it looks like a time in any unit or spelling, even one that would park its message.
pub(super) fn is_time(value: &Value) -> bool {
    match creation_time(value.clone()) {
        Value::Integer(ms) => VALID_TIMES.contains(&ms),
        Value::Text(text) => is_match!(r"^\s*2\d{3}-\d\d-\d\d", &text),
        _ => false,
    }
}

/// The time in a value that [`is_time`] accepts. A text without an offset counts as the start of
/// its minute or day in UTC.
pub(super) fn approximate_time_ms(value: &Value) -> Option<i64> {
    match creation_time(value.clone()) {
        Value::Integer(ms) => VALID_TIMES.contains(&ms).then_some(ms),
        Value::Text(text) => {
            let parts = captures!(r"^\s*(2\d{3}-\d\d-\d\d)(?:[T ](\d\d:\d\d))?", &text)?;
            let time_of_day = parts.get(2).map_or("00:00", |time| time.as_str());
            with_offset(&format!("{}T{time_of_day}Z", &parts[1]))
        }
        _ => None,
    }
}

/// Converts a send time or a deadline to milliseconds. Ten digits count as seconds only if the
/// row's creation time is in seconds too, because they could also be a duration in milliseconds.
fn optional_time(value: Value, counts_seconds: bool) -> Value {
    if counts_seconds && is_seconds(&value) {
        return creation_time(value);
    }
    match milliseconds(&value) {
        Some(0 | ZERO_TIME_MS) => Value::Null,
        Some(ms) => Value::Integer(ms),
        None => value,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_read_only_if_it_has_one_meaning() {
        let read = |text: &str| optional_time(Value::Text(text.into()), false);
        for text in [
            "1798761600000",
            "1798761600000.888",
            "2027-01-01T00:00:00.000Z",
            "2027-01-01T09:00+09:00",
            "2027-01-01 09:00:00.000 +09:00",
            "2026-12-31 19:00:00-05",
            "2027-01-01 00:00:00 UTC",
            "2027-01-01 09:00:00.000000123 +0900 KST m=+0.004",
            "2027-01-01T09:00:00+09:00[Asia/Seoul]",
        ] {
            assert_eq!(read(text), Value::Integer(1_798_761_600_000), "{text}");
        }
        for text in ["0", "0001-01-01 00:00:00+00:00"] {
            assert_eq!(read(text), Value::Null, "{text}");
        }
        for text in [
            "2027-01-01 09:00:00",
            "2027-01-01",
            "2027-01-01 09:00 CST",
            "2027-02-30T00:00Z",
            "1798761600.5",
            "2461406.5",
            "NaN",
            "0.5",
        ] {
            assert_eq!(read(text), Value::Text(text.into()));
        }
    }
}
