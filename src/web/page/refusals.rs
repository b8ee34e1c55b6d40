//! Explains refusals to shop staff. A text is chosen by a code, a kind or a field, and never by the
//! English wording.

use onceward_wire::Answer;

use super::hidden::conceal;
use super::words::Words;
use super::{Visit, came_from, notice, redirect};
use crate::base::text::language::Language;
use crate::base::text::remark::Remark;
use crate::model::reason::Reason;
use crate::operations::messages::actions::denial::Denial;
use crate::operations::text::words::sentence;
use crate::operations::{Kind, Refusal};
use crate::wording::reasons;

/// The English text for staff, if the remark's own names a command or a status.
#[rustfmt::skip]
fn without_commands(remark: &Remark) -> Option<&'static str> {
    // Such a remark has a reason's code.
    if remark.korean.is_empty() {
        return Some(reasons::explain_code(Language::En, Reason::parse(&remark.code).code));
    }

    Some(match remark.code.as_str() {
        "VERSION_SENT" => "another version has been sent, so it is too late to send this one instead. Open the message to send it as well, or to drop it",
        "VERSION_IN_DOUBT" => "another version may have reached the customer, so this one cannot be sent instead. Open the message to send it as well, or to drop it",
        "VERSION_ELSEWHERE" => "another version is not on this server, so this one cannot be sent instead. Contact your administrator",
        "OVERDUE" => "it has waited too long. To send it anyway, open the message and choose “Send now”",
        "PAST_DEADLINE" => "it cannot be sent before its deadline",
        "DAMAGED" => "it contains unreadable data, so it cannot be sent. Cancel it, and send a new message",
        "OTHER_HOLD" => "it is waiting for another reason. Open the message to see which",
        "UNDECIDED" => "it is waiting for a decision. Open the message to see what you can do",
        "OUTCOME_UNKNOWN" => "it may have been sent already. Ask the vendor, and record the answer",
        "OUTCOME_KNOWN" => "its outcome is no longer unknown, so the answer was not recorded",
        "RETRIES_STOPPED" => "it may have been sent already, so only its retries were stopped. Ask the vendor, and record the answer",
        "RESEMBLANCE" => "the vendor has a similar message. Open this message to compare them, and repeat this if they differ",
        "NEEDS_RELOAD" | "SETTINGS_INVALID" => "the settings were edited but are not in use yet, so it could go with an old text. Contact your administrator",
        "NEEDS_ADOPT" => "it cannot be sent until a restore is finished. Contact your administrator",
        "NOT_INGESTED" => "it is still being queued. Try again in a moment",
        "OTHER_AGENT" => "another server handles this message. Use that server’s page",
        "ALREADY_QUEUED" => "it is already waiting to be sent",
        "ALREADY_HELD" => "it is already on hold, and keeps its earlier reason",
        "ALREADY_PARKED" => "it is already parked. Decide whether to send it",
        "ALREADY_REJECTED" => "the vendor has already rejected it",
        "ALREADY_CANCELLED" => "it is already cancelled",
        "ENDED_UNSENT" => "it ended without being sent. If it is still needed, send a new message",
        "UNFINISHED" => "it has not finished yet",
        "REPORTED" => "a report shows that the vendor did receive it, so it is not sent again",
        "RESENT" => "it has already been resent",
        "SUPERSEDED" => "a correction has been approved for sending. Cancel this message",
        "CANCELLED" => "it was cancelled, or has changed in its list, so it is not sent again",
        "CANCELLED_IN_DOUBT" => "it was cancelled, but may have been sent before that",
        "FAILURE_UNPROVEN" => "the customer may have it, because the vendor has not confirmed a failure. Open the message to see what you can do",
        _ => return None,
    })
}

impl Words {
    /// Explains an error without a code. The page's own errors are already in the reader's
    /// language.
    pub(super) fn refusal(&self, refusal: &Refusal) -> String {
        if !self.ko && refusal.field.as_deref() == Some("month") {
            return "The month must be from 2000-01 to 2999-12, written as in 2026-12.".into();
        }
        if !self.ko {
            return sentence(refusal.text.trim_end_matches('.'));
        }

        let text = match (refusal.kind, refusal.field.as_deref()) {
            (_, Some("month")) => {
                "조회할 달은 2000-01부터 2999-12 사이에서 2026-12와 같이 입력해 주세요."
            }
            (_, Some("batch")) => {
                "발송 이름이 올바르지 않습니다. ‘명단 발송’에서 명단을 다시 골라 주세요."
            }
            (_, Some("class")) => "수신 거부 범위를 다시 선택해 주세요.",
            (Kind::Usage | Kind::NotPermitted, _) if !refusal.text.is_ascii() => &refusal.text,
            (Kind::Usage | Kind::BadData, _) => "입력한 내용을 확인하고 다시 시도해 주세요.",
            (Kind::NotFound, _) => "찾는 메시지나 페이지가 없습니다.",
            (Kind::Conflict | Kind::No, _) => {
                "지금 상태에서는 할 수 없습니다. 메시지를 다시 확인해 주세요."
            }
            (Kind::Unavailable | Kind::TryAgain, _) => {
                "지금은 처리할 수 없습니다. 잠시 후 다시 시도해 주세요."
            }
            (Kind::CannotCreate | Kind::Io | Kind::NotPermitted | Kind::Settings, _) => {
                "서버 담당자에게 알려 주세요."
            }
        };
        text.to_owned()
    }

    pub(super) fn not_done(&self) -> &'static str {
        self.say("That could not be done.", "처리하지 못했습니다.")
    }
}

impl Visit<'_> {
    /// The notice for a refusal. `text` is already in the reader's language.
    pub(super) fn refused(&self, kind: Kind, text: &str) -> Answer {
        let words = self.words;
        let back = came_from(self.operator, self.head);
        notice(words, kind.codes().1, words.not_done(), text, back)
    }

    pub(super) fn denied(&self, denial: Denial) -> Result<Answer, Refusal> {
        match denial {
            Denial::Conflict(mut remark) => {
                if let Some(record) = self.named_record()? {
                    conceal(&self.operator.settings, &record.message.kind, &mut remark);
                }
                if let Some(text) = without_commands(&remark) {
                    remark.text = text.into();
                }
                Ok(self.refused(Kind::Conflict, &self.remark(&remark)))
            }
            Denial::Other(refusal) => Err(refusal),
        }
    }

    /// Redirects after an action, or says why it was refused.
    pub(super) fn go_to<T>(
        &self,
        outcome: Result<T, Denial>,
        path: &str,
    ) -> Result<Answer, Refusal> {
        match outcome {
            Ok(_) => Ok(redirect(path)),
            Err(denial) => self.denied(denial),
        }
    }

    /// The refusal of a bulk action that did not come from its confirmation form.
    pub(super) fn unconfirmed(&self) -> Refusal {
        let text = self.words.say(
            "Go back to the list and try again.",
            "목록에서 다시 시도해 주세요.",
        );
        Refusal::new(Kind::Usage, text)
    }
}
