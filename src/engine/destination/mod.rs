//! What the dispatcher knows of a destination and decides by: free workers, the rate, and what keeps requests back. Plain
//! data: no lock, no thread, no clock of its own. A turn works on a copy, which counts only after the commit.

mod account;
mod breaker;
mod comparison;
mod polls;
mod unavailable;
mod unknown;

use std::sync::Arc;
use std::time::{Duration, Instant};

use self::account::Account;
use self::breaker::{BreakerState, CircuitBreaker, Pauses};
use self::polls::Polls;
pub(crate) use self::polls::UNNAMED;
use self::unknown::Kind;
use crate::base::clock;
use crate::config::{DestinationSettings, Rate};
use crate::model::message::{DestinationName, NotSentKind, Outcome};
use crate::policy::idempotency::Receiver;
use crate::store::inbox::AccountState;

/// Pauses while a destination cannot be reached. A link that is back is used within a minute.
const UNREACHABLE: Pauses = (Duration::from_secs(1), Duration::from_secs(60));
/// Pauses after a refused login: too many of them lock an account.
const DENIED: Pauses = (Duration::from_secs(60), Duration::from_secs(600));
/// Pause when a destination asks us to slow down and does not say for how long.
const SLOW_DOWN: Duration = Duration::from_secs(5);
/// The longest such pause that is believed.
const SLOW_DOWN_MAX: Duration = Duration::from_secs(3_600);
/// How far behind its rate a destination may catch up: timers are not exact.
const CATCH_UP: Duration = Duration::from_millis(20);

/// One destination.
#[derive(Clone, Debug)]
pub struct Destination {
    /// Its name.
    pub name: DestinationName,
    /// Workers without a job.
    pub free: usize,
    /// A person has paused it.
    pub paused: bool,
    /// A worker connects and logs in. Messages wait for it.
    probing: bool,
    /// So many agents share its rate.
    pub agents: u32,
    /// Between two requests, of all agents.
    gap: Duration,
    /// The next request may begin then.
    next_start: Instant,
    /// The longest time that a request takes.
    timeout: Duration,
    /// It has asked us to slow down: until when, and in which words.
    slow_until: Option<(Instant, String)>,
    /// Since when every response has been a refusal with status 503.
    unavailable_since: Option<Instant>,
    /// It cannot be reached, or refuses the login. Tried by connecting and logging in, so that no message is risked.
    link: CircuitBreaker,
    /// Too many unknown outcomes in a row. Tried with one message, each time of another kind.
    answers: CircuitBreaker,
    close_after_unknown: u32,
    unknown_in_a_row: u32,
    /// Kinds whose last outcome was unknown; the one that was tried last is the last. Nearly always empty.
    kinds: Vec<Kind>,
    polls: Polls,
    pub(crate) account: Account,
    pub(crate) settings: Arc<DestinationSettings>,
    pub(crate) receiver: Receiver,
}

/// What may begin now.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Permit {
    /// So many messages.
    Messages(usize),
    /// One message, of a kind that was not tried lately.
    OneOfAnotherKind,
    /// A try without a message: connect and log in.
    Probe,
    /// Nothing before then, or before something happens.
    Nothing(Option<Instant>),
}

/// How a destination is, for people.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum State<'a> {
    /// Messages flow.
    Open,
    /// It has asked us to slow down.
    Waiting(&'a str, Instant),
    /// Nothing is sent, for this reason; the next try is then, or under way.
    Closed(&'a str, Option<Instant>),
}

impl Destination {
    /// As it is at a start. If it was closed when the agent ended, one message goes alone first.
    pub fn new(settings: &DestinationSettings, was_closed: bool, now: Instant) -> Self {
        // A fiftieth slower, so that catching up never exceeds the rate in any second.
        let gap = settings.rate.map_or(Duration::ZERO, Rate::gap) * 51 / 50;
        let answers = match was_closed && settings.close_after_unknown > 0 {
            true => CircuitBreaker::closed("the circuit breaker had tripped when the agent stopped", now),
            false => CircuitBreaker::default(),
        };
        Self {
            name: DestinationName::new(&settings.name),
            free: settings.threads,
            paused: false,
            probing: false,
            agents: 1,
            gap,
            next_start: now + gap, // many restarts do not exceed the rate either
            timeout: settings.timeout,
            slow_until: None,
            unavailable_since: None,
            link: CircuitBreaker::default(),
            answers,
            close_after_unknown: settings.close_after_unknown,
            unknown_in_a_row: 0,
            kinds: Vec::new(),
            account: Account::new(settings.capabilities().probe_logs_in),
            settings: Arc::new(settings.clone()),
            polls: Polls::new(settings, now),
            receiver: Receiver::new(settings, clock::boot_id()),
        }
    }

    /// What may begin now.
    pub fn permit(&self, now: Instant) -> Permit {
        if self.paused || self.probing || self.free == 0 {
            return Permit::Nothing(None);
        }
        if let Some((until, _)) = &self.slow_until
            && now < *until
        {
            return Permit::Nothing(Some(*until));
        }
        match self.link.state(now) {
            BreakerState::Open => {}
            BreakerState::Try => return Permit::Probe,
            BreakerState::Closed(next_try) => return Permit::Nothing(next_try),
        }
        let earliest = self.earliest(now);
        if earliest > now {
            return Permit::Nothing(Some(earliest));
        }
        let account = self.account.breaker.state(now);
        if let BreakerState::Closed(next_try) = account {
            return Permit::Nothing(next_try);
        }
        match self.answers.state(now) {
            BreakerState::Open if account == BreakerState::Try => Permit::Messages(1),
            BreakerState::Open if self.gap.is_zero() => Permit::Messages(self.free),
            BreakerState::Open => {
                let ready = 1 + (now - earliest).as_nanos() / (self.gap * self.agents).as_nanos();
                Permit::Messages(self.free.min(usize::try_from(ready).unwrap_or(usize::MAX)))
            }
            BreakerState::Try => Permit::OneOfAnotherKind,
            BreakerState::Closed(next_try) => Permit::Nothing(next_try),
        }
    }

    /// When the rate allows the next request.
    fn earliest(&self, now: Instant) -> Instant {
        self.next_start.max(now.checked_sub(CATCH_UP).unwrap_or(now))
    }

    /// Takes a worker, and a turn of the rate.
    fn take_worker(&mut self, now: Instant) {
        self.free -= 1;
        self.next_start = self.earliest(now) + self.gap * self.agents;
    }

    /// A worker sends a message of this kind.
    pub fn start_message(&mut self, kind: &str, now: Instant) {
        self.take_worker(now);
        self.polls.started_message();
        self.account.breaker.start_try();
        self.answers.start_try();
        if let Some(kind) = self.kind(kind) {
            kind.breaker.start_try();
        }
    }

    /// A worker connects and logs in.
    pub fn start_probe(&mut self, now: Instant) {
        self.take_worker(now);
        self.probing = true;
    }

    /// A worker is back with the outcome of a message whose request began then.
    pub fn finish_message(
        &mut self,
        kind: &str,
        began: Instant,
        outcome: &Outcome,
        slow_down: Option<Duration>,
        now: Instant,
    ) {
        self.free += 1;
        self.account.finish(began, outcome, now);
        let mut pause = slow_down;
        match outcome {
            Outcome::Accepted { .. } => {
                self.polls.count_accepted();
                self.succeeded(kind, now);
            }
            Outcome::Rejected { .. } => self.succeeded(kind, now),
            Outcome::Unknown { reason, .. } => self.learn_unknown(kind, began, reason, now),
            Outcome::NotSent { kind: why, reason, .. } => {
                self.answers.learn_nothing(began, now);
                if let Some(kind) = self.kind(kind) {
                    kind.breaker.learn_nothing(began, now);
                }
                match why {
                    NotSentKind::Unreachable => self.link.fail(began, UNREACHABLE, reason, now),
                    NotSentKind::Throttled(asked) => pause = asked.or(pause).or(Some(SLOW_DOWN)),
                    // About the account, or the message alone.
                    NotSentKind::Denied
                    | NotSentKind::Postponed
                    | NotSentKind::NotAllowed
                    | NotSentKind::Expired
                    | NotSentKind::Refused => {}
                }
            }
        }
        if let Some(pause) = pause {
            self.slow_down(pause, "the vendor is rate limiting or overloaded", now);
        }
    }

    /// A worker is back from connecting and logging in.
    pub fn finish_probe(&mut self, outcome: Result<(), &Outcome>, now: Instant) {
        self.free += 1;
        self.probing = false;
        match outcome {
            Ok(()) | Err(Outcome::Accepted { .. }) => self.link.open(),
            Err(Outcome::NotSent { kind: NotSentKind::Throttled(pause), reason, .. }) => {
                self.slow_down(pause.unwrap_or(SLOW_DOWN), reason, now);
            }
            Err(Outcome::NotSent { kind: NotSentKind::Denied, reason, .. }) => {
                self.link.fail(now, DENIED, reason, now);
            }
            Err(
                Outcome::NotSent { reason, .. }
                | Outcome::Unknown { reason, .. }
                | Outcome::Rejected { reason, .. },
            ) => {
                self.link.fail(now, UNREACHABLE, reason, now);
            }
        }
    }

    /// A person wants it tried now.
    pub fn try_now(&mut self, now: Instant) {
        self.slow_until = None;
        *self.comparison() = Default::default();
        let kinds = self.kinds.iter_mut().map(|kind| &mut kind.breaker);
        kinds
            .chain([&mut self.link, &mut self.account.breaker, &mut self.answers])
            .for_each(|breaker| breaker.try_now(now));
    }

    /// In the first turn: continues with the stored state of the account.
    pub(crate) fn restore_account(&mut self, state: AccountState, has_reports: bool, now: Instant) {
        if state.trouble.is_some() {
            self.answers.succeed(); // unknown outcomes were not what closed it
        }
        self.account.restore(state, has_reports, now);
    }

    /// Since when it has been unreachable, unavailable, in account trouble, or returning only unknown outcomes.
    pub(crate) fn down_since(&self) -> Option<Instant> {
        [&self.link, &self.account.breaker, &self.answers]
            .into_iter()
            .filter_map(CircuitBreaker::closed_since)
            .chain(self.unavailable_since)
            .min()
    }

    /// How it is.
    pub fn state(&self, now: Instant) -> State<'_> {
        let breakers = [&self.link, &self.account.breaker, &self.answers];
        match (breakers.into_iter().find_map(CircuitBreaker::why_closed), &self.slow_until) {
            (Some((reason, next_try)), _) => State::Closed(reason, next_try),
            (None, Some((until, reason))) if now < *until => State::Waiting(reason, *until),
            _ => State::Open,
        }
    }

    fn slow_down(&mut self, pause: Duration, reason: &str, now: Instant) {
        let until = now + pause.min(SLOW_DOWN_MAX);
        if self.slow_until.as_ref().is_none_or(|(known, _)| *known < until) {
            self.slow_until = Some((until, reason.to_owned()));
        }
    }
}

#[cfg(test)]
mod tests;
