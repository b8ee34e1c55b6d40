//! `suppress import`: adds the recipients in a CSV file or workbook as opt-outs.

use std::collections::{BTreeSet, HashSet};
use std::path::{Path, PathBuf};

use super::input::{Input, unreadable};
use super::print::{errln, outln};
use super::reach::Context;
use super::unused::Unused;
use crate::config::{DestinationSettings, Settings};
use crate::lists::explain;
use crate::model::message::Class;
use crate::model::recipient::{self, RecipientError};
use crate::model::unused::{OPT_OUTS, UnusedInput, import_key};
use crate::operations::opt_outs::{Covers, ImportOptOuts};
use crate::operations::text::words;
use crate::operations::{AcceptUnused, Kind, Refusal};
use crate::spreadsheet::list::{Entry, Finding, List, Options};
use crate::spreadsheet::table;

const ORIGIN: &str = "suppress import";
const BATCH_RECIPIENTS: usize = 10_000;
/// Maximum bytes of recipients per request. Even fully escaped, they fit into the API's body limit.
const BATCH_BYTES: usize = onceward_wire::BODY_BYTES_MAX / 8;

/// The value of a `--class` that is not given, which nobody can type. An empty one means all messages.
const NO_CLASS: &str = "\0";

#[derive(clap::Args)]
#[command(mut_arg("class", |class| class.default_value(NO_CLASS).help(
    "Only TRANSACTIONAL or ADVERTISING, or `all` [default: ADVERTISING if --where names a column about advertising, and otherwise all]"
)))]
#[command(after_help = "\
The encoding, separator, heading row and phone column are detected. Rejected rows are listed and cause exit code 65; all other \
rows are still imported. Importing a file again is safe.

Examples:
  onceward suppress import opt-outs.xlsx
  onceward suppress import customers.csv --column Mobile --column D --dry-run")]
pub(super) struct Args {
    /// A CSV, TSV, text, xlsx or xls file; - reads standard input
    file: PathBuf,
    /// Read this column: a heading, a letter, a position from 1, or `all`; can be repeated
    #[arg(long = "column", value_name = "COLUMN")]
    columns: Vec<String>,
    /// Read only this sheet of a workbook [default: all sheets]
    #[arg(long, value_name = "NAME")]
    sheet: Option<String>,
    /// Import only the rows that have this value (or, with !=, that do not); can be repeated
    #[arg(long = "where", value_name = "COLUMN=VALUE")]
    conditions: Vec<String>,
    /// Ignore this column, even if it looks like consent or phone numbers; can be repeated
    #[arg(long = "ignore-column", value_name = "COLUMN")]
    ignored: Vec<String>,
    /// Check the file and print the summary without changing anything
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    covers: Covers,
    /// Reason for the opt-outs
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
}

pub(super) fn run(settings: &Path, args: Args) -> Result<(), Refusal> {
    let input = Input::open(&args.file);
    let context = &Context::load(settings)?;

    let key = unused_key(&args.file, &args.covers);

    let mut unused = Unused::new(context, args.dry_run);
    input
        .and_then(|input| import(context, input, args, &mut unused))
        .inspect_err(|refusal| {
            let cause = refusal.cause();
            unused.add_if_first(UnusedInput::new(ORIGIN, key.as_deref(), OPT_OUTS, &cause))
        })
}

/// The key under which a refusal is recorded, until the same import is complete. Standard input has
/// no name by which to tell that.
fn unused_key(file: &Path, covers: &Covers) -> Option<String> {
    let name = file.file_name().filter(|name| *name != "-")?;
    let class = Some(covers.class.as_str()).filter(|class| *class != NO_CLASS);
    Some(import_key(
        &name.to_string_lossy(),
        class,
        [&covers.channel, &covers.destination],
    ))
}

fn import(
    context: &Context,
    Input { reader, name, .. }: Input,
    args: Args,
    unused: &mut Unused<'_>,
) -> Result<(), Refusal> {
    let options = Options {
        region: context.settings.agent.region,
        columns: &args.columns,
        sheet: args.sheet.as_deref(),
        accepts_ids: accepts_ids(&context.settings, &args.covers),
        conditions: &args.conditions,
        ignored: &args.ignored,
    };
    let given_key = unused_key(&args.file, &args.covers);
    let mut note = |key: &Option<String>, cause: &str| {
        unused.add(UnusedInput::new(ORIGIN, key.as_deref(), OPT_OUTS, cause))
    };
    let sheets = table::read(reader).map_err(|error| {
        note(
            &given_key,
            "no opt-out was imported, because the file cannot be read",
        );
        unreadable(&name, &error)
    })?;
    let list = List::new(&sheets, &options).map_err(|error| {
        note(
            &given_key,
            &format!("no opt-out was imported, because {error}"),
        );
        Refusal::new(
            Kind::BadData,
            format!("{}: {error}. Nothing was imported.", name.display()),
        )
    })?;

    for note in &list.notes {
        errln!("{note}");
    }
    for warning in &list.warnings() {
        errln!("Warning: {}.", explain(warning));
    }

    let mut covers = args.covers;
    let is_narrowed = covers.class == NO_CLASS && list.selects_by_advertising();
    if is_narrowed {
        covers.class = Class::Advertising.as_str().to_owned();
    } else if covers.class == NO_CLASS {
        covers.class.clear();
    }

    let request = ImportOptOuts {
        recipients: Vec::new(),
        covers,
        note: args.note,
        dry_run: args.dry_run,
    };
    let mut import = Import {
        request,
        ..Import::default()
    };
    let result = import.add_all(context, list.entries());
    import.print_summary();
    result?;

    outln!("Scope: {}.", in_words(&import.request.covers));
    if is_narrowed {
        outln!(
            "That is because the condition is about advertising. To block all messages, import the file again with --class all."
        );
    }

    let mut covers = import.request.covers;
    let key = unused_key(&args.file, &covers);
    if import.rejected > 0 {
        note(
            &key,
            "some rows were rejected, so their opt-outs are missing",
        );
        return Err(Refusal::new(Kind::BadData, ""));
    }

    // A file that was refused without a class may have been meant for any.
    covers.class = NO_CLASS.to_owned();
    let keys = [key, unused_key(&args.file, &covers)].into_iter().flatten();
    for key in keys.filter(|_| !args.dry_run) {
        // The opt-outs are stored, whether or not an earlier refusal can be ended.
        let _ = context.ask(&AcceptUnused(key));
    }
    Ok(())
}

/// Which messages a valid scope blocks.
fn in_words(scope: &Covers) -> String {
    let mut text = match Class::parse(&scope.class.trim().to_ascii_uppercase()) {
        Some(Class::Advertising) => "only advertising",
        Some(Class::Transactional) => "only transactional messages",
        None => "all messages",
    }
    .to_owned();

    for (name, value) in [
        ("on the channel", &scope.channel),
        ("to the destination", &scope.destination),
    ] {
        if !["", "all"].contains(&value.trim().to_ascii_lowercase().as_str()) {
            text += &format!(" {name} {}", value.trim());
        }
    }
    text
}

/// Whether the opt-outs can apply to a destination whose recipients need not be phone numbers.
fn accepts_ids(settings: &Settings, covers: &Covers) -> bool {
    let is_http = |destination: &DestinationSettings| destination.capabilities().any_recipient;
    match settings.destination(&covers.destination) {
        Some(destination) => is_http(destination),
        None => settings.destinations.iter().any(is_http),
    }
}

/// An import in progress: the batch that is being filled, and the totals so far.
#[derive(Default)]
struct Import {
    request: ImportOptOuts,
    /// The position in the file of each recipient in `request`.
    places: Vec<String>,
    batch_bytes: usize,
    /// The recipients of a dry run so far. It stores nothing, so repeats are counted here.
    seen: HashSet<String>,
    warnings: BTreeSet<String>,
    added: u32,
    known: u32,
    rejected: u32,
    excluded: u32,
}

impl Import {
    fn add_all(
        &mut self,
        context: &Context,
        entries: impl Iterator<Item = Entry>,
    ) -> Result<(), Refusal> {
        for entry in entries {
            self.add(context, entry)?;
        }
        self.flush(context)
    }

    fn add(&mut self, context: &Context, Entry { place, finding }: Entry) -> Result<(), Refusal> {
        let key = |text: &str| recipient::keys(text, context.settings.agent.region).swap_remove(0);
        match finding {
            Finding::Skipped => errln!("{place}: skipped as a title, heading or total"),
            Finding::Excluded => self.excluded += 1,
            Finding::Rejected(reason) => self.reject(&place, &reason),
            Finding::Recipient(text) if text.len() > BATCH_BYTES => {
                self.reject(&place, &RecipientError::TooLong.to_string())
            }
            Finding::Recipient(text) if self.request.dry_run && !self.seen.insert(key(&text)) => {
                self.known += 1
            }
            Finding::Recipient(text) => {
                if self.places.len() == BATCH_RECIPIENTS
                    || self.batch_bytes + text.len() > BATCH_BYTES
                {
                    self.flush(context)?;
                }
                self.batch_bytes += text.len();
                self.request.recipients.push(text);
                self.places.push(place);
            }
        }
        Ok(())
    }

    fn reject(&mut self, place: &str, reason: &str) {
        self.rejected += 1;
        errln!("{place}: {reason}");
    }

    fn flush(&mut self, context: &Context) -> Result<(), Refusal> {
        let places = std::mem::take(&mut self.places);
        let Some(first) = places.first() else {
            return Ok(());
        };

        let response = context
            .ask(&self.request)
            .inspect_err(|_| errln!("The import stopped at {first}."))?;
        self.request.recipients.clear();
        self.batch_bytes = 0;

        self.added += response.changed;
        self.known += response.unchanged;
        self.warnings.extend(response.warnings);
        for (index, reason) in &response.bad {
            self.reject(&places[*index], reason);
        }
        Ok(())
    }

    fn print_summary(&self) {
        for warning in &self.warnings {
            errln!("{warning}");
        }
        if self.excluded > 0 {
            errln!(
                "{} left out by --where.",
                words::count(self.excluded, "row", "rows")
            );
        }

        let added = words::count(self.added, "opt-out", "opt-outs");
        let verb = if self.request.dry_run {
            "would be added"
        } else {
            "added"
        };
        outln!(
            "{added} {verb}, {} already known, {} rejected.",
            self.known,
            self.rejected
        );
    }
}
