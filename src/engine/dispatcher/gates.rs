//! The checks that a due message must pass to be claimed, in their order.

use std::time::{Duration, Instant};

use super::failover::Placement;
use super::plan::{Claim, Planner};
use crate::base::clock;
use crate::engine::destination::Destination;
use crate::ingest::render;
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::model::reason::ReasonCode;
use crate::policy::{Stage, Verdict, wait_for_clock};
use crate::store::inbox::doubt::Cause;
use crate::store::inbox::recovery::adopt;
use crate::store::inbox::{Waiting, opt_outs};

/// The checks run in this order until one does not pass. `within_limits` counts the message against
/// the limits, so it must stay last.
const GATES: [Gate; 12] = [
    source_not_suspended,
    lease_is_valid,
    not_cancelled_in_flight,
    requests_were_read,
    not_in_doubt,
    copy_is_still_needed,
    can_be_rendered,
    keeps_its_number,
    not_opted_out,
    policy_allows_it_now,
    age_is_known,
    within_limits,
];

/// How long a message is postponed while its shared outbox is not responding. The wait ends early
/// if the outbox responds.
const NO_LEASE_DELAY_MS: i64 = 5_000;

type Gate = fn(&Planner<'_>, &mut Candidate<'_>) -> rusqlite::Result<Decision>;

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
    fn pass_unless(is_recorded: bool) -> Self {
        if is_recorded {
            Self::Recorded
        } else {
            Self::Pass
        }
    }
}

#[expect(clippy::large_enum_variant, reason = "nearly every message is claimed")]
pub(super) enum Admission {
    Claimed(Claim),
    /// The message is not sent now, and its new state is stored.
    Stopped,
}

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
        self.begin_before = Some(
            self.begin_before
                .map_or(limit, |earlier| earlier.min(limit)),
        );
    }
}

impl Planner<'_> {
    pub(super) fn claim_one(
        &self,
        at: usize,
        destination: &Destination,
        waiting: Waiting,
        lease_end: Option<Instant>,
    ) -> rusqlite::Result<Admission> {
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
                    self.turn.postpone(id, until_ms, &reason)?
                }
                Decision::End(status, reason) => self
                    .turn
                    .move_on(id, Status::Pending, status, Some(&reason))
                    .map(drop)?,
                Decision::Recorded => {}
            }
            return Ok(Admission::Stopped);
        }

        let Candidate {
            waiting,
            begin_before,
            is_timed_by_arrival,
            ..
        } = candidate;
        let cleared_at = opt_outs::cursor(self.turn)?;
        if !self.turn.claim(id)? {
            return Ok(Admission::Stopped);
        }
        Ok(Admission::Claimed(Claim {
            destination: at,
            waiting,
            begin_before,
            is_timed_by_arrival,
            cleared_at,
        }))
    }

    pub(super) fn is_timed_by_arrival(&self, waiting: &Waiting) -> rusqlite::Result<bool> {
        Ok(!self.now.trusted
            && !self.rules.policy.is_late(&waiting.message, self.now.ms)
            && self
                .epoch
                .vouches_for(waiting, self.turn.taken_at_ms(waiting.id)?, self.now.ms))
    }

    pub(super) fn judge(
        &self,
        message: &Message,
        destination: &Destination,
        is_timed_by_arrival: bool,
    ) -> Verdict {
        if let Some(wait) = destination.kind_waits(&message.kind, self.mono) {
            let reason = ReasonCode::KindWaits.with(format_args!(
                "recent messages of kind {} had unknown outcomes",
                message.kind
            ));
            return Verdict::Wait {
                until_ms: self.now.ms + clock::ms(wait),
                reason,
            };
        }
        match self.rules.policy.judge(message, Stage::Claim, self.now) {
            Verdict::Wait { .. } if is_timed_by_arrival => Verdict::Go(message.expires_at_ms),
            verdict => verdict,
        }
    }
}

/// Postpones the message while its source is suspended for schema drift.
fn source_not_suspended(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    planner
        .turn
        .postpone_if_suspended(candidate.waiting.id, &candidate.waiting.source)
        .map(Decision::pass_unless)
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

/// Applies a cancellation that arrived while an earlier attempt was in flight.
fn not_cancelled_in_flight(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    planner
        .turn
        .apply_late_cancel(candidate.waiting.id)
        .map(Decision::pass_unless)
}

/// Blocks the message while its outbox may have an unread request to cancel or reschedule it.
fn requests_were_read(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    Ok(Decision::pass_unless(
        !planner.requests.admits(planner.turn, &candidate.waiting)?,
    ))
}

/// Lets a message in doubt pass only if the vendor would still deduplicate the request.
fn not_in_doubt(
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
            Some(Err(cause)) => turn
                .stop_retries(id, Status::Pending, Some(&cause.to_string()))
                .map(|()| Decision::Recorded),
        },
        // `release` would have cleared this doubt, so the message returned to the queue some other
        // way. Hold it again.
        Some(Cause::Restore | Cause::Unrecorded) => turn
            .hold(&[id], adopt::MAY_BE_SENT)
            .map(|()| Decision::Recorded),
    }
}

/// A copy from `resend` is cancelled if its original turns out not to have failed.
fn copy_is_still_needed(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    let reason = planner
        .turn
        .needless_copy(candidate.waiting.id, &candidate.waiting.message)?;
    Ok(reason.map_or(Decision::Pass, |reason| {
        Decision::End(Status::Cancelled, reason)
    }))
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
            planner
                .turn
                .store_rendered(waiting.id, &render::invalid(settings, &input))?;
            Ok(Decision::End(Status::Parked, unfit.reason))
        }
    }
}

/// After a change of `[agent] region`, a template's filters would take the recipient for a number
/// of another country.
fn keeps_its_number(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    let Waiting { id, message, .. } = &mut candidate.waiting;
    let destination = planner
        .rules
        .policy
        .settings()
        .destination(message.destination.as_str());
    if destination.is_some_and(|destination| destination.reads_numbers_late())
        && let Some(number) = planner.turn.former_number(*id)?
    {
        message.recipient = number;
    }
    Ok(Decision::Pass)
}

/// Skips the message if its recipient has opted out. If the opt-out covers only the fallback, moves
/// the message back instead.
fn not_opted_out(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    Ok(match planner.opt_out(&candidate.waiting.message)? {
        None => Decision::Pass,
        Some(_) if planner.return_to_origin(&candidate.waiting)? == Placement::Moved => {
            Decision::Recorded
        }
        Some(reason) => Decision::End(Status::Skipped, reason),
    })
}

/// Checks the send time, the deadline, lateness, the hours for advertising, and the allowed
/// recipients of a test environment.
fn policy_allows_it_now(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    candidate.is_timed_by_arrival = planner.is_timed_by_arrival(&candidate.waiting)?;
    Ok(
        match planner.judge(
            &candidate.waiting.message,
            candidate.destination,
            candidate.is_timed_by_arrival,
        ) {
            // The worker cannot check this deadline against an untrusted wall clock, so convert it
            // to monotonic time.
            Verdict::Go(Some(deadline_ms)) if candidate.is_timed_by_arrival => {
                candidate.must_begin_before(
                    planner.mono + Duration::from_millis(deadline_ms.abs_diff(planner.now.ms)),
                );
                Decision::Pass
            }
            Verdict::Go(_) => Decision::Pass,
            Verdict::Wait { until_ms, reason } => Decision::Postpone { until_ms, reason },
            Verdict::Skip(reason) => Decision::End(Status::Skipped, reason),
            Verdict::Expire(reason) => Decision::End(Status::Expired, reason),
        },
    )
}

/// After a reboot, a clock that has fallen behind makes an old message look fresh. If its age
/// matters, it waits until the clock is trusted.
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
    let settings = planner.rules.policy.settings();
    let unmoved = planner.before_failover(waiting)?;
    Ok(Decision::pass_unless(!limiter.admit(
        waiting.id,
        unmoved.as_ref().unwrap_or(&waiting.message),
        settings,
    )?))
}
