//! Runs a query in sqlite3 so that its result does not depend on the client's version.
//!
//! Before 3.41, and in some later builds, sqlite3 reads an unknown name in double quotes as a
//! string. After a rename, `"done_at" > datetime(...)` is then true of every row. So that is turned
//! off for a query with double quotes. Any other keeps the default, on which the application's views
//! may rely. A client before 3.29 lacks the option, and runs only those other queries.
//!
//! Since 3.52, sqlite3 prints the byte 1 as `^A`, which would turn a consent into an unknown word. So
//! that is turned off where the client has the option.
//!
//! Since 3.53, sqlite3 prints more digits of a fraction, which can change keys. A run tells the agent
//! how its client prints one.

use std::process::{Command, Output, Stdio};

use super::file::JobFile;
use super::program;
use super::{TIMEOUT_MAX, begin_run, client, end_run};
use crate::jobs::JobRun;
use crate::operations::{Kind, Refusal};

const FRACTION_QUERY: &str = "VALUES ('' || 1799030599.4787252)";

pub(super) fn run(name: &str, file: &JobFile) -> Result<JobRun, Refusal> {
    let mut run = begin_run(name, file.overdue);
    let (can_be_strict, fraction) = probe()?;
    run.session.fraction = fraction;

    let has_double_quotes = file.sql.contains('"');
    if has_double_quotes && !can_be_strict {
        let why = "the query has double quotes, in which sqlite3 before 3.29 may take a misspelt name for a text, so remove them from names, and put texts in single quotes";
        run.output = Err(why.into());
        return Ok(run);
    }

    let command = client::sqlite3(file, has_double_quotes, can_escape()?)?;
    let ended = program::run(command, file.prints(), file.overdue.min(TIMEOUT_MAX));
    let has_unknown_name = ended.errors.contains("no such column");

    let mut run = end_run(run, ended);
    if has_double_quotes
        && has_unknown_name
        && let Err(why) = &mut run.output
    {
        *why = "the query names an unknown column, so correct that name, or put a text in single quotes. If a view has such a text, remove all double quotes from the query".into();
    }
    Ok(run)
}

/// Whether the client has the option for strict quoting, and how it prints a fraction.
fn probe() -> Result<(bool, Option<String>), Refusal> {
    let output = ask(client::bare_sqlite3(true)?.args([":memory:", FRACTION_QUERY]))?;

    // An old client reports the option as unknown, and continues.
    let lacks_option = String::from_utf8_lossy(&output.stderr).contains("unknown dbconfig");
    let fraction = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    Ok((
        !lacks_option,
        Some(fraction).filter(|text| text.parse::<f64>().is_ok()),
    ))
}

fn can_escape() -> Result<bool, Refusal> {
    let mut command = client::bare_sqlite3(false)?;
    command
        .args(client::NO_ESCAPES)
        .args([":memory:", "VALUES (1)"]);
    Ok(ask(&mut command)?.status.success())
}

fn ask(command: &mut Command) -> Result<Output, Refusal> {
    command
        .stdin(Stdio::null())
        .output()
        .map_err(|error| Refusal::new(Kind::Io, format!("cannot run sqlite3: {error}")))
}
