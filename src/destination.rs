//! What the dispatcher knows of a destination and decides by: free workers, the rate, and what keeps requests back. Plain
//! data: no lock, no thread, no clock of its own. A turn works on a copy, which counts only after the commit.

mod breaker;
mod polls;

use std::time::{Duration, Instant};

use self::breaker::{BreakerState, CircuitBreaker, Pauses};
use self::polls::Polls;
use crate::clock;
use crate::config::{DestinationSettings, Rate};
use crate::message::{DestinationName, NotSentKind, Outcome};
use crate::policy::idempotency::Receiver;

/// Pauses while a destination cannot be reached. A link that is back is used within a minute.
const UNREACHABLE: Pauses = (Duration::from_secs(1), Duration::from_secs(60));
/// Pauses after a refused login: too many of them lock an account.
const DENIED: Pauses = (Duration::from_secs(60), Duration::from_secs(600));
/// Pauses after too many unknown outcomes: each try may cost a message.
const UNKNOWN: Pauses = (Duration::from_secs(60), Duration::from_secs(3_600));
/// So many unknown outcomes of one kind in a row, while others succeed, and the kind waits alone.
const KIND_UNKNOWN_MAX: u32 = 3;
/// Kinds that are remembered. Nobody has so many, unless kinds have numbers in them.
const KINDS_MAX: usize = 100;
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
    /// It cannot be reached, or refuses the account. Tried by connecting and logging in, so that no message is risked.
    link: CircuitBreaker,
    /// Too many unknown outcomes in a row. Tried with one message, each time of another kind.
    answers: CircuitBreaker,
    close_after_unknown: u32,
    unknown_in_a_row: u32,
    /// Kinds whose last outcome was unknown; the one that was tried last is the last. Nearly always empty.
    kinds: Vec<Kind>,
    polls: Polls,
    pub(crate) receiver: Receiver,
}

/// A kind of message whose last outcome was unknown.
#[derive(Clone, Debug)]
struct Kind {
    name: String,
    unknown_in_a_row: u32,
    /// Another kind has succeeded since: so the kind is the trouble, not the destination.
    others_succeed: bool,
    /// Closed while it waits alone.
    breaker: CircuitBreaker,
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
            link: CircuitBreaker::default(),
            answers,
            close_after_unknown: settings.close_after_unknown,
            unknown_in_a_row: 0,
            kinds: Vec::new(),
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
        match self.answers.state(now) {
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
        let mut pause = slow_down;
        match outcome {
            Outcome::Accepted { .. } | Outcome::Rejected { .. } => self.succeeded(kind, now),
            Outcome::Unknown { reason, .. } => self.learn_unknown(kind, began, reason, now),
            Outcome::NotSent { kind: why, reason, .. } => {
                self.answers.learn_nothing(began, now);
                if let Some(kind) = self.kind(kind) {
                    kind.breaker.learn_nothing(began, now);
                }
                match why {
                    NotSentKind::Unreachable => self.link.fail(began, UNREACHABLE, reason, now),
                    NotSentKind::Denied => self.link.fail(began, DENIED, reason, now),
                    NotSentKind::Throttled(asked) => pause = asked.or(pause).or(Some(SLOW_DOWN)),
                    // About the message alone.
                    NotSentKind::Postponed
                    | NotSentKind::NotAllowed
                    | NotSentKind::Expired
                    | NotSentKind::Refused => {}
                }
            }
        }
        if let Some(pause) = pause {
            self.slow_down(pause, "the vendor is rate limiting requests", now);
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
        let kinds = self.kinds.iter_mut().map(|kind| &mut kind.breaker);
        kinds.chain([&mut self.link, &mut self.answers]).for_each(|breaker| breaker.try_now(now));
    }

    /// Whether messages are kept back because of unknown outcomes.
    pub fn is_unclear(&self) -> bool {
        self.answers.why_closed().is_some()
    }

    /// How long a message of this kind has to wait because its kind waits alone.
    pub fn kind_waits(&self, kind: &str, now: Instant) -> Option<Duration> {
        match self.kinds.iter().find(|known| known.name == kind)?.breaker.state(now) {
            BreakerState::Open | BreakerState::Try => None,
            BreakerState::Closed(Some(next_try)) => Some(next_try - now),
            // If the try goes well, the others can follow at once.
            BreakerState::Closed(None) => Some(self.timeout),
        }
    }

    /// Kinds without a clear answer. The one that was tried last is the last.
    pub fn unclear_kinds(&self) -> Vec<String> {
        self.kinds.iter().map(|kind| kind.name.clone()).collect()
    }

    /// Kinds that wait alone.
    pub fn closed_kinds(&self) -> impl Iterator<Item = &str> {
        self.kinds.iter().filter(|kind| kind.breaker.why_closed().is_some()).map(|kind| kind.name.as_str())
    }

    /// How it is.
    pub fn state(&self, now: Instant) -> State<'_> {
        match (self.link.why_closed().or(self.answers.why_closed()), &self.slow_until) {
            (Some((reason, next_try)), _) => State::Closed(reason, next_try),
            (None, Some((until, reason))) if now < *until => State::Waiting(reason, *until),
            _ => State::Open,
        }
    }

    fn kind(&mut self, name: &str) -> Option<&mut Kind> {
        self.kinds.iter_mut().find(|known| known.name == name)
    }

    fn succeeded(&mut self, kind: &str, now: Instant) {
        self.unknown_in_a_row = 0;
        self.link.succeed();
        self.answers.succeed();
        self.kinds.retain(|known| known.name != kind);
        for other in &mut self.kinds {
            other.others_succeed = true;
            other.close_if_alone("others succeed", now, now);
        }
    }

    fn learn_unknown(&mut self, kind: &str, began: Instant, reason: &str, now: Instant) {
        if self.close_after_unknown == 0 {
            return;
        }
        let mut known = match self.kinds.iter().position(|known| known.name == kind) {
            Some(at) => self.kinds.remove(at),
            None => Kind::new(kind),
        };
        known.unknown_in_a_row += 1;
        // What a kind does that waits alone says nothing of the others.
        if known.breaker.why_closed().is_some() {
            known.breaker.fail(began, UNKNOWN, reason, now);
        } else {
            known.close_if_alone(reason, began, now);
            self.unknown_in_a_row += 1;
        }
        if self.kinds.len() == KINDS_MAX {
            self.kinds.remove(0);
        }
        self.kinds.push(known);
        if self.is_unclear() || self.unknown_in_a_row >= self.close_after_unknown {
            self.answers.fail(began, UNKNOWN, reason, now);
        }
    }

    fn slow_down(&mut self, pause: Duration, reason: &str, now: Instant) {
        let until = now + pause.min(SLOW_DOWN_MAX);
        if self.slow_until.as_ref().is_none_or(|(known, _)| *known < until) {
            self.slow_until = Some((until, reason.to_owned()));
        }
    }
}

impl Kind {
    fn new(name: &str) -> Self {
        let breaker = CircuitBreaker::default();
        Self { name: name.to_owned(), unknown_in_a_row: 0, others_succeed: false, breaker }
    }

    fn close_if_alone(&mut self, reason: &str, began: Instant, now: Instant) {
        if self.others_succeed
            && self.unknown_in_a_row >= KIND_UNKNOWN_MAX
            && self.breaker.why_closed().is_none()
        {
            self.breaker.fail(began, UNKNOWN, reason, now);
        }
    }
}

#[cfg(test)]
mod tests;
