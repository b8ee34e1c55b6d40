//! `status`, `pause`, `resume` and `drain`.

use std::time::Duration;

use super::print::{self, ago, errln, outln};
use super::reach::{Context, ask_agent};
use crate::base::clock;
use crate::config::parse_duration;
use crate::model::problem::Severity;
use crate::model::unused::UnusedInput;
use crate::operations::destinations::flow::Flow;
use crate::operations::destinations::status::{AGES_S, DestinationStatus};
use crate::operations::health::jobs::JobStatus;
use crate::operations::health::status::Overview;
use crate::operations::sources::status::SourceStatus;
use crate::operations::text::words;
use crate::operations::{
    GetStatus, Kind, Pause, Refusal, Request, Resume, SwitchAllServers, WhyStopped,
};

const POLL_INTERVAL: Duration = Duration::from_millis(200);

#[derive(clap::Args)]
pub struct StatusArgs {
    #[command(flatten)]
    wanted: GetStatus,
    /// Print JSON
    #[arg(long)]
    json: bool,
    /// For a health check: print nothing if the agent runs and may send. Otherwise print why not,
    /// and fail
    #[arg(long, conflicts_with_all = ["json", "destination", "by_age"])]
    check: bool,
}

fn check(context: &Context) -> Result<(), Refusal> {
    let why = match ask_agent(&context.settings.listen.socket, &WhyStopped {}) {
        Ok(Some(None)) => return Ok(()),
        Ok(Some(Some(why))) => why,
        Ok(None) => "The agent is not running.".to_owned(),
        Err(refusal) if refusal.kind == Kind::Unavailable => {
            "The agent does not respond.".to_owned()
        }
        Err(refusal) => refusal.text,
    };
    Err(Refusal::new(Kind::No, why))
}

pub fn status(context: &Context, args: &StatusArgs) -> Result<(), Refusal> {
    if args.check {
        return check(context);
    }

    let overview = context.ask(&args.wanted)?;
    if args.json {
        return print::json(&overview);
    }
    outln!("{}", overview.text);
    overview
        .remarks
        .iter()
        .for_each(|remark| outln!("{remark}"));
    for notice in overview
        .problems
        .iter()
        .filter(|problem| problem.severity == Severity::Notice)
    {
        outln!("{}", notice.text());
    }
    outln!();
    if args.wanted.by_age {
        by_age(&overview);
    } else {
        print::table(&HEADS, overview.destinations.iter().map(destination));
    }
    let balances: Vec<_> = overview
        .destinations
        .iter()
        .filter_map(balance_row)
        .collect();
    if !balances.is_empty() {
        outln!();
        print::table(&["ACCOUNT", "BALANCE", "CHECKED"], balances);
    }
    // Omit the table if the only outbox is healthy and empty.
    if overview.sources.len() > 1
        || overview
            .sources
            .iter()
            .any(|source| !source.is_ok() || source.waiting != Some(0))
    {
        outln!();
        print::table(
            &["OUTBOX", "STATE", "QUEUED", "LOCATION", "REASON"],
            overview.sources.iter().map(source_row),
        );
    }
    if !overview.jobs.is_empty() {
        outln!();
        print::table(
            &[
                "JOB",
                "STATE",
                "LAST SUCCESS",
                "LAST NEW MESSAGE",
                "LAST GAP",
            ],
            overview.jobs.iter().map(job_row),
        );
        overview.jobs.iter().for_each(print_warnings);
    }
    if !overview.unused_input.is_empty() {
        outln!();
        print::table(
            &["UNUSED INPUT", "FROM", "AGE", "FIELD", "CAUSE"],
            overview.unused_input.iter().map(unused_row),
        );
    }
    Ok(())
}

fn job_row(job: &JobStatus) -> Vec<String> {
    let since = |at_ms: Option<i64>| {
        at_ms.map_or("never".to_owned(), |at_ms| format!("{} ago", ago(at_ms)))
    };
    let gap = job.gap_from_ms.zip(job.gap_until_ms);
    let gap = gap.map(|(from_ms, until_ms)| {
        format!(
            "{}, until {} ago",
            words::span(until_ms - from_ms),
            ago(until_ms)
        )
    });
    vec![
        job.name.clone(),
        job.state.clone(),
        since(job.last_success_ms),
        since(job.last_new_message_ms),
        gap.unwrap_or_default(),
    ]
}

fn print_warnings(job: &JobStatus) {
    for warning in &job.warnings {
        outln!(
            "Warning from {}, {} ago: {}.",
            job.name,
            ago(warning.at_ms),
            warning.text
        );
    }
}

fn unused_row(input: &UnusedInput) -> Vec<String> {
    let UnusedInput {
        at_ms,
        dedup_key,
        origin,
        field,
        cause,
    } = input.clone();
    vec![
        dedup_key.unwrap_or_else(|| "(no key)".into()),
        origin,
        ago(at_ms),
        field,
        cause,
    ]
}

const HEADS: [&str; 8] = [
    "DESTINATION",
    "STATE",
    "QUEUED",
    "OLDEST",
    "SCHEDULED",
    "UNDECIDED",
    "TODAY",
    "REASON",
];

fn destination(one: &DestinationStatus) -> Vec<String> {
    let today: Vec<String> = one
        .today
        .iter()
        .map(|(status, count)| format!("{count} {}", status.as_str()))
        .collect();
    vec![
        one.name.clone(),
        one.state.clone(),
        one.load.waiting.to_string(),
        one.load.oldest_ms.map(ago).unwrap_or_default(),
        one.load.later.to_string(),
        one.load.needs_you.to_string(),
        today.join(", "),
        one.reason.clone().unwrap_or_default(),
    ]
}

fn balance_row(one: &DestinationStatus) -> Option<Vec<String>> {
    let balance = one.balance.as_ref()?;
    Some(vec![
        one.name.clone(),
        balance.to_string(),
        format!("{} ago", ago(balance.at_ms)),
    ])
}

pub fn source_row(one: &SourceStatus) -> Vec<String> {
    vec![
        one.name.clone(),
        one.state.clone(),
        one.waiting
            .map_or_else(|| "?".to_owned(), |count| count.to_string()),
        one.follows.as_ref().unwrap_or(&one.path).clone(),
        one.reason.clone().unwrap_or_default(),
    ]
}

fn by_age(overview: &Overview) {
    let mut heads = vec!["DESTINATION".to_owned()];
    heads.extend(
        AGES_S
            .iter()
            .map(|seconds| format!("< {}", words::span(seconds * 1_000))),
    );
    heads.push("OLDER".to_owned());
    let heads: Vec<&str> = heads.iter().map(String::as_str).collect();
    let rows = overview.destinations.iter().map(|one| {
        std::iter::once(one.name.clone())
            .chain(one.by_age.iter().map(ToString::to_string))
            .collect()
    });
    print::table(&heads, rows);
}

#[derive(clap::Args)]
pub(super) struct Scoped<R: clap::Args> {
    #[command(flatten)]
    request: R,
    /// Apply to every server that shares a PostgreSQL outbox with this one
    #[arg(long)]
    all_servers: bool,
}

pub(super) fn pause(
    context: &Context,
    Scoped {
        request,
        all_servers,
    }: Scoped<Pause>,
) -> Result<(), Refusal> {
    if !all_servers {
        return change(context, &request);
    }
    change_all(
        context,
        &SwitchAllServers {
            pause: true,
            destination: request.destination,
            note: request.note,
        },
    )
}

pub(super) fn resume(
    context: &Context,
    Scoped {
        request,
        all_servers,
    }: Scoped<Resume>,
) -> Result<(), Refusal> {
    if !all_servers {
        return change(context, &request);
    }
    change_all(
        context,
        &SwitchAllServers {
            pause: false,
            destination: request.destination,
            note: None,
        },
    )
}

fn change_all(context: &Context, request: &SwitchAllServers) -> Result<(), Refusal> {
    let state = context.ask(request)?;
    if !state.confirmed {
        return Err(Refusal::new(Kind::TryAgain, state.text));
    }
    outln!("{}", state.text);
    Ok(())
}

pub fn change(context: &Context, request: &impl Request<Answer = Flow>) -> Result<(), Refusal> {
    outln!("{}", context.ask(request)?.text);
    Ok(())
}

#[derive(clap::Args)]
pub struct DrainArgs {
    /// Maximum time to wait, such as 30s or 10m. Messages scheduled after the timeout are ignored
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = span)]
    timeout: Duration,
}

fn span(text: &str) -> Result<Duration, String> {
    parse_duration(text).ok_or_else(|| "expected a duration like 30s, 10m or 2h".into())
}

/// Ignores messages that are due after the timeout: when a server is moved, they move with it.
pub fn drain(context: &Context, args: &DrainArgs) -> Result<(), Refusal> {
    let end = clock::mono() + args.timeout;
    let end_ms = clock::wall_ms() + clock::ms(args.timeout);
    let zone = &context.settings.agent.timezone;
    let mut is_told = false;
    loop {
        let overview = context.ask(&GetStatus::default())?;
        let total = &overview.total;
        let later = total.next_ms.map(|next_ms| {
            let many = words::count(total.later, "message is", "messages are");
            format!(
                "{many} scheduled for later, the first at {}.",
                words::time(next_ms, clock::wall_ms(), zone)
            )
        });
        // An unreadable outbox may still contain messages.
        let unread = overview
            .sources
            .iter()
            .find(|one| one.waiting.is_none() && !one.is_ok());
        let is_empty =
            total.waiting + total.sending + overview.waiting_for_clock == 0 && unread.is_none();
        if is_empty && total.next_ms.is_none_or(|next_ms| next_ms > end_ms) {
            match later {
                None => outln!("Nothing is left to send."),
                Some(later) => outln!("Nothing is left to send now. {later}"),
            }
            return Ok(());
        }
        let left = total.waiting + total.later + total.sending;
        if !context.has_agent() {
            let waits = words::count(left, "message stays queued", "messages stay queued");
            let text = format!("the agent is not running, so {waits}. Start the agent first");
            return Err(Refusal::unavailable(text));
        }
        // Keep waiting, because a pause may end at any time.
        let stuck = overview
            .destinations
            .iter()
            .filter(|one| one.load.waiting + one.load.later > 0);
        let stuck = stuck
            .filter_map(|one| one.text.clone())
            .chain(later)
            .collect::<Vec<_>>()
            .join(" ");
        let why = if overview.sends {
            stuck
        } else {
            overview.text.clone()
        };
        if !why.is_empty() && !is_told {
            errln!("{why}");
        }
        is_told = !why.is_empty();
        if clock::mono() >= end {
            if let Some(SourceStatus { name, reason, .. }) = unread {
                let why = reason.as_deref().unwrap_or("it cannot be read");
                return Err(Refusal::new(
                    Kind::No,
                    format!("the outbox {name} may still contain messages: {why}"),
                ));
            }
            let rows = overview
                .destinations
                .iter()
                .filter(|one| one.load.waiting + one.load.later + one.load.sending > 0);
            print::table(&HEADS, rows.map(destination));
            return Err(Refusal::new(
                Kind::No,
                format!(
                    "timed out: {} still queued or in flight. To list them: `onceward queue --state PENDING,SENDING`",
                    words::count(left, "message is", "messages are")
                ),
            ));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}
