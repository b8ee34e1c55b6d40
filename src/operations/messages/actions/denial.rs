//! Why an action on a message is refused, as a code with a text in each language of the page.
//!
//! Commands and the API return the English text.

use super::change::Action;
use super::outcome::{Changed, Outcome};
use crate::base::text::remark::{Remark, remark};
use crate::model::lifecycle::Status;
use crate::operations::messages::queries::named::Found;
use crate::operations::{Kind, Operator, Refusal};
use crate::store::inbox::Record;
use crate::store::inbox::rules::objection::Objection;
use crate::store::inbox::rules::versions::{cancel_note, names_replacement, replacement_word};

const OUTCOME_UNKNOWN: (&str, &str) = (
    "OUTCOME_UNKNOWN",
    "이미 발송되었을 수 있습니다. 업체에 확인하고 답변을 기록해 주세요",
);
const ENDED_UNSENT: (&str, &str) = (
    "ENDED_UNSENT",
    "발송되지 않고 끝난 메시지입니다. 필요하면 새로 작성해 보내 주세요",
);

/// Why an action on one message has failed, for the page.
pub(crate) enum Denial {
    /// The message's state does not allow the action.
    Conflict(Remark),
    Other(Refusal),
}

impl From<Refusal> for Denial {
    fn from(refusal: Refusal) -> Self {
        Self::Other(refusal)
    }
}

impl Changed {
    /// For the page, which names one message: fails if the action has refused it.
    pub(crate) fn or_denial(self, operator: &Operator) -> Result<Self, Denial> {
        let Some(refused) = self.refused.first() else {
            return Ok(self);
        };
        if let Some(remark) = &refused.remark {
            return Err(Denial::Conflict(remark.clone()));
        }

        let (code, korean) = match operator.find(&*operator.read()?, &refused.message, None) {
            Err(refusal) if refusal.kind == Kind::NotFound => (
                "NO_SUCH_MESSAGE",
                "그런 메시지가 없습니다. 보관 기간이 지나 삭제되었을 수 있습니다",
            ),
            Err(refusal) => return Err(refusal.into()),
            Ok(Found::InOutbox(..) | Found::Taken(_)) => (
                "NOT_INGESTED",
                "아직 접수 중인 메시지입니다. 잠시 후 다시 시도해 주세요",
            ),
            Ok(Found::Elsewhere(..)) => (
                "OTHER_AGENT",
                "다른 서버의 메시지입니다. 그 서버의 페이지에서 처리해 주세요",
            ),
        };
        Err(Denial::Conflict(remark_of(code, &refused.why, korean)))
    }
}

pub(super) fn retries_stopped() -> Remark {
    remark!(
        "RETRIES_STOPPED",
        "it may have been sent already. Retries have stopped, and it is now in ERROR: ask the vendor, then use `onceward settle`",
        "이미 발송되었을 수 있어 재시도만 멈췄습니다. 업체에 확인하고 답변을 기록해 주세요"
    )
}

pub(super) fn just_changed() -> Remark {
    remark!(
        "JUST_CHANGED",
        "its state has just changed. Check it with `onceward show`, then try again",
        "방금 상태가 바뀌었습니다. 메시지를 다시 열어 확인해 주세요"
    )
}

/// The outcome of a message that somebody has stopped since the action began. Whoever has named it
/// expects it to go, and is told.
pub(super) fn stopped(is_in_bulk: bool) -> Outcome {
    if is_in_bulk {
        return Outcome::Stopped;
    }
    Outcome::Refused(remark!(
        "JUST_CHANGED",
        "somebody has just held or cancelled it. Check it with `onceward show`",
        "방금 다른 사람이 멈춘 메시지입니다. 메시지를 다시 열어 확인해 주세요"
    ))
}

/// Why an action does not apply to the message's state, and what to do instead.
pub(super) fn unfitting(action: Action, record: &Record) -> Remark {
    let note = cancel_note(record.reason.as_deref());
    let text = match record.status {
        Status::Cancelled if record.doubt.is_some() => {
            return objected(Objection::CancelledInDoubt);
        }
        Status::Sending if action == Action::Cancel => {
            "its request is in flight, so it is too late to cancel. It will not be retried"
        }
        Status::Sent if action == Action::Cancel => {
            "the vendor has already accepted it. It will not be resent"
        }
        Status::Failed if action == Action::Cancel => {
            "the vendor rejected it. It will not be resent"
        }
        Status::Error if action == Action::Cancel => {
            "it may have been sent already, and will not be sent again. Ask the vendor, then use `onceward settle` with --sent or --failed"
        }
        Status::Pending => "it is already queued. Use `--now` to send it as soon as possible",
        Status::Sending => "its request is in flight",
        Status::Sent => "the vendor has already accepted it",
        Status::Error => {
            "it may have been sent already. Ask the vendor, then use `onceward settle`"
        }
        Status::Failed if action == Action::Hold => {
            "the vendor rejected it. If it was resent, hold the copy, which `onceward show` names"
        }
        Status::Failed => "the vendor rejected it. Insert a corrected message with a new dedup_key",
        Status::Held => "it is already on hold",
        Status::Parked => "it is already PARKED. Use `onceward release` or `onceward cancel`",
        Status::Cancelled if action == Action::Cancel => "it is already cancelled",
        Status::Cancelled if names_replacement(note) => {
            "a correction has replaced it. See `onceward show`"
        }
        // The word may be an id that the application has chosen, so do not advise a new message.
        Status::Cancelled if replacement_word(note).is_some() => {
            "it was cancelled. See `onceward show`"
        }
        Status::Skipped | Status::Expired | Status::Cancelled => {
            "it ended without being sent. To send it, insert it again with a new dedup_key"
        }
    };

    let (code, korean) = match record.status {
        Status::Pending => ("ALREADY_QUEUED", "이미 발송 대기 중인 메시지입니다"),
        Status::Sending => ("IN_FLIGHT", "이미 발송 중이어서 바꿀 수 없습니다"),
        Status::Sent => ("ALREADY_SENT", "이미 발송된 메시지여서 바꿀 수 없습니다"),
        Status::Error => OUTCOME_UNKNOWN,
        Status::Failed => ("ALREADY_REJECTED", "업체가 이미 거절한 메시지입니다"),
        Status::Held => ("ALREADY_HELD", "이미 확인 대기 중인 메시지입니다"),
        Status::Parked => (
            "ALREADY_PARKED",
            "이미 발송 보류 중인 메시지입니다. 보낼지 결정해 주세요",
        ),
        Status::Cancelled => ("ALREADY_CANCELLED", "이미 취소된 메시지입니다"),
        Status::Skipped | Status::Expired => ENDED_UNSENT,
    };
    remark_of(code, text, korean)
}

/// The remark for an objection to sending a message again.
pub(super) fn objected(objection: Objection) -> Remark {
    let (code, korean) = match objection {
        Objection::Deleted => ("WIPED", "번호와 내용이 삭제되어 보낼 수 없습니다"),
        Objection::Delivered => ("DELIVERED", "이미 고객에게 도착한 메시지입니다"),
        Objection::Reported(_) => (
            "REPORTED",
            "업체가 이 메시지를 받았다는 결과가 와 있어 다시 보내지 않습니다",
        ),
        Objection::Copied => ("RESENT", "이미 재발송한 메시지입니다"),
        Objection::Superseded => (
            "SUPERSEDED",
            "고친 메시지를 이미 보내기로 했습니다. 이 메시지는 취소해 주세요",
        ),
        Objection::Cancelled => (
            "CANCELLED",
            "취소되었거나 명단에서 바뀐 메시지여서 다시 보내지 않습니다",
        ),
        Objection::CancelledInDoubt => (
            "CANCELLED_IN_DOUBT",
            "취소된 메시지이지만, 취소하기 전에 발송되었을 수 있습니다",
        ),
        Objection::Unadopted => (
            "NEEDS_ADOPT",
            "데이터 복원이 끝나지 않아 보낼 수 없습니다. 서버 담당자에게 알려 주세요",
        ),
        Objection::Unproven(Status::Pending | Status::Sending | Status::Held | Status::Parked) => {
            ("UNFINISHED", "아직 발송이 끝나지 않은 메시지입니다")
        }
        Objection::Unproven(Status::Error) => OUTCOME_UNKNOWN,
        Objection::Unproven(Status::Skipped | Status::Expired | Status::Cancelled) => ENDED_UNSENT,
        Objection::FallbackUnreported => (
            "FAILURE_UNPROVEN",
            "대체 문자의 결과가 없어 고객이 받았을 수도 있습니다. 메시지를 다시 열어 안내를 확인한 뒤 보내 주세요",
        ),
        Objection::Unproven(Status::Sent | Status::Failed) | Objection::IncompleteHistory => (
            "FAILURE_UNPROVEN",
            "고객이 이미 받았을 수 있어 다시 보내지 않습니다. 업체가 실패를 확정하지 않았습니다",
        ),
    };
    remark_of(code, &objection.to_string(), korean)
}

/// The remark for when a vendor that may have the message could not be asked.
pub(super) fn unverified(why: String) -> Remark {
    remark!(
        "UNVERIFIED",
        "{why}",
        "이미 발송되었는지 업체에 확인하지 못했습니다. 잠시 후 다시 시도해 주세요"
    )
}

pub(super) fn unreadable(error: impl Into<Refusal>) -> Remark {
    unverified(error.into().text)
}

fn remark_of(code: &str, text: &str, korean: &str) -> Remark {
    Remark::new(code, text.into(), korean.into())
}
