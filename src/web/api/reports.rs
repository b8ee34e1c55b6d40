//! Vendors' webhooks. The destination's adapter authenticates the request and defines its format.

use onceward_wire::Answer;
use serde_json::{Map, Value};

use super::route::Content;
use super::{Call, Route};
use crate::adapters::contract::WebhookRequest;
use crate::base::clock;
use crate::operations::Refusal;

const SECRET: &str = "The destination's `reports.webhook_secret`.";

pub(super) fn routes() -> Vec<Route> {
    let form = Content::of::<Map<String, Value>>(
        "application/x-www-form-urlencoded",
        "In the vendor's format.",
    );
    vec![
        route("POST /v1/reports/{destination}", "postSignedReports")
            .summary("Receive delivery reports that are authenticated by a header")
            .body::<Value>()
            .body_as(form),
        route("POST /v1/reports/{destination}/{secret}", "postReports")
            .summary("Receive delivery reports that are authenticated by the URL")
            .parameter::<String>("secret", SECRET)
            .body::<Value>()
            .body_as(form),
        route("GET /v1/reports/{destination}/{secret}", "reportByQuery")
            .summary("Receive a delivery report in the query")
            .parameter::<String>("secret", SECRET)
            .refuses(422, "The query is not a report."),
    ]
}

fn route(endpoint: &'static str, operation_id: &'static str) -> Route {
    Route::new(endpoint, operation_id, receive)
        .without_token()
        .parameter::<String>("destination", "The destination's name.")
        .returns_text(200, "The reports are stored.")
        .refuses(
            404,
            "The destination has no webhook, or the secret or signature is wrong.",
        )
}

fn receive(call: &Call<'_>) -> Result<Answer, Refusal> {
    let request = WebhookRequest {
        method: call.method,
        path: &call.arguments[1..],
        query: call.head.query(),
        headers: call.head.headers(),
        body: call.body,
        now_ms: clock::wall_ms(),
    };
    call.operator.take_webhook(&call.subject(), &request)?;
    Ok(Answer::text(200, "ok\n"))
}
