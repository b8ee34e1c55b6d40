//! `report`: a month's counts as tables, CSV or JSON.

use super::print::{self, errln, outln};
use super::reach::Context;
use crate::base::text::spreadsheet::Cell;
use crate::operations::Refusal;
use crate::usage::{MonthlyReport, Usage};
use crate::web::{Language, Spreadsheet};

const COUNTS: [&str; 8] = [
    "SENT",
    "DELIVERED",
    "UNDELIVERED",
    "FAILED",
    "UNKNOWN",
    "SKIPPED",
    "EXPIRED",
    "RATE",
];

#[derive(clap::Args)]
pub(super) struct Args {
    #[command(flatten)]
    request: MonthlyReport,
    /// Print CSV for Excel
    #[arg(long, conflicts_with = "json")]
    csv: bool,
    /// Language of the CSV [default: en]
    #[arg(long, requires = "csv")]
    lang: Option<Language>,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn run(context: &Context, args: &Args) -> Result<(), Refusal> {
    let usage = context.ask(&args.request)?;
    let sheet = Spreadsheet::new(&context.settings, args.lang.unwrap_or_default());

    if args.json {
        print::json(&usage)?;
    } else if args.csv {
        print::csv(&sheet.usage(&usage))?;
    } else {
        print_tables(&usage);
    }

    for caveat in sheet.caveats(&usage) {
        errln!("{caveat}");
    }
    Ok(())
}

fn print_tables(usage: &Usage) {
    outln!(
        "{} sent in {} ({}).",
        usage.total.sent,
        usage.month,
        usage.timezone
    );
    if usage.rows.is_empty() {
        return;
    }

    let text = |(Cell::Value(text) | Cell::Text(text))| text;
    let rows = usage
        .rows
        .iter()
        .map(|row| row.cells().into_iter().map(text).collect());
    outln!();
    print::table(
        &[
            &["DAY", "KIND", "DESTINATION", "TYPE"][..],
            &COUNTS,
            &["LIST"],
        ]
        .concat(),
        rows,
    );

    let totals =
        usage.totals_by(|row| format!("{} {}", row.group.destination, row.group.message_type));
    let totals = totals.into_iter().chain([("all".to_owned(), usage.total)]);
    outln!();
    print::table(
        &[&["TOTAL"][..], &COUNTS].concat(),
        totals.map(|(label, counts)| [label].into_iter().chain(counts.columns()).collect()),
    );
}
