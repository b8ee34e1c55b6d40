//! Problems of watched jobs.

use std::collections::BTreeSet;

use super::Survey;
use crate::base::clock::{self, DAY_MS};
use crate::base::text::format;
use crate::model::job_warning;
use crate::model::problem::ProblemKind::{
    self, JobCancelledMost, JobFailed, JobGap, JobOutputDamaged, JobOverdue, JobRefusalsDoubled,
    JobRefusalsKept,
};
use crate::model::problem::Severity::Warning;
use crate::store::inbox::inspection::stored_problems;
use crate::store::inbox::jobs::{self, Job, shared};
use crate::store::inbox::opt_outs::refusals::RefusingJob;

/// The longest time that a timer gets after a start to make up for a missed run. A longer wait
/// would never end on a server that is off each night.
const CATCH_UP_MAX_MS: i64 = 3_600_000;

/// What follows while a job does not succeed.
fn consequence(job: &Job, is_awaited: bool) -> &'static str {
    if is_awaited {
        "The messages in the scope of its refusals wait until it succeeds"
    } else if job.command == jobs::SUPPRESS {
        "Customers who have withdrawn their consent since then still get messages"
    } else {
        "Its queued messages still go, even if they were cancelled meanwhile"
    }
}

/// Whether a job has recently had a gap of over a day. A night without power does not count.
pub(crate) fn shows_gap(job: &Job, now_ms: i64) -> bool {
    job.gap_ms() > Some(DAY_MS) && is_recent(job.gap_until_ms, now_ms)
}

fn is_recent(at_ms: Option<i64>, now_ms: i64) -> bool {
    at_ms.is_some_and(|at_ms| (now_ms - at_ms).abs() < DAY_MS)
}

fn warned_in_last_success(job: &Job, code: &str) -> bool {
    job.warnings().get(code) == Some(&job.since_ms)
}

/// The command for a problem of a job that the packaged units run.
fn command_of_unit(kind: ProblemKind, name: &str) -> String {
    match kind {
        JobFailed => format!("journalctl -u onceward-job@{name} -n 20"),
        JobOverdue | JobGap => format!("systemctl status onceward-job@{name}.timer"),
        _ => format!("sudo onceward job {name} --dry-run"),
    }
}

impl Survey<'_> {
    pub(super) fn jobs(&mut self) -> rusqlite::Result<()> {
        let missing =
            BTreeSet::from_iter(shared::missing(self.inbox)?.into_iter().map(|job| job.name));
        for job in jobs::all(self.inbox)? {
            let first = self.found.len();
            let refusing = RefusingJob::named(self.inbox, &job.name)?.unwrap_or_default();
            let is_awaited = missing.contains(&job.name) || !refusing.awaited_scopes.is_empty();
            self.last_run(&job, consequence(&job, is_awaited))?;
            self.refusals(&job.name, &refusing);
            self.damaged_output(&job);
            self.recent_events(&job);

            if self.found.len() > first && self.has_file(&job) {
                for problem in &mut self.found[first..] {
                    problem.run(command_of_unit(problem.kind, &job.name));
                }
            }
        }

        for name in &missing {
            self.missing_job(name);
        }
        Ok(())
    }

    /// Another server's job of opt-outs. A run that has failed here says more.
    fn missing_job(&mut self, name: &str) {
        if self
            .found
            .iter()
            .any(|one| one.kind == JobFailed && one.subject == name)
        {
            return;
        }

        let headline = format!("Job {name:?} must run on this server too");
        self.add(JobFailed, Warning, name, headline)
            .because("another server has that job of opt-outs, and servers do not share refusals. The messages in its scope wait until it has run here, with the same class, channel and dest")
            .advise(format!("Install and run that job here too, or if it is retired, run `onceward source remove --job {name}`"));
    }

    /// Whether the job is a SQL file, which the packaged units run.
    fn has_file(&self, job: &Job) -> bool {
        let folder = self.settings.file.with_file_name("jobs");
        folder.join(format!("{}.sql", job.name)).exists()
    }

    fn last_run(&mut self, job: &Job, consequence: &str) -> rusqlite::Result<()> {
        let name = &job.name;
        let retire = format!("If the job is retired, run `onceward source remove --job {name}`");

        if let Some(why) = &job.failure {
            let headline = format!("Job {name:?} failed");
            let how = if self.has_file(job) {
                format!("`{}`", command_of_unit(JobFailed, name))
            } else {
                "the job's command again with --dry-run".to_owned()
            };
            self.add(JobFailed, Warning, name, headline)
                .because(format!("{}. {consequence}", why.trim_end_matches('.')))
                .advise(format!("To see the error, run {how}. {retire}"));
        } else if self.is_overdue(job)? {
            let last = self.date_and_time(job.since_ms);
            let headline = format!("Job {name:?} is overdue");
            self.add(JobOverdue, Warning, name, headline)
                .because(format!("it last succeeded at {last}. {consequence}"))
                .since(Some(job.since_ms + job.overdue_ms))
                .advise(format!("Check its timer. {retire}"));
        }
        Ok(())
    }

    fn refusals(&mut self, name: &str, job: &RefusingJob) {
        if let Some(count) = job.unconfirmed {
            let headline = format!("Job {name:?} ends no refusal until a person confirms");
            self.add(JobRefusalsKept, Warning, name, headline)
                .because(format!(
                    "one run would have ended unusually many. Confirming now would end {count}, and until then no customer who agrees is unblocked"
                ))
                .advise(format!("Check the counts of `sudo onceward job {name} --dry-run`. If they are right, run it with --yes instead"));
        }

        if let Some(at_ms) = job.doubled_at_ms
            && is_recent(job.doubled_at_ms, self.now_ms)
        {
            let headline = format!(
                "Job {name:?} more than doubled its refusals at {}",
                self.date_and_time(at_ms)
            );
            self.add(JobRefusalsDoubled, Warning, name, headline).since(Some(at_ms)).advise("If its query or the flags were wrong, correct them, and see \"Opt-outs from your members\" in docs/administrators/other-software.md. This is shown for a day");
        }
    }

    fn damaged_output(&mut self, job: &Job) {
        // Customers get a wrong text or none, and no other alert reports that.
        let code = job_warning::MISREAD_ROWS;
        if !warned_in_last_success(job, code) {
            return;
        }

        let name = &job.name;
        let headline = format!("The output of job {name:?} seems damaged");
        self.add(JobOutputDamaged, Warning, name, headline)
            .because(job_warning::explain(code))
            .advise("Look at it with --dry-run, and correct the data, the query or the client's options");
    }

    fn is_overdue(&self, job: &Job) -> rusqlite::Result<bool> {
        let running_ms = match self.dispatcher {
            Some(dispatcher) => {
                clock::ms(clock::mono().saturating_duration_since(dispatcher.started))
            }
            None => 0,
        };
        let age_ms = if job.is_from_this_boot() {
            job.age_ms()
        } else {
            job.age_ms().max(running_ms)
        };
        if age_ms > job.overdue_ms && running_ms > job.overdue_ms.min(CATCH_UP_MAX_MS) {
            return Ok(true);
        }

        // A job that was stored as overdue stays so after a restart.
        let due_ms = job.since_ms + job.overdue_ms;
        let stored = stored_problems(self.inbox)?;
        Ok(stored.iter().any(|one| {
            one.kind == JobOverdue.as_str() && one.subject == job.name && one.since_ms == due_ms
        }))
    }

    /// Gaps and mass cancellations. Each headline has the time, so that each event raises an alert
    /// of its own.
    fn recent_events(&mut self, job: &Job) {
        let name = &job.name;
        if let Some((gap_ms, until_ms)) = job.gap_ms().zip(job.gap_until_ms)
            && shows_gap(job, self.now_ms)
        {
            let headline = format!(
                "Job {name:?} had a gap of {}, until {}",
                format::span(gap_ms),
                self.date_and_time(until_ms)
            );
            self.add(JobGap, Warning, name, headline).since(Some(until_ms)).advise(
                "If its query covers a shorter period, it has missed events. This is shown for a day",
            );
        }

        if let Some(at_ms) = job.cancelled_at_ms
            && is_recent(job.cancelled_at_ms, self.now_ms)
        {
            let headline = format!(
                "Job {name:?} cancelled most of its waiting messages at {}",
                self.date_and_time(at_ms)
            );
            self.add(JobCancelledMost, Warning, name, headline)
                .since(Some(at_ms))
                .advise("If its query has lost rows, correct it, and the next run brings their messages back. This is shown for a day");
        }
    }

    fn date_and_time(&self, ms: i64) -> String {
        format::date_and_time(ms, &self.settings.agent.timezone)
    }
}
