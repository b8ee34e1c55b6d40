//! Pausing, resuming and probing destinations.

use onceward_wire::Answer;

use super::actions::Fields;
use super::route::Handler;
use super::{Call, Route};
use crate::operator::destinations::flow::Flow;
use crate::operator::{Pause, Probe, Refusal, Resume};

pub(super) fn routes() -> Vec<Route> {
    vec![
        route("POST /v1/destinations/{destination}/pause", "pauseDestination", pause)
            .summary("Pause sending"),
        route("POST /v1/destinations/{destination}/resume", "resumeDestination", resume)
            .summary("Resume sending"),
        route("POST /v1/destinations/{destination}/probe", "probeDestination", probe)
            .summary("Test the connection now"),
    ]
}

fn route(endpoint: &'static str, operation_id: &'static str, handler: Handler) -> Route {
    Route::new(endpoint, operation_id, handler)
        .parameter::<String>("destination", "A destination's name, or `ALL`.")
        .body::<Fields>()
        .returns::<Flow>(200, "The resulting state.")
        .refuses(404, "The destination does not exist.")
        .refuses(409, "The current state does not allow this.")
}

fn pause(call: &Call<'_>) -> Result<Answer, Refusal> {
    let Fields { note, .. } = call.fields()?;
    call.reply(&Pause { destination: Some(call.subject()), note })
}

fn resume(call: &Call<'_>) -> Result<Answer, Refusal> {
    call.fields::<Fields>()?;
    call.reply(&Resume { destination: Some(call.subject()) })
}

fn probe(call: &Call<'_>) -> Result<Answer, Refusal> {
    call.fields::<Fields>()?;
    call.reply(&Probe { destination: Some(call.subject()) })
}
