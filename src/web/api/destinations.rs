//! Pausing, resuming and probing destinations.

use onceward_wire::Answer;

use super::actions::Fields;
use super::route::Handler;
use super::{Call, Route};
use crate::operations::destinations::all_servers::AllServersState;
use crate::operations::destinations::flow::Flow;
use crate::operations::{Pause, Probe, Refusal, Resume, SwitchAllServers};

pub(super) fn routes() -> Vec<Route> {
    vec![
        route::<Flow>(
            "POST /v1/destinations/{destination}/pause",
            "pauseDestination",
            pause,
        )
        .summary("Pause sending"),
        route::<Flow>(
            "POST /v1/destinations/{destination}/resume",
            "resumeDestination",
            resume,
        )
        .summary("Resume sending"),
        route::<Flow>(
            "POST /v1/destinations/{destination}/probe",
            "probeDestination",
            probe,
        )
        .summary("Test the connection now"),
        route::<AllServersState>(
            "POST /v1/destinations/{destination}/pause-all-servers",
            "pauseAllServers",
            |call| switch_all(call, true),
        )
        .summary("Pause sending on all servers"),
        route::<AllServersState>(
            "POST /v1/destinations/{destination}/resume-all-servers",
            "resumeAllServers",
            |call| switch_all(call, false),
        )
        .summary("Resume sending on all servers"),
    ]
}

fn route<T: schemars::JsonSchema>(
    endpoint: &'static str,
    operation_id: &'static str,
    handler: Handler,
) -> Route {
    Route::new(endpoint, operation_id, handler)
        .parameter::<String>("destination", "A destination's name, or `ALL`.")
        .body::<Fields>()
        .returns::<T>(200, "The resulting state.")
        .refuses(404, "The destination does not exist.")
        .refuses(409, "The current state does not allow this.")
}

fn pause(call: &Call<'_>) -> Result<Answer, Refusal> {
    let Fields { note, .. } = call.fields()?;
    call.reply(&Pause {
        destination: Some(call.subject()),
        note,
    })
}

fn resume(call: &Call<'_>) -> Result<Answer, Refusal> {
    call.fields::<Fields>()?;
    call.reply(&Resume {
        destination: Some(call.subject()),
    })
}

fn probe(call: &Call<'_>) -> Result<Answer, Refusal> {
    call.fields::<Fields>()?;
    call.reply(&Probe {
        destination: Some(call.subject()),
    })
}

fn switch_all(call: &Call<'_>, pause: bool) -> Result<Answer, Refusal> {
    let Fields { note, .. } = call.fields()?;
    call.reply(&SwitchAllServers {
        pause,
        destination: Some(call.subject()),
        note,
    })
}
