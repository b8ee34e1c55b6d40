//! Releasing and cancelling the messages that a sending limit holds.

use onceward_wire::Answer;

use super::batches::Body;
use super::route::Handler;
use super::{Call, Route};
use crate::operations::messages::actions::outcome::Changed;
use crate::operations::{Action, Change, Held, Limit, Refusal};

pub(super) fn routes() -> Vec<Route> {
    vec![
        route(
            "POST /v1/limits/{limit}/release",
            "releaseOverLimit",
            |call| change(call, Action::Release),
        )
        .summary("Release the messages that a limit holds"),
        route(
            "POST /v1/limits/{limit}/cancel",
            "cancelOverLimit",
            |call| change(call, Action::Cancel),
        )
        .summary("Cancel the messages that a limit holds"),
    ]
}

fn route(endpoint: &'static str, operation_id: &'static str, handler: Handler) -> Route {
    Route::new(endpoint, operation_id, handler)
        .parameter::<Limit>("limit", "A key of `[limits]`.")
        .body::<Body>()
        .returns::<Changed>(200, "The number of changed messages.")
        .refuses(404, "The limit does not exist.")
}

fn change(call: &Call<'_>, action: Action) -> Result<Answer, Refusal> {
    let Body { dry_run, note } = call.fields()?;
    call.reply(&Change {
        held: Some(Held::OverLimit(Limit::parse(&call.subject())?)),
        action,
        dry_run,
        note,
        ..Change::default()
    })
}
