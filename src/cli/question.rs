//! Ties a yes on a terminal to the plan that it answered. If a key changes while the person thinks,
//! the action is refused. Asked or not, a release or a resend yields to each hold and cancellation
//! since its command began, because its plan and its ids can take several requests.

use std::cell::Cell;
use std::io::{IsTerminal, stdin};

use super::input;
use super::reach::Context;
use crate::operations::messages::actions::confirmation::{BeginQuestion, Confirmed};
use crate::operations::messages::actions::outcome::Changed;
use crate::operations::{Refusal, Request};
use crate::store::inbox::rules::seen::Seen;

/// The requests and prompts of one action that a person may have to confirm.
pub(super) struct Question<'a> {
    context: &'a Context,
    seen: Option<Seen>,
    /// A person was asked.
    is_bound: Cell<bool>,
    unverified_max: Cell<Option<u32>>,
}

impl<'a> Question<'a> {
    /// Call this before the plan is made.
    pub(super) fn begin(context: &'a Context) -> Result<Self, Refusal> {
        Ok(Self::since(context, context.ask(&BeginQuestion {})?))
    }

    /// For a plan that came with its own `seen`.
    pub(super) fn since(context: &'a Context, seen: Seen) -> Self {
        Self {
            seen: Some(seen),
            ..Self::never(context)
        }
    }

    /// For an action that never asks.
    pub(super) fn never(context: &'a Context) -> Self {
        Self {
            context,
            seen: None,
            is_bound: Cell::new(false),
            unverified_max: Cell::new(None),
        }
    }

    /// See [`input::confirm`].
    pub(super) fn confirm(&self, warning: &str, yes: bool) -> Result<(), Refusal> {
        self.is_bound.update(|is_bound| is_bound || !yes);
        input::confirm(warning, yes)
    }

    /// See [`input::reads_yes`].
    pub(super) fn reads_yes(&self) -> Result<bool, Refusal> {
        self.is_bound.set(true);
        input::reads_yes()
    }

    /// On a terminal, keeps a release from risking more duplicates than its plan warns of.
    pub(super) fn limit_risk_to(&self, plan: &Changed) {
        let limit = (plan.may_repeat > 0 && stdin().is_terminal()).then_some(plan.unverified);
        self.unverified_max.set(limit);
    }

    /// Runs a request. After a prompt, it applies only to what the person has seen.
    pub(super) fn run<R: Request>(&self, request: R) -> Result<R::Answer, Refusal> {
        let Some(seen) = self.seen.clone() else {
            return self.context.ask(&request);
        };

        let unverified_max = self.unverified_max.get();
        self.context.ask(&Confirmed {
            seen,
            is_bound: self.is_bound.get() || unverified_max.is_some(),
            unverified_max,
            name: R::NAME.to_owned(),
            request,
        })
    }
}
