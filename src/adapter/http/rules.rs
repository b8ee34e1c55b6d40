//! What an answer means by the rules of the settings: `not_sent`, then `rejected`, then `accepted`, else unknown.

use serde_json::Value;

use crate::adapter::client::Answer;
use crate::adapter::{not_sent, pace, refusal_code, short_text};
use crate::config::{HttpSettings, LookUpSettings, Match};
use crate::lifecycle::Status;
use crate::message::{NotSentKind, Outcome};
use crate::reason::ReasonCode;
use crate::reports::LookedUp;

/// Reads one whole answer.
pub fn read(settings: &HttpSettings, answer: &Answer) -> Outcome {
    let unknown = |why: &str| Outcome::Unknown {
        code: Some(answer.status.to_string()),
        reason: ReasonCode::UnclearResponse.with(format_args!("status {}: {why}", answer.status)),
    };
    let not_sent = |kind, code, why: &str| {
        not_sent(
            kind,
            Some(code),
            refusal_code(answer.status).with(format_args!("status {}{why}", answer.status)),
        )
    };
    match answer.status {
        // They ask for the same request elsewhere, so nothing was done.
        307 | 308 => {
            let why = ": redirected, not followed; set `url` to the new address";
            return not_sent(NotSentKind::Refused, answer.status.to_string(), why);
        }
        // These may follow work that was done, so no rule may call them *not sent*.
        301..=303 => return unknown("redirected, not followed; set `url` to the new address"),
        _ => {}
    }
    let json = answer.json();
    for (name, rule) in
        [("not_sent", &settings.not_sent), ("rejected", &settings.rejected), ("accepted", &settings.accepted)]
    {
        match holds(rule, answer.status, json.as_ref()) {
            Some(false) => continue,
            None => {
                let why = format!("the rule {name} needs JSON, but the response is truncated or is not JSON");
                return unknown(&why);
            }
            Some(true) => {}
        }
        let (code, why) = (code(rule, answer, json.as_ref()), format!(", which the settings list as {name}"));
        return match name {
            "not_sent" if answer.status == 429 => {
                not_sent(NotSentKind::Throttled(pace::wait_after_refusal(answer)), code, &why)
            }
            "not_sent" => not_sent(NotSentKind::Refused, code, &why),
            "rejected" => Outcome::Rejected {
                code,
                reason: ReasonCode::VendorRejected.with(format_args!("status {}{why}", answer.status)),
            },
            _ => Outcome::Accepted {
                code,
                vendor_ref: vendor_ref(settings.vendor_ref.as_deref(), json.as_ref()),
            },
        };
    }
    unknown("no rule in the settings matches this response")
}

/// What a look-up's answer says: exactly one rule must hold.
pub fn read_look_up(settings: &LookUpSettings, pointer: Option<&str>, answer: &Answer) -> Option<LookedUp> {
    let json = answer.json();
    let LookUpSettings { accepted, rejected, never_received, .. } = settings;
    let rules = [(accepted, Status::Sent), (rejected, Status::Failed), (never_received, Status::Pending)];
    let mut found = rules.iter().filter(|(rule, _)| holds(rule, answer.status, json.as_ref()) == Some(true));
    let (Some((rule, status)), None) = (found.next(), found.next()) else { return None };
    let vendor_ref = vendor_ref(pointer, json.as_ref()).filter(|_| *status == Status::Sent);
    Some(LookedUp { status: *status, code: code(rule, answer, json.as_ref()), vendor_ref })
}

/// Whether a rule holds; none if it asks for JSON, and there is none that can be trusted.
fn holds(rule: &Match, status: u16, json: Option<&Value>) -> Option<bool> {
    if !rule.status.iter().any(|statuses| statuses.contains(&status)) {
        return Some(false);
    }
    let Some((pointer, wanted)) = &rule.json else { return Some(true) };
    let found = json?.pointer(pointer);
    Some(found.is_some_and(|found| wanted.iter().any(|wanted| same(wanted, found))))
}

/// The receiver's own code, where the rule names its place; otherwise the status.
fn code(rule: &Match, answer: &Answer, json: Option<&Value>) -> String {
    let found = rule.json.as_ref().and_then(|(pointer, _)| short_text(json?.pointer(pointer)?));
    found.unwrap_or_else(|| answer.status.to_string())
}

fn vendor_ref(pointer: Option<&str>, json: Option<&Value>) -> Option<String> {
    short_text(json?.pointer(pointer?)?)
}

/// Equal as JSON; vendors write codes as numbers and as text, so `1000`, `1000.0` and `"1000"` are one.
fn same(wanted: &Value, found: &Value) -> bool {
    match (wanted, found) {
        (Value::Number(wanted), Value::Number(found)) => {
            wanted == found || ((wanted.is_f64() || found.is_f64()) && wanted.as_f64() == found.as_f64())
        }
        (Value::Number(number), Value::String(text)) | (Value::String(text), Value::Number(number)) => {
            number.to_string() == *text
        }
        _ => wanted == found,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use std::time::Duration;

    fn rule(statuses: &[u16], json: Option<(&str, Value)>) -> Match {
        Match {
            status: statuses.iter().map(|&status| status..=status).collect(),
            json: json.map(|(pointer, value)| (pointer.to_owned(), vec![value])),
        }
    }

    fn settings() -> HttpSettings {
        HttpSettings {
            headers: Vec::new(),
            reference_header: String::new(),
            reference_bytes_max: 100,
            body: None,
            content_type: "application/json".into(),
            accepted: rule(&[200], Some(("/code", json!(1000)))),
            rejected: rule(&[200, 422], Some(("/code", json!(9)))),
            not_sent: rule(&[401, 429, 307, 302], None),
            vendor_ref: Some("/id".into()),
            idempotency_header: String::new(),
            idempotency_window: std::time::Duration::ZERO,
            lookup: None,
        }
    }

    fn answer(status: u16, body: &str, framed: bool) -> Answer {
        let headers = vec![("retry-after".to_owned(), "5".to_owned())];
        Answer { status, body: body.into(), framed, headers }
    }

    #[track_caller]
    fn check(status: u16, body: &str, wanted: &str) {
        let said = match read(&settings(), &answer(status, body, true)) {
            Outcome::Accepted { code, vendor_ref } => format!("accepted {code} {vendor_ref:?}"),
            Outcome::Rejected { code, .. } => format!("rejected {code}"),
            Outcome::NotSent { kind, .. } => format!("not sent {kind:?}"),
            Outcome::Unknown { .. } => "unknown".to_owned(),
        };
        assert_eq!(said, wanted, "{status} {body}");
    }

    #[test]
    fn rules_are_read_in_their_order() {
        check(200, r#"{"code":1000,"id":"v1"}"#, r#"accepted 1000 Some("v1")"#);
        check(200, r#"{"code":"1000","id":7}"#, r#"accepted 1000 Some("7")"#);
        check(200, r#"{"code":1000.0}"#, "accepted 1000.0 None");
        check(200, r#"{"code":9}"#, "rejected 9");
        check(200, r#"{"code":8}"#, "unknown");
        check(200, r#"{}"#, "unknown");
        check(200, "<html>", "unknown");
        check(422, r#"{"code":9}"#, "rejected 9");
        check(422, r#"{"code":1000}"#, "unknown");
        check(401, "", "not sent Refused");
        check(500, r#"{"code":1000}"#, "unknown");
        let wait = NotSentKind::Throttled(Some(Duration::from_secs(5)));
        check(429, "<html>", &format!("not sent {wait:?}"));
    }

    #[test]
    fn redirects_follow_f15_whatever_the_rules_say() {
        check(307, "", "not sent Refused");
        check(308, "", "not sent Refused");
        for status in [301, 302, 303] {
            check(status, r#"{"code":1000}"#, "unknown");
        }
    }

    #[test]
    fn a_body_without_a_length_is_believed_if_its_json_is_whole() {
        let read = |status, body| read(&settings(), &answer(status, body, false));
        assert!(matches!(read(200, r#"{"code":1000}"#), Outcome::Accepted { .. }));
        assert!(matches!(read(200, r#"{"code":1000"#), Outcome::Unknown { .. }));
        assert!(
            matches!(read(401, r#"{"code"#), Outcome::NotSent { .. }),
            "the status alone is this rule's evidence"
        );
    }

    #[test]
    fn a_look_up_is_believed_only_where_exactly_one_rule_holds() {
        let lookup = LookUpSettings {
            url: String::new(),
            accepted: rule(&[200], Some(("/state", json!("taken")))),
            rejected: rule(&[200, 409], Some(("/code", json!(9)))),
            never_received: rule(&[404], None),
            never_received_after: Duration::from_secs(600),
        };
        let check = |status, body: &str, framed| {
            let mut answer = answer(status, body, true);
            answer.framed = framed;
            match read_look_up(&lookup, Some("/id"), &answer) {
                Some(LookedUp { status, code, vendor_ref }) => {
                    format!("{status} {code} {}", vendor_ref.unwrap_or_default())
                }
                None => "unclear".to_owned(),
            }
        };
        assert_eq!(check(200, r#"{"state":"taken","id":"v1"}"#, true), "SENT taken v1");
        assert_eq!(check(409, r#"{"code":9}"#, true), "FAILED 9 ");
        assert_eq!(check(404, "<html>", true), "PENDING 404 ");
        assert_eq!(check(200, r#"{"state":"taken","code":9}"#, true), "unclear", "two rules hold");
        assert_eq!(check(200, r#"{"state":"taken""#, false), "unclear", "cut");
        assert_eq!(check(200, r#"{"state":"never","state":"taken"}"#, true), "unclear", "it says two things");
        for status in [200, 302, 401, 429, 500, 503] {
            assert_eq!(check(status, "", true), "unclear", "{status}");
        }
    }
}
