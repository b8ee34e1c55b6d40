//! The documented Rust API, used as a program would. Most of the test is that this file compiles.

use onceward::{Kind, NewMessage, Put, Refusal};
use serde_json::json;

#[test]
fn a_program_can_build_and_match_the_documented_types() {
    let payload = json!({"text": "Hello"});
    let message = NewMessage {
        dedup_key: "K:1".into(),
        kind: "NOTICE".into(),
        recipient: "010-0000-0001".into(),
        payload: NewMessage::new("", "", "", &payload).payload,
        class: None,
        destination: None,
        ordering_key: None,
        priority: Some(1),
        not_before_ms: None,
        expires_at_ms: None,
        traceparent: None,
    };
    assert_eq!(message.validate(), Ok(()));
    assert_eq!(message.payload_text(), payload.to_string());

    let refusal = Refusal {
        kind: Kind::TryAgain,
        text: "busy".into(),
        field: None,
        line: None,
    };
    assert_eq!(refusal, Refusal::try_again("busy"));

    let is_temporary = match refusal.kind {
        Kind::Unavailable | Kind::Io | Kind::TryAgain => true,
        Kind::No
        | Kind::Usage
        | Kind::BadData
        | Kind::NotFound
        | Kind::Conflict
        | Kind::CannotCreate
        | Kind::NotPermitted
        | Kind::Settings => false,
    };
    assert!(is_temporary);
    assert_eq!(refusal.kind.codes(), (75, 503));

    let put = Put::New {
        message_id: "ow-1".into(),
        remarks: Vec::new(),
    };
    let id = match put {
        Put::New { message_id, .. } | Put::Same { message_id } => Ok(message_id),
        Put::OtherContent { message_id } => Err(message_id),
        Put::Bad { field, why } => Err(format!("{field}: {why}")),
    };
    assert_eq!(id.as_deref(), Ok("ow-1"));
}
