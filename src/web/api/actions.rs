//! Changing one message.

use onceward_wire::Answer;
use schemars::JsonSchema;
use serde::Deserialize;

use super::route::Handler;
use super::{Call, Route};
use crate::operations::messages::actions::lift::OperatorHold;
use crate::operations::messages::actions::outcome::Changed;
use crate::operations::{Action, Change, Fate, Kind, Refusal, Replace, Resend, Settle};
use crate::web::ask::json;

/// The options of an action.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Fields {
    /// Recorded in the audit log. Required to settle a message as `not_sent`.
    pub note: Option<String>,
    /// The message's source, if several have the key.
    source: Option<String>,
    /// Only for `release` and `replace`: ignore the scheduled time.
    now: bool,
    /// Only for `release`: cancel the other versions of the key, and send this one instead.
    replace: bool,
    /// Only for `release` and `replace`: confirms that the correction of an advertisement may be a
    /// notice, which passes the opt-outs from advertising.
    yes: bool,
    /// Only for `release`: lift only the hold that `hold` placed.
    operator_hold: Option<OperatorHold>,
    /// Only for `settle`, which requires it.
    fate: Option<Fate>,
}

/// The options of `settle`.
#[derive(Deserialize, JsonSchema)]
#[schemars(extend("required" = ["fate"]))]
struct Settlement(Fields);

pub(super) fn routes() -> Vec<Route> {
    vec![
        route("POST /v1/messages/{id}/hold", "holdMessage", |call| {
            change(call, Action::Hold)
        })
        .summary("Put a queued message on hold")
        .body::<Fields>(),
        route("POST /v1/messages/{id}/release", "releaseMessage", |call| {
            change(call, Action::Release)
        })
        .summary("Release a HELD or PARKED message")
        .body::<Fields>(),
        route("POST /v1/messages/{id}/replace", "replaceMessage", replace)
            .summary("Release a correction, and cancel the other versions of its key")
            .body::<Fields>(),
        route("POST /v1/messages/{id}/cancel", "cancelMessage", |call| {
            change(call, Action::Cancel)
        })
        .summary("Cancel an unsent message")
        .body::<Fields>(),
        route("POST /v1/messages/{id}/settle", "settleMessage", settle)
            .summary("Settle a message whose outcome is unknown")
            .body::<Settlement>(),
        route("POST /v1/messages/{id}/resend", "resendMessage", resend)
            .summary("Queue a copy of a message that provably failed")
            .body::<Fields>(),
    ]
}

/// A route that changes the message in its path.
pub(super) fn route(endpoint: &'static str, operation_id: &'static str, handler: Handler) -> Route {
    Route::new(endpoint, operation_id, handler)
        .parameter::<String>("id", "A message ID or a deduplication key.")
        .returns::<Changed>(200, "The change is stored.")
        .refuses(404, "The message does not exist.")
        .refuses(
            409,
            "The message's status does not allow this, or several sources have the key.",
        )
}

impl Fields {
    fn into_change(self, action: Action, message: String) -> Change {
        let action = if action == Action::Release && self.now {
            Action::ReleaseNow
        } else {
            action
        };
        Change {
            action,
            messages: vec![message],
            source: self.source,
            note: self.note,
            is_confirmed: self.yes,
            ..Change::default()
        }
    }
}

fn change(call: &Call<'_>, action: Action) -> Result<Answer, Refusal> {
    let mut fields: Fields = call.fields()?;
    if action != Action::Release {
        return changed(call.ask(&fields.into_change(action, call.subject()))?);
    }

    let replaces = fields.replace;
    let change = Change {
        operator_hold: fields.operator_hold.take(),
        ..fields.into_change(action, call.subject())
    };
    changed(if replaces {
        call.ask(&Replace::new(change))?
    } else {
        call.ask(&change)?
    })
}

fn replace(call: &Call<'_>) -> Result<Answer, Refusal> {
    let fields: Fields = call.fields()?;
    let change = fields.into_change(Action::Release, call.subject());
    changed(call.ask(&Replace::new(change))?)
}

fn resend(call: &Call<'_>) -> Result<Answer, Refusal> {
    let Fields { note, source, .. } = call.fields()?;
    let resent = call.ask(&Resend {
        messages: vec![call.subject()],
        source,
        note,
        ..Resend::default()
    })?;
    changed(resent.result)
}

fn settle(call: &Call<'_>) -> Result<Answer, Refusal> {
    let Settlement(Fields {
        note, source, fate, ..
    }) = call.fields()?;
    let fate = fate.ok_or_else(|| {
        Refusal::in_field(Kind::BadData, "fate", "must be sent, failed or not_sent")
    })?;

    changed(call.ask(&Settle {
        messages: vec![call.subject()],
        source,
        fate,
        note,
        dry_run: false,
    })?)
}

/// The response to a change of one message. If the message was not changed, it is an error.
pub(super) fn changed(changed: Changed) -> Result<Answer, Refusal> {
    match changed.refused.first() {
        None => Ok(json(200, &changed)),
        Some(refused) if refused.unknown => Err(Refusal::not_found(refused.why.clone())),
        Some(refused) => Err(Refusal::new(Kind::Conflict, refused.why.clone())),
    }
}
