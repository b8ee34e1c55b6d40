//! `queue` and `show`.

use std::io::IsTerminal;

use jiff::tz::TimeZone;

use super::export::{self, CsvArgs};
use super::filter::Filters;
use super::print::{self, ago, errln, outln, time};
use super::reach::Context;
use crate::base::clock;
use crate::model::fingerprint::original_key;
use crate::model::lifecycle::Status;
use crate::model::problem::ProblemKind;
use crate::model::reason::{Holds, ReasonCode};
use crate::model::wait::WaitReason;
use crate::operations::messages::queue::{Page, Summary};
use crate::operations::messages::show::Story;
use crate::operations::text::words;
use crate::operations::{GetStatus, Queue, QueueSelection, Refusal, Show};

/// On a terminal, a longer key is cut to its end, which usually has the order number.
const KEY_WIDTH: usize = 24;

#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  onceward queue --trouble
  onceward queue --to 010-1234-5678 --since 2d
  onceward queue --state PARKED --json | jq -r '.messages[].message_id' | onceward cancel -")]
pub struct QueueArgs {
    #[command(flatten)]
    filters: Filters,
    /// Filter by source (the name of an outbox)
    #[arg(long, value_name = "NAME")]
    source: Option<String>,
    /// Maximum number of messages to list, newest first [default: 50, or all with --csv]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    limit: Option<u32>,
    #[command(flatten)]
    export: CsvArgs,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

pub fn queue(context: &Context, args: QueueArgs) -> Result<(), Refusal> {
    let zone = &context.settings.agent.timezone;
    let filter = args.filters.build(args.source, zone)?;
    if args.export.csv {
        return export::run(context, filter, args.limit, &args.export);
    }
    let limit = args.limit.unwrap_or(50);
    // A running agent of an earlier release knows only the plain request.
    let page = |after, limit| match filter.meant_before_ms {
        None => context.ask(&Queue {
            filter: filter.filter.clone(),
            after,
            limit,
        }),
        Some(_) => context.ask(&QueueSelection {
            filter: filter.clone(),
            after,
            limit,
        }),
    };
    let mut all = page(None, limit)?;
    // The agent paginates long lists.
    while let (Some(after), left @ 1..) =
        (all.next, limit.saturating_sub(all.messages.len() as u32))
    {
        let Page { messages, next, .. } = page(Some(after), left)?;
        all.messages.extend(messages);
        all.next = next;
    }
    if args.json {
        return print::json(&all);
    }
    if !all.messages.is_empty() {
        // No column for the kind, because most keys contain it.
        let mut heads = vec!["MESSAGE", "KEY", "STATUS", "TO", "SINCE", "REASON"];
        // With a single destination, that column would only take room from the reason.
        let has_choice = context.settings.destinations.len() > 1;
        if has_choice {
            heads.insert(4, "DESTINATION");
        }
        print::table(
            &heads,
            all.messages
                .iter()
                .map(|message| row(message, has_choice, zone)),
        );
    }
    all.remarks.iter().for_each(|remark| errln!("{remark}"));
    // A terminal cuts the end off the rows, which have this advice too.
    if std::io::stdout().is_terminal() && all.messages.iter().any(is_held_conflict) {
        errln!(
            "A message reuses a key. If it is a correction, `onceward release --replace ID` sends it instead of the other versions."
        );
    }
    if all.next.is_some() {
        errln!("More messages match. Raise --limit to list them.");
    }
    if filter.trouble {
        print_other_trouble(context);
    }
    Ok(())
}

/// Prints what `status` counts as needing attention, but the rows of `--trouble` lack or do not
/// explain. Filters do not narrow it.
fn print_other_trouble(context: &Context) {
    let problems = match context.ask(&GetStatus::default()) {
        Ok(overview) => overview.problems,
        Err(refusal) => return errln!("Cannot tell what else needs attention: {}", refusal.text),
    };

    for problem in problems.iter().filter(|problem| problem.count.is_some()) {
        match problem.kind {
            ProblemKind::UnknownOutcome
            | ProblemKind::Held
            | ProblemKind::Parked
            | ProblemKind::Undelivered => {}
            ProblemKind::ToCall => errln!("Needs a call: {}.", problem.what()),
            _ => errln!("Needs attention: {}", problem.text()),
        }
    }
}

/// `None` where the status, the due time or the stored reason in the same row already says it.
fn waiting_for(reason: WaitReason) -> Option<&'static str> {
    use WaitReason::*;
    Some(match reason {
        Suspended => "sending is suspended",
        Paused => "paused",
        EarlierMessage => "behind an earlier message",
        Source => "waits for its outbox",
        Destination => "its destination is closed",
        Throttled => "its destination is throttled",
        Turn => "waits for its turn",
        Ingest => "not ingested yet",
        Scheduled | SendingHours | Clock | Retry | Response | Operator | OtherAgent => return None,
    })
}

fn is_held_conflict(message: &Summary) -> bool {
    Holds::parse(message.reason.as_deref()).has(ReasonCode::OtherContent)
}

fn row(message: &Summary, with_destination: bool, zone: &TimeZone) -> Vec<String> {
    let now_ms = clock::wall_ms();
    let due = message.due_ms.filter(|due_ms| *due_ms > now_ms);
    let due = due.map(|due_ms| format!("due {}", words::time(due_ms, now_ms, zone)));
    let reason = message
        .reason
        .as_deref()
        .map(words::reason)
        .or(message.delivery.as_deref());
    let at = message
        .agent
        .as_deref()
        .map(|agent| format!("at {}", words::host(agent)));
    let waits = match message.status {
        // ERROR alone reads as "not sent".
        Status::Error => Some("unknown outcome"),
        _ => message.waits_for.and_then(waiting_for),
    };
    let reason: Vec<&str> = at
        .as_deref()
        .into_iter()
        .chain(waits)
        .chain(due.as_deref())
        .chain(reason)
        .collect();
    // Hide the long fingerprint that is appended to the key of a conflict.
    let key = original_key(&message.dedup_key)
        .filter(|_| is_held_conflict(message))
        .unwrap_or(&message.dedup_key);
    let mut row = vec![
        message.message_id.clone(),
        print::end_of(key, KEY_WIDTH),
        message.status.as_str().to_owned(),
        message.recipient.clone(),
        ago(message.updated_at_ms),
        reason.join(": ")
            + if is_held_conflict(message) {
                ". For a correction, see `release --replace`"
            } else {
                ""
            },
    ];
    if with_destination {
        row.insert(4, message.destination.clone());
    }
    row
}

#[derive(clap::Args)]
pub struct ShowArgs {
    #[command(flatten)]
    request: Show,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

pub fn show(context: &Context, args: &ShowArgs) -> Result<(), Refusal> {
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
    story
        .details
        .warnings
        .iter()
        .for_each(|warning| outln!("\nWarning: {warning}."));
    story
        .details
        .texts
        .iter()
        .for_each(|text| outln!("\n{text}"));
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
    Ok(())
}

fn facts(story: &Story, zone: &TimeZone) -> Vec<(&'static str, Option<String>)> {
    let message = &story.message;
    let details = &story.details;
    let at = |ms: i64| Some(time(ms, zone));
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
        ("kind", Some(format!("{}, {}", message.kind, message.class))),
        ("to", Some(message.recipient.clone())),
        ("destination", Some(message.destination.clone())),
        ("agent", message.agent.clone()),
        ("inserted", at(message.created_at_ms)),
        ("ingested", details.taken_at_ms.and_then(at)),
        ("due", message.due_ms.and_then(at)),
        (
            "scheduled for",
            at(details.not_before_ms).filter(|_| {
                message.due_ms.is_none() && details.not_before_ms > message.created_at_ms
            }),
        ),
        ("deadline", details.expires_at_ms.and_then(at)),
        (
            "priority",
            Some(details.priority.to_string()).filter(|_| details.priority != 5),
        ),
        ("ordering key", details.ordering_key.clone()),
        ("vendor's code", details.vendor_code.clone()),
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
