//! The round of an outbox that several agents share. The relay reconciles first, claims only what this agent can send soon, and
//! lets the dispatcher send only while it holds a lease.

mod lease;
mod reconcile;

use std::time::{Duration, Instant};

use self::lease::{Lease, Next};
use super::intake::Judged;
use super::{CHANGES_WAIT, Link, inbox_failed};
use crate::message::MessageId;
use crate::outbox::{Look, Row};
use crate::{clock, inbox};

/// Poll interval while the prefetch buffer is full.
const REFILL: Duration = Duration::from_millis(10);

/// What a relay remembers of a shared outbox.
#[derive(Default)]
pub(super) struct Membership {
    lease: Lease,
    /// Messages that the outbox has confirmed as ours, and that are still blocked in the inbox.
    confirmed: Vec<MessageId>,
    last_exchange: Option<Instant>,
    /// This agent's starts, the present one last. Empty before the first reconciliation.
    runs: Vec<String>,
}

impl Membership {
    /// See [`Relay::round`](super::Relay::round).
    pub(super) fn round(&mut self, link: &mut Link, stopping: bool) -> Result<Option<Duration>, String> {
        if !stopping && self.has_enough(link)? {
            return Ok(Some(REFILL));
        }
        let look = link.look_and_answer(|link, look| {
            if std::mem::take(&mut link.drift.has_dropped_claims) {
                self.lease = Lease::Unreconciled;
            }
            self.lease.is_valid(look)
        })?;
        match self.lease.renew(link, &look)? {
            Next::Exchange => self.exchange(link, &look, stopping),
            Next::Reconcile { agents } => self.reconcile(link, look.last_change, agents).map(Some),
            Next::Wait => Ok(Some(link.context.poll)),
        }
    }

    fn exchange(&mut self, link: &mut Link, look: &Look, stopping: bool) -> Result<Option<Duration>, String> {
        self.confirm(link)?; // if that has failed before
        let claims = !stopping && link.can_claim(look);
        // Ingested rows do not wait, because they are sent only once the outbox has confirmed them.
        let wait =
            if link.taken.is_empty() { link.wait_for_changes(look.last_change) } else { Duration::ZERO };
        if !claims && !stopping && !wait.is_zero() {
            return Ok(Some(wait));
        }
        link.waker.reset();
        let busy = busy(link)?;
        let updates = link.take_updates(look.last_change)?;
        let rows = link.exchange(&updates, if claims { prefetch(link, &busy) } else { 0 }, &busy);
        // A failed commit may have taken effect all the same.
        let rows = rows.inspect_err(|_| self.lease = Lease::Unreconciled)?;
        self.last_exchange = Some(clock::mono());
        let is_idle = rows.is_empty() && updates.is_empty();
        self.confirmed.extend(updates.taken.into_iter().map(|taken| taken.message_id));
        if rows.is_empty() {
            self.confirm(link)?;
        } else {
            self.confirm_and_ingest(link, rows)?;
        }
        link.finish_round(is_idle)
    }

    /// Unblocks the messages that the outbox has confirmed.
    fn confirm(&mut self, link: &Link) -> Result<(), String> {
        if !self.confirmed.is_empty() {
            let confirmed = self.confirmed.clone();
            link.write(move |turn| turn.confirm(&confirmed))?;
            self.confirmed.clear();
        }
        Ok(())
    }

    fn confirm_and_ingest(&mut self, link: &mut Link, rows: Vec<Row>) -> Result<(), String> {
        let confirmed = self.confirmed.clone();
        link.hand_over(rows, move |turn, source, arrivals| {
            turn.confirm(&confirmed)?;
            let ingest =
                |new: &Judged| turn.take_over_shared_rendered(source, &new.arrival, new.rendered.as_ref());
            arrivals.iter().map(ingest).collect()
        })?;
        self.confirmed.clear();
        Ok(())
    }

    /// Whether the workers have enough to do. The outbox hears of changes soon in any case, and gives what can only expire.
    fn has_enough(&self, link: &Link) -> Result<bool, String> {
        let is_recent = |at| clock::mono().saturating_duration_since(at) < CHANGES_WAIT;
        Ok(self.lease != Lease::Unreconciled
            && link.taken.is_empty()
            && self.last_exchange.is_some_and(is_recent)
            && busy(link)?.len() == link.context.enough.len())
    }
}

/// The destinations for which this agent claims nothing now.
fn busy(link: &Link) -> Result<Vec<String>, String> {
    let mut busy = inbox::busy(&link.inbox, &link.context.enough, clock::wall_ms()).map_err(inbox_failed)?;
    busy.retain(|name| !link.context.dispatcher.failover_demand.contains(name));
    Ok(busy)
}

/// The number of rows that this agent can send soon.
fn prefetch(link: &Link, busy: &[String]) -> u32 {
    let free = link.context.enough.iter().filter(|(name, _)| !busy.contains(name));
    free.map(|(_, enough)| *enough).max().unwrap_or(1)
}
