//! Publishes the opt-outs that this agent has and the shared outbox lacks: those from a vendor or a
//! local application, those from before the agent joined, and those that a database failover has
//! lost.
//!
//! # Invariant
//!
//! **Opt-outs are shared before messages are.** Each reconciliation begins by publishing them, so
//! they precede a hand-back and the end of a failover's wait.

use super::Progress;
use crate::engine::relay::{Link, RelayError};
use crate::store::inbox::opt_outs::{self, published};
use crate::store::outbox::shared::Session;
use crate::store::outbox::suppress::BATCH;

/// Publishes every opt-out that the shared outbox lacks. Call this before reconciling, which can
/// pass messages to other agents: without these opt-outs, they could send what this agent would
/// have skipped.
pub(super) fn publish_all(link: &mut Link) -> Result<(), RelayError> {
    loop {
        match publish_page(link)? {
            Progress::Complete => return Ok(()),
            Progress::More => {}
            Progress::Blocked => return Err(RelayError::OptOutsLocked),
        }
    }
}

/// Publishes one page of opt-outs. Call this after `Outbox::look` has applied the shared outbox's
/// opt-out changes, so that an opt-out that was removed there is not published again.
pub(super) fn publish_page(link: &mut Link) -> Result<Progress, RelayError> {
    let Some(outbox) = link.outbox.shared() else {
        return Ok(Progress::Complete);
    };
    let Session {
        store,
        opt_outs: replica,
        ..
    } = outbox.session();
    if !replica.publish_renewed(store)? {
        return Ok(Progress::Blocked);
    }

    let source = link.source.name.clone();
    let epoch = replica.epoch().to_owned();
    link.context.dispatcher.sync_opt_outs()?;

    let mut last = published::cursor(&link.inbox, &source, &epoch)?;
    let mut rows = opt_outs::page(&link.inbox, &mut last, BATCH)?;
    let found = rows.len();
    rows.retain(|row| !replica.has_received(&row.identity));
    if !rows.is_empty() && !store.publish_opt_outs(&rows)? {
        return Ok(Progress::Blocked);
    }

    let is_complete = found < BATCH as usize;
    if is_complete {
        replica.forget_received();
    }
    if found > 0 {
        link.write(move |turn| turn.store_published_cursor(&source, &epoch, last))?;
    }

    if is_complete {
        Ok(Progress::Complete)
    } else {
        Ok(Progress::More)
    }
}
