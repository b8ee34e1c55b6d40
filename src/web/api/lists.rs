//! Listing messages, as JSON pages and as a CSV file.

use onceward_wire::Answer;

use super::call::{bad_parameter, number, unknown_parameter};
use super::route::Handler;
use super::{Call, Route};
use crate::lists::BatchName;
use crate::model::lifecycle::Status;
use crate::operations::messages::queries::queue::Page;
use crate::operations::text::days;
use crate::operations::text::moment::{Towards, moment};
use crate::operations::{Filter, Queue, Refusal};
use crate::web::downloads::MessageFile;

pub(super) fn routes() -> Vec<Route> {
    vec![
        filtered("GET /v1/messages", "listMessages", |call| {
            call.reply(&parse(call, &[])?)
        })
        .summary("List messages, newest first")
        .parameter::<i64>("after", "`next` of the previous page.")
        .parameter::<i64>(
            "limit",
            "Page size: 50 by default. Large values are capped.",
        )
        .returns::<Page>(200, "A page of messages."),
        filtered("GET /v1/messages.csv", "listMessagesAsCsv", export)
            .summary("Download messages as a spreadsheet")
            .parameter::<bool>("reveal", "Do not mask recipients.")
            .returns_csv("All matching messages."),
    ]
}

/// A route that takes the filters of `onceward queue`.
pub(super) fn filtered(
    endpoint: &'static str,
    operation_id: &'static str,
    handler: Handler,
) -> Route {
    Route::new(endpoint, operation_id, handler)
        .parameter::<Vec<Status>>("state", "Only these statuses.")
        .parameter::<String>("source", "Only this source.")
        .parameter::<String>(
            "to",
            "Only this recipient, or numbers that end in these digits.",
        )
        .parameter::<String>(
            "key",
            "Only this deduplication key. A trailing `*` matches any text.",
        )
        .parameter::<String>("batch", "Only this list. Excludes `key`.")
        .parameter::<String>("kind", "Only this kind.")
        .parameter::<String>("dest", "Only this destination.")
        .parameter::<String>(
            "since",
            "Only messages since this time, such as `2h` or `2026-01-31`.",
        )
        .parameter::<bool>(
            "undelivered",
            "Only messages that were reported as undelivered.",
        )
        .parameter::<bool>("trouble", "Only messages that need attention.")
        .parameter::<String>("from", "Only messages sent or due on or after this local day, such as `2026-01-31` or `yesterday`.")
        .parameter::<String>("until", "Only messages sent or due on or before this local day.")
        .parameter::<bool>("delivered", "Only messages that were reported as delivered.")
        .parameter::<bool>("no_lists", "Leave out the messages of lists.")
        .refuses(404, "The source or destination does not exist.")
}

fn export(call: &Call<'_>) -> Result<Answer, Refusal> {
    for name in ["after", "limit"] {
        if call.text(name).is_some() {
            let problem = "does not apply to a file, which has all matching messages";
            return Err(bad_parameter(name, problem));
        }
    }

    let file = MessageFile {
        selection: parse(call, &["reveal", "lang"])?.filter,
        reveal: call.flag("reveal")?,
        language: call.language()?,
    };
    file.answer(call.operator, call.who)
}

/// Parses the query's filters. `others` are the parameters that the caller reads itself.
pub(super) fn parse(call: &Call<'_>, others: &[&str]) -> Result<Queue, Refusal> {
    let mut filter = Filter::default();
    let mut after = None;
    let mut limit = 0;
    let zone = &call.operator.settings.agent.timezone;

    for (name, value) in call.head.parameters() {
        let text = Some(value.to_string());
        match &*name {
            "state" => {
                for state in value.split(',') {
                    let status = Status::parse(state)
                        .ok_or_else(|| bad_parameter(&name, "is not a state"))?;
                    filter.states.push(status);
                }
            }
            "source" => filter.source = text,
            "to" => filter.to = text,
            "key" => filter.key = text,
            "batch" if call.text("key").is_some() => {
                return Err(bad_parameter(&name, "cannot be combined with key"));
            }
            "batch" => filter.key = Some(BatchName::pattern(&value)?),
            "kind" => filter.kind = text,
            "dest" => filter.destination = text,
            "since" => filter.since_ms = Some(moment(&value, Towards::Past, zone)?),
            "undelivered" => filter.undelivered = call.flag(&name)?,
            "trouble" => filter.trouble = call.flag(&name)?,
            "after" => after = Some(number(&name, &value)?),
            "limit" => limit = u32::try_from(number::<i64>(&name, &value)?).unwrap_or(u32::MAX),
            "from" | "until" | "delivered" | "no_lists" => {}
            other if others.contains(&other) => {}
            _ => return Err(unknown_parameter(&name)),
        }
    }

    filter.delivered = call.flag("delivered")?;
    filter.no_lists = call.flag("no_lists")?;
    let days = days::between(
        call.text("from").as_deref(),
        call.text("until").as_deref(),
        zone,
    )?;
    filter.from_ms = days.from_ms;
    filter.until_ms = days.until_ms;
    Ok(Queue {
        filter,
        after,
        limit,
    })
}
