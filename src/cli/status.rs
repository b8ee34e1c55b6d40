//! `status`: the state of the destinations, outboxes and jobs.

use super::print::{self, ago, outln};
use super::problems;
use super::reach::{Context, ask_agent};
use crate::model::unused::UnusedInput;
use crate::operations::destinations::status::{AGES_S, DestinationStatus};
use crate::operations::health::jobs::JobStatus;
use crate::operations::health::status::Overview;
use crate::operations::sources::status::SourceStatus;
use crate::operations::text::words;
use crate::operations::{GetStatus, Kind, Refusal, WhyStopped};

#[derive(clap::Args)]
pub(super) struct StatusArgs {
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

/// Runs `--check`. It asks only the running agent, and never falls back to the databases.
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

pub(super) fn run(context: &Context, args: &StatusArgs) -> Result<(), Refusal> {
    if args.check {
        return check(context);
    }

    let overview = context.ask(&args.wanted)?;
    if args.json {
        return print::json(&overview);
    }

    problems::print(&overview, &context.settings.agent.timezone);

    outln!();
    if args.wanted.by_age {
        print_by_age(&overview);
    } else {
        print_destinations(overview.destinations.iter());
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
    let is_notable = |source: &SourceStatus| !source.is_ok() || source.waiting != Some(0);
    if overview.sources.len() > 1 || overview.sources.iter().any(is_notable) {
        outln!();
        print_sources(&overview.sources);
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
        for job in &overview.jobs {
            print_warnings(job);
        }
    }

    if !overview.unused_input.is_empty() {
        outln!();
        print_unused(&overview.unused_input);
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

fn print_unused(inputs: &[UnusedInput]) {
    const HEADS: [&str; 5] = ["UNUSED INPUT", "FROM", "AGE", "FIELD", "CAUSE"];
    print::table(&HEADS, inputs.iter().map(unused_row));
}

fn unused_row(input: &UnusedInput) -> Vec<String> {
    let UnusedInput {
        at_ms,
        dedup_key,
        origin,
        field,
        cause,
        ..
    } = input.clone();
    vec![
        dedup_key.unwrap_or_else(|| "(no key)".into()),
        origin,
        ago(at_ms),
        field,
        cause,
    ]
}

pub(super) fn print_destinations<'a>(destinations: impl Iterator<Item = &'a DestinationStatus>) {
    const HEADS: [&str; 8] = [
        "DESTINATION",
        "STATE",
        "QUEUED",
        "OLDEST",
        "LATER",
        "UNDECIDED",
        "TODAY",
        "REASON",
    ];
    print::table(&HEADS, destinations.map(destination_row));
}

fn destination_row(destination: &DestinationStatus) -> Vec<String> {
    let load = &destination.load;
    let today: Vec<String> = destination
        .today
        .iter()
        .map(|(status, count)| format!("{count} {}", status.as_str()))
        .collect();

    vec![
        destination.name.clone(),
        destination.state.clone(),
        load.waiting.to_string(),
        load.oldest_ms.map(ago).unwrap_or_default(),
        load.later.to_string(),
        load.needs_you.to_string(),
        today.join(", "),
        destination.reason.clone().unwrap_or_default(),
    ]
}

fn balance_row(destination: &DestinationStatus) -> Option<Vec<String>> {
    let balance = destination.balance.as_ref()?;
    Some(vec![
        destination.name.clone(),
        balance.to_string(),
        format!("{} ago", ago(balance.at_ms)),
    ])
}

pub(super) fn print_sources(sources: &[SourceStatus]) {
    const HEADS: [&str; 5] = ["OUTBOX", "STATE", "QUEUED", "LOCATION", "REASON"];
    print::table(&HEADS, sources.iter().map(source_row));
}

fn source_row(source: &SourceStatus) -> Vec<String> {
    let waiting = match source.waiting {
        Some(count) => count.to_string(),
        None => "?".to_owned(),
    };

    vec![
        source.name.clone(),
        source.state.clone(),
        waiting,
        source.follows.as_ref().unwrap_or(&source.path).clone(),
        source.reason.clone().unwrap_or_default(),
    ]
}

fn print_by_age(overview: &Overview) {
    let mut heads = vec!["DESTINATION".to_owned()];
    for seconds in AGES_S {
        heads.push(format!("< {}", words::span(seconds * 1_000)));
    }
    heads.push("OLDER".to_owned());
    let heads: Vec<&str> = heads.iter().map(String::as_str).collect();

    let rows = overview.destinations.iter().map(|destination| {
        std::iter::once(destination.name.clone())
            .chain(destination.by_age.iter().map(ToString::to_string))
            .collect()
    });
    print::table(&heads, rows);
}
