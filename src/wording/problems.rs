//! Explains each kind of problem. A problem's own text is for administrators.

use super::buttons::Button;
use super::messages::{self, Trouble};
use super::reasons;
use crate::base::clock;
use crate::base::text::language::{Language, say};
use crate::model::condition::Scope;
use crate::model::problem::{Problem, ProblemKind, Severity};
use crate::model::reason::{Reason, ReasonCode};

pub(crate) struct Explanation {
    /// What has happened, without a full stop.
    pub(crate) title: String,
    /// What staff can do, or that it needs the administrator, in whole sentences.
    pub(crate) advice: String,
}

pub(crate) fn tell_administrator(language: Language) -> &'static str {
    language.say(
        "Contact your administrator.",
        "서버 담당자에게 알려 주세요.",
    )
}

pub(crate) fn explain(language: Language, problem: &Problem) -> Explanation {
    use ProblemKind::*;
    let name = &problem.subject;
    let count = problem.count.unwrap_or(0);
    let plural = if count == 1 { "" } else { "s" };
    let fallback = problem.fallback.as_deref().unwrap_or_default();
    let expiry = problem
        .expires_ms
        .map(|ms| utc_day(language, ms))
        .unwrap_or_default();

    let cause = cause(language, problem);
    let tell = tell_administrator(language);
    let still_go = language.say(
        "Its queued messages still go, even if they were cancelled meanwhile.",
        "이미 대기 중인 메시지는 그사이에 예약이나 주문이 취소되었더라도 그대로 발송됩니다.",
    );
    let ask_admin = |title: String| (title, format!("{cause}{tell}"));
    let advise = |trouble, title| (title, messages::advice(language, trouble, None).to_owned());

    let (title, advice) = match problem.kind {
        Stopping => ask_admin(say!(
            language,
            "Onceward is shutting down",
            "발송 프로그램이 종료되는 중입니다"
        )),
        NeedsAdopt if problem.may_be_replaced => ask_admin(say!(
            language,
            "Another server may have replaced this one",
            "다른 서버가 이 서버를 대체한 것으로 보입니다"
        )),
        NeedsAdopt if problem.may_lack_opt_outs => ask_admin(say!(
            language,
            "This server may lack the earlier opt-outs",
            "이 서버에 예전 수신 거부 기록이 없을 수 있습니다"
        )),
        NeedsAdopt => (
            say!(
                language,
                "This data was restored or copied",
                "서버의 데이터가 복원되었거나 복사되었습니다"
            ),
            say!(
                language,
                "Your administrator has to finish the restore on the server.",
                "서버 담당자가 복원 절차를 마쳐야 발송할 수 있습니다."
            ),
        ),
        NotRunning => ask_admin(say!(
            language,
            "Onceward is not running",
            "발송 프로그램이 동작하지 않습니다"
        )),
        InboxUnwritable => ask_admin(say!(
            language,
            "The server cannot write to its database",
            "서버의 데이터베이스에 쓸 수 없습니다"
        )),
        OutboxMoved => ask_admin(say!(
            language,
            "The opt-out file cannot be used",
            "수신 거부 목록 파일을 사용할 수 없습니다"
        )),
        DiskFull => ask_admin(say!(
            language,
            "The server's disk is full",
            "서버의 디스크가 가득 찼습니다"
        )),
        ThreadFailed => ask_admin(say!(
            language,
            "Part of Onceward has failed",
            "발송 프로그램의 일부에 오류가 났습니다"
        )),
        Paused if Scope::parse(name) == Scope::All => (
            say!(language, "Sending was stopped", "발송을 중지한 상태입니다"),
            say!(
                language,
                "Messages wait until you start sending again.",
                "발송을 시작할 때까지 메시지가 대기합니다."
            ),
        ),
        Paused => (
            say!(
                language,
                "{name} was stopped",
                "{name} 발송을 중지한 상태입니다"
            ),
            say!(
                language,
                "Its messages wait until you start it again.",
                "이 업체의 발송을 시작할 때까지 메시지가 대기합니다."
            ),
        ),
        AccountTrouble if problem.reason_code == Some(ReasonCode::NoBalance) => (
            say!(
                language,
                "{name} is out of credit",
                "{name} 잔액이 부족합니다"
            ),
            say!(
                language,
                "Top up the account, unless that has been done. Waiting messages go once a trial message gets through.",
                "아직 충전하지 않았다면 충전해 주세요. 시험 발송 한 건이 성공하면 대기 중인 메시지가 발송됩니다."
            ),
        ),
        AccountTrouble => ask_admin(say!(
            language,
            "The vendor is rejecting the {name} account",
            "업체가 {name} 계정의 발송을 거부하고 있습니다"
        )),
        DestinationDown => outage(language, problem),
        Throttled => (
            say!(
                language,
                "{name} is limiting the sending rate",
                "{name} 발송 업체가 발송 속도를 제한하고 있습니다"
            ),
            say!(
                language,
                "Sending resumes automatically.",
                "잠시 후 자동으로 다시 발송합니다."
            ),
        ),
        KindsWait => ask_admin(say!(
            language,
            "Some kinds of messages for {name} are delayed",
            "{name} 발송 업체에서 일부 종류의 메시지가 지연되고 있습니다"
        )),
        FailingOver => (
            say!(
                language,
                "Messages for {name} are being sent through {fallback} where possible",
                "{name} 발송 업체의 메시지 중 전환할 수 있는 것은 {fallback} 발송 업체로 보내고 있습니다"
            ),
            say!(
                language,
                "{name} takes over again when it recovers.",
                "{name} 발송 업체가 복구되면 자동으로 돌아갑니다."
            ),
        ),
        Late => (
            say!(
                language,
                "Messages for {name} are late",
                "{name} 발송이 늦어지고 있습니다"
            ),
            say!(
                language,
                "The list says what each is waiting for.",
                "메시지 목록에서 대기 사유를 확인해 주세요."
            ),
        ),
        SourceDrift if problem.severity != Severity::Critical => ask_admin(say!(
            language,
            "{name} needs repair",
            "{name} 데이터베이스에 문제가 있습니다"
        )),
        SourceDrift | SourceUnusable => ask_admin(say!(
            language,
            "{name} cannot be read",
            "{name}에서 메시지를 가져올 수 없습니다"
        )),
        RowsMissed => ask_admin(say!(
            language,
            "Some messages from {name} may not have been sent",
            "{name}의 일부 메시지가 발송되지 않았을 수 있습니다"
        )),
        JobFailed => (
            say!(
                language,
                "Job “{name}” failed",
                "‘{name}’ 자동 작업이 실패했습니다"
            ),
            say!(
                language,
                "Its new messages may be missing. {still_go} {tell}",
                "이 작업의 새 메시지가 나가지 않을 수 있습니다. {still_go} {tell}"
            ),
        ),
        JobOverdue => (
            say!(
                language,
                "Job “{name}” is overdue",
                "‘{name}’ 자동 작업이 실행되지 않고 있습니다"
            ),
            format!("{still_go} {tell}"),
        ),
        JobGap => ask_admin(say!(
            language,
            "Job “{name}” did not run for a long time, and may have missed messages",
            "‘{name}’ 자동 작업이 오래 멈춰 있어 빠진 메시지가 있을 수 있습니다"
        )),
        JobCancelledMost => ask_admin(say!(
            language,
            "Job “{name}” cancelled most of its waiting messages",
            "‘{name}’ 자동 작업이 대기 중인 메시지 대부분을 취소했습니다"
        )),
        JobRefusalsKept => ask_admin(say!(
            language,
            "Job “{name}” read that many customers have agreed. They get no messages until that is confirmed",
            "‘{name}’ 자동 작업이 많은 고객의 수신 동의를 읽어 왔습니다. 확인 전까지 해당 고객에게는 발송하지 않습니다"
        )),
        JobRefusalsDoubled => ask_admin(say!(
            language,
            "Job “{name}” suddenly blocks far more customers than before",
            "‘{name}’ 자동 작업의 수신 거부가 갑자기 크게 늘었습니다"
        )),
        JobOutputDamaged => ask_admin(say!(
            language,
            "Job “{name}” may be sending garbled text",
            "‘{name}’ 자동 작업의 메시지 내용이 깨져 있을 수 있습니다"
        )),
        InputUnused => (
            say!(
                language,
                "{count} request{plural} could not be queued or applied",
                "처리하지 못한 요청이 {count}건 있습니다"
            ),
            tell.to_owned(),
        ),
        SourceWarning if problem.reason_code == Some(ReasonCode::RowChanged) => ask_admin(say!(
            language,
            "The message table in {name} has changed",
            "{name}의 메시지 테이블 구조가 바뀌었습니다"
        )),
        SourceWarning => ask_admin(say!(
            language,
            "Messages are waiting in {name}",
            "{name}에 아직 접수되지 않은 메시지가 있습니다"
        )),
        OptOutsInvalid if name == "destination" || name == "channel" => (
            say!(
                language,
                "Some opt-outs have an unclear scope",
                "범위가 분명하지 않은 수신 거부가 있습니다"
            ),
            say!(
                language,
                "They may block more messages than these customers wanted. {tell}",
                "고객이 원한 것보다 많은 메시지가 차단될 수 있습니다. {tell}"
            ),
        ),
        OptOutsInvalid => (
            say!(
                language,
                "Some opt-outs are not being applied",
                "적용되지 않는 수신 거부가 있습니다"
            ),
            say!(
                language,
                "These customers can still get messages. {tell}",
                "해당 고객에게 메시지가 발송될 수 있습니다. {tell}"
            ),
        ),
        UnknownOutcome => advise(
            Trouble::Unknown,
            say!(
                language,
                "{count} with an unknown outcome",
                "결과 미확인 {count}건"
            ),
        ),
        Held => advise(
            Trouble::Held,
            say!(language, "{count} on hold", "확인 대기 {count}건"),
        ),
        Parked => advise(
            Trouble::Parked,
            say!(language, "{count} parked", "발송 보류 {count}건"),
        ),
        Rejected => advise(
            Trouble::Rejected,
            say!(
                language,
                "{count} message{plural} rejected in the last 7 days",
                "최근 7일 거절 {count}건"
            ),
        ),
        Undelivered => advise(
            Trouble::Undelivered,
            say!(
                language,
                "{count} message{plural} not delivered in the last 7 days",
                "최근 7일 미도착 {count}건"
            ),
        ),
        Expired => advise(
            Trouble::Expired,
            say!(
                language,
                "{count} message{plural} expired in the last 7 days",
                "최근 7일 기한 지남 {count}건"
            ),
        ),
        ToCall => (
            say!(
                language,
                "{count} customer{plural} to call",
                "전화로 알릴 고객 {count}건"
            ),
            say!(
                language,
                "The list has changed, and they may have the earlier message. Call them.",
                "명단이 바뀌었는데 이전 안내를 받았을 수 있습니다. 전화로 알려 주세요."
            ),
        ),
        FarAhead => (
            say!(
                language,
                "{count} message{plural} scheduled for over ten years ahead",
                "10년 넘게 뒤로 예약된 메시지 {count}건"
            ),
            say!(
                language,
                "The time may be a mistake. Open the message, and change its time or stop it.",
                "시각이 잘못되었을 수 있습니다. 메시지를 열어 시각을 바꾸거나 보내지 않도록 해 주세요."
            ),
        ),
        CertificateExpiring if problem.severity == Severity::Critical => ask_admin(say!(
            language,
            "The certificate for {name} expired on {expiry}",
            "{name} 발송 업체용 인증서가 {expiry}에 만료되었습니다"
        )),
        CertificateExpiring => (
            say!(
                language,
                "The certificate for {name} is valid only until {expiry}",
                "{name} 발송 업체용 인증서의 만료일은 {expiry}입니다"
            ),
            say!(
                language,
                "Sending stops unless it is renewed. {tell}",
                "갱신하지 않으면 발송이 멈춥니다. {tell}"
            ),
        ),
        BalanceLow => (
            say!(
                language,
                "The {name} balance is low",
                "{name} 잔액이 얼마 남지 않았습니다"
            ),
            say!(
                language,
                "Top up the account.",
                "발송이 멈추기 전에 충전해 주세요."
            ),
        ),
        BalanceUnknown => ask_admin(say!(
            language,
            "The {name} balance is unknown",
            "{name} 잔액을 확인할 수 없습니다"
        )),
        ReportsFailing => ask_admin(say!(
            language,
            "Delivery reports from {name} are missing",
            "{name} 발송 업체의 도착 결과를 받지 못하고 있습니다"
        )),
        NoResult => (
            say!(
                language,
                "{count} without a delivery result from {name} for over a day",
                "{name} 발송 업체에서 하루 넘게 도착 결과가 오지 않은 메시지가 {count}건 있습니다"
            ),
            say!(
                language,
                "The customer may have it. Ask the vendor or the customer.",
                "고객이 받았을 수도 있습니다. 업체나 고객에게 확인해 주세요."
            ),
        ),
        VendorOptOutsFailing => ask_admin(say!(
            language,
            "Opt-outs cannot be fetched from {name}",
            "{name} 발송 업체의 수신 거부 목록을 가져올 수 없습니다"
        )),
        AlertHookFailing => ask_admin(say!(
            language,
            "Alerts are not being delivered",
            "장애 알림이 전달되지 않는 곳이 있습니다"
        )),
        EventWebhookFailing => ask_admin(say!(
            language,
            "Results are not reaching your application",
            "발송 결과가 연동 프로그램에 전달되지 않고 있습니다"
        )),
        DiskLow => ask_admin(say!(
            language,
            "The server's disk is nearly full",
            "서버의 디스크 공간이 부족합니다"
        )),
        Crashed => ask_admin(say!(
            language,
            "Onceward stopped unexpectedly and has restarted",
            "발송 프로그램이 비정상 종료된 후 다시 시작되었습니다"
        )),
        WalBlocked => ask_admin(say!(
            language,
            "Another program is keeping the database open",
            "다른 프로그램이 데이터베이스를 계속 열어 두고 있습니다"
        )),
        ClockDiffers => {
            let gap = time_gap(language, problem.difference_minutes.unwrap_or(0));
            (
                say!(
                    language,
                    "The server's clock differs from another server's",
                    "서버 시각이 외부 서버의 시각과 다릅니다"
                ),
                say!(
                    language,
                    "The difference is about {gap}, so scheduled messages may not go on time. The clock needs checking. {tell}",
                    "약 {gap} 차이가 나서 예약 메시지가 제때 발송되지 않을 수 있습니다. 시각을 맞추도록 {tell}"
                ),
            )
        }
        ClockUntrusted => ask_admin(say!(
            language,
            "The server's clock may be wrong",
            "서버 시각이 정확하지 않을 수 있습니다"
        )),
        SandboxVendor => (
            say!(
                language,
                "{name} is in test mode",
                "{name} 발송 업체는 테스트 모드입니다"
            ),
            say!(
                language,
                "Its messages do not reach customers.",
                "이 발송 업체의 메시지는 고객에게 전달되지 않습니다."
            ),
        ),
        SettingsInvalid => ask_admin(say!(
            language,
            "The server's settings file has an error",
            "서버의 설정 파일에 오류가 있습니다"
        )),
        OutageEnded => (
            say!(
                language,
                "Sending was interrupted, and has resumed",
                "발송이 중단되었다가 재개되었습니다"
            ),
            say!(
                language,
                "Some messages were delayed, have expired or were not delivered.",
                "일부 메시지가 늦어졌거나, 발송 기한이 지났거나, 도착하지 않았습니다."
            ),
        ),
        BackupMissing => ask_admin(say!(
            language,
            "There is no recent backup",
            "최근 백업이 없습니다"
        )),
        PeriodMissing => ask_admin(say!(
            language,
            "Lists and automatic jobs are put on hold, because the data was restored",
            "데이터 복원 절차가 끝나지 않아 명단과 자동 작업의 새 메시지가 확인 대기로 등록되고 있습니다"
        )),
        OffsiteFailing if problem.subject == "daily" => ask_admin(say!(
            language,
            "The daily backup has found damaged data",
            "일일 백업에서 손상된 데이터가 발견되었습니다"
        )),
        OffsiteFailing | OffsiteOverdue => ask_admin(say!(
            language,
            "The off-site backup needs attention",
            "외부 백업에 문제가 있습니다"
        )),
        FallbackIncomplete => ask_admin(say!(
            language,
            "Advertising cannot switch to the second vendor",
            "광고 메시지는 예비 발송 업체로 전환할 수 없습니다"
        )),
        ErasureIncomplete => ask_admin(say!(
            language,
            "Traces of deleted messages may remain on the server",
            "삭제한 메시지의 흔적이 서버에 남아 있을 수 있습니다"
        )),
    };
    Explanation { title, advice }
}

/// The button that the card of this problem always has, for a login that may act.
pub(crate) fn button(problem: &Problem) -> Option<Button> {
    match problem.kind {
        ProblemKind::UnknownOutcome => Some(Button::RecordAnswer),
        ProblemKind::InputUnused if problem.count == Some(1) => Some(Button::Handled),
        ProblemKind::InputUnused => Some(Button::MarkAllHandled),
        kind => ProblemKind::TO_HANDLE
            .contains(&kind)
            .then_some(Button::Handled),
    }
}

/// The day as a certificate and `check` give it.
fn utc_day(language: Language, ms: i64) -> String {
    let form = language.say("%-d %b %Y", "%Y년 %-m월 %-d일");
    clock::local(ms, &jiff::tz::TimeZone::UTC)
        .strftime(form)
        .to_string()
}

/// A time of over ten minutes, in the unit that reads best.
fn time_gap(language: Language, minutes: u64) -> String {
    let hours = (minutes + 30) / 60;
    let days = hours / 24;
    match (minutes, hours) {
        (..120, _) => say!(language, "{minutes} minutes", "{minutes}분"),
        (_, ..48) => say!(language, "{hours} hours", "{hours}시간"),
        _ => say!(language, "{days} days", "{days}일"),
    }
}

/// The problem's reason as a sentence with a trailing space, or nothing.
fn cause(language: Language, problem: &Problem) -> String {
    match problem.reason_code {
        // The title has said as much.
        None | Some(ReasonCode::Other | ReasonCode::RowsMissed | ReasonCode::RowChanged) => {
            String::new()
        }
        Some(code @ ReasonCode::AccessDenied) => {
            let detail = &problem.detail;
            format!("{}. ", reasons::explain(language, Reason { code, detail }))
        }
        Some(code) => format!("{}. ", reasons::explain_code(language, code)),
    }
}

/// The title and the advice for a destination that is down.
fn outage(language: Language, problem: &Problem) -> (String, String) {
    let name = &problem.subject;
    let cause = cause(language, problem);
    let unreachable = say!(
        language,
        "{name} cannot be reached",
        "{name} 발송 업체에 연결할 수 없습니다"
    );

    match problem.reason_code {
        None | Some(ReasonCode::Unreachable) => (
            unreachable,
            say!(
                language,
                "Waiting messages are kept, and are sent as soon as it can be reached. If this continues, contact your administrator.",
                "대기 중인 메시지는 보관되며, 연결되면 자동으로 발송됩니다. 계속되면 서버 담당자에게 알려 주세요."
            ),
        ),
        // Waiting mends neither a certificate nor the settings.
        Some(ReasonCode::TlsFailed | ReasonCode::Misconfigured) => (
            unreachable,
            say!(
                language,
                "{cause}Waiting messages are kept. Contact your administrator.",
                "{cause}대기 중인 메시지는 보관됩니다. 서버 담당자에게 알려 주세요."
            ),
        ),
        Some(_) => (
            say!(
                language,
                "Sending through {name} is interrupted",
                "{name} 발송이 중단되었습니다"
            ),
            say!(
                language,
                "{cause}Waiting messages are kept, and are sent as soon as it recovers. If this continues, contact your administrator.",
                "{cause}대기 중인 메시지는 보관되며, 복구되면 자동으로 발송됩니다. 계속되면 서버 담당자에게 알려 주세요."
            ),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problem(kind: ProblemKind, reason_code: Option<ReasonCode>) -> Problem {
        Problem {
            kind,
            subject: "0".into(),
            severity: Severity::Warning,
            since_ms: 0,
            count: Some(2),
            reason_code,
            headline: String::new(),
            detail: String::new(),
            action: String::new(),
            command: String::new(),
            fallback: Some("1".into()),
            newest: None,
            difference_minutes: Some(540),
            expires_ms: Some(0),
            may_be_replaced: false,
            may_lack_opt_outs: false,
            korean_steps: None,
        }
    }

    /// What is said of every problem and every trouble of a message, with every reason.
    fn all_texts(language: Language) -> Vec<String> {
        use Trouble::*;
        let mut texts = Vec::new();
        for code in ReasonCode::ALL.iter().copied().map(Some).chain([None]) {
            for kind in ProblemKind::ALL {
                let Explanation { title, advice } = explain(language, &problem(*kind, code));
                texts.push(format!("{title}. {advice}"));
            }
            for trouble in [Unknown, Held, Parked, Rejected, Undelivered, Expired] {
                texts.push(messages::advice(language, trouble, code).to_owned());
            }
            if let Some(code) = code {
                texts.push(reasons::explain_code(language, code).to_owned());
                texts.push(messages::mend_account(language, &[code]).to_owned());
            }
        }
        texts
    }

    #[test]
    fn korean_has_no_english() {
        for text in all_texts(Language::Ko) {
            assert!(!text.contains(|c: char| c.is_ascii_alphabetic()), "{text}");
        }
    }

    /// `tests/operator/page/buttons.rs` tests the sentences that the page and the alerts add.
    #[test]
    fn no_problem_or_reason_names_a_button_that_its_reader_may_lack() {
        for text in [Language::En, Language::Ko].map(all_texts).concat() {
            let without_subject = text.replace("“0”", "").replace("‘0’", "");
            assert!(!without_subject.contains(['“', '‘']), "{text}");
            assert!(!text.contains("눌러") && !text.contains("Choose"), "{text}");
        }
    }
}
