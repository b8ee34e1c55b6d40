//! Runs a query in sqlite3 so that a renamed column fails it.
//!
//! Before 3.41, and in some later builds, sqlite3 reads an unknown name in double quotes as a
//! string. After a rename, `"done_at" > datetime(...)` is then true of every row. So each run first
//! tries strict quoting. Only if that fails for an unknown name, or is unavailable, does it try the
//! client's default. The agent refuses that output if the job has ever run strictly
//! (`src/jobs/session.rs`).

use super::file::JobFile;
use super::program::{self, Ended};
use super::{TIMEOUT_MAX, begin_run, client, end_run};
use crate::cli::print::errln;
use crate::jobs::{JobRun, Quoting};
use crate::operations::Refusal;

pub(super) fn run(name: &str, file: &JobFile) -> Result<JobRun, Refusal> {
    let timeout = file.overdue.min(TIMEOUT_MAX);
    let attempt = |quoting| -> Result<Ended, Refusal> {
        Ok(program::run(
            client::sqlite3(file, quoting)?,
            file.prints(),
            timeout,
        ))
    };

    let mut run = begin_run(name, file.overdue);
    let strict = attempt(Quoting::Strict)?;

    // sqlite3 before 3.29 reports the option as unknown, and continues.
    let lacks_option = strict.errors.contains("unknown dbconfig");
    let has_unknown_name = strict.output.is_err() && strict.errors.contains("no such column");
    if lacks_option || has_unknown_name {
        let loose = attempt(Quoting::Loose)?;
        if lacks_option || loose.output.is_ok() {
            if has_unknown_name {
                errln!("With strict quoting, the query fails:");
                strict.print_errors();
            }

            // A query without double quotes is safe in an old client too.
            let is_exposed = !lacks_option || file.sql.contains('"');
            run.session.quoting = is_exposed.then_some(Quoting::Loose);
            return Ok(end_run(run, loose));
        }
    }

    run.session.quoting = Some(Quoting::Strict);
    Ok(end_run(run, strict))
}
