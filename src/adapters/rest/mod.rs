//! Shared parts of adapters for REST APIs that take neutral payloads: the HTTP client, code tables
//! and common settings.

mod api;
mod codes;
pub(super) mod keys;
#[cfg(test)]
pub(super) mod testing;

use jiff::Timestamp;
use serde_json::{Value, json};

pub(super) use self::api::{Api, query_failed, unexpected, url_encoded};
pub(super) use self::codes::{CodeMeaning, Refusal, Refusals, Results, accepted, code, unclear};
use super::contract::{Found, WebhookError, WebhookRequest};
use super::{NoReports, Prepared, Unfit, short_text};
use crate::model::content::{Alimtalk, Button, Neutral, Number};
use crate::model::message::MessageId;
use crate::model::reason::{NEEDS_KAKAO_CHANNEL, ReasonCode};
use crate::model::recipient::Region;
use crate::model::reports::{LookupQuery, OptOutScope, Resemblance, VendorOptOut, VendorReport};

/// How far a lookup allows the vendor's clock to differ from ours.
const CLOCK_SKEW_MS: i64 = 15 * 60_000;
/// Maximum number of pages per lookup, which bounds the time for which it occupies a worker.
pub(super) const LOOKUP_PAGES_MAX: usize = 10;

/// Where to look for a message in the vendor's history.
pub(super) struct Search {
    pub start: Timestamp,
    pub end: Timestamp,
    /// The recipient. None after retention has removed it.
    pub to: Option<Number>,
}

impl Search {
    pub(super) fn of(query: &LookupQuery) -> Self {
        let message = &query.message;
        Self {
            start: timestamp(query.earliest_ms.saturating_sub(CLOCK_SKEW_MS)),
            end: timestamp(query.latest_ms.saturating_add(CLOCK_SKEW_MS)),
            to: Neutral::required(message)
                .and_then(|content| content.recipient(message))
                .ok(),
        }
    }
}

/// The reports that name our message, or else the similar records to show to an operator.
pub(super) fn found(
    reports: impl IntoIterator<Item = VendorReport>,
    similar: impl IntoIterator<Item = Resemblance>,
) -> Found {
    let ours: Vec<_> = reports
        .into_iter()
        .filter(|report| report.message_id.is_some())
        .collect();
    if !ours.is_empty() {
        return Found::Ours(ours);
    }

    let similar = Vec::from_iter(similar);
    if similar.is_empty() {
        Found::Nothing
    } else {
        Found::Similar(similar)
    }
}

pub(super) fn timestamp(ms: i64) -> Timestamp {
    Timestamp::from_millisecond(ms).unwrap_or_default()
}

pub(super) fn prepared(body: String) -> Prepared {
    Prepared {
        body: body.into_bytes(),
        headers: Vec::new(),
        begin_before: None,
    }
}

pub(super) fn message_id(value: &Value) -> Option<MessageId> {
    short_text(value).map(MessageId::new)
}

/// Adds an Alimtalk's optional parts to `body`. `field_name` gives the vendor's name for a part or
/// a field, and `buttons` encodes a list of buttons.
pub(super) fn add_alimtalk_parts(
    body: &mut Value,
    alimtalk: &Alimtalk,
    field_name: fn(&'static str) -> &'static str,
    buttons: impl Fn(&[Button]) -> Value,
) {
    let unless_empty = |all: &[Button]| (!all.is_empty()).then(|| buttons(all));
    let highlight = alimtalk.highlight.as_ref().map(|item| json!(item));
    let link = alimtalk.link.as_ref().map(|link| link.to_json(field_name));

    for (name, part) in [
        ("buttons", unless_empty(&alimtalk.buttons)),
        ("quick_replies", unless_empty(&alimtalk.quick_replies)),
        ("title", alimtalk.title.as_deref().map(Value::from)),
        ("header", alimtalk.header.as_deref().map(Value::from)),
        ("items", alimtalk.item_list()),
        ("highlight", highlight),
        ("link", link),
    ] {
        if let Some(part) = part {
            body[field_name(name)] = part;
        }
    }
}

/// The error for a part that the vendor does not support. `part` begins with its name in the
/// payload's `alimtalk`.
pub(super) fn cannot_carry(vendor: &str, part: impl std::fmt::Display) -> Unfit {
    Unfit::payload(format!("{vendor} does not support alimtalk.{part}"))
}

/// Fails if a button has one of the `fields`, which the vendor does not support.
pub(super) fn refuse_fields(
    vendor: &str,
    part: &str,
    buttons: &[Button],
    fields: &[&str],
) -> Result<(), Unfit> {
    for (index, button) in buttons.iter().enumerate() {
        if let Some(field) = fields.iter().find(|field| button.has(field)) {
            return Err(cannot_carry(
                vendor,
                format_args!("{part}[{index}].{field}"),
            ));
        }
    }
    Ok(())
}

pub(super) fn no_kakao_channel() -> Unfit {
    Unfit::new(ReasonCode::Misconfigured.with(format_args!("an Alimtalk {NEEDS_KAKAO_CHANNEL}")))
}

/// Reads the rows of an 080 opt-out list, given the names of their fields. A blank row does not
/// hold up the others.
pub(super) fn korean_opt_outs(
    rows: &[Value],
    number: &str,
    time: &str,
) -> Result<Vec<VendorOptOut>, NoReports> {
    if !rows.is_empty() && rows.iter().all(|row| row.get(number).is_none()) {
        return Err(unexpected(format_args!("has opt-outs without {number}")));
    }

    Ok(rows
        .iter()
        .filter_map(|row| korean_opt_out(&row[number], &row[time]))
        .collect())
}

/// Reads one opt-out. Only the digits of `time` count, because a vendor's list and its webhook
/// format it differently.
fn korean_opt_out(number: &Value, time: &Value) -> Option<VendorOptOut> {
    let number = short_text(number)?;
    Some(VendorOptOut {
        recipient: Number::parse(&number, Region::KOREA)
            .map_or(number, |number| number.e164().to_owned()),
        scope: OptOutScope::ADVERTISING,
        entry: time
            .as_str()
            .unwrap_or_default()
            .chars()
            .filter(char::is_ascii_digit)
            .take("yyyymmddHHMMSS".len())
            .collect(),
    })
}

/// The header that authenticates a POST to the destination's webhook.
pub(super) fn webhook_header<'a>(
    request: &'a WebhookRequest<'_>,
    name: &str,
) -> Result<&'a str, WebhookError> {
    if request.method != "POST" || !request.path.is_empty() {
        return Err(WebhookError::Unverified);
    }

    request
        .header(name)
        .filter(|value| !value.is_empty())
        .ok_or(WebhookError::Unverified)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_webhook_takes_only_a_post_to_its_own_path() {
        let headers = [("Signature".to_owned(), "right".to_owned())];
        for (method, path, expected) in [
            ("POST", &[][..], Ok("right")),
            ("GET", &[], Err(WebhookError::Unverified)),
            ("POST", &["more"], Err(WebhookError::Unverified)),
        ] {
            let request = WebhookRequest {
                method,
                path,
                query: "",
                headers: &headers,
                body: b"",
                now_ms: 0,
            };
            assert_eq!(webhook_header(&request, "Signature"), expected);
        }
    }
}
