//! `adopt`: lets a restored, copied or moved agent send again.

use std::io::{self, IsTerminal};
use std::path::Path;

use super::input;
use super::print::{self, errln, outln};
use super::reach::Context;
use crate::operations::{Kind, Refusal};
use crate::recovery::adopt::{AccountForPeriod, Adopt, AdoptMoved, StepsBeforeAdopt};
use crate::recovery::offsite::before_adopt;
use crate::service::loss::revert;

#[derive(clap::Args)]
pub(super) struct AdoptArgs {
    /// Confirm that the data comes from `backup --final` and that no server has run from it.
    /// Nothing is put on hold
    #[arg(long)]
    moved: bool,
    /// Confirm that you have redone everything from the period lost in a restore. New messages from
    /// lists and jobs are then no longer held
    #[arg(long, conflicts_with = "moved")]
    accounted: bool,
    /// Do not ask. This confirms --accounted, or that the steps before `adopt` are complete
    #[arg(long)]
    yes: bool,
}

pub(super) fn run(path: &Path, args: &AdoptArgs) -> Result<(), Refusal> {
    let context = &Context::load_after(path, |settings| {
        if !args.accounted
            && !args.moved
            && let Some(warning) = before_adopt::compare(settings)?
        {
            errln!("{warning}");
        }
        Ok(())
    })?;
    if args.accounted {
        return account_for_period(context, args.yes);
    }

    let adopted = if args.moved {
        context.ask(&AdoptMoved {})?
    } else {
        confirm_earlier_steps(context, args.yes)?;
        context.ask(&Adopt {})?
    };

    outln!("{}", adopted.text);
    for (name, why) in &adopted.left {
        errln!("{name}: {why}");
    }

    print::fail_if(!adopted.left.is_empty(), Kind::TryAgain)
}

/// Lists the steps that must come first, and asks whether to continue. A script needs `--yes` only
/// if it gives up an off-site snapshot that is ahead, because that snapshot may have opt-outs.
fn confirm_earlier_steps(context: &Context, yes: bool) -> Result<(), Refusal> {
    let is_script = !io::stdin().is_terminal() || !io::stderr().is_terminal();
    let settings = &context.settings;
    let has_later = before_adopt::has_found_later(settings);
    if is_script && !revert::is_suspending(settings) && !has_later {
        return Ok(());
    }

    match context.ask(&StepsBeforeAdopt {})? {
        Some(steps) if has_later => {
            let loss =
                "This goes on without a later off-site snapshot, whose opt-outs are then missing.";
            input::confirm(&format!("{loss}\n{steps}"), yes)
        }
        Some(steps) => input::confirm(&steps, yes),
        None => Ok(()),
    }
}

fn account_for_period(context: &Context, yes: bool) -> Result<(), Refusal> {
    let Some(period) = context.ask(&AccountForPeriod { dry_run: true })? else {
        outln!("No period is missing.");
        return Ok(());
    };

    let warning = format!(
        "If a list that was sent {period} is uploaded again after this, its customers get the message twice. The \
         same applies to a --job that has not run since the restore."
    );
    input::confirm(&warning, yes)?;

    context.ask(&AccountForPeriod { dry_run: false })?;
    outln!(
        "The period is accounted for. New messages from lists and jobs are no longer held. Messages already on hold stay on hold."
    );
    Ok(())
}
