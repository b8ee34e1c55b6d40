//! Applies `pause --all-servers` and `resume --all-servers`, and confirms each once it is durable
//! in the inbox.

use super::ask;
use crate::base::clock;
use crate::engine::relay::{Link, RelayError};
use crate::store::inbox::shared::pauses::applied;

pub(super) fn follow(link: &mut Link) -> Result<(), RelayError> {
    let began = clock::mono();
    apply(link)?;
    link.context
        .dispatcher
        .pause_reads
        .report(&link.source.name, began);
    Ok(())
}

fn apply(link: &mut Link) -> Result<(), RelayError> {
    let Some(shared) = ask(link, |store, this| store.pause_orders(this))? else {
        return Ok(());
    };

    let mut known = applied(&link.inbox, &link.source.name)?;
    if shared
        .orders
        .iter()
        .any(|order| order.is_newer_than(&known))
    {
        let source = link.source.name.clone();
        let orders = shared.orders.clone();
        known = link.write(move |turn| {
            turn.apply_pause_orders(&source, &orders, shared.clock_offset_ms)?;
            applied(turn, &source)
        })?;
    }

    if shared.need_confirmation
        || known
            .iter()
            .any(|order| order.is_newer_than(&shared.orders))
    {
        ask(link, |store, this| store.confirm_pauses(this, &known))?;
    }
    Ok(())
}
