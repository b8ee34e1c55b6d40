//! Brings the inbox and the shared outbox into agreement: at startup, after a failed commit, and
//! after a database failover.
//!
//! The lease is revoked first, and the requests in flight must end. From then on, the inbox knows
//! everything that this agent has sent, so the two sides can be compared.

use std::time::Duration;

use super::{Lease, Membership, ask, opt_outs, reports};
use crate::engine::relay::{BATCH, Link, RelayError};
use crate::model::reason::ReasonCode;
use crate::store::inbox;
use crate::store::outbox::{Compared, batches};

const ANOTHER: &str =
    "another agent with the same identity is using the shared outbox, so one of the two is a copy";

/// Poll interval while a reconciliation has to wait.
const SOON: Duration = Duration::from_millis(50);

impl Membership {
    /// Restores the records that the outbox has lost, and gives up messages that another agent now
    /// owns. Returns how long to wait.
    pub(super) fn reconcile(
        &mut self,
        link: &mut Link,
        mut cursor: i64,
        agents: u32,
    ) -> Result<Duration, RelayError> {
        let source = link.source.name.clone();

        // Forbid a hand-back until a later round completes. Even a reconciliation that reports an
        // error may have committed, and the outbox would then no longer show that it has lost rows.
        self.agents = None;
        self.lease.revoke(link, agents)?;
        if inbox::is_sending_from(&link.inbox, &source)? {
            return Ok(SOON);
        }

        let name = source.clone();
        link.write(move |turn| turn.stop_retries_from(&name))?;

        opt_outs::publish_all(link)?;
        let definitions = batches::to_share(&link.inbox, &link.context.state_dir, &source)?;
        if !definitions.is_empty() {
            ask(link, |store, _| store.define_batches(&definitions, &[]))?;
        }

        if self.runs.is_empty() {
            self.runs = link.write(|turn| turn.begin_run())?;
        }
        link.taken.clear();
        link.notice = None;
        self.confirmed.clear();

        // Write back every change that the outbox lacks.
        loop {
            let changed = inbox::changed_after(&link.inbox, &source, cursor, BATCH)?;
            let (ids, changes): (Vec<i64>, Vec<i64>) = changed.into_iter().unzip();
            let Some(last) = changes.last() else { break };
            reports::publish_vendor_ids(link, cursor, *last)?;
            cursor = *last;

            let records = inbox::records(&link.inbox, &ids)?;
            let compared = link.outbox.compare(&self.runs, &records, cursor, false)?;
            if compared.is_none() {
                return suspend_as_copy(link, ANOTHER);
            }
        }

        // Find out which of the messages that this agent could still send are its own.
        let ids = inbox::could_be_sent(&link.inbox, &source)?;
        let mine = inbox::records(&link.inbox, &ids)?;
        let compared = link.outbox.compare(&self.runs, &mine, cursor, true)?;
        let Some(Compared {
            lost,
            doubtful,
            may_send,
        }) = compared
        else {
            return suspend_as_copy(link, ANOTHER);
        };

        if !lost.is_empty() {
            log::warn!(
                "source {source}: {} messages now belong to another agent",
                lost.len()
            );
        }

        let ours = mine.into_iter().filter(|one| !lost.contains(&one.id));
        let ours: Vec<_> = ours.map(|one| one.message.message_id).collect();
        link.write(move |turn| {
            turn.give_away(&lost)?;

            let reason = ReasonCode::MayBeSent.with("it may have been sent by another agent");
            turn.hold(&doubtful, &reason)?;

            if may_send {
                turn.confirm(&ours)?;
                turn.outbox_answers(&source)?;
            }
            Ok(())
        })?;

        if !may_send {
            return Ok(SOON);
        }

        // The lease may be granted only now, after this agent has given up the messages that other
        // agents own.
        replay_cancels(link)?;
        self.lease = Lease::Reconciled;
        Ok(Duration::ZERO)
    }
}

/// Applies again the cancellations that the outbox shows as answered, because a restored inbox may
/// lack them. This happens once after `adopt`, before the first lease.
fn replay_cancels(link: &mut Link) -> Result<(), RelayError> {
    let mut after = 0;
    while inbox::actions::requests::needs_replay(&link.inbox, &link.source.name)? {
        let cancels = ask(link, |store, _| store.answered_cancels(after, BATCH))?;
        after = cancels.last().map_or(after, |last| last.row);

        let source = link.source.name.clone();
        link.write(move |turn| match &cancels[..] {
            [] => turn.mark_replayed(&source),
            cancels => turn.replay_cancels(&source, cancels),
        })?;
    }
    Ok(())
}

/// Marks this agent as a copy, which suspends sending from every source until an operator runs
/// `adopt`.
pub(super) fn suspend_as_copy(link: &Link, why: &'static str) -> Result<Duration, RelayError> {
    if link.write(move |turn| inbox::mark_as_copy(turn, why))? {
        log::error!("sending is suspended: {why}. See `onceward adopt`");
    }
    Ok(link.context.poll)
}
