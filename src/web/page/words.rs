//! The page's wording for messages and their states, in English and Korean. `times.rs` has that for
//! times.

use jiff::tz::TimeZone;
use minijinja::value::Object;

use crate::base::clock::Fault;
use crate::base::text::language::Language;
pub(super) use crate::base::text::language::say;
use crate::lists::{DEFAULT_KIND, SingleMessage};
use crate::model::condition::DestinationCondition;
use crate::model::fingerprint::original_key;
use crate::model::lifecycle::Status;
use crate::model::reason::ReasonCode;
use crate::model::reports::Delivery;
use crate::model::wait::WaitReason;
use crate::operations::destinations::status::DestinationStatus;
use crate::operations::health::status::Overview;
use crate::operations::messages::queries::queue::Summary;
use crate::operations::text::words;
use crate::store::inbox::Load;
use crate::store::inbox::queries::later::Later;

/// Ends a text with one full stop, unless it ends with `?` or `!`.
pub(super) fn full_stop(text: &str) -> String {
    let text = text.trim_end_matches('.');
    let stop = if text.ends_with(['?', '!']) { "" } else { "." };
    format!("{text}{}", stop)
}

/// Whether its key is a hash that means nothing to a person.
pub(super) fn has_generated_key(message: &Summary) -> bool {
    let hash = message
        .dedup_key
        .strip_prefix(SingleMessage::KIND)
        .and_then(|rest| rest.strip_prefix(':')?.get(..24));
    message.batch().is_some()
        || hash.is_some_and(|hash| hash.chars().all(|c| c.is_ascii_hexdigit()))
}

/// The key that the application gave a message, without the suffix of a conflict. `None` if the key
/// was generated.
pub(super) fn key_of(message: &Summary) -> Option<&str> {
    let key = message.dedup_key.as_str();
    (!has_generated_key(message)).then(|| original_key(key).unwrap_or(key))
}

/// The language, time zone and current time of a request.
#[derive(Clone, Debug)]
pub(super) struct Words {
    pub ko: bool,
    pub zone: TimeZone,
    pub now_ms: i64,
}

/// Lets template functions access the words of their request.
impl Object for Words {}

impl Words {
    pub(super) fn say<'a>(&self, english: &'a str, korean: &'a str) -> &'a str {
        self.language().say(english, korean)
    }

    pub(super) fn is_korean(&self) -> bool {
        self.ko
    }

    pub(super) fn language(&self) -> Language {
        if self.ko { Language::Ko } else { Language::En }
    }

    /// Distinguishes a message from others to the same customer. Most keys begin with the kind.
    pub(super) fn label(&self, message: &Summary) -> String {
        if has_generated_key(message) {
            let row = message
                .sheet_row
                .iter()
                .flat_map(|row| [&row.name, &row.key_cell])
                .flatten();
            let at = message
                .sheet_row
                .as_ref()
                .and_then(|row| row.appointment.as_deref())
                .map(|at| self.appointment(at));
            let parts = row
                .chain(&at)
                .map(String::as_str)
                .chain([self.kind(message)]);
            return Vec::from_iter(parts).join(" · ");
        }

        let Summary {
            kind, dedup_key, ..
        } = message;
        let dedup_key = original_key(dedup_key).unwrap_or(dedup_key);
        if dedup_key.starts_with(kind.as_str()) {
            dedup_key.to_owned()
        } else {
            format!("{kind} {dedup_key}")
        }
    }

    /// Names a message in a row that has room for one name.
    pub(super) fn key_or_kind(&self, message: &Summary) -> String {
        if has_generated_key(message) {
            self.kind(message).to_owned()
        } else {
            self.label(message)
        }
    }

    /// What a message is about: its list, or else its kind.
    pub(super) fn kind<'a>(&self, message: &'a Summary) -> &'a str {
        message
            .batch()
            .unwrap_or_else(|| self.kind_name(&message.kind))
    }

    /// Translates the kinds that Onceward itself gives.
    pub(super) fn kind_name<'a>(&self, kind: &'a str) -> &'a str {
        match kind {
            DEFAULT_KIND => self.say("List", "명단 발송"),
            SingleMessage::KIND => self.say("Single message", "한 건 보내기"),
            kind => kind,
        }
    }

    /// A name from the audit log. The creator of a login follows its name so that nobody can pose
    /// as another, but root always could.
    pub(super) fn person<'a>(&self, who: &'a str) -> &'a str {
        match who {
            "root" => self.say("Administrator", "서버 담당자"),
            "restore" if self.ko => "데이터 복원",
            "report" if self.ko => "업체 결과",
            "API token" if self.ko => "연동 프로그램",
            who if self.ko && who.starts_with("application (") => "연동 프로그램",
            who => who.strip_suffix(" (root)").unwrap_or(who),
        }
    }

    /// The icon and the name of a message's state.
    pub(super) fn state(
        &self,
        status: Status,
        delivery: Option<Delivery>,
    ) -> (&'static str, &'static str) {
        let (icon, english, korean) = match (status, delivery) {
            (Status::Sent, Some(Delivery::Delivered)) => ("delivered", "Delivered", "도착"),
            (Status::Sent, Some(Delivery::Undelivered)) => ("cross", "Not delivered", "미도착"),
            (Status::Sent, _) => ("check", "Sent", "발송"),
            (Status::Pending, _) => ("clock", "Waiting", "대기"),
            (Status::Sending, _) => ("arrow", "Sending", "발송 중"),
            (Status::Failed, _) => ("cross", "Rejected", "거절"),
            (Status::Error, _) => ("unknown", "Outcome unknown", "결과 미확인"),
            (Status::Parked, _) => ("parked", "Parked", "발송 보류"),
            (Status::Held, _) => ("held", "On hold", "확인 대기"),
            (Status::Skipped, _) => ("skip", "Skipped", "제외"),
            (Status::Expired, _) => ("hourglass", "Expired", "기한 지남"),
            (Status::Cancelled, _) => ("slash", "Cancelled", "취소"),
        };
        (icon, if self.ko { korean } else { english })
    }

    /// Why a message waits, if all sending is stopped.
    pub(super) fn all_stopped(&self, overview: &Overview) -> Option<&'static str> {
        let is_stopped = overview.fault.is_some() || overview.paused_at_ms.is_some();
        is_stopped.then(|| {
            self.say(
                "Waiting until sending is started again",
                "발송을 시작할 때까지 기다립니다",
            )
        })
    }

    /// The sentences on the messages that are not due now.
    pub(super) fn due_later(&self, later: &Later) -> String {
        let wait = |count| if count == 1 { "waits" } else { "wait" };
        let mut sentences = Vec::new();

        if let count @ 1.. = later.for_kind {
            let wait = wait(count);
            sentences.push(say!(
                self,
                "{count} {wait} after unknown outcomes of the same kind.",
                "{count}건은 같은 종류의 메시지 결과가 확인되지 않아 기다립니다."
            ));
        }
        if let count @ 1.. = later.for_clock {
            let wait = wait(count);
            sentences.push(say!(
                self,
                "{count} {wait} until the clock is confirmed.",
                "{count}건은 서버 시각이 확인될 때까지 기다립니다."
            ));
        }
        if let count @ 1.. = later.for_job {
            let wait = wait(count);
            sentences.push(say!(
                self,
                "{count} {wait} for the next run of a job.",
                "{count}건은 자동 작업이 다시 실행될 때까지 기다립니다."
            ));
        }
        if let Some(next_ms) = later.next_ms {
            let count = later.scheduled;
            let at = self.at(next_ms);
            sentences.push(say!(
                self,
                "{count} scheduled, the first at {at}.",
                "발송 예정 {count}건, 다음 발송 {at}."
            ));
        }
        sentences.join(" ")
    }

    /// Replaces the time of the next scheduled message while the clock is wrong. Waiting does not
    /// mend such a clock, so there is no time to name.
    pub(super) fn wait_for_clock(&self, load: &Load) -> Option<String> {
        let count = load.later;
        if count == 0 || Fault::current().is_none() {
            return None;
        }

        let wait = if count == 1 { "waits" } else { "wait" };
        Some(say!(
            self,
            "{count} {wait} for the clock to be corrected",
            "{count}건은 서버 시각을 맞출 때까지 기다립니다"
        ))
    }

    /// A destination's icon and state: `No connection since 16:08, next try 16:43`,
    /// `Stopped since 16:08: wrong price`.
    pub(super) fn destination(&self, one: &DestinationStatus) -> (&'static str, String) {
        let reason = one.reason.as_deref().unwrap_or_default();
        let is_unclear = matches!(
            one.reason_code,
            Some(ReasonCode::Timeout | ReasonCode::ConnectionLost | ReasonCode::UnclearResponse)
        );

        let (icon, state) = match one.condition() {
            Some(DestinationCondition::Paused) => ("stopped", self.say("Stopped", "발송 중지")),
            Some(DestinationCondition::Waiting) => {
                ("clock", self.say("Slowed by the vendor", "속도 조절 중"))
            }
            Some(DestinationCondition::Removed) => {
                ("bang", self.say("Not in the settings", "설정에 없음"))
            }
            Some(DestinationCondition::Closed) if one.has_account_trouble() => {
                match one.reason_code {
                    Some(ReasonCode::NoBalance) => ("bang", self.say("Out of credit", "잔액 부족")),
                    Some(ReasonCode::AccountLimit) => {
                        ("bang", self.say("Limit reached", "한도 초과"))
                    }
                    _ => ("bang", self.say("Account rejected", "계정 오류")),
                }
            }
            Some(DestinationCondition::Closed) if is_unclear => {
                ("bang", self.say("No clear answer", "응답 불명"))
            }
            Some(DestinationCondition::Closed) => ("bang", self.say("No connection", "연결 끊김")),
            _ if one.load.sending + one.load.waiting > 0 => {
                return ("arrow", self.say("Sending", "발송 중").into());
            }
            _ if self.wait_for_clock(&one.load).is_some() => {
                return (
                    "clock",
                    self.say("Waiting for the clock", "시각 수정 대기").into(),
                );
            }
            _ => {
                let next = one.load.next_ms.map(|ms| self.at(ms));
                let next = next.map(|at| {
                    say!(
                        self,
                        "Ready, next waiting message at {at}",
                        "정상, 다음 대기 메시지는 {at}"
                    )
                });
                let state = next.unwrap_or_else(|| self.say("Ready", "정상").into());
                return ("check", state);
            }
        };

        let since = one.since_ms.map(|ms| self.at(ms));
        let since = since
            .map(|at| say!(self, " since {at}", "{at}부터 "))
            .unwrap_or_default();
        let next = one
            .until_ms
            .filter(|ms| *ms > self.now_ms)
            .map(|ms| self.at(ms));
        let next = next
            .map(|at| say!(self, ", next try {at}", ", {at}에 재시도"))
            .unwrap_or_default();
        let why = if one.is_stopped_alone() && !reason.is_empty() {
            format!(": {reason}")
        } else {
            String::new()
        };

        let text = say!(
            self,
            "{state}{since}{next}{why}",
            "{since}{state}{next}{why}"
        );
        (icon, text)
    }

    /// Why a message waits, and until when.
    pub(super) fn waits(&self, message: &Summary, overview: &Overview) -> String {
        use WaitReason::*;
        if message.opted_out && message.agent.is_none() {
            return self
                .say(
                    "Will not be sent: the customer has opted out",
                    "수신 거부 고객이므로 발송하지 않습니다",
                )
                .into();
        }

        let at = self.at(message.due_ms.max(message.hours_ms).unwrap_or(self.now_ms));
        let destination = || {
            let to = overview
                .destinations
                .iter()
                .find(|one| one.name == message.destination)?;
            let (_, state) = self.destination(&DestinationStatus {
                since_ms: None,
                ..to.clone()
            });
            Some(format!("{}: {}", to.name, state))
        };
        let stopped = self.say(
            "Waiting until sending is started again",
            "발송을 시작할 때까지 기다립니다",
        );

        match message.waits_for.unwrap_or(Turn) {
            Scheduled | SendingHours => say!(self, "Will be sent at {at}", "{at}에 발송합니다"),
            Retry => say!(
                self,
                "Will be tried again at {at}",
                "{at}에 다시 시도합니다"
            ),
            Suspended => stopped.into(),
            Paused if overview.paused_at_ms.is_some() => stopped.into(),
            Paused | Destination | Throttled => destination().unwrap_or_else(|| stopped.into()),
            EarlierMessage => self
                .say(
                    "An earlier message must be sent first",
                    "앞선 메시지가 먼저 발송되어야 합니다",
                )
                .into(),
            Source if message.reason_code == Some(ReasonCode::JobWait) => {
                crate::wording::reasons::explain_code(self.language(), ReasonCode::JobWait).into()
            }
            Source => self
                .say(
                    "Waiting until its application's database can be read",
                    "요청한 프로그램의 데이터베이스를 읽을 수 있을 때까지 기다립니다",
                )
                .into(),
            Clock if Fault::current().is_some() => say!(
                self,
                "Waiting for the server's clock to be corrected",
                "서버 시각을 맞출 때까지 기다립니다"
            ),
            Clock => self
                .say(
                    "Waiting until the server's clock is confirmed",
                    "서버 시각이 확인될 때까지 기다립니다",
                )
                .into(),
            Turn | Ingest => self.say("Will be sent soon", "곧 발송합니다").into(),
            Response => self
                .say("Waiting for the vendor's answer", "업체 응답 대기 중")
                .into(),
            Operator => self
                .say("Waiting for your decision", "결정을 기다리고 있습니다")
                .into(),
            OtherAgent => {
                let host = words::host(message.agent.as_deref().unwrap_or_default());
                say!(self, "Handled by {host}", "{host}에서 처리 중")
            }
        }
    }

    /// Warns that the list may be incomplete.
    pub(super) fn unread(&self, outboxes: &[String]) -> String {
        let names = outboxes.join(", ");
        say!(
            self,
            "{names} cannot be reached, so messages may be missing.",
            "{names}에 연결할 수 없어 일부 메시지가 빠졌을 수 있습니다."
        )
    }

    pub(super) fn elsewhere(&self, agent: &str) -> String {
        let host = words::host(agent);
        say!(
            self,
            "The server {host} handles this message. Open its page for details.",
            "{host} 서버의 메시지입니다. 자세한 내용은 그 서버에서 확인해 주세요."
        )
    }

    /// What has happened to a message, for its row in a list.
    pub(super) fn happened(&self, message: &Summary, overview: &Overview) -> String {
        let at_ms = message.asked_at_ms.unwrap_or(message.updated_at_ms);
        let at = self.time(at_ms, "%H:%M");

        match (message.status, &message.delivery) {
            (Status::Pending | Status::Sending, _) => self.waits(message, overview),
            (Status::Held | Status::Parked, _) if let Some(agent) = &message.agent => {
                let host = words::host(agent);
                say!(self, "Needs attention on {host}", "{host}에서 확인 대기")
            }
            (Status::Sent, _) if let Some(agent) = &message.agent => {
                let host = words::host(agent);
                say!(self, "Sent {at} by {host}", "{at} {host}에서 발송")
            }
            (Status::Sent, None) => say!(
                self,
                "Sent {at}, no delivery report",
                "{at} 발송, 도착 미확인"
            ),
            (Status::Sent, _) => say!(self, "Sent {at}", "{at} 발송"),
            (Status::Failed, _) if let Some(why) = self.rejection(message.reason.as_deref()) => why,
            _ => self.reason(message.reason.as_deref()),
        }
    }
}
