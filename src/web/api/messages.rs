//! Submitting and retrieving messages.

use onceward_wire::Answer;
use schemars::JsonSchema;
use serde::Serialize;

use super::route::Content;
use super::{Call, ORIGIN, Route};
use crate::ingest;
use crate::ingest::json::Invalid;
use crate::ingest::new_message::NewMessage;
use crate::model::unused::{EMPTY_BODY, UnusedInput};
use crate::operations::messages::intake::enqueue::Put;
use crate::operations::messages::intake::known::PutWithStatus;
use crate::operations::messages::queries::show::Story;
use crate::operations::{Enqueue, Kind, Refusal, Show};
use crate::web::ask::json;

/// Maximum entries of unused input per request. Only a body that consists of junk has more lines.
const BATCH_NOTED_MAX: usize = 20_000;
const BATCH_TYPE: &str = "application/x-ndjson";

/// The response to a batch.
#[derive(Serialize, JsonSchema)]
struct BatchResult<'a> {
    /// One result per message, in request order.
    messages: Vec<PutWithStatus<'a>>,
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::new("POST /v1/messages", "sendMessage", enqueue)
            .summary("Queue a message or a batch. Retrying is safe")
            .body::<NewMessage>()
            .body_as(Content::of::<String>(
                BATCH_TYPE,
                "A batch has one JSON object per line, and may be empty.",
            ))
            .returns::<PutWithStatus>(201, "The message is queued.")
            .returns::<PutWithStatus>(200, "The message already exists.")
            .returns::<BatchResult>(200, "A batch always gets this status.")
            .returns::<PutWithStatus>(
                409,
                "The key exists with different content. The new message is HELD.",
            )
            .returns::<PutWithStatus>(
                422,
                "If it is JSON, `field` and `why` describe the problem.",
            ),
        Route::new("GET /v1/messages/{id}", "getMessage", show)
            .summary("Get a message and its history")
            .parameter::<String>("id", "A message ID or a deduplication key.")
            .parameter::<String>("source", "The message's source, if several have the key.")
            .parameter::<bool>("reveal", "Include the recipient and the content.")
            .returns::<Story>(200, "The message.")
            .refuses(404, "The message does not exist.")
            .refuses(409, "Several sources have the key."),
    ]
}

fn show(call: &Call<'_>) -> Result<Answer, Refusal> {
    call.reply(&Show {
        message: call.subject(),
        source: call.text("source"),
        reveal: call.flag("reveal")?,
    })
}

/// Queues the messages of a body. A single message's result determines the HTTP status. A batch
/// gets 200 and a list of results.
fn enqueue(call: &Call<'_>) -> Result<Answer, Refusal> {
    let parsed = ingest::json::body(call.body)
        .map_err(|error| Refusal::new(Kind::BadData, error))
        .inspect_err(|refusal| call.note_unused(vec![refusal.as_unused(ORIGIN, None)]))?;

    // A failed encoder can leave the body empty, as PHP's does for a name that was cut.
    if parsed.is_empty() && !is_declared_batch(call) {
        call.note_unused(vec![UnusedInput::new(ORIGIN, None, "", EMPTY_BODY)]);
    }

    // A valid message has `None` here until the agent has answered.
    let mut results: Vec<Option<Put>> = Vec::new();
    let mut messages = Vec::new();
    let mut addresses = Vec::new();
    for message in parsed {
        match message {
            Ok(message) => {
                addresses.push((Some(message.dedup_key.clone()), message.recipient.clone()));
                messages.push(message);
                results.push(None);
            }
            Err(Invalid {
                key,
                recipient,
                error,
            }) => {
                addresses.push((key, recipient));
                results.push(Some(error.into()));
            }
        }
    }

    let region = call.operator.settings.agent.region;
    let done = call.ask(&Enqueue { messages }).inspect_err(|refusal| {
        let noted = addresses.iter().take(BATCH_NOTED_MAX);
        let unused = noted.map(|(key, to)| {
            refusal
                .as_unused(ORIGIN, key.as_deref())
                .for_recipient(to, region)
        });
        if refusal.kind == Kind::TryAgain {
            // The disk may have stalled, and the inbox is usually on it too.
            call.operator.note_unused_later(unused.collect());
        } else {
            call.note_unused(unused.collect());
        }
    })?;
    let mut put = done.messages.iter().cloned();
    let results: Vec<Put> = results
        .into_iter()
        .filter_map(|bad| bad.or_else(|| put.next()))
        .collect();

    let refused = results
        .iter()
        .zip(&addresses)
        .filter_map(|(put, (key, to))| match put {
            Put::Bad { field, why } => {
                Some(UnusedInput::new(ORIGIN, key.as_deref(), field, why).for_recipient(to, region))
            }
            _ => None,
        });
    call.note_unused(refused.take(BATCH_NOTED_MAX).collect());

    let [one] = results.as_slice() else {
        let results: Vec<_> = results.iter().map(|put| done.with_status(put)).collect();
        return Ok(json(200, &BatchResult { messages: results }));
    };
    let status = match one {
        Put::New { .. } => 201,
        Put::Same { .. } => 200,
        Put::OtherContent { .. } => 409,
        Put::Bad { .. } => 422,
    };
    Ok(json(status, &done.with_status(one)))
}

fn is_declared_batch(call: &Call<'_>) -> bool {
    let content_type = call.head.header("Content-Type").unwrap_or_default();
    let media_type = content_type.split(';').next().unwrap_or_default();
    media_type.trim().eq_ignore_ascii_case(BATCH_TYPE)
}
