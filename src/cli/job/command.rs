//! `job`: runs the query of a job's file with its database's own client.

use std::io::IsTerminal;
use std::path::Path;

use super::file::{DEFAULT_OVERDUE, DatabaseKind, JobFile, Selects};
use super::{Job, begin_run, charset, client, name, opt_outs, run_command, sqlite, unit};
use crate::cli::print::errln;
use crate::jobs::{JobRun, digest_of};
use crate::lists::ListOptions;
use crate::operations::Refusal;

#[derive(clap::Args)]
#[command(after_help = "\
The job's file is jobs/NAME.sql, beside the settings. It begins with a comment that names the database:

  /*
  type = \"mysql\"
  database = \"shop\"
  time_zone = \"Asia/Seoul\"
  */
  SELECT JSON_OBJECT('dedup_key', ..., 'kind', ..., 'recipient', ..., 'payload', ...) FROM ...

Examples:
  sudo onceward job shipped --dry-run
  sudo systemctl enable --now onceward-job@shipped.timer")]
pub(in crate::cli) struct Args {
    /// The job, whose file is NAME.sql
    #[arg(value_parser = name)]
    name: String,
    /// Show what a run would queue. As root, run the query the same way as the job's service
    #[arg(long)]
    dry_run: bool,
    /// With [opt_outs]: end many refusals without asking
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
    /// Print JSON
    #[arg(long)]
    json: bool,
    /// This process has the settings of the job's service already.
    #[arg(long, hide = true)]
    in_unit: bool,
}

pub(in crate::cli) fn run(settings: &Path, args: &Args) -> Result<(), Refusal> {
    let Args {
        name,
        dry_run,
        yes,
        json,
        in_unit,
    } = args;
    // Root may be unable to log in as the job's user.
    if (*dry_run || *yes) && !in_unit && unit::can_run(settings) {
        let mode = if *dry_run { "--dry-run" } else { "--yes" };
        let flags: &[&str] = if *json { &["--json"] } else { &[] };
        let arguments = [&["job", name, mode, "--in-unit"], flags].concat();
        return unit::run_like(name, &arguments);
    }

    let job = Job {
        settings,
        dry_run: *dry_run,
        json: *json,
    };

    // A person sees the error, and may only have mistyped the name.
    let is_attended = *dry_run || std::io::stderr().is_terminal();
    let file = match JobFile::read(settings, name) {
        Ok(file) => file,
        Err(refusal) if is_attended => return Err(refusal),
        Err(refusal) => return fail(&job, name, &refusal, "its file is missing or invalid"),
    };
    let mut run = match run_query(name, &file) {
        Ok(run) => run,
        Err(refusal) if is_attended => return Err(refusal),
        Err(refusal) => return fail(&job, name, &refusal, "its database's client cannot be run"),
    };

    if run.output.is_err()
        && let Some(hint) = client::hint(&file)
    {
        errln!("{hint}");
    }

    let format = client::format(file.database.kind);
    match file.selects {
        Selects::Messages => {
            run.session.time_zone = Some(client::zone_of(&file));
            run.session.query = Some(hex::encode(digest_of(file.sql.trim())));
            job.enqueue(run)
        }
        Selects::Reminders(options) => {
            let options = ListOptions {
                format: Some(format),
                ..*options
            };
            job.send(run, &options)
        }
        Selects::OptOuts(options) => job.follow_refusals(run, &options, format, *yes),
    }
}

fn run_query(name: &str, file: &JobFile) -> Result<JobRun, Refusal> {
    match file.database.kind {
        DatabaseKind::Mariadb | DatabaseKind::Mysql => charset::run(name, file),
        DatabaseKind::Postgresql => {
            let mut run = run_command(name, file.overdue, client::psql(file)?, file.prints());
            if matches!(file.selects, Selects::OptOuts(_)) {
                opt_outs::refuse_hidden_rows(&mut run, file)?;
            }
            Ok(run)
        }
        DatabaseKind::Sqlite => sqlite::run(name, file),
    }
}

/// Records a failed run, because a timer's output alerts nobody.
fn fail(job: &Job<'_>, name: &str, refusal: &Refusal, cause: &str) -> Result<(), Refusal> {
    errln!("{refusal}");
    job.enqueue(JobRun {
        output: Err(cause.to_owned()),
        ..begin_run(name, DEFAULT_OVERDUE)
    })
}
