//! A job with `[opt_outs]`: its query in PostgreSQL, its result, and its question.

use std::io::{IsTerminal, stdin};

use super::file::JobFile;
use super::{Job, TIMEOUT_MAX, client, print_warnings, program, submit};
use crate::cli::input;
use crate::cli::print::{self, errln, outln};
use crate::cli::reach::Context;
use crate::config::job_file::OptOuts;
use crate::jobs::{JobRun, OptOutJob, OptOutsReport};
use crate::operations::text::words;
use crate::operations::{Kind, Refusal};
use crate::spreadsheet::table::exact::Format;

const HIDDEN: &str = "its query returned no row while row-level security applies to it, so refusals may be hidden. \
    Give the job's role a policy that shows all members, or BYPASSRLS";

/// Fails a run of psql without a row, if row-level security may have hidden the rows.
pub(super) fn refuse_hidden_rows(run: &mut JobRun, file: &JobFile) -> Result<(), Refusal> {
    let Ok(output) = &run.output else {
        return Ok(());
    };
    let has_row = output
        .0
        .split_inclusive(|byte| *byte == b'\n')
        .nth(1)
        .is_some();
    if has_row {
        return Ok(());
    }

    let command = client::psql_without_row_security(file)?;
    let ended = program::run(command, file.prints(), file.overdue.min(TIMEOUT_MAX));
    // The same query has just succeeded, so only that setting can cause "insufficient privilege".
    if ended.errors.contains(" 42501") {
        run.output = Err(HIDDEN.to_owned());
    }
    Ok(())
}

impl Job<'_> {
    /// `yes` answers the question before many refusals end.
    pub(super) fn follow_refusals(
        &self,
        run: JobRun,
        options: &OptOuts,
        format: Format,
        yes: bool,
    ) -> Result<(), Refusal> {
        let context = Context::load(self.settings)?;
        let mut request = OptOutJob {
            run,
            format,
            covers: options.into(),
            note: options.note.clone(),
            dry_run: self.dry_run,
            confirmed: None,
        };
        let mut succeeded = submit(&context, &request)?;
        let report = &mut succeeded.report;

        let can_ask = !self.dry_run && (yes || stdin().is_terminal());
        let mut outcome = Ok(());
        if can_ask && let Some(count) = report.unconfirmed {
            request.confirmed = Some(count);
            outcome = confirm(&context, &request, count, yes);
            if outcome.is_ok() {
                report.ended = count;
                report.unconfirmed = None;
            }
        }

        if self.json {
            print::json(report)?;
        } else {
            print_report(report, &request);
        }
        print_warnings(&succeeded.warnings);
        outcome
    }
}

/// Asks, and submits the same output again to end `count` refusals.
fn confirm(context: &Context, request: &OptOutJob, count: u32, yes: bool) -> Result<(), Refusal> {
    let question = format!(
        "This ends {}, so those customers get messages again, and lets later runs end refusals too. \
         Go on only if the query's Consent is yes for those who agree.",
        words::count(count, "refusal", "refusals")
    );
    input::confirm(&question, yes).map_err(|_| Refusal::new(Kind::No, "no refusal was ended"))?;

    if submit(context, request)?.report.unconfirmed.is_some() {
        let text =
            "another run has come in between, so your answer did not count. Run the job again";
        return Err(Refusal::new(Kind::Conflict, text));
    }
    Ok(())
}

fn print_report(report: &OptOutsReport, request: &OptOutJob) {
    for line in report.errors.iter().chain(&report.warnings) {
        errln!("{line}");
    }

    let would = if request.dry_run { "would be " } else { "" };
    outln!(
        "{} {would}added, {} {would}ended, {} already known, {} rejected.",
        words::count(report.new, "refusal", "refusals"),
        report.ended,
        report.known,
        report.invalid
    );
    if request.dry_run {
        outln!(
            "In the result: {} refuse, {} agree, {} have no flag. Without a flag, a member gets no advertising.",
            report.refusing,
            report.agreeing,
            report.empty
        );
    }
    if let Some(count) = report.unconfirmed {
        outln!(
            "No refusal ends until a person confirms, and this run would end {count}. If the query is right, run `sudo onceward job {} --yes`.",
            request.run.name
        );
    }
}
