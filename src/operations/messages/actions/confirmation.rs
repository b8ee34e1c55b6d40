//! Makes a confirmed action do only what its question showed.
//!
//! The page and the commands take a [`Seen`] before they ask. After a yes, they run the action with
//! [`Operator::confirming`]. Scripts and the API ask nothing, so nothing here applies to them.
//!
//! # Invariant
//!
//! **The turn that changes a message first tests that its key has not changed since the question.**
//! So every action that sends or cancels writes through [`Operator::write_as_confirmed`]. An action
//! that can take several turns also tests all of its messages before the first.

use std::sync::{MutexGuard, PoisonError};

use serde::{Deserialize, Serialize};

use super::apply::for_each_match;
use crate::operations::{Filter, Kind, Operator, Refusal, Request};
use crate::store::inbox::rules::seen::Seen;
use crate::store::inbox::{self, Record, Turn};

/// The name of [`Confirmed`] in the local API.
pub(crate) const CONFIRMED: &str = "confirmed";

/// A person's yes, and what has become of it.
#[derive(Clone)]
pub(crate) struct Confirmation {
    pub(crate) seen: Seen,
    /// For a release: the number of messages of which the person was warned that no lookup can
    /// rule out a send. `None` sets no limit.
    pub(crate) unverified_max: Option<u32>,
    /// The action was refused, and the person must be asked again.
    pub(crate) is_outdated: bool,
}

/// What a command requests before it makes the plan for a question.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct BeginQuestion {}

impl Request for BeginQuestion {
    const NAME: &'static str = "begin_question";
    // While the agent is down, this must ingest the outboxes, as the plan will.
    const ACTS: bool = true;
    type Answer = Seen;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Seen, Refusal> {
        operator.seen()
    }
}

/// The envelope of a request whose command began earlier, with [`BeginQuestion`].
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Confirmed<R> {
    pub(crate) seen: Seen,
    /// It applies only to what a person has seen. Otherwise it merely yields to later stops.
    pub(crate) is_bound: bool,
    /// See [`Confirmation::unverified_max`].
    pub(crate) unverified_max: Option<u32>,
    /// The [`Request::NAME`] of `request`.
    pub(crate) name: String,
    pub(crate) request: R,
}

impl<R: Request> Request for Confirmed<R> {
    const NAME: &'static str = CONFIRMED;
    const ACTS: bool = true;
    type Answer = R::Answer;

    fn answer(&self, operator: &Operator, who: &str) -> Result<R::Answer, Refusal> {
        self.request.answer(&self.context(operator), who)
    }
}

impl<R> Confirmed<R> {
    pub(crate) fn context(&self, operator: &Operator) -> Operator {
        if self.is_bound {
            operator.confirming(self.seen.clone(), self.unverified_max)
        } else {
            operator.since(&self.seen)
        }
    }
}

impl Confirmation {
    fn refuse(&mut self) -> Refusal {
        self.is_outdated = true;

        let result = if self.seen.has_acted() {
            "the remaining messages were not changed"
        } else {
            "nothing was changed"
        };
        let text = format!(
            "{result}, because a message has gained a version or a resent copy since the confirmation prompt, or somebody has decided on it or on another version. \
             Run the command again to see the new state"
        );
        Refusal::new(Kind::Conflict, text)
    }
}

impl Operator {
    /// `None` unless this context comes from [`Self::confirming`].
    pub(crate) fn confirmation(&self) -> Option<Confirmation> {
        self.lock_confirmation().as_deref().cloned()
    }

    /// See [`Confirmation::unverified_max`].
    pub(crate) fn unverified_max(&self) -> Option<u32> {
        self.lock_confirmation()?.unverified_max
    }

    fn lock_confirmation(&self) -> Option<MutexGuard<'_, Confirmation>> {
        let lock = self.confirmation.as_ref()?.lock();
        Some(lock.unwrap_or_else(PoisonError::into_inner))
    }

    /// Fails if the question is out of date for any of these messages.
    pub(crate) fn check_confirmation(&self, records: &[Record]) -> Result<(), Refusal> {
        if let Some(mut confirmation) = self.lock_confirmation()
            && confirmation
                .seen
                .is_outdated_for(&*self.snapshot()?, records)?
        {
            return Err(confirmation.refuse());
        }
        Ok(())
    }

    /// [`Self::check_confirmation`], for all messages that match.
    pub(crate) fn check_confirmation_of_all(&self, selection: &Filter) -> Result<(), Refusal> {
        if self.confirmation.is_none() {
            return Ok(());
        }

        self.check_former_matches(selection)?;
        for_each_match(self, selection, |records| self.check_confirmation(&records))
    }

    /// Fails if a decision has taken a message out of `selection` since a strict question.
    fn check_former_matches(&self, selection: &Filter) -> Result<(), Refusal> {
        let Some(mut confirmation) = self.lock_confirmation() else {
            return Ok(());
        };
        let reader = self.read()?;
        let decided = confirmation.seen.decided_rows(&reader, &selection.states)?;
        if decided.is_empty() {
            return Ok(());
        }

        let in_any_state = Filter {
            states: Vec::new(),
            as_of: None,
            ..selection.clone()
        };
        let former = in_any_state.among(self.settings.agent.region, &reader, &decided)?;
        if former.is_empty() {
            Ok(())
        } else {
            Err(confirmation.refuse())
        }
    }

    /// [`Self::write`], unless the question is out of date for any of the messages in `rows`.
    pub(super) fn write_as_confirmed<T: Send + 'static>(
        &self,
        rows: Vec<i64>,
        mut work: impl FnMut(&Turn<'_>) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<T, Refusal> {
        let Some(mut confirmation) = self.lock_confirmation() else {
            return self.write(work);
        };

        let seen = confirmation.seen.clone();
        let written = self.write(move |turn| {
            if seen.is_outdated_for(turn, &inbox::records(turn, &rows)?)? {
                return Ok(None);
            }
            turn.with_entries(|| work(turn)).map(Some)
        })?;

        let (result, entries) = written.ok_or_else(|| confirmation.refuse())?;
        confirmation.seen.add_own(entries);
        Ok(result)
    }
}

#[cfg(test)]
mod tests;
