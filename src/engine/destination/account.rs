//! Account trouble: wrong credentials, an empty balance, an exhausted quota. A probe cannot show
//! that the trouble is over, so one message at a time is sent as a trial. If the vendor refuses
//! requests, a failed trial loses no message. If only delivery reports show the trouble, a failed
//! trial may lose its message, and sending resumes only once a trial is delivered.
//!
//! A denial may also concern just one message. So the account remembers the denied messages,
//! prefers other ones as trials, and blames a message that is denied again after others were
//! accepted.

use std::time::{Duration, Instant};

use super::DENIED;
use super::breaker::{Backoff, CircuitBreaker};
use crate::base::clock;
use crate::model::message::{Finished, NotSentKind, Outcome};
use crate::model::reason::{Reason, ReasonCode};
use crate::store::inbox::AccountState;

/// The backoff after access is denied, if the vendor has no login to lock out. It is short, because
/// a 403 may concern only one message.
const REFUSED: Backoff = Backoff {
    first: Duration::from_secs(5),
    max: Duration::from_secs(60),
};
/// The backoff for trouble that only delivery reports show.
const REPORTED: Backoff = Backoff {
    first: Duration::from_secs(60),
    max: Duration::from_secs(3_600),
};
/// The most denied messages to remember.
const DENIALS_MAX: usize = 256;

/// The health of a destination's account at its vendor.
#[derive(Clone, Debug)]
pub(crate) struct Account {
    pub(super) breaker: CircuitBreaker,
    /// The backoff after the vendor denies a request.
    refusal_backoff: Backoff,
    /// Whether the trouble came from a delivery report, so that only a delivery ends it.
    is_reported: bool,
    /// Reports on requests made before this time are outdated, and are ignored.
    reports_from_ms: i64,
    /// The state as the inbox has it.
    stored: AccountState,
    /// Whether the stored state has been loaded, so that the state in memory is the more recent
    /// one.
    pub(super) is_restored: bool,
    /// The messages that the vendor has denied, oldest first. Nearly always empty.
    denials: Vec<Denial>,
}

/// A message that the vendor has denied.
#[derive(Clone, Copy, Debug)]
struct Denial {
    id: i64,
    /// Whether the vendor has accepted another message since the denial.
    others_succeed: bool,
}

impl Account {
    pub(super) fn new(has_login: bool) -> Self {
        Self {
            breaker: CircuitBreaker::default(),
            refusal_backoff: if has_login { DENIED } else { REFUSED },
            is_reported: false,
            reports_from_ms: 0,
            stored: AccountState::default(),
            is_restored: false,
            denials: Vec::new(),
        }
    }

    /// Restores the stored state. If the account gets no delivery reports, the trouble ends as soon
    /// as the vendor accepts a trial.
    pub(super) fn restore(&mut self, state: AccountState, has_reports: bool, now: Instant) {
        if self.is_restored {
            self.is_reported &= has_reports;
            self.stored = state;
            return;
        }

        self.is_restored = true;
        self.is_reported = state.is_reported && has_reports;
        self.reports_from_ms = state.reports_from_ms;

        match &state.trouble {
            Some(reason) if self.is_reported => self.breaker.fail(now, REPORTED, reason, now),
            // Allow a trial at once, because the agent may have been restarted with new
            // credentials.
            Some(reason) => self.breaker = CircuitBreaker::tripped(reason, now),
            None => {}
        }
        self.stored = state;
    }

    /// The state to write to the inbox, if it has changed. From then on it counts as stored.
    pub(crate) fn take_change(&mut self, now_ms: i64) -> Option<&AccountState> {
        // Keep this time out of the future, in case the clock was set back.
        self.reports_from_ms = self.reports_from_ms.min(now_ms + clock::JUMP_MS);

        let state = AccountState {
            trouble: self.trouble().map(str::to_owned),
            is_reported: self.is_reported,
            reports_from_ms: self.reports_from_ms,
        };
        if state == self.stored {
            return None;
        }

        self.stored = state;
        Some(&self.stored)
    }

    /// Why the account's breaker has tripped, if it has.
    pub(crate) fn trouble(&self) -> Option<&str> {
        self.breaker.why_tripped().map(|(reason, _)| reason)
    }

    /// Records the outcome of a message's request, which started at `began`.
    pub(super) fn finish(&mut self, began: Instant, outcome: &Outcome, now: Instant) {
        if let Outcome::NotSent {
            kind: NotSentKind::Denied,
            reason,
            ..
        } = outcome
        {
            self.breaker.fail(began, self.refusal_backoff, reason, now);
            return;
        }
        let Some(trouble) = self.trouble().map(str::to_owned) else {
            return;
        };

        match outcome {
            // The vendor may have received the trial message, so wait for its delivery report.
            Outcome::Accepted { .. } | Outcome::Unknown { .. } if self.is_reported => {
                self.breaker.fail(began, REPORTED, &trouble, now);
            }
            Outcome::Accepted { .. } if !self.breaker.is_stale(began) => self.breaker.succeed(),
            _ => self.breaker.inconclusive(began, now),
        }
    }

    /// Blames the message instead of the account if the vendor denies it again after accepting
    /// other messages in between. In that case, returns `Refused` to replace the denial.
    /// Call this before the outcome is applied.
    pub(crate) fn blame_message(
        &mut self,
        id: i64,
        began: Instant,
        finished: &Finished,
    ) -> Option<NotSentKind> {
        let earlier = self.take_denial(id);

        match &finished.reply.outcome {
            Outcome::Accepted { .. } if !self.breaker.is_stale(began) => {
                for denial in &mut self.denials {
                    denial.others_succeed = true;
                }

                // This acceptance ends the trouble, so reports on earlier requests are outdated.
                if self.trouble().is_some() && !self.is_reported {
                    self.reports_from_ms = finished.started_at_ms;
                }
                None
            }
            Outcome::NotSent {
                kind: NotSentKind::Denied,
                reason,
                ..
            } => {
                let others_succeed = earlier.is_some_and(|denial| denial.others_succeed)
                    && may_concern_one_message(reason)
                    && self.trouble().is_none();
                self.add_denial(Denial { id, others_succeed });
                others_succeed.then_some(NotSentKind::Refused)
            }
            _ => None,
        }
    }

    fn take_denial(&mut self, id: i64) -> Option<Denial> {
        let index = self.denials.iter().position(|denial| denial.id == id)?;
        Some(self.denials.remove(index))
    }

    fn add_denial(&mut self, denial: Denial) {
        if self.denials.len() == DENIALS_MAX {
            self.denials.remove(0);
        }
        self.denials.push(denial);
    }

    /// How many due messages to read when choosing a trial: one more than the number of messages
    /// that the vendor has denied.
    pub(crate) fn trial_candidates(&self) -> u32 {
        self.denials.len() as u32 + 1
    }

    /// Ranks a message as a trial. Lowest is best: a message that was never denied, then the one
    /// that was denied longest ago.
    pub(crate) fn trial_rank(&self, id: i64) -> Option<usize> {
        self.denials.iter().position(|denial| denial.id == id)
    }

    /// Records a delivery report that blames the account, for a request made at `requested_ms`.
    pub(crate) fn reported_trouble(
        &mut self,
        requested_ms: i64,
        reason: &str,
        now: Instant,
        now_ms: i64,
    ) {
        if requested_ms < self.reports_from_ms {
            return;
        }

        // Only the first report trips the breaker. After that, each trial sets the next pause
        // itself, and a later trial may still succeed.
        if !self.is_reported {
            self.breaker.fail(now, REPORTED, reason, now);
            self.is_reported = true;
            self.reports_from_ms = now_ms;
        }
    }

    /// Records a delivery, which ends reported trouble unless its request was made before that.
    pub(crate) fn reported_delivery(&mut self, requested_ms: i64) {
        if self.is_reported && requested_ms >= self.reports_from_ms {
            self.breaker.succeed();
            self.is_reported = false;
            self.reports_from_ms = requested_ms;
        }
    }

    /// Sets the wait after the current trial back to its first value.
    pub(crate) fn reset_backoff(&mut self, now: Instant) {
        let backoff = if self.is_reported {
            REPORTED
        } else {
            self.refusal_backoff
        };
        self.breaker.reset_backoff(backoff.first, now);
    }

    /// Allows a trial at once, because the account was topped up.
    pub(crate) fn balance_rose(&mut self, now: Instant) {
        self.breaker.try_now(now);
    }
}

/// Whether a denial's reason could be about one message. A balance or a quota never is.
fn may_concern_one_message(reason: &str) -> bool {
    let code = Reason::parse(reason).code;
    !matches!(code, ReasonCode::NoBalance | ReasonCode::AccountLimit)
}
