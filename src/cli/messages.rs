//! `queue`, `show`, `hold`, `release`, `cancel` and `settle`.

use std::io::IsTerminal;
use std::path::Path;

use jiff::tz::TimeZone;

use super::export::{self, CsvArgs};
use super::filter::Filters;
use super::ids;
use super::input;
use super::print::{self, ago, errln, outln, time};
use super::reach::Context;
use super::vendor_list::{self, ListArgs};
use crate::base::clock;
use crate::model::fingerprint::original_key;
use crate::model::lifecycle::Status;
use crate::model::problem::ProblemKind;
use crate::model::reason::{Holds, ReasonCode};
use crate::model::wait::WaitReason;
use crate::operations::messages::batch::Changed;
use crate::operations::messages::queue::{Page, Summary};
use crate::operations::messages::show::Story;
use crate::operations::text::words;
use crate::operations::{
    Action, Change, ChangeNewJob, ChangeOverLimit, ChangeSelection, Fate, Filter, GetStatus, Kind, Limit,
    Queue, QueueSelection, Refusal, ReleaseRestored, Selection, Settle, Show,
};

/// On a terminal, a longer key is cut to its end, which usually has the order number.
const KEY_WIDTH: usize = 24;
/// A release asks about messages that have been due for this long.
const OLD_DAYS: u32 = 7;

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
        None => context.ask(&Queue { filter: filter.filter.clone(), after, limit }),
        Some(_) => context.ask(&QueueSelection { filter: filter.clone(), after, limit }),
    };
    let mut all = page(None, limit)?;
    // The agent paginates long lists.
    while let (Some(after), left @ 1..) = (all.next, limit.saturating_sub(all.messages.len() as u32)) {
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
        print::table(&heads, all.messages.iter().map(|message| row(message, has_choice, zone)));
    }
    all.remarks.iter().for_each(|remark| errln!("{remark}"));
    if all.next.is_some() {
        errln!("More messages match. Raise --limit to list them.");
    }
    if filter.trouble {
        print_other_trouble(context);
    }
    Ok(())
}

/// Prints what `status` counts as needing attention, but the rows of `--trouble` lack or do not explain. Filters do not narrow it.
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

fn row(message: &Summary, with_destination: bool, zone: &TimeZone) -> Vec<String> {
    let now_ms = clock::wall_ms();
    let due = message.due_ms.filter(|due_ms| *due_ms > now_ms);
    let due = due.map(|due_ms| format!("due {}", words::time(due_ms, now_ms, zone)));
    let reason = message.reason.as_deref().map(words::reason).or(message.delivery.as_deref());
    let at = message.agent.as_deref().map(|agent| format!("at {}", words::host(agent)));
    let waits = match message.status {
        // ERROR alone reads as "not sent".
        Status::Error => Some("unknown outcome"),
        _ => message.waits_for.and_then(waiting_for),
    };
    let reason: Vec<&str> =
        at.as_deref().into_iter().chain(waits).chain(due.as_deref()).chain(reason).collect();
    // Hide the long fingerprint that is appended to the key of a conflict.
    let is_other = Holds::parse(message.reason.as_deref()).has(ReasonCode::OtherContent);
    let key = original_key(&message.dedup_key).filter(|_| is_other).unwrap_or(&message.dedup_key);
    let mut row = vec![
        message.message_id.clone(),
        print::end_of(key, KEY_WIDTH),
        message.status.as_str().to_owned(),
        message.recipient.clone(),
        ago(message.updated_at_ms),
        reason.join(": "),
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
    outln!("{}", print::plain(format!("{} {}", story.happened, story.next).trim_end()));
    for choice in &story.you_can {
        print::command(&choice.text, &choice.command);
    }
    outln!();
    print::facts(&facts(&story, zone));
    story.details.warnings.iter().for_each(|warning| outln!("\nWarning: {warning}."));
    story.details.texts.iter().for_each(|text| outln!("\n{text}"));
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
        print::table(&["REQUEST", "OUTCOME", "HTTP", "CODE", "TOOK", "REASON"], rows);
    }
    if !story.reports.is_empty() {
        outln!();
        let rows = story.reports.iter().map(|report| {
            let words =
                [&report.delivery, &report.code, &report.text].map(|text| text.clone().unwrap_or_default());
            std::iter::once(time(report.at_ms, zone)).chain(words).collect()
        });
        print::table(&["REPORT", "DELIVERY", "CODE", "MEANING"], rows);
    }
    if !story.audit.is_empty() {
        outln!();
        let rows = story.audit.iter().map(|done| {
            let words = [&done.before, &done.after, &done.note].map(|text| text.clone().unwrap_or_default());
            [time(done.at_ms, zone), done.who.clone(), done.did.clone()].into_iter().chain(words).collect()
        });
        print::table(&["DONE", "BY", "WHAT", "BEFORE", "AFTER", "NOTE"], rows);
    }
    Ok(())
}

fn facts(story: &Story, zone: &TimeZone) -> Vec<(&'static str, Option<String>)> {
    let (message, details) = (&story.message, &story.details);
    let at = |ms: i64| Some(time(ms, zone));
    let hidden =
        || (!details.wiped).then(|| "hidden; --reveal shows the payload and the full number".to_owned());
    vec![
        ("message", Some(message.message_id.clone())),
        ("key", Some(format!("{} (in {})", message.dedup_key, message.source))),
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
            at(details.not_before_ms)
                .filter(|_| message.due_ms.is_none() && details.not_before_ms > message.created_at_ms),
        ),
        ("deadline", details.expires_at_ms.and_then(at)),
        ("priority", Some(details.priority.to_string()).filter(|_| details.priority != 5)),
        ("ordering key", details.ordering_key.clone()),
        ("vendor's code", details.vendor_code.clone()),
        ("vendor's id", details.vendor_ref.clone()),
        ("trace", details.traceparent.clone()),
        ("type", details.message_type.clone()),
        ("input", details.input.clone()),
        ("size", Some(details.sizes.join(", ")).filter(|sizes| !sizes.is_empty())),
        ("payload", details.payload.clone().or_else(hidden)),
    ]
}

#[derive(clap::Args)]
pub struct ChangeArgs {
    /// Message ids or keys; - reads them from standard input, one per line
    #[arg(conflicts_with = "all")]
    messages: Vec<String>,
    /// Apply to all messages that match the filters
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    filters: Filters,
    /// Filter by source (the name of an outbox)
    #[arg(long, value_name = "NAME")]
    source: Option<String>,
    /// Show what would change without changing anything
    #[arg(long)]
    dry_run: bool,
    /// Reason, recorded in the audit log
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
}

#[derive(clap::Args)]
pub struct ReleaseArgs {
    /// Apply to all messages that this limit has held
    #[arg(long, value_name = "LIMIT", conflicts_with_all = ["all", "messages", "source", "Filters"])]
    over_limit: Option<Limit>,
    /// Apply to the messages that this job has held because it was new
    #[arg(long, value_name = "NAME", conflicts_with_all = ["all", "messages", "source", "Filters", "over_limit"])]
    job: Option<String>,
    /// Lift the hold that `adopt` has put on messages, and no other
    #[arg(long, conflicts_with_all = ["all", "messages", "source", "Filters", "over_limit", "job", "now"])]
    restored: bool,
    /// With --restored: only messages that are not yet due
    #[arg(long, requires = "restored", conflicts_with_all = ["all", "messages", "source", "Filters", "over_limit", "job", "now"])]
    scheduled: bool,
    /// Ignore the scheduled time and send as soon as possible; also applies to PENDING messages
    #[arg(long)]
    now: bool,
    /// Confirm --restored, --all without a filter, and the release of messages that may already have been sent
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    change: ChangeArgs,
}

#[derive(clap::Args)]
pub struct CancelArgs {
    /// Apply to all messages that this limit has held
    #[arg(long, value_name = "LIMIT", conflicts_with_all = ["all", "messages", "source", "Filters"])]
    over_limit: Option<Limit>,
    /// Apply to the messages that this job has held because it was new
    #[arg(long, value_name = "NAME", conflicts_with_all = ["all", "messages", "source", "Filters", "over_limit"])]
    job: Option<String>,
    /// Confirm that --all without a filter cancels every unsent message
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    change: ChangeArgs,
}

pub fn hold(context: &Context, args: ChangeArgs) -> Result<(), Refusal> {
    change(context, Action::Hold, args, true)
}

pub fn release(context: &Context, args: ReleaseArgs) -> Result<(), Refusal> {
    let action = if args.now { Action::ReleaseNow } else { Action::Release };
    if let Some(job) = args.job {
        return change_new_job(context, action, job, args.change, args.yes);
    }
    match args.over_limit {
        _ if args.restored => release_restored(context, args),
        Some(limit) => change_over_limit(context, action, limit, args.change, args.yes),
        None => change(context, action, args.change, args.yes),
    }
}

fn release_restored(context: &Context, args: ReleaseArgs) -> Result<(), Refusal> {
    const WARNING: &str =
        "Sends, cancellations and opt-outs since the backup are unknown, unless the restore could read them.";
    let request =
        ReleaseRestored { scheduled: args.scheduled, dry_run: args.change.dry_run, note: args.change.note };
    if !request.dry_run {
        let plan = context.ask(&ReleaseRestored { dry_run: true, ..request.clone() })?;
        if plan.changed + plan.still_held == 0 && !args.yes {
            return ids::report(plan);
        }
        if !args.yes || plan.may_repeat > 0 {
            let risk = if plan.may_repeat > 0 {
                " A customer may get a message twice, or against their wish."
            } else {
                ""
            };
            // With --yes, the result follows at once.
            let preview = if args.yes { String::new() } else { format!("{} ", plan.text) };
            input::confirm(&format!("{preview}{WARNING}{risk}"), args.yes)?;
        }
    }
    let changed = context.ask(&request)?;
    ids::report(changed)
}

/// Asks on a terminal before it releases old messages, or any that no vendor can check. A script gets the warning first, and goes on.
fn confirm_release(plan: impl FnOnce() -> Result<Changed, Refusal>) -> Result<(), Refusal> {
    let is_terminal = std::io::stdin().is_terminal();
    // For a script, the request itself reports what is wrong with it.
    let plan = match plan() {
        Err(_) if !is_terminal => return Ok(()),
        plan => plan?,
    };
    if plan.unverified == 0 && plan.oldest_days < OLD_DAYS {
        return Ok(());
    }
    if !is_terminal {
        errln!("{}", plan.text);
        return Ok(());
    }
    errln!("{}\nRelease anyway? [y/N]", plan.text);
    if input::reads_yes()? { Ok(()) } else { Err(Refusal::new(Kind::No, "nothing was released")) }
}

pub fn cancel(context: &Context, args: CancelArgs) -> Result<(), Refusal> {
    if let Some(job) = args.job {
        return change_new_job(context, Action::Cancel, job, args.change, true);
    }
    match args.over_limit {
        Some(limit) => change_over_limit(context, Action::Cancel, limit, args.change, true),
        None => change(context, Action::Cancel, args.change, args.yes),
    }
}

fn change_new_job(
    context: &Context,
    action: Action,
    job: String,
    args: ChangeArgs,
    is_sure: bool,
) -> Result<(), Refusal> {
    let request = ChangeNewJob { job, action, dry_run: args.dry_run, note: args.note };
    if !is_sure && !args.dry_run {
        confirm_release(|| context.ask(&ChangeNewJob { dry_run: true, ..request.clone() }))?;
    }
    ids::report(context.ask(&request)?)
}

fn change_over_limit(
    context: &Context,
    action: Action,
    limit: Limit,
    args: ChangeArgs,
    is_sure: bool,
) -> Result<(), Refusal> {
    let request = ChangeOverLimit { limit, action, dry_run: args.dry_run, note: args.note };
    if !is_sure && !args.dry_run {
        confirm_release(|| context.ask(&ChangeOverLimit { dry_run: true, ..request.clone() }))?;
    }
    ids::report(context.ask(&request)?)
}

fn change(context: &Context, action: Action, mut args: ChangeArgs, is_sure: bool) -> Result<(), Refusal> {
    args.all |= args.filters.batch.is_some() && args.messages.is_empty();
    let filter = args.filters.build(args.source.clone(), &context.settings.agent.timezone)?;
    let is_everything = filter == Selection::default();
    let narrows = filter != Filter { source: args.source.clone(), ..Filter::default() }.into();
    let usage = |text: &str| Err(Refusal::new(Kind::Usage, text));
    match (args.all, args.messages.is_empty(), narrows) {
        (false, true, false) => return usage("specify message ids or keys, or use --all"),
        (false, true, true) => return usage("add --all to change every message that matches these filters"),
        (false, false, true) => return usage("specify either ids or keys, or --all with filters"),
        _ => {}
    }
    let Selection { filter, meant_before_ms } = filter;
    let ask = |change: Change| match meant_before_ms {
        None => context.ask(&change),
        Some(_) => context.ask(&ChangeSelection { change, meant_before_ms }),
    };
    let request = Change {
        action,
        messages: Vec::new(),
        all: args.all.then_some(filter),
        source: args.source,
        dry_run: args.dry_run,
        note: args.note,
    };
    if args.all && !args.dry_run && !is_sure {
        let plan = ask(Change { dry_run: true, ..request.clone() })?;
        if plan.may_repeat > 0 || (is_everything && plan.changed + plan.still_held > 0) {
            let text = format!(
                "{} Review the messages with `onceward queue`, then narrow the filter, or confirm with --yes",
                plan.text
            );
            return Err(Refusal::new(Kind::Usage, text));
        }
        confirm_release(|| Ok(plan))?;
    }
    let asks =
        matches!(action, Action::Release | Action::ReleaseNow) && !(args.all || args.dry_run || is_sure);
    ids::apply(args.messages, |messages| {
        let request = Change { messages, ..request.clone() };
        if asks {
            confirm_release(|| ask(Change { dry_run: true, ..request.clone() }))?;
        }
        ask(request)
    })
}

#[derive(clap::Args)]
#[command(group = clap::ArgGroup::new("fate").required(true), after_help = "\
Look up the message id at the vendor first. If you use --not-sent for a message that was sent, the customer receives it twice.

Examples:
  onceward settle --from history.xlsx --dry-run
  onceward settle ow-19b2c3d4e5f0123456789abcdef --sent --note 'found in their list'")]
pub struct SettleArgs {
    /// Message ids or keys; - reads them from standard input, one per line
    #[arg(required_unless_present = "from")]
    messages: Vec<String>,
    /// The vendor sent the message: mark it SENT
    #[arg(long, group = "fate")]
    sent: bool,
    /// The vendor rejected it or could not deliver it: mark the message FAILED and do not resend it
    #[arg(long, group = "fate")]
    failed: bool,
    /// The vendor never received the message: send it again. Requires --note
    #[arg(long, group = "fate")]
    not_sent: bool,
    /// Evidence for the outcome, recorded in the audit log
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
    /// Source to use if the key exists in several outboxes
    #[arg(long, value_name = "NAME")]
    source: Option<String>,
    #[command(flatten)]
    list: ListArgs,
}

pub fn settle(settings: &Path, mut args: SettleArgs) -> Result<(), Refusal> {
    if let Some(file) = args.list.from.take() {
        return vendor_list::run(settings, &file, args.list, args.note);
    }
    let context = Context::load(settings)?;
    let fate = match (args.sent, args.failed) {
        (true, _) => Fate::Sent,
        (_, true) => Fate::Failed,
        _ => Fate::NotSent,
    };
    ids::apply(args.messages, |messages| {
        context.ask(&Settle { messages, source: args.source.clone(), fate, note: args.note.clone() })
    })
}
