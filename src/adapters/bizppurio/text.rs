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
        let Some(parts) = payload.get_mut(holder).and_then(Value::as_object_mut) else {
            continue;
        };
        for (channel, part) in parts {
            let is_euc_kr = is_domestic && matches!(channel.as_str(), "sms" | "lms" | "mms");
            let convert = if is_euc_kr {
                normalize::for_korean_sms
            } else {
                normalize::for_unicode
            };
            rewrite(channel, part, convert);
        }
    }
}

/// Converts every text field in `value`, at any depth. `field` is the name of `value` itself.
fn rewrite(field: &str, value: &mut Value, convert: fn(&str) -> String) {
    match value {
        Value::String(text) if TEXT_FIELDS.contains(&field) => *text = convert(text),
        Value::Array(items) => {
            for item in items {
                rewrite(field, item, convert);
            }
        }
        Value::Object(fields) => {
            for (field, value) in fields {
                rewrite(field, value, convert);
            }
        }
        _ => {}
    }
}
