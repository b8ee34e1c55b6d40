//! The jobs, as `status`, `check` and the metrics show them.

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use crate::model::job_warning;
use crate::model::problem::{Problem, ProblemKind};
use crate::operations::verdicts::{Grade, Verdicts};
use crate::store::inbox::jobs::{self, Job};

/// A watched job. Times are UTC milliseconds.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct JobStatus {
    pub(crate) name: String,
    /// OK, NEW (it holds its next messages), FAILED or OVERDUE.
    pub(crate) state: String,
    pub(crate) last_success_ms: Option<i64>,
    pub(crate) last_new_message_ms: Option<i64>,
    /// The last two successes that were further apart than `--overdue`.
    pub(crate) gap_from_ms: Option<i64>,
    pub(crate) gap_until_ms: Option<i64>,
    /// Those of the last success, and of the day before it.
    #[serde(default)]
    pub(crate) warnings: Vec<JobWarning>,
}

/// What a run has warned of, although it succeeded.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct JobWarning {
    pub(crate) code: String,
    pub(crate) text: String,
    /// The last success that had it.
    pub(crate) at_ms: i64,
}

pub(crate) fn all(inbox: &Connection, problems: &[Problem]) -> rusqlite::Result<Vec<JobStatus>> {
    let status = |job: Job| JobStatus {
        state: state(&job, problems).to_owned(),
        last_success_ms: job.last_success_ms(),
        last_new_message_ms: job.last_new_ms,
        gap_from_ms: job.gap_from_ms,
        gap_until_ms: job.gap_until_ms,
        warnings: warnings(&job),
        name: job.name,
    };
    Ok(jobs::all(inbox)?.into_iter().map(status).collect())
}

fn warnings(job: &Job) -> Vec<JobWarning> {
    let mut codes = job.warnings();
    if has_never_printed(job) {
        codes.insert(job_warning::NEVER_PRINTED.to_owned(), job.since_ms);
    }

    let warning = |(code, at_ms): (String, i64)| JobWarning {
        text: job_warning::explain(&code),
        code,
        at_ms,
    };
    codes.into_iter().map(warning).collect()
}

fn has_never_printed(job: &Job) -> bool {
    job.last_success_ms().is_some() && !job.has_printed
}

/// Warns of jobs that have never printed a row. A query that can never find one succeeds each time,
/// so it causes no other problem.
pub(crate) fn check(verdicts: &mut Verdicts, inbox: &Connection) -> rusqlite::Result<()> {
    for job in jobs::all(inbox)?.into_iter().filter(has_never_printed) {
        verdicts.add(
            Grade::Warning,
            &format!("job {}", job.name),
            job_warning::explain(job_warning::NEVER_PRINTED),
        );
    }
    Ok(())
}

fn state(job: &Job, problems: &[Problem]) -> &'static str {
    let is_overdue = problems
        .iter()
        .any(|one| one.kind == ProblemKind::JobOverdue && one.subject == job.name);

    if job.failure.is_some() {
        "FAILED"
    } else if is_overdue {
        "OVERDUE"
    } else if job.is_new && job.command == jobs::ENQUEUE {
        "NEW"
    } else {
        "OK"
    }
}
