//! One round of the relay, for an outbox that several agents share.
//!
//! Each claimed row has one owner. But the shared database can fail over and lose its last commits,
//! so an agent cannot rely on having been the owner once. It sends only while it has a *lease*, and
//! gets one only after *reconciling*: it writes back whatever the outbox lacks, and gives up the
//! messages that another agent owns now.
//!
//! An agent claims only what it can send soon (`prefetch.rs`), because its claimed messages wait if
//! it crashes.
//!
//! # Invariant
//!
//! **A message is sent only after the shared database has committed both its owner and the status
//! PUBLISHED.** Until that confirmation, the message is blocked in the inbox.

mod hand_back;
mod jobs;
mod lease;
mod lists;
mod opt_outs;
mod pause;
mod prefetch;
mod reconcile;
mod reports;

use std::time::{Duration, Instant};

use self::lease::{Lease, Next};
use self::prefetch::{Demand, Prefetch};
use super::initial_status::Judged;
use super::{CHANGES_WAIT, Link, NextRound, RelayError};
use crate::base::clock;
use crate::engine::dispatcher::RequestProgress;
use crate::model::message::MessageId;
use crate::store::db::DbError;
use crate::store::outbox::shared::{Session, SharedStore};
use crate::store::outbox::{Look, Row};

/// The poll interval while this agent has already claimed enough messages for every destination
/// (see `prefetch.rs`).
const REFILL: Duration = Duration::from_millis(10);
/// Poll interval for pauses, reports and new local opt-outs.
const FOLLOW_EVERY: Duration = Duration::from_millis(400);
/// How long this agent waits after reconciling, so that the other agents notice it and reduce their
/// share of the rate limits.
const NOTICE: Duration = Duration::from_millis(600);

/// This agent's standing in a shared outbox.
#[derive(Default)]
pub(super) struct Membership {
    lease: Lease,
    /// The number of running agents at the last complete round.
    /// `None` if this agent was unreconciled then, or has begun to reconcile again.
    agents: Option<u32>,
    next_follow: Option<Instant>,
    lists: lists::Follower,
    published_jobs: jobs::Published,
    /// Messages that the outbox has confirmed as this agent's, but that stay blocked until the
    /// inbox records the confirmation.
    confirmed: Vec<MessageId>,
    prefetch: Prefetch,
    last_exchange: Option<Instant>,
    /// One id for each time that this agent was started, the current one last. Empty before the
    /// first reconciliation.
    runs: Vec<String>,
}

/// What is left after one page of opt-outs or reports.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Progress {
    Complete,
    More,
    /// Another transaction is writing to the shared outbox's log of opt-out changes.
    Blocked,
}

impl Membership {
    pub(super) fn round(
        &mut self,
        link: &mut Link,
        stopping: bool,
    ) -> Result<NextRound, RelayError> {
        if stopping {
            hand_back::prepare_to_stop(link);
        } else if self.is_prefetch_full(link)? {
            return Ok(NextRound::After(REFILL));
        }

        let look = self.look(link)?;
        self.follow_other_agents(link, &look)?;

        let next = match self.lease.renew(link, &look)? {
            Next::Exchange => self.exchange(link, &look, stopping)?,
            Next::Reconcile { agents } => {
                let wait = self.reconcile(link, look.last_change, agents)?;
                if self.lease == Lease::Reconciled && agents > 1 {
                    std::thread::sleep(NOTICE);
                }
                NextRound::After(wait)
            }
            Next::Wait => NextRound::After(link.context.poll),
        };

        self.agents = match look.permission {
            Some(permission) if self.lease != Lease::Unreconciled => Some(permission.agents),
            _ => None,
        };
        Ok(next)
    }

    /// Looks at the outbox. Its requests are answered only with a valid lease.
    fn look(&mut self, link: &mut Link) -> Result<Look, RelayError> {
        let look = link.look_and_answer_if(RequestProgress::now(), |link, look| {
            if std::mem::take(&mut link.drift.has_dropped_claims) {
                self.lease = Lease::Unreconciled;
            }
            self.lease.is_valid(look)
        });

        // A pause also covers this agent's other sources, so read the pauses even if this source
        // has drifted.
        if let Err(RelayError::SchemaDrift { .. }) = look {
            let _ = pause::follow(link);
        }
        look
    }

    /// Shares pauses, reports, opt-outs and their jobs with the other agents: in every round without a lease,
    /// and at intervals once one is granted.
    fn follow_other_agents(&mut self, link: &mut Link, look: &Look) -> Result<(), RelayError> {
        let now = clock::mono();
        let has_lease = matches!(self.lease, Lease::Granted { .. });
        if has_lease && self.next_follow.is_some_and(|next| now < next) {
            return Ok(());
        }

        // The read of the pauses lets sending begin, so the jobs must be known by then. Their failure
        // must not keep a pause from being read.
        let followed = jobs::follow(link);
        let followed_lists = self.lists.follow(link, now);
        pause::follow(link)?;
        followed?;
        followed_lists?;

        let is_registered = look
            .permission
            .as_ref()
            .is_some_and(|permission| permission.until.is_some());
        let mut has_more = is_registered && reports::follow(link)? == Progress::More;

        jobs::publish(link, &mut self.published_jobs)?;
        if opt_outs::publish_page(link)? == Progress::More {
            link.waker.interrupt();
            has_more = true;
        }

        self.next_follow = if has_more {
            None
        } else {
            Some(now + FOLLOW_EVERY)
        };
        Ok(())
    }

    fn exchange(
        &mut self,
        link: &mut Link,
        look: &Look,
        stopping: bool,
    ) -> Result<NextRound, RelayError> {
        self.confirm(link)?; // in case the previous round failed to record its confirmations

        // Only one agent can claim at a time, so avoid needless claims. Wait until the rows of the
        // last claim are confirmed, because only then do they count towards the prefetch buffer.
        let will_claim = !stopping && link.taken.is_empty() && link.can_claim(look);

        // Mark ingested rows PUBLISHED without delay, because their messages cannot be sent until
        // the outbox has committed that.
        let wait = if link.taken.is_empty() {
            link.wait_for_changes(look.last_change)
        } else {
            Duration::ZERO
        };
        if !will_claim && !stopping && !wait.is_zero() {
            return Ok(NextRound::After(wait));
        }

        link.waker.reset();
        let demand = if will_claim {
            self.prefetch.next_claim(link)?
        } else {
            Demand::default()
        };

        let updates = link.take_updates(look.last_change)?;
        let exchanged = reports::publish_vendor_ids(link, look.last_change, updates.last_change)
            .and_then(|()| link.exchange(&updates, demand.rows, &demand.busy));
        if exchanged.is_err() {
            // A failed commit may have taken effect all the same.
            self.lease = Lease::Unreconciled;
        }
        let rows = exchanged?;
        self.last_exchange = Some(clock::mono());

        let is_idle = rows.is_empty() && updates.is_empty();
        self.confirmed
            .extend(updates.taken.into_iter().map(|taken| taken.message_id));
        if rows.is_empty() {
            self.confirm(link)?;
        } else {
            self.confirm_and_ingest(link, rows)?;
        }

        link.finish_round(is_idle)
    }

    /// Unblocks the messages that the outbox has confirmed as this agent's.
    fn confirm(&mut self, link: &Link) -> Result<(), RelayError> {
        if !self.confirmed.is_empty() {
            let confirmed = self.confirmed.clone();
            link.write(move |turn| turn.confirm(&confirmed))?;
            self.confirmed.clear();
        }
        Ok(())
    }

    /// Like [`Self::confirm`], in the same turn that ingests the next rows.
    fn confirm_and_ingest(&mut self, link: &mut Link, rows: Vec<Row>) -> Result<(), RelayError> {
        let confirmed = self.confirmed.clone();
        let reports = reports::about_doubtful(link, &rows)?;

        link.ingest_rows(rows, move |turn, source, arrivals| {
            turn.confirm(&confirmed)?;

            let ingest = |new: &Judged| {
                turn.ingest_shared(source, &new.arrival, new.rendered.as_ref(), new.keeps_first)
            };
            let ids = arrivals.iter().map(ingest).collect::<Result<_, _>>()?;

            turn.take_shared_reports(&reports)?;
            Ok(ids)
        })?;

        self.confirmed.clear();
        Ok(())
    }

    /// Whether the round can be skipped because all prefetch buffers are full. Returns false once
    /// [`CHANGES_WAIT`] has passed since the last exchange, so that statuses are still written back
    /// and expired rows are still claimed.
    fn is_prefetch_full(&mut self, link: &Link) -> Result<bool, RelayError> {
        let is_recent = |at| clock::mono().saturating_duration_since(at) < CHANGES_WAIT;
        Ok(self.lease != Lease::Unreconciled
            && link.taken.is_empty()
            && self.last_exchange.is_some_and(is_recent)
            && self.prefetch.free(link)?.is_empty())
    }
}

/// Runs `call` with the shared store and this agent's name. Returns the default for a custom
/// `Outbox` that has no store.
fn ask<T: Default>(
    link: &mut Link,
    call: impl FnOnce(&mut dyn SharedStore, &str) -> Result<T, DbError>,
) -> Result<T, RelayError> {
    let Some(outbox) = link.outbox.shared() else {
        return Ok(T::default());
    };
    let Session { store, this, .. } = outbox.session();
    Ok(call(store, this)?)
}

#[cfg(test)]
mod tests;
