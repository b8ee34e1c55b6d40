//! Moving a message to another time.

use onceward_wire::Answer;
use schemars::JsonSchema;
use serde::Deserialize;

use super::{Call, Route, actions};
use crate::operations::text::moment::future;
use crate::operations::{Kind, Refusal, Reschedule};

/// Has either `not_before_ms` or `at`.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(extend("oneOf" = [
    {"required": ["not_before_ms"], "properties": {"not_before_ms": {"type": "integer"}}},
    {"required": ["at"], "properties": {"at": {"type": "string"}}},
]))]
struct Body {
    /// The new time, which must be in the future.
    not_before_ms: Option<i64>,
    /// The new time as text, such as `tomorrow 09:00`.
    at: Option<String>,
    /// The message's source, if several have the key.
    source: Option<String>,
    /// Recorded in the audit log.
    note: Option<String>,
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        actions::route(
            "POST /v1/messages/{id}/reschedule",
            "rescheduleMessage",
            reschedule,
        )
        .summary("Move an unsent message to another time")
        .body::<Body>(),
    ]
}

fn reschedule(call: &Call<'_>) -> Result<Answer, Refusal> {
    let Body {
        not_before_ms,
        at,
        source,
        note,
    } = call.fields()?;
    let not_before_ms = match (not_before_ms, at) {
        (Some(ms), None) => ms,
        (None, Some(text)) => future(&text, &call.operator.settings.agent.timezone)?,
        _ => {
            return Err(Refusal::new(
                Kind::BadData,
                "specify either not_before_ms or at",
            ));
        }
    };

    call.reply(&Reschedule {
        message: call.subject(),
        not_before_ms,
        source,
        note,
        is_from_application: true,
    })
}
