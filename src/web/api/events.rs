//! `GET /v1/events`.

use onceward_wire::{Answer, Head};
use schemars::json_schema;

use super::call::{bad_parameter, number, unknown_parameter};
use super::{Call, Route};
use crate::config::parse_duration;
use crate::operations::messages::queries::events::EventPage;
use crate::operations::{Kind, ReadEvents, Refusal};
use crate::web::ask::json;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::new("GET /v1/events", "listEvents", list)
            .summary("List status and delivery changes, oldest first")
            .parameter::<String>(
                "after",
                "A cursor, or `now`. By default, the list starts with the oldest event.",
            )
            .parameter::<String>("wait", "How long to wait for an event, such as `30s`. At most `60s`.")
            .parameter_with(
                "limit",
                "Page size.",
                |_| json_schema!({"type": "integer", "minimum": 1, "maximum": 1000, "default": 100}),
            )
            .returns::<EventPage>(200, "A page of events.")
            .refuses(410, "The cursor is no longer valid, for example after a restore."),
    ]
}

fn list(call: &Call<'_>) -> Result<Answer, Refusal> {
    match call.ask(&parse(call.head)?) {
        Ok(page) => Ok(json(200, &page)),
        Err(invalid_cursor) if invalid_cursor.kind == Kind::Conflict => {
            Ok(json(410, &invalid_cursor))
        }
        Err(refusal) => Err(refusal),
    }
}

fn parse(head: &Head) -> Result<ReadEvents, Refusal> {
    let mut request = ReadEvents::default();
    for (name, value) in head.parameters() {
        match &*name {
            "after" => request.after = Some(value.into_owned()),
            "wait" => {
                request.wait = parse_duration(&value)
                    .ok_or_else(|| bad_parameter(&name, "is not a duration like 30s"))?
            }
            "limit" => request.limit = Some(number(&name, &value)?),
            _ => return Err(unknown_parameter(&name)),
        }
    }
    Ok(request)
}
