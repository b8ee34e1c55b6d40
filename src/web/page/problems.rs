//! Explains problems to shop staff, in English and Korean. The text is chosen by the kind, because
//! a problem's own text is for administrators.
//!
//! The match is exhaustive, like those of `check` and the alerts, so a new kind does not compile
//! until it is explained here.

use serde::Serialize;

use super::words::{Words, full_stop, say};
use crate::model::condition::Scope;
use crate::model::problem::{Problem, ProblemKind, Severity};
use crate::model::reason::ReasonCode;

/// A problem as the home page shows it.
#[derive(Serialize)]
pub(super) struct Card {
    pub(super) kind: ProblemKind,
    severity: Severity,
    pub(super) title: String,
    pub(super) advice: String,
    since: String,
    /// The list of the affected messages.
    link: Option<&'static str>,
}

impl Words {
    /// Names one of [`ProblemKind::TO_HANDLE`].
    pub(super) fn problem_heading(&self, kind: ProblemKind) -> &'static str {
        match kind {
            ProblemKind::ToCall => self.say("Customer to call", "전화로 알릴 고객"),
            ProblemKind::Rejected => self.say("Rejected", "거절"),
            ProblemKind::Undelivered => self.say("Not delivered", "미도착"),
            ProblemKind::Expired => self.say("Expired", "기한 지남"),
            ProblemKind::InputUnused => self.say("Could not be queued", "접수하지 못한 요청"),
            _ => self.say("No delivery result", "도착 결과 없음"),
        }
    }

    pub(super) fn problem(&self, problem: &Problem) -> Card {
        use ProblemKind::*;
        let name = &problem.subject;
        let count = problem.count.unwrap_or(0);
        let cause = problem
            .reason_code
            .map(|code| full_stop(self.reason_code(code)) + " ")
            .unwrap_or_default();
        let plural = if count == 1 { "" } else { "s" };
        let fallback = problem.fallback.as_deref().unwrap_or_default();
        let tell = self.say(
            "Contact your administrator.",
            "서버 담당자에게 알려 주세요.",
        );
        let ask_admin = |title: String| (title, format!("{cause}{tell}"), None);

        let (title, advice, link) = match problem.kind {
            Stopping => ask_admin(say!(
                self,
                "Onceward is shutting down",
                "발송 프로그램이 종료되는 중입니다"
            )),
            NeedsAdopt => (
                say!(
                    self,
                    "This data was restored or copied",
                    "복원되었거나 복사된 데이터입니다"
                ),
                say!(
                    self,
                    "Your administrator has to finish the restore on the server. `onceward check` names the steps.",
                    "관리자가 서버에서 복원을 마쳐야 합니다. 절차는 `onceward check`로 확인할 수 있습니다."
                ),
                None,
            ),
            NotRunning => ask_admin(say!(
                self,
                "Onceward is not running",
                "발송 프로그램이 동작하지 않습니다"
            )),
            InboxUnwritable => ask_admin(say!(
                self,
                "The server cannot write to its database",
                "서버의 데이터베이스에 쓸 수 없습니다"
            )),
            OutboxMoved => ask_admin(say!(
                self,
                "The opt-out file was moved or replaced",
                "수신 거부 목록 파일이 옮겨졌거나 바뀌었습니다"
            )),
            DiskFull => ask_admin(say!(
                self,
                "The server's disk is full",
                "서버의 디스크가 가득 찼습니다"
            )),
            ThreadFailed => ask_admin(say!(
                self,
                "Part of Onceward has failed",
                "발송 프로그램의 일부에 오류가 났습니다"
            )),
            Paused if Scope::parse(name) == Scope::All => (
                say!(self, "Sending was stopped", "발송을 중지한 상태입니다"),
                say!(
                    self,
                    "Messages wait until you start sending again.",
                    "발송을 시작할 때까지 메시지가 대기합니다."
                ),
                None,
            ),
            Paused => (
                say!(
                    self,
                    "{name} was stopped",
                    "{name} 채널을 중지한 상태입니다"
                ),
                say!(
                    self,
                    "Its messages wait until you start it again.",
                    "이 채널을 시작할 때까지 메시지가 대기합니다."
                ),
                None,
            ),
            AccountTrouble if problem.reason_code == Some(ReasonCode::NoBalance) => (
                say!(self, "{name} is out of credit", "{name} 잔액이 부족합니다"),
                say!(
                    self,
                    "Top up the account. Waiting messages are then sent automatically.",
                    "잔액을 충전해 주세요. 충전하면 대기 중인 메시지가 자동으로 발송됩니다."
                ),
                Some("/list?show=waiting"),
            ),
            AccountTrouble => ask_admin(say!(
                self,
                "The vendor is rejecting the {name} account",
                "업체가 {name} 계정의 발송을 거부합니다"
            )),
            DestinationDown => (
                say!(
                    self,
                    "{name} cannot be reached",
                    "{name} 채널에 연결할 수 없습니다"
                ),
                say!(
                    self,
                    "Waiting messages are kept, and are sent as soon as it can be reached. If this continues, contact your administrator.",
                    "대기 중인 메시지는 보관되며, 연결되면 자동으로 발송됩니다. 계속되면 서버 담당자에게 알려 주세요."
                ),
                Some("/list?show=waiting"),
            ),
            Throttled => (
                say!(
                    self,
                    "{name} is limiting the sending rate",
                    "{name} 채널의 발송 속도를 조절하고 있습니다"
                ),
                say!(
                    self,
                    "Sending resumes automatically.",
                    "잠시 후 자동으로 다시 발송합니다."
                ),
                None,
            ),
            KindsWait => ask_admin(say!(
                self,
                "Some kinds of messages for {name} are delayed",
                "{name} 채널의 일부 메시지 종류가 지연되고 있습니다"
            )),
            FailingOver => (
                say!(
                    self,
                    "Messages for {name} are being sent through {fallback} where possible",
                    "{name} 채널의 메시지 중 전환할 수 있는 것은 {fallback} 채널로 보내고 있습니다"
                ),
                say!(
                    self,
                    "{name} takes over again when it recovers.",
                    "{name} 채널이 복구되면 자동으로 돌아갑니다."
                ),
                None,
            ),
            Late => (
                say!(
                    self,
                    "Messages for {name} are late",
                    "{name} 채널의 발송이 늦어지고 있습니다"
                ),
                say!(
                    self,
                    "The list says what each is waiting for.",
                    "목록에서 대기 사유를 확인해 주세요."
                ),
                Some("/list?show=waiting"),
            ),
            SourceDrift if problem.severity != Severity::Critical => ask_admin(say!(
                self,
                "{name} needs repair",
                "{name} 데이터베이스를 복구해야 합니다"
            )),
            SourceDrift | SourceUnusable => ask_admin(say!(
                self,
                "{name} cannot be read",
                "{name}에서 메시지를 가져올 수 없습니다"
            )),
            RowsMissed => ask_admin(say!(
                self,
                "Some messages from {name} may not have been sent",
                "{name}의 일부 메시지가 발송되지 않았을 수 있습니다"
            )),
            JobFailed => ask_admin(say!(
                self,
                "Job “{name}” failed",
                "자동 작업 ‘{name}’ 실행에 실패했습니다"
            )),
            JobOverdue => ask_admin(say!(
                self,
                "Job “{name}” is overdue",
                "‘{name}’ 자동 작업이 실행되지 않고 있습니다"
            )),
            JobGap => ask_admin(say!(
                self,
                "Job “{name}” did not run for a long time, and may have missed messages",
                "‘{name}’ 자동 작업이 오래 멈춰 있어 빠진 메시지가 있을 수 있습니다"
            )),
            JobCancelledMost => ask_admin(say!(
                self,
                "Job “{name}” cancelled most of its waiting messages",
                "‘{name}’ 자동 작업이 대기 중인 메시지 대부분을 취소했습니다"
            )),
            JobOutputDamaged => ask_admin(say!(
                self,
                "Job “{name}” may be sending garbled text",
                "자동 작업 {name}의 메시지 내용이 깨져 있을 수 있습니다"
            )),
            JobMarkedVoid => ask_admin(say!(
                self,
                "Job “{name}” sends messages about bookings or orders that seem cancelled",
                "‘{name}’ 자동 작업이 취소된 것으로 보이는 예약이나 주문에도 메시지를 보냅니다"
            )),
            InputUnused => ask_admin(self.unused_heading(count, &[])),
            SourceWarning if problem.reason_code == Some(ReasonCode::RowChanged) => {
                ask_admin(say!(
                    self,
                    "The message table in {name} has changed",
                    "{name}의 메시지 테이블 구조가 바뀌었습니다"
                ))
            }
            SourceWarning => ask_admin(say!(
                self,
                "Messages are waiting in {name}",
                "{name}에 대기 중인 메시지가 있습니다"
            )),
            OptOutsInvalid => (
                say!(
                    self,
                    "Some opt-outs are not being applied",
                    "적용되지 않는 수신 거부가 있습니다"
                ),
                say!(
                    self,
                    "These customers can still get messages. {tell}",
                    "해당 고객에게 메시지가 발송될 수 있습니다. {tell}"
                ),
                None,
            ),
            UnknownOutcome => (
                say!(
                    self,
                    "{count} with an unknown outcome",
                    "결과 미확인 {count}건"
                ),
                say!(
                    self,
                    "Ask the vendor whether it was sent, then record the answer.",
                    "발송 여부를 확인하고 답변을 기록해 주세요."
                ),
                Some("/list?show=ERROR"),
            ),
            Held => (
                say!(self, "{count} on hold", "확인 대기 {count}건"),
                say!(self, "Decide whether to send it.", "보낼지 결정해 주세요."),
                Some("/list?show=HELD"),
            ),
            Parked => (
                say!(self, "{count} parked", "발송 보류 {count}건"),
                say!(
                    self,
                    "Decide what to do with it.",
                    "어떻게 할지 결정해 주세요."
                ),
                Some("/list?show=PARKED"),
            ),
            Rejected => (
                say!(
                    self,
                    "{count} message{plural} rejected in the last 7 days",
                    "최근 7일 거절 {count}건"
                ),
                say!(
                    self,
                    "Open the message to see why, and what you can do. If you tell the customer another way, mark it as handled.",
                    "고객이 받지 못했습니다. 사유를 확인하고 고객에게 알린 뒤 ‘처리 완료’를 눌러 주세요."
                ),
                None,
            ),
            Undelivered => (
                say!(
                    self,
                    "{count} message{plural} not delivered in the last 7 days",
                    "최근 7일 미도착 {count}건"
                ),
                say!(
                    self,
                    "Open the message to see why, and what you can do. If you tell the customer another way, mark it as handled.",
                    "고객이 받지 못했습니다. 사유를 확인하고 고객에게 알린 뒤 ‘처리 완료’를 눌러 주세요."
                ),
                None,
            ),
            Expired => (
                say!(
                    self,
                    "{count} message{plural} expired in the last 7 days",
                    "최근 7일 기한 지남 {count}건"
                ),
                say!(
                    self,
                    "It was too late to send. Tell the customer another way, then mark it as handled.",
                    "기한이 지나 보내지 못했습니다. 고객에게 따로 알린 뒤 ‘처리 완료’를 눌러 주세요."
                ),
                None,
            ),
            ToCall => (
                say!(
                    self,
                    "{count} customer{plural} to call",
                    "전화로 알릴 고객 {count}건"
                ),
                say!(
                    self,
                    "The list has changed, and they may have the earlier message. Call them, then mark it as handled.",
                    "명단이 바뀌었는데 이전 안내를 받았을 수 있습니다. 전화로 알린 뒤 ‘처리 완료’를 눌러 주세요."
                ),
                None,
            ),
            BalanceLow => (
                say!(
                    self,
                    "The {name} balance is low",
                    "{name} 잔액이 얼마 남지 않았습니다"
                ),
                say!(self, "Top up the account.", "충전해 주세요."),
                None,
            ),
            BalanceUnknown => ask_admin(say!(
                self,
                "The {name} balance is unknown",
                "{name} 잔액을 확인할 수 없습니다"
            )),
            ReportsFailing => ask_admin(say!(
                self,
                "Delivery reports from {name} are missing",
                "{name} 채널의 도착 결과를 받지 못하고 있습니다"
            )),
            NoResult => (
                say!(
                    self,
                    "{count} without a delivery result from {name} for over a day",
                    "하루 넘게 {name} 도착 결과 없음 {count}건"
                ),
                say!(
                    self,
                    "The customer may have it. Ask the vendor or the customer, then mark it as handled.",
                    "고객이 받았을 수도 있습니다. 업체나 고객에게 확인한 뒤 ‘처리 완료’를 눌러 주세요."
                ),
                None,
            ),
            VendorOptOutsFailing => ask_admin(say!(
                self,
                "Opt-outs cannot be fetched from {name}",
                "{name} 채널의 수신 거부 목록을 가져올 수 없습니다"
            )),
            AlertHookFailing => ask_admin(say!(
                self,
                "Alerts are not being delivered",
                "장애 알림이 전달되지 않고 있습니다"
            )),
            EventWebhookFailing => ask_admin(say!(
                self,
                "Results are not reaching your application",
                "발송 결과가 연동 프로그램에 전달되지 않고 있습니다"
            )),
            DiskLow => ask_admin(say!(
                self,
                "The server's disk is nearly full",
                "서버의 디스크 공간이 부족합니다"
            )),
            Crashed => ask_admin(say!(
                self,
                "Onceward stopped unexpectedly and has restarted",
                "발송 프로그램이 비정상 종료된 후 다시 시작되었습니다"
            )),
            WalBlocked => ask_admin(say!(
                self,
                "Another program is keeping the database open",
                "다른 프로그램이 데이터베이스를 계속 열어 두고 있습니다"
            )),
            ClockUntrusted => ask_admin(say!(
                self,
                "The server's clock may be wrong",
                "서버 시각이 정확하지 않을 수 있습니다"
            )),
            SandboxVendor => (
                say!(
                    self,
                    "{name} is in test mode",
                    "{name} 채널은 테스트 모드입니다"
                ),
                say!(
                    self,
                    "Its messages do not reach customers.",
                    "이 채널의 메시지는 고객에게 전달되지 않습니다."
                ),
                None,
            ),
            HtmlResponses => ask_admin(say!(
                self,
                "Messages for {name} may not be reaching the vendor: a web page answered instead",
                "{name} 채널의 메시지가 발송 업체에 전달되지 않았을 수 있습니다. 업체 대신 웹 페이지가 응답했습니다"
            )),
            SettingsInvalid => ask_admin(say!(
                self,
                "The server's settings file has an error",
                "서버의 설정 파일에 오류가 있습니다"
            )),
            OutageEnded => (
                say!(
                    self,
                    "Sending was interrupted, and has resumed",
                    "발송이 중단되었다가 재개되었습니다"
                ),
                say!(
                    self,
                    "Some messages were delayed or have expired.",
                    "일부 메시지가 늦어졌거나 발송 기한이 지났습니다."
                ),
                None,
            ),
            BackupMissing => ask_admin(say!(
                self,
                "There is no recent backup",
                "최근 백업이 없습니다"
            )),
            PeriodMissing => ask_admin(say!(
                self,
                "Lists and automatic jobs are put on hold, because the data was restored",
                "데이터를 복원하여 명단 발송과 자동 작업이 확인 대기로 등록됩니다"
            )),
            OffsiteFailing | OffsiteOverdue => ask_admin(say!(
                self,
                "The off-site backup needs attention",
                "외부 백업에 문제가 있습니다"
            )),
            FallbackIncomplete => ask_admin(say!(
                self,
                "Advertising cannot switch to the second vendor",
                "광고 메시지는 예비 채널로 전환할 수 없습니다"
            )),
            ErasureIncomplete => ask_admin(say!(
                self,
                "Traces of deleted messages may remain on the server",
                "삭제한 메시지의 흔적이 서버에 남아 있을 수 있습니다"
            )),
        };

        let at = self.at(problem.since_ms);
        Card {
            kind: problem.kind,
            severity: problem.severity,
            title,
            advice,
            link,
            since: say!(self, "Since {at}", "{at}부터"),
        }
    }
}
