//! Hands a large run to the running agent (`src/jobs/large.rs`).

use std::path::Path;

use crate::cli::reach::post_to_agent;
use crate::jobs::{JobRun, LargeRun, LinesReport, Succeeded, is_large};
use crate::operations::Refusal;

/// The agent's response, or `None` if the run is to go as an ordinary request: it is not large, or
/// no agent is running.
pub(super) fn ask(
    socket: &Path,
    run: &JobRun,
    is_dry_run: bool,
) -> Result<Option<Succeeded<LinesReport>>, Refusal> {
    let output = match &run.output {
        Ok(output) if is_large(&output.0) => &output.0,
        _ => return Ok(None),
    };

    let request = serde_json::json!(LargeRun::of(run, is_dry_run)).to_string();
    let headers = [(LargeRun::HEADER, request.as_str())];
    post_to_agent(socket, LargeRun::PATH, &headers, || Ok(output))
}
