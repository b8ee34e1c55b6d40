//! The history of one message: its requests, reports and operator actions, in order of time.

use minijinja::context;
use minijinja::value::Value;

use super::Visit;
use super::story::never_arrived;
use super::words::{has_generated_key, say};
use crate::model::lifecycle::Status;
use crate::model::problem::ProblemKind;
use crate::model::reason::{self, ReasonCode, markers};
use crate::model::reports::Delivery;
use crate::operations::messages::queries::show::Story;
use crate::store::inbox::lists::update::OUTDATED;
use crate::store::inbox::rules::versions::{cancel_note, names_replacement};
use crate::store::inbox::{Attempt, AuditEntry, Did};
use crate::store::outbox::OWN;
use crate::wording::notes;

/// An entry of the timeline.
struct Step {
    at_ms: i64,
    icon: &'static str,
    text: String,
    details: Vec<String>,
}

/// Whether `release --replace` wrote this entry. It cancels a waiting version. It marks a failed one
/// as handled, and cancels it in the same turn so that it is not resent.
fn is_part_of_replacement(story: &Story, action: &AuditEntry) -> bool {
    if !story
        .successor
        .as_ref()
        .is_some_and(|one| one.is_correction)
    {
        return false;
    }
    let is_in_turn = |did: Did| {
        story
            .audit
            .iter()
            .any(|other| other.did == did.as_str() && other.at_ms == action.at_ms)
    };

    match Did::parse(&action.did) {
        Some(Did::Cancel) => names_replacement(cancel_note(story.message.reason.as_deref())),
        Some(Did::LateCancel) => is_in_turn(Did::Handled),
        Some(Did::Handled) => is_in_turn(Did::LateCancel),
        _ => false,
    }
}

impl Visit<'_> {
    /// The rows of the timeline. For an unfinished message, the last says what it waits for.
    pub(super) fn timeline(&self, story: &Story) -> Vec<Value> {
        let words = self.words;
        let mut steps = vec![self.first_step(story)];
        for attempt in &story.attempts {
            steps.extend(self.request_steps(&story.message.destination, attempt));
        }
        steps.extend(self.report_steps(story));
        for action in &story.audit {
            if !is_part_of_replacement(story, action) {
                steps.push(self.action_step(story, action));
            } else if action.did != Did::Handled.as_str() {
                steps.push(self.replacement_step(action));
            }
        }
        steps.extend(self.ending_step(story));
        steps.sort_by_key(|step| step.at_ms);

        let mut last_day = words.day(words.now_ms);
        let mut rows: Vec<Value> = Vec::new();
        for step in steps {
            let time = words.time(step.at_ms, "%H:%M:%S");
            let day = words.day(step.at_ms);
            let new_day = (day != last_day).then(|| day.clone());
            last_day = day;
            rows.push(context! {
                time, new_day,
                icon => step.icon,
                text => step.text,
                details => step.details,
            });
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

    fn report_steps(&self, story: &Story) -> Vec<Step> {
        let words = self.words;
        let mut steps = Vec::new();
        let mut has_arrived = false;

        for report in &story.reports {
            let text = report.text.as_deref().unwrap_or_default();
            let code = report
                .code
                .as_ref()
                .map(|code| say!(words, "code {code}: {text}", "업체 코드 {code}"));
            let meaning = words.report_reason(report);
            let details = meaning.into_iter().chain(code).collect();

            let (icon, text, details) = match report.delivery() {
                // Some vendors report a delivery twice.
                Some(Delivery::Delivered) if has_arrived => continue,
                Some(Delivery::Delivered) => {
                    has_arrived = true;
                    let text = say!(words, "It was delivered", "고객에게 도착");
                    ("delivered", text, Vec::new())
                }
                Some(_) => {
                    let text = say!(words, "It was not delivered", "도착하지 않음");
                    ("cross", text, details)
                }
                None => {
                    let text = say!(words, "The vendor reported", "업체 결과 수신");
                    ("inbox", text, details)
                }
            };
            steps.push(Step {
                at_ms: report.at_ms,
                icon,
                text,
                details,
            });
        }
        steps
    }

    fn first_step(&self, story: &Story) -> Step {
        let words = self.words;
        let source = &story.message.source;
        let text = if story.message.batch().is_some() {
            say!(words, "Uploaded in a list", "명단으로 등록")
        } else if has_generated_key(&story.message) {
            say!(words, "Written on this page", "이 페이지에서 등록")
        } else if source == OWN {
            say!(words, "Requested by an application", "발송 요청")
        } else {
            say!(words, "Requested by {source}", "{source}에서 발송 요청")
        };

        Step {
            at_ms: story.message.created_at_ms,
            icon: "inbox",
            text,
            details: Vec::new(),
        }
    }

    /// The step for an ending that neither a request nor a person's action shows.
    fn ending_step(&self, story: &Story) -> Option<Step> {
        let words = self.words;
        let message = &story.message;
        let status = message.status;
        let is_unsent = matches!(
            status,
            Status::Skipped | Status::Expired | Status::Cancelled
        );
        let is_ending = |action: &AuditEntry| {
            action.after.as_deref() == Some(status.as_str()) && action.before != action.after
        };
        if !is_unsent || story.audit.iter().any(is_ending) {
            return None;
        }

        let (icon, state) = words.state(status, None);
        Some(Step {
            at_ms: message.updated_at_ms.max(message.created_at_ms),
            icon,
            text: state.to_owned(),
            details: vec![words.reason(message.reason.as_deref())],
        })
    }

    /// The start and the outcome of a request.
    fn request_steps(&self, to: &str, attempt: &Attempt) -> [Step; 2] {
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
                say!(words, "Rejected", "거절됨"),
                match attempt.reason_code {
                    // In English, the vendor's own answer follows, and says more.
                    Some(ReasonCode::VendorRejected) => {
                        words.rejection(reason).filter(|_| words.ko)
                    }
                    _ => why(),
                },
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
                _ if !words.ko && !reason::detail(reason).is_empty() => {
                    reason::detail(reason).to_owned()
                }
                Some(code) if *code != status.to_string() => {
                    format!("업체 코드 {code} (HTTP {status})")
                }
                _ => format!("HTTP {status}"),
            });

        let start = Step {
            at_ms: attempt.started_at_ms,
            icon: "arrow",
            text: say!(words, "Passed to {to}", "{to} 발송 업체로 전달"),
            details: Vec::new(),
        };
        let outcome = Step {
            at_ms: attempt.started_at_ms + took_ms,
            icon,
            text,
            details: detail.into_iter().chain(answer).collect(),
        };
        [start, outcome]
    }

    fn replacement_step(&self, action: &AuditEntry) -> Step {
        let who = self.words.person(&action.who);
        let note = action.note.clone().filter(|note| !names_replacement(note));
        Step {
            at_ms: action.at_ms,
            icon: "person",
            text: say!(
                self.words,
                "{who} replaced it with a correction",
                "{who}: 고친 메시지로 대신 보내기로 결정"
            ),
            details: note.into_iter().collect(),
        }
    }

    fn time_change(&self, story: &Story, action: &AuditEntry) -> String {
        let words = self.words;
        let mut changes = story.time_changes.iter();
        let Some(change) = changes.find(|change| change.at_ms == action.at_ms) else {
            return say!(words, "changed the time", "발송 시각 변경");
        };

        let from = words.day_at(change.from_ms);
        let to = words.day_at(change.to_ms.max(change.at_ms));
        say!(
            words,
            "changed the time from {from} to {to}",
            "발송 시각 변경({from} → {to})"
        )
    }

    fn action_step(&self, story: &Story, action: &AuditEntry) -> Step {
        let words = self.words;
        let known = Did::parse(&action.did);
        if known == Some(Did::Failover)
            && let Some(from) = &action.before
            && let Some(to) = &action.after
        {
            let text = say!(
                words,
                "Moved from {from} to {to}",
                "{from} 발송 업체에서 {to} 발송 업체로 전환"
            );
            let why = say!(
                words,
                "{from} was unavailable.",
                "{from} 발송 업체를 사용할 수 없었습니다."
            );
            return Step {
                at_ms: action.at_ms,
                icon: "skip",
                text,
                details: vec![why],
            };
        }

        let answer = match action.after.as_deref() {
            Some("SENT") => words.say("Sent", "발송했음"),
            Some("PENDING") => words.say("Never received", "업체에 접수되지 않음"),
            _ if never_arrived(&story.message) => {
                words.say("Never received", "업체에 접수되지 않음")
            }
            _ => words.say("Rejected", "거절했음"),
        };

        // The agent itself records lookups, with an English note.
        if words.ko && known == Some(Did::Lookup) {
            return Step {
                at_ms: action.at_ms,
                icon: "person",
                text: format!("업체 자동 조회 결과: {answer}"),
                details: Vec::new(),
            };
        }

        let is_outdated = action.note.as_deref() == Some(OUTDATED);
        let did = match known {
            Some(Did::Cancel | Did::LateCancel) if is_outdated => say!(
                words,
                "updated the list, which made this message out of date",
                "명단을 다시 올려 이 안내가 맞지 않게 됨"
            ),
            Some(Did::Hold) => say!(words, "put it on hold", "확인 대기로 돌림"),
            Some(Did::Correct) => say!(
                words,
                "sent another version, so this one was held for a decision",
                "다른 버전을 보내, 이 메시지는 확인 대기"
            ),
            Some(Did::Release) if action.note.as_deref() == Some(markers::FREED) => say!(
                words,
                "decided on its correction, which ended that hold",
                "고친 메시지를 처리해 확인 대기 해제"
            ),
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
                say!(words, "cancelled it by updating a list", "명단을 고쳐 취소")
            }
            Some(Did::SendOne) => say!(words, "wrote this message", "메시지 작성"),
            Some(Did::Reschedule) => self.time_change(story, action),
            Some(Did::Merge) => say!(
                words,
                "joined it with its record from before a restore",
                "복원 전 기록과 합침"
            ),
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
            // The text may not have been hidden at that time.
            Some(Did::Show) if self.is_hidden(&story.message) => {
                say!(words, "pressed “Show”", "‘보기’ 누름")
            }
            Some(Did::Show) => say!(words, "viewed the number and text", "번호와 내용 확인"),
            _ => action.did.clone(),
        };

        let who = words.person(&action.who);
        let note = match action.note.as_deref() {
            None | Some(OUTDATED | markers::FREED) => None,
            Some(markers::ASKED) => Some(words.say("asked the vendor", "업체에 직접 확인")),
            Some(note) => Some(notes::translate(words.language(), note)),
        };
        Step {
            at_ms: action.at_ms,
            icon: "person",
            text: say!(words, "{who} {did}", "{who}: {did}"),
            details: note.map(str::to_owned).into_iter().collect(),
        }
    }
}
