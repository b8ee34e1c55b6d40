//! Hands a large run to the running agent (`src/jobs/large.rs`).

use std::path::Path;

use crate::base::text::limits;
use crate::cli::reach::post_to_agent;
use crate::jobs::{JobRun, LargeRun, LinesReport, Succeeded, is_large};
use crate::operations::{Kind, Refusal};

/// The agent's response, or `None` if the run is to go as an ordinary request: it is not large, no
/// agent is running, or the agent is too old. In the last case, the run becomes a failure.
pub(super) fn ask(
    socket: &Path,
    run: &mut JobRun,
    is_dry_run: bool,
) -> Result<Option<Succeeded<LinesReport>>, Refusal> {
    let output = match &run.output {
        Ok(output) if is_large(&output.0) => &output.0,
        _ => return Ok(None),
    };

    // An agent before 0.12.0 would close the connection in the middle of the body.
    let probe = post_to_agent::<(), _>(socket, LargeRun::PATH, &[], || Ok([]));
    if probe.is_err_and(|refusal| refusal.kind == Kind::NotFound) {
        run.output = Err(format!(
            "the program printed more than {}, which needs a restart of the agent after its upgrade",
            limits::UPLOAD
        ));
        return Ok(None);
    }

    let request = serde_json::json!(LargeRun::of(run, is_dry_run)).to_string();
    let headers = [(LargeRun::HEADER, request.as_str())];
    post_to_agent(socket, LargeRun::PATH, &headers, || Ok(output))
}
