//! `GET /v1/events`.

use onceward_wire::{Answer, Head};

use super::ask::json;
use crate::config::parse_duration;
use crate::operator::{Kind, Operator, ReadEvents, Refusal, Request};

pub(super) fn answer(operator: &Operator, head: &Head, who: &str) -> Result<Answer, Refusal> {
    match parse(head)?.answer(operator, who) {
        Ok(page) => Ok(json(200, &page)),
        Err(invalid_cursor) if invalid_cursor.kind == Kind::Conflict => Ok(json(410, &invalid_cursor)),
        Err(refusal) => Err(refusal),
    }
}

fn parse(head: &Head) -> Result<ReadEvents, Refusal> {
    let mut request = ReadEvents::default();
    for (name, value) in head.parameters() {
        let bad = |text| Refusal::in_field(Kind::Usage, &name, text);
        match &*name {
            "after" => request.after = Some(value.into_owned()),
            "wait" => {
                request.wait = parse_duration(&value).ok_or_else(|| bad("is not a duration like 30s"))?
            }
            "limit" => request.limit = Some(value.parse().map_err(|_| bad("is not a number"))?),
            _ => return Err(bad("is not a known parameter")),
        }
    }
    Ok(request)
}
