//! `erase` and `purge`, which delete personal data.

use super::print::{self, outln};
use super::reach::Context;
use crate::erase::Erase;
use crate::operations::text::words;
use crate::operations::{Kind, Purge, Refusal};

#[derive(clap::Args)]
#[command(after_help = "\
Keys and opt-outs stay, so an erased event is never sent again. New events are sent as usual: to block them, run `onceward suppress add`. \
If the command is interrupted, run it again.")]
pub(super) struct Args {
    /// The customer's full number in any format, or another recipient
    #[arg(long, value_name = "NUMBER")]
    to: String,
    /// Confirm; without this, the command only shows what it would erase
    #[arg(long)]
    yes: bool,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn run(context: &Context, args: Args) -> Result<(), Refusal> {
    let done = context.ask(&Erase {
        to: args.to,
        confirm: args.yes,
    })?;

    if args.json {
        print::json(&done)?;
    } else if done.messages == 0 && done.complete {
        outln!(
            "No message has this number. Check the number, unless you are repeating an erasure."
        );
        for leftover in &done.leftovers {
            outln!("- {}", leftover.text);
        }
    } else {
        let (erase, cancel) = if done.erased {
            ("Erased", "cancelled")
        } else {
            ("Would erase", "cancel")
        };
        outln!(
            "{erase} the number and text of {}, and {cancel} {}.",
            words::count(done.messages, "message", "messages"),
            words::count(done.cancelled, "waiting message", "waiting messages")
        );
        for leftover in &done.leftovers {
            outln!("- {}", leftover.text);
        }
    }

    if !done.erased {
        let text = "nothing was erased. Confirm with --yes; it cannot be undone";
        return Err(Refusal::new(Kind::Usage, text));
    }
    if !done.complete {
        return Err(Refusal::try_again("the erasure is incomplete"));
    }
    Ok(())
}

pub(super) fn purge(context: &Context) -> Result<(), Refusal> {
    let purged = context.ask(&Purge {})?;
    outln!(
        "Deleted the texts and numbers of {} messages, and the complete records of {} more.",
        purged.wiped,
        purged.forgotten
    );
    Ok(())
}
