//! `reschedule`: changes the send time of a waiting message.

use super::print::outln;
use super::reach::Context;
use crate::operations::text::moment::future;
use crate::operations::{Refusal, Reschedule};

#[derive(clap::Args)]
pub(super) struct Args {
    /// Message ID or key
    #[arg(value_name = "ID_OR_KEY")]
    message: String,
    /// The new send time, such as 2h, 18:00, 'tomorrow 09:00' or '2099-12-01 18:00'
    #[arg(long, value_name = "TIME")]
    at: String,
    /// Source to use if the key exists in several outboxes
    #[arg(long, value_name = "NAME")]
    source: Option<String>,
    /// Reason, recorded in the audit log
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
}

pub(super) fn run(context: &Context, args: Args) -> Result<(), Refusal> {
    let request = Reschedule {
        message: args.message,
        not_before_ms: future(&args.at, &context.settings.agent.timezone)?,
        source: args.source,
        note: args.note,
        is_from_application: false,
    };

    outln!("{}", context.ask(&request)?.text);
    Ok(())
}
