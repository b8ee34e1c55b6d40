//! `queue`: lists messages. `export.rs` implements `--csv`.

use std::io::IsTerminal;

use jiff::tz::TimeZone;

use super::export::{self, CsvArgs};
use super::filter::FilterArgs;
use super::print::{self, ago, errln};
use super::reach::Context;
use crate::base::clock;
use crate::model::fingerprint::original_key;
use crate::model::lifecycle::Status;
use crate::model::problem::{Problem, ProblemKind};
use crate::model::reason::{Holds, ReasonCode};
use crate::model::unused::UnusedInput;
use crate::model::wait::WaitReason;
use crate::operations::health::status::Overview;
use crate::operations::messages::queries::queue::{Page, Summary};
use crate::operations::text::words;
use crate::operations::{GetStatus, Queue, Refusal};

/// On a terminal, a longer key is cut to its end, which usually has the order number.
const KEY_WIDTH: usize = 24;

#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  onceward queue --trouble
  onceward queue --to 010-1234-5678 --since 2d
  onceward queue --state PARKED --json | jq -r '.messages[].message_id' | onceward cancel -")]
pub(super) struct QueueArgs {
    #[command(flatten)]
    filters: FilterArgs,
    /// Maximum number of messages to list, newest first [default: 50, or all with --csv]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    limit: Option<u32>,
    #[command(flatten)]
    export: CsvArgs,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn run(context: &Context, args: QueueArgs) -> Result<(), Refusal> {
    let zone = &context.settings.agent.timezone;
    let filter = args.filters.build(zone)?;
    if args.export.csv {
        return export::run(context, filter, args.limit, &args.export);
    }

    let limit = args.limit.unwrap_or(50);
    let page = |after, limit| {
        context.ask(&Queue {
            filter: filter.clone(),
            after,
            limit,
        })
    };

    let mut all = page(None, limit)?;
    let has_no_match = all.count() == 0 && all.next.is_none();
    // The agent paginates long lists.
    while let Some(after) = all.next {
        let left = limit.saturating_sub(all.messages.len() as u32);
        if left == 0 {
            break;
        }
        let Page { messages, next, .. } = page(Some(after), left)?;
        all.messages.extend(messages);
        all.next = next;
    }

    // A full page has a `next` even if nothing follows it.
    let has_more = |after| {
        page(Some(after), 1).map_or(true, |rest| {
            !rest.messages.is_empty() || rest.next.is_some()
        })
    };
    let note_if_more_match = || {
        if all.next.is_some_and(has_more) {
            errln!("More messages match. Raise --limit to list them.");
        }
    };

    if args.json {
        print::json(&all)?;
        note_if_more_match();
        return Ok(());
    }
    if !all.messages.is_empty() {
        // No column for the kind, because most keys contain it.
        let mut heads = vec!["MESSAGE", "KEY", "STATUS", "TO", "SINCE", "REASON"];
        // With a single destination, that column would only take room from the reason.
        let has_choice = context.settings.destinations.len() > 1;
        if has_choice {
            heads.insert(4, "DESTINATION");
        }
        let rows = all
            .messages
            .iter()
            .map(|message| row(message, has_choice, zone));
        print::table(&heads, rows);
    }

    let overview = filter.trouble.then(|| context.ask(&GetStatus::default()));
    let has_unused_input = matches!(&overview, Some(Ok(one)) if !one.unused_input.is_empty());
    // The first remark would then say that nothing needs attention.
    let skipped = usize::from(has_unused_input && has_no_match && filter.is_only_trouble());
    for remark in all.remarks.iter().skip(skipped) {
        errln!("{remark}");
    }

    // The rows have this advice too, but a terminal truncates them.
    if std::io::stdout().is_terminal() && all.messages.iter().any(is_held_conflict) {
        errln!(
            "A message reuses a key. If it is a correction, `onceward release --replace ID` sends it instead of the other versions."
        );
    }
    if all
        .messages
        .iter()
        .any(|message| message.status == Status::Error)
    {
        errln!(
            "Ask the vendor about each unknown outcome. Then run `onceward settle ID` with `--sent`, `--failed` or `--not-sent`."
        );
    }
    note_if_more_match();
    match overview {
        Some(Ok(overview)) => print_other_trouble(&overview),
        Some(Err(refusal)) => errln!("Cannot tell what else needs attention: {}", refusal.text),
        None => {}
    }
    Ok(())
}

/// Prints what `status` counts as needing attention, but the rows of `--trouble` lack or do not
/// explain. Filters do not narrow it.
fn print_other_trouble(overview: &Overview) {
    for problem in &overview.problems {
        match problem.kind {
            ProblemKind::ToCall => errln!("Needs a call: {}.", problem.what()),
            ProblemKind::FarAhead => errln!("Needs a look at its time: {}.", problem.what()),
            ProblemKind::InputUnused => print_unused(problem, &overview.unused_input),
            _ => {}
        }
    }
}

/// Such input has no message, so it goes to standard error, where it does not disturb the table.
fn print_unused(problem: &Problem, inputs: &[UnusedInput]) {
    errln!("{}:", problem.headline);
    for input in inputs {
        let key = input.dedup_key.as_deref().unwrap_or("(no key)");
        errln!(
            "  {key}, from {} {} ago: {}",
            input.origin,
            ago(input.at_ms),
            input.explanation()
        );
    }

    if problem.count > Some(inputs.len() as u32) {
        errln!("  These are the latest. The table unused_input in inbox.db has all.");
    }
    errln!("Correct the input and repeat it, or dismiss it with `onceward handled --unused`.");
}

/// The words for why a message waits, or `None` if the status, the due time or the stored reason in
/// the same row already says it.
fn waiting_for(reason: WaitReason) -> Option<&'static str> {
    use WaitReason::*;
    Some(match reason {
        Suspended => "sending is suspended",
        Paused => "paused",
        EarlierMessage => "behind an earlier message",
        Source => "waits for its outbox",
        Destination => "its destination is unavailable",
        Throttled => "its destination is throttled",
        Turn => "waits for its turn",
        Ingest => "not ingested yet",
        Clock => "waits for the clock",
        Scheduled | SendingHours | Retry | Response | Operator | OtherAgent => return None,
    })
}

fn is_held_conflict(message: &Summary) -> bool {
    Holds::parse(message.reason.as_deref()).has(ReasonCode::OtherContent)
}

fn row(message: &Summary, with_destination: bool, zone: &TimeZone) -> Vec<String> {
    let now_ms = clock::wall_ms();
    let due = message.expected_ms().filter(|due_ms| *due_ms > now_ms);
    let due = due.map(|due_ms| format!("due {}", words::time(due_ms, now_ms, zone)));
    let reason = message
        .reason
        .as_deref()
        .map(words::reason)
        .or(message.delivery.as_deref())
        .or(message
            .probably_undelivered
            .then_some("probably not delivered: no credit"));
    let agent = message
        .agent
        .as_deref()
        .map(|agent| format!("at {}", words::host(agent)));
    let waits = match message.status {
        // ERROR alone reads as "not sent".
        Status::Error => Some("unknown outcome"),
        _ if message.reason_code == Some(ReasonCode::JobWait) => Some("waits for a job"),
        _ => message.waits_for.and_then(waiting_for),
    };
    let reason: Vec<&str> = [agent.as_deref(), waits, due.as_deref(), reason]
        .into_iter()
        .flatten()
        .collect();

    let mut reason = reason.join(": ");
    let mut key = message.dedup_key.as_str();
    if is_held_conflict(message) {
        reason += ". For a correction, see `release --replace`";
        // Hide the long fingerprint that is appended to the key of a conflict.
        key = original_key(key).unwrap_or(key);
    }

    let mut row = vec![
        message.message_id.clone(),
        print::end_of(key, KEY_WIDTH),
        message.status.as_str().to_owned(),
        message.recipient.clone(),
        ago(message.updated_at_ms),
        reason,
    ];
    if with_destination {
        row.insert(4, message.destination.clone());
    }
    row
}
