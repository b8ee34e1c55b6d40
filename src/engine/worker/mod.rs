//! Runs one job at a time: a message (final check, one request, one outcome), a probe, a report
//! fetch or a lookup.

mod lookup;
mod own_vendor;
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
    Finished, Message, NotSentKind, NotSentProof, Outcome, Reply, Sending,
};
use crate::model::reason::{Reason, ReasonCode};
use crate::policy::{Policy, Stage, Verdict, consent};
use crate::store::outbox::opt_outs::OptOutList;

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
    /// Never read by the engine. Kept for code that was written against earlier releases.
    pub opt_outs: Arc<OptOutList>,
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
        let destination = self.destination;
        let queries = self.reports.queries.as_deref();
        match job {
            // After a panic, dropping `sending` reports an unknown outcome.
            Job::Send(sending, message, begin_before) => {
                self.guard(|| self.send(sending, &message, begin_before));
            }
            Job::Probe => {
                let crashed = || Outcome::Unknown {
                    code: None,
                    reason: ReasonCode::Internal.with(CRASHED),
                };
                let outcome = self
                    .guard(|| self.probe())
                    .unwrap_or_else(|| Err(crashed()));
                self.dispatcher.send(Event::Probed {
                    destination,
                    outcome,
                });
            }
            Job::FetchReports => {
                let fetch = || match queries {
                    Some(queries) => self.reports.fetch(queries, &self.dispatcher),
                    None => own_vendor::fetch(&*self.vendor, &self.reports, &self.dispatcher),
                };
                let outcome = self.guard(fetch).unwrap_or_else(|| {
                    Err(NoReports {
                        reason: ReasonCode::Internal.with(CRASHED),
                        wait: None,
                    })
                });
                self.dispatcher.send(Event::Fetched {
                    destination,
                    outcome,
                });
            }
            Job::LookUp(id, message_id) => {
                let look_up = || match queries {
                    Some(queries) => self.reports.look_up(queries, id, &self.dispatcher).ok()?,
                    None => own_vendor::look_up(&*self.vendor, id, &message_id, &self.dispatcher)
                        .ok()?,
                };
                let answer = self.guard(look_up).flatten();
                self.dispatcher.send(Event::LookedUp {
                    destination,
                    id,
                    message_id,
                    answer,
                });
            }
        }
    }

    fn send(&self, mut sending: Sending, message: &Message, begin_before: Option<Instant>) {
        let _ = kill::point("worker-before-request");
        // The check may wait for the opt-out index, so the clock is read after it.
        let checked = self.final_check(&sending, message);
        let started_at_ms = clock::wall_ms();
        let reply = match checked {
            Err(outcome) => Reply::without_answer(outcome),
            Ok(begin_before_ms) => match self.vendor.prepare(message) {
                Err(unfit) => Reply::without_answer(not_sent(NotSentKind::Refused, unfit.reason)),
                Ok(mut prepared) => {
                    let left = |ms: i64| {
                        Duration::from_millis(u64::try_from(ms - started_at_ms).unwrap_or(0))
                    };
                    let by_rules = begin_before_ms.map(|ms| clock::mono() + left(ms));
                    prepared.begin_before = by_rules.into_iter().chain(begin_before).min();
                    let by_arrival = begin_before.filter(|_| message.expires_at_ms.is_some());
                    sending.deliver_before = by_rules.or(by_arrival);
                    self.vendor.send(&sending, message, &prepared)
                }
            },
        };
        let _ = kill::point("worker-after-request");
        log::debug!(
            "{} {:?}{}",
            message.message_id,
            reply.http_status,
            message.traced()
        );
        sending.finish(Finished {
            started_at_ms,
            reply,
        });
    }

    /// Rechecks opt-outs and policy right before the request. Returns the deadline for starting it,
    /// in UTC milliseconds.
    fn final_check(&self, sending: &Sending, message: &Message) -> Result<Option<i64>, Outcome> {
        let opt_outs = self
            .dispatcher
            .recheck_opt_outs(message, sending.cleared_at)
            .map_err(|error| {
                not_sent(
                    NotSentKind::Postponed,
                    ReasonCode::OptOuts.with(format_args!("cannot read the opt-out list: {error}")),
                )
            })?;
        if let Some(reason) = consent::judge_at(self.policy.settings(), &opt_outs, message) {
            return Err(not_sent(NotSentKind::NotAllowed, reason));
        }
        let now = clock::now();
        match self.policy.judge(message, Stage::Request, now) {
            Verdict::Go(begin_before_ms) => Ok(begin_before_ms),
            // the job's `begin_before` enforces the deadline
            Verdict::Wait { .. } if sending.is_timed_by_arrival => Ok(None),
            Verdict::Wait { reason, .. } => Err(not_sent(NotSentKind::Postponed, reason)),
            Verdict::Skip(reason) => Err(not_sent(NotSentKind::NotAllowed, reason)),
            Verdict::Expire(reason) => Err(not_sent(NotSentKind::Expired, reason)),
        }
    }

    fn probe(&self) -> Result<(), Outcome> {
        self.vendor.ready().map_err(|reply| reply.outcome)?;
        self.vendor
            .probe()
            .map(drop)
            .map_err(|reason| match Reason::parse(&reason).code {
                ReasonCode::AccessDenied => not_sent(NotSentKind::Denied, reason),
                _ => not_sent(NotSentKind::Unreachable, reason),
            })
    }

    /// Returns `None` after a panic: a bug in one job must not end the worker.
    fn guard<T>(&self, job: impl FnOnce() -> T) -> Option<T> {
        self.dispatcher.health.guard(Thread::Worker, job)
    }
}

fn not_sent(kind: NotSentKind, reason: String) -> Outcome {
    Outcome::NotSent {
        kind,
        code: None,
        reason,
        proof: NotSentProof::before_the_request(),
    }
}
