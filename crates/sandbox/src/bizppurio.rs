//! BizPpurio's API (v3.11, as documented in July 2026): login, messages, and fetching of results.
//!
//! Like the vendor, it accepts the same `refkey` twice as two messages.

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use jiff::{SignedDuration, Timestamp};
use onceward_wire::{Answer, Head};
use serde_json::{Value, json};

use crate::message::Message;
use crate::reports::Reports;

/// A token is this prefix followed by the account, so the sandbox stores no tokens.
const TOKEN: &str = "sandbox-token-for-";

/// A response with the vendor's code, the matching HTTP status, and other fields.
pub(crate) fn answer(code: u16, mut fields: Value) -> Answer {
    let (status, description) = match code {
        1000 => (200, "success"),
        2000 => (400, "invalid message"),
        3001 => (400, "invalid basic authentication"),
        3002 => (400, "invalid token"),
        3004 => (400, "invalid account"),
        3005 => (400, "invalid bearer authentication"),
        3006 => (400, "account does not exist"),
        3007 => (400, "wrong password"),
        5001 => (404, "no such uri"),
        5002 => (429, "rate limit exceeded"),
        5003 => (502, "gateway error"),
        5004 => (503, "too many connections"),
        5005 => (504, "gateway timeout"),
        9000 => (500, "unknown error"),
        _ => (400, "error"),
    };

    fields["code"] = code.into();
    fields["description"] = description.into();

    // These are the values of the vendor's own example.
    Answer::json(status, fields.to_string())
        .header("RateLimit-Limit", "1000")
        .header("RateLimit-Remaining", "999")
        .header("RateLimit-Reset", "0.299")
}

/// `POST /v1/token`: exchanges an account and a password for a token.
pub(crate) fn token(head: &Head, login: Option<&(String, String)>) -> Answer {
    let basic = head
        .header("Authorization")
        .and_then(|header| header.strip_prefix("Basic "));
    let text = basic
        .and_then(|basic| String::from_utf8(BASE64.decode(basic).ok()?).ok())
        .unwrap_or_default();

    let code = match (text.split_once(':'), login) {
        (None | Some(("", _)), _) => 3001,
        (Some((account, _)), Some((right, _))) if account != right => 3006,
        (Some((_, password)), Some((_, right))) if password != right => 3007,
        (Some((account, _)), _) => {
            // BizPpurio's times are Korean, without an offset.
            let ends =
                jiff::tz::offset(9).to_datetime(Timestamp::now() + SignedDuration::from_hours(24));
            let expired = ends.strftime("%Y%m%d%H%M%S").to_string();
            let token = format!("{TOKEN}{account}");
            let body = json!({"accesstoken": token, "type": "Bearer", "expired": expired});
            return Answer::json(200, body.to_string());
        }
    };
    answer(code, json!({}))
}

/// The account that the bearer token belongs to, or the vendor's error code.
fn account(head: &Head) -> Result<&str, u16> {
    let token = head
        .header("Authorization")
        .and_then(|header| header.strip_prefix("Bearer "))
        .ok_or(3005_u16)?;
    token.strip_prefix(TOKEN).ok_or(3002)
}

/// `POST /v3/message`, checked as the vendor checks it.
pub(crate) fn read(head: &Head, body: &[u8]) -> Message {
    let fields: Value = serde_json::from_slice(body).unwrap_or_default();
    let text = |name: &str| fields[name].as_str().unwrap_or_default().to_owned();

    let refusal = match account(head) {
        Err(code) => Some(code),
        Ok(_) if fields.is_null() => Some(3014),
        Ok(account) if text("account") != account => Some(3004),
        Ok(_) if !is_valid(&fields) => Some(2000),
        Ok(_) => None,
    };

    Message {
        id: text("refkey"),
        account: text("account"),
        recipient: text("to"),
        kind: text("type"),
        refusal,
        arrived: 0,
    }
}

fn is_valid(fields: &Value) -> bool {
    let kind = fields["type"].as_str().unwrap_or_default();
    let has_one_content = fields["content"]
        .as_object()
        .is_some_and(|content| content.len() == 1);
    let content = &fields["content"][kind];
    let text = |name: &str| content[name].as_str().unwrap_or_default();

    // Text messages are limited in bytes of EUC-KR, and cannot contain other characters.
    let fits = |name: &str, bytes_max: usize| {
        let (bytes, _, unmappable) = encoding_rs::EUC_KR.encode(text(name));
        !unmappable && bytes.len() <= bytes_max
    };
    let is_abroad = fields["country"]
        .as_str()
        .is_some_and(|country| country.trim_start_matches('+') != "82");

    let is_content_valid = match kind {
        "sms" if is_abroad => (1..=140).contains(&text("message").chars().count()),
        "lms" if is_abroad => (1..=420).contains(&text("message").chars().count()),
        "sms" => !text("message").is_empty() && fits("message", 90),
        "lms" => !text("message").is_empty() && fits("message", 2000) && fits("subject", 64),
        "mms" => {
            fits("message", 2000)
                && content["file"]
                    .as_array()
                    .is_some_and(|files| (1..=3).contains(&files.len()))
        }
        "at" | "ai" => {
            let characters = text("message").chars().count();
            (1..=40).contains(&text("senderkey").len())
                && (1..=32).contains(&text("templatecode").len())
                && (1..=1300).contains(&characters)
        }
        "rcs" => !text("messagebaseid").is_empty(),
        "ntalk" => content.is_object(),
        "ut" | "ui" | "uw" | "ul" | "uc" | "um" | "up" | "ua" => !text("senderkey").is_empty(),
        _ => false,
    };

    let short = |name: &str, max| {
        fields[name]
            .as_str()
            .is_some_and(|text| (1..=max).contains(&text.len()))
    };
    has_one_content
        && is_content_valid
        && short("from", 16)
        && short("to", 16)
        && short("refkey", 32)
}

/// `POST /v1/result/request` and `/v1/result/confirm`: reports are returned until they are
/// confirmed. `/v2/report` posts them to the webhook again.
pub(crate) fn results(head: &Head, body: &[u8], reports: &Reports) -> Answer {
    let account = match account(head) {
        Ok(account) => account,
        Err(code) => return answer(code, json!({})),
    };

    if head.path().ends_with("request") {
        return answer(1000, json!({"report": reports.fetch(account)}));
    }

    let fields: Value = serde_json::from_slice(body).unwrap_or_default();
    if head.path() == "/v2/report" {
        let is_known =
            reports.post_again(account, fields["messagekey"].as_str().unwrap_or_default());
        return answer(if is_known { 1000 } else { 3013 }, json!({}));
    }

    let Some(list) = fields["msgid"].as_array() else {
        return answer(3014, json!({}));
    };
    let msgids = list.iter().filter_map(|entry| entry["msgid"].as_str());
    reports.confirm(msgids.collect());
    answer(1000, json!({}))
}
