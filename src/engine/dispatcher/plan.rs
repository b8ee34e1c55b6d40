//! The state of one turn. The `Planner` writes to the turn's transaction, and notes in the `Plan`
//! what is to change in memory. Both take effect only with the commit.

use std::time::Instant;

use super::epoch::Epoch;
use super::{Event, Job, Rules, SourcePermission, Suspension, ToDispatcher, Workers};
use crate::base::clock::Now;
use crate::base::health::Thread;
use crate::engine::destination::Destination;
use crate::model::condition::Scope;
use crate::model::message::LogPosition;
use crate::model::recipient::Region;
use crate::store::db;
use crate::store::inbox::queue::limits::Limiter;
use crate::store::inbox::{DestinationState, Turn, Waiting};

/// The dispatcher's state after the commit, and the jobs to assign then.
pub(super) struct Plan {
    pub(super) destinations: Vec<Destination>,
    pub(super) stored_states: Vec<DestinationState>,
    pub(super) leases: Vec<SourcePermission>,
    pub(super) claims: Vec<Claim>,
    /// Probes, polls and lookups, each with the index of its destination.
    pub(super) jobs: Vec<(usize, Job)>,
    /// Work is left, so the next turn starts at once.
    pub(super) has_more_work: bool,
    /// When a message or a poll is next due.
    pub(super) next_moment: Instant,
    /// The relays have something to write back.
    pub(super) status_changed: bool,
    pub(super) suspension: Option<Suspension>,
}

/// A message that this turn has made SENDING.
pub(super) struct Claim {
    /// Index of the destination.
    pub(super) destination: usize,
    pub(super) waiting: Waiting,
    /// The request must start before this time: the earliest of the lease's end, the idempotency
    /// window's end and, if `is_timed_by_arrival`, the message's deadline.
    pub(super) begin_before: Option<Instant>,
    /// Whether the message is sent although the clock is not trusted, because
    /// [`Epoch::vouches_for`] allows it.
    pub(super) is_timed_by_arrival: bool,
    /// The time from which its age counts.
    pub(super) age_from_ms: i64,
    /// The cursor of the opt-out index at the time of the claim.
    pub(super) cleared_at: Option<LogPosition>,
}

/// The transaction of a turn, and everything that its decisions read.
pub(super) struct Planner<'a> {
    pub(super) turn: &'a Turn<'a>,
    pub(super) rules: &'a Rules,
    pub(super) workers: &'a [Workers],
    pub(super) handle: &'a ToDispatcher,
    pub(super) epoch: &'a Epoch,
    pub(super) limiter: Option<Limiter<'a>>,
    pub(super) region: Region,
    pub(super) now: Now,
    pub(super) mono: Instant,
    /// The agent's start, or a later `adopt`.
    pub(super) jobs_awaited_since: Instant,
}

impl Planner<'_> {
    /// Applies one event. After a failed commit, the same event can be applied again.
    pub(super) fn apply(&self, event: &mut Event, plan: &mut Plan) -> rusqlite::Result<()> {
        match event {
            Event::Finished(done) => self.finish(done, plan)?,
            Event::Write(work) => work.apply(self.turn)?,
            Event::Probed {
                destination,
                outcome,
                token_life,
            } => {
                let destination = &mut plan.destinations[*destination];
                destination.finish_probe(outcome.as_ref().copied(), self.mono);
                destination.pause_after_probe(*token_life, self.mono);
            }
            Event::Fetched {
                destination,
                outcome,
            } => plan.destinations[*destination].finish_fetch(outcome.as_ref().copied(), self.mono),
            Event::LookedUp {
                destination,
                id,
                message_id,
                answer,
            } => {
                let destination = &mut plan.destinations[*destination];
                self.looked_up(destination, *id, message_id, answer.as_ref())?;
            }
            Event::Permission(lease) => plan.renew_lease(lease),
            Event::TryNow(name) => plan.end_backoff(name.as_deref(), self.mono),
            Event::Stop | Event::End => {}
        }
        Ok(())
    }

    /// Marks the destinations that an operator has paused.
    pub(super) fn read_pauses(&self, plan: &mut Plan) -> rusqlite::Result<()> {
        let paused = self.turn.paused()?;
        for destination in &mut plan.destinations {
            destination.paused = paused
                .iter()
                .any(|name| Scope::parse(name).covers(destination.name.as_str()));
        }
        Ok(())
    }

    /// Runs a write that a later turn will repeat anyway. An error fails the turn only if it
    /// concerns the whole database. Any other error is only reported.
    pub(super) fn attempt<T>(
        &self,
        what: &str,
        work: impl FnOnce(&Turn<'_>) -> rusqlite::Result<T>,
    ) -> rusqlite::Result<()> {
        let Err(error) = self.turn.alone(work) else {
            return Ok(());
        };
        if db::is_about_the_file(&error) {
            return Err(error);
        }

        let failure = format!("cannot {what}: {error}");
        self.handle.health.report(Thread::Dispatcher, failure);
        Ok(())
    }
}

impl Plan {
    fn renew_lease(&mut self, lease: &SourcePermission) {
        self.leases.retain(|known| known.source != lease.source);
        self.leases.push(lease.clone());

        // The agents of a shared outbox share the vendors' rate limits too.
        let agents = self
            .leases
            .iter()
            .map(|lease| lease.agents)
            .max()
            .unwrap_or(1);
        for destination in &mut self.destinations {
            destination.agents = agents;
        }
    }

    /// Without a name, this applies to all destinations.
    fn end_backoff(&mut self, name: Option<&str>, now: Instant) {
        for destination in &mut self.destinations {
            if name.is_none_or(|name| destination.name.as_str() == name) {
                destination.try_now(now);
            }
        }
    }
}
