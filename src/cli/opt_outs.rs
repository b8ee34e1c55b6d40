//! `suppress`: manages opt-outs.

use std::path::Path;

use super::print::{self, errln, outln};
use super::reach::Context;
use crate::jobs::ForgetRefusals;
use crate::model::recipient::strict;
use crate::operations::opt_outs::OptOutsChanged;
use crate::operations::{AddOptOuts, Kind, ListOptOuts, Refusal, RemoveOptOuts};

/// What to do with the list.
#[derive(clap::Subcommand)]
pub(super) enum Suppress {
    /// Block messages to these recipients
    Add(AddOptOuts),
    /// Remove opt-outs, so that these recipients receive messages again
    #[command(mut_arg("recipients", |numbers| numbers.required(false).required_unless_present("job")))]
    Remove {
        #[command(flatten)]
        request: RemoveOptOuts,
        /// Forget all refusals of this job instead. Their messages then wait for its next run
        #[arg(long, value_name = "NAME", conflicts_with_all = ["recipients", "destination", "channel", "class"])]
        job: Option<String>,
        /// With --job: do not ask
        #[arg(long, requires = "job")]
        yes: bool,
    },
    /// List opt-outs
    List {
        #[command(flatten)]
        wanted: ListOptOuts,
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
    /// Add the recipients in a CSV file or Excel workbook
    Import(super::import::Args),
}

pub(super) fn run(settings: &Path, what: Suppress) -> Result<(), Refusal> {
    let context = || Context::load(settings);
    match what {
        Suppress::Add(request) => add(&context()?, request),
        Suppress::Remove {
            job: Some(job),
            yes,
            ..
        } => forget(&context()?, job, yes),
        Suppress::Remove { request, .. } => report(&context()?.ask(&request)?, &request.recipients),
        Suppress::List { wanted, json } => list(&context()?, &wanted, json),
        Suppress::Import(args) => super::import::run(settings, args),
    }
}

/// Adds opt-outs, except for the parts of a number that the shell has split at its spaces. An HTTP
/// destination would accept those as ids.
fn add(context: &Context, mut request: AddOptOuts) -> Result<(), Refusal> {
    let split = strict::take_split_numbers(&mut request.recipients, context.settings.agent.region);
    for number in &split {
        errln!(
            "{number}: not added, because these are parts of a phone number. Put each number in quotes"
        );
    }

    if !request.recipients.is_empty() {
        report(&context.ask(&request)?, &request.recipients)?;
    }

    print::fail_if(!split.is_empty(), Kind::BadData)
}

fn forget(context: &Context, job: String, yes: bool) -> Result<(), Refusal> {
    let mut request = ForgetRefusals { job, dry_run: true };
    super::input::confirm(&context.ask(&request)?, yes)?;

    request.dry_run = false;
    outln!("{}", context.ask(&request)?);
    Ok(())
}

fn list(context: &Context, wanted: &ListOptOuts, json: bool) -> Result<(), Refusal> {
    let page = context.ask(wanted)?;
    if json {
        return print::json(&page);
    }

    let rows = page.opt_outs.iter().map(|opt_out| {
        let covers = [
            &opt_out.covers.destination,
            &opt_out.covers.channel,
            &opt_out.covers.class,
        ];
        let covers = covers.map(|text| {
            if text.is_empty() {
                "all".to_owned()
            } else {
                text.clone()
            }
        });
        let since = print::time(opt_out.at_ms, &context.settings.agent.timezone);
        let job = opt_out
            .job
            .iter()
            .map(|job| format!("refusal of the job {job}"));
        let note = Vec::from_iter(job.chain(opt_out.note.clone()));
        let ends = [since, note.join(": ")];
        [opt_out.recipient.clone()]
            .into_iter()
            .chain(covers)
            .chain(ends)
            .collect()
    });

    if !page.opt_outs.is_empty() {
        print::table(
            &["NUMBER", "DESTINATION", "CHANNEL", "CLASS", "SINCE", "NOTE"],
            rows,
        );
    }
    errln!("{}", page.text);
    Ok(())
}

/// Prints the result. `recipients` are those of the request.
fn report(changed: &OptOutsChanged, recipients: &[String]) -> Result<(), Refusal> {
    outln!("{}", changed.text);
    for (at, why) in &changed.bad {
        errln!("{}: {why}", recipients[*at]);
    }

    print::fail_if(!changed.bad.is_empty(), Kind::BadData)
}
