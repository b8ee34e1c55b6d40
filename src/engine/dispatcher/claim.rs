//! Chooses the messages that a turn claims.
//!
//! Each destination says how many requests it can start. That many due messages are read in sending
//! order, and each goes through `gates.rs`. A message that a gate stops leaves room for the next.

use std::time::Duration;

use super::Job;
use super::plan::{Plan, Planner};
use super::vendor::Poll;
use crate::base::clock;
use crate::engine::destination::{Destination, Permit};
use crate::policy::lateness::LATE_AFTER_MS;
use crate::store::inbox::Waiting;

/// The most messages that a turn checks per destination, including those that it postpones.
const CHECKED_MAX: usize = 256;
/// If a turn takes longer than this, the next turn starts at once.
const SLOW_TURN: Duration = Duration::from_millis(5);

impl Planner<'_> {
    /// Plans the jobs of every destination, and stores its state.
    pub(super) fn dispatch(&self, plan: &mut Plan, may_start_jobs: bool) -> rusqlite::Result<()> {
        for at in 0..plan.destinations.len() {
            if plan.suspension.is_none() && may_start_jobs {
                self.assign_workers(at, plan)?;
            }
            self.store_state(at, plan)?;

            if clock::mono().saturating_duration_since(self.mono) > SLOW_TURN {
                plan.has_more_work = true;
            }
        }
        Ok(())
    }

    /// Finds work for the free workers of the destination with the index `at`. Messages and polls
    /// alternate, so neither starves the other.
    fn assign_workers(&self, at: usize, plan: &mut Plan) -> rusqlite::Result<()> {
        if plan.destinations[at].polls_go_first(self.mono) {
            self.poll(at, plan)?;
        }

        self.claim(at, plan)?;

        while self.poll(at, plan)? == Poll::Started {}
        Ok(())
    }

    /// Claims due messages until the destination can start no more.
    fn claim(&self, at: usize, plan: &mut Plan) -> rusqlite::Result<()> {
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

            let vendor = &self.workers[at].vendor;
            if candidates
                .iter()
                .any(|one| self.is_costly_to_fail(destination, one))
            {
                vendor.distrust_token();
            }
            if !vendor.is_ready() {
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
                    .find(|lease| lease.source == waiting.source);
                let lease_end = lease.map(|lease| lease.until);

                if let Some(claim) = self.claim_one(at, destination, waiting, lease_end)? {
                    destination.start_message(&claim.waiting.message.kind, self.mono);
                    if destination.account.trouble().is_some() {
                        destination.trials.start(claim.waiting.id, self.mono);
                    }
                    plan.claims.push(claim);
                }
            }
        }

        plan.has_more_work = true;
        Ok(())
    }

    /// Whether a long wait would follow the failure of this message's request: it is a trial, or
    /// has no quick retry after it.
    fn is_costly_to_fail(&self, destination: &Destination, waiting: &Waiting) -> bool {
        let is_retry = waiting.attempts > 0;
        let quick_retries = self.rules.policy.settings().retry.quick.times;
        let ends_quick_retries = is_retry && waiting.attempts >= quick_retries;

        ends_quick_retries || destination.is_trial(&waiting.message.kind, self.mono)
    }

    /// The next due messages. During the quiet hours, fresh ones go first. Otherwise they would
    /// wait until the whole backlog has been postponed.
    fn due(&self, destination: &Destination, limit: u32) -> rusqlite::Result<Vec<Waiting>> {
        let name = &destination.name;

        if self.is_quiet_time() {
            let fresh = self.turn.due_since(name, self.fresh_since_ms(), limit)?;
            if !fresh.is_empty() {
                return Ok(fresh);
            }
        }
        self.turn.due(name, limit)
    }

    /// One message that tests whether an account works again, for example after its balance ran
    /// out.
    fn trial(&self, destination: &Destination) -> rusqlite::Result<Vec<Waiting>> {
        let account = &destination.account;
        let due = self.due(destination, account.trial_candidates())?;

        let best = due
            .into_iter()
            .min_by_key(|waiting| account.trial_rank(waiting.id));
        Ok(Vec::from_iter(best))
    }

    /// One message that tests whether unknown outcomes are limited to some kinds of message.
    fn due_of_another_kind(&self, destination: &Destination) -> rusqlite::Result<Vec<Waiting>> {
        let name = &destination.name;
        let kinds = destination.unclear_kinds();
        if !self.is_quiet_time() {
            return self.turn.due_of_another_kind(name, &kinds, i64::MIN);
        }

        let fresh = self
            .turn
            .due_of_another_kind(name, &kinds, self.fresh_since_ms())?;
        if !fresh.is_empty() {
            return Ok(fresh);
        }

        // A late message is just postponed, so its kind is not worth a search.
        self.turn.due(name, 1)
    }

    fn is_quiet_time(&self) -> bool {
        self.rules.policy.quiet_until(self.now.ms).is_some()
    }

    /// A message that was due before this time is late, and waits during the quiet hours.
    fn fresh_since_ms(&self) -> i64 {
        self.now.ms - LATE_AFTER_MS
    }
}
