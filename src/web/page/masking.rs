//! Masks full numbers where applications and staff have written them: in keys and notes. A login
//! that can act sees them, because it can reveal a number anyway, but not once that is erased.

use super::Visit;
use crate::model::fingerprint::original_key;
use crate::model::recipient;
use crate::operations::messages::queries::queue::Summary;
use crate::operations::messages::queries::show::Story;

impl Visit<'_> {
    /// A text as this login may see it, unless it is a message's. `own` is the recipient that it is
    /// about, or empty.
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

    /// A text of the message to `own`, which is empty once the message is wiped.
    pub(super) fn masked_for(&self, text: &str, own: &str) -> String {
        if own.is_empty() {
            return recipient::masked_in(text, own, self.operator.settings.agent.region);
        }
        self.masked(text, own)
    }

    fn mask_all_for<'t>(&self, texts: impl IntoIterator<Item = &'t mut Option<String>>, own: &str) {
        for text in texts.into_iter().flatten() {
            *text = self.masked_for(text, own);
        }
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

    /// Afterwards, the summary's key no longer finds its message.
    pub(super) fn mask_summary(&self, message: &mut Summary) {
        let own = &message.full_recipient;

        // The rest of a list's key is a hash, and so is the suffix of a conflict.
        if message.batch().is_none() {
            let whole = &message.dedup_key;
            let key = original_key(whole).unwrap_or(whole);
            message.dedup_key = self.masked_for(key, own) + &whole[key.len()..];
        }

        self.mask_all_for([&mut message.reason], own);
        if let Some(row) = &mut message.sheet_row {
            self.mask_all_for([&mut row.key_cell, &mut row.name], own);
        }
    }

    pub(super) fn mask_story(&self, story: &mut Story) {
        self.mask_summary(&mut story.message);

        let own = &story.message.full_recipient;
        self.mask_all_for(story.audit.iter_mut().map(|one| &mut one.note), own);
        self.mask_all_for(story.attempts.iter_mut().map(|one| &mut one.reason), own);
        self.mask_all_for(story.reports.iter_mut().map(|one| &mut one.text), own);
    }
}
