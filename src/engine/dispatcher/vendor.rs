//! The part of a turn that deals with vendors apart from sending: polls, lookups, and what their
//! results mean for a destination.
//!
//! Everything that a vendor says about a message is stored as a report. If such a write reveals
//! account trouble or an opt-out, it leaves a `Signal`, which is handled here in the same turn,
//! before the next claim.
//!
//! A rising balance or a changed secret file starts a trial of a closed account at once. Late
//! reports about earlier messages do not close a destination again after it has reopened.

use super::Job;
use super::plan::{Plan, Planner};
use crate::engine::destination::Destination;
use crate::model::lifecycle::Status;
use crate::model::message::{MessageId, Outcome};
use crate::model::reports::LookedUp;
use crate::policy::route;
use crate::store::inbox::Signal;
use crate::store::inbox::rules::objection::{Grounds, objection};

/// The most messages in doubt that one search examines to find the next one to look up.
const COMPARED_MAX: usize = 256;

#[derive(PartialEq)]
pub(super) enum Poll {
    Started,
    NotDue,
}

impl Planner<'_> {
    /// Loads what the inbox knows of each destination's account, after a start or a reload.
    pub(super) fn restore_accounts(&self, plan: &mut Plan) -> rusqlite::Result<()> {
        let all: Vec<_> = plan
            .destinations
            .iter()
            .map(|one| one.settings.clone())
            .collect();

        for destination in &mut plan.destinations {
            let account = destination.settings.account();
            let has_reports = all
                .iter()
                .any(|one| one.account() == account && one.capabilities().has_reports());

            let stored = self.turn.open_account(&destination.settings)?;
            destination.restore_account(stored, has_reports, self.mono);

            let trouble = self.turn.reports_trouble(&destination.name)?;
            destination.restore_reports_trouble(trouble);
        }
        Ok(())
    }

    /// Handles the signals that this turn's writes have left, and stores the accounts that changed.
    pub(super) fn apply_signals(&self, plan: &mut Plan) -> rusqlite::Result<()> {
        for (name, signal) in self.turn.take_signals() {
            let destination = plan.destinations.iter_mut().find(|one| one.name == name);
            self.apply_signal(signal, destination)?;
        }

        for destination in &mut plan.destinations {
            if let Some(state) = destination.account.take_change(self.now.ms) {
                self.turn.store_account(&destination.name, state)?;
            }
        }
        Ok(())
    }

    /// `destination` is `None` if the settings no longer have it. Only an opt-out matters then.
    fn apply_signal(
        &self,
        signal: Signal,
        destination: Option<&mut Destination>,
    ) -> rusqlite::Result<()> {
        match (signal, destination) {
            (Signal::OptedOut { id, scope }, _) => {
                self.turn.opt_out_recipient(id, scope, self.region)?;
            }
            (_, None) => {}
            (Signal::Delivered { requested_ms }, Some(destination)) => {
                destination.account.reported_delivery(requested_ms);
            }
            (
                Signal::AccountTrouble {
                    requested_ms,
                    reason,
                },
                Some(destination),
            ) => {
                let account = &mut destination.account;
                account.reported_trouble(requested_ms, &reason, self.mono, self.now.ms);
            }
            (Signal::Settled { id, kind }, Some(destination)) => {
                destination.settled_unknown(&kind);
                self.await_report(destination, id)?;
            }
            (Signal::BalanceRose, Some(destination)) => {
                destination.account.balance_rose(self.mono);
            }
            (Signal::TrialRequested(request), Some(destination)) => {
                destination.trials.requests.push(request);
            }
            (Signal::LookupFailed { wait }, Some(destination)) => {
                destination.pause_look_ups(wait, self.mono);
            }
        }
        Ok(())
    }

    /// Acts on what a response says besides its outcome: the vendor's id, or an opt-out.
    pub(super) fn follow_outcome(
        &self,
        destination: &Destination,
        id: i64,
        outcome: &Outcome,
    ) -> rusqlite::Result<()> {
        match outcome {
            Outcome::Accepted {
                vendor_ref: Some(vendor_ref),
                ..
            } => {
                self.turn
                    .match_early_reports(&destination.name, id, vendor_ref)?;
                self.await_report(destination, id)
            }
            Outcome::Rejected { code, .. }
                if let Some(scope) = destination.settings.adapter().opt_out_in_refusal(code) =>
            {
                self.turn.opt_out_recipient(id, scope.into(), self.region)
            }
            _ => Ok(()),
        }
    }

    fn await_report(&self, destination: &Destination, id: i64) -> rusqlite::Result<()> {
        match destination.follow_up() {
            Some(rule) => self.turn.await_report(id, rule.after),
            None => Ok(()),
        }
    }

    /// Plans one lookup or one fetch of reports, if either is due.
    pub(super) fn poll(&self, at: usize, plan: &mut Plan) -> rusqlite::Result<Poll> {
        let destination = &mut plan.destinations[at];
        let next_poll = destination.next_poll(self.mono);
        if next_poll.is_none_or(|next| self.mono < next) {
            return Ok(Poll::NotDue);
        }

        if destination.look_up_is_next(self.mono) {
            let in_flight = destination.look_ups_in_flight();
            let mut next = self.turn.next_lookup_except(&destination.name, in_flight)?;
            if next.is_none() {
                next = self.next_to_compare(destination)?;
            }

            if let Some((id, message_id)) = next {
                destination.start_look_up_of(id, self.mono);
                plan.jobs.push((at, Job::LookUp(id, message_id)));
                return Ok(Poll::Started);
            }
            destination.idle_look_ups(self.mono);
        }

        if !destination.start_fetch(self.mono) {
            return Ok(Poll::NotDue);
        }
        plan.jobs.push((at, Job::FetchReports));
        Ok(Poll::Started)
    }

    /// The next message in doubt that this destination's vendor may have.
    fn next_to_compare(
        &self,
        destination: &mut Destination,
    ) -> rusqlite::Result<Option<(i64, MessageId)>> {
        let settings = self.rules.policy.settings();

        for _ in 0..COMPARED_MAX {
            let Some(after) = destination.lookups_in_doubt().position(self.mono) else {
                break;
            };
            let next = self.turn.next_in_doubt(after)?;
            destination.lookups_in_doubt().advance(next, self.mono);
            let Some(id) = next else { break };

            let message = self.turn.input(id)?;
            if route::possible_destinations(settings, &message).contains(destination.name.as_str())
                && !destination.look_ups_in_flight().contains(&id)
            {
                return Ok(Some((id, message.message_id)));
            }
        }
        Ok(None)
    }

    /// Records a lookup. An answer of "never received" can send the message again, so it counts
    /// only once the destination believes it.
    pub(super) fn looked_up(
        &self,
        destination: &mut Destination,
        id: i64,
        message_id: &MessageId,
        answer: Option<&LookedUp>,
    ) -> rusqlite::Result<()> {
        let never_received = answer.is_some_and(|found| found.status == Status::Pending);
        let settings = self.rules.policy.settings();
        let can_fail_over = settings
            .neutral_destination(destination.name.as_str())
            .is_some();

        let may_go = never_received
            && objection(self.turn, id, Grounds::Lookup { can_fail_over })?.is_none();
        let is_believed = destination.finish_look_up(id, may_go, self.mono);

        self.attempt("record a lookup", |turn| match answer {
            Some(found) if is_believed || !never_received => {
                turn.settle_by_lookup(id, message_id, found)
            }
            _ => turn.look_up_later(id),
        })
    }
}

#[cfg(test)]
mod tests;
