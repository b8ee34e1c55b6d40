//! `resend`: queues copies of messages that provably have not arrived.

use std::io::{IsTerminal, stdin};

use super::filter::{self, FilterArgs};
use super::ids;
use super::question::Question;
use super::reach::Context;
use crate::operations::{Kind, Refusal, Resend, Selection};

#[derive(clap::Args)]
#[command(after_help = "\
A message is resent only if the vendor has rejected it, or has reported a final failure on every channel.
The copy has the original's key followed by #resend, so repeating the command adds nothing.
A filter skips invalid numbers, messages with a newer waiting version, those whose original was cancelled with a job's first run, \
and those of a destination with bulk_resend = false.
It also skips messages that would have expired by now.

Examples:
  onceward resend ORDER_READY:7
  onceward resend --undelivered --from today --dry-run")]
pub(super) struct Args {
    /// Message ids or keys; - reads them from standard input, one per line
    #[arg(conflicts_with = "all")]
    messages: Vec<String>,
    /// Apply to all rejected and undelivered messages that match the filters; implied by any filter
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    filters: FilterArgs,
    /// Fetch waiting delivery reports and show what would be resent, without queueing anything
    #[arg(long)]
    dry_run: bool,
    /// Confirm --all without a filter, matches at several destinations, or a message that has a
    /// correction
    #[arg(long)]
    yes: bool,
    /// Reason, recorded in the audit log
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
}

pub(super) fn run(context: &Context, args: Args) -> Result<(), Refusal> {
    let selection = args.filters.build(&context.settings.agent.timezone)?;
    let has_filter = filter::narrows(&selection);
    if selection.trouble && !selection.for_failures().is_listing {
        super::print::errln!(
            "With resend, --trouble alone selects nothing. Add --state FAILED or --undelivered."
        );
    }

    let Selection {
        filter,
        meant_before_ms,
        refinement,
        ..
    } = selection;

    let source = filter.source.clone();
    let all = (args.all || has_filter).then_some(filter);
    let request = Resend {
        messages: Vec::new(),
        all,
        meant_before_ms,
        refinement,
        source,
        dry_run: args.dry_run,
        note: args.note,
        ..Resend::default()
    };

    if args.all && !has_filter && !args.dry_run && !args.yes {
        let plan = context.ask(&Resend {
            dry_run: true,
            ..request.clone()
        })?;
        let plan = plan.result;
        if plan.changed > 0 {
            let text = format!(
                "{} Add a filter such as --from today, or confirm with --yes",
                plan.text
            );
            return Err(Refusal::new(Kind::Usage, text));
        }
        return ids::report(plan);
    }

    let may_ask = !args.dry_run && !args.yes && stdin().is_terminal();
    ids::apply(args.messages, |messages| {
        let mut request = Resend {
            messages,
            ..request.clone()
        };
        let question = Question::begin(context)?;
        if may_ask {
            confirm(&question, &mut request)?;
        }
        Ok(question.run(request)?.result)
    })
}

/// Asks if a filter matches at several destinations, or if a named message has a correction. A
/// filter is narrowed to what had failed by then.
fn confirm(question: &Question<'_>, request: &mut Resend) -> Result<(), Refusal> {
    let plan = question.run(Resend {
        dry_run: true,
        ..request.clone()
    })?;

    let mut needs_answer = plan.result.has_other_versions;
    if let Some(filter) = &mut request.all {
        filter.as_of = plan.result.as_of;
        needs_answer |= plan.destinations.len() > 1;
    }
    if needs_answer {
        question.confirm(&plan.result.text, false)?;
    }
    Ok(())
}
