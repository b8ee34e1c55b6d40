//! `POST /v1/messages/ID/reschedule`.

use onceward_wire::Answer;
use serde::Deserialize;

use super::ask::typed;
use crate::ingest;
use crate::operator::text::moment::future;
use crate::operator::{Kind, Operator, Refusal, Reschedule};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Body {
    not_before_ms: Option<i64>,
    at: Option<String>,
    source: Option<String>,
    note: Option<String>,
}

pub(super) fn answer(operator: &Operator, id: &str, body: &[u8], who: &str) -> Result<Answer, Refusal> {
    let Body { not_before_ms, at, source, note } = ingest::json::parse(body)?;
    let not_before_ms = match (not_before_ms, at) {
        (Some(ms), None) => ms,
        (None, Some(text)) => future(&text, &operator.settings.agent.timezone)?,
        _ => return Err(Refusal::new(Kind::BadData, "specify either not_before_ms or at")),
    };
    Ok(typed(operator, &Reschedule { message: id.to_owned(), not_before_ms, source, note }, who))
}
