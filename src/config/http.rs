//! `type = "http"`: any receiver of a POST, described by its answers.

use std::ops::RangeInclusive;
use std::time::Duration;

use http::{HeaderName, HeaderValue};
use serde_json::Value;
use toml::de::DeValue;

use super::reader::{Section, wrong};
use super::secret::{Secret, Secrets, place};
use super::template::{Escaping, Template};
use super::values::{duration, integer, list, safe_url, text, unless_empty, whole, yes_or_no};

/// `type = "http"`
#[derive(Clone, PartialEq, Debug)]
pub struct HttpSettings {
    /// Sent with every request.
    pub headers: Vec<(String, Secret)>,
    /// Carries the message id; empty = none.
    pub reference_header: String,
    /// Longest message id that the receiver takes, bytes.
    pub reference_bytes_max: usize,
    /// Set only if the receiver drops repeats by it; empty = none.
    pub idempotency_header: String,
    /// How long after the first attempt an unknown outcome may be retried with the same key.
    pub idempotency_window: Duration,
    /// Of the body.
    pub content_type: String,
    /// Without it the payload is sent as it is.
    pub body: Option<Template>,
    /// Means SENT.
    pub accepted: Match,
    /// Means FAILED.
    pub rejected: Match,
    /// Means certainly not sent.
    pub not_sent: Match,
    /// JSON pointer to the receiver's own id in its answer.
    pub vendor_ref: Option<String>,
    /// How the receiver is asked what became of a message.
    pub lookup: Option<LookUpSettings>,
}

/// A rule over an answer: its status is listed, and the JSON field has one of these values.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Match {
    /// Statuses; without any it never matches.
    pub status: Vec<RangeInclusive<u16>>,
    /// JSON pointer, and the values it may have.
    pub json: Option<(String, Vec<Value>)>,
}

/// `lookup`: a GET that names the message id, with the headers of the destination.
#[derive(Clone, PartialEq, Debug)]
pub struct LookUpSettings {
    /// Has `{message_id}` in it.
    pub url: String,
    /// The message is SENT.
    pub accepted: Match,
    /// The message is FAILED.
    pub rejected: Match,
    /// The receiver never got the message, for certain: it is sent again.
    pub never_received: Match,
    /// Not believed earlier than this: the request may still be on its way.
    pub never_received_after: Duration,
}

impl HttpSettings {
    pub(crate) fn read(section: &Section<'_>, secrets: Secrets<'_>) -> Self {
        let content_type = section.get("content_type", "'application/json'", |value| {
            text("a media type like \"application/json\"", |text| {
                (text.contains('/') && HeaderValue::from_str(text).is_ok()).then(|| text.to_owned())
            })(value)
        });
        let template = |value: &DeValue<'_>| match value.as_str() {
            Some("payload") => Ok(None),
            Some(source) if source.contains('{') => {
                Template::compile(source, Escaping::of(&content_type)).map(Some)
            }
            _ => Err(wrong(value, "\"payload\" or a template like '{\"to\": {{ recipient }}}'")),
        };
        let settings = Self {
            body: section.get("body", "'payload'", template),
            reference_header: section.get("reference_header", "'X-Reference'", header_name_or_none),
            reference_bytes_max: section.get("reference_bytes_max", "32", whole(30, 1_000)) as usize,
            idempotency_header: section.get("idempotency_header", "''", header_name_or_none),
            idempotency_window: section.get("idempotency_window", "'5m'", duration("1s", "30d")),
            headers: headers(&section.table("headers"), secrets),
            accepted: Match::read(section, "accepted", "['2xx']"),
            rejected: Match::read(section, "rejected", "[400, 404, 422]"),
            not_sent: Match::read(section, "not_sent", "[401, 403, 429]"),
            vendor_ref: section.get("vendor_ref", "''", unless_empty(json_pointer)),
            lookup: LookUpSettings::read(section),
            content_type,
        };
        if section.are_sound(&["reference_header", "idempotency_header"]) {
            settings.check_headers(section);
        }
        if section.are_sound(&["accepted", "rejected", "not_sent"]) {
            settings.check_rules(section);
        }
        settings
    }

    fn check_headers(&self, section: &Section<'_>) {
        for (name, _) in &self.headers {
            if [&self.reference_header, &self.idempotency_header]
                .iter()
                .any(|own| own.eq_ignore_ascii_case(name))
            {
                section.problem("headers", format!("sets {name}, which is already used for the message id"));
            }
        }
    }

    fn check_rules(&self, section: &Section<'_>) {
        if self.accepted.status.is_empty() {
            section.problem("accepted", "lists no status, so no message would ever become SENT");
        }
        // A timeout, a gateway's error or a redirection proves nothing: the receiver may have the message.
        let proves = |status: &u16| matches!(status, 307 | 308 | 400..=407 | 409..=499 | 503);
        if let Some(status) = self.not_sent.statuses().find(|status| !proves(status)) {
            section.problem(
                "not_sent",
                format!(
                    "status {status} alone does not prove that the message was refused, so a retry could send it twice; \
                     remove the status, or add json and equals"
                ),
            );
        }
        let rules =
            [("accepted", &self.accepted), ("rejected", &self.rejected), ("not_sent", &self.not_sent)];
        for (at, (name, rule)) in rules.iter().enumerate() {
            for (other_name, other) in &rules[at + 1..] {
                if let Some(status) =
                    rule.statuses().find(|status| other.statuses().any(|other| other == *status))
                {
                    let key = if section.has(name) { name } else { other_name };
                    let what = format!(
                        "status {status} matches both {name} and {other_name}; set both rules explicitly, and list the status in only one"
                    );
                    section.problem(key, what);
                }
            }
        }
    }
}

impl Match {
    fn read(section: &Section<'_>, key: &'static str, statuses: &'static str) -> Self {
        let rule = section.table(key);
        let status = rule.get("status", statuses, list(status));
        let pointer = rule.optional("json", "", json_pointer);
        let values = rule.optional("equals", "", list(json_value));
        if rule.are_sound(&["json", "equals"]) && pointer.is_some() != values.is_some() {
            section.problem(
                key,
                "has only one of json and equals, expected both, like { json = \"/code\", equals = [1000] }",
            );
        }
        Self { status, json: pointer.zip(values) }
    }

    /// The statuses that match whatever the answer holds.
    fn statuses(&self) -> impl Iterator<Item = u16> {
        self.status.iter().filter(|_| self.json.is_none()).cloned().flatten()
    }
}

impl LookUpSettings {
    fn read(section: &Section<'_>) -> Option<Self> {
        if section.is_off("lookup") || !section.has("lookup") {
            return None;
        }
        let lookup = section.table("lookup");
        let insecure_http = lookup.get("insecure_http", "false", yes_or_no);
        let url = |value: &DeValue<'_>| {
            let text = value.as_str().filter(|text| text.matches("{message_id}").count() == 1);
            let text = text.ok_or("must contain {message_id} exactly once")?;
            safe_url(insecure_http)(&DeValue::String(text.replace("{message_id}", "ow-1").into()))?;
            Ok(text.to_owned())
        };
        let settings = Self {
            url: lookup.required("url", "\"https://api.example.com/messages/{message_id}\"", url),
            accepted: Match::read(&lookup, "accepted", "[]"),
            rejected: Match::read(&lookup, "rejected", "[]"),
            never_received: Match::read(&lookup, "never_received", "[]"),
            never_received_after: lookup.get("never_received_after", "'10m'", duration("1s", "7d")),
        };
        let rules = [&settings.accepted, &settings.rejected, &settings.never_received];
        if lookup.are_sound(&["accepted", "rejected", "never_received"])
            && rules.iter().all(|rule| rule.status.is_empty())
        {
            section.problem(
                "lookup",
                "has no rule with a status, expected accepted, rejected or never_received",
            );
        }
        if settings.never_received.statuses().any(|status| status != 404 && status != 410) {
            let what = "can match by status alone only for 404 and 410; for any other status, add json \
                        and equals";
            lookup.problem("never_received", what);
        }
        Some(settings)
    }
}

/// `200`, or `"2xx"` for all that begin with a 2.
fn status(value: &DeValue<'_>) -> Result<RangeInclusive<u16>, String> {
    let class =
        value.as_str().and_then(|text| ["2xx", "3xx", "4xx", "5xx"].iter().position(|class| *class == text));
    match (class, integer(value)) {
        (Some(at), _) => Ok(200 + 100 * at as u16..=299 + 100 * at as u16),
        (_, Some(status @ 200..=599)) => Ok(status as u16..=status as u16),
        _ => Err(wrong(value, "a status from 200 to 599, or \"2xx\" to \"5xx\"")),
    }
}

fn json_value(value: &DeValue<'_>) -> Result<Value, String> {
    let number = integer(value).map(Value::from);
    let known = number.or(value.as_str().map(Value::from)).or(value.as_bool().map(Value::from));
    known.ok_or_else(|| wrong(value, "a string, an integer, true or false"))
}

fn json_pointer(value: &DeValue<'_>) -> Result<String, String> {
    text("a JSON pointer into the response, like \"/result/code\"", |text| {
        text.starts_with('/').then(|| text.to_owned())
    })(value)
}

/// Headers that the agent writes itself.
const OURS: [&str; 9] = [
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
    match OURS.contains(&known.as_str()) {
        true => Err(format!("is {name}, a header that the agent sets itself")),
        false => Ok(name.to_owned()),
    }
}

fn header_name_or_none(value: &DeValue<'_>) -> Result<String, String> {
    match value.as_str() {
        Some("") => Ok(String::new()),
        name => header_name(name.ok_or_else(|| wrong(value, "a header name like \"X-Reference\""))?),
    }
}

fn headers(section: &Section<'_>, secrets: Secrets<'_>) -> Vec<(String, Secret)> {
    let mut headers: Vec<(String, Secret)> = Vec::new();
    for (name, value) in section.entries() {
        let read = header_name(name).and_then(|_| header_value(name, value, secrets));
        match read {
            Ok(_) if headers.iter().any(|(known, _)| known.eq_ignore_ascii_case(name)) => {
                section.problem(name, "is set twice");
            }
            Ok(value) => headers.push((name.to_owned(), value)),
            Err(what) => section.problem(name, what),
        }
    }
    headers
}

/// Plain text or a reference to a secret; only a reference where the name tells that it is a secret.
fn header_value(name: &str, value: &DeValue<'_>, secrets: Secrets<'_>) -> Result<Secret, String> {
    let name = name.to_lowercase();
    let is_secret =
        ["auth", "cookie", "token", "secret", "key", "password"].iter().any(|word| name.contains(word));
    let sendable = |text: &str| match text.len() <= 4_096 && text.trim() == text && text.is_ascii() {
        true => HeaderValue::from_str(text).map(drop).map_err(|_| "is not a valid header value".into()),
        false => Err("is not a valid header value, expected at most 4096 ASCII characters".into()),
    };
    match value.as_str() {
        Some(text) if !is_secret && place(text).is_none() => {
            sendable(text).map(|()| Secret::new(text.to_owned()))
        }
        _ => secrets.get(sendable)(value),
    }
}
