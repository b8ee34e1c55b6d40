//! The dispatcher's view of a destination: free workers, rate limit and circuit breakers.
//!
//! Before it claims messages, the dispatcher asks [`Destination::permit`] which requests may start.
//! It then records each start, and later each outcome. A request needs a free worker, room under
//! the rate limit (`rate.rs`), and the consent of these circuit breakers (`breaker.rs`):
//!
//! | Breaker | Trips when | Its trial |
//! |---|---|---|
//! | link | connecting or logging in fails | a *probe*, a login or a harmless request without a message |
//! | account (`account.rs`) | the vendor denies the account | one message |
//! | outcomes (`unknown.rs`) | consecutive outcomes are unknown, or a proxy's rejections | one message, of another kind if possible |
//! | one per kind (`unknown.rs`) | only that kind has unknown outcomes | one message of that kind |
//!
//! Operators see the destination as CLOSED while one of the first three has tripped. Polls share the
//! workers and the rate limit with messages (`polls.rs`). Probes share only the workers.
//!
//! # Invariants
//!
//! - **A destination is plain data.** It uses no locks or threads, and callers pass in the time. A
//!   turn changes a copy, which takes effect after the commit.
//! - **Every start takes one worker, and its finish frees it.**

mod account;
mod breaker;
mod comparison;
mod polls;
mod rate;
mod reload;
mod trials;
mod unavailable;
mod unknown;

use std::sync::Arc;
use std::time::{Duration, Instant};

use self::account::Account;
use self::breaker::{Backoff, BreakerState, CircuitBreaker};
use self::comparison::Comparison;
use self::polls::Polls;
use self::rate::SLOW_DOWN;
pub(crate) use self::trials::NextTrial;
use self::trials::Trials;
use self::unknown::Kind;
use crate::base::clock;
use crate::config::DestinationSettings;
use crate::model::message::{DestinationName, NotSentKind, Outcome};
use crate::model::reason::ReasonCode;
use crate::policy::idempotency::Receiver;
use crate::store::inbox::AccountState;

/// The backoff after a failure to connect.
const UNREACHABLE: Backoff = Backoff {
    first: Duration::from_secs(1),
    max: Duration::from_secs(60),
};
/// The backoff after a denial of access. It is long, because repeated failed logins lock an
/// account.
const DENIED: Backoff = Backoff {
    first: Duration::from_secs(60),
    max: Duration::from_secs(600),
};

/// The sending state of one destination.
#[derive(Clone, Debug)]
pub(crate) struct Destination {
    /// The name in the settings.
    pub name: DestinationName,
    /// Workers without a job.
    pub free: usize,
    /// Paused by an operator.
    pub paused: bool,
    /// Whether a probe is in flight.
    probing: bool,
    /// The number of agents that share the rate limit.
    pub agents: u32,
    /// Minimum interval between requests, across all agents.
    gap: Duration,
    /// The earliest start of the next request under the rate limit.
    next_start: Instant,
    /// The end of a pause that the vendor asked for, and the reason.
    slow_until: Option<(Instant, String)>,
    /// When the current unbroken series of refusals with status 503 began. `None` if the last
    /// response was not such a refusal.
    unavailable_since: Option<Instant>,
    /// Trips when connecting or logging in fails. Its trial is a probe, which risks no message.
    link: CircuitBreaker,
    /// Trips after consecutive unknown outcomes. Each trial is one message, of a different kind if
    /// such a message is due.
    outcomes: CircuitBreaker,
    /// Whether the link may have caused the trip of `outcomes`. Once a probe succeeds, the
    /// destination then counts as open, but still sends a trial first.
    blames_link: bool,
    /// Trips `outcomes` at `close_after_unknown`. A setting of 0 disables that breaker.
    unknown_in_a_row: u32,
    /// Kinds whose last outcome was unknown, least recently tried first. Usually empty.
    kinds: Vec<Kind>,
    polls: Polls,
    pub(crate) account: Account,
    pub(crate) trials: Trials,
    pub(crate) settings: Arc<DestinationSettings>,
    pub(crate) receiver: Receiver,
}

/// Which requests may start now.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Permit {
    /// Up to this many messages.
    Messages(usize),
    /// One message, preferably of a kind whose last outcome was not unknown.
    OneOfAnotherKind,
    /// A probe: connect and log in, without a message.
    Probe,
    /// No request may start until this time or, if `None`, until the next event.
    Nothing(Option<Instant>),
}

/// The state of a destination, as shown to operators.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum State<'a> {
    /// Sending normally.
    Open,
    /// Rate limited by the vendor: the reason and the end of the pause.
    Waiting(&'a str, Instant),
    /// A circuit breaker has tripped: the reason and the next trial (`None` while one is in
    /// flight).
    Closed(&'a str, Option<Instant>),
}

impl Destination {
    /// The state at startup. If the destination was CLOSED when the agent stopped, it starts with a
    /// probe, and then one trial message.
    pub(crate) fn new(settings: &DestinationSettings, was_closed: bool, now: Instant) -> Self {
        let gap = rate::gap(settings);
        let outcomes = if was_closed && settings.close_after_unknown > 0 {
            let reason = "it was failing when the agent last stopped";
            CircuitBreaker::tripped(reason, now)
        } else {
            CircuitBreaker::default()
        };

        let mut destination = Self {
            name: DestinationName::new(&settings.name),
            free: settings.threads,
            paused: false,
            probing: false,
            agents: 1,
            gap,
            next_start: now + gap, // so that frequent restarts cannot exceed the rate
            slow_until: None,
            unavailable_since: None,
            link: outcomes.clone(),
            outcomes,
            blames_link: was_closed,
            unknown_in_a_row: 0,
            kinds: Vec::new(),
            account: Account::new(settings.capabilities().probe_logs_in),
            trials: Trials::default(),
            settings: Arc::new(settings.clone()),
            polls: Polls::new(settings, now),
            receiver: Receiver::new(settings, clock::boot_id()),
        };
        destination.close_if_misconfigured(now);
        destination
    }

    /// Closes a destination whose settings allow no message, so that its alert does not wait for
    /// the first one. The adapter fails every probe.
    fn close_if_misconfigured(&mut self, now: Instant) {
        if let Some(why) = self.settings.capabilities().must_stay_closed {
            self.link = CircuitBreaker::tripped(&ReasonCode::Misconfigured.with(why), now);
        }
    }

    /// Which requests may start now.
    pub(crate) fn permit(&self, now: Instant) -> Permit {
        if self.paused || self.probing || self.free == 0 {
            return Permit::Nothing(None);
        }
        if let Some(until) = self.slowed_down_until(now) {
            return Permit::Nothing(Some(until));
        }

        match self.link.state(now) {
            BreakerState::Passing => {}
            BreakerState::Trial => return Permit::Probe,
            BreakerState::Tripped(next_trial) => return Permit::Nothing(next_trial),
        }

        let earliest = self.earliest_start(now);
        if earliest > now {
            return Permit::Nothing(Some(earliest));
        }

        let account = self.account.breaker.state(now);
        if let BreakerState::Tripped(next_trial) = account {
            return Permit::Nothing(next_trial);
        }

        match self.outcomes.state(now) {
            BreakerState::Passing if account == BreakerState::Trial => Permit::Messages(1),
            BreakerState::Passing => Permit::Messages(self.free.min(self.starts_allowed(now))),
            BreakerState::Trial => Permit::OneOfAnotherKind,
            BreakerState::Tripped(next_trial) => Permit::Nothing(next_trial),
        }
    }

    /// Records the start of a request for a message of this kind.
    pub(crate) fn start_message(&mut self, kind: &str, now: Instant) {
        self.take_worker(now);
        self.polls.started_message();

        // For each breaker that has tripped, this message is the trial.
        self.account.breaker.start_trial();
        self.outcomes.start_trial();
        if let Some(kind) = self.kind(kind) {
            kind.breaker.start_trial();
        }
    }

    /// Records the start of a probe. It has its own backoff, and does not count towards the rate
    /// limit: at a slow rate, a login's token would expire before the next message may start. Only
    /// a short pause follows it.
    pub(crate) fn start_probe(&mut self, _now: Instant) {
        self.free -= 1;
        self.probing = true;
    }

    /// Records a request's outcome and frees its worker. `slow_down` is a pause that the vendor has
    /// asked for.
    pub(crate) fn finish_message(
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
            Outcome::Rejected {
                reason,
                is_from_proxy: true,
                ..
            } => {
                self.learn_proxys_rejection(kind, began, reason, now);
            }
            Outcome::Rejected { .. } => self.succeeded(kind, now),
            Outcome::Unknown { reason, .. } => self.learn_unknown(kind, began, reason, now),
            Outcome::NotSent {
                kind: why, reason, ..
            } => {
                self.learn_not_sent(kind, began, now);
                match why {
                    NotSentKind::Unreachable => self.link.fail(began, UNREACHABLE, reason, now),
                    NotSentKind::Throttled { wait: asked, .. } => {
                        pause = asked.or(pause).or(Some(SLOW_DOWN))
                    }
                    // These concern the account or the message, not the connection.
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

    /// Records a probe's outcome and frees its worker.
    pub(crate) fn finish_probe(&mut self, outcome: Result<(), &Outcome>, now: Instant) {
        self.free += 1;
        self.probing = false;

        match outcome {
            Ok(()) | Err(Outcome::Accepted { .. }) => self.link.resume(),
            Err(Outcome::NotSent {
                kind: NotSentKind::Throttled { wait: pause, .. },
                code,
                reason,
                ..
            }) => {
                // A login that is unavailable is an outage, even if it says for how long.
                if code.as_deref() == Some("503") {
                    self.link.fail(now, UNREACHABLE, reason, now);
                }

                // Nothing else paces the next probe if the vendor asks for no pause at all.
                let shortest = self.gap.min(SLOW_DOWN);
                self.slow_down(pause.unwrap_or(SLOW_DOWN).max(shortest), reason, now);
            }
            Err(Outcome::NotSent {
                kind: NotSentKind::Denied,
                reason,
                ..
            }) => {
                self.link.fail(now, DENIED, reason, now);
            }
            Err(
                Outcome::NotSent { reason, .. }
                | Outcome::Unknown { reason, .. }
                | Outcome::Rejected { reason, .. },
            ) => {
                self.link.fail(now, UNREACHABLE, reason, now);
                // Recovery must follow the link, and not wait for the long backoff after unknown
                // outcomes.
                self.outcomes.start_over(now);
                self.blames_link = true;
            }
        }
    }

    /// Ends every backoff, at an operator's request.
    pub(crate) fn try_now(&mut self, now: Instant) {
        self.slow_until = None;
        *self.lookups_in_doubt() = Comparison::default();

        for kind in &mut self.kinds {
            kind.breaker.try_now(now);
        }
        self.link.try_now(now);
        self.account.breaker.try_now(now);
        self.outcomes.try_now(now);
    }

    /// Gives the account the state that the inbox has stored for it.
    pub(crate) fn restore_account(&mut self, state: AccountState, has_reports: bool, now: Instant) {
        if state.trouble.is_some() && !self.account.is_restored {
            // Account trouble is why it was CLOSED, so the breakers that `new` tripped are not
            // needed.
            self.link.succeed();
            self.outcomes.succeed();

            // The last run may have just started a trial.
            self.trials.begin_interval(now);
        }

        self.account.restore(state, has_reports, now);
    }

    /// When the outage began, if the destination is unreachable, unavailable, in account trouble,
    /// or CLOSED by unknown outcomes.
    pub(crate) fn down_since(&self) -> Option<Instant> {
        self.breakers_that_close()
            .filter_map(CircuitBreaker::tripped_since)
            .chain(self.unavailable_since)
            .min()
    }

    /// The current state.
    pub(crate) fn state(&self, now: Instant) -> State<'_> {
        let tripped = self
            .breakers_that_close()
            .find_map(CircuitBreaker::why_tripped);
        if let Some((reason, next_trial)) = tripped {
            return State::Closed(reason, next_trial);
        }

        match &self.slow_until {
            Some((until, reason)) if now < *until => State::Waiting(reason, *until),
            _ => State::Open,
        }
    }

    /// The breakers whose trip makes the destination CLOSED.
    fn breakers_that_close(&self) -> impl Iterator<Item = &CircuitBreaker> {
        let has_recovered = self.blames_link && self.link.why_tripped().is_none();
        let outcomes = if has_recovered {
            None
        } else {
            Some(&self.outcomes)
        };

        [&self.link, &self.account.breaker]
            .into_iter()
            .chain(outcomes)
    }
}

#[cfg(test)]
mod tests;
