//! Parses the body of a broker's message.

use std::collections::BTreeMap;

use onceward::internal::operations::read_lines;
use onceward::{NewMessage, Refusal};
use onceward_wire::BODY_BYTES_MAX;
use serde_json::value::{RawValue, to_raw_value};

/// Maximum number of messages in one commit.
pub const MESSAGES_MAX: u16 = 200;
/// The size in bytes at which a batch ends. It is also the maximum size of one body, which is ample
/// for a payload of at most 64 KiB.
pub const BYTES_MAX: usize = BODY_BYTES_MAX / 4;

const NOT_JSON: &str = "the body is not a JSON object in UTF-8";

/// A valid message, or the reason why it can never be sent.
pub type Parsed = Result<NewMessage, String>;

/// Parses a body that must have a `dedup_key`.
pub fn parse(body: &[u8]) -> Parsed {
    validate(object_text(body)?)
}

/// Parses a body whose `dedup_key` defaults to the id that its publisher assigned.
pub fn parse_with_id(body: &[u8], id: Option<&str>) -> Parsed {
    let mut fields: BTreeMap<String, Box<RawValue>> =
        serde_json::from_str(object_text(body)?).map_err(|_| NOT_JSON)?;

    if !fields.contains_key("dedup_key") {
        let id = id.filter(|id| !id.is_empty()).ok_or(
            "the message has neither a message_id nor a dedup_key, so it cannot be deduplicated",
        )?;
        fields.insert("dedup_key".into(), to_raw_value(id).expect("text is JSON"));
    }

    validate(&serde_json::to_string(&fields).expect("JSON stays JSON"))
}

/// The body as text without a byte order mark, if it is small enough and starts like a JSON object.
fn object_text(body: &[u8]) -> Result<&str, String> {
    if body.len() > BYTES_MAX {
        return Err(format!(
            "the body is too long: the limit is {} KiB",
            BYTES_MAX >> 10
        ));
    }

    let body = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body);
    str::from_utf8(body)
        .ok()
        .filter(|text| text.trim_start().starts_with('{'))
        .ok_or_else(|| NOT_JSON.into())
}

fn validate(json: &str) -> Parsed {
    let message = read_lines(json).map_err(|error| Refusal::from(error).to_string())?;
    message.validate()?;
    Ok(message)
}
