//! The page of one message: its status and available actions. `timeline.rs` has its history.

use minijinja::context;
use minijinja::value::{Serde, Value};
use onceward_wire::Answer;

use super::back::count_actions;
use super::search::is_digits;
use super::words::{full_stop, has_generated_key, key_of, say};
use super::{Privacy, Visit, resend};
use crate::model::lifecycle::Status;
use crate::model::problem::ProblemKind;
use crate::model::reason::{Reason, ReasonCode, Settlement};
use crate::model::reports::Delivery;
use crate::operations::messages::queries::list_origin::is_kept_by_job;
use crate::operations::messages::queries::named::Found;
use crate::operations::messages::queries::queue::Summary;
use crate::operations::messages::queries::show::Story;
use crate::operations::messages::queries::story::Choice;
use crate::operations::messages::queries::successor::Successor;
use crate::operations::{Action, Refusal, Show};
use crate::store::inbox::record::event_group;
use crate::store::inbox::rules::lost_fallback;
use crate::store::inbox::rules::resend::has_invalid_number;
use crate::store::inbox::rules::skips::has_matched_cancellation;
use crate::store::outbox::OWN;

impl Visit<'_> {
    pub(super) fn story(&self, privacy: Privacy) -> Result<Answer, Refusal> {
        let story = self.show(&Show {
            message: self.field("id").unwrap_or_default().to_owned(),
            source: self.field("source").map(str::to_owned),
            reveal: privacy == Privacy::Revealed,
        })?;

        let words = self.words;
        let one = &story.message;
        let details = &story.details;
        let can = |action: &str| story.offers(action);
        let asked = one.asked_at_ms.unwrap_or(one.updated_at_ms);
        let payload = details
            .payload
            .as_deref()
            .and_then(|payload| serde_json::from_str(payload).ok());
        let delivered = story.reports.iter().find(|report| report.is_delivered());
        let problems = self.problems_of(&one.message_id)?;
        let is_overdue =
            can("release") && self.way_to_send(&one.message_id)? == Some(Action::ReleaseNow);
        let is_too_late = details
            .expires_at_ms
            .is_some_and(|deadline_ms| deadline_ms <= words.now_ms);

        let mut why = full_stop(&words.reason(one.reason.as_deref()));
        if self.is_fixed(one, can("release")) {
            why = words.fixed(&why);
        }
        if let Some(returned) = self.explain_return(one)? {
            why = returned;
        }
        let is_corrected = story
            .successor
            .as_ref()
            .is_some_and(|one| one.is_correction);
        let invalid_number = if problems.is_empty() || is_corrected {
            None
        } else {
            self.number_correction(one)?
        };

        let still_waiting = if one.status == Status::Cancelled && story.successor.is_none() {
            self.version_still_waiting(one, false)?
        } else {
            None
        };

        let parked_advice = if can("release") || is_too_late {
            None
        } else if one.status == Status::Held {
            self.fault_of_correction(one)?
        } else {
            self.parked_advice(one)?
        };

        let has_lost_fallback =
            lost_fallback::applies_to(&*self.operator.read()?, &one.message_id)?;
        let can_resend = can("resend") || self.can_waive_fallback(&one.message_id)?;
        let is_unwanted =
            can_resend && has_matched_cancellation(&*self.operator.read()?, &one.message_id)?;

        let opt_out_scope = if can_resend {
            self.explain_vendors_opt_out(one)?
        } else {
            None
        };

        let doubt = self.doubt_about(one);
        let why_undelivered = self.why_undelivered(&*self.operator.read()?, one)?;

        let values = context! {
            why_undelivered => why_undelivered.map(|why| full_stop(&why)),
            no_resend => story.no_resend.as_ref().map(|why| self.remark(why)),
            never_arrived => never_arrived(one),
            id => one.message_id.as_str(),
            meant => self.query(&one.message_id, self.shown()),
            batch => one.batch(),
            message => Serde(one),
            details => Serde(details),
            is_hidden => self.is_hidden(one),
            why, invalid_number, still_waiting,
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
            can_release => can("release") && !one.opted_out,
            can_replace => story.you_can.iter().any(Choice::replaces),
            can_cancel => can("cancel"),
            can_hold => can("hold"),
            can_reschedule => can("reschedule") && !one.opted_out,
            can_resend, is_unwanted, opt_out_scope,
            was => count_actions(&story),
            sent_again_at => sent_again_ms(&story).map(|ms| words.at(ms) + &words.time(ms, ":%S")),
            has_lost_fallback,
            successor => story.successor.as_ref().map(|one| self.describe_successor(one, doubt.is_some())),
            other_version => self.other_version(one)?,
            copy => resend::copy_id(&story),
            copy_of => resend::original_id(&story),
            conflict => self.conflict(&story, privacy)?,
            call => self.call(one)?,
            can_handle => !problems.is_empty(),
            to_call => problems.contains(&ProblemKind::ToCall),
            original_goes => self.warn_of_original(one)?,
            parked_advice,
            is_overdue,
            is_too_late,
            kind => words.kind_name(&one.kind),
            key => key_of(one),
            send_time => words.day_at(self.send_time(one)?),
            steps => self.timeline(&story),
            doubt,
            ..self.offer_never_received(one)?
        };
        Ok(self.render("story.html", values))
    }

    /// The heading that answers whether the customer was notified, and the link to that message.
    fn describe_successor(&self, successor: &Successor, is_uncertain: bool) -> Value {
        let words = self.words;
        let message = &successor.message;
        let is_elsewhere = successor.has_other_recipient;
        let yes = if is_elsewhere { "A" } else { "Yes, a" };
        let what = if is_elsewhere {
            words.say("correction to another number", "다른 번호로 고친 메시지")
        } else if successor.is_correction {
            words.say("correction", "고친 메시지")
        } else {
            words.say("resent copy", "재발송한 메시지")
        };

        let title = match (message.status, message.delivery()) {
            (Status::Sent, _) if is_uncertain && successor.has_gone() => {
                say!(words, "A {what} was sent.", "{what}가 발송되었습니다.")
            }
            (Status::Sent, Some(Delivery::Delivered)) => say!(
                words,
                "{yes} {what} was delivered.",
                "{what}가 고객에게 도착했습니다."
            ),
            (Status::Sent, None) if successor.has_gone() => {
                say!(words, "{yes} {what} was sent.", "{what}가 발송되었습니다.")
            }
            (Status::Sent | Status::Failed, _) => say!(
                words,
                "The {what} did not arrive either.",
                "{what}도 도착하지 않았습니다."
            ),
            (Status::Sending, _) => {
                say!(words, "A {what} is being sent.", "{what}가 발송 중입니다.")
            }
            (status, _) if status == Status::Error || message.in_doubt => say!(
                words,
                "A {what} may have been sent.",
                "{what}가 발송되었을 수 있습니다."
            ),
            (Status::Pending, _) if message.opted_out => say!(
                words,
                "The {what} will not be sent: its customer has opted out.",
                "수신 거부 고객이므로 {what}는 발송하지 않습니다."
            ),
            (Status::Pending, _) => say!(
                words,
                "A {what} is waiting to be sent.",
                "{what}가 발송 대기 중입니다."
            ),
            (Status::Held | Status::Parked, _) => say!(
                words,
                "A {what} needs your decision.",
                "{what}가 확인을 기다리고 있습니다."
            ),
            (Status::Error | Status::Cancelled | Status::Expired | Status::Skipped, _) => say!(
                words,
                "The {what} was not sent.",
                "{what}는 발송되지 않았습니다."
            ),
        };

        // Whoever has searched for this number gets this message's own result as the answer.
        let is_about_number = self
            .field("q")
            .is_some_and(|q| is_digits(q) || self.is_number(q));
        context! {
            title,
            answers => !(is_elsewhere && is_about_number),
            id => message.message_id.as_str(),
            is_correction => successor.is_correction,
            to => message.recipient.as_str(),
        }
    }

    /// How to correct a number that the vendor has called invalid, and the correction if one waits.
    fn number_correction(&self, one: &Summary) -> Result<Option<Value>, Refusal> {
        let is_undelivered = one.is_undelivered();
        if one.status != Status::Failed && !is_undelivered {
            return Ok(None);
        }
        let reader = self.operator.read()?;
        let Found::Taken(record) = self.operator.find(&reader, &one.message_id, None)? else {
            return Ok(None);
        };
        if !has_invalid_number(&reader, &record)? {
            return Ok(None);
        }

        let advice = if let Some(batch) = one.batch()
            && is_kept_by_job(&reader, batch)?
        {
            self.words.say(
                "Correct the number in the program that the list comes from.",
                "명단을 가져오는 예약 프로그램에서 번호를 고쳐 주세요.",
            )
        } else if one.batch().is_some() {
            self.words.say(
                "Correct the number in the list, and upload the list again.",
                "명단에서 번호를 고친 뒤 다시 올려 주세요.",
            )
        } else if has_generated_key(one) {
            self.words.say(
                "Write a new message to the right number.",
                "올바른 번호로 메시지를 새로 보내 주세요.",
            )
        } else {
            self.words.say(
                "Correct the number in your application, and have it queue the message again with the same key.",
                "요청한 프로그램에서 번호를 고쳐 같은 키로 다시 요청해 주세요.",
            )
        };

        let members = event_group::members(&reader, &record.source, &record.message.dedup_key)?;
        let correction = members.iter().rfind(|other| other.is_held_conflict());
        let correction = correction.map(|other| other.message.message_id.as_str());
        drop(reader);

        let advice = advice.to_owned() + &self.point_to(self.button_of_correction(one)?);
        Ok(Some(context! { advice, correction }))
    }
}

/// Whether it is FAILED because the vendor never received it, and it could no longer be sent.
pub(super) fn never_arrived(message: &Summary) -> bool {
    let reason = Reason::parse(message.reason.as_deref().unwrap_or_default());
    message.status == Status::Failed && reason.settlement() == Some(Settlement::NotSent)
}

/// When the last request began, if an earlier unknown outcome was settled as never received.
fn sent_again_ms(story: &Story) -> Option<i64> {
    let asked_ms = story.message.asked_at_ms?;
    let was_requeued = story.audit.iter().any(|entry| {
        entry.before.as_deref() == Some(Status::Error.as_str())
            && entry.after.as_deref() == Some(Status::Pending.as_str())
            && entry.at_ms <= asked_ms
    });
    was_requeued.then_some(asked_ms)
}

/// Guesses the customer's text: the first `message` or `text` string in a payload.
pub(super) fn text_in(payload: &serde_json::Value) -> Option<&str> {
    let all = payload.as_object()?;
    let named = ["message", "text"]
        .iter()
        .find_map(|name| all.get(*name)?.as_str());
    named.or_else(|| all.values().find_map(text_in))
}
