//! The checks that a due message must pass to be claimed, in their order. Two of them also prepare
//! the message: `can_be_rendered` and `keeps_its_number`.
//!
//! They run in the claim's transaction, so nothing that they have read can change before the claim
//! is committed. A new gate needs a case in the view `wait_reason`, which tells operators why a
//! message waits.
//!
//! # A gate that holds
//!
//! A gate that holds only names an [`Occasion`], and the table of holds says which rules it asks.
//! `src/store/inbox/rules/holds/mod.rs` says how to add one. Such a gate is needed only if a hold depends
//! on the time or the settings at the claim, or if its message can return to the queue by a retry.
//!
//! - A message that a person has released meets every gate again, and must then pass. The limits store
//!   that in `limit_state`, and the rules in a `Fact`.
//! - `src/store/inbox/shared/ownership.rs` restores that record when a message returns from a shared
//!   outbox.
//! - If a hold can meet a list, `src/lists/preview/forecast.rs` predicts it.

mod jobs;

use std::slice;
use std::time::{Duration, Instant};

use super::failover::Placement;
use super::plan::{Claim, Planner};
use crate::base::clock;
use crate::engine::destination::Destination;
use crate::ingest::render;
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::model::reason::{Occasion, ReasonCode};
use crate::policy::{Stage, Verdict, consent, wait_for_clock};
use crate::store::inbox::doubt::restore;
use crate::store::inbox::jobs::refused::Refused;
use crate::store::inbox::record::age;
use crate::store::inbox::record::doubt::Cause;
use crate::store::inbox::rules::holds::Subject;
use crate::store::inbox::{Waiting, opt_outs};

/// The checks run in this order until one does not pass. `within_limits` counts the message against
/// the limits, so it must stay last.
const GATES: [Gate; 16] = [
    source_not_suspended,
    lease_is_valid,
    not_cancelled_in_flight,
    |planner, candidate| no_hold_is_due(planner, candidate, Occasion::Retry),
    requests_were_read,
    doubt_allows_it,
    copy_is_still_needed,
    can_be_rendered,
    |planner, candidate| no_hold_is_due(planner, candidate, Occasion::Rendered),
    keeps_its_number,
    not_opted_out,
    policy_allows_it_now,
    age_is_known,
    jobs::have_run,
    |planner, candidate| no_hold_is_due(planner, candidate, Occasion::Claim),
    within_limits,
];

/// How long a message is postponed while its shared outbox is not responding. The wait ends early
/// if the outbox responds.
const NO_LEASE_DELAY_MS: i64 = 5_000;

type Gate = fn(&Planner<'_>, &mut Candidate<'_>) -> rusqlite::Result<Decision>;

/// What a gate decides about a message.
enum Decision {
    Pass,
    /// The message stays PENDING, and is due again at `until_ms`.
    Postpone {
        until_ms: i64,
        reason: String,
    },
    /// The message leaves the queue with this status and reason.
    End(Status, String),
    /// The gate has already stored the message's new state.
    Recorded,
}

impl Decision {
    /// For a gate that has stored the message's new state itself if it stops the message.
    fn recorded_if(is_stopped: bool) -> Self {
        if is_stopped {
            Self::Recorded
        } else {
            Self::Pass
        }
    }
}

/// A due message on its way through the gates.
struct Candidate<'a> {
    waiting: Waiting,
    destination: &'a Destination,
    /// `None` unless the message comes from a shared outbox.
    lease_end: Option<Instant>,
    /// See [`Claim::begin_before`]. Gates can only move this time earlier.
    begin_before: Option<Instant>,
    is_timed_by_arrival: bool,
}

impl Candidate<'_> {
    fn must_begin_before(&mut self, limit: Instant) {
        let earlier = self.begin_before.unwrap_or(limit);
        self.begin_before = Some(earlier.min(limit));
    }
}

impl Planner<'_> {
    /// Runs the gates, and makes the message SENDING if it passes all of them. `at` is the index of
    /// its destination. `None` means that the message is not sent now, and its new state is stored.
    pub(super) fn claim_one(
        &self,
        at: usize,
        destination: &Destination,
        waiting: Waiting,
        lease_end: Option<Instant>,
    ) -> rusqlite::Result<Option<Claim>> {
        let id = waiting.id;
        let mut candidate = Candidate {
            waiting,
            destination,
            lease_end,
            begin_before: lease_end,
            is_timed_by_arrival: false,
        };

        for gate in GATES {
            match gate(self, &mut candidate)? {
                Decision::Pass => continue,
                Decision::Postpone { until_ms, reason } => {
                    self.turn.postpone(id, until_ms, &reason)?;
                }
                Decision::End(status, reason) => {
                    self.turn
                        .move_on(id, Status::Pending, status, Some(&reason))?;
                }
                Decision::Recorded => {}
            }
            return Ok(None);
        }

        let cleared_at = opt_outs::cursor(self.turn)?;
        if !self.turn.claim(id)? {
            return Ok(None);
        }

        Ok(Some(Claim {
            destination: at,
            age_from_ms: age::start_ms(self.turn, &candidate.waiting.message)?,
            waiting: candidate.waiting,
            begin_before: candidate.begin_before,
            is_timed_by_arrival: candidate.is_timed_by_arrival,
            cleared_at,
        }))
    }

    /// Whether the message may go although the clock is not trusted. See `epoch.rs`.
    pub(super) fn is_timed_by_arrival(&self, waiting: &Waiting) -> rusqlite::Result<bool> {
        if self.now.trusted {
            return Ok(false);
        }

        let age_from_ms = age::start_ms(self.turn, &waiting.message)?;
        if self
            .rules
            .policy
            .is_late(&waiting.message, age_from_ms, self.now.ms)
        {
            return Ok(false);
        }

        let taken_at_ms = self.turn.taken_at_ms(waiting.id)?;
        Ok(self.epoch.vouches_for(waiting, taken_at_ms, self.now.ms))
    }

    /// Whether the destination and the sending rules let the message go now.
    pub(super) fn judge(
        &self,
        message: &Message,
        destination: &Destination,
        is_timed_by_arrival: bool,
    ) -> rusqlite::Result<Verdict> {
        if let Some(wait) = destination.kind_waits(&message.kind, self.mono) {
            let reason = ReasonCode::KindWaits.with(format_args!(
                "recent messages of kind {} had unknown outcomes",
                message.kind
            ));
            return Ok(Verdict::Wait {
                until_ms: self.now.ms + clock::ms(wait),
                reason,
            });
        }

        let age_from_ms = age::start_ms(self.turn, message)?;
        let verdict = self
            .rules
            .policy
            .judge_aged(message, age_from_ms, Stage::Claim, self.now);
        Ok(match verdict {
            Verdict::Wait { .. } if is_timed_by_arrival => Verdict::Go(message.expires_at_ms),
            verdict => verdict,
        })
    }
}

/// Postpones the message while its source is suspended for schema drift.
fn source_not_suspended(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    let Waiting { id, source, .. } = &candidate.waiting;
    let is_postponed = planner.turn.postpone_if_suspended(*id, source)?;
    Ok(Decision::recorded_if(is_postponed))
}

/// Postpones the message if the lease has ended, because the shared outbox may then give it to
/// another agent.
fn lease_is_valid(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    if candidate.lease_end.is_none_or(|end| planner.mono < end) {
        return Ok(Decision::Pass);
    }

    let source = &candidate.waiting.source;
    let reason = ReasonCode::Outbox.with(format_args!("the outbox of {source} is not responding"));
    Ok(Decision::Postpone {
        until_ms: planner.now.ms + NO_LEASE_DELAY_MS,
        reason,
    })
}

/// Applies a cancellation that arrived while an earlier attempt was in flight. This is a second
/// guard: `Planner::finish` applies it first, when it records that attempt.
fn not_cancelled_in_flight(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    let is_cancelled = planner.turn.apply_late_cancel(candidate.waiting.id)?;
    Ok(Decision::recorded_if(is_cancelled))
}

/// Asks the rules that the table of holds names for this gate.
fn no_hold_is_due(
    planner: &Planner<'_>,
    candidate: &Candidate<'_>,
    occasion: Occasion,
) -> rusqlite::Result<Decision> {
    let Waiting {
        source, message, ..
    } = &candidate.waiting;
    let settings = Some(planner.rules.policy.settings());
    let is_held =
        planner
            .turn
            .hold_as_due(&Subject::unread(source, message), occasion, settings)?;
    Ok(Decision::recorded_if(is_held))
}

/// Blocks the message while its outbox may have an unread request to cancel or reschedule it.
fn requests_were_read(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    let requests = &planner.handle.requests;
    let is_admitted = requests.admits(planner.turn, &candidate.waiting)?;
    Ok(Decision::recorded_if(!is_admitted))
}

/// Lets a message in doubt pass only if the vendor would still deduplicate the request.
fn doubt_allows_it(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    let turn = planner.turn;
    let id = candidate.waiting.id;

    match turn.doubt(id)? {
        None => Ok(Decision::Pass),
        Some(Cause::Retry) => match planner.retry_window(id, candidate.destination)? {
            None => Ok(Decision::Pass),
            Some(Ok(time_left)) => {
                candidate.must_begin_before(planner.mono + time_left);
                Ok(Decision::Pass)
            }
            Some(Err(cause)) => {
                turn.stop_retries(id, Status::Pending, Some(&cause.to_string()))?;
                Ok(Decision::Recorded)
            }
        },
        // `release` would have cleared this doubt, so the message returned to the queue some other
        // way. Hold it again.
        Some(Cause::Restore | Cause::Unrecorded) => {
            turn.hold(&[id], restore::MAY_BE_SENT)?;
            Ok(Decision::Recorded)
        }
    }
}

/// Cancels a copy from `resend` if its original turns out not to have failed.
fn copy_is_still_needed(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    let Waiting { id, message, .. } = &candidate.waiting;
    match planner.turn.needless_copy(*id, message)? {
        Some(reason) => Ok(Decision::End(Status::Cancelled, reason)),
        None => Ok(Decision::Pass),
    }
}

/// Renders a message that was not rendered at ingest, such as one queued by an earlier version of
/// Onceward. Otherwise a template could be sent unrendered, or content that is marked as
/// advertising could escape the rules for advertising.
fn can_be_rendered(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    let settings = planner.rules.policy.settings();
    let waiting = &mut candidate.waiting;
    if !render::is_needed(settings, &waiting.message, waiting.message_type) {
        return Ok(Decision::Pass);
    }

    let input = planner.turn.input(waiting.id)?;
    let settings = &planner.turn.settings_to_render(waiting.id, settings)?;
    match render::again(settings, &input, waiting.message_type) {
        Ok(rendered) => {
            planner.turn.store_rendered(waiting.id, &rendered)?;
            waiting.message = rendered.apply(input);
            waiting.message_type = Some(rendered.message_type);
            Ok(Decision::Pass)
        }
        Err(unfit) => {
            let invalid = render::invalid(settings, &input);
            planner.turn.store_rendered(waiting.id, &invalid)?;
            Ok(Decision::End(Status::Parked, unfit.reason))
        }
    }
}

/// Sends the number as it was read at ingest. After a change of `[agent] region`, a template's
/// filters would take the recipient for a number of another country.
fn keeps_its_number(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    let Waiting { id, message, .. } = &mut candidate.waiting;
    let settings = planner.rules.policy.settings();
    let destination = settings.destination(message.destination.as_str());

    if destination.is_some_and(|destination| destination.reads_numbers_late())
        && let Some(number) = planner.turn.former_number(*id)?
    {
        message.recipient = number;
    }
    Ok(Decision::Pass)
}

/// Skips the message if its recipient has opted out. If the opt-out covers only the fallback, moves
/// the message back instead. A job's refusal may have to be read again first.
fn not_opted_out(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    let Some(reason) = planner.opt_out(&candidate.waiting.message)? else {
        return Ok(Decision::Pass);
    };

    if let Placement::Moved = planner.return_to_origin(&candidate.waiting)? {
        return Ok(Decision::Recorded);
    }

    let Waiting { id, message, .. } = &candidate.waiting;
    let settings = planner.rules.policy.settings();
    let mut covering = opt_outs::of_recipient(planner.turn, message, planner.region)?;
    covering.retain(|one| consent::judge_at(settings, slice::from_ref(one), message).is_some());

    let running = planner
        .mono
        .saturating_duration_since(planner.jobs_awaited_since);
    let refused = Refused {
        message,
        taken_at_ms: planner.turn.taken_at_ms(*id)?,
        started_ms: planner.now.ms - clock::ms(running),
        now_ms: planner.now.ms,
    };
    Ok(match refused.wait(planner.turn, &covering)? {
        Some((until_ms, reason)) => Decision::Postpone { until_ms, reason },
        None => Decision::End(Status::Skipped, reason),
    })
}

/// Checks the send time, the deadline, lateness, the hours for advertising, and the allowed
/// recipients of a test environment.
fn policy_allows_it_now(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    candidate.is_timed_by_arrival = planner.is_timed_by_arrival(&candidate.waiting)?;
    let verdict = planner.judge(
        &candidate.waiting.message,
        candidate.destination,
        candidate.is_timed_by_arrival,
    )?;

    match verdict {
        Verdict::Go(Some(deadline_ms)) if candidate.is_timed_by_arrival => {
            // The worker cannot check this deadline against an untrusted wall clock, so convert it
            // to monotonic time.
            let time_left = Duration::from_millis(deadline_ms.abs_diff(planner.now.ms));
            candidate.must_begin_before(planner.mono + time_left);
            Ok(Decision::Pass)
        }
        Verdict::Go(_) => Ok(Decision::Pass),
        Verdict::Wait { until_ms, reason } => Ok(Decision::Postpone { until_ms, reason }),
        Verdict::Skip(reason) => Ok(Decision::End(Status::Skipped, reason)),
        Verdict::Expire(reason) => Ok(Decision::End(Status::Expired, reason)),
    }
}

/// Postpones a message whose age matters until the clock is trusted. After a reboot, a clock that
/// has fallen behind makes an old message look fresh.
fn age_is_known(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    let waiting = &candidate.waiting;
    if !planner.now.trusted
        && planner.rules.policy.depends_on_age(&waiting.message)
        && !planner.epoch.includes(waiting)
        && let Verdict::Wait { until_ms, reason } = wait_for_clock(planner.now)
    {
        return Ok(Decision::Postpone { until_ms, reason });
    }
    Ok(Decision::Pass)
}

/// Counts the message against `[limits]`, and holds it if it exceeds one.
fn within_limits(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    let Some(limiter) = &planner.limiter else {
        return Ok(Decision::Pass);
    };

    let waiting = &candidate.waiting;
    let unmoved = planner.before_failover(waiting)?;
    let counted = unmoved.as_ref().unwrap_or(&waiting.message);

    let is_admitted = limiter.admit(waiting.id, counted, planner.rules.policy.settings())?;
    Ok(Decision::recorded_if(!is_admitted))
}

#[cfg(test)]
mod tests;
