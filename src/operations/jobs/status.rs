//! The jobs, as `status` and the metrics show them.

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use crate::model::problem::{Problem, ProblemKind};
use crate::store::inbox::admin::jobs::{self, Job};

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
}

pub(crate) fn all(inbox: &Connection, problems: &[Problem]) -> rusqlite::Result<Vec<JobStatus>> {
    let status = |job: Job| JobStatus {
        state: state(&job, problems).to_owned(),
        last_success_ms: job.last_success_ms(),
        last_new_message_ms: job.last_new_ms,
        gap_from_ms: job.gap_from_ms,
        gap_until_ms: job.gap_until_ms,
        name: job.name,
    };
    Ok(jobs::all(inbox)?.into_iter().map(status).collect())
}

fn state(job: &Job, problems: &[Problem]) -> &'static str {
    if job.failure.is_some() {
        "FAILED"
    } else if problems.iter().any(|one| one.kind == ProblemKind::JobOverdue && one.subject == job.name) {
        "OVERDUE"
    } else if job.is_new && job.command == jobs::ENQUEUE {
        "NEW"
    } else {
        "OK"
    }
}
