//! Header names and values in the settings.

use http::{HeaderName, HeaderValue};
use toml::de::DeValue;

use crate::settings::reader::{Section, wrong};
use crate::settings::secret::{Secret, Secrets, place};

const SET_BY_AGENT: [&str; 9] = [
    "connection",
    "content-length",
    "content-type",
    "expect",
    "host",
    "te",
    "traceparent",
    "transfer-encoding",
    "upgrade",
];

fn header_name(name: &str) -> Result<String, String> {
    let known = HeaderName::from_bytes(name.as_bytes())
        .map_err(|_| format!("is {name:?}, which is not a header name"))?;
    if SET_BY_AGENT.contains(&known.as_str()) {
        return Err(format!("is {name}, a header that the agent sets itself"));
    }
    Ok(name.to_owned())
}

pub(super) fn header_name_or_none(value: &DeValue<'_>) -> Result<String, String> {
    match value.as_str() {
        Some("") => Ok(String::new()),
        Some(name) => header_name(name),
        None => Err(wrong(value, "a header name like \"X-Reference\"")),
    }
}

pub(super) fn read(section: &Section<'_>, secrets: Secrets<'_>) -> Vec<(String, Secret)> {
    let mut headers: Vec<(String, Secret)> = Vec::new();
    for (name, value) in section.entries() {
        let read = header_name(name).and_then(|_| header_value(name, value, secrets));
        let is_duplicate = headers
            .iter()
            .any(|(known, _)| known.eq_ignore_ascii_case(name));
        match read {
            Ok(_) if is_duplicate => section.problem(name, "is set twice"),
            Ok(value) => headers.push((name.to_owned(), value)),
            Err(what) => section.problem(name, what),
        }
    }
    headers
}

/// Reads a header's value: plain text or a reference to a secret. A header whose name suggests a
/// credential must be a reference.
fn header_value(name: &str, value: &DeValue<'_>, secrets: Secrets<'_>) -> Result<Secret, String> {
    let name = name.to_lowercase();
    let is_secret = ["auth", "cookie", "token", "secret", "key", "password"]
        .iter()
        .any(|word| name.contains(word));

    match value.as_str() {
        Some(text) if !is_secret && place(text).is_none() => {
            sendable(text).map(|()| Secret::new(text.to_owned()))
        }
        _ => secrets.get(sendable)(value),
    }
}

pub(super) fn sendable(text: &str) -> Result<(), String> {
    if text.len() > 4_096 || text.trim() != text || !text.is_ascii() {
        return Err("is not a valid header value, expected at most 4096 ASCII characters".into());
    }
    HeaderValue::from_str(text)
        .map(drop)
        .map_err(|_| "is not a valid header value".into())
}
