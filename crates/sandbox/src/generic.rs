//! The generic API: a message is any JSON that is posted anywhere.

use onceward_wire::{Answer, Head};
use serde_json::{Value, json};

use crate::message::Message;

/// Finds id and recipient under the names that are usual for them.
pub(crate) fn read(head: &Head, body: &[u8]) -> Message {
    let fields: Value = serde_json::from_slice(body).unwrap_or_default();
    let text =
        |names: &[&str]| names.iter().find_map(|name| fields[name].as_str()).unwrap_or_default().to_owned();
    let id = head.header("X-Reference").map(str::to_owned);
    Message {
        id: id.unwrap_or_else(|| text(&["reference", "message_id"])),
        recipient: text(&["recipient", "to", "phone"]),
        ..Message::default()
    }
}

pub(crate) fn accepted(id: &str) -> Answer {
    Answer::json(200, json!({"code": 1000, "id": format!("sandbox-{id}")}).to_string())
}

pub(crate) fn look_up(accepted: bool) -> Answer {
    match accepted {
        true => Answer::json(200, r#"{"state":"accepted"}"#),
        false => Answer::json(404, r#"{"state":"unknown"}"#),
    }
}
