//! The state of the agent.

use onceward_wire::Answer;
use prometheus_client::encoding::prometheus_text::CONTENT_TYPE;

use super::{Call, Route};
use crate::operations::health::status::Overview;
use crate::operations::{GetStatus, Metrics, Refusal};

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::new("GET /v1/status", "getStatus", status)
            .summary("Get the state of the queue, the destinations and the sources")
            .parameter::<String>("destination", "Only this destination.")
            .parameter::<bool>("by_age", "Also count queued messages by age.")
            .returns::<Overview>(200, "The current state.")
            .refuses(404, "The destination does not exist."),
        Route::new("GET /metrics", "getMetrics", metrics)
            .summary("Get Prometheus metrics")
            .returns_text(200, "The metrics in the text exposition format."),
        Route::new("GET /healthz", "checkLiveness", |_| {
            Ok(Answer::text(200, "ok\n"))
        })
        .summary("Check liveness")
        .without_token()
        .returns_text(200, "The agent is running."),
        Route::new("GET /readyz", "checkReadiness", ready)
            .summary("Check readiness")
            .without_token()
            .returns_text(200, "The agent can write to its database."),
    ]
}

fn status(call: &Call<'_>) -> Result<Answer, Refusal> {
    call.reply(&GetStatus {
        destination: call.text("destination"),
        by_age: call.flag("by_age")?,
    })
}

fn metrics(call: &Call<'_>) -> Result<Answer, Refusal> {
    Ok(Answer::new(200, CONTENT_TYPE, call.ask(&Metrics {})?))
}

fn ready(call: &Call<'_>) -> Result<Answer, Refusal> {
    call.operator.write(|_| Ok(()))?;
    Ok(Answer::text(200, "ready\n"))
}
