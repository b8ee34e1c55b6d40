//! `handled`: takes failures off the list of what needs attention.

use super::filter::{self, FilterArgs};
use super::ids;
use super::reach::Context;
use crate::model::problem::ProblemKind;
use crate::operations::{MarkHandled, Refusal};

#[derive(clap::Args)]
#[command(after_help = "\
Use this for messages that were rejected, expired, undelivered or never reported on, for input that could not be \
queued, and for customers to call after a list update. It does not change any status. An unknown outcome needs `onceward settle` instead.

Examples:
  onceward handled ORDER_READY:7 --note 'told by phone'
  onceward handled --state EXPIRED --dry-run")]
pub(super) struct Args {
    /// Message ids or keys; - reads them from standard input, one per line
    #[arg(conflicts_with = "all")]
    messages: Vec<String>,
    /// Apply to all such messages that match the filters; implied by any filter
    #[arg(long)]
    all: bool,
    /// Apply to all input that could not be queued
    #[arg(long, conflicts_with_all = ["all", "messages", "Filters"])]
    unused: bool,
    #[command(flatten)]
    filters: FilterArgs,
    /// Count the messages without marking them
    #[arg(long)]
    dry_run: bool,
    /// Confirm --all when it has no filter
    #[arg(long)]
    yes: bool,
    /// What was done, recorded in the audit log
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
}

pub(super) fn run(context: &Context, args: Args) -> Result<(), Refusal> {
    let selection = args.filters.build(&context.settings.agent.timezone)?;
    let has_filter = filter::narrows(&selection);
    let is_bulk = args.all || args.unused || has_filter;
    filter::require_selection(&args.messages, is_bulk)?;

    let source = selection.source.clone();
    let problems = if args.unused {
        vec![ProblemKind::InputUnused]
    } else {
        Vec::new()
    };
    let request = MarkHandled {
        all: is_bulk.then_some(selection),
        problems,
        source,
        dry_run: args.dry_run,
        note: args.note,
        ..MarkHandled::default()
    };

    if args.all && !has_filter && !args.dry_run && !args.yes {
        let plan = context.ask(&MarkHandled {
            dry_run: true,
            ..request
        })?;
        return ids::refuse_unfiltered(plan, "--state");
    }

    ids::apply(args.messages, |messages| {
        context.ask(&MarkHandled {
            messages,
            ..request.clone()
        })
    })
}
