//! Applies `pause --all-servers` and `resume --all-servers`, and confirms each once it is durable
//! in the inbox.

use super::ask;
use crate::base::clock;
use crate::engine::relay::{Link, RelayError};
use crate::store::inbox::shared::pauses::applied;

/// Applies new orders, and tells the dispatcher's pause gate that they were read.
pub(super) fn follow(link: &mut Link) -> Result<(), RelayError> {
    let began = clock::mono();
    apply(link)?;

    let reads = &link.context.dispatcher.pause_reads;
    reads.report(&link.source.name, began);
    Ok(())
}

fn apply(link: &mut Link) -> Result<(), RelayError> {
    let Some(shared) = ask(link, |store, this| store.pause_orders(this))? else {
        return Ok(());
    };

    let mut known = applied(&link.inbox, &link.source.name)?;
    let has_new_orders = shared
        .orders
        .iter()
        .any(|order| order.is_newer_than(&known));
    if has_new_orders {
        let gate = link.context.dispatcher.requests.clone();
        let source = link.source.name.clone();
        let orders = shared.orders.clone();
        known = link.write(move |turn| {
            let paused_before = turn.paused()?;
            turn.apply_pause_orders(&source, &orders, shared.clock_offset_ms)?;
            let paused = turn.paused()?;
            if paused_before.iter().any(|name| !paused.contains(name)) {
                gate.start_over(turn.last_row()?);
            }
            applied(turn, &source)
        })?;
    }

    let has_outbox_lost_orders = known
        .iter()
        .any(|order| order.is_newer_than(&shared.orders));
    if shared.need_confirmation || has_outbox_lost_orders {
        ask(link, |store, this| store.confirm_pauses(this, &known))?;
    }
    Ok(())
}
