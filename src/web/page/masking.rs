//! Masks full numbers where applications and staff have written them: in keys and notes. A login
//! that can act sees them, because it can reveal a number anyway, but not once that is erased.

use rusqlite::Connection;

use super::Visit;
use crate::model::fingerprint::original_key;
use crate::model::reason;
use crate::model::recipient::{self, is_named_in};
use crate::operations::messages::queries::queue::Summary;
use crate::operations::messages::queries::show::Story;
use crate::store::inbox::Fact;
use crate::store::inbox::privacy::erase::{IN_KEY, IN_NOTES};
use crate::store::inbox::rules::versions::names_replacement;

impl Visit<'_> {
    /// A text as this login may see it. `own` is the recipient that it is about, or empty.
    pub(super) fn masked(&self, text: &str, own: &str) -> String {
        if self.login.may_act {
            return text.to_owned();
        }
        recipient::masked_in(text, own, self.operator.settings.agent.region)
    }

    pub(super) fn mask_all<'t>(
        &self,
        texts: impl IntoIterator<Item = &'t mut Option<String>>,
        own: &str,
    ) {
        for text in texts.into_iter().flatten() {
            *text = self.masked(text, own);
        }
    }

    /// The note of an opt-out, for any login. Nothing records whose number was erased, and an opt-out
    /// outlasts that, so no note shows its own `recipient`.
    pub(super) fn masked_opt_out_note(&self, note: &str, recipient: &str) -> String {
        if !is_named_in(note, recipient) {
            return self.masked(note, "");
        }

        let masked = recipient::masked_in(note, recipient, self.operator.settings.agent.region);
        // An address can be written in other capitals.
        if is_named_in(&masked, recipient) {
            return recipient::masked_by_part(&masked, "");
        }
        self.masked(&masked, "")
    }

    /// Masks the notes of pauses, which several screens show.
    pub(super) fn with_masked_pauses(mut self) -> Self {
        if self.login.may_act {
            return self;
        }

        let all = &mut self.overview;
        let reasons = all.destinations.iter_mut().map(|one| &mut one.reason);
        for note in reasons.chain([&mut all.paused_note]).flatten() {
            *note = recipient::masked_in(note, "", self.operator.settings.agent.region);
        }
        self
    }

    /// A message's key as this login may see it. `own` is its recipient, or empty.
    pub(super) fn masked_key(
        &self,
        inbox: Option<&Connection>,
        message_id: &str,
        whole: &str,
        own: &str,
    ) -> String {
        // The suffix of a conflict is a hash.
        let key = original_key(whole).unwrap_or(whole);
        let shown = if names_erased(inbox, message_id, IN_KEY) {
            without_erased(key)
        } else {
            self.masked(key, own)
        };
        shown + &whole[key.len()..]
    }

    /// Afterwards, the summary's key no longer finds its message.
    pub(super) fn mask_summary(&self, inbox: Option<&Connection>, message: &mut Summary) {
        // The rest of a list's key is a hash.
        if message.batch().is_none() {
            message.dedup_key = self.masked_key(
                inbox,
                &message.message_id,
                &message.dedup_key,
                &message.full_recipient,
            );
        }

        if message.is_wiped
            && message.reason.is_some()
            && names_erased(inbox, &message.message_id, IN_NOTES)
        {
            mask_erased([&mut message.reason]);
        }
        let own = &message.full_recipient;
        self.mask_all([&mut message.reason], own);
        if let Some(row) = &mut message.sheet_row {
            self.mask_all([&mut row.key_cell, &mut row.name], own);
        }
    }

    pub(super) fn mask_story(&self, story: &mut Story) {
        let reader = self.operator.read().ok();
        let inbox = reader.as_deref();
        self.mask_summary(inbox, &mut story.message);

        let mut notes = Vec::from_iter(story.audit.iter_mut().map(|one| &mut one.note));
        notes.extend(story.attempts.iter_mut().map(|one| &mut one.reason));
        notes.extend(story.reports.iter_mut().map(|one| &mut one.text));
        if story.message.is_wiped && names_erased(inbox, &story.message.message_id, IN_NOTES) {
            mask_erased(notes.iter_mut().map(|note| &mut **note));
        }
        self.mask_all(notes, &story.message.full_recipient);
    }
}

/// Whether `erase` has found a number in this place of the message, or the inbox cannot tell.
fn names_erased(inbox: Option<&Connection>, message_id: &str, place: &str) -> bool {
    let places = inbox.and_then(|inbox| Fact::NamesErased.values(inbox, message_id).ok());
    places.is_none_or(|places| places.iter().any(|found| found == place))
}

/// A key that has an erased recipient. If that is neither a number nor an address, nothing shows
/// where it is.
fn without_erased(key: &str) -> String {
    let masked = recipient::masked_by_part(key, "");
    if masked == key { "****".into() } else { masked }
}

fn mask_erased<'t>(notes: impl IntoIterator<Item = &'t mut Option<String>>) {
    for note in notes.into_iter().flatten() {
        // The id in the note of a replacement can have many digits in a row.
        if !names_replacement(reason::detail(note)) && !names_replacement(note) {
            *note = recipient::masked_by_part(note, "");
        }
    }
}
