//! A button acts on what its question showed. Each form has the field `seen`. If a key has changed
//! since, nothing happens, and the question is asked again. A form that sends or settles is also
//! out of date after a decision on its own message, and then leads to that message.

use minijinja::{Value, context};
use onceward_wire::Answer;

use super::resend::copy_id;
use super::{Handler, Visit, as_refused, redirect};
use crate::model::lifecycle::Status;
use crate::operations::messages::queries::named::Found;
use crate::operations::{Kind, Refusal, Show};
use crate::store::inbox::Record;
use crate::store::inbox::rules::seen::Seen;
use crate::store::inbox::rules::versions::OtherVersions;

/// The field that makes a page begin with `outdated.html`. Its value says what was left undone.
const OUTDATED: &str = "outdated";
/// The fields that a form has from its question, and that the next question must not inherit.
const OF_QUESTION: [&str; 3] = ["seen", "as_of", "after"];
const VERSIONS_SHOWN: usize = 5;

/// What a form does to messages, which decides when it is out of date.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Effect {
    SendsOrSettles,
    CancelsOrReschedules,
    /// Such as a hold, which is never out of date.
    Other,
}

impl Visit<'_> {
    /// Handles a POST with `act`. `ask` shows its question.
    pub(super) fn act_as_confirmed(self, act: Handler, ask: Handler) -> Result<Answer, Refusal> {
        let Some(seen) = self.seen_by_question()? else {
            return act(&self);
        };

        // A form for one message lacks this field, because it warns of any doubt.
        let unverified_max = self
            .field("unverified")
            .map(|count| count.parse::<u32>().unwrap_or(0));

        let operator = self.operator;
        let confirming = operator.confirming(seen, unverified_max);
        let mut visit: Visit<'_> = self;
        visit.operator = &confirming;

        // The action tests only what it would write, and a change may have left it nothing.
        let named = visit.named_record()?;
        let answer = confirming
            .check_confirmation(named.as_slice())
            .and_then(|()| act(&visit));

        match confirming.confirmation() {
            Some(confirmation) if confirmation.is_outdated => {
                visit.operator = operator;
                visit.repeat_question(ask, &confirmation.seen)
            }
            _ => answer,
        }
    }

    pub(super) fn effect(&self) -> Effect {
        match (self.head.path(), self.field("do")) {
            ("/release" | "/now" | "/replace" | "/resend" | "/settle", _)
            | ("/batches", Some("release")) => Effect::SendsOrSettles,
            ("/reconcile", _) if self.is_confirmed() => Effect::SendsOrSettles,
            ("/cancel" | "/reschedule", _) | ("/batches", Some("cancel")) => {
                Effect::CancelsOrReschedules
            }
            _ => Effect::Other,
        }
    }

    /// The field `seen`, if this request can be out of date.
    fn seen_by_question(&self) -> Result<Option<Seen>, Refusal> {
        let Some(field) = self.field("seen") else {
            return Ok(None);
        };

        let seen = Seen::decode(field).ok_or_else(|| self.unconfirmed());
        Ok(match self.effect() {
            Effect::SendsOrSettles => Some(seen?.strictly()),
            Effect::CancelsOrReschedules => Some(seen?),
            Effect::Other => None,
        })
    }

    /// The question of "Sent" or "Rejected". A link that was about an earlier request is refused,
    /// because the message still needs an answer.
    pub(super) fn ask_to_settle(&self) -> Result<Answer, Refusal> {
        if let Some(seen) = self.seen_by_question()?
            && let Some(record) = self.named_record()?
            && record.status == Status::Error
            && seen.is_outdated_for(&*self.operator.read()?, std::slice::from_ref(&record))?
        {
            return Ok(self.show_as_it_is(record.message.message_id.as_str(), "all"));
        }
        self.ask()
    }

    fn show_as_it_is(&self, id: &str, undone: &str) -> Answer {
        redirect(&format!("{}&{OUTDATED}={undone}", self.message_url(id)))
    }

    /// The message that the request names, if it is in this agent's inbox.
    pub(super) fn named_record(&self) -> Result<Option<Record>, Refusal> {
        let Some(id) = self.field("id") else {
            return Ok(None);
        };
        match self.operator.find(&*self.operator.read()?, id, None) {
            Ok(Found::Taken(record)) => Ok(Some(record)),
            _ => Ok(None),
        }
    }

    /// Asks again, or leads to the message's page if the action is no longer possible.
    fn repeat_question(mut self, ask: Handler, seen: &Seen) -> Result<Answer, Refusal> {
        let undone = if seen.has_acted() { "rest" } else { "all" };
        if let Some(record) = self.named_record()?
            && seen.has_missed_decision_on(&*self.operator.read()?, &record)?
        {
            return Ok(self.show_as_it_is(record.message.message_id.as_str(), undone));
        }

        self.fields
            .retain(|(name, _)| !OF_QUESTION.contains(&name.as_str()));
        self.fields.push((OUTDATED.into(), undone.into()));
        self.seen = self.operator.seen()?;

        let question = ask(&self)?;
        if let Some(id) = self.field("id") {
            let story = self.show(&Show::of(id))?;
            let path = self.head.path();

            // A second click leads where the first has led.
            if let ("/resend", Some(copy)) = (path, copy_id(&story)) {
                return Ok(redirect(&self.message_url(copy)));
            }

            // The form of a settlement is on the message's page.
            if path == "/settle" || question.status != 200 {
                return Ok(self.show_as_it_is(id, undone));
            }
        }

        Ok(as_refused(Kind::Conflict, question))
    }

    /// The value of a form's field `seen`. The later steps of a bulk action keep their question's.
    pub(super) fn seen_field(&self) -> String {
        match self.operator.confirmation() {
            Some(confirmation) => confirmation.seen.encode(),
            None => self.seen.encode(),
        }
    }

    /// The values of `outdated.html`, if this page follows a confirmation that was out of date.
    pub(super) fn outdated(&self) -> Option<Value> {
        let is_partial = self.field(OUTDATED)? == "rest";
        let versions = self.newest_versions().unwrap_or_default();
        Some(context! { is_partial, versions })
    }

    /// Links to the other messages with the named one's key.
    fn newest_versions(&self) -> Result<Vec<Value>, Refusal> {
        let Some(record) = self.named_record()? else {
            return Ok(Vec::new());
        };

        let others = OtherVersions::of(&*self.operator.read()?, &record)?.all;
        let newest = others.iter().rev().take(VERSIONS_SHOWN);
        newest.map(|(other, _)| self.version_link(other)).collect()
    }
}
