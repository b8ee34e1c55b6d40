//! Back after an action repeats the GET of its question. That is no click, so it must neither read as
//! a refusal nor offer the action again.
//!
//! A question with nothing left to ask therefore leads to the screen that has its button, which shows
//! how things are now. Where an action stays possible after it is done, as a change of time does, the
//! link has the field `was`: a count that the action changes. If a colleague makes the action possible
//! again, only the browser knows that it has answered, so `script.js` skips the question.

use super::Visit;
use super::resend::copy_id;
use crate::model::lifecycle::Status;
use crate::operations::messages::queries::show::Story;
use crate::store::inbox::Did;

/// The value of `was` for a message. A look at its text changes nothing.
pub(super) fn count_actions(story: &Story) -> usize {
    let entries = story.audit.iter();
    entries.filter(|one| one.did != Did::Show.as_str()).count()
}

impl Visit<'_> {
    /// Whether the browser has opened this question. Otherwise it follows a refused form, and has to
    /// say so even if nothing is left to ask.
    pub(super) fn is_opened(&self) -> bool {
        self.head.method != "POST"
    }

    /// Whether the count in the link's field `was` is no longer true.
    pub(super) fn has_changed_since_link(&self, count: usize) -> bool {
        self.is_opened() && self.number("was").is_some_and(|was: usize| was != count)
    }

    /// Whether the action that the path names is still to be done. Its dry run may yet deny it, and
    /// the question then says why.
    pub(super) fn has_question_about(&self, story: &Story) -> bool {
        if self.has_changed_since_link(count_actions(story)) {
            return false;
        }

        let is_undecided = matches!(story.message.status, Status::Held | Status::Parked);
        match self.head.path() {
            "/release" | "/replace" => is_undecided,
            "/now" => is_undecided || story.offers("release"),
            "/resend" => copy_id(story).is_none(),
            path => story.offers(path.trim_start_matches('/')),
        }
    }
}
