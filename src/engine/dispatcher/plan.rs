//! The writes and decisions of one turn, which take effect only after the commit.

use std::time::{Duration, Instant};

use super::Suspension;
use super::epoch::Epoch;
use super::gates::Admission;
use super::outcome::{Unknown, next_status, within_window};
use super::request_gate::RequestGate;
use super::{Event, FinishedRequest, Job, Rules, SourcePermission, ToDispatcher, Workers};
use crate::base::clock::{self, Now};
use crate::base::health::{Health, Thread};
use crate::engine::destination::{Destination, Permit, State};
use crate::model::condition::{DestinationCondition, Scope};
use crate::model::lifecycle::Status;
use crate::model::message::{LogPosition, Outcome};
use crate::model::reason::ReasonCode;
use crate::model::recipient::Region;
use crate::policy::idempotency::{Moment, NoRetry};
use crate::policy::lateness::LATE_AFTER_MS;
use crate::store::db;
use crate::store::inbox::queue::limits::Limiter;
use crate::store::inbox::{DestinationState, Turn, Waiting};

/// The most messages that a turn checks per destination, including those that it postpones.
const CHECKED_MAX: usize = 256;
/// If a turn takes longer than this, the next turn starts at once.
const SLOW_TURN: Duration = Duration::from_millis(5);

/// The dispatcher's state after the commit, and the jobs to assign then.
pub(super) struct Plan {
    pub(super) destinations: Vec<Destination>,
    pub(super) stored_states: Vec<DestinationState>,
    pub(super) leases: Vec<SourcePermission>,
    pub(super) claims: Vec<Claim>,
    pub(super) jobs: Vec<(usize, Job)>,
    /// Work is left, so the next turn starts at once.
    pub(super) more: bool,
    pub(super) next_moment: Instant,
    pub(super) status_changed: bool,
    pub(super) suspension: Option<Suspension>,
}

pub(super) struct Claim {
    pub(super) destination: usize,
    pub(super) waiting: Waiting,
    /// The request must start before this time: the earliest of the lease's end, the idempotency
    /// window's end and, if `is_timed_by_arrival`, the message's deadline.
    pub(super) begin_before: Option<Instant>,
    /// Whether the message is sent although the clock is not trusted, because
    /// [`Epoch::vouches_for`] allows it.
    pub(super) is_timed_by_arrival: bool,
    /// The cursor of the opt-out index at the time of the claim.
    pub(super) cleared_at: Option<LogPosition>,
}

pub(super) struct Planner<'a> {
    pub(super) turn: &'a Turn<'a>,
    pub(super) rules: &'a Rules,
    pub(super) workers: &'a [Workers],
    pub(super) health: &'a Health,
    pub(super) requests: &'a RequestGate,
    pub(super) epoch: &'a Epoch,
    pub(super) limiter: Option<Limiter<'a>>,
    pub(super) region: Region,
    pub(super) now: Now,
    pub(super) mono: Instant,
}

impl<'a> Planner<'a> {
    pub(super) fn new(
        turn: &'a Turn<'a>,
        rules: &'a Rules,
        workers: &'a [Workers],
        ToDispatcher {
            health,
            requests,
            opt_outs,
            ..
        }: &'a ToDispatcher,
        epoch: &'a Epoch,
        limiter: Option<Limiter<'a>>,
        (now, mono): (Now, Instant),
    ) -> Self {
        Self {
            turn,
            rules,
            workers,
            health,
            requests,
            epoch,
            limiter,
            region: opt_outs.region,
            now,
            mono,
        }
    }

    pub(super) fn apply(&self, event: &mut Event, plan: &mut Plan) -> rusqlite::Result<()> {
        match event {
            Event::Finished(done) => self.finish(done, plan),
            Event::Probed {
                destination,
                outcome,
            } => {
                plan.destinations[*destination].finish_probe(outcome.as_ref().copied(), self.mono);
                Ok(())
            }
            Event::Fetched {
                destination,
                outcome,
            } => {
                plan.destinations[*destination].finish_fetch(outcome.as_ref().copied(), self.mono);
                Ok(())
            }
            Event::LookedUp {
                destination,
                id,
                message_id,
                answer,
            } => self.looked_up(
                &mut plan.destinations[*destination],
                *id,
                message_id,
                answer.as_ref(),
            ),
            Event::Write(work) => work.apply(self.turn),
            Event::Permission(shared) => {
                plan.leases.retain(|known| known.source != shared.source);
                plan.leases.push(shared.clone());
                let agents = plan
                    .leases
                    .iter()
                    .map(|shared| shared.agents)
                    .max()
                    .unwrap_or(1);
                plan.destinations
                    .iter_mut()
                    .for_each(|one| one.agents = agents);
                Ok(())
            }
            Event::TryNow(name) => {
                let wanted = |one: &&mut Destination| {
                    name.as_ref().is_none_or(|name| one.name.as_str() == name)
                };
                plan.destinations
                    .iter_mut()
                    .filter(wanted)
                    .for_each(|one| one.try_now(self.mono));
                Ok(())
            }
            Event::Stop | Event::End => Ok(()),
        }
    }

    fn finish(&self, done: &FinishedRequest, plan: &mut Plan) -> rusqlite::Result<()> {
        let destination = &mut plan.destinations[done.destination];
        let finished = self.review_html(destination, &done.finished)?;
        let reply = &finished.reply;
        let own_fault = destination
            .account
            .attribute(done.id, done.began, &finished);
        let spared = self.spare_for_failover(destination, done)?;
        let outcome = own_fault
            .as_ref()
            .or(spared.as_ref())
            .unwrap_or(&reply.outcome);
        destination.finish_message(&done.kind, done.began, outcome, reply.pause, self.mono);
        destination.forget_look_ups(done.id);
        let unknown = match self.workers[done.destination].vendor.deduplicates() {
            false => Unknown::Error,
            true if destination.is_unclear() => Unknown::FreeRetry,
            true => Unknown::Retry,
        };
        if unknown != Unknown::Error && matches!(reply.outcome, Outcome::Unknown { .. }) {
            let elapsed = self.mono.saturating_duration_since(done.began);
            self.turn
                .add_retry_doubt(done.id, destination.receiver.doubt(elapsed, self.moment()))?;
        }
        let mut next = next_status(
            outcome,
            unknown,
            done.attempt,
            &self.rules.retry,
            self.now.ms,
        );
        if next.status == Status::Pending
            && let Some(window) = self.retry_window(done.id, destination)?
        {
            next = within_window(next, &reply.outcome, window, self.now.ms);
        }
        // An error fails the whole turn: the outcome is kept, and nothing is claimed until it is
        // recorded.
        self.turn
            .finish(&destination.name, done.id, &finished, &next)?;
        if next.status == Status::Pending {
            self.turn.apply_late_cancel(done.id)?;
        }
        self.follow_outcome(destination, done.id, outcome)
    }

    pub(super) fn retry_window(
        &self,
        id: i64,
        destination: &Destination,
    ) -> rusqlite::Result<Option<Result<Duration, NoRetry>>> {
        Ok(self
            .turn
            .retry_doubt(id)?
            .map(|doubt| destination.receiver.time_left(doubt, self.moment())))
    }

    fn moment(&self) -> Moment {
        Moment {
            uptime_ms: clock::uptime_ms(self.mono),
            wall_ms: self.now.ms,
        }
    }

    pub(super) fn read_pauses(&self, plan: &mut Plan) -> rusqlite::Result<()> {
        let paused = self.turn.paused()?;
        for destination in &mut plan.destinations {
            destination.paused = paused
                .iter()
                .any(|name| Scope::parse(name).covers(destination.name.as_str()));
        }
        Ok(())
    }

    pub(super) fn dispatch(&self, plan: &mut Plan, may_start_jobs: bool) -> rusqlite::Result<()> {
        for at in 0..plan.destinations.len() {
            if plan.suspension.is_none() && may_start_jobs {
                self.assign_workers(at, plan)?;
            }
            self.store_state(at, plan)?;
            plan.more |= clock::mono().saturating_duration_since(self.mono) > SLOW_TURN;
        }
        Ok(())
    }

    pub(super) fn claim(&self, at: usize, plan: &mut Plan) -> rusqlite::Result<()> {
        let destination = &mut plan.destinations[at];
        let mut checked = 0;
        while checked < CHECKED_MAX {
            let candidates = match destination.permit(self.mono) {
                Permit::Nothing(_) => return Ok(()),
                Permit::Probe => {
                    destination.start_probe(self.mono);
                    plan.jobs.push((at, Job::Probe));
                    return Ok(());
                }
                Permit::Messages(_) if destination.account.trouble().is_some() => {
                    self.trial(destination)?
                }
                Permit::Messages(limit) => self.due(destination, limit.min(CHECKED_MAX) as u32)?,
                Permit::OneOfAnotherKind => self.due_of_another_kind(destination)?,
            };
            if candidates.is_empty() {
                return Ok(());
            }

            if !self.workers[at].vendor.is_ready() {
                // The adapter must log in or test the link first. The messages stay unclaimed.
                destination.start_probe(self.mono);
                plan.jobs.push((at, Job::Probe));
                return Ok(());
            }

            for waiting in candidates {
                checked += 1;
                let lease = plan
                    .leases
                    .iter()
                    .find(|shared| shared.source == waiting.source);
                if let Admission::Claimed(claim) =
                    self.claim_one(at, destination, waiting, lease.map(|lease| lease.until))?
                {
                    destination.start_message(&claim.waiting.message.kind, self.mono);
                    plan.claims.push(claim);
                }
            }
        }

        plan.more = true;
        Ok(())
    }

    /// During the quiet hours, fresh messages go first. Otherwise they would wait until the whole
    /// backlog has been postponed.
    pub(super) fn due(
        &self,
        destination: &Destination,
        limit: u32,
    ) -> rusqlite::Result<Vec<Waiting>> {
        if self.rules.policy.quiet_until(self.now.ms).is_some() {
            let fresh =
                self.turn
                    .due_since(&destination.name, self.now.ms - LATE_AFTER_MS, limit)?;
            if !fresh.is_empty() {
                return Ok(fresh);
            }
        }
        self.turn.due(&destination.name, limit)
    }

    /// During the quiet hours, only a fresh message can be the trial. A late one is just postponed,
    /// so its kind is not worth a search.
    fn due_of_another_kind(&self, destination: &Destination) -> rusqlite::Result<Vec<Waiting>> {
        let name = &destination.name;
        let kinds = destination.unclear_kinds();
        if self.rules.policy.quiet_until(self.now.ms).is_none() {
            return self.turn.due_of_another_kind(name, &kinds);
        }
        let fresh =
            self.turn
                .due_of_another_kind_since(name, &kinds, self.now.ms - LATE_AFTER_MS)?;
        if fresh.is_empty() {
            self.turn.due(name, 1)
        } else {
            Ok(fresh)
        }
    }

    /// Runs a write that a later turn will repeat anyway. An error fails the turn only if it
    /// concerns the whole database. Any other error is only reported.
    pub(super) fn attempt<T>(
        &self,
        what: &str,
        work: impl FnOnce(&Turn<'_>) -> rusqlite::Result<T>,
    ) -> rusqlite::Result<()> {
        match self.turn.alone(work) {
            Err(error) if db::is_about_the_file(&error) => return Err(error),
            Err(error) => self
                .health
                .report(Thread::Dispatcher, format!("cannot {what}: {error}")),
            Ok(_) => {}
        }
        Ok(())
    }

    fn store_state(&self, at: usize, plan: &mut Plan) -> rusqlite::Result<()> {
        let new = state_to_store(&plan.destinations[at], self.mono, self.now.ms);
        // Compared in whole seconds, because `until_ms` jitters between turns.
        let known = &plan.stored_states[at];
        if (
            new.state,
            &new.reason,
            &new.reports,
            new.until_ms.map(|ms| ms / 1_000),
        ) != (
            known.state,
            &known.reason,
            &known.reports,
            known.until_ms.map(|ms| ms / 1_000),
        ) {
            self.turn
                .show_destination(plan.destinations[at].name.as_str(), &new)?;
            plan.stored_states[at] = new;
        }
        Ok(())
    }
}

fn state_to_store(destination: &Destination, mono: Instant, now_ms: i64) -> DestinationState {
    let at_ms = |moment: Instant| Some(now_ms + clock::ms(moment.saturating_duration_since(mono)));
    let (state, reason, until_ms) = match destination.state(mono) {
        State::Open => {
            let kinds: Vec<&str> = destination.closed_kinds().collect();
            let reason = ReasonCode::KindWaits.with(format_args!(
                "unknown outcomes for messages of kind {}",
                kinds.join(", ")
            ));
            (
                DestinationCondition::Open,
                (!kinds.is_empty()).then_some(reason),
                None,
            )
        }
        State::Waiting(reason, until) => (
            DestinationCondition::Waiting,
            Some(reason.to_owned()),
            at_ms(until),
        ),
        State::Closed(reason, next_try) => (
            DestinationCondition::Closed,
            Some(reason.to_owned()),
            next_try.and_then(at_ms),
        ),
    };
    DestinationState {
        state: state.as_str(),
        reason,
        until_ms,
        reports: destination.reports_trouble().map(str::to_owned),
    }
}
