//! `hold`, `release` and `cancel`.
//!
//! A change that could send a message twice, or that affects every message, is first requested as a
//! dry run. Its result, the *plan*, decides whether the operator must confirm.

use std::io::IsTerminal;

use super::filter::{self, FilterArgs};
use super::print::errln;
use super::question::Question;
use super::reach::Context;
use super::{ids, names, way_back};
use crate::base::kill;
use crate::operations::messages::actions::cancel::selects_by_hold;
use crate::operations::messages::actions::lift::OperatorHold;
use crate::operations::messages::actions::outcome::Changed;
use crate::operations::messages::actions::wrong_text::WrongText;
use crate::operations::{Action, Change, Filter, Held, Kind, Limit, Refusal, Replace};

/// A release asks about messages that have been due for this long.
const OLD_DAYS: u32 = 7;

#[derive(clap::Args)]
pub(super) struct ChangeArgs {
    /// Message ids or keys; - reads them from standard input, one per line
    #[arg(conflicts_with = "all")]
    messages: Vec<String>,
    /// Apply to all messages that match the filters
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    filters: FilterArgs,
    /// Show what would change without changing anything
    #[arg(long)]
    dry_run: bool,
    /// Reason, recorded in the audit log
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
}

#[derive(clap::Args)]
pub(super) struct HoldArgs {
    /// Has no effect, because a hold asks nothing
    #[arg(long = "yes")]
    _yes: bool,
    #[command(flatten)]
    change: ChangeArgs,
}

#[derive(clap::Args)]
pub(super) struct ReleaseArgs {
    /// Apply to all messages held by this limit
    #[arg(long, value_name = "LIMIT", conflicts_with_all = ["all", "messages", "source", "Filters"])]
    over_limit: Option<Limit>,
    /// Apply to the messages held from this job's first run
    #[arg(long, value_name = "NAME", conflicts_with_all = ["all", "messages", "source", "Filters", "over_limit"])]
    job: Option<String>,
    /// Lift only the hold that `adopt` placed after a restore
    #[arg(long, conflicts_with_all = ["all", "messages", "source", "Filters", "over_limit", "job", "now"])]
    restored: bool,
    /// With --restored: only messages that are not yet due
    #[arg(long, requires = "restored", conflicts_with_all = ["all", "messages", "source", "Filters", "over_limit", "job", "now"])]
    scheduled: bool,
    /// Lift only the holds that `hold` placed, or only those with this note. Implies --all unless
    /// messages are named
    #[arg(long, value_name = "NOTE", num_args = 0..=1, require_equals = true, conflicts_with_all = ["over_limit", "job", "restored", "replace"])]
    operator_hold: Option<Option<String>>,
    /// Lift only this hold, which --all otherwise keeps, from all messages that match the filters
    #[arg(long, value_name = "CODE", ignore_case = true, conflicts_with_all = ["messages", "over_limit", "job", "restored", "operator_hold", "replace", "both"])]
    held_for: Option<WrongText>,
    /// Send a correction and cancel the other versions of its key. With --all, send the latest
    /// version of each key
    #[arg(long, conflicts_with_all = ["over_limit", "job", "restored"])]
    replace: bool,
    /// With --all: also release corrections whose key has another version. The customers get both
    #[arg(long, requires = "all", conflicts_with_all = ["messages", "over_limit", "job", "restored", "operator_hold", "replace"])]
    both: bool,
    /// Ignore the scheduled time and send as soon as possible; also applies to PENDING messages
    #[arg(long)]
    now: bool,
    /// Confirm a risky release: --restored, --held-for, --all without a filter or with --replace or --both, holds of
    /// several causes, messages that may already have been sent, or a notice that corrects an
    /// advertisement. Also skips the other questions on a terminal
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    change: ChangeArgs,
}

#[derive(clap::Args)]
pub(super) struct CancelArgs {
    /// Apply to all messages held by this limit
    #[arg(long, value_name = "LIMIT", conflicts_with_all = ["all", "messages", "source", "Filters"])]
    over_limit: Option<Limit>,
    /// Apply to the messages held from this job's first run
    #[arg(long, value_name = "NAME", conflicts_with_all = ["all", "messages", "source", "Filters", "over_limit"])]
    job: Option<String>,
    /// Confirm that --all cancels every unsent message, or every one of a source. Also skips the
    /// questions on a terminal
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    change: ChangeArgs,
}

/// Whether a risky change must be confirmed first.
#[derive(Clone, Copy, PartialEq)]
enum Confirm {
    IfRisky,
    Never,
}

impl Confirm {
    /// Whether a release that is carried out has had a yes to its cautions.
    fn is_given(self) -> bool {
        self == Self::Never || std::io::stdin().is_terminal()
    }

    fn unless(yes: bool) -> Self {
        if yes { Self::Never } else { Self::IfRisky }
    }
}

pub(super) fn hold(context: &Context, args: HoldArgs) -> Result<(), Refusal> {
    let args = args.change;
    let dry_run = args.dry_run;
    let selected = select(context, Action::Hold, args)?;
    let way_back = way_back::command(
        &selected.names,
        &selected.selection,
        selected.request.note.as_deref(),
        &context.settings,
    );

    let mut has_held = false;
    let result = ids::apply(selected.names.clone(), |messages| {
        let changed = selected.ask(&Question::never(context), messages, dry_run)?;
        has_held |= changed.changed + changed.lists > 0;
        Ok(changed)
    });

    if has_held && !dry_run {
        let input = if selected.names == ["-"] {
            ", with the same input"
        } else {
            ""
        };
        errln!("To undo this{input}: {way_back}");
    }
    result
}

pub(super) fn release(context: &Context, args: ReleaseArgs) -> Result<(), Refusal> {
    let action = if args.now {
        Action::ReleaseNow
    } else {
        Action::Release
    };
    let confirm = Confirm::unless(args.yes);

    let restored = args.restored.then_some(Held::Restored {
        scheduled: args.scheduled,
    });
    if let Some(held) = restored.or(held(args.job, args.over_limit)) {
        change_held(context, action, held, args.change, confirm)
    } else if args.replace {
        replace(context, action, args.change, confirm)
    } else {
        let mut messages = args.change;
        messages.all |= args.operator_hold.is_some() && messages.messages.is_empty();
        messages.all |= args.held_for.is_some();
        let mut selected = select(context, action, messages)?;
        selected.request.held_for = args.held_for;
        selected.request.sends_both = args.both;
        selected.request.is_confirmed = confirm.is_given();
        selected.request.operator_hold = args.operator_hold.map(|note| OperatorHold { note });
        change(context, &selected, confirm)
    }
}

/// The hold that `--job` or `--over-limit` selects.
fn held(job: Option<String>, limit: Option<Limit>) -> Option<Held> {
    job.map(Held::NewJob).or(limit.map(Held::OverLimit))
}

fn change_held(
    context: &Context,
    action: Action,
    held: Held,
    args: ChangeArgs,
    confirm: Confirm,
) -> Result<(), Refusal> {
    let is_restored = matches!(held, Held::Restored { .. });
    let request = Change {
        action,
        held: Some(held),
        dry_run: args.dry_run,
        note: args.note,
        ..Change::default()
    };
    let plan = || {
        context.ask(&Change {
            dry_run: true,
            ..request.clone()
        })
    };

    let question = Question::begin(context)?;
    if is_restored && !request.dry_run {
        let plan = plan()?;
        if plan.changed + plan.still_held == 0 && confirm == Confirm::IfRisky {
            return ids::report(plan);
        }
        confirm_restored(&question, &plan, confirm)?;
    } else if confirm == Confirm::IfRisky && !request.dry_run {
        confirm_release(&question, plan)?;
    }
    ids::report(question.run(request)?)
}

fn confirm_restored(
    question: &Question<'_>,
    plan: &Changed,
    confirm: Confirm,
) -> Result<(), Refusal> {
    let mut warning = "Sends, cancellations and opt-outs since the backup are unknown, unless the restore could read them.".to_owned();
    if plan.may_repeat > 0 {
        warning += " A customer may get a duplicate or an unwanted message.";
    }

    match confirm {
        Confirm::IfRisky => {
            question.limit_risk_to(plan);
            question.confirm(&format!("{} {warning}", plan.text), false)
        }
        // With --yes, the result follows at once.
        Confirm::Never if plan.may_repeat > 0 => question.confirm(&warning, true),
        Confirm::Never => Ok(()),
    }
}

fn replace(
    context: &Context,
    action: Action,
    args: ChangeArgs,
    confirm: Confirm,
) -> Result<(), Refusal> {
    let Selected {
        names, mut request, ..
    } = select(context, action, args)?;
    if confirm == Confirm::IfRisky && !request.dry_run {
        names::confirm(context, &names, request.source.as_deref())?;
    }

    let question = Question::begin(context)?;
    // Every bulk replacement is confirmed below.
    request.is_confirmed = confirm.is_given() || request.all.is_some();
    let ask = |change| question.run(Replace::new(change));

    ids::apply(names, |messages| {
        let request = Change {
            messages,
            ..request.clone()
        };
        let plan = || {
            ask(Change {
                dry_run: true,
                ..request.clone()
            })
        };
        if request.dry_run || confirm == Confirm::Never {
            return ask(request);
        }

        if request.all.is_none() {
            confirm_release(&question, plan)?;
        } else if let plan @ Changed { changed: 1.., .. } = plan()? {
            question.limit_risk_to(&plan);
            question.confirm(&plan.text, false)?;
        }

        ask(request)
    })
}

/// Asks on a terminal before releasing old messages, second versions, doubtful corrections, early
/// reminders, holds of several causes, or messages that no vendor can look up. Without a terminal,
/// it prints the warning and continues.
fn confirm_release(
    question: &Question<'_>,
    plan: impl FnOnce() -> Result<Changed, Refusal>,
) -> Result<(), Refusal> {
    let is_terminal = std::io::stdin().is_terminal();
    // For a script, the request itself reports what is wrong with it.
    let plan = match plan() {
        Err(_) if !is_terminal => return Ok(()),
        plan => plan?,
    };
    question.limit_risk_to(&plan);

    let is_risky = plan.unverified > 0 || plan.oldest_days >= OLD_DAYS || plan.has_other_versions;
    // A script gets these warnings with the result.
    let has_warning =
        plan.has_early_reminders || plan.lifted.len() > 1 || !plan.cautions.is_empty();
    let needs_answer = is_terminal && has_warning;
    if !is_risky && !needs_answer {
        return Ok(());
    }

    if !is_terminal {
        errln!("{}", plan.text);
        return Ok(());
    }
    errln!("{}\nRelease anyway? [y/N]", plan.text);
    if question.reads_yes()? {
        Ok(())
    } else {
        Err(Refusal::new(Kind::No, "nothing was released"))
    }
}

pub(super) fn cancel(context: &Context, args: CancelArgs) -> Result<(), Refusal> {
    let action = Action::Cancel;
    if let Some(held) = held(args.job, args.over_limit) {
        change_held(context, action, held, args.change, Confirm::Never)
    } else {
        let selected = select(context, action, args.change)?;
        change(context, &selected, Confirm::unless(args.yes))
    }
}

/// The messages that a command's arguments select.
struct Selected {
    /// Ids or keys, or `-`.
    names: Vec<String>,
    /// The request, whose `messages` are still empty.
    request: Change,
    selection: Filter,
}

impl Selected {
    fn ask(
        &self,
        question: &Question<'_>,
        messages: Vec<String>,
        dry_run: bool,
    ) -> Result<Changed, Refusal> {
        question.run(Change {
            messages,
            dry_run,
            ..self.request.clone()
        })
    }
}

fn select(context: &Context, action: Action, mut args: ChangeArgs) -> Result<Selected, Refusal> {
    args.all |= args.filters.has_batch() && args.messages.is_empty();
    let selection = args.filters.build(&context.settings.agent.timezone)?;
    let has_filter = filter::narrows(&selection);

    if !args.all {
        let usage = |text: &str| Err(Refusal::new(Kind::Usage, text));
        if args.messages.is_empty() && has_filter {
            return usage("add --all to change every message that matches these filters");
        }
        if args.messages.is_empty() {
            return usage("specify message ids or keys, or use --all");
        }
        if has_filter {
            return usage("specify either ids or keys, or --all with filters");
        }
    }

    let request = Change {
        action,
        messages: Vec::new(),
        all: args.all.then(|| selection.clone()),
        source: selection.source.clone(),
        dry_run: args.dry_run,
        note: args.note,
        ..Change::default()
    };
    Ok(Selected {
        names: args.messages,
        request,
        selection,
    })
}

/// Releases or cancels the selected messages.
fn change(context: &Context, selected: &Selected, confirm: Confirm) -> Result<(), Refusal> {
    let request = &selected.request;
    let is_bulk = request.all.is_some();
    let may_ask = confirm == Confirm::IfRisky && !request.dry_run;
    if may_ask {
        names::confirm(context, &selected.names, request.source.as_deref())?;
    }

    let is_release = matches!(request.action, Action::Release | Action::ReleaseNow);
    let question = if is_release || std::io::stdin().is_terminal() {
        Question::begin(context)?
    } else {
        Question::never(context)
    };
    // Nothing would be asked about a narrowed cancellation, so no plan delays it.
    if is_bulk && may_ask && (is_release || !filter::narrows(&selected.selection)) {
        let plan = selected.ask(&question, Vec::new(), true)?;
        confirm_bulk(&question, selected, plan)?;
        let _ = kill::point("command-after-plan");
    }

    ids::apply(selected.names.clone(), |messages| {
        if is_release && !is_bulk && may_ask {
            confirm_release(&question, || {
                selected.ask(&question, messages.clone(), true)
            })?;
        }
        // A script gets this with the result, so that nothing delays its cancellation.
        let may_free = !is_release && (!is_bulk || selects_by_hold(&selected.selection));
        if may_free && may_ask && std::io::stdin().is_terminal() {
            let plan = selected.ask(&question, messages.clone(), true)?;
            if plan.freed_originals > 0 {
                question.confirm(&plan.text, false)?;
            }
        }
        selected.ask(&question, messages, request.dry_run)
    })
}

fn confirm_bulk(
    question: &Question<'_>,
    selected: &Selected,
    mut plan: Changed,
) -> Result<(), Refusal> {
    if let Some(hold) = selected.request.held_for
        && plan.changed + plan.still_held > 0
    {
        question.limit_risk_to(&plan);
        return question.confirm(
            &format!("{} Warning: {}.", plan.text, hold.risk().text),
            false,
        );
    }

    let sends_both = selected.request.sends_both && plan.has_other_versions;
    if sends_both {
        plan.text += " Both versions go: the corrections replace nothing.";
    }

    let is_narrowed =
        filter::narrows(&selected.selection) || selected.request.operator_hold.is_some();
    let has_matches = plan.changed + plan.still_held + plan.lists > 0;
    let is_sweeping = !is_narrowed && has_matches;
    let source = selected.selection.source.as_deref();

    // A source alone is deliberate. Beside a pattern, it was not meant to be the only filter.
    let has_pattern = selected.selection.key.is_some() || selected.selection.kind.is_some();
    if plan.may_repeat > 0 || (is_sweeping && (source.is_none() || has_pattern)) {
        let text = format!(
            "{} Review the messages with `onceward queue`, then narrow the filter, or confirm with --yes",
            plan.text
        );
        return Err(Refusal::new(Kind::Usage, text));
    }

    if let Some(source) = source
        && is_sweeping
        && selected.request.action == Action::Cancel
        && std::io::stdin().is_terminal()
    {
        let warning = format!(
            "{} No filter narrows the source {source}, and cancelling cannot be undone.",
            plan.text
        );
        return question.confirm(&warning, false);
    }

    if sends_both {
        return question.confirm(&plan.text, false);
    }

    confirm_release(question, || Ok(plan))
}
