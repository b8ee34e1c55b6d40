//! Warns before `enqueue --key` uses a key that another source has. Keys belong to one source, so
//! the new message would not correct the other one, and both would be sent.

use super::input;
use super::reach::Context;
use crate::operations::Refusal;
use crate::operations::messages::intake::other_sources::FindInOtherSources;
use crate::operations::text::words;

pub(super) fn confirm(context: &Context, key: &str, yes: bool) -> Result<(), Refusal> {
    let search = FindInOtherSources {
        key: key.to_owned(),
    };
    // A producer may be unable to read the other sources, which must not stop its message.
    let Ok(statuses) = context.ask(&search) else {
        return Ok(());
    };

    let mut sources = Vec::new();
    for (source, status) in statuses {
        sources.push(format!("{source} ({status})"));
    }
    if sources.is_empty() {
        return Ok(());
    }

    let warning = format!(
        "Warning: this key is also in {}: {}. `enqueue` writes to outbox.db, so the new message does not replace that one, and the customer can get both. Make a correction in the application instead.",
        words::count(sources.len() as u32, "other source", "other sources"),
        sources.join(", ")
    );
    input::confirm_on_terminal(&warning, yes)
}
