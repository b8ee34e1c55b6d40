//! Warns before `enqueue --key` uses a key that another source has. Keys belong to one source, so
//! the new message would not correct the other one, and both would be sent.

use std::collections::BTreeSet;

use super::input;
use super::reach::Context;
use crate::operations::text::words;
use crate::operations::{Filter, Queue, Refusal};
use crate::store::outbox::OWN;

const SEARCHED_MAX: u32 = 100;

pub(super) fn confirm(context: &Context, key: &str, yes: bool) -> Result<(), Refusal> {
    let filter = Filter {
        key: Some(key.to_owned()),
        ..Filter::default()
    };
    let search = Queue {
        filter,
        after: None,
        limit: SEARCHED_MAX,
    };
    // A producer may be unable to read the other sources, which must not stop its message.
    let Ok(page) = context.ask(&search) else {
        return Ok(());
    };

    let mut sources = BTreeSet::new();
    for message in &page.messages {
        if message.source != OWN && message.dedup_key == key {
            sources.insert(format!("{} ({})", message.source, message.status));
        }
    }
    if sources.is_empty() {
        return Ok(());
    }

    let warning = format!(
        "Warning: this key is also in {}: {}. `enqueue` writes to outbox.db, so the new message does not replace that one, and the customer can get both. Make a correction in the application instead.",
        words::count(sources.len() as u32, "other source", "other sources"),
        Vec::from_iter(sources).join(", ")
    );
    input::confirm_on_terminal(&warning, yes)
}
