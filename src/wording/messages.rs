//! What staff can do about messages that need attention.

use super::reasons;
use crate::base::text::language::{Language, say};
use crate::model::lifecycle::Status;
use crate::model::problem::ProblemKind;
use crate::model::reason::ReasonCode;

/// The ways in which a message can need attention because of its status.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Trouble {
    Unknown,
    Held,
    Parked,
    Rejected,
    Undelivered,
    Expired,
}

impl Trouble {
    /// For a message that is in trouble. A SENT one is so only if it was not delivered.
    pub(crate) fn of(status: Status) -> Self {
        match status {
            Status::Error => Self::Unknown,
            Status::Held => Self::Held,
            Status::Parked => Self::Parked,
            Status::Failed => Self::Rejected,
            Status::Expired => Self::Expired,
            Status::Sent
            | Status::Pending
            | Status::Sending
            | Status::Cancelled
            | Status::Skipped => Self::Undelivered,
        }
    }

    pub(crate) fn kind(self) -> ProblemKind {
        match self {
            Self::Unknown => ProblemKind::UnknownOutcome,
            Self::Held => ProblemKind::Held,
            Self::Parked => ProblemKind::Parked,
            Self::Rejected => ProblemKind::Rejected,
            Self::Undelivered => ProblemKind::Undelivered,
            Self::Expired => ProblemKind::Expired,
        }
    }
}

/// The label of the messages with a problem of this kind.
pub(crate) fn heading(language: Language, kind: ProblemKind) -> &'static str {
    match kind {
        ProblemKind::UnknownOutcome => language.say("Outcome unknown", "결과 미확인"),
        ProblemKind::Held => language.say("On hold", "확인 대기"),
        ProblemKind::Parked => language.say("Parked", "발송 보류"),
        ProblemKind::ToCall => language.say("Customer to call", "전화로 알릴 고객"),
        ProblemKind::FarAhead => language.say(
            "Scheduled for over ten years ahead",
            "10년 넘게 뒤로 예약됨",
        ),
        ProblemKind::Rejected => language.say("Rejected", "거절"),
        ProblemKind::Undelivered => language.say("Not delivered", "미도착"),
        ProblemKind::Expired => language.say("Expired", "기한 지남"),
        ProblemKind::InputUnused => language.say("Could not be queued", "접수하지 못한 요청"),
        _ => language.say("No delivery result", "도착 결과 없음"),
    }
}

/// Whether a message that is parked for this reason is mended where it came from, by a correction.
pub(crate) fn needs_correction(code: ReasonCode) -> bool {
    use ReasonCode::*;
    matches!(
        code,
        InvalidRecipient
            | InvalidCharacter
            | TooLong
            | MissingVariable
            | MissingField
            | InvalidJson
    )
}

/// What to do, in whole sentences. `cause` is the reason that all these messages have, if any.
#[rustfmt::skip]
pub(crate) fn advice(language: Language, trouble: Trouble, cause: Option<ReasonCode>) -> &'static str {
    use ReasonCode::*;
    use Trouble::{Expired, Held, Parked, Rejected, Undelivered, Unknown};

    let (english, korean) = match (trouble, cause) {
        (Unknown, _) => (
            "Ask the vendor whether it was sent.",
            "업체에 발송 여부를 확인해 주세요.",
        ),
        (Held, Some(OtherContent)) => (
            "Compare the two messages, and decide whether to send this one.",
            "두 메시지를 비교한 뒤 보낼지 결정해 주세요.",
        ),
        (Held, Some(NumberCorrected)) => (
            "Check the number and its correction first. If both messages go, both numbers get one.",
            "먼저 번호와 고친 메시지를 확인해 주세요. 둘 다 보내면 두 번호에 모두 발송됩니다.",
        ),
        (Held, Some(TextCorrected)) => (
            "Look at its other versions first, and decide which one goes.",
            "먼저 다른 버전을 확인하고, 어느 것을 보낼지 결정해 주세요.",
        ),
        (Held, Some(OtherSource)) => (
            "Send it only if the customer should get it twice.",
            "고객이 두 번 받아야 하는 메시지일 때만 보내 주세요.",
        ),
        (Held, Some(ListHold)) => (
            "Open its list, and continue sending or cancel the rest.",
            "명단을 열어 이어서 보내거나 남은 발송을 취소해 주세요.",
        ),
        (Held, Some(DayPassed)) => (
            "Send it only if its text is still true. Otherwise cancel it, and send a new message.",
            "내용이 지금도 맞을 때만 보내 주세요. 아니면 취소한 뒤 새 메시지를 보내 주세요.",
        ),
        (Held, Some(OtherRegion)) => (
            "Send it only if the number is Korean. Otherwise cancel it, and send a new message.",
            "한국 번호일 때만 보내 주세요. 아니면 취소한 뒤 새 메시지를 보내 주세요.",
        ),
        (Held, Some(Adopted | Reassigned | MayBeSent)) => (
            "Ask your administrator before you send it.",
            "보내기 전에 서버 담당자에게 문의해 주세요.",
        ),
        (Held, None) => (
            "Read why it is on hold, and decide whether to send it. If it may have been sent already, ask your administrator first.",
            "사유를 확인한 뒤 보낼지 결정해 주세요. 이미 발송되었을 수 있는 메시지는 먼저 서버 담당자에게 문의해 주세요.",
        ),
        (Held, Some(_)) => (
            "Decide whether to send it.",
            "보낼지 결정해 주세요.",
        ),
        // A message from anywhere else would not be recognised as the correction.
        (Parked, Some(InvalidRecipient)) => (
            "Correct the number in the application or list that it came from.",
            "메시지를 요청한 프로그램이나 명단에서 번호를 고쳐 주세요.",
        ),
        (Parked, Some(code)) if needs_correction(code) => (
            "Correct the text in the application or list that it came from, or ask your administrator to.",
            "메시지를 요청한 프로그램이나 명단에서 내용을 고치거나, 서버 담당자에게 수정을 요청해 주세요.",
        ),
        (Parked, None) => (
            "Open the message to see why, and what you can do.",
            "메시지를 열어 사유와 할 수 있는 일을 확인해 주세요.",
        ),
        (Parked, Some(_)) => (
            "Contact your administrator.",
            "서버 담당자에게 알려 주세요.",
        ),
        (Rejected | Undelivered, Some(InvalidRecipient)) => (
            "Correct the number in the application or list that it came from, and open the message for the next step. Or tell the customer another way.",
            "메시지를 요청한 프로그램이나 명단에서 번호를 고친 뒤, 메시지를 열어 안내를 따라 주세요. 고객에게 따로 알려도 됩니다.",
        ),
        (Rejected | Undelivered, None) => (
            "Open the message to see why, and what you can do. Or tell the customer another way.",
            "메시지를 열어 사유와 고친 메시지가 있는지 확인해 주세요. 고객에게 따로 알려도 됩니다.",
        ),
        (Rejected | Undelivered, Some(RecipientBlocked)) => (
            "Tell the customer another way only if they must know.",
            "꼭 필요한 안내일 때만 고객에게 따로 알려 주세요.",
        ),
        (Rejected | Undelivered, Some(AccountLimit | InvalidSender | NoBalance | TemplateMismatch | UnknownTemplate)) => (
            "Contact your administrator. Once the cause is fixed, open the message to see whether it can go again. Or tell the customer another way.",
            "서버 담당자에게 알려 주세요. 원인이 해결되면 메시지를 열어 다시 보낼 수 있는지 확인해 주세요. 고객에게 따로 알려도 됩니다.",
        ),
        (Rejected | Undelivered, Some(_)) => (
            "Tell the customer another way. If this continues, contact your administrator.",
            "고객에게 따로 알려 주세요. 같은 일이 반복되면 서버 담당자에게 알려 주세요.",
        ),
        (Expired, None) => (
            "It was too late to send. Tell the customer another way.",
            "기한이 지나 보내지 못했습니다. 고객에게 따로 알려 주세요.",
        ),
        (Expired, Some(_)) => (
            "Tell the customer another way.",
            "고객에게 따로 알려 주세요.",
        ),
    };
    language.say(english, korean)
}

/// Replaces [`advice`] for messages that are parked for a character in their template.
pub(crate) fn mend_template(language: Language) -> &'static str {
    language.say(
        "A template in the settings has such a character. Ask your administrator to correct it.",
        "설정의 템플릿에 그런 글자가 있습니다. 서버 담당자에게 수정을 요청해 주세요.",
    )
}

/// Why `count` of `total` undelivered messages have failed, in sentences with a trailing space.
pub(crate) fn account_causes(
    language: Language,
    causes: &[ReasonCode],
    count: u32,
    total: u32,
) -> String {
    let mut text = String::new();
    if count != total {
        text += &say!(
            language,
            "{count} of them failed because of the account. ",
            "이 중 {count}건은 업체 계정 문제입니다. "
        );
    }
    for cause in causes {
        let why = match cause {
            // It may have been topped up since.
            ReasonCode::NoBalance => language.say(
                "The vendor account’s balance was too low",
                "발송 당시 업체 계정의 잔액이 부족했습니다",
            ),
            _ => reasons::explain_code(language, *cause),
        };
        text += &format!("{why}. ");
    }
    text
}

/// What to do about messages that were undelivered because of the account.
pub(crate) fn mend_account(language: Language, causes: &[ReasonCode]) -> &'static str {
    if causes == [ReasonCode::NoBalance] {
        return language.say(
            "A top-up does not send them again.",
            "충전해도 자동으로 다시 발송되지 않습니다.",
        );
    }
    language.say(
        "They are not sent again automatically. Contact your administrator.",
        "자동으로 다시 발송되지 않습니다. 서버 담당자에게 알려 주세요.",
    )
}
