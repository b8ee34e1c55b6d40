//! The form that changes a message's send time.

use minijinja::context;
use onceward_wire::Answer;

use super::words::full_stop;
use super::{Visit, as_refused, redirect};
use crate::operations::text::moment::future;
use crate::operations::{Kind, Refusal, Reschedule, Show};
use crate::store::inbox::actions::requests::VALID_TIMES;

const INPUT_FORMAT: &str = "%Y-%m-%dT%H:%M";

impl Visit<'_> {
    pub(super) fn reschedule_form(&self, problem: Option<&str>) -> Result<Answer, Refusal> {
        let message = self.field("id").unwrap_or_default().to_owned();
        let story = self.show(&Show::of(&message))?;

        let words = self.words;
        let one = &story.message;
        if problem.is_none() && !self.has_question_about(&story) {
            return Ok(redirect(&self.message_url(&one.message_id)));
        }

        let details = &story.details;
        let current = words.time(details.not_before_ms.max(words.now_ms), INPUT_FORMAT);
        let values = context! {
            problem,
            to => one.recipient.as_str(),
            what => words.label(one),
            back => self.message_url(&one.message_id),
            is_held => one.status.needs_a_person(),
            is_reminder => one.appointment().is_some(),
            planned => words.day_at(details.not_before_ms),
            deadline => details.expires_at_ms.map(|ms| words.day_at(ms)),
            chosen => self.field("at").unwrap_or(&current),
            earliest => words.time(words.now_ms, INPUT_FORMAT),
        };
        Ok(self.render("reschedule.html", values))
    }

    pub(super) fn reschedule(&self) -> Result<Answer, Refusal> {
        let words = self.words;
        let id = self.field("id").unwrap_or_default();
        let chosen = future(self.field("at").unwrap_or_default(), &words.zone).ok();
        let Some(not_before_ms) = chosen.filter(|ms| VALID_TIMES.contains(ms)) else {
            let problem = words.say(
                "Choose a date and time in the future.",
                "현재 이후의 날짜와 시각을 선택해 주세요.",
            );
            return self.ask_again(Kind::Usage, problem);
        };

        let record = self.named_record()?;
        if record
            .is_some_and(|record| record.message.not_before_ms / 60_000 == not_before_ms / 60_000)
        {
            return Ok(redirect(&self.message_url(id)));
        }

        let request = Reschedule {
            is_from_application: false,
            message: id.to_owned(),
            not_before_ms,
            source: None,
            note: None,
        };
        match request.decide(self.operator, &self.login.who)?.reason() {
            None => Ok(redirect(&self.message_url(id))),
            reason => self.ask_again(Kind::Conflict, &full_stop(&words.reason(reason))),
        }
    }

    fn ask_again(&self, kind: Kind, problem: &str) -> Result<Answer, Refusal> {
        Ok(as_refused(kind, self.reschedule_form(Some(problem))?))
    }
}
