//! `show`: one message's status, history and available actions.

use jiff::tz::TimeZone;

use super::print::{self, outln, time};
use super::reach::Context;
use crate::model::lifecycle::Status;
use crate::operations::messages::queries::show::Story;
use crate::operations::messages::queries::successor::Successor;
use crate::operations::{Refusal, Show};

#[derive(clap::Args)]
pub(super) struct ShowArgs {
    #[command(flatten)]
    request: Show,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn run(context: &Context, args: &ShowArgs) -> Result<(), Refusal> {
    let story = context.ask(&args.request)?;
    if args.json {
        return print::json(&story);
    }

    let zone = &context.settings.agent.timezone;
    outln!(
        "{}",
        print::plain(format!("{} {}", story.happened, story.next).trim_end())
    );
    for choice in &story.you_can {
        print::command(&choice.text, &choice.command);
    }

    outln!();
    print::facts(&facts(&story, zone));
    for warning in &story.details.warnings {
        outln!("\nWarning: {warning}.");
    }
    for text in &story.details.texts {
        outln!("\n{text}");
    }

    print_history(&story, zone);
    Ok(())
}

/// Prints a table each for the requests, the reports and the audit log.
fn print_history(story: &Story, zone: &TimeZone) {
    if !story.attempts.is_empty() {
        outln!();
        let rows = story.attempts.iter().map(|attempt| {
            let status = attempt.http_status.map(|status| status.to_string());
            vec![
                time(attempt.started_at_ms, zone),
                attempt.outcome.clone(),
                status.unwrap_or_default(),
                attempt.code.clone().unwrap_or_default(),
                format!("{} ms", (attempt.connect_us + attempt.answer_us) / 1_000),
                attempt.reason.clone().unwrap_or_default(),
            ]
        });
        print::table(
            &["REQUEST", "OUTCOME", "HTTP", "CODE", "TOOK", "REASON"],
            rows,
        );
    }

    if !story.reports.is_empty() {
        outln!();
        let rows = story.reports.iter().map(|report| {
            let words = [&report.delivery, &report.code, &report.text]
                .map(|text| text.clone().unwrap_or_default());
            std::iter::once(time(report.at_ms, zone))
                .chain(words)
                .collect()
        });
        print::table(&["REPORT", "DELIVERY", "CODE", "MEANING"], rows);
    }

    if !story.audit.is_empty() {
        outln!();
        let rows = story.audit.iter().map(|done| {
            let words = [&done.before, &done.after, &done.note]
                .map(|text| text.clone().unwrap_or_default());
            [time(done.at_ms, zone), done.who.clone(), done.did.clone()]
                .into_iter()
                .chain(words)
                .collect()
        });
        print::table(&["DONE", "BY", "WHAT", "BEFORE", "AFTER", "NOTE"], rows);
    }
}

fn successor(Successor { message, .. }: &Successor) -> String {
    let result = message
        .delivery
        .as_deref()
        .unwrap_or(message.status.as_str());
    match message.recipient.as_str() {
        "" => format!("{} ({result})", message.message_id),
        to => format!("{} ({result}, to {to})", message.message_id),
    }
}

/// The HTTP status stands in for a missing code. After an unknown outcome, a bare 200 would look
/// like the vendor's code of success.
fn vendor_code(story: &Story) -> Option<String> {
    let code = story.details.vendor_code.as_ref()?;
    let mut statuses = story.attempts.iter().filter_map(|one| one.http_status);

    if story.message.status == Status::Error && statuses.any(|status| status.to_string() == *code) {
        return Some(format!(
            "{code} (the HTTP status, which does not show whether it was sent)"
        ));
    }
    Some(code.clone())
}

fn facts(story: &Story, zone: &TimeZone) -> Vec<(&'static str, Option<String>)> {
    let message = &story.message;
    let details = &story.details;
    let at = |ms: i64| time(ms, zone);
    let shows_schedule =
        message.expected_ms().is_none() && details.not_before_ms > message.created_at_ms;
    let hidden = || {
        (!details.wiped)
            .then(|| "hidden; --reveal shows the payload and the full number".to_owned())
    };

    vec![
        ("message", Some(message.message_id.clone())),
        (
            "key",
            Some(format!("{} (in {})", message.dedup_key, message.source)),
        ),
        ("status", Some(message.status.as_str().to_owned())),
        ("reason", message.reason.clone()),
        ("successor", story.successor.as_ref().map(successor)),
        ("kind", Some(format!("{}, {}", message.kind, message.class))),
        ("to", Some(message.recipient.clone())),
        ("destination", Some(message.destination.clone())),
        ("agent", message.agent.clone()),
        ("inserted", Some(at(message.created_at_ms))),
        ("ingested", details.taken_at_ms.map(at)),
        ("due", message.expected_ms().map(at)),
        (
            "scheduled for",
            shows_schedule.then(|| at(details.not_before_ms)),
        ),
        ("deadline", details.expires_at_ms.map(at)),
        (
            "priority",
            (details.priority != 5).then(|| details.priority.to_string()),
        ),
        ("ordering key", details.ordering_key.clone()),
        ("vendor's code", vendor_code(story)),
        ("vendor's id", details.vendor_ref.clone()),
        ("trace", details.traceparent.clone()),
        ("type", details.message_type.clone()),
        ("input", details.input.clone()),
        (
            "size",
            Some(details.sizes.join(", ")).filter(|sizes| !sizes.is_empty()),
        ),
        ("payload", details.payload.clone().or_else(hidden)),
    ]
}
