//! `adopt`: lets a restored, copied or moved agent send again.

use super::input;
use super::print::{errln, outln};
use super::reach::Context;
use crate::operations::{Kind, Refusal};
use crate::recovery::adopt::{AccountForPeriod, Adopt, AdoptMoved};

#[derive(clap::Args)]
pub struct AdoptArgs {
    /// State that the data is from `backup --final`, and that no server has run from that backup.
    /// Nothing is put on hold
    #[arg(long)]
    moved: bool,
    /// State that nothing of the period that a restore has lost is left to repeat. New messages of
    /// lists and jobs are then no longer held
    #[arg(long, conflicts_with = "moved")]
    accounted: bool,
    /// Confirm --accounted
    #[arg(long, requires = "accounted")]
    yes: bool,
}

pub fn run(context: &Context, args: &AdoptArgs) -> Result<(), Refusal> {
    if args.accounted {
        return account_for_period(context, args.yes);
    }

    let adopted = if args.moved {
        context.ask(&AdoptMoved {})?
    } else {
        context.ask(&Adopt {})?
    };

    outln!("{}", adopted.text);
    for (name, why) in &adopted.left {
        errln!("{name}: {why}");
    }

    if adopted.left.is_empty() {
        Ok(())
    } else {
        Err(Refusal::new(Kind::TryAgain, ""))
    }
}

fn account_for_period(context: &Context, yes: bool) -> Result<(), Refusal> {
    let Some(period) = context.ask(&AccountForPeriod { dry_run: true })? else {
        outln!("No period is missing.");
        return Ok(());
    };

    let warning = format!(
        "A list that was sent {period}, and is uploaded again after this, reaches its customers twice. \
         So does a --job that has not run since the restore."
    );
    input::confirm(&warning, yes)?;

    context.ask(&AccountForPeriod { dry_run: false })?;
    outln!(
        "The period is accounted for. New messages of lists and jobs are no longer held. Those that are on hold stay on hold."
    );
    Ok(())
}
