//! Normalises the visible text of a payload for the request. The stored payload, and so its
//! fingerprint, stays as written.

use serde_json::Value;

use crate::base::text::normalize;
use crate::model::recipient::frozen;

/// Fields that the customer reads. URLs, keys and template codes are left alone.
const TEXT_FIELDS: [&str; 7] = [
    "message",
    "subject",
    "title",
    "header",
    "name",
    "description",
    "content",
];

pub(super) fn normalize(payload: &mut Value) {
    let is_domestic = frozen::abroad(payload.get("country").and_then(Value::as_str)).is_none();
    for holder in ["content", "recontent"] {
        for (channel, part) in payload
            .get_mut(holder)
            .and_then(Value::as_object_mut)
            .into_iter()
            .flatten()
        {
            let is_euc_kr = is_domestic && matches!(channel.as_str(), "sms" | "lms" | "mms");
            rewrite(
                channel,
                part,
                if is_euc_kr {
                    normalize::for_euc_kr
                } else {
                    normalize::for_unicode
                },
            );
        }
    }
}

fn rewrite(field: &str, value: &mut Value, convert: fn(&str) -> String) {
    match value {
        Value::String(text) if TEXT_FIELDS.contains(&field) => *text = convert(text),
        Value::Array(items) => items
            .iter_mut()
            .for_each(|item| rewrite(field, item, convert)),
        Value::Object(fields) => fields
            .iter_mut()
            .for_each(|(field, value)| rewrite(field, value, convert)),
        _ => {}
    }
}
