//! `resend`: queues copies of messages that provably have not arrived.

use std::io::{IsTerminal, stdin};

use super::filter::{self, FilterArgs};
use super::print::errln;
use super::question::Question;
use super::reach::Context;
use super::{ids, names};
use crate::operations::messages::actions::resend::Resent;
use crate::operations::text::words;
use crate::operations::{Refusal, Resend};

#[derive(clap::Args)]
#[command(after_help = "\
A message is resent only if the vendor has rejected it, or has reported a final failure on every channel.
The resent copy has the original's key followed by #resend, so repeating the command adds nothing.
A bulk command skips some messages, such as those with a correction, and says why. docs/reference/actions.md has the rules.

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
    /// Confirm --all without a filter, and skip the questions on a terminal, such as for matches at
    /// several destinations or a message that has a correction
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
        errln!(
            "With resend, --trouble alone selects nothing. Add --state FAILED or --undelivered."
        );
    }

    filter::require_selection(&args.messages, args.all || has_filter)?;

    let source = selection.source.clone();
    let all = (args.all || has_filter).then_some(selection);
    let request = Resend {
        messages: Vec::new(),
        all,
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
        return ids::refuse_unfiltered(plan.result, "--from today");
    }

    let may_ask = !args.dry_run && !args.yes && stdin().is_terminal();
    if may_ask {
        names::confirm(context, &args.messages, request.source.as_deref())?;
    }

    let question = Question::begin(context)?;
    ids::apply(args.messages, |messages| {
        let mut request = Resend {
            messages,
            ..request.clone()
        };
        if may_ask {
            confirm(&question, &mut request)?;
        }
        Ok(question.run(request)?.result)
    })
}

/// Asks in these cases, and narrows a filter to what had failed by then:
///
/// - A filter matches at several destinations.
/// - A named message has a correction, its list is on hold, or another message has its number and text.
/// - A copy would follow a later message with its ordering key.
/// - A fallback has no report.
fn confirm(question: &Question<'_>, request: &mut Resend) -> Result<(), Refusal> {
    let plan = plan(question, request)?;

    let mut needs_answer = plan.result.has_other_versions || plan.result.overtaken > 0;
    if let Some(filter) = &mut request.all {
        filter.as_of = plan.result.as_of;
        needs_answer |= plan.destinations.len() > 1;
    } else {
        needs_answer |= !plan.repeated.is_empty() || !plan.of_held_lists.is_empty();
    }
    if needs_answer {
        question.confirm(&plan.result.text, false)?;
    } else if plan.lost_fallbacks > 0 {
        errln!("{}", plan.result.text);
    }

    if plan.lost_fallbacks > 0 && waives_fallbacks(question, &plan)? {
        request.lost_fallbacks_max = Some(plan.lost_fallbacks);
    }
    Ok(())
}

fn plan(question: &Question<'_>, request: &Resend) -> Result<Resent, Refusal> {
    question.run(Resend {
        dry_run: true,
        lost_fallbacks_max: Some(u32::MAX),
        ..request.clone()
    })
}

fn waives_fallbacks(question: &Question<'_>, plan: &Resent) -> Result<bool, Refusal> {
    let messages = words::count(plan.lost_fallbacks, "message", "messages");
    errln!(
        "For {messages}, the vendor has not reported on the fallback text. The account had no credit, so Onceward infers that no fallback went. \
         If one did, that customer gets the message twice."
    );
    if plan.result.changed > plan.lost_fallbacks {
        errln!("The others are resent whatever you answer. To resend none, press Ctrl-C.");
    }

    errln!("Resend {messages} without that report? [y/N]");
    question.reads_yes()
}
