//! Runs one job at a time: a message (final check, one request, one outcome), a probe, a report
//! fetch or a lookup.
//!
//! A worker has no state of its own, and never retries. It reports each outcome to the dispatcher,
//! which decides what follows.
//!
//! # Invariant
//!
//! **No wait for another thread's login or poll lies between the last check of the rules and the
//! request.** An opt-out or a pause would miss a message that waited there, and a crash would make
//! its outcome unknown. During a login, an adapter is not ready, so messages stay unclaimed and a
//! probe waits in their place. If a login begins after a claim, [`Vendor::send`] returns the message
//! unsent at once.

mod lookup;
mod reports;
mod reservation;

use std::sync::Arc;
use std::time::{Duration, Instant};

use crossbeam_channel::Receiver;

pub use self::reports::Fetcher;
use crate::adapters::{NoReports, Vendor};
use crate::base::health::Thread;
use crate::base::{channel, clock, kill};
use crate::engine::dispatcher::{Event, Job, ToDispatcher};
use crate::model::message::{
    Finished, Message, MessageId, NotSentKind, NotSentProof, Outcome, Reply, Sending,
};
use crate::model::reason::{Reason, ReasonCode};
use crate::policy::{Policy, Stage, Verdict, consent};

const CRASHED: &str = "the worker crashed";

/// One of a destination's workers.
pub struct Worker {
    /// Index of its destination.
    pub destination: usize,
    /// The adapter.
    pub vendor: Arc<dyn Vendor>,
    /// The destination's job queue.
    pub jobs: Receiver<Job>,
    /// Receives the outcomes.
    pub dispatcher: ToDispatcher,
    /// The rules for the final check.
    pub policy: Arc<Policy>,
    /// Runs polls and lookups.
    pub reports: Arc<Fetcher>,
}

impl Worker {
    /// Runs jobs until the dispatcher closes the job queue.
    pub fn run(self) {
        while let Some(job) = channel::receive(&self.jobs) {
            self.work(job);
        }
    }

    /// Runs one job and reports its result.
    pub fn work(&self, job: Job) {
        match job {
            Job::Send(sending, message, claim_deadline) => {
                // After a panic, dropping `sending` reports an unknown outcome.
                self.guard(|| self.send(sending, &message, claim_deadline));
            }
            Job::Probe => self.run_probe(),
            Job::FetchReports => self.run_fetch(),
            Job::LookUp(id, message_id) => self.run_lookup(id, message_id),
        }
    }

    /// Sends one message, unless the final check forbids it, and reports the outcome.
    fn send(&self, mut sending: Sending, message: &Message, claim_deadline: Option<Instant>) {
        let _ = kill::point("worker-before-request");

        // The check may wait for the opt-out index, so the clock is read after it.
        let checked = self.final_check(&sending, message);
        let started_at_ms = clock::wall_ms();

        let reply = match checked {
            Ok(deadline_ms) => {
                let time_left = deadline_ms.map(|ms| time_between(started_at_ms, ms));
                self.request(&mut sending, message, time_left, claim_deadline)
            }
            Err(outcome) => Reply::without_answer(outcome),
        };

        let _ = kill::point("worker-after-request");
        log::debug!(
            "{} to {}: {} after {} ms{}",
            message.message_id,
            message.destination,
            describe(&reply),
            clock::wall_ms() - started_at_ms,
            message.traced()
        );

        sending.finish(Finished {
            started_at_ms,
            reply,
        });
    }

    /// Makes the request. It must start within the `time_left` that the sending rules allow, and
    /// before the claim's deadline, such as the end of a lease.
    fn request(
        &self,
        sending: &mut Sending,
        message: &Message,
        time_left: Option<Duration>,
        claim_deadline: Option<Instant>,
    ) -> Reply {
        let mut prepared = match self.vendor.prepare(message) {
            Ok(prepared) => prepared,
            Err(unfit) => {
                return Reply::without_answer(not_sent(NotSentKind::Refused, unfit.reason));
            }
        };

        let policy_deadline = time_left.map(|left| clock::mono() + left);
        prepared.begin_before = earliest(policy_deadline, claim_deadline);

        sending.deliver_before = policy_deadline;
        if policy_deadline.is_none() && message.expires_at_ms.is_some() {
            // The wall clock is not trusted, so only the claim knows the message's deadline.
            sending.deliver_before = claim_deadline;
        }

        sending.transcript = self.dispatcher.transcripts.slot(message);
        self.vendor.send(sending, message, &prepared)
    }

    /// Rechecks opt-outs and policy right before the request. Returns the deadline for starting it,
    /// in UTC milliseconds.
    fn final_check(&self, sending: &Sending, message: &Message) -> Result<Option<i64>, Outcome> {
        let has_new_refusals = self.dispatcher.refusal_changes() != sending.refusal_changes;
        let cleared_at = if has_new_refusals {
            None
        } else {
            sending.cleared_at
        };
        let opt_outs = match self.dispatcher.recheck_opt_outs(message, cleared_at) {
            Ok(opt_outs) => opt_outs,
            Err(error) => {
                let reason =
                    ReasonCode::OptOuts.with(format_args!("cannot read the opt-out list: {error}"));
                return Err(not_sent(NotSentKind::Postponed, reason));
            }
        };
        if let Some(reason) = consent::judge_at(self.policy.settings(), &opt_outs, message) {
            // The next claim decides whether a job's refusal is final.
            let kind = match consent::refusing_job(&reason) {
                Some(_) => NotSentKind::Postponed,
                None => NotSentKind::NotAllowed,
            };
            return Err(not_sent(kind, reason));
        }

        let now = clock::now();
        let age_from_ms = sending.age_from_ms.unwrap_or(message.meant_ms());
        match self
            .policy
            .judge_aged(message, age_from_ms, Stage::Request, now)
        {
            Verdict::Go(begin_before_ms) => Ok(begin_before_ms),
            // The claim's deadline applies instead.
            Verdict::Wait { .. } if sending.is_timed_by_arrival => Ok(None),
            Verdict::Wait { reason, .. } => Err(not_sent(NotSentKind::Postponed, reason)),
            Verdict::Skip(reason) => Err(not_sent(NotSentKind::NotAllowed, reason)),
            Verdict::Expire(reason) => Err(not_sent(NotSentKind::Expired, reason)),
        }
    }

    fn run_probe(&self) {
        let crashed = || Outcome::Unknown {
            code: None,
            reason: ReasonCode::Internal.with(CRASHED),
        };
        let outcome = self.guard(|| self.probe());

        let queries = self.reports.queries.as_ref();
        let token_life = queries.and_then(|queries| queries.token_login()?.tokens.time_left());

        self.dispatcher.send(Event::Probed {
            destination: self.destination,
            token_life,
            outcome: outcome.unwrap_or_else(|| Err(crashed())),
        });
    }

    fn probe(&self) -> Result<(), Outcome> {
        self.vendor.ready().map_err(|reply| reply.outcome)?;

        let Err(reason) = self.vendor.probe() else {
            return Ok(());
        };
        let kind = match Reason::parse(&reason).code {
            ReasonCode::AccessDenied => NotSentKind::Denied,
            _ => NotSentKind::Unreachable,
        };
        Err(not_sent(kind, reason))
    }

    fn run_fetch(&self) {
        let crashed = || NoReports {
            reason: ReasonCode::Internal.with(CRASHED),
            wait: None,
        };
        let outcome = self.guard(|| match self.reports.queries.as_deref() {
            Some(queries) => self.reports.fetch(queries, &self.dispatcher),
            None => Ok(false),
        });

        self.dispatcher.send(Event::Fetched {
            destination: self.destination,
            outcome: outcome.unwrap_or_else(|| Err(crashed())),
        });
    }

    fn run_lookup(&self, id: i64, message_id: MessageId) {
        let answer = self.guard(|| {
            let queries = self.reports.queries.as_deref()?;
            let inquiry = self.reports.inquire(queries, id, &self.dispatcher).ok()?;
            inquiry.verdict
        });

        self.dispatcher.send(Event::LookedUp {
            destination: self.destination,
            id,
            message_id,
            answer: answer.flatten(),
        });
    }

    /// Runs a job, and returns `None` after a panic: a bug in one job must not end the worker.
    fn guard<T>(&self, job: impl FnOnce() -> T) -> Option<T> {
        self.dispatcher.health.guard(Thread::Worker, job)
    }
}

/// An outcome for the log. It leaves out the reason, which can quote the vendor.
fn describe(reply: &Reply) -> String {
    let outcome = match reply.outcome {
        Outcome::Accepted { .. } => "accepted",
        Outcome::Rejected { .. } => "rejected",
        Outcome::NotSent { .. } => "not sent",
        Outcome::Unknown { .. } => "unknown",
    };

    match reply.http_status {
        Some(status) => format!("{outcome} (HTTP {status})"),
        None => outcome.to_owned(),
    }
}

/// Zero if `end_ms` has passed.
fn time_between(start_ms: i64, end_ms: i64) -> Duration {
    Duration::from_millis(u64::try_from(end_ms - start_ms).unwrap_or(0))
}

fn earliest(first: Option<Instant>, second: Option<Instant>) -> Option<Instant> {
    [first, second].into_iter().flatten().min()
}

/// The outcome of a message whose request has not begun.
fn not_sent(kind: NotSentKind, reason: String) -> Outcome {
    Outcome::NotSent {
        kind,
        code: None,
        reason,
        proof: NotSentProof::before_the_request(),
    }
}

#[cfg(test)]
mod tests;
