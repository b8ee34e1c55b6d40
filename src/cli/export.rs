//! `queue --csv`.

use super::print::{self, errln};
use super::reach::Context;
use crate::operations::messages::queries::export::Exported;
use crate::operations::{ExportMessages, ExportNumbers, Filter, Refusal};
use crate::web::{Language, ListResults, Spreadsheet};

const MORE_MATCH: &str = "More messages match. Omit --limit to export them all.";

#[derive(clap::Args)]
pub(super) struct CsvArgs {
    /// Print all matching messages as CSV for Excel
    #[arg(long, conflicts_with = "json")]
    pub csv: bool,
    /// Include full numbers in the CSV; recorded in the audit log
    #[arg(long, requires = "csv")]
    reveal: bool,
    /// Language of the CSV [default: en]
    #[arg(long, requires = "csv")]
    lang: Option<Language>,
}

pub(super) fn run(
    context: &Context,
    selection: Filter,
    limit: Option<u32>,
    args: &CsvArgs,
) -> Result<(), Refusal> {
    let sheet = Spreadsheet::new(&context.settings, args.lang.unwrap_or_default());
    let mut request = ExportMessages::of(selection);
    let mut remaining = limit.map_or(usize::MAX, |limit| limit as usize);
    let mut exported = Exported::default();
    let mut results = ListResults::default();

    loop {
        let mut page = if args.reveal {
            context.ask(&ExportNumbers(request.clone()))?
        } else {
            context.ask(&request)?
        };
        exported.drop_repeats(&mut page);

        // The results of a list are collected from all pages, and printed at the end.
        if request.is_of_batch() {
            results.add(&sheet, &page.rows);
            request.after = page.next;
            if request.after.is_some() {
                continue;
            }
            if results.len() > remaining {
                errln!("{MORE_MATCH}");
            }
            return print::csv(&results.into_file(&sheet, remaining));
        }

        if request.after.is_none() {
            print::csv(&sheet.message_headings())?;
        }
        print::csv(&sheet.messages(&page.rows[..page.rows.len().min(remaining)]))?;
        if page.rows.len() > remaining {
            errln!("{MORE_MATCH}");
            return Ok(());
        }
        if page.next.is_none() {
            return Ok(());
        }

        remaining -= page.rows.len();
        request.after = page.next;
    }
}
