//! A run of lines that is too large for an ordinary request, as after one notice to all customers.
//!
//! In JSON, the agent would hold the output three times. So the request's body is the output itself,
//! and a header has the rest. `src/web/uploads.rs` reads one such body at a time.

use serde::{Deserialize, Serialize};

use super::lines::{self, LinesReport};
use super::run::Run;
use super::{JobRun, Succeeded};
use crate::base::text::limits;
use crate::operations::text::file::FileBytes;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::jobs;

/// Ends the failure of a run above the limits. A job's record keeps only the first clause of a
/// failure, so this must not begin another.
pub(crate) const WAY_OUT: &str =
    "so it needs the steps in docs/developers/mysql.md#above-the-limit";

/// A run or a dry run, without its output.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct LargeRun {
    run: JobRun,
    is_dry_run: bool,
}

pub(crate) fn is_large(output: &[u8]) -> bool {
    output.len() as u64 > limits::UPLOAD.0
}

impl LargeRun {
    pub(crate) const PATH: &str = "/v1/ask/large_run";
    pub(crate) const HEADER: &str = "Onceward-Run";

    pub(crate) fn of(run: &JobRun, is_dry_run: bool) -> Self {
        let run = JobRun {
            name: run.name.clone(),
            session: run.session.clone(),
            output: Ok(FileBytes::default()),
            ..*run
        };
        Self { run, is_dry_run }
    }

    pub(crate) fn answer(
        &self,
        operator: &Operator,
        output: &[u8],
    ) -> Result<Succeeded<LinesReport>, Refusal> {
        let JobRun { name, session, .. } = &self.run;
        if self.is_dry_run {
            return lines::preview(operator, name, output, session);
        }

        Run::watch(operator, &self.run, jobs::ENQUEUE, |run, _| {
            lines::enqueue(run, output, session)
        })
    }
}
