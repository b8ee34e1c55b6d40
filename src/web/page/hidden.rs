//! `hide_text`: keeps a message's content from every login to the page.
//!
//! # Invariant
//!
//! **Whatever the page shows of a message first passes through [`conceal`].** Of a hidden message,
//! that removes the content, and all that could quote it: the details of reasons, notes, and the
//! vendor's words and codes. Onceward's reason codes remain, and select the page's own sentences.

use super::Visit;
use crate::base::text::remark::Remark;
use crate::config::Settings;
use crate::model::reason::{Holds, NEEDS_KAKAO_CHANNEL, Reason, ReasonCode, markers};
use crate::operations::messages::queries::export::ExportRow;
use crate::operations::messages::queries::queue::{Page, Summary};
use crate::operations::messages::queries::show::Story;
use crate::operations::{Refusal, Show};
use crate::policy::route;
use crate::store::inbox::KeptReport;
use crate::store::inbox::rules::versions::names_replacement;

/// Stands for the note of a hold or a cancellation.
pub(super) const HIDDEN_NOTE: &str = "Its note is hidden";

/// Something about one message that has its content, or can quote it.
pub(super) trait Content {
    fn remove(&mut self);
}

/// Removes the content if the settings hide messages of this kind.
pub(super) fn conceal(settings: &Settings, kind: &str, content: &mut impl Content) {
    if route::hides_text(settings, kind) {
        content.remove();
    }
}

impl Visit<'_> {
    pub(super) fn is_hidden(&self, message: &Summary) -> bool {
        route::hides_text(&self.operator.settings, &message.kind)
    }

    /// The page's only way to run [`Show`].
    pub(super) fn show(&self, request: &Show) -> Result<Story, Refusal> {
        let mut story = self.run(request)?;
        let kind = story.message.kind.clone();
        conceal(&self.operator.settings, &kind, &mut story);
        self.mask_story(&mut story);
        self.name_if_erased(&mut story.message);
        Ok(story)
    }

    pub(super) fn concealed(&self, mut page: Page) -> Page {
        let reader = self.operator.read().ok();
        for message in &mut page.messages {
            conceal(&self.operator.settings, &message.kind.clone(), message);
            self.mask_summary(reader.as_deref(), message);
            self.name_if_erased(message);
        }
        page
    }

    fn name_if_erased(&self, message: &mut Summary) {
        if !message.recipient.is_empty() {
            return;
        }

        // Only the inbox knows whether a message was wiped.
        let is_in_inbox = message.agent.is_none() && !message.in_outbox;
        message.recipient = if is_in_inbox && !message.is_wiped {
            self.words.say("No number", "번호 없음").into()
        } else {
            self.words.say("Number erased", "삭제된 번호").into()
        };
    }
}

impl Content for Story {
    fn remove(&mut self) {
        self.happened.clear();
        self.next.clear();
        self.message.remove();

        let details = &mut self.details;
        details.payload = None;
        details.input = None;
        details.texts.clear();
        details.warnings.clear();
        details.vendor_code = None;
        details.vendor_ref = None;
        for similar in &mut details.resemblances {
            similar.status.clear();
        }

        for attempt in &mut self.attempts {
            attempt.reason = attempt.reason.as_deref().map(without_details);
            attempt.code = None;
        }
        for report in &mut self.reports {
            report.remove();
        }
        for entry in &mut self.audit {
            entry
                .note
                .take_if(|note| note != markers::ASKED && !names_replacement(note));
        }
    }
}

impl Content for Summary {
    fn remove(&mut self) {
        self.reason = self.reason.as_deref().map(without_details);
    }
}

impl Content for KeptReport {
    fn remove(&mut self) {
        self.code = None;
        if let Some(text) = &mut self.text {
            text.clear();
        }
    }
}

impl Content for ExportRow {
    fn remove(&mut self) {
        self.message.remove();
        self.vendor_code = None;
        self.vendor_ref = None;
    }
}

/// The refusal of an action. Its English text can quote a vendor's error. `refusals.rs` replaces those
/// that can quote a payload.
impl Content for Remark {
    fn remove(&mut self) {
        if self.code == "UNVERIFIED" {
            self.text =
                "the vendor could not be asked whether it has the message. Try again later".into();
        }
    }
}

/// A stored reason with only its codes, and those fixed details that select a sentence.
pub(super) fn without_details(stored: &str) -> String {
    let holds = Holds::parse(Some(stored));
    Vec::from_iter(holds.iter().map(without_detail)).join("; ")
}

fn without_detail(reason: Reason<'_>) -> String {
    let code = reason.code;
    match code {
        ReasonCode::Hold if reason.operators_note().is_none() => code.with(reason.detail),
        ReasonCode::Cancel if names_replacement(reason.detail) => code.with(reason.detail),
        ReasonCode::Hold | ReasonCode::Cancel if reason.note().is_some() => code.with(HIDDEN_NOTE),
        ReasonCode::Hold | ReasonCode::Cancel => code.with(markers::NO_NOTE),
        ReasonCode::Report => code.with(Reason::parse(reason.detail).code.with("")),
        _ if reason.settlement().is_some() => {
            code.with(reason.detail.split(" (").next().unwrap_or_default())
        }
        _ if code.with(reason.detail) == markers::NO_FALLBACK_REPORT => code.with(reason.detail),
        _ if reason.lacks_kakao_channel() => code.with(NEEDS_KAKAO_CHANNEL),
        _ => code.with(""),
    }
}
