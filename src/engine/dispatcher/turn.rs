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
use crate::store::db::{self, DbError};
use crate::store::inbox::queue::limits::{Limiter, Reading};
use crate::store::inbox::{self, Turn};

const EVENTS_MAX: usize = 256;

impl Dispatcher {
    /// Runs one turn with the pending events. Returns true after the last turn.
    pub fn turn(&mut self, first: Option<Event>) -> bool {
        let (mut arrived, end) = self.receive(first);
        let mono = clock::mono();
        if !end
            && self
                .trouble
                .as_ref()
                .is_some_and(|trouble| mono < trouble.next_try)
        {
            self.keep_outcomes(arrived);
            return false;
        }

        if let Err(error) = self.recover() {
            self.failed(&error, None, arrived, mono);
            return end;
        }

        let mut plan = Plan {
            destinations: self.destinations.clone(),
            stored_states: self.stored_states.clone(),
            leases: self.leases.clone(),
            claims: Vec::new(),
            jobs: Vec::new(),
            more: false,
            next_moment: mono,
            status_changed: false,
            suspension: self.suspension(),
        };

        match self.try_turn(&mut plan, &mut arrived, mono) {
            Ok(()) => self.committed(plan, arrived, mono),
            Err(error) => {
                if db::is_about_the_file(&error) && !db::is_busy(&error) {
                    self.inbox.distrust_wal();
                }

                let claims = plan.claims.iter().map(|claim| claim.waiting.id).collect();
                let uncertain = UncertainCommit {
                    turn: self.inbox.last_turn() + 1,
                    claims,
                };
                let error = DbError::new(self.inbox.path(), error);
                self.failed(&error, Some(uncertain), arrived, mono);
            }
        }
        end
    }

    fn receive(&mut self, first: Option<Event>) -> (Vec<Event>, bool) {
        let mut arrived = Vec::new();
        let mut end = false;
        for event in first.into_iter().chain(self.events.try_iter()) {
            match event {
                Event::Stop => {
                    self.stopping = true;
                    self.workers
                        .iter_mut()
                        .for_each(|workers| workers.jobs = None);
                }
                Event::End => end = true,
                event => arrived.push(event),
            }
            if arrived.len() >= EVENTS_MAX {
                break;
            }
        }
        (arrived, end)
    }

    /// Writes the events and the next claims in one transaction. Changes to memory go into `plan`,
    /// which takes effect after the commit.
    fn try_turn(
        &mut self,
        plan: &mut Plan,
        arrived: &mut [Event],
        mono: Instant,
    ) -> rusqlite::Result<()> {
        // Read both clocks afresh, because recovery may have waited for a lock since `mono` was
        // read.
        let now = clock::now();
        let read_at = clock::mono();
        let has_new_settings = self.housekeeping.has_never_run() || self.reloaded.is_some();
        let is_housekeeping = self.housekeeping.is_due(mono);
        let is_reloading = self.handle.reloads.is_pending();

        let turn = self.inbox.begin(now.ms, &self.rules.policy.day(now.ms))?;
        if let Some(reloaded) = self.reloaded {
            recovery::follow_reload(&turn, self.rules.policy.settings(), reloaded)?;
        }
        if has_new_settings {
            housekeeping::record_settings(&turn, self.rules.policy.settings(), plan, self.sends)?;
        }

        let epoch = Epoch::advance(self.epoch.as_ref(), &turn, now, read_at)?;
        let limiter = Limiter::new(&turn, &self.limits, Reading::at(now, read_at));
        let planner = Planner::new(
            &turn,
            &self.rules,
            &self.workers,
            &self.handle,
            &epoch,
            limiter,
            (now, mono),
        );
        if has_new_settings {
            planner.restore_accounts(plan)?;
        }

        let kept = self
            .trouble
            .iter_mut()
            .flat_map(|trouble| &mut trouble.kept);
        kept.chain(arrived)
            .try_for_each(|event| planner.apply(event, plan))?;
        planner.apply_signals(plan)?;

        let is_copy = inbox::needs_adopt(&turn)?.is_some();
        plan.suspension = plan
            .suspension
            .take()
            .or(is_copy.then_some(Suspension::NeedsAdopt));
        if is_housekeeping {
            self.housekeeping.expire(&planner, is_copy)?;
        }
        planner.read_pauses(plan)?;
        if !is_reloading {
            self.failover.run(&planner, plan)?;
        }
        if is_housekeeping {
            housekeeping::check_destinations(&turn, &self.failover, plan)?;
        }

        self.pause_gate
            .update(&self.handle.pause_reads, clock::mono());
        planner.dispatch(plan, self.pause_gate.is_open && !is_reloading)?;

        plan.next_moment = next_moment(&turn, &plan.destinations, mono)?;
        plan.status_changed = turn.has_changes();
        turn.commit()?;

        self.epoch = Some(epoch);
        self.reloaded = None;
        if is_housekeeping {
            self.housekeeping.committed(mono, now);
        }
        Ok(())
    }

    /// Applies the plan, replies and hands out jobs. By now, every claimed message has its SENDING
    /// row on disk.
    fn committed(&mut self, plan: Plan, arrived: Vec<Event>, mono: Instant) {
        if self
            .trouble
            .take()
            .is_some_and(|trouble| trouble.why.is_some())
        {
            log::info!("{}: writable again", self.inbox.path().display());
        }
        let may_send = plan.suspension.is_none();
        self.handle.publish(plan.suspension);
        self.destinations = plan.destinations;
        self.stored_states = plan.stored_states;
        self.leases = plan.leases;
        if plan.status_changed {
            self.wakers.wake_all();
            self.handle.feed.notify();
        }
        for event in arrived {
            if let Event::Write(work) = event {
                work.answer(None);
            }
        }
        for claim in plan.claims {
            let at = claim.destination;
            self.hand_out(at, self.send_job(claim, mono));
        }
        for (at, job) in plan.jobs {
            self.hand_out(at, job);
        }
        let has_switched = self.switch_if_idle();
        self.next_turn = match (
            plan.more || has_switched,
            may_send && !self.handle.reloads.is_pending(),
        ) {
            (true, _) => mono,
            (false, true) if !self.pause_gate.is_open => mono + pause_gate::RECHECK,
            (false, true) => plan.next_moment,
            (false, false) => mono + housekeeping::INTERVAL,
        };
    }

    fn send_job(
        &self,
        Claim {
            destination,
            waiting,
            begin_before,
            is_timed_by_arrival,
            cleared_at,
        }: Claim,
        began: Instant,
    ) -> Job {
        let handle = self.handle.clone();
        let id = waiting.id;
        let attempt = waiting.attempts + 1;
        let kind = waiting.message.kind.clone();
        let mut sending = Sending::committed(waiting.message.message_id.clone(), move |finished| {
            handle.send(Event::Finished(FinishedRequest {
                destination,
                id,
                kind,
                began,
                attempt,
                finished,
            }));
        });
        sending.is_timed_by_arrival = is_timed_by_arrival;
        sending.cleared_at = cleared_at;
        Job::Send(sending, waiting.message, begin_before)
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
        let moment = match destination.permit(mono) {
            Permit::Nothing(moment) => moment,
            _ => match inbox::next_due_ms(turn, &destination.name) {
                // the transaction may be gone
                Err(error) if db::is_about_the_file(&error) => return Err(error),
                due => due.ok().flatten().map(|due_ms| {
                    mono + Duration::from_millis(
                        u64::try_from(due_ms.saturating_sub(now_ms))
                            .unwrap_or(0)
                            .max(1),
                    )
                }),
            },
        };
        next = moment
            .into_iter()
            .chain(destination.next_poll(mono))
            .fold(next, Instant::min);
    }
    Ok(next)
}
