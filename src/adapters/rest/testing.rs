//! Helpers for the adapters' tables of cases.

use serde_json::Value;

use crate::model::message::Outcome;
use crate::net::client::Answer;

pub(crate) fn answer(status: u16, body: &Value) -> Answer {
    Answer::for_tests(status, &body.to_string())
}

/// The variant's name, or the kind of a message that was not sent.
pub(crate) fn class(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Accepted { .. } => "Accepted".into(),
        Outcome::Rejected { .. } => "Rejected".into(),
        Outcome::Unknown { .. } => "Unknown".into(),
        Outcome::NotSent { kind, .. } => format!("{kind:?}"),
    }
}
