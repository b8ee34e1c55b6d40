//! The generic API: a message is any JSON that is posted anywhere.

use onceward_wire::{Answer, Head};
use serde_json::{Value, json};

use crate::message::Message;

/// Finds the id and the recipient under their usual names.
pub(crate) fn read(head: &Head, body: &[u8]) -> Message {
    let fields: Value = serde_json::from_slice(body).unwrap_or_default();
    let text = |names: &[&str]| {
        names
            .iter()
            .find_map(|name| fields[name].as_str())
            .unwrap_or_default()
            .to_owned()
    };

    let in_body = Some(text(&["reference", "message_id"])).filter(|id| !id.is_empty());
    let id = head
        .header("X-Reference")
        .or(in_body.as_deref())
        .or(head.header("Idempotency-Key"));

    let recipient = match head.path() {
        "/sandbox/sens" => fields["messages"][0]["to"]
            .as_str()
            .unwrap_or_default()
            .to_owned(),
        "/sandbox/aligo" => Head::form(body)
            .filter(|(name, _)| name == "receiver")
            .map(|(_, to)| to)
            .collect(),
        _ => text(&["recipient", "to", "phone"]),
    };

    Message {
        id: id.unwrap_or_default().to_owned(),
        recipient,
        ..Message::default()
    }
}

pub(crate) fn accepted(path: &str, id: &str) -> Answer {
    let id = format!("sandbox-{id}");
    let (status, body) = match path {
        "/sandbox/sens" => (
            202,
            json!({"statusCode": "202", "statusName": "success", "requestId": id}),
        ),
        "/sandbox/aligo" => (
            200,
            json!({"result_code": "1", "success_cnt": 1, "error_cnt": 0, "msg_id": id}),
        ),
        _ => (200, json!({"code": 1000, "id": id})),
    };
    Answer::json(status, body.to_string())
}

pub(crate) fn look_up(accepted: bool) -> Answer {
    if accepted {
        Answer::json(200, r#"{"state":"accepted"}"#)
    } else {
        Answer::json(404, r#"{"state":"unknown"}"#)
    }
}
