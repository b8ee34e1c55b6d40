//! Classifies a response from `/v3/message`.
//!
//! The code in the body decides, because the vendor's documentation contradicts itself on the HTTP
//! status of errors. The status matters only if it is a redirect, if the code is unlisted, or if it
//! contradicts an acceptance.

use serde_json::Value;

use super::codes::{Class, Code, look_up};
use crate::adapters::{not_sent, redirected, refusal_code, short_text};
use crate::base::json;
use crate::model::message::{NotSentKind, Outcome};
use crate::model::reason::ReasonCode;
use crate::net::client::Answer;
use crate::net::pace;

/// Classifies the response to the message whose id is `reference`.
pub(crate) fn message(answer: &Answer, reference: &str) -> Outcome {
    if let Some(outcome) = redirected(answer) {
        return outcome;
    }

    let Some(json) = answer.json() else {
        return without_code(answer, None, "the response is truncated or is not JSON");
    };

    let code = code(&json);
    if !refkey_matches(&json, reference) {
        return unknown(answer, code, "the response refers to a different message");
    }
    let Some(code) = code else {
        return without_code(answer, None, "no code in the response");
    };
    let Some(row) = look_up(code) else {
        return without_code(answer, Some(code), "unrecognised code");
    };

    match row.class {
        Class::Accepted if (200..300).contains(&answer.status) => Outcome::Accepted {
            code: code.to_string(),
            vendor_ref: json.get("messagekey").and_then(short_text),
        },
        Class::Accepted => unknown(
            answer,
            Some(code),
            "the code indicates success, but the HTTP status does not",
        ),
        Class::Rejected => Outcome::Rejected {
            code: code.to_string(),
            reason: row.reason(),
            is_from_proxy: false,
        },
        Class::TokenInvalid => refused(NotSentKind::Refused, row),
        Class::Denied => refused(NotSentKind::Denied, row),
        Class::Throttled => refused(
            NotSentKind::throttled(pace::wait_after_refusal(answer)),
            row,
        ),
        Class::Unknown => unknown(answer, Some(code), row.meaning),
    }
}

/// Reads a response's `code`. The vendor's examples show it both as a number and as a string.
pub(crate) fn code(json: &Value) -> Option<u16> {
    match json.get("code")? {
        Value::Number(number) => number.as_u64().and_then(|code| u16::try_from(code).ok()),
        Value::String(text) if text.bytes().all(|byte| byte.is_ascii_digit()) => text.parse().ok(),
        _ => None,
    }
}

/// Whether the vendor has refused the access token, which must then be renewed.
pub(super) fn refuses_token(outcome: &Outcome) -> bool {
    let Outcome::NotSent { code, .. } = outcome else {
        return false;
    };
    let row = code.as_ref().and_then(|code| look_up(code.parse().ok()?));
    row.is_some_and(|row| row.class == Class::TokenInvalid)
}

/// Whether the response can be about our message. `refkey` may be absent or empty: errors carry it
/// only "where possible".
fn refkey_matches(json: &Value, reference: &str) -> bool {
    match json.get("refkey") {
        None | Some(Value::Null) => true,
        Some(Value::String(echo)) => echo.is_empty() || echo == reference,
        Some(_) => false,
    }
}

/// Classifies a response without a listed code. The status can still prove a refusal by a gateway
/// in front of the vendor: 401 and 403 are in none of the vendor's tables, and 429 is.
fn without_code(answer: &Answer, code: Option<u16>, why: &str) -> Outcome {
    // A body with a duplicate key is ambiguous, so it proves nothing.
    let body = answer.utf8();
    let contradicts_itself =
        json::strict(&body).is_none() && serde_json::from_slice::<Value>(&body).is_ok();
    if contradicts_itself {
        return unknown(answer, code, "the response has a duplicate JSON key");
    }

    let (kind, meaning) = match answer.status {
        401 | 403 => (NotSentKind::Refused, "access denied"),
        429 => (
            NotSentKind::throttled(pace::wait_after_refusal(answer)),
            "too many requests",
        ),
        _ => return unknown(answer, code, why),
    };

    let code = code.unwrap_or(answer.status).to_string();
    let reason =
        refusal_code(answer.status).with(format_args!("status {}: {meaning}", answer.status));
    not_sent(kind, Some(code), reason)
}

fn refused(kind: NotSentKind, row: &Code) -> Outcome {
    not_sent(kind, Some(row.code.to_string()), row.reason())
}

fn unknown(answer: &Answer, code: Option<u16>, why: &str) -> Outcome {
    let shown = code.unwrap_or(answer.status).to_string();
    let reason = match code {
        Some(code) => format!("code {code}, status {}: {why}", answer.status),
        None => format!("status {}: {why}", answer.status),
    };
    Outcome::Unknown {
        code: Some(shown),
        reason: ReasonCode::UnclearResponse.with(reason),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::adapters::bizppurio::codes::CODES;

    const REFERENCE: &str = "ow-1";

    fn said(status: u16, body: &str, framed: bool) -> String {
        let answer = Answer {
            framed,
            ..Answer::for_tests(status, body)
        };
        let outcome = message(&answer, REFERENCE);
        let said = match outcome.clone() {
            Outcome::Accepted { vendor_ref, .. } => {
                format!("accepted {}", vendor_ref.unwrap_or_default())
            }
            Outcome::Rejected { code, .. } => format!("rejected {code}"),
            Outcome::NotSent { kind, .. } => format!("not sent {kind:?}"),
            Outcome::Unknown { .. } => "unknown".to_owned(),
        };
        if refuses_token(&outcome) {
            format!("{said}, token invalid")
        } else {
            said
        }
    }

    #[track_caller]
    fn check(status: u16, body: &str, wanted: &str) {
        assert_eq!(said(status, body, true), wanted, "{status} {body}");
    }

    #[test]
    fn accepted_needs_the_code_and_the_status() {
        check(
            200,
            r#"{"code":1000,"description":"success","refkey":"ow-1","messagekey":"k#1"}"#,
            "accepted k#1",
        );
        check(
            200,
            r#"{"code":"1000","refkey":"ow-1","messagekey":"k","new":[1]}"#,
            "accepted k",
        );
        check(200, r#"{"code":1000}"#, "accepted ");
        check(
            200,
            r#"{"code":1000,"refkey":"ow-2","messagekey":"k"}"#,
            "unknown",
        );
        check(200, r#"{"code":1000,"refkey":7}"#, "unknown");
        for status in [302, 307, 400, 401, 429, 500, 502] {
            check(
                status,
                r#"{"code":1000,"refkey":"ow-1","messagekey":"k"}"#,
                "unknown",
            );
        }
    }

    #[test]
    fn a_duplicate_key_proves_no_refusal() {
        for status in [401, 403, 429] {
            assert!(said(status, "{}", true).starts_with("not sent"));
            check(status, r#"{"code":1000,"code":3002}"#, "unknown");
        }
    }

    #[test]
    fn the_code_decides_whatever_the_status() {
        for status in [200, 400, 401, 500] {
            check(status, r#"{"code":2000,"refkey":"ow-1"}"#, "rejected 2000");
            check(
                status,
                r#"{"code":"3002"}"#,
                "not sent Refused, token invalid",
            );
            check(
                status,
                r#"{"code":3005,"refkey":""}"#,
                "not sent Refused, token invalid",
            );
            check(status, r#"{"code":3010}"#, "not sent Denied");
            check(
                status,
                r#"{"code":5002}"#,
                "not sent Throttled { wait: None, is_denial: false }",
            );
            check(status, r#"{"code":9000}"#, "unknown");
        }
    }

    #[test]
    fn every_row_is_read_as_its_class_says() {
        for row in CODES {
            let said = said(400, &format!(r#"{{"code":{}}}"#, row.code), true);
            let wanted = match row.class {
                Class::Accepted | Class::Unknown => "unknown",
                Class::Rejected => "rejected",
                Class::TokenInvalid | Class::Denied | Class::Throttled => "not sent",
            };
            assert!(said.starts_with(wanted), "{}: {said}", row.code);
        }
    }

    #[test]
    fn what_is_not_listed_proves_nothing() {
        for body in [
            "",
            "<html>",
            "{}",
            "[]",
            "null",
            r#"{"code":1001}"#,
            r#"{"code":"+1000"}"#,
            r#"{"code":1000.5}"#,
            r#"{"code":-1000}"#,
            r#"{"code":66536}"#,
            r#"{"code":null}"#,
            r#"{"code":1000"#,
            "\u{feff}{}",
        ] {
            for status in [200, 302, 307, 308, 400, 404, 500, 502, 503] {
                check(status, body, "unknown");
            }
        }
    }

    #[test]
    fn a_status_that_refuses_at_the_door_needs_no_code() {
        check(401, "", "not sent Refused");
        check(403, "<html>", "not sent Refused");
        check(403, r#"{"code":7777}"#, "not sent Refused");
        check(
            429,
            "<html>",
            "not sent Throttled { wait: None, is_denial: false }",
        );
    }

    #[test]
    fn a_body_without_a_length_is_believed_if_its_json_is_whole() {
        assert_eq!(said(200, r#"{"code":1000}"#, false), "accepted ");
        assert_eq!(said(200, r#"{"code":1000"#, false), "unknown");
        assert_eq!(said(401, "", false), "not sent Refused");
        assert_eq!(said(401, r#"{"code":1000}"#, false), "unknown");
    }
}
