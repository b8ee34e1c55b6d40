//! `settle`: records the outcome of messages in ERROR. `vendor_list.rs` implements `--from`.

use std::path::Path;

use super::reach::Context;
use super::vendor_list::{self, ListArgs};
use super::{ids, names};
use crate::operations::{Fate, Refusal, Settle};

#[derive(clap::Args)]
#[command(group = clap::ArgGroup::new("fate").required(true), after_help = "\
Look up the message id at the vendor first. If you use --not-sent for a message that was sent, the customer receives it twice.

Examples:
  onceward settle ow-19b2c3d4e5f0123456789abcdef --sent --note 'found in their list'
  onceward settle --from history.xlsx --dry-run")]
pub(super) struct SettleArgs {
    /// Message ids or keys; - reads them from standard input, one per line
    #[arg(required_unless_present = "from")]
    messages: Vec<String>,
    /// The vendor sent the message: mark it SENT
    #[arg(long, group = "fate")]
    sent: bool,
    /// The vendor rejected it or could not deliver it: mark the message FAILED and do not resend it
    #[arg(long, group = "fate")]
    failed: bool,
    /// The vendor never received the message: send it again. Requires --note
    #[arg(long, group = "fate")]
    not_sent: bool,
    /// Evidence for the outcome, recorded in the audit log
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
    /// Source to use if the key exists in several outboxes
    #[arg(long, value_name = "NAME")]
    source: Option<String>,
    /// Show what would change without changing anything
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    list: ListArgs,
}

pub(super) fn run(settings: &Path, mut args: SettleArgs) -> Result<(), Refusal> {
    if let Some(file) = args.list.from.take() {
        return vendor_list::run(settings, &file, args.list, args.note, args.dry_run);
    }

    let context = Context::load(settings)?;
    let fate = if args.sent {
        Fate::Sent
    } else if args.failed {
        Fate::Failed
    } else {
        Fate::NotSent
    };

    ids::apply(args.messages, |messages| {
        let request = Settle {
            messages,
            source: args.source.clone(),
            fate,
            note: args.note.clone(),
            dry_run: args.dry_run,
        };
        names::confirm_settlement(&context, &request)?.run(request)
    })
}
