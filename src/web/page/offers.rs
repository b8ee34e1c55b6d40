//! Whether to offer "Send" and "Send again". The page shows no button that the action would refuse.

use super::Visit;
use super::many::shared_hold;
use crate::model::lifecycle::Status;
use crate::model::reason::ReasonCode;
use crate::operations::messages::actions::change::way_to_send;
use crate::operations::messages::actions::lift::{Lift, OperatorHold, is_kept_in_bulk};
use crate::operations::messages::actions::resend::offers::{is_possible, is_possible_in_bulk};
use crate::operations::messages::actions::versions::{VersionRule, Versions};
use crate::operations::messages::queries::named::Found;
use crate::operations::{Action, Filter, Refusal};
use crate::store::inbox::rules::lost_fallback;
use crate::store::inbox::rules::resend::Proof;
use crate::store::inbox::rules::same_text::SameTexts;
use crate::store::inbox::{self, Record};

/// Maximum messages read. Beyond either limit, a button is offered anyway, and its confirmation
/// form has the exact count.
const READ_MAX: u32 = 5_000;
/// Maximum messages examined, among those whose deadline has not passed.
const EXAMINED_MAX: u32 = 200;

impl Visit<'_> {
    pub(super) fn way_to_send(&self, id: &str) -> Result<Option<Action>, Refusal> {
        let record = self.record_of(id)?;
        Ok(record.and_then(|record| way_to_send(&record, self.operator)))
    }

    /// Whether a matching message has an operator's hold, and can still be sent.
    pub(super) fn can_continue(&self, filter: Filter) -> Result<bool, Refusal> {
        let held = Filter {
            states: vec![Status::Held],
            ..filter
        };
        self.any(&held, |record| {
            let holds = record.holds();
            (OperatorHold::default().is_among(&holds) || holds.has(ReasonCode::ListHold))
                && way_to_send(record, self.operator) == Some(Action::Release)
        })
    }

    /// Whether the message can be sent again, but only without the report of its fallback.
    pub(super) fn can_waive_fallback(&self, id: &str) -> Result<bool, Refusal> {
        let reader = self.operator.read()?;
        if !lost_fallback::applies_to(&reader, id)? {
            return Ok(false);
        }

        match self.operator.find(&reader, id, None)? {
            Found::Taken(record) => Ok(is_possible(
                &record,
                Proof::WithoutFallback,
                self.operator,
                &reader,
            )),
            _ => Ok(false),
        }
    }

    pub(super) fn can_release_any(&self, mut selection: Filter) -> Result<bool, Refusal> {
        if selection.states.is_empty() {
            selection.states = Action::Release.states().to_vec();
        }
        let reader = self.operator.read()?;
        let hold = shared_hold(&selection);
        let lift = hold.map_or(Lift::InBulk, |hold| Lift::Only(hold.code()));
        let versions = Versions::new(VersionRule::Newest(lift));
        self.any(&selection, |record| {
            way_to_send(record, self.operator) == Some(Action::Release)
                && (hold.is_some() || !is_kept_in_bulk(record))
                && versions.allow(&reader, record, &self.operator.settings) == Ok(true)
        })
    }

    pub(super) fn can_resend_any(&self, filter: &Filter) -> Result<bool, Refusal> {
        let mut texts = SameTexts::default();
        let mut can = |record: &Record| {
            self.operator
                .read()
                .is_ok_and(|reader| is_possible_in_bulk(record, self.operator, &reader, &mut texts))
        };
        let failed = Filter {
            states: vec![Status::Failed],
            ..filter.clone()
        };
        let undelivered = Filter {
            undelivered: true,
            ..filter.clone()
        };

        let has_failed = !filter.undelivered && filter.can_match(Status::Failed);
        Ok(has_failed && self.any(&failed, &mut can)? || self.any(&undelivered, can)?)
    }

    /// Whether `can` holds for a matching message, or there are too many to tell.
    fn any(
        &self,
        selection: &Filter,
        mut can: impl FnMut(&Record) -> bool,
    ) -> Result<bool, Refusal> {
        let region = self.operator.settings.agent.region;
        let reader = self.operator.read()?;
        let found = selection.find_in(region, &reader, i64::MAX, READ_MAX)?;
        drop(reader);

        let is_current = |record: &&Record| {
            record
                .message
                .expires_at_ms
                .is_none_or(|ms| ms > self.words.now_ms)
        };
        let mut examined = 0;
        for ids in found.ids.chunks(100) {
            let records = inbox::records(&*self.operator.read()?, ids)?;
            for record in records.iter().filter(is_current) {
                examined += 1;
                if examined > EXAMINED_MAX || can(record) {
                    return Ok(true);
                }
            }
        }
        Ok(found.next.is_some())
    }
}
