//! Answers a query with the bundled SQLite, in the layout of `sqlite3 -header -column`.

use std::io::{self, IsTerminal, Write};
use std::os::unix::process::CommandExt;
use std::process::Command;

use rusqlite::fallible_iterator::FallibleIterator;
use rusqlite::types::ValueRef;
use rusqlite::{Batch, Statement};

use crate::cli::print;
use crate::operations::{Kind, Refusal};
use crate::store::db;

/// The number of rows that set the column widths, so that a long result need not fit into memory.
const MEASURED_ROWS: usize = 10_000;

/// Runs `query`, or else the SQL on standard input. `attach` is the statement that adds
/// `outbox.db`.
pub(super) fn run(
    inbox_uri: &str,
    attach: &str,
    zone: &str,
    query: Option<&str>,
) -> Result<(), Refusal> {
    // SQLite's 'localtime' follows TZ, which a running program cannot set safely.
    if std::env::var("TZ").as_deref() != Ok(zone) {
        let error = Command::new("/proc/self/exe")
            .args(std::env::args_os().skip(1))
            .env("TZ", zone)
            .exec();
        return Err(Refusal::new(
            Kind::Io,
            format!("cannot restart in the agent's time zone: {error}"),
        ));
    }

    let sql = match query {
        Some(query) => query.to_owned(),
        None if io::stdin().is_terminal() => {
            let text =
                "the prompt needs sqlite3 3.37 or later. Otherwise, pass the query as an argument";
            return Err(Refusal::unavailable(text));
        }
        None => io::read_to_string(io::stdin())?,
    };
    if sql.trim_start().starts_with('.') {
        let text = "dot commands need sqlite3 3.37 or later. `SELECT name FROM sqlite_schema` lists the tables and views";
        return Err(Refusal::unavailable(text));
    }

    let inbox = db::open_for_shell(inbox_uri, attach).map_err(failed)?;
    let mut statements = Batch::new(&inbox, &sql);
    while let Some(mut statement) = statements.next().map_err(failed)? {
        print_result(&mut statement)?;
    }
    Ok(())
}

/// Gives an SQL error the exit code 1, as the shell does.
fn failed(error: rusqlite::Error) -> Refusal {
    Refusal::new(Kind::No, error.to_string())
}

fn print_result(statement: &mut Statement<'_>) -> Result<(), Refusal> {
    let headings = Vec::from_iter(statement.column_names().map(str::to_owned));
    let is_escaped = io::stdout().is_terminal();
    let mut rows = statement.raw_query().mapped(|row| {
        let cells = (0..headings.len()).map(|column| Ok(text_of(row.get_ref(column)?, is_escaped)));
        cells.collect::<rusqlite::Result<Vec<String>>>()
    });

    let first: Vec<_> = rows
        .by_ref()
        .take(MEASURED_ROWS)
        .collect::<Result<_, _>>()
        .map_err(failed)?;
    if first.is_empty() {
        return Ok(());
    }

    let widths = Vec::from_iter((0..headings.len()).map(|column| {
        let cells = first
            .iter()
            .chain([&headings])
            .map(|row| console::measure_text_width(&row[column]));
        cells.max().unwrap_or(0)
    }));
    let rules = Vec::from_iter(widths.iter().map(|width| "-".repeat(*width)));

    let mut output = io::BufWriter::new(io::stdout().lock());
    for row in [&headings, &rules].into_iter().chain(&first) {
        write_row(&mut output, row, &widths)?;
    }
    for row in rows {
        write_row(&mut output, &row.map_err(failed)?, &widths)?;
    }
    Ok(output.flush()?)
}

fn write_row(output: &mut impl Write, cells: &[String], widths: &[usize]) -> io::Result<()> {
    let padded = cells
        .iter()
        .zip(widths)
        .map(|(cell, width)| console::pad_str(cell, *width, console::Alignment::Left, None));
    writeln!(output, "{}", Vec::from_iter(padded).join("  "))
}

fn text_of(value: ValueRef<'_>, is_escaped: bool) -> String {
    let text = match value {
        ValueRef::Null => String::new(),
        ValueRef::Integer(number) => number.to_string(),
        ValueRef::Real(number) => format!("{number:?}"),
        ValueRef::Text(bytes) | ValueRef::Blob(bytes) => {
            String::from_utf8_lossy(bytes).into_owned()
        }
    };
    if is_escaped {
        print::plain(&text)
    } else {
        text
    }
}
