//! What one turn writes and decides. Everything here counts only after the commit.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::{Event, FinishedRequest, Job, Rules, SourcePermission, Workers};
use crate::clock::{self, Now};
use crate::config::RetrySettings;
use crate::db;
use crate::destination::{Destination, Permit, State};
use crate::health::{Health, Thread};
use crate::inbox::{DestinationState, NextStatus, Turn, Waiting};
use crate::lifecycle::Status;
use crate::message::{Message, MessageId, NotSentKind, Outcome};
use crate::policy::consent::OptOuts;
use crate::policy::idempotency::{Moment, NoRetry};
use crate::policy::retry;
use crate::policy::{Stage, Verdict};
use crate::reports::LookedUp;

/// Messages that one turn checks for one destination: those that have to wait take time, too.
const CHECKED_MAX: usize = 256;
/// A message from a shared outbox that does not answer is tried again after this, or once the outbox answers.
const NOT_OURS_MS: i64 = 5_000;
/// A message whose request began too late, or whose rules could not be read, is tried again after this.
const POSTPONED_MS: i64 = 1_000;

/// The memory as it will be after the commit, and the jobs to hand out then.
pub(super) struct Plan {
    pub(super) destinations: Vec<Destination>,
    pub(super) shown: Vec<DestinationState>,
    pub(super) shared: Vec<SourcePermission>,
    pub(super) claims: Vec<Claim>,
    /// What else workers should do, by destination.
    pub(super) jobs: Vec<(usize, Job)>,
    /// There is more to do: the next turn follows at once.
    pub(super) more: bool,
    /// A status has changed that an outbox should know.
    pub(super) status_changed: bool,
    /// Nothing keeps the agent as a whole from sending.
    pub(super) may_send: bool,
}

/// A message that will be sent after the commit.
pub(super) struct Claim {
    pub(super) destination: usize,
    pub(super) waiting: Waiting,
    /// The end of the lease from its shared outbox, or of its idempotency window.
    pub(super) begin_before: Option<Instant>,
}

/// What a turn decides by.
pub(super) struct Planner<'a> {
    pub(super) turn: &'a Turn<'a>,
    pub(super) rules: &'a Rules,
    pub(super) workers: &'a [Workers],
    pub(super) health: &'a Health,
    pub(super) opt_outs: Arc<OptOuts>,
    pub(super) now: Now,
    pub(super) mono: Instant,
}

impl Planner<'_> {
    /// Writes what has arrived. An error means that the whole turn has failed.
    pub(super) fn apply(&self, event: &mut Event, plan: &mut Plan) -> rusqlite::Result<()> {
        match event {
            Event::Finished(done) => self.finish(done, plan),
            Event::Probed { destination, outcome } => {
                plan.destinations[*destination].finish_probe(outcome.as_ref().copied(), self.mono);
                Ok(())
            }
            Event::Fetched { destination, outcome } => {
                plan.destinations[*destination].finish_fetch(outcome.as_ref().copied(), self.mono);
                Ok(())
            }
            Event::LookedUp { destination, id, message_id, answer } => {
                self.looked_up(&mut plan.destinations[*destination], *id, message_id, answer.as_ref())
            }
            Event::Write(work) => work.apply(self.turn),
            Event::Permission(shared) => {
                plan.shared.retain(|known| known.source != shared.source);
                plan.shared.push(shared.clone());
                let agents = plan.shared.iter().map(|shared| shared.agents).max().unwrap_or(1);
                plan.destinations.iter_mut().for_each(|one| one.agents = agents);
                Ok(())
            }
            Event::TryNow(name) => {
                let wanted =
                    |one: &&mut Destination| name.as_ref().is_none_or(|name| one.name.as_str() == name);
                plan.destinations.iter_mut().filter(wanted).for_each(|one| one.try_now(self.mono));
                Ok(())
            }
            Event::Stop | Event::End => Ok(()),
        }
    }

    fn finish(&self, done: &FinishedRequest, plan: &mut Plan) -> rusqlite::Result<()> {
        let destination = &mut plan.destinations[done.destination];
        let reply = &done.finished.reply;
        destination.finish_message(&done.kind, done.began, &reply.outcome, reply.pause, self.mono);
        destination.forget_look_ups(done.id);
        let unknown = match self.workers[done.destination].vendor.deduplicates() {
            false => Unknown::Error,
            true if destination.is_unclear() => Unknown::AgainForFree,
            true => Unknown::Again,
        };
        if unknown != Unknown::Error && matches!(reply.outcome, Outcome::Unknown { .. }) {
            let elapsed = self.mono.saturating_duration_since(done.began);
            self.turn.add_doubt(done.id, destination.receiver.doubt(elapsed, self.moment()))?;
        }
        let mut next = next_status(&reply.outcome, unknown, done.attempt, &self.rules.retry, self.now.ms);
        if next.status == Status::Pending
            && let Some(window) = self.retry_window(done.id, destination)?
        {
            next = within_window(next, &reply.outcome, window, self.now.ms);
        }
        // An error fails the whole turn: the outcome is kept, and nothing is claimed until it is recorded.
        self.turn.finish(&destination.name, done.id, &done.finished, &next).map(drop)
    }

    /// For a message in doubt: the time left to retry it at this destination.
    fn retry_window(
        &self,
        id: i64,
        destination: &Destination,
    ) -> rusqlite::Result<Option<Result<Duration, NoRetry>>> {
        Ok(self.turn.doubt(id)?.map(|doubt| destination.receiver.time_left(doubt, self.moment())))
    }

    fn moment(&self) -> Moment {
        Moment { uptime_ms: clock::uptime_ms(self.mono), wall_ms: self.now.ms }
    }

    /// Claims the next messages of a destination for its free workers.
    pub(super) fn claim(&self, at: usize, plan: &mut Plan) -> rusqlite::Result<()> {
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
                Permit::Messages(most) => self.turn.due(&destination.name, most.min(CHECKED_MAX) as u32)?,
                Permit::OneOfAnotherKind => {
                    self.turn.due_of_another_kind(&destination.name, &destination.unclear_kinds())?
                }
            };
            if candidates.is_empty() {
                return Ok(());
            }
            if !self.workers[at].vendor.is_ready() {
                // It has to log in first. The messages wait unclaimed.
                destination.start_probe(self.mono);
                plan.jobs.push((at, Job::Probe));
                return Ok(());
            }
            for waiting in candidates {
                checked += 1;
                let shared = plan.shared.iter().find(|shared| shared.source == waiting.source);
                let begin_before = shared.map(|shared| shared.until);
                if begin_before.is_some_and(|until| until <= self.mono) {
                    let reason = format!("OUTBOX: the outbox of {} does not answer", waiting.source);
                    self.turn.postpone(waiting.id, self.now.ms + NOT_OURS_MS, &reason)?;
                    continue;
                }
                let window_end = match self.retry_window(waiting.id, destination)?.transpose() {
                    Ok(left) => left.map(|left| self.mono + left),
                    Err(cause) => {
                        self.turn.stop_retries(waiting.id, Status::Pending, Some(&cause.to_string()))?;
                        continue;
                    }
                };
                let begin_before = begin_before.into_iter().chain(window_end).min();
                match self.judge(&waiting.message, destination) {
                    Verdict::Go(_) => {
                        if self.turn.claim(waiting.id)? {
                            destination.start_message(&waiting.message.kind, self.mono);
                            plan.claims.push(Claim { destination: at, waiting, begin_before });
                        }
                    }
                    Verdict::Wait { until_ms, reason } => {
                        self.turn.postpone(waiting.id, until_ms, &reason)?;
                    }
                    Verdict::Skip(reason) => self.end(waiting.id, Status::Skipped, &reason)?,
                    Verdict::Expire(reason) => self.end(waiting.id, Status::Expired, &reason)?,
                }
            }
        }
        plan.more = true;
        Ok(())
    }

    /// Writes something that is repeated later anyway. If the database refuses just that, the failure is reported and the turn goes on.
    pub(super) fn attempt<T>(
        &self,
        what: &str,
        work: impl FnOnce(&Turn<'_>) -> rusqlite::Result<T>,
    ) -> rusqlite::Result<()> {
        match self.turn.alone(work) {
            Err(error) if db::is_about_the_file(&error) => return Err(error),
            Err(error) => self.health.report(Thread::Dispatcher, format!("cannot {what}: {error}")),
            Ok(_) => {}
        }
        Ok(())
    }

    /// Lets a free worker fetch reports, or ask what became of an ERROR.
    pub(super) fn poll(&self, at: usize, plan: &mut Plan) -> rusqlite::Result<()> {
        let destination = &mut plan.destinations[at];
        if !destination.may_poll(self.mono) {
            return Ok(());
        }
        if destination.start_fetch(self.mono) {
            plan.jobs.push((at, Job::FetchReports));
        } else if destination.may_look_up()
            && let Some((id, message_id)) = self.turn.next_lookup(&destination.name)?
        {
            destination.start_look_up(self.mono);
            plan.jobs.push((at, Job::LookUp(id, message_id)));
        }
        Ok(())
    }

    /// Settles an ERROR as the vendor says, if it knows.
    fn looked_up(
        &self,
        destination: &mut Destination,
        id: i64,
        message_id: &MessageId,
        answer: Option<&LookedUp>,
    ) -> rusqlite::Result<()> {
        let never_received = answer.is_some_and(|found| found.status == Status::Pending);
        let is_believed = destination.finish_look_up(id, never_received, self.mono);
        self.attempt("record a lookup", |turn| match answer {
            Some(found) if is_believed || !never_received => turn.settle_by_lookup(id, message_id, found),
            _ => turn.look_up_later(id),
        })
    }

    fn end(&self, id: i64, status: Status, reason: &str) -> rusqlite::Result<()> {
        self.turn.move_on(id, Status::Pending, status, Some(reason)).map(drop)
    }

    fn judge(&self, message: &Message, destination: &Destination) -> Verdict {
        if let Some(wait) = destination.kind_waits(&message.kind, self.mono) {
            let reason =
                format!("KIND_WAITS: the last messages of kind {} had no clear outcome", message.kind);
            return Verdict::Wait { until_ms: self.now.ms + clock::ms(wait), reason };
        }
        match self.opt_outs.judge(message) {
            Some(reason) => Verdict::Skip(reason),
            None => self.rules.policy.judge(message, Stage::Claim, self.now),
        }
    }

    /// Writes down how a destination is, if that has changed.
    pub(super) fn show(&self, at: usize, plan: &mut Plan) -> rusqlite::Result<()> {
        let shown = shown(&plan.destinations[at], self.mono, self.now.ms);
        // The time of the next try moves a little with each look.
        let known = &plan.shown[at];
        if (shown.state, &shown.reason, &shown.reports, shown.until_ms.map(|ms| ms / 1_000))
            != (known.state, &known.reason, &known.reports, known.until_ms.map(|ms| ms / 1_000))
        {
            self.turn.show_destination(plan.destinations[at].name.as_str(), &shown)?;
            plan.shown[at] = shown;
        }
        Ok(())
    }
}

/// What an unknown outcome means at a destination.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Unknown {
    /// Never sent again by itself.
    Error,
    /// The receiver really deduplicates.
    Again,
    /// The same, and no message gets a clear answer: then the message loses no attempt.
    AgainForFree,
}

/// What an outcome means for the message.
fn next_status(
    outcome: &Outcome,
    unknown: Unknown,
    attempt: u32,
    retry: &RetrySettings,
    now_ms: i64,
) -> NextStatus {
    let next = |status, due_ms, counts| NextStatus { status, due_ms: Some(due_ms), counts };
    let keeps_its_place = NextStatus { status: Status::Pending, due_ms: None, counts: false };
    match outcome {
        Outcome::Accepted { .. } => next(Status::Sent, now_ms, true),
        Outcome::Rejected { .. } => next(Status::Failed, now_ms, true),
        Outcome::Unknown { .. } if unknown == Unknown::Error => next(Status::Error, now_ms, true),
        Outcome::Unknown { .. } if unknown == Unknown::AgainForFree => keeps_its_place,
        Outcome::Unknown { .. } | Outcome::NotSent { kind: NotSentKind::Refused, .. } => {
            match retry::pause(retry, attempt) {
                Some(pause) => next(Status::Pending, now_ms + clock::ms(pause), true),
                None => next(Status::Parked, now_ms, true),
            }
        }
        Outcome::NotSent { kind, .. } => match kind {
            NotSentKind::NotAllowed => next(Status::Skipped, now_ms, false),
            NotSentKind::Expired => next(Status::Expired, now_ms, false),
            NotSentKind::Postponed => next(Status::Pending, now_ms + POSTPONED_MS, false),
            // The destination's trouble, not the message's.
            NotSentKind::Unreachable
            | NotSentKind::Throttled(_)
            | NotSentKind::Denied
            | NotSentKind::Refused => keeps_its_place,
        },
    }
}

/// Fits the retry of a message in doubt into its idempotency window, or gives up.
fn within_window(
    retry: NextStatus,
    outcome: &Outcome,
    window: Result<Duration, NoRetry>,
    now_ms: i64,
) -> NextStatus {
    let is_refusal =
        matches!(outcome, Outcome::NotSent { kind: NotSentKind::Refused | NotSentKind::Denied, .. });
    match window {
        Ok(left) if !is_refusal => {
            let latest_ms = now_ms + clock::ms(left / 2);
            NextStatus { due_ms: retry.due_ms.map(|due_ms| due_ms.min(latest_ms)), ..retry }
        }
        _ => NextStatus { status: Status::Error, due_ms: Some(now_ms), counts: true },
    }
}

/// How a destination is, for people.
fn shown(destination: &Destination, mono: Instant, now_ms: i64) -> DestinationState {
    let at_ms = |moment: Instant| Some(now_ms + clock::ms(moment.saturating_duration_since(mono)));
    let (state, reason, until_ms) = match destination.state(mono) {
        State::Open => {
            let kinds: Vec<&str> = destination.closed_kinds().collect();
            let reason = format!("KIND_WAITS: no clear outcome for messages of kind {}", kinds.join(", "));
            ("OPEN", (!kinds.is_empty()).then_some(reason), None)
        }
        State::Waiting(reason, until) => ("WAITING", Some(reason.to_owned()), at_ms(until)),
        State::Closed(reason, next_try) => ("CLOSED", Some(reason.to_owned()), next_try.and_then(at_ms)),
    };
    DestinationState { state, reason, until_ms, reports: destination.reports_trouble().map(str::to_owned) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Settings;
    use crate::message::NotSentProof;

    #[test]
    fn what_an_outcome_means_for_the_message() {
        let settings: Settings = "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'https://d.example'"
            .parse()
            .expect("settings");
        let not_sent = |kind| Outcome::NotSent {
            kind,
            code: None,
            reason: String::new(),
            proof: NotSentProof::before_the_request(),
        };
        let unknown = Outcome::Unknown { code: None, reason: String::new() };
        for (outcome, told, attempt, status, wait_s, counts) in [
            (&unknown, Unknown::Error, 1, Status::Error, 0, true),
            (&unknown, Unknown::Again, 1, Status::Pending, 1, true),
            (&unknown, Unknown::Again, 6, Status::Parked, 0, true),
            // While nobody gets an answer, nothing is parked, however long it takes.
            (&unknown, Unknown::AgainForFree, 100, Status::Pending, 0, false),
            (&not_sent(NotSentKind::Unreachable), Unknown::Error, 100, Status::Pending, 0, false),
            (&not_sent(NotSentKind::Throttled(None)), Unknown::Error, 100, Status::Pending, 0, false),
            (&not_sent(NotSentKind::Denied), Unknown::Error, 100, Status::Pending, 0, false),
            (&not_sent(NotSentKind::Refused), Unknown::Error, 3, Status::Pending, 600, true),
            (&not_sent(NotSentKind::Refused), Unknown::Error, 6, Status::Parked, 0, true),
            (&not_sent(NotSentKind::Postponed), Unknown::Error, 100, Status::Pending, 1, false),
            (&not_sent(NotSentKind::NotAllowed), Unknown::Error, 1, Status::Skipped, 0, false),
            (&not_sent(NotSentKind::Expired), Unknown::Error, 1, Status::Expired, 0, false),
        ] {
            // Without a wait it keeps its place.
            let due_ms = (status != Status::Pending || wait_s > 0).then_some(1_000 * wait_s);
            let expected = NextStatus { status, due_ms, counts };
            assert_eq!(
                next_status(outcome, told, attempt, &settings.retry, 0),
                expected,
                "{outcome:?} {attempt}"
            );
        }
    }
}
