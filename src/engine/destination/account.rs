//! Account trouble: wrong credentials, an empty balance, an exhausted quota. A probe cannot show
//! that the trouble is over, so one message at a time is sent as a trial. If the vendor refuses
//! requests, a failed trial loses no message. If only delivery reports show the trouble, a failed
//! trial may lose its message, and sending resumes only once a trial is delivered.

use std::time::{Duration, Instant};

use super::DENIED;
use super::breaker::{Backoff, CircuitBreaker};
use crate::model::message::{Finished, NotSentKind, Outcome};
use crate::model::reason::{Reason, ReasonCode};
use crate::store::inbox::AccountState;

/// The backoff after access is denied, if the vendor has no login to lock out. It is short, because
/// a 403 may concern only one message.
const REFUSED: Backoff = (Duration::from_secs(5), Duration::from_secs(60));
const REPORTED: Backoff = (Duration::from_secs(60), Duration::from_secs(3_600));
const DENIALS_MAX: usize = 256;

#[derive(Clone, Debug)]
pub(crate) struct Account {
    pub(super) breaker: CircuitBreaker,
    refusal_backoff: Backoff,
    is_reported: bool,
    reports_from_ms: i64,
    stored: AccountState,
    /// The stored state has been loaded, so the state in memory is the more recent one.
    pub(super) is_restored: bool,
    /// The messages that the vendor has denied, oldest first. Nearly always empty.
    denials: Vec<Denial>,
}

#[derive(Clone, Copy, Debug)]
struct Denial {
    id: i64,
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
        if std::mem::replace(&mut self.is_restored, true) {
            self.is_reported &= has_reports;
            self.stored = state;
            return;
        }
        (self.is_reported, self.reports_from_ms) =
            (state.is_reported && has_reports, state.reports_from_ms);
        match &state.trouble {
            Some(reason) if self.is_reported => self.breaker.fail(now, REPORTED, reason, now),
            // Allow a trial at once, because the agent may have been restarted with new
            // credentials.
            Some(reason) => self.breaker = CircuitBreaker::tripped(reason, now),
            None => {}
        }
        self.stored = state;
    }

    pub(crate) fn take_change(&mut self, now_ms: i64) -> Option<&AccountState> {
        // Reports on requests made before `reports_from_ms` are ignored. Keep that time out of the
        // future, in case the clock was set back.
        self.reports_from_ms = self
            .reports_from_ms
            .min(now_ms + crate::base::clock::JUMP_MS);
        let trouble = self.trouble().map(str::to_owned);
        let state = AccountState {
            trouble,
            is_reported: self.is_reported,
            reports_from_ms: self.reports_from_ms,
        };
        (state != self.stored).then(|| {
            self.stored = state;
            &self.stored
        })
    }

    pub(crate) fn trouble(&self) -> Option<&str> {
        self.breaker.why_tripped().map(|(reason, _)| reason)
    }

    pub(super) fn finish(&mut self, began: Instant, outcome: &Outcome, now: Instant) {
        match (outcome, self.trouble().map(str::to_owned)) {
            (
                Outcome::NotSent {
                    kind: NotSentKind::Denied,
                    reason,
                    ..
                },
                _,
            ) => {
                self.breaker.fail(began, self.refusal_backoff, reason, now);
            }
            (_, None) => {}
            // The vendor may have received the trial message, so wait for its delivery report.
            (Outcome::Accepted { .. } | Outcome::Unknown { .. }, Some(reason))
                if self.is_reported =>
            {
                self.breaker.fail(began, REPORTED, &reason, now);
            }
            (Outcome::Accepted { .. }, _) if !self.breaker.is_stale(began) => {
                self.breaker.succeed()
            }
            _ => self.breaker.inconclusive(began, now),
        }
    }

    /// Blames the message instead of the account if the vendor denies it again after accepting
    /// other messages in between. In that case, returns a `Refused` outcome to replace the denial.
    /// Call this before the outcome is applied.
    pub(crate) fn attribute(
        &mut self,
        id: i64,
        began: Instant,
        finished: &Finished,
    ) -> Option<Outcome> {
        let is_access = |reason: &str| {
            !matches!(
                Reason::parse(reason).code,
                ReasonCode::NoBalance | ReasonCode::AccountLimit
            )
        };
        let earlier = self
            .denials
            .iter()
            .position(|denial| denial.id == id)
            .map(|at| self.denials.remove(at));
        match &finished.reply.outcome {
            Outcome::Accepted { .. } if !self.breaker.is_stale(began) => {
                self.denials
                    .iter_mut()
                    .for_each(|denial| denial.others_succeed = true);
                if self.trouble().is_some() && !self.is_reported {
                    self.reports_from_ms = finished.started_at_ms;
                }
                None
            }
            Outcome::NotSent {
                kind: NotSentKind::Denied,
                code,
                reason,
                proof,
            } => {
                let others_succeed = earlier.is_some_and(|denial| denial.others_succeed)
                    && is_access(reason)
                    && self.trouble().is_none();
                if self.denials.len() == DENIALS_MAX {
                    self.denials.remove(0);
                }
                self.denials.push(Denial { id, others_succeed });
                others_succeed.then(|| Outcome::NotSent {
                    kind: NotSentKind::Refused,
                    code: code.clone(),
                    reason: reason.clone(),
                    proof: proof.clone(),
                })
            }
            _ => None,
        }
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
            (self.is_reported, self.reports_from_ms) = (true, now_ms);
        }
    }

    pub(crate) fn reported_delivery(&mut self, requested_ms: i64) {
        if self.is_reported && requested_ms >= self.reports_from_ms {
            self.breaker.succeed();
            (self.is_reported, self.reports_from_ms) = (false, requested_ms);
        }
    }

    pub(crate) fn balance_rose(&mut self, now: Instant) {
        self.breaker.try_now(now);
    }
}
