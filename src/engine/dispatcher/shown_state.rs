//! Stores each destination's state in `inbox.db`, where `status`, the page and SQL read it.

use std::time::Instant;

use super::plan::{Plan, Planner};
use crate::base::clock;
use crate::engine::destination::{Destination, State};
use crate::model::condition::DestinationCondition;
use crate::model::reason::ReasonCode;
use crate::model::reason::markers::KINDS_WAITING;
use crate::store::inbox::DestinationState;

impl Planner<'_> {
    /// Writes the state only if it has changed, so that an idle turn does not touch the disk.
    pub(super) fn store_state(&self, at: usize, plan: &mut Plan) -> rusqlite::Result<()> {
        let destination = &plan.destinations[at];
        let new = state_to_store(destination, self.mono, self.now.ms);

        if !is_same(&new, &plan.stored_states[at]) {
            self.turn
                .show_destination(destination.name.as_str(), &new)?;
            plan.stored_states[at] = new;
        }
        Ok(())
    }
}

/// Compares `until_ms` in whole seconds, because it jitters between turns.
fn is_same(new: &DestinationState, stored: &DestinationState) -> bool {
    let until_s = |state: &DestinationState| state.until_ms.map(|ms| ms / 1_000);

    new.state == stored.state
        && new.reason == stored.reason
        && new.reports == stored.reports
        && until_s(new) == until_s(stored)
}

fn state_to_store(destination: &Destination, mono: Instant, now_ms: i64) -> DestinationState {
    let wall_ms = |moment: Instant| now_ms + clock::ms(moment.saturating_duration_since(mono));
    let shown =
        |condition: DestinationCondition, reason, until: Option<Instant>| DestinationState {
            state: condition.as_str(),
            reason,
            until_ms: until.map(wall_ms),
            reports: destination.reports_trouble().map(str::to_owned),
        };

    match destination.state(mono) {
        State::Open => shown(DestinationCondition::Open, waiting_kinds(destination), None),
        State::Waiting(reason, until) => shown(
            DestinationCondition::Waiting,
            Some(reason.to_owned()),
            Some(until),
        ),
        State::Closed(reason, next_try) => shown(
            DestinationCondition::Closed,
            Some(reason.to_owned()),
            next_try,
        ),
    }
}

/// The reason to show while an open destination holds back some kinds of message.
fn waiting_kinds(destination: &Destination) -> Option<String> {
    let kinds: Vec<&str> = destination.closed_kinds().collect();
    if kinds.is_empty() {
        return None;
    }

    Some(ReasonCode::KindWaits.with(format_args!("{KINDS_WAITING}{}", kinds.join(", "))))
}
