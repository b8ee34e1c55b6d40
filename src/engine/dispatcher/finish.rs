//! Records a finished request: what it means for its destination, and for its message.

use std::borrow::Cow;
use std::time::Duration;

use super::FinishedRequest;
use super::outcome::{OnUnknown, next_status, within_window};
use super::plan::{Plan, Planner};
use crate::base::clock;
use crate::engine::destination::Destination;
use crate::model::lifecycle::Status;
use crate::model::message::Outcome;
use crate::policy::idempotency::{Moment, NoRetry};

impl Planner<'_> {
    /// Records one request. An error fails the whole turn: the outcome is kept, and nothing is
    /// claimed until it is recorded.
    pub(super) fn finish(&self, done: &FinishedRequest, plan: &mut Plan) -> rusqlite::Result<()> {
        let destination = &mut plan.destinations[done.destination];
        let finished = &done.finished;
        let reply = &finished.reply;

        // A refusal is reinterpreted if the message caused it rather than the account, or if a
        // fallback can still send the message. The table `attempt` gets the original reply.
        let own_fault = destination
            .account
            .blame_message(done.id, done.began, finished);
        let spared = self.spare_for_failover(destination, done)?;
        let mut outcome = Cow::Borrowed(&reply.outcome);
        if let Some(new_kind) = own_fault.or(spared)
            && let Outcome::NotSent { kind, .. } = outcome.to_mut()
        {
            *kind = new_kind;
        }
        let outcome = outcome.as_ref();

        if matches!(outcome, Outcome::Unknown { .. })
            && self.turn.retry_doubt(done.id)?.is_some()
            && self.turn.has_backlog(&destination.name)?
        {
            destination.discount_retry(&done.kind);
        }

        destination.finish_message(&done.kind, done.began, outcome, reply.pause, self.mono);
        destination.forget_look_ups(done.id);

        let on_unknown = if !self.workers[done.destination].vendor.deduplicates() {
            OnUnknown::Error
        } else if destination.is_unclear() {
            OnUnknown::FreeRetry
        } else {
            OnUnknown::Retry
        };
        if on_unknown != OnUnknown::Error && matches!(reply.outcome, Outcome::Unknown { .. }) {
            let elapsed = self.mono.saturating_duration_since(done.began);
            let doubt = destination.receiver.doubt(elapsed, self.moment());
            self.turn.add_retry_doubt(done.id, doubt)?;
        }

        let retry = &self.rules.policy.settings().retry;
        let mut next = next_status(outcome, on_unknown, done.attempt, retry, self.now.ms);
        if next.status == Status::Pending
            && let Some(window) = self.retry_window(done.id, destination)?
        {
            next = within_window(next, &reply.outcome, window, self.now.ms);
        }

        self.turn
            .finish(&destination.name, done.id, finished, &next)?;
        if next.status == Status::Pending {
            self.turn.apply_late_cancel(done.id)?;
        }
        self.follow_outcome(destination, done.id, outcome)
    }

    /// How long the vendor still deduplicates a retry of this message, or why it no longer does.
    /// `None` if no request of the message has had an unknown outcome.
    pub(super) fn retry_window(
        &self,
        id: i64,
        destination: &Destination,
    ) -> rusqlite::Result<Option<Result<Duration, NoRetry>>> {
        let Some(doubt) = self.turn.retry_doubt(id)? else {
            return Ok(None);
        };
        Ok(Some(destination.receiver.time_left(doubt, self.moment())))
    }

    fn moment(&self) -> Moment {
        Moment {
            uptime_ms: clock::uptime_ms(self.mono),
            wall_ms: self.now.ms,
        }
    }
}
