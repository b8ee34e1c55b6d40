//! `send` and `batch`.

use std::io::{IsTerminal, stdin, stdout};
use std::path::{Path, PathBuf};

use jiff::tz::TimeZone;

use super::input;
use super::input::{Input, unreadable};
use super::print::{self, errln, outln};
use super::reach::Context;
use crate::base::text::limits;
use crate::operations::lists::{
    ListBatches, ListOptions, ListReport, PreviewList, RowRemark, SendList, ShowBatch,
};
use crate::operations::text::file::FileBytes;
use crate::operations::text::words;
use crate::operations::{Kind, Refusal};

#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  onceward send patients.xlsx --batch flu-2027 --template reminder --at 'tomorrow 09:00'
  onceward send members.csv --batch closed-may-5 --text '#{name}, we are closed on 5 May.' --yes

To queue a single message, use `onceward enqueue`.")]
pub(super) struct SendArgs {
    /// CSV, xlsx or xls file with one row per message; - reads standard input
    file: PathBuf,
    #[command(flatten)]
    options: ListOptions,
    /// Queue the new rows without asking
    #[arg(long)]
    yes: bool,
    /// Queue the new rows only if they match the preview that printed this code
    #[arg(long, value_name = "CODE")]
    confirm: Option<String>,
    /// Only show the preview
    #[arg(long, conflicts_with_all = ["yes", "confirm"])]
    dry_run: bool,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn send(path: &Path, args: &SendArgs) -> Result<(), Refusal> {
    let Input { reader, name, .. } = Input::open(&args.file)?;
    let file = FileBytes(limits::UPLOAD.read(reader).map_err(|error| unreadable(&name, &error))?);
    let (context, list) = (Context::load(path)?, PreviewList { file, options: args.options.clone() });
    let confirmation = match &args.confirm {
        Some(code) => Some(code.clone()),
        None => review(&context.ask(&list)?, args, &context.settings.agent.timezone)?,
    };
    let Some(confirmation) = confirmation else { return Ok(()) };
    let report = context.ask(&SendList { list, confirmation })?;
    if !context.has_agent() {
        errln!("The agent is not running. Queued messages wait until it starts.");
    }
    if args.json {
        return print::json(&report);
    }
    let queued = words::count(report.queued.unwrap_or(0), "row", "rows");
    outln!("Added {queued} to the batch. Follow it with `onceward batch {}`.", report.batch);
    Ok(())
}

/// Shows the preview, and returns its confirmation if the list is to be queued.
fn review(report: &ListReport, args: &SendArgs, zone: &TimeZone) -> Result<Option<String>, Refusal> {
    if !args.json {
        print_preview(report, zone);
    } else if !args.yes || report.confirmation.is_none() {
        print::json(report)?;
    }
    let Some(code) = &report.confirmation else {
        let rows = words::count(report.invalid, "row", "rows");
        return Err(Refusal::new(
            Kind::BadData,
            format!("nothing was queued. Fix {rows} and run the command again"),
        ));
    };
    let has_additions = report.new + report.opted_out > 0;
    let can_ask = !args.dry_run && !args.json && stdin().is_terminal() && stdout().is_terminal();
    if args.yes || (has_additions && can_ask && agrees(report.new)?) {
        return Ok(Some(code.clone()));
    }
    if has_additions {
        errln!("Nothing was queued. To send, add --yes, or --confirm {code} for exactly this preview.");
    }
    // A script that forgot --yes must not appear to have sent the list.
    if has_additions && !args.dry_run { Err(Refusal::new(Kind::No, "")) } else { Ok(None) }
}

fn agrees(count: u32) -> Result<bool, Refusal> {
    outln!("Queue {}? [y/N]", words::count(count, "message", "messages"));
    input::reads_yes()
}

fn print_preview(report: &ListReport, zone: &TimeZone) {
    let types: Vec<_> = report.types.iter().map(|(name, count)| format!("{count} {name}")).collect();
    print::facts(&[
        ("Batch", Some(format!("{} in {}", report.batch, words::outbox(&report.source)))),
        ("Phone column", Some(report.phone_column.clone())),
        ("Key column", report.key_column.clone()),
        ("Destination", Some(report.destination.clone())),
        ("Send time", Some(report.not_before_ms.map_or("now".to_owned(), |ms| print::time(ms, zone)))),
        ("To send", (report.new > 0).then(|| types.join(", "))),
    ]);
    for sample in &report.samples {
        sample.texts.iter().for_each(|text| outln!("\nRow {}, to {}: {text}", sample.row, sample.recipient));
    }
    print_rows("Left out", &report.left_out);
    print_rows("Problems", &report.problems);
    outln!();
    report.warnings.iter().for_each(|warning| outln!("Warning: {}.", warning.text));
    outln!("{}", summary(report));
}

fn print_rows(title: &str, rows: &[RowRemark]) {
    if !rows.is_empty() {
        outln!("\n{title}:");
    }
    for RowRemark { row, column, remark } in rows {
        let column = column.as_ref().map(|column| format!(", column {column}")).unwrap_or_default();
        outln!("  row {row}{column}: {}", remark.text);
    }
}

fn summary(report: &ListReport) -> String {
    let counts = [
        (report.known.sent, "already sent"),
        (report.known.waiting, "already queued"),
        (report.known.held, "on hold"),
        (report.known.not_sent, "ended unsent"),
        (report.known.unknown, "possibly sent"),
        (report.changed, "changed"),
        (report.repeated, "repeated"),
        (report.opted_out, "opted out"),
        (report.invalid, "invalid"),
    ];
    let parts: String = counts
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, what)| format!("{count} {what}, "))
        .collect();
    format!("{}: {parts}{} new.", words::count(report.rows, "row", "rows"), report.new)
}

#[derive(clap::Args)]
pub(super) struct BatchArgs {
    /// The batch to show; without it, lists all batches
    name: Option<String>,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn batch(context: &Context, args: BatchArgs) -> Result<(), Refusal> {
    let Some(name) = args.name else { return list_batches(context, args.json) };
    let (progress, zone) = (context.ask(&ShowBatch { name })?, &context.settings.agent.timezone);
    if args.json {
        return print::json(&progress);
    }
    outln!("{}: {} of {} sent.", progress.batch.name, progress.counts.sent, progress.total);
    print::facts(&[
        ("Key column", progress.batch.key_column),
        ("Send time", progress.not_before_ms.map(|ms| print::time(ms, zone))),
        ("Undelivered", (progress.undelivered > 0).then(|| progress.undelivered.to_string())),
    ]);
    print::table(
        &["STATUS", "MESSAGES"],
        progress.states.into_iter().map(|(status, count)| vec![status, count.to_string()]),
    );
    Ok(())
}

fn list_batches(context: &Context, json: bool) -> Result<(), Refusal> {
    let (all, zone) = (context.ask(&ListBatches {})?, &context.settings.agent.timezone);
    if json {
        return print::json(&all);
    }
    let rows = all
        .batches
        .into_iter()
        .map(|batch| vec![batch.name, batch.source, print::time(batch.created_at_ms, zone)]);
    print::table(&["BATCH", "SOURCE", "CREATED"], rows);
    Ok(())
}
