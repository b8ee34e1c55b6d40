//! Explains refusals to shop staff. A text is chosen by a code, a kind or a field, and never by the
//! English wording.

use onceward_wire::Answer;

use super::hidden::conceal;
use super::words::Words;
use super::{Visit, came_from, notice, redirect};
use crate::operations::messages::actions::denial::Denial;
use crate::operations::text::words::sentence;
use crate::operations::{Kind, Refusal};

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
                Ok(self.refused(Kind::Conflict, &self.remark(&remark)))
            }
            Denial::Other(refusal) => Err(refusal),
        }
    }

    /// Redirects after an action, or says why it was refused.
    pub(super) fn go_to(&self, outcome: Result<(), Denial>, path: &str) -> Result<Answer, Refusal> {
        match outcome {
            Ok(()) => Ok(redirect(path)),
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
