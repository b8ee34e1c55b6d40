//! A short hash of a message's content, which identifies duplicates even after the text is
//! redacted.
//!
//! It covers the canonical kind, recipient and payload. The prefix `3:` is a version; different
//! versions are not comparable.

use std::borrow::Cow;

use ring::digest::{Context, SHA256};
use serde_json::Value;

use super::recipient::frozen;
use crate::base::json;
use crate::model::message::Message;

/// The fingerprint of a message: `3:` and 32 hex digits.
pub(crate) fn of(message: &Message) -> String {
    of_parts(&message.kind, &message.recipient, &message.payload)
}

/// Like [`of`], from the individual columns. Also accepts a redacted row.
pub(crate) fn of_parts(kind: &str, recipient: &str, payload: &str) -> String {
    if let Some(fingerprint) = of_wiped(recipient, payload) {
        return fingerprint.to_owned();
    }

    let recipient = frozen::in_country(recipient, frozen::country(payload).as_deref());
    let mut context = Context::new(&SHA256);
    for part in [kind, &recipient, &*canonical(payload)] {
        context.update(part.as_bytes());
        context.update(&[0]);
    }

    format!("3:{}", hex::encode(&context.finish().as_ref()[..16]))
}

/// The fingerprint that a redacted outbox row stores as its payload.
pub(crate) fn of_wiped<'p>(recipient: &str, payload: &'p str) -> Option<&'p str> {
    let is_fingerprint = payload.len() == 34 && payload.starts_with("3:");
    (recipient.is_empty() && is_fingerprint).then_some(payload)
}

/// Whether the contents provably differ. False if the versions differ.
pub(crate) fn tells_apart(a: &str, b: &str) -> bool {
    let version = |text: &str| text.split_once(':').map(|(version, _)| version.to_owned());
    a != b && version(a).is_some() && version(a) == version(b)
}

/// Whether two rows' kind, recipient and payload are one content. A retry's equal bytes need no hash.
pub(crate) fn is_same(a: [&str; 3], b: [&str; 3]) -> bool {
    let of = |[kind, recipient, payload]: [&str; 3]| of_parts(kind, recipient, payload);
    a == b || !tells_apart(&of(a), &of(b))
}

/// The key that a conflicting message was inserted with. The inbox stores such a message as
/// `KEY#FINGERPRINT`.
pub(crate) fn original_key(stored_key: &str) -> Option<&str> {
    let (key, suffix) = stored_key.rsplit_once('#')?;
    let [b'0'..=b'9', b':', hash @ ..] = suffix.as_bytes() else {
        return None;
    };
    (hash.len() == 32 && hash.iter().all(u8::is_ascii_hexdigit)).then_some(key)
}

/// Random bytes in hex.
pub(crate) fn random<const BYTES: usize>() -> String {
    let mut bytes = [0; BYTES];
    getrandom::fill(&mut bytes).expect("the system gives random numbers");
    hex::encode(bytes)
}

/// Normalizes JSON: sorted keys, no whitespace. The text is left unchanged if it is invalid, or if
/// normalizing could lose information (duplicate keys, numbers other than 64-bit integers).
pub(crate) fn canonical(payload: &str) -> Cow<'_, str> {
    match json::strict(payload.as_bytes()) {
        Some(value) if is_exact(&value) => Cow::Owned(value.to_string()),
        _ => Cow::Borrowed(payload),
    }
}

fn is_exact(value: &Value) -> bool {
    match value {
        Value::Number(number) => !number.is_f64(),
        Value::Array(items) => items.iter().all(is_exact),
        Value::Object(fields) => fields.values().all(is_exact),
        Value::Null | Value::Bool(_) | Value::String(_) => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_3_keeps_its_number_rules() {
        for (recipient, expected) in [
            ("+82 10-0000-0001", "3:7287950db6467639299713af446ddf1f"),
            ("7000002002", "3:f75277c1c899171d90a7eead12604414"),
            ("+7 8 900 000 2001", "3:ceeca20a6812eb66bd8227cc109af0a4"),
            ("Kim@example.com", "3:51eec0f959e608f2237ada3e397934b5"),
        ] {
            assert_eq!(of_parts("K", recipient, "{}"), expected, "{recipient}");
        }
    }

    #[test]
    fn one_number_is_one_content_and_versions_are_not_compared() {
        let of = |recipient: &str, payload: &str| of_parts("K", recipient, payload);
        assert_eq!(of("010-0000-0001", "{ }"), of("+82 10 0000 0001", "{}"));
        assert_eq!(
            of("212-555-0100", r#"{"country":"1"}"#),
            of("+12125550100", r#"{ "country": "1" }"#)
        );
        assert!(tells_apart(
            &of("010-0000-0001", "{}"),
            &of("010-0000-0002", "{}")
        ));
        assert!(tells_apart(&of("store-1", "{}"), &of("store1", "{}")));
        assert_eq!(of("", &of("store1", "{}")), of("store1", "{}"));
        assert!(!tells_apart("2:00", "3:01"));
        assert!(!tells_apart(&of("a", "{}"), ""));
    }

    #[test]
    fn the_same_json_is_one_text_and_different_json_never_is() {
        for (a, b, same) in [
            (
                r#"{"a":1,"b":[true,null]}"#,
                "{ \"b\": [ true , null ],\n\"a\":1 }",
                true,
            ),
            (r#"{"a":"x y"}"#, r#"{"a":"xy"}"#, false),
            (r#"{"a":1}"#, r#"{"a":"1"}"#, false),
            (r#"{"a":"\u0041"}"#, r#"{"a":"A"}"#, true),
            (r#"[1,2]"#, r#"[2,1]"#, false),
            (
                r#"{"a":12345678901234567890123}"#,
                r#"{"a":12345678901234567890124}"#,
                false,
            ),
            (r#"{"a":1,"a":2}"#, r#"{"a":2}"#, false),
            ("no json", "no  json", false),
        ] {
            assert_eq!(canonical(a) == canonical(b), same, "{a} and {b}");
        }
    }
}
