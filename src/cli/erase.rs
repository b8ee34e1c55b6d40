//! `erase`.

use super::print::{self, outln};
use super::reach::Context;
use crate::erase::Erase;
use crate::operations::text::words;
use crate::operations::{Kind, Refusal};

#[derive(clap::Args)]
#[command(after_help = "\
Keys and opt-outs stay, so an erased event is never sent again. New events are sent as usual: to block them, run `onceward suppress add`. \
If the command is interrupted, run it again.")]
pub struct Args {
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

pub fn run(context: &Context, args: Args) -> Result<(), Refusal> {
    let done = context.ask(&Erase {
        to: args.to,
        confirm: args.yes,
    })?;
    if args.json {
        print::json(&done)?;
    } else {
        let (erase, cancel) = if done.erased {
            ("Erased", "cancelled")
        } else {
            ("Would erase", "cancel")
        };
        outln!(
            "{erase} the number and text of {}, and {cancel} {} waiting.",
            words::count(done.messages, "message", "messages"),
            done.cancelled
        );
        done.leftovers
            .iter()
            .for_each(|leftover| outln!("- {}", leftover.text));
    }
    match (done.erased, done.complete) {
        (false, _) => Err(Refusal::new(
            Kind::Usage,
            "nothing was erased. Confirm with --yes; it cannot be undone",
        )),
        (true, false) => Err(Refusal::try_again("the erasure is incomplete")),
        (true, true) => Ok(()),
    }
}
