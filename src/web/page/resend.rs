//! Sends a copy of a message that provably did not reach the customer, or of all such messages in a
//! list.

use minijinja::{Value, context};
use onceward_wire::Answer;

use super::trials::trial_url;
use super::words::full_stop;
use super::{Visit, redirect, url_encode};
use crate::engine::destination::NextTrial;
use crate::model::message::{Class, MessageId};
use crate::model::reason::{Reason, ReasonCode};
use crate::operations::messages::actions::resend::Resent;
use crate::operations::messages::queries::queue::Summary;
use crate::operations::messages::queries::show::Story;
use crate::operations::{Filter, Refusal, Resend};
use crate::store::inbox::record::relation;
use crate::store::inbox::{self, AuditEntry, Did};
use crate::wording::reasons::is_vendors_opt_out;

const SKIPPED_SHOWN: usize = 10;

pub(super) fn copy_id(story: &Story) -> Option<&str> {
    let is_resend = |entry: &&AuditEntry| entry.did == Did::Resend.as_str();
    story.audit.iter().find(is_resend)?.after.as_deref()
}

pub(super) fn original_id(story: &Story) -> Option<&str> {
    let is_copy = |entry: &&AuditEntry| entry.did == Did::Copy.as_str();
    story.audit.iter().find(is_copy)?.before.as_deref()
}

impl Visit<'_> {
    pub(super) fn ask_to_resend(&self) -> Result<Answer, Refusal> {
        if self.field("id").is_some() {
            return self.ask();
        }

        // The action covers only what had failed when the question was asked.
        let as_of = inbox::last_change(&*self.operator.read()?)?;
        let plan = self.run(&Resend {
            dry_run: true,
            lost_fallbacks_max: Some(u32::MAX),
            ..self.resend_all(as_of)?
        })?;
        let result = &plan.result;
        let has_news = result.changed + result.left + result.skipped + plan.opted_out() > 0;
        if self.is_opened() && !has_news {
            return Ok(redirect(&self.url_of_failures()));
        }

        let values = context! { fields => vec![("as_of", as_of)], ..self.resend_facts(&plan) };
        Ok(self.render("resend.html", values))
    }

    /// Why a message can be sent again although the vendor has said that its customer opted out.
    pub(super) fn explain_vendors_opt_out(&self, one: &Summary) -> Result<Option<&str>, Refusal> {
        let report = self.failure_report(&*self.operator.read()?, one)?;
        let reason = match &report {
            Some(report) => Reason {
                code: report.reason_code.unwrap_or(ReasonCode::Other),
                detail: report.text.as_deref().unwrap_or_default(),
            },
            None => Reason::parse(one.reason.as_deref().unwrap_or_default()),
        };
        if !is_vendors_opt_out(reason) {
            return Ok(None);
        }

        let is_notice = one.class != Class::Advertising.as_str();
        Ok(Some(
            if is_notice && self.refuses_only_advertising(&one.full_recipient) {
                self.words.say(
                "The opt-out on record covers only advertising, so this notice can be sent again. The vendor may block it again.",
                "등록된 수신 거부는 광고에만 적용되므로 이 안내 메시지는 다시 보낼 수 있습니다. 다만 업체가 다시 차단할 수 있습니다.",
            )
            } else {
                self.words.say(
                "No opt-out on record covers this message, so it can be sent again. The vendor may block it again.",
                "이 메시지에 적용되는 수신 거부가 등록되어 있지 않아 다시 보낼 수 있습니다. 다만 업체가 다시 차단할 수 있습니다.",
            )
            },
        ))
    }

    fn resend_all(&self, as_of: i64) -> Result<Resend, Refusal> {
        let selection = self.selected_failures()?;
        let all = Some(Filter {
            as_of: Some(as_of),
            ..selection
        });
        Ok(Resend {
            all,
            is_on_page: true,
            lost_fallbacks_max: self.waived_fallbacks(),
            ..Resend::default()
        })
    }

    /// For how many messages the question has said that a fallback has no report, unless the person
    /// has left those out.
    fn waived_fallbacks(&self) -> Option<u32> {
        if self.field("only_confirmed").is_some() {
            return None;
        }
        self.field("lost_fallbacks")?.parse().ok()
    }

    /// The screen that has "Send all again".
    fn url_of_failures(&self) -> String {
        match self.field("batch") {
            Some(batch) => format!("/batches?batch={}", url_encode(batch)),
            None if self.field("account").is_some() => "/".to_owned(),
            None => self.list_url(),
        }
    }

    fn resend_facts(&self, resent: &Resent) -> Value {
        let changed = &resent.result;
        let kinds = resent.kinds.iter();
        let kinds = kinds.map(|(kind, count)| (self.words.kind_name(kind).to_owned(), *count));
        let skips = changed.skipped_messages.iter().map(|one| &one.message);
        let repeated = Vec::from_iter(resent.repeated.iter().map(|(id, _)| id.clone()));
        let explained = [&resent.out_of_date, &resent.unwanted, &repeated];
        let other_skips = skips.filter(|id| !explained.iter().any(|ids| ids.contains(id)));
        let is_for_account = self.field("account").is_some();
        let back = self.url_of_failures();
        let stopped = self.words.all_stopped(&self.overview).map(full_stop);

        // The card has only this button, so whoever resends nothing still needs a way to a trial.
        let may_resend_none = changed.changed == resent.lost_fallbacks;
        let can_try = |to: &&str| matches!(self.next_trial(to), Some(NextTrial::OnRequest(_)));
        let trial = self
            .field("to")
            .filter(|_| may_resend_none)
            .filter(can_try)
            .map(trial_url);

        context! {
            stopped, back, is_for_account,
            only_trial => trial,
            held => changed.may_repeat,
            held_copies => changed.newly_held.len(),
            hold_reasons => self.describe_new_holds(changed),
            kinds => Vec::from_iter(kinds),
            destinations => Vec::from_iter(resent.destinations.keys().cloned()),
            count => changed.changed,
            lost_fallbacks => resent.lost_fallbacks,
            left => (changed.left - changed.stopped).saturating_sub(resent.unasked),
            stopped_meanwhile => changed.stopped,
            overtaken => changed.overtaken,
            opted_out => resent.opted_out(),
            unasked => resent.unasked,
            overnight => resent.overnight,
            morning => self.words.at(resent.morning_ms),
            skipped => changed.skipped,
            skipped_links => self.message_links(other_skips.take(SKIPPED_SHOWN)),
            out_of_date => resent.out_of_date.len(),
            out_of_date_links => self.message_links(resent.out_of_date.iter().take(SKIPPED_SHOWN)),
            unwanted => resent.unwanted.len(),
            unwanted_links => self.message_links(resent.unwanted.iter().take(SKIPPED_SHOWN)),
            repeated => resent.repeated.len(),
            repeated_links => self.message_links(repeated.iter().take(SKIPPED_SHOWN)),
            oldest => self.words.long_span(resent.oldest_ms),
            cancelled_originals => changed.cancelled_originals,
            batch => self.field("batch"),
        }
    }

    /// Resends all listed messages, or one. For one, it redirects to the copy, even if an earlier
    /// click created it.
    pub(super) fn resend(&self) -> Result<Answer, Refusal> {
        if self.field("id").is_none()
            && let Some(as_of) = self.field("as_of").and_then(|as_of| as_of.parse().ok())
        {
            let were_due = self.due_trials();
            let resent = self.run(&self.resend_all(as_of)?)?;
            let trials = self.start_trials_for(&resent, &were_due);
            let mut fallbacks = self.operator.settings.fallbacks.iter();
            let has_fallback =
                fallbacks.any(|one| resent.destinations.contains_key(&one.route.destination));
            let values =
                context! { trials, has_fallback, is_done => true, ..self.resend_facts(&resent) };
            return Ok(self.render("resend.html", values));
        }

        let id = self.field("id").unwrap_or_default();
        let who = &self.login.who;
        let resend = Resend {
            messages: vec![id.to_owned()],
            lost_fallbacks_max: self.waived_fallbacks(),
            ..Resend::default()
        };
        if let Err(denial) = resend.apply_to_one(self.operator, who) {
            return self.denied(denial);
        }

        let original = self.named_record()?.map(|record| record.message.message_id);
        let copy = relation::copy_id(&original.unwrap_or_else(|| MessageId::new(id)));
        Ok(redirect(&self.message_url(copy.as_str())))
    }
}
