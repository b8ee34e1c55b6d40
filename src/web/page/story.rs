//! The page of one message: its status and available actions. `timeline.rs` has its history.

use minijinja::context;
use minijinja::value::Serde;
use onceward_wire::Answer;

use super::words::{full_stop, has_generated_key};
use super::{Privacy, Visit, resend};
use crate::model::problem::ProblemKind;
use crate::model::reason::ReasonCode;
use crate::operations::{Action, Refusal, Show};
use crate::store::outbox::OWN;

impl Visit<'_> {
    pub(super) fn story(&self, privacy: Privacy) -> Result<Answer, Refusal> {
        let story = self.run(&Show {
            message: self.field("id").unwrap_or_default().to_owned(),
            source: self.field("source").map(str::to_owned),
            reveal: privacy == Privacy::Revealed,
        })?;

        let words = self.words;
        let one = &story.message;
        let details = &story.details;
        let can = |action: &str| story.you_can.iter().any(|choice| choice.action == action);
        let asked = one.asked_at_ms.unwrap_or(one.updated_at_ms);
        let payload = details
            .payload
            .as_deref()
            .and_then(|payload| serde_json::from_str(payload).ok());
        let delivered = story
            .reports
            .iter()
            .find(|report| report.delivery.as_deref() == Some("DELIVERED"));
        let problems = self.problems_of(&one.message_id)?;
        let is_overdue =
            can("release") && self.way_to_send(&one.message_id)? == Some(Action::ReleaseNow);
        let is_too_late = details
            .expires_at_ms
            .is_some_and(|deadline_ms| deadline_ms <= words.now_ms);

        let values = context! {
            id => one.message_id.as_str(),
            meant => self.query(&one.message_id, self.shown()),
            batch => one.batch(),
            message => Serde(one),
            details => Serde(details),
            why => full_stop(&words.reason(one.reason.as_deref())),
            rejection => words.rejection(one.reason.as_deref()).map(|why| full_stop(&why)),
            is_bare_rejection => one.reason_code == Some(ReasonCode::VendorRejected),
            waits => full_stop(&words.waits(one, &self.overview)),
            elsewhere => one.agent.as_deref().map(|agent| words.elsewhere(agent)),
            delivered_at => delivered.map(|report| words.at(report.at_ms)).unwrap_or_default(),
            reads => payload.as_ref().and_then(text_in),
            requests => story.attempts.len(),
            list => Some(self.query("", self.shown())).filter(|list| !list.is_empty()),
            program => Some(one.source.as_str()).filter(|source| *source != OWN),
            is_kept => one.status.needs_a_person(),
            asked => words.day(asked) + &words.time(asked, words.say(", %H:%M:%S", " %H:%M:%S")),
            can_release => can("release"),
            can_cancel => can("cancel"),
            can_hold => can("hold"),
            can_reschedule => can("reschedule"),
            can_resend => can("resend"),
            copy => resend::copy_id(&story),
            copy_of => resend::original_id(&story),
            conflict => self.conflict(&story, privacy)?,
            call => self.call(one)?,
            can_handle => !problems.is_empty(),
            to_call => problems.contains(&ProblemKind::ToCall),
            is_overdue,
            is_too_late,
            kind => words.kind_name(&one.kind),
            has_generated_key => has_generated_key(one),
            send_time => words.day_at(self.send_time(one)?),
            steps => self.timeline(&story),
        };
        Ok(self.render("story.html", values))
    }
}

/// Guesses the customer's text: the first `message` or `text` string in a payload.
pub(super) fn text_in(payload: &serde_json::Value) -> Option<&str> {
    let all = payload.as_object()?;
    let named = ["message", "text"]
        .iter()
        .find_map(|name| all.get(*name)?.as_str());
    named.or_else(|| all.values().find_map(text_in))
}
