//! Runs a query in MySQL or MariaDB so that its text is UTF-8, and its collations fit the tables.
//!
//! A connection that already uses utf8mb4 keeps its collation, which the server may have chosen for
//! its tables. But it may also be the client's choice, and MariaDB's client chooses another than
//! MySQL's tables have. So a query that fails for its collations runs again with the default one.
//!
//! # Invariants
//!
//! - **A query that writes runs once,** with the default collation. A second run could lack the rows
//!   that the first has marked as done.
//! - **Only the query itself switches to latin1.** That mends latin1 columns that hold UTF-8, but
//!   turns the Korean of any other column into question marks. We cannot tell which ones it reads.

use super::client::{self, Collation};
use super::file::JobFile;
use super::program::{self, Ended};
use super::{TIMEOUT_MAX, begin_run, end_run};
use crate::base::text::pattern::is_match;
use crate::cli::print::errln;
use crate::ingest::damage;
use crate::jobs::JobRun;
use crate::operations::Refusal;

const LATIN1_ADVICE: &str = "If the tables hold UTF-8 in latin1 columns, put the line `SET NAMES latin1;` right after the job's opening comment";

pub(super) fn run(name: &str, file: &JobFile) -> Result<JobRun, Refusal> {
    let timeout = file.overdue.min(TIMEOUT_MAX);
    let attempt = |collation| -> Result<Ended, Refusal> {
        Ok(program::run(
            client::mysql(file, collation)?,
            file.prints(),
            timeout,
        ))
    };

    let run = begin_run(name, file.overdue);
    let mut ended;
    if may_write(&file.sql) {
        ended = attempt(Collation::Default)?;
    } else {
        ended = attempt(Collation::OfConnection)?;
        if ended.output.is_err() && has_mixed_collations(&ended.errors) {
            let again = attempt(Collation::Default)?;
            if again.output.is_ok() {
                ended = again;
            }
        }
    }

    let needs_advice = suggests_utf8_in_latin1(&ended);
    let mut run = end_run(run, ended);
    if needs_advice {
        match &mut run.output {
            Ok(_) => errln!("Some text looks like UTF-8 that was read as latin1. {LATIN1_ADVICE}."),
            Err(failure) => *failure = format!("{failure}. {LATIN1_ADVICE}"),
        }
    }
    Ok(run)
}

/// Whether a statement begins like one that changes rows.
fn may_write(sql: &str) -> bool {
    is_match!(
        r"(?is)(?:^|;)(?:\s|(?:--|#)[^\n]*\n|/\*.*?\*/)*(?:insert|update|delete|replace|truncate|call|load|with\s[^;]*\)\s*(?:update|delete))\s",
        sql
    )
}

/// The three errors are "Illegal mix of collations", for two, three and more operands.
fn has_mixed_collations(errors: &str) -> bool {
    is_match!(r"(?m)^ERROR (1267|1270|1271) ", errors)
}

fn suggests_utf8_in_latin1(ended: &Ended) -> bool {
    match &ended.output {
        Ok(bytes) => bytes
            .utf8_chunks()
            .any(|chunk| damage::has_part_read_as_western(chunk.valid())),
        // A Korean literal has met such a column.
        Err(_) => is_match!(r"(?m)^ERROR \d+ .*\blatin1", &ended.errors),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_statement_that_changes_rows_counts_as_writing() {
        assert!(may_write(
            "SELECT 1;\n-- mark them\nupdate orders SET done = 1;"
        ));
        assert!(may_write("\n\nCALL next_orders();"));
        assert!(may_write(
            "WITH n AS (SELECT 1) UPDATE orders, n SET done = 1;"
        ));
        assert!(!may_write(
            "SET @a = 1;\nSELECT\n  REPLACE (name, 'a', 'b'), updated FROM orders; -- update it"
        ));
    }

    #[test]
    fn each_kind_of_change_counts_also_after_a_comment() {
        for verb in ["INSERT", "UPDATE", "DELETE", "REPLACE", "TRUNCATE", "CALL"] {
            for comment in ["", "-- a\n", "# a\n", "/* a\nb */"] {
                let sql = format!("SELECT 1; {comment}{verb} a");
                assert!(may_write(&sql), "{sql}");
            }
        }
    }
}
