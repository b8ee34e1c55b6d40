//! The opt-out list.

use onceward_wire::Answer;

use super::call::{bad_parameter, number, unknown_parameter};
use super::route::Handler;
use super::{Call, Route};
use crate::operations::opt_outs::{OptOutPage, OptOutsChanged};
use crate::operations::{AddOptOuts, ListOptOuts, Refusal, RemoveOptOuts};
use crate::web::ask::json;

const LIMIT_MAX: u32 = 1_000;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::new("GET /v1/opt-outs", "listOptOuts", list)
            .summary("List opt-outs, newest first")
            .parameter::<String>(
                "recipient",
                "Only this recipient's opt-outs, in any spelling.",
            )
            .parameter::<bool>("reveal", "Do not mask recipients.")
            .parameter::<i64>("after", "`next` of the previous page.")
            .parameter::<u32>("limit", "Page size: 50 by default, and capped at 1,000.")
            .returns::<OptOutPage>(200, "A page of opt-outs."),
        change("POST /v1/opt-outs", "addOptOuts", add)
            .summary("Add opt-outs")
            .body::<AddOptOuts>(),
        change("POST /v1/opt-outs/remove", "removeOptOuts", remove)
            .summary("Remove the opt-outs that have exactly this scope")
            .body::<RemoveOptOuts>(),
    ]
}

fn change(endpoint: &'static str, operation_id: &'static str, handler: Handler) -> Route {
    Route::new(endpoint, operation_id, handler)
        .returns::<OptOutsChanged>(200, "The change is in effect for all recipients.")
        .returns::<OptOutsChanged>(
            422,
            "The change is in effect except for the recipients in `bad`. Or:",
        )
        .refuses(404, "The destination in `covers` does not exist.")
}

fn list(call: &Call<'_>) -> Result<Answer, Refusal> {
    let mut request = ListOptOuts::default();
    for (name, value) in call.head.parameters() {
        match &*name {
            // Without its `+`, the number would be another one, and the answer a wrong "not opted
            // out".
            "recipient" if value.starts_with(' ') => {
                return Err(bad_parameter(&name, "starts with a space; write + as %2B"));
            }
            "recipient" => request.recipient = Some(value.into_owned()),
            "reveal" => request.reveal = call.flag(&name)?,
            "after" => request.after = Some(number(&name, &value)?),
            "limit" => request.limit = LIMIT_MAX.min(number(&name, &value)?),
            _ => return Err(unknown_parameter(&name)),
        }
    }
    call.reply(&request)
}

fn add(call: &Call<'_>) -> Result<Answer, Refusal> {
    call.ask(&call.fields::<AddOptOuts>()?).map(changed)
}

fn remove(call: &Call<'_>) -> Result<Answer, Refusal> {
    call.ask(&call.fields::<RemoveOptOuts>()?).map(changed)
}

/// The response to a change. It is 422 if any recipient was rejected, so that a caller that only
/// checks the status does not miss one who is still unprotected.
fn changed(result: OptOutsChanged) -> Answer {
    json(if result.bad.is_empty() { 200 } else { 422 }, &result)
}
