//! Asks before `enqueue --key` uses a key that another source has. Keys belong to one source, so the
//! new message would not correct the other one.

use crate::cli::input;
use crate::cli::reach::Context;
use crate::operations::Refusal;
use crate::operations::messages::intake::other_sources::FindInOtherSources;
use crate::operations::text::words;

pub(super) fn confirm(context: &Context, key: &str, yes: bool) -> Result<(), Refusal> {
    let search = FindInOtherSources {
        key: key.to_owned(),
    };
    // A producer may be unable to read the other sources, which must not stop its message.
    let statuses = context.ask(&search).unwrap_or_default();
    if statuses.is_empty() {
        return Ok(());
    }

    let sources = statuses
        .iter()
        .map(|(source, status)| format!("{source} ({status})"));
    let warning = format!(
        "Warning: this key is also in {}: {}. `enqueue` writes to outbox.db, so the new message does not replace that one. The customer can get both, \
         although it is held first if the number and the kind are the same. Make a correction in the application instead.",
        words::count(statuses.len() as u32, "other source", "other sources"),
        Vec::from_iter(sources).join(", ")
    );
    input::confirm_on_terminal(&warning, yes)
}
