//! One turn of the dispatcher: receive events, write them with the next claims, commit, then reply
//! and hand out jobs.

use std::time::{Duration, Instant};

use super::Suspension;
use super::epoch::Epoch;
use super::plan::{Claim, Plan, Planner};
use super::trouble::UncertainCommit;
use super::{Dispatcher, Event, FinishedRequest, Job, housekeeping, pause_gate, recovery};
use crate::base::clock;
use crate::engine::destination::{Destination, Permit};
use crate::model::message::Sending;
use crate::store::db::migrate::INBOX;
use crate::store::db::{self, DbError};
use crate::store::inbox::queue::limits::{Limiter, Reading};
use crate::store::inbox::{self, Turn};

/// The most events in one turn, which bounds the time until the first of them is answered.
const EVENTS_MAX: usize = 256;

/// The input of one turn.
struct Received {
    events: Vec<Event>,
    is_last_turn: bool,
}

impl Dispatcher {
    /// Runs one turn with the pending events. Returns true after the last turn.
    pub fn turn(&mut self, first: Option<Event>) -> bool {
        let Received {
            mut events,
            is_last_turn,
        } = self.receive(first);
        let mono = clock::mono();

        if !is_last_turn && self.is_backing_off(mono) {
            self.keep_outcomes(events);
            return false;
        }

        if let Err(error) = self.recover() {
            self.failed(&error, None, events, mono);
            return is_last_turn;
        }

        let mut plan = self.new_plan(mono);
        match self.write_and_commit(&mut plan, &mut events, mono) {
            Ok(()) => self.committed(plan, events, mono),
            Err(error) => self.discard(error, &plan, events, mono),
        }
        is_last_turn
    }

    fn receive(&mut self, first: Option<Event>) -> Received {
        let mut events = Vec::new();
        let mut is_last_turn = false;

        for event in first.into_iter().chain(self.events.try_iter()) {
            match event {
                Event::Stop => {
                    self.stopping = true;
                    for workers in &mut self.workers {
                        workers.jobs = None;
                    }
                }
                Event::End => is_last_turn = true,
                event => events.push(event),
            }

            if events.len() >= EVENTS_MAX {
                break;
            }
        }

        Received {
            events,
            is_last_turn,
        }
    }

    /// Whether the pause after a failed commit is still running.
    fn is_backing_off(&self, mono: Instant) -> bool {
        self.trouble
            .as_ref()
            .is_some_and(|trouble| mono < trouble.next_try)
    }

    /// A copy of the state that a turn may change.
    fn new_plan(&self, mono: Instant) -> Plan {
        Plan {
            destinations: self.destinations.clone(),
            stored_states: self.stored_states.clone(),
            leases: self.leases.clone(),
            claims: Vec::new(),
            jobs: Vec::new(),
            has_more_work: false,
            next_moment: mono,
            status_changed: false,
            suspension: self.suspension(),
        }
    }

    /// Writes the events and the next claims in one transaction. Changes to memory go into `plan`,
    /// which takes effect after the commit.
    fn write_and_commit(
        &mut self,
        plan: &mut Plan,
        events: &mut [Event],
        mono: Instant,
    ) -> rusqlite::Result<()> {
        // Read both clocks afresh, because recovery may have waited for a lock since `mono` was
        // read.
        let now = clock::now();
        let read_at = clock::mono();

        let settings = self.rules.policy.settings();
        let has_new_settings = self.housekeeping.has_never_run() || self.reloaded.is_some();
        let is_housekeeping = self.housekeeping.is_due(mono);
        let is_reloading = self.handle.reloads.is_pending();

        // 1. Begin. After a start or a reload, the inbox first learns of the settings.
        let turn = self.inbox.begin(now.ms, &self.rules.policy.day(now.ms))?;
        if let Some(reloaded) = self.reloaded {
            recovery::follow_reload(&turn, settings, reloaded)?;
        }
        if has_new_settings {
            housekeeping::record_settings(&turn, settings, plan, self.sends)?;
        }

        let epoch = Epoch::advance(self.epoch.as_ref(), &turn, now, read_at)?;
        let jobs_awaited_since = self.jobs_awaited_since.unwrap_or(mono);
        let planner = Planner {
            turn: &turn,
            rules: &self.rules,
            workers: &self.workers,
            handle: &self.handle,
            epoch: &epoch,
            limiter: Limiter::new(&turn, &settings.limits, Reading::at(now, read_at)),
            region: self.handle.opt_outs.region,
            now,
            mono,
            jobs_awaited_since,
        };
        if has_new_settings {
            planner.restore_accounts(plan)?;
            planner.attempt("update the views", |turn| {
                inbox::inspection::store_hidden_kinds(turn, &settings.routes)?;
                INBOX.revise_views(turn)
            })?;
        }

        // 2. Apply what has arrived, beginning with what a failed commit has left.
        if let Some(trouble) = &mut self.trouble {
            for event in &mut trouble.kept {
                planner.apply(event, plan)?;
            }
        }
        for event in events {
            planner.apply(event, plan)?;
        }
        planner.apply_signals(plan)?;

        // 3. Find out what may be sent, and where.
        let is_copy = turn.check_for_copy()?;
        if is_copy && plan.suspension.is_none() {
            plan.suspension = Some(Suspension::NeedsAdopt);
        }
        if is_housekeeping {
            self.housekeeping.run(&planner, is_copy)?;
        }

        planner.read_pauses(plan)?;
        planner.decide_trials(plan, &self.failover)?;
        if !is_reloading {
            self.failover.run(&planner, plan)?;
        }
        if is_housekeeping {
            housekeeping::check_destinations(&turn, &self.failover, plan)?;
        }

        // 4. Claim the next messages.
        self.pause_gate
            .update(&self.handle.pause_reads, clock::mono());
        let may_start_jobs = self.pause_gate.is_open && !is_reloading;
        planner.dispatch(plan, may_start_jobs)?;

        // 5. Commit and sync. From here on, every claimed message has its SENDING row on disk.
        plan.next_moment = next_moment(&turn, &plan.destinations, mono)?;
        plan.status_changed = turn.has_changes();
        turn.commit()?;

        self.epoch = Some(epoch);
        self.reloaded = None;
        self.jobs_awaited_since = (!is_copy).then_some(jobs_awaited_since);
        if is_housekeeping {
            self.housekeeping.committed(mono, now);
        }
        Ok(())
    }

    /// Applies the plan, replies and hands out jobs.
    fn committed(&mut self, plan: Plan, events: Vec<Event>, mono: Instant) {
        if let Some(trouble) = self.trouble.take()
            && trouble.why.is_some()
        {
            log::info!("{}: writable again", self.inbox.path().display());
        }

        let may_send = plan.suspension.is_none();
        self.handle.next_trials.publish(&plan, mono);
        self.handle.publish(plan.suspension);
        self.destinations = plan.destinations;
        self.stored_states = plan.stored_states;
        self.leases = plan.leases;

        if plan.status_changed {
            self.wakers.wake_all();
            self.handle.feed.notify();
        }
        for event in events {
            if let Event::Write(work) = event {
                work.answer(None);
            }
        }

        for claim in plan.claims {
            let at = claim.destination;
            self.hand_out(at, self.job_for(claim, mono));
        }
        for (at, job) in plan.jobs {
            self.hand_out(at, job);
        }

        let has_switched = self.switch_if_idle();
        self.next_turn = if plan.has_more_work || has_switched {
            mono
        } else if !may_send || self.handle.reloads.is_pending() {
            mono + housekeeping::INTERVAL
        } else if !self.pause_gate.is_open {
            mono + pause_gate::RECHECK
        } else {
            plan.next_moment
        };
    }

    /// Drops the plan of a turn that has failed. Its commit may be on disk all the same, so
    /// `trouble.rs` is told which rows it claimed.
    fn discard(&mut self, error: rusqlite::Error, plan: &Plan, events: Vec<Event>, mono: Instant) {
        if db::is_about_the_file(&error) && !db::is_busy(&error) {
            self.inbox.distrust_wal();
        }

        let uncertain = UncertainCommit {
            turn: self.inbox.last_turn() + 1,
            claims: plan.claims.iter().map(|claim| claim.waiting.id).collect(),
        };
        let error = DbError::new(self.inbox.path(), error);
        self.failed(&error, Some(uncertain), events, mono);
    }

    /// Turns a committed claim into a job. Its [`Sending`] is what an adapter needs to make a
    /// request, and brings the outcome back as an event.
    fn job_for(&self, claim: Claim, began: Instant) -> Job {
        let events = self.handle.events.clone();
        let destination = claim.destination;
        let id = claim.waiting.id;
        let attempt = claim.waiting.attempts + 1;
        let message = claim.waiting.message;
        let kind = message.kind.clone();

        let report = move |finished| {
            let _ = events.send(Event::Finished(FinishedRequest {
                destination,
                id,
                kind,
                began,
                attempt,
                finished,
            }));
        };

        let mut sending = Sending::committed(message.message_id.clone(), report);
        sending.is_timed_by_arrival = claim.is_timed_by_arrival;
        sending.age_from_ms = Some(claim.age_from_ms);
        sending.cleared_at = claim.cleared_at;
        sending.refusal_changes = self.handle.refusal_changes();
        Job::Send(sending, message, claim.begin_before)
    }

    fn hand_out(&self, destination: usize, job: Job) {
        if let Some(jobs) = &self.workers[destination].jobs {
            let _ = jobs.send(job);
        }
    }
}

/// When there will be work again, unless an event comes first.
fn next_moment(
    turn: &Turn<'_>,
    destinations: &[Destination],
    mono: Instant,
) -> rusqlite::Result<Instant> {
    let mut next = mono + housekeeping::INTERVAL;
    let now_ms = clock::wall_ms();

    for destination in destinations {
        let next_message = match destination.permit(mono) {
            Permit::Nothing(until) => until,
            _ => time_until_due(turn, destination, now_ms)?.map(|wait| mono + wait),
        };

        if let Some(moment) = next_message {
            next = next.min(moment);
        }
        if let Some(moment) = destination.next_poll(mono) {
            next = next.min(moment);
        }
    }
    Ok(next)
}

/// The time until a destination's next message is due, and at least a millisecond.
fn time_until_due(
    turn: &Turn<'_>,
    destination: &Destination,
    now_ms: i64,
) -> rusqlite::Result<Option<Duration>> {
    let due_ms = match inbox::next_due_ms(turn, &destination.name) {
        Ok(Some(due_ms)) => due_ms,
        // SQLite may have rolled the transaction back, so the turn must not commit.
        Err(error) if db::is_about_the_file(&error) => return Err(error),
        Ok(None) | Err(_) => return Ok(None),
    };

    let wait_ms = u64::try_from(due_ms.saturating_sub(now_ms)).unwrap_or(0);
    Ok(Some(Duration::from_millis(wait_ms.max(1))))
}
