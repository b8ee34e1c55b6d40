//! Watched jobs. `enqueue --job` and `send --job` take a program, and `job` makes one from a SQL
//! file.
//!
//! A run executes the program (`program.rs`), and submits its output or its failure to the agent,
//! which queues the messages and raises an alert if the job is overdue.
//!
//! # Invariants
//!
//! - **A job needs no driver.** `job` runs the database's own client, as the job's user, and
//!   `client.rs` has all of the client's options.
//! - The program runs before `Context::load`, where root switches to the agent's user.
//! - Only a dry run and `--json` show texts or names, because a journal keeps what a run prints.

mod charset;
mod client;
mod client_error;
pub(super) mod command;
mod file;
mod large;
mod opt_outs;
mod program;
mod sqlite;
mod unit;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use self::program::Ended;
pub(super) use self::program::Prints;
use super::print::{self, errln, outln};
use super::reach::Context;
use super::{enqueue, lists};
use crate::base::clock;
use crate::config::parse_duration;
use crate::jobs::{
    CancellationsReport, EnqueueJob, JobRun, LinesReport, PreviewJob, PreviewListJob, SendJob,
    Session, Succeeded,
};
use crate::lists::{ListOptions, ListReport, PreviewList};
use crate::model::job_warning;
use crate::operations::text::file::FileBytes;
use crate::operations::text::words;
use crate::operations::upload_lock::BUSY;
use crate::operations::{Kind, Refusal, Request};

const TIMEOUT_MAX: Duration = Duration::from_secs(600);
const OVERDUE_MAX: Duration = Duration::from_secs(400 * 86_400);
/// How often, and at which interval, a run is submitted again while other uploads are in progress.
const BUSY_RETRIES: u32 = 120;
const BUSY_RETRY_EVERY: Duration = Duration::from_secs(2);

#[derive(clap::Args)]
pub(super) struct JobArgs {
    /// Read input from the program after --, and monitor it as a job with this name
    #[arg(long, value_name = "NAME", value_parser = name)]
    pub(super) job: Option<String>,
    /// Raise an alert if the job has no successful run for this long, such as 15m. This is also the
    /// time limit for a run, up to 10m
    #[arg(long, value_name = "SPAN", requires = "job", value_parser = overdue)]
    overdue: Option<Duration>,
}

fn name(text: &str) -> Result<String, &'static str> {
    let is_allowed = |character: char| character.is_alphanumeric() || "-_.".contains(character);
    let is_valid = text.starts_with(char::is_alphanumeric)
        && text.chars().count() <= 40
        && text.chars().all(is_allowed);
    if !is_valid {
        return Err("use up to 40 letters, digits, -, _ and ., and start with a letter or digit");
    }
    Ok(text.to_owned())
}

fn overdue(text: &str) -> Result<Duration, &'static str> {
    let span =
        parse_duration(text).filter(|span| (Duration::from_secs(1)..=OVERDUE_MAX).contains(span));
    span.ok_or("must be a duration from 1s to 400d, such as 15m")
}

/// The file of a command without `--job`.
pub(super) fn only_file(input: &[OsString]) -> Result<Option<&Path>, Refusal> {
    match input {
        [] | [_] => Ok(input.first().map(Path::new)),
        _ => Err(Refusal::new(
            Kind::Usage,
            "specify only one file. A program needs --job and --overdue",
        )),
    }
}

impl JobArgs {
    /// Runs the program after `--`. Call this before loading the settings, when root switches to
    /// the agent's user.
    pub(super) fn run_program(
        &self,
        words: &[OsString],
        prints: Prints,
        dry_run: bool,
    ) -> Result<JobRun, Refusal> {
        // A file that somebody meant as the input must not be executed.
        let after_dashes = std::env::args_os()
            .skip_while(|word| word != "--")
            .skip(1)
            .count();
        if words.is_empty() || words.len() != after_dashes {
            return Err(Refusal::new(
                Kind::Usage,
                "--job needs a program after --, and takes no file",
            ));
        }
        let Some(overdue) = self.overdue.or(dry_run.then_some(TIMEOUT_MAX)) else {
            return Err(Refusal::new(
                Kind::Usage,
                "--job needs --overdue, such as 15m for a job that runs every 5 minutes",
            ));
        };

        let mut command = Command::new(&words[0]);
        command.args(&words[1..]);
        let name = self.job.as_deref().unwrap_or_default();
        Ok(run_command(name, overdue, command, prints))
    }
}

/// A run that starts now, and has printed nothing yet.
fn begin_run(name: &str, overdue: Duration) -> JobRun {
    JobRun {
        name: name.to_owned(),
        overdue_ms: clock::ms(overdue),
        started_ms: clock::uptime_ms(clock::mono()),
        session: Session {
            wall_ms: Some(clock::wall_ms()),
            ..Session::default()
        },
        has_error_output: false,
        output: Ok(FileBytes(Vec::new())),
    }
}

/// Runs a program, and passes its error output on.
fn run_command(name: &str, overdue: Duration, command: Command, prints: Prints) -> JobRun {
    let run = begin_run(name, overdue);
    end_run(run, program::run(command, prints, overdue.min(TIMEOUT_MAX)))
}

fn end_run(run: JobRun, ended: Ended) -> JobRun {
    ended.print_errors();
    JobRun {
        has_error_output: !ended.errors.trim().is_empty(),
        output: ended
            .output
            .map(FileBytes)
            .map_err(|failure| failure.to_string()),
        ..run
    }
}

/// Hands a run to the agent, and prints the result.
pub(super) struct Job<'a> {
    pub(super) settings: &'a Path,
    pub(super) dry_run: bool,
    pub(super) json: bool,
}

impl Job<'_> {
    pub(super) fn enqueue(&self, run: JobRun) -> Result<(), Refusal> {
        let context = Context::load(self.settings)?;
        let name = run.name.clone();

        let socket = &context.settings.listen.socket;
        let succeeded = match large::ask(socket, &run, self.dry_run)? {
            Some(succeeded) => succeeded,
            None if self.dry_run => submit(
                &context,
                &PreviewJob {
                    name: name.clone(),
                    session: run.session.clone(),
                    output: output_of(run)?,
                },
            )?,
            None => submit(&context, &EnqueueJob(run))?,
        };
        if !self.dry_run {
            remark_on_run(&context, &succeeded);
        }

        let Succeeded {
            report, warnings, ..
        } = succeeded;
        if self.json {
            print::json(&report)?;
        } else {
            print_lines(&report);
        }

        print_warnings(&warnings);
        self.explain_holds(&name, &report);
        Ok(())
    }

    pub(super) fn send(&self, run: JobRun, options: &ListOptions) -> Result<(), Refusal> {
        let context = Context::load(self.settings)?;
        let options = ListOptions {
            skip_invalid: true,
            is_job: true,
            is_printed: self.dry_run && !self.json,
            ..options.clone()
        };

        let Succeeded {
            report,
            mut warnings,
            ..
        } = if self.dry_run {
            let name = run.name.clone();
            let session = run.session.clone();
            submit(
                &context,
                &PreviewListJob {
                    name,
                    session,
                    list: PreviewList {
                        file: output_of(run)?,
                        options,
                    },
                },
            )?
        } else {
            let succeeded = submit(&context, &SendJob { run, options })?;
            remark_on_run(&context, &succeeded);
            succeeded
        };

        match &report {
            _ if self.json => print::json(&report)?,
            Some(report) if self.dry_run => {
                lists::print_preview(report, &context.settings.agent.timezone)
            }
            Some(report) => print_list(report),
            None => outln!("A later run finished first, so this run changed nothing."),
        }

        // The list's own warnings are already printed.
        for printed in report.iter().flat_map(|report| &report.warnings) {
            warnings.remove(&printed.code);
        }
        print_warnings(&warnings);
        Ok(())
    }

    fn explain_holds(&self, name: &str, report: &LinesReport) {
        if self.dry_run {
            let holds = report.new > 0 && (report.is_new_job || report.is_in_doubt);
            let remark = if holds {
                " A run would put the new messages on hold."
            } else {
                ""
            };
            return errln!("Dry run: nothing was queued.{}", remark);
        }

        let say = if self.json {
            print::error_line
        } else {
            print::line
        };
        let held = words::count(report.new, "message is", "messages are");

        if report.is_new_job && report.new == 0 {
            say(&format!(
                "The job {name} is new, so its first messages will be held for review."
            ));
        } else if report.is_new_job {
            say(&if report.has_changed {
                format!(
                    "The query or the sqlite3 of the job {name} has changed, so old events may look new, and {held} HELD. They can include new events."
                )
            } else {
                format!("The job {name} is new, so {held} HELD. Later runs need no review.")
            });
            say(&format!("  To send them:   onceward release --job {name}"));
            say(&format!("  To cancel them: onceward cancel --job {name}"));
        }

        if report.is_in_doubt && report.new > 0 {
            say(&format!(
                "{held} HELD as possible duplicates, because a restore lost some history. See `onceward status`."
            ));
        }
    }
}

/// Asks the agent, and waits while it is busy with other uploads.
fn submit<R: Request>(context: &Context, request: &R) -> Result<R::Answer, Refusal> {
    for retry in 0..BUSY_RETRIES {
        match context.ask(request) {
            Err(refusal) if refusal.text == BUSY => {}
            answer => return answer,
        }

        if retry == 0 {
            errln!("Waiting for other uploads to end.");
        }
        std::thread::sleep(BUSY_RETRY_EVERY);
    }
    context.ask(request)
}

fn output_of(run: JobRun) -> Result<FileBytes, Refusal> {
    run.output.map_err(|why| Refusal::new(Kind::No, why))
}

fn remark_on_run<T>(context: &Context, succeeded: &Succeeded<T>) {
    if let Some(gap_ms) = succeeded.gap_ms {
        errln!(
            "This is the first successful run in {}. If the query covers a shorter period, it has missed events.",
            words::span(gap_ms)
        );
    }
    if !context.has_agent() {
        errln!("The agent is not running. Queued messages wait until it starts.");
    }
}

/// Prints the warnings, except those that the run's output already shows.
fn print_warnings(codes: &BTreeSet<String>) {
    for code in codes {
        if ![job_warning::ERROR_OUTPUT, job_warning::INVALID_INPUT].contains(&code.as_str()) {
            errln!("Warning: {}.", job_warning::explain(code));
        }
    }
}

fn print_lines(report: &LinesReport) {
    for line in &report.previews {
        enqueue::print_preview(&line.key, &line.preview);
        if let Some(payload) = &line.payload {
            outln!("{payload}");
        }
    }

    for error in &report.errors {
        errln!("{error}");
    }

    let summary = enqueue::summary(
        report.new as usize,
        report.known as usize,
        report.conflicts as usize,
        report.invalid as usize,
    );
    outln!("{}", summary);
    print_cancellations(&report.cancellations);
}

fn print_cancellations(report: &CancellationsReport) {
    if report.keys == 0 {
        return;
    }

    outln!(
        "Cancellations of {}: {} cancelled, {} too late",
        words::count(report.keys, "key", "keys"),
        words::count(report.cancelled, "message", "messages"),
        report.too_late
    );
    for key in &report.cancelled_keys {
        outln!("  {key}: would be cancelled");
    }
    for key in &report.too_late_keys {
        outln!("  {key}: too late, but would never be resent");
    }
}

fn print_list(report: &ListReport) {
    outln!("{}", lists::summary(report));
    if let Some(update) = &report.update
        && update.removed + update.to_call > 0
    {
        outln!(
            "Cancelled: {}. Customers to call: {}.",
            update.removed,
            update.to_call
        );
    }
    if report.held > 0 {
        outln!("On hold: {}. See `onceward status`.", report.held);
    }
    if !report.warnings.is_empty() {
        let codes = Vec::from_iter(report.warnings.iter().map(|warning| warning.code.as_str()));
        outln!("Warnings: {}. Use --dry-run for details.", codes.join(", "));
    }
}
