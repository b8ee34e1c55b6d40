//! Translates the notes that Onceward itself writes where a person's note can stand: in a hold, a
//! cancellation or the audit log. They are stored in English.

use crate::base::text::language::Language;

/// The note of "Put all on hold", in each language.
pub(crate) const LIST_ON_HOLD: [&str; 2] = [
    "The whole list was put on hold",
    "명단 전체를 확인 대기로 돌렸습니다",
];

const ERASED: &str = "the customer's data was erased";

/// How a note begins, and its meaning in Korean.
#[rustfmt::skip]
const NOTES: &[(&str, &str)] = &[
    (LIST_ON_HOLD[0], LIST_ON_HOLD[1]),
    (ERASED, "고객 정보를 삭제했습니다"),
    ("an operator cancelled it before its retry", "다시 시도하기 전에 담당자가 취소했습니다"),
    ("replaced by ow-", "고친 메시지로 대체했습니다"),
    ("superseded by ow-", "고친 메시지를 대신 보내기로 했습니다"),
    ("the vendor has since reported on the fallback of ", "업체가 뒤늦게 대체 문자의 결과를 알려 왔습니다. 고객이 이미 받았을 수 있습니다"),
    ("its row has changed or was removed", "명단에서 행이 바뀌거나 빠졌습니다"),
    ("a later upload of its list contradicts it", "나중에 올린 명단의 내용과 맞지 않습니다"),
    ("an earlier reminder to this customer may have been held", "이 고객의 이전 알림을 확인 대기로 돌렸거나 취소했을 수 있습니다"),
    ("it was on hold when its row was removed", "명단에서 행이 빠질 때 확인 대기 중이던 메시지입니다"),
    ("it was waiting behind a message that was never resolved", "끝내 처리되지 않은 메시지 뒤에서 기다리던 메시지입니다"),
    ("it has waited behind a message that nobody decided", "끝내 처리되지 않은 메시지 뒤에서 기다리던 메시지입니다"),
    ("it may have been sent in the source ", "다른 경로로 접수된 같은 메시지가 이미 발송되었을 수 있습니다"),
    ("it was cancelled, held or rescheduled in the source ", "다른 경로로 접수된 같은 메시지를 취소했거나, 확인 대기로 돌렸거나, 시각을 바꿨습니다"),
    ("a test message that `check` could not send", "점검 중에 보내지 못한 시험 메시지입니다"),
];

/// The note in the reader's language. A person's note stays as it is.
pub(crate) fn translate(language: Language, note: &str) -> &str {
    if language == Language::En {
        if note == ERASED {
            return "The customer’s data was erased";
        }
        let [english, korean] = LIST_ON_HOLD;
        return if note == korean { english } else { note };
    }

    if note.starts_with("the source ") && note.ends_with(" has the same message") {
        return "같은 메시지가 다른 경로로 이미 접수되었습니다";
    }
    let known = NOTES.iter().find(|(start, _)| note.starts_with(start));
    known.map_or(note, |(_, korean)| korean)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::reason::{Holds, Reason};
    use crate::store::inbox::lists::update::{OUTDATED, RowHold};
    use crate::store::inbox::privacy::erase::cancel_reason;

    #[test]
    fn the_agents_notes_are_translated_and_a_persons_is_not() {
        let erased = cancel_reason();
        let reasons = [
            &erased,
            Holds::AFTER_STOPPED_REMINDER,
            Holds::ROW_RETURNED,
            Holds::BEHIND_UNRESOLVED,
        ];
        let notes = reasons.map(|stored| Reason::parse(stored).detail);
        for note in [&notes[..], &[OUTDATED, RowHold::Contradicted.detail()]].concat() {
            assert!(!translate(Language::Ko, note).is_ascii(), "{note}");
        }
        assert_eq!(translate(Language::Ko, "wrong price"), "wrong price");
    }
}
