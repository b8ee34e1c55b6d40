//! Decides the trials that staff ask for, and tells the page where each closed account stands.
//!
//! The decision is made inside a turn, so two people who click at once get one trial. A request
//! that is not granted is dropped. `src/engine/destination/trials.rs` has the limits.

use std::time::Instant;

use super::failover::Failover;
use super::plan::{Plan, Planner};
use crate::base::current::SharedCell;
use crate::engine::destination::{Destination, NextTrial};
use crate::model::message::DestinationName;
use crate::store::inbox::queue::signal::Occasion;
use crate::store::inbox::{By, Did};

/// The destinations whose accounts are in trouble, as of the last turn.
#[derive(Clone, Default)]
pub(crate) struct NextTrials(SharedCell<Vec<(DestinationName, NextTrial)>>);

impl NextTrials {
    pub(crate) fn of(&self, destination: &str) -> Option<NextTrial> {
        let all = self.0.lock();
        let (_, next) = all.iter().find(|(name, _)| name.as_str() == destination)?;
        Some(*next)
    }

    pub(super) fn publish(&self, plan: &Plan, now: Instant) {
        let mut all = self.0.lock();
        all.clear();

        for destination in &plan.destinations {
            if let Some(next) = destination.next_trial(plan.suspension.is_some(), now) {
                all.push((destination.name.clone(), next));
            }
        }
    }
}

impl Planner<'_> {
    /// Runs after the pauses are read, and before messages fail over or are claimed.
    pub(super) fn decide_trials(
        &self,
        plan: &mut Plan,
        failover: &Failover,
    ) -> rusqlite::Result<()> {
        for at in 0..plan.destinations.len() {
            self.follow_last_trial(&mut plan.destinations[at])?;

            for request in std::mem::take(&mut plan.destinations[at].trials.requests) {
                if request.occasion == Occasion::ResendWhileDue {
                    // During a failover, nothing waits, and earlier trials would only cost messages.
                    if !failover.relieves(at, self, plan)? {
                        plan.destinations[at].account.reset_backoff(self.mono);
                    }
                    continue;
                }

                let next = plan.destinations[at].next_trial(plan.suspension.is_some(), self.mono);
                if !matches!(next, Some(NextTrial::OnRequest(_))) {
                    continue;
                }
                // The trial could lose a copy that the fallback would deliver.
                if request.occasion == Occasion::Resend && failover.relieves(at, self, plan)? {
                    continue;
                }

                let destination = &mut plan.destinations[at];
                destination.grant_trial(self.mono);

                let by = By::new(request.who, Did::Trial, None);
                self.turn
                    .audit(&by, destination.name.as_str(), None, None)?;
            }
        }
        Ok(())
    }

    /// Any result ends the wait, also a failure that says nothing about the account.
    fn follow_last_trial(&self, destination: &mut Destination) -> rusqlite::Result<()> {
        let Some(id) = destination.trials.awaited else {
            return Ok(());
        };

        if destination.account.trouble().is_none() || !self.turn.awaits_result(id)? {
            destination.trials.awaited = None;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
