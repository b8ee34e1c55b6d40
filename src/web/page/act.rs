//! Actions on the page. A GET shows a confirmation form, which posts back to the same URL, whose
//! query selects the messages.

mod outlook;

use minijinja::context;
use onceward_wire::Answer;

use super::back::count_actions;
use super::words::full_stop;
use super::{Privacy, Visit, redirect};
use crate::model::lifecycle::Status;
use crate::model::reason::markers;
use crate::operations::messages::actions::cancel::upload_again;
use crate::operations::messages::actions::denial::Denial;
use crate::operations::messages::actions::outcome::Changed;
use crate::operations::messages::actions::resend::Resent;
use crate::operations::messages::queries::queue::Summary;
use crate::operations::messages::queries::show::Story;
use crate::operations::{
    Action, Change, Fate, Filter, Kind, Queue, Refusal, Replace, Request, Resend, Settle, Show,
};

const OTHERS_SHOWN: u32 = 10;

impl Visit<'_> {
    /// The confirmation form of the action that the path names.
    pub(super) fn ask(&self) -> Result<Answer, Refusal> {
        let Some(id) = self.field("id") else {
            return self.ask_about_all();
        };
        let story = self.show(&Show::of(id))?;
        let back = self.message_url(&story.message.message_id);
        if !self.has_question_about(&story) {
            return Ok(redirect(&back));
        }

        let Resent {
            result: plan,
            lost_fallbacks,
            repeated,
            corrected,
            of_held_lists,
            ..
        } = match self.dry_run(id, &story) {
            Ok(plan) => plan,
            Err(denial) => return self.denied(denial),
        };

        let words = self.words;
        let path = self.head.path();
        let one = &story.message;

        let mut reason = one
            .reason
            .as_ref()
            .map(|reason| full_stop(&words.reason(Some(reason))));
        if self.is_fixed(one, story.offers("release")) {
            reason = reason.map(|reason| words.fixed(&reason));
        }
        if let Some(returned) = self.explain_return(one)? {
            reason = Some(returned);
        }
        if let Some(why) = self.why_undelivered(&*self.operator.read()?, one)? {
            reason = Some(full_stop(&why));
        }

        let planned_ms = story.details.not_before_ms;
        let has_missed_its_time = path == "/release"
            && (one.created_at_ms + 1..words.now_ms).contains(&planned_ms)
            && story.offers("reschedule");
        let what = format!(
            "{} · {}",
            words.label(one),
            words.day_at(self.send_time(one)?)
        );
        let then = self.after_release(one, &plan)?;
        let to = one.recipient.as_str();
        let fate = self.field("fate");
        let sends = matches!(path, "/release" | "/now" | "/replace");
        let conflict = if sends {
            self.conflict(&story, Privacy::Masked)?
        } else {
            None
        };
        let beside = match conflict {
            None if sends && plan.has_other_versions => Some(self.versions_beside(one, &plan)?),
            _ => None,
        };
        let still_waiting = if path == "/cancel" {
            self.version_still_waiting(one, plan.freed_originals > 0)?
        } else {
            None
        };

        let values = context! {
            still_waiting, beside, lost_fallbacks,
            overtaken => self.warn_of_overtaken(&plan),
            same_text => self.message_links(repeated.first().map(|(_, other)| other)).pop(),
            was => count_actions(&story),
            opt_out_scope => self.explain_vendors_opt_out(one)?,
            is_wiped => one.is_wiped,
            is_corrected => !corrected.is_empty(),
            passes_list_hold => !of_held_lists.is_empty(),
            is_second => conflict.is_some() && plan.has_other_versions,
            new_holds => self.describe_new_holds(&plan),
            notes => self.describe_departures(&plan.departures),
            missed_time => has_missed_its_time.then(|| words.day_at(planned_ms)),
            may_repeat => one.in_doubt && sends,
            others => self.other_reminders(one)?,
            relying => upload_again(&plan.relying).map(|remark| self.remark(&remark)),
            conflict, id, path, fate, to, what, reason, then, back
        };
        if path == "/now" && one.appointment().is_some() {
            return self.ask_to_send_reminder(&story, values);
        }
        Ok(self.render("one.html", values))
    }

    /// The command's own dry run. It says what the action would do, or why it would be denied,
    /// because a stale page can still have its button.
    fn dry_run(&self, id: &str, story: &Story) -> Result<Resent, Denial> {
        let who = &self.login.who;
        let messages = vec![story.message.message_id.clone()];

        let action = match self.head.path() {
            "/release" => Action::Release,
            "/now" => Action::ReleaseNow,
            "/cancel" => Action::Cancel,
            "/replace" => {
                let change = Change {
                    dry_run: true,
                    ..self.replacement(id)?
                };
                return Ok(self.on_one(&Replace::new(change))?.into());
            }
            "/resend" => {
                let resend = Resend {
                    lost_fallbacks_max: Some(1),
                    messages,
                    dry_run: true,
                    ..Resend::default()
                };
                return resend.apply_to_one(self.operator, who);
            }
            _ => return Ok(Resent::default()),
        };

        let change = Change {
            action,
            messages,
            dry_run: true,
            ..Change::default()
        };
        Ok(self.on_one(&change)?.into())
    }

    /// Runs an action that names one message.
    pub(super) fn on_one(
        &self,
        request: &impl Request<Answer = Changed>,
    ) -> Result<Changed, Denial> {
        request
            .answer(self.operator, &self.login.who)?
            .or_denial(self.operator)
    }

    /// The URL and label of the customer's other waiting reminders. A customer who cancels by phone
    /// may have a second one in another list.
    fn other_reminders(&self, one: &Summary) -> Result<Vec<(String, String)>, Refusal> {
        if self.head.path() != "/cancel" || one.batch().is_none() {
            return Ok(Vec::new());
        }
        let record = self.record_of(&one.message_id)?;
        let Some(record) = record.filter(|record| !record.wiped) else {
            return Ok(Vec::new());
        };

        let filter = Filter {
            to: Some(record.message.recipient),
            states: Action::Cancel.states().to_vec(),
            ..Filter::default()
        };
        let page = self.run(&Queue {
            filter,
            after: None,
            limit: OTHERS_SHOWN,
        })?;

        let waiting = self.concealed(page);
        let others = waiting
            .messages
            .iter()
            .filter(|other| other.message_id != one.message_id && other.batch().is_some())
            .map(|other| (self.message_url(&other.message_id), self.words.label(other)));
        Ok(others.collect())
    }

    pub(super) fn change(&self, action: Action) -> Result<Answer, Refusal> {
        let Some(id) = self.field("id") else {
            return self.change_all(action);
        };

        let change = Change {
            action,
            messages: vec![id.to_owned()],
            is_confirmed: true,
            ..Change::default()
        };
        let outcome = self.on_one(&change);
        self.go_to(outcome, &self.message_url(id))
    }

    pub(super) fn replace(&self) -> Result<Answer, Refusal> {
        let id = self.field("id").unwrap_or_default();
        let replace = Replace::new(self.replacement(id)?);
        let outcome = self.on_one(&replace);
        self.go_to(outcome, &self.message_url(id))
    }

    /// The release of a correction. An overdue one goes at once, as its confirmation form has said.
    fn replacement(&self, id: &str) -> Result<Change, Refusal> {
        // One that is released already, as by the first of two clicks, keeps its time.
        let is_queued = self
            .named_record()?
            .is_some_and(|record| record.status == Status::Pending);
        let action = match self.way_to_send(id)? {
            Some(action) if !is_queued => action,
            _ => Action::Release,
        };

        Ok(Change {
            action,
            messages: vec![id.to_owned()],
            is_confirmed: true,
            ..Change::default()
        })
    }

    pub(super) fn settle(&self) -> Result<Answer, Refusal> {
        let fate = match self.field("fate") {
            Some("sent") => Fate::Sent,
            Some("failed") => Fate::Failed,
            Some("not_sent") if self.field("asked").is_some() => Fate::NotSent,
            None => {
                let text = self.words.say(
                    "Nothing was recorded or sent. Go back, and choose the vendor’s answer: “Sent”, “Rejected” or “Never received”.",
                    "기록하거나 발송하지 않았습니다. 돌아가서 업체 답변에 맞게 ‘발송했음’, ‘거절했음’, ‘업체에 접수되지 않음’ 중 하나를 눌러 주세요.",
                );
                return Err(Refusal::new(Kind::Usage, text));
            }
            _ => {
                let text = self.words.say(
                    "This sends the message again. Ask the vendor first, then tick the box to confirm.",
                    "메시지가 다시 발송됩니다. 먼저 업체에 확인하고 확인란을 선택해 주세요.",
                );
                return Err(Refusal::new(Kind::Usage, text));
            }
        };

        let id = self.field("id").unwrap_or_default();
        if fate == Fate::NotSent && self.field("skips").is_some() && self.would_be_sent_again(id) {
            let text = self.words.say(
                "The opt-out has been lifted meanwhile, so this would send the message again. Nothing was recorded. Open the message again.",
                "그사이 수신 거부가 해제되어 메시지가 다시 발송될 수 있으므로 기록하지 않았습니다. 메시지를 다시 열어 주세요.",
            );
            return Ok(self.refused(Kind::Conflict, text));
        }

        let messages = vec![id.to_owned()];
        let note = Some(markers::ASKED.to_owned());
        let settle = Settle {
            messages,
            source: None,
            fate,
            note,
            dry_run: false,
        };
        let outcome = settle.apply_to_one(self.operator, &self.login.who);
        self.go_to(outcome, &self.message_url(id))
    }

    /// Whether the message has an unknown outcome, and no opt-out covers it.
    fn would_be_sent_again(&self, id: &str) -> bool {
        let story = self.show(&Show::of(id));
        story.is_ok_and(|story| story.message.status == Status::Error && !story.message.opted_out)
    }
}
