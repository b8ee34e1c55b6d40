//! The *cause* of a message that waits for a decision is the sentence that explains its reason. The
//! home page has a card for each, and the field `cause` selects exactly the messages of one card.

use minijinja::{Value, context};

use super::Visit;
use super::hidden::{HIDDEN_NOTE, without_details};
use super::words::Words;
use crate::operations::access::page::digest_of;
use crate::operations::messages::actions::lift::LiftedHold;
use crate::operations::{Filter, Queue, Refusal};
use crate::policy::route;
use crate::store::inbox::queries::attention;

/// Begins a field `cause` that selects all causes but those that follow.
const ALL_BUT: &str = "not-";
/// Maximum messages that are read to tell whether a note belongs to a hidden message.
const READ_MAX: u32 = 1_000;

/// The field that selects the messages with none of these causes.
pub(super) fn all_but<'a>(causes: impl Iterator<Item = &'a str>) -> String {
    ALL_BUT.to_owned() + &Vec::from_iter(causes).join("-")
}

impl Visit<'_> {
    /// Identifies the cause in the reader's language. A note must not stand in an address.
    pub(super) fn cause_id(&self, kind: &str, stored_reason: &str) -> String {
        self.cause_id_in(self.words, kind, stored_reason)
    }

    fn cause_id_in(&self, words: &Words, kind: &str, stored_reason: &str) -> String {
        let sentence = if route::hides_text(&self.operator.settings, kind) {
            words.reason(Some(&without_details(stored_reason)))
        } else {
            words.reason(Some(stored_reason))
        };
        digest_of(&sentence)[..16].to_owned()
    }

    /// The value of [`Filter::reasons`] for the field `cause`.
    pub(super) fn selected_reasons(&self) -> Result<Option<Vec<(String, String)>>, Refusal> {
        let Some(field) = self.field("cause") else {
            return Ok(None);
        };
        let excluded = field.strip_prefix(ALL_BUT);
        let ids = Vec::from_iter(excluded.unwrap_or(field).split('-'));

        // The reader may have switched the language since.
        let languages = [false, true].map(|ko| Words {
            ko,
            ..self.words.clone()
        });
        let mut reasons = attention::reasons(&*self.operator.read()?)?;
        reasons.retain(|(kind, reason)| {
            let is_named = |words| ids.contains(&self.cause_id_in(words, kind, reason).as_str());
            languages.iter().any(is_named) == excluded.is_none()
        });
        Ok(Some(reasons))
    }

    /// The rows of `causes.html`, for the holds that a bulk action on `selection` would end.
    pub(super) fn describe_holds(
        &self,
        holds: &[LiftedHold],
        selection: Filter,
    ) -> Result<Vec<Value>, Refusal> {
        let first = self.run(&Queue {
            filter: selection,
            after: None,
            limit: READ_MAX,
        })?;

        // The plan does not say which message a note is from.
        let may_have_hidden = if first.next.is_some() {
            self.operator.settings.hides_some_texts()
        } else {
            first.messages.iter().any(|one| self.is_hidden(one))
        };
        let is_shown_anyway = |note: &str| {
            let mut ordinary = first.messages.iter().filter(|one| !self.is_hidden(one));
            ordinary.any(|one| one.reason.as_ref().is_some_and(|text| text.contains(note)))
        };

        let rows = holds.iter().map(|hold| {
            let mut reason = hold.reason();
            if may_have_hidden && reason.note().is_some_and(|note| !is_shown_anyway(note)) {
                reason.detail = HIDDEN_NOTE;
            }
            context! { count => hold.count, why => self.masked(&self.words.explain(reason), "") }
        });
        Ok(rows.collect())
    }
}
