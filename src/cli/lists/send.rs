//! `send`: previews a spreadsheet, asks for confirmation, and queues its rows.

use std::ffi::OsString;
use std::io::{IsTerminal, stdin, stdout};
use std::path::Path;

use jiff::tz::TimeZone;

use super::preview::{print_changes, print_preview, print_rows, print_warnings};
use super::questions;
use crate::cli::input;
use crate::cli::job::{self, Job, JobArgs, Prints};
use crate::cli::print::{self, errln, outln};
use crate::cli::reach::Context;
use crate::cli::unused::Unused;
use crate::lists::{
    ListOptions, ListReport, PreviewList, PreviewOrAsk, Previewed, SendList, rows_need_class,
};
use crate::operations::text::file::FileBytes;
use crate::operations::text::words;
use crate::operations::{Kind, Refusal};

/// The origin under which unused input is recorded.
const ORIGIN: &str = "send";

#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  onceward send patients.xlsx --batch flu-2027 --template reminder --at 'tomorrow 09:00'
  onceward send next-week.xlsx --batch week-2 --template reminder \\
      --at-column Visit --before 1d --at 10:00
  onceward send members.csv --batch closed-may-5 --text '#{name}, we are closed on 5 May.' --yes

To queue a single message, use `onceward enqueue`.")]
pub(in crate::cli) struct SendArgs {
    /// CSV, xlsx or xls file with one row per message; - reads standard input. With --job: --
    /// PROGRAM [ARGUMENT]..., which prints CSV or TSV
    #[arg(value_name = "FILE", required = true)]
    input: Vec<OsString>,
    #[command(flatten)]
    job: JobArgs,
    #[command(flatten)]
    options: ListOptions,
    /// Queue the new rows without asking
    #[arg(long)]
    yes: bool,
    /// Queue the new rows only if they match the preview that printed this code
    #[arg(long, value_name = "CODE", conflicts_with = "job")]
    confirm: Option<String>,
    /// Only show the preview. With --job, put it before --
    #[arg(long, conflicts_with_all = ["yes", "confirm"])]
    dry_run: bool,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

pub(in crate::cli) fn send(path: &Path, args: &SendArgs) -> Result<(), Refusal> {
    if args.job.job.is_some() {
        if !args.yes && !args.dry_run {
            return Err(Refusal::new(
                Kind::Usage,
                "--job needs --yes, because a job runs unattended. To preview one, use --dry-run",
            ));
        }

        let run = args
            .job
            .run_program(&args.input, Prints::List, args.dry_run)?;
        let job = Job {
            settings: path,
            dry_run: args.dry_run,
            json: args.json,
        };
        return job.send(run, &args.options);
    }

    let file = input::read_upload(job::only_file(&args.input)?.expect("the argument is required"));
    let context = match Context::load(path) {
        Ok(context) => context,
        Err(refusal) => return file.and(Err(refusal)),
    };

    let is_preview = !args.yes && args.confirm.is_none();
    let mut unused = Unused::new(&context, is_preview);
    file.and_then(|file| upload(&context, file, args, &mut unused))
        .inspect_err(|refusal| {
            unused.add_if_first(refusal.as_unused(ORIGIN, Some(&args.options.key())))
        })
}

fn upload(
    context: &Context,
    file: FileBytes,
    args: &SendArgs,
    unused: &mut Unused<'_>,
) -> Result<(), Refusal> {
    let mut list = PreviewList {
        file,
        options: ListOptions {
            is_unattended: unused.is_unattended(),
            is_printed: !args.json,
            ..args.options.clone()
        },
    };
    let zone = &context.settings.agent.timezone;

    let confirmation = match &args.confirm {
        Some(code) => Some(code.clone()),
        None => {
            let preview = preview(context, &mut list, args)?;
            if let Some(problem) = preview.problems.first()
                && preview.is_stopped_by_rows()
            {
                unused.add(problem.as_unused(ORIGIN, &args.options.key()));
            }
            review(&preview, args, &mut list.options, zone)?
        }
    };
    let Some(confirmation) = confirmation else {
        return Ok(());
    };

    let report = context.ask(&SendList { list, confirmation })?;
    if !context.has_agent() {
        errln!("The agent is not running. Queued messages wait until it starts.");
    }

    if args.json {
        return print::json(&report);
    }
    if args.confirm.is_some() {
        // The warnings may have changed since the preview.
        print_warnings(&report);
    }

    if let Some(update) = &report.update {
        let mut to_call = update.lines();
        to_call.retain(|line| line.call.is_some());
        print_changes("Call these customers", &to_call, zone);
        outln!(
            "Updated {}, brought back {}, cancelled {}.",
            update.updated,
            update.returned,
            update.removed
        );
    }
    if report.has_new_options && report.update.is_some() {
        outln!("Saved the new options for later uploads.");
    }
    if report.cancels_related {
        outln!("Cancelled in other lists: {}.", report.related.len());
    } else if report.related.iter().any(|one| one.needs_hold) {
        let held = report.related.iter().filter(|one| one.needs_hold);
        outln!("Put on hold in other lists: {}.", held.count());
    }
    if report.contradicted > 0 {
        outln!(
            "Put on hold, because their rows contradict them: {}.",
            report.contradicted
        );
    }

    if report.invalid > 0 {
        if args.confirm.is_some() {
            print_rows("Problems", &report.problems);
        }
        outln!(
            "Skipped {}.",
            words::count(report.invalid, "invalid row", "invalid rows")
        );
    }

    let queued = words::count(report.queued.unwrap_or(0), "row", "rows");
    outln!(
        "Added {queued} to the list. See its progress with `onceward batch {}`.",
        report.batch
    );
    Ok(())
}

/// Gets the preview. A person at a terminal is asked whatever that depends on.
fn preview(
    context: &Context,
    list: &mut PreviewList,
    args: &SendArgs,
) -> Result<ListReport, Refusal> {
    if args.json || !stdin().is_terminal() || !stdout().is_terminal() {
        return context.ask(&*list);
    }

    loop {
        let flags = match context.ask(&PreviewOrAsk(list.clone()))? {
            Previewed::Report(report) => return Ok(*report),
            Previewed::NeedsClass(why) => questions::class(&why, &mut list.options)?,
            Previewed::NeedsDateOrder => questions::date_order(&mut list.options)?,
            Previewed::NeedsValues(remedy, why) => {
                questions::values(remedy, why, &mut list.options)?
            }
        };
        outln!("Going on with {flags}. Add it if you repeat this command.\n");
    }
}

/// Shows the preview, and returns its confirmation if the list is to be queued.
fn review(
    report: &ListReport,
    args: &SendArgs,
    options: &mut ListOptions,
    zone: &TimeZone,
) -> Result<Option<String>, Refusal> {
    if !args.json {
        print_preview(report, zone);
    } else if !args.yes || report.confirmation.is_none() {
        print::json(report)?;
    }
    // Nobody has seen the warnings of a preview that was lost.
    print::end_if_failed()?;

    let Some(code) = &report.confirmation else {
        let rows = words::count(report.invalid, "row", "rows");
        let fix = format!("Fix {rows} and run the command again");
        let text = if report.needs_class {
            rows_need_class()
        } else if report.invalid == report.rows
            && report.update.is_none()
            && report.contradicted == 0
        {
            format!("nothing was queued. {fix}")
        } else {
            format!("nothing was queued. {fix}, or add --skip-invalid")
        };
        return Err(Refusal::new(Kind::BadData, text));
    };

    let has_additions = report.has_work();
    let can_ask = !args.dry_run && !args.json && stdin().is_terminal() && stdout().is_terminal();
    if args.yes {
        return Ok(Some(code.clone()));
    }
    if has_additions && can_ask && agrees(report)? {
        options.cancel_most = true;
        return Ok(Some(code.clone()));
    }

    if has_additions {
        let aim = if report.changes_messages() {
            "send".to_owned()
        } else {
            format!("remember {}", to_remember(report))
        };
        errln!(
            "Nothing was queued. To {aim}, add --yes, or --confirm {code} for exactly this preview."
        );
    }

    // A script that forgot --yes must not appear to have sent the list.
    print::fail_if(report.has_work_on_rows() && !args.dry_run, Kind::No)?;
    Ok(None)
}

/// What an upload would save although it changes no message.
fn to_remember(report: &ListReport) -> &'static str {
    if report.has_new_options {
        "the new options"
    } else if report.new_duplicates + report.new_doubts > 0 {
        "the rows left out"
    } else {
        "the current rows"
    }
}

/// Asks whether to apply the previewed upload.
fn agrees(report: &ListReport) -> Result<bool, Refusal> {
    if !report.changes_messages() {
        outln!(
            "Nothing new to send. Save the list, so that it remembers {}? [y/N]",
            to_remember(report)
        );
    } else if let Some(update) = &report.update {
        if update.cancels_most {
            outln!(
                "This cancels most of the waiting messages: {}. Is it the right file? [y/N]",
                update.removed
            );
            if !input::reads_yes()? {
                return Ok(false);
            }
        }
        let changes = words::count(report.new + update.total(), "change", "changes");
        outln!("Apply {}? [y/N]", changes);
    } else {
        let messages = words::count(report.new, "message", "messages");
        outln!("Queue {}? [y/N]", messages);
    }

    input::reads_yes()
}
