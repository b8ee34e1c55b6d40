//! `POST /v1/ask/NAME`: how commands reach a running agent. The request and its response or refusal are JSON.

use onceward_wire::Answer;
use serde::Serialize;

use crate::operations::{Operator, Refusal};

pub fn by_name(operator: &Operator, name: &str, body: &[u8], who: &str) -> Answer {
    operator
        .answer(name, body, who)
        .map_or_else(|refusal| refused(&refusal), |answer| Answer::json(200, answer))
}

/// A refusal, with the HTTP status of its kind.
pub fn refused(refusal: &Refusal) -> Answer {
    let status = refusal.kind.codes().1;
    let answer = json(status, refusal);
    if status == 503 { answer.header("Retry-After", "10") } else { answer }
}

pub fn json(status: u16, value: &impl Serialize) -> Answer {
    match serde_json::to_vec(value) {
        Ok(body) => Answer::json(status, body),
        Err(error) => Answer::text(500, format!("Cannot serialize the response as JSON: {error}\n")),
    }
}
