//! The page of one message: its status, timeline and available actions.

use minijinja::context;
use minijinja::value::{Serde, Value};
use onceward_wire::Answer;

use super::words::{full_stop, has_generated_key, say};
use super::{Visit, resend};
use crate::model::lifecycle::Status;
use crate::model::problem::ProblemKind;
use crate::model::reason::{self, Reason, ReasonCode, legacy};
use crate::operations::messages::show::Story;
use crate::operations::{Action, Refusal, Request, Show};
use crate::store::inbox::lists::update::OUTDATED;
use crate::store::inbox::{Attempt, AuditEntry, Did};
use crate::store::outbox::OWN;

/// A timeline entry: time, icon, text and details.
type Step<'a> = (i64, &'a str, String, Vec<String>);

impl Visit<'_> {
    /// `reveal` shows the number and the text, and is recorded in the audit log.
    pub(super) fn story(&self, reveal: bool) -> Result<Answer, Refusal> {
        let words = self.words;
        let message = self.field("id").unwrap_or_default().to_owned();
        let source = self.field("source").map(str::to_owned);
        let story = Show {
            message,
            source,
            reveal,
        }
        .answer(self.operator, &self.login.who)?;
        let one = &story.message;
        let can = |action: &str| story.you_can.iter().any(|choice| choice.action == action);
        let asked = one.asked_at_ms.unwrap_or(one.updated_at_ms);
        let payload = story
            .details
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
        Ok(self.render(
            "story.html",
            context! {
                id => one.message_id.as_str(), meant => self.meant(&one.message_id, self.shown()),
                batch => one.batch(), message => Serde(one), details => Serde(&story.details),
                why => full_stop(&words.reason(one.reason.as_deref())), waits => full_stop(&words.waits(one, &self.overview)),
                elsewhere => one.agent.as_deref().map(|agent| words.elsewhere(agent)),
                delivered_at => delivered.map(|report| words.at(report.at_ms)).unwrap_or_default(),
                reads => payload.as_ref().and_then(text_in), requests => story.attempts.len(),
                list => Some(self.meant("", self.shown())).filter(|list| !list.is_empty()),
                program => Some(one.source.as_str()).filter(|source| *source != OWN),
                is_kept => one.status.needs_a_person(),
                asked => words.day(asked) + &words.time(asked, words.say(", %H:%M:%S", " %H:%M:%S")),
                can_release => can("release"), can_cancel => can("cancel"), can_hold => can("hold"),
                can_reschedule => can("reschedule"),
                can_resend => can("resend"), copy => resend::copy_id(&story), copy_of => resend::original_id(&story),
                conflict => self.conflict(&story, reveal)?, call => self.call(one)?,
                can_handle => !problems.is_empty(), to_call => problems.contains(&ProblemKind::ToCall), is_overdue,
                is_too_late => story.details.expires_at_ms.is_some_and(|deadline_ms| deadline_ms <= words.now_ms),
                kind => words.kind_name(&one.kind), has_generated_key => has_generated_key(one),
                send_time => words.day_at(self.send_time(one)?),
                steps => self.steps(&story),
            },
        ))
    }

    /// The timeline of requests, reports and operator actions.
    fn steps(&self, story: &Story) -> Vec<Value> {
        let words = self.words;
        let mut steps = vec![self.begin(story)];
        story
            .attempts
            .iter()
            .for_each(|attempt| steps.extend(self.request(&story.message.destination, attempt)));
        let mut arrived = false;
        for report in &story.reports {
            let text = report.text.as_deref().unwrap_or_default();
            let code = report
                .code
                .as_ref()
                .map(|code| say!(words, "code {code}: {text}", "업체 코드 {code}"));
            let meaning = report
                .reason_code
                .map(|code| words.explain(Reason { code, detail: text }));
            let details = meaning.into_iter().chain(code).collect();
            steps.push(match report.delivery.as_deref() {
                // Some vendors report a delivery twice.
                Some("DELIVERED") if std::mem::replace(&mut arrived, true) => continue,
                Some("DELIVERED") => (
                    report.at_ms,
                    "delivered",
                    say!(words, "It was delivered", "고객에게 도착"),
                    Vec::new(),
                ),
                Some(_) => (
                    report.at_ms,
                    "cross",
                    say!(words, "It was not delivered", "도착하지 않음"),
                    details,
                ),
                None => (
                    report.at_ms,
                    "inbox",
                    say!(words, "The vendor reported", "업체 결과 수신"),
                    details,
                ),
            });
        }
        steps.extend(story.audit.iter().map(|action| self.action(action)));
        steps.sort_by_key(|(at_ms, ..)| *at_ms);
        let mut last = words.day(words.now_ms);
        let mut rows: Vec<Value> = Vec::new();
        for (at_ms, icon, text, details) in steps {
            let time = words.time(at_ms, "%H:%M:%S");
            let day = words.day(at_ms);
            let new_day = (day != last).then(|| day.clone());
            last = day;
            rows.push(context! { time, new_day, icon, text, details });
        }
        let now = match story.message.status {
            _ if story.message.agent.is_some() => words.happened(&story.message, &self.overview),
            Status::Error => say!(
                words,
                "Waiting for the vendor’s answer",
                "업체의 답변을 기다리는 중"
            ),
            Status::Held | Status::Parked => {
                say!(words, "Waiting for your decision", "결정을 기다리는 중")
            }
            Status::Pending | Status::Sending => words.happened(&story.message, &self.overview),
            _ => return rows,
        };
        rows.push(context! { time => words.say("Now", "지금"), icon => "clock", text => now });
        rows
    }

    fn begin(&self, story: &Story) -> Step<'static> {
        let source = &story.message.source;
        let text = match source.as_str() {
            _ if story.message.batch().is_some() => {
                say!(self.words, "Uploaded in a list", "명단으로 등록")
            }
            _ if has_generated_key(&story.message) => {
                say!(self.words, "Written on this page", "이 페이지에서 등록")
            }
            OWN => say!(self.words, "Requested by an application", "발송 요청"),
            _ => say!(
                self.words,
                "Requested by {source}",
                "{source}에서 발송 요청"
            ),
        };
        (story.message.created_at_ms, "inbox", text, Vec::new())
    }

    fn request(&self, to: &str, attempt: &Attempt) -> [Step<'static>; 2] {
        let words = self.words;
        let reason = attempt.reason.as_deref();
        let took_ms = (attempt.connect_us + attempt.answer_us) / 1_000;
        let waited = words.long_span(took_ms);
        let why = || Some(words.reason(reason));
        let unsure = || {
            Some(say!(
                words,
                "It may or may not have been sent.",
                "발송 여부를 알 수 없습니다."
            ))
        };
        let (icon, text, detail) = match attempt.outcome.as_str() {
            "ACCEPTED" => (
                "check",
                say!(words, "The vendor accepted it", "업체가 접수함"),
                None,
            ),
            "REJECTED" => (
                "cross",
                say!(words, "The vendor rejected it", "업체가 거절함"),
                why(),
            ),
            "NOT_SENT" => (
                "again",
                say!(words, "It was not sent", "발송되지 않음"),
                why(),
            ),
            _ if attempt.reason_code == Some(ReasonCode::Timeout) => (
                "unknown",
                say!(words, "No response for {waited}", "{waited} 동안 응답 없음"),
                unsure(),
            ),
            _ => (
                "unknown",
                say!(words, "No clear answer", "응답이 불명확함"),
                unsure(),
            ),
        };
        // Staff need the vendor's own response when they contact it.
        let answer = reason
            .zip(attempt.http_status)
            .map(|(reason, status)| match &attempt.code {
                _ if !words.ko => reason::detail(reason).to_owned(),
                Some(code) if *code != status.to_string() => {
                    format!("업체 코드 {code} (HTTP {status})")
                }
                _ => format!("HTTP {status}"),
            });
        [
            (
                attempt.started_at_ms,
                "arrow",
                say!(words, "Passed to {to}", "{to} 채널로 전달"),
                Vec::new(),
            ),
            (
                attempt.started_at_ms + took_ms,
                icon,
                text,
                detail.into_iter().chain(answer).collect(),
            ),
        ]
    }

    fn action(&self, action: &AuditEntry) -> Step<'static> {
        let words = self.words;
        let known = Did::parse(&action.did);
        if let (Some(Did::Failover), Some(from), Some(to)) = (known, &action.before, &action.after)
        {
            let text = say!(
                words,
                "Moved from {from} to {to}",
                "{from} 채널에서 {to} 채널로 전환"
            );
            let why = say!(
                words,
                "{from} was unavailable.",
                "{from} 채널을 사용할 수 없었습니다."
            );
            return (action.at_ms, "skip", text, vec![why]);
        }
        let answer = match action.after.as_deref() {
            Some("SENT") => words.say("Sent", "발송했음"),
            Some("PENDING") => words.say("Never received", "받은 적 없음"),
            _ => words.say("Rejected", "거절했음"),
        };
        let is_outdated = action.note.as_deref() == Some(OUTDATED);
        let did = match known {
            Some(Did::Cancel | Did::LateCancel) if is_outdated => say!(
                words,
                "updated the list, which made this message out of date",
                "명단을 다시 올려 이 안내가 맞지 않게 됨"
            ),
            Some(Did::Hold) => say!(words, "put it on hold", "확인 대기로 돌림"),
            Some(Did::Release) => say!(words, "decided to send it", "보내기로 결정"),
            Some(Did::Cancel) => say!(words, "cancelled it", "보내지 않기로 결정"),
            Some(Did::LateCancel) => {
                say!(
                    words,
                    "asked to cancel it after sending had begun",
                    "발송이 시작된 뒤 취소 요청"
                )
            }
            Some(Did::Overrule) => {
                say!(
                    words,
                    "accepted that it may have been sent before",
                    "이미 발송되었을 수 있음을 확인"
                )
            }
            Some(Did::UpdateRow) => say!(
                words,
                "updated it from a new file",
                "명단을 다시 올려 내용 반영"
            ),
            Some(Did::RemoveRow) => {
                say!(words, "removed its row from the list", "명단에서 빠져 취소")
            }
            Some(Did::SendOne) => say!(words, "wrote this message", "메시지 작성"),
            Some(Did::Reschedule) => say!(words, "changed the time", "발송 시각 변경"),
            Some(Did::Settle | Did::Lookup) => {
                say!(
                    words,
                    "recorded the vendor’s answer: {answer}",
                    "업체 답변 기록: {answer}"
                )
            }
            Some(Did::Erase) => say!(words, "erased the number and text", "번호와 내용 삭제"),
            Some(Did::Resend) => say!(words, "decided to send it again", "재발송하기로 결정"),
            Some(Did::Copy) => say!(
                words,
                "created this copy to send it again",
                "재발송 메시지로 등록"
            ),
            Some(Did::Handled) => {
                let problem = action.after.as_deref().and_then(ProblemKind::parse);
                let problem = problem
                    .map(|kind| words.problem_heading(kind))
                    .unwrap_or_default();
                say!(
                    words,
                    "marked it as handled ({problem})",
                    "처리 완료({problem})"
                )
            }
            Some(Did::Show) => say!(words, "viewed the number and text", "번호와 내용 확인"),
            _ => action.did.clone(),
        };
        // The agent itself records lookups, with an English note.
        if words.ko && known == Some(Did::Lookup) {
            return (
                action.at_ms,
                "person",
                format!("업체 자동 조회 결과: {answer}"),
                Vec::new(),
            );
        }
        let who = words.person(&action.who);
        let note = action
            .note
            .as_deref()
            .filter(|_| !is_outdated)
            .map(|note| match note {
                legacy::ASKED => words.say("asked the vendor", "업체에 직접 확인").to_owned(),
                note => note.to_owned(),
            });
        (
            action.at_ms,
            "person",
            say!(words, "{who} {did}", "{who}: {did}"),
            note.into_iter().collect(),
        )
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
