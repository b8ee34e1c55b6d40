//! Explains the rejections that have no reason code of their own, and share `VENDOR_REJECTED`.

use crate::base::text::language::{Language, say};
use crate::base::text::pattern::captures;

/// How a reason's detail begins, and its meaning in English and Korean.
#[rustfmt::skip]
const MEANINGS: &[(&str, &str, &str)] = &[
    // BizPpurio
    ("code 2000", "Invalid message", "메시지의 형식이나 내용이 올바르지 않습니다"),
    ("code 3014", "Data format error", "요청 데이터의 형식이 잘못되었습니다"),
    ("code 3015", "The vendor does not support this type of message", "업체가 지원하지 않는 메시지 유형입니다"),
    // NHN Cloud
    ("the text has a forbidden word", "The text has a forbidden word", "내용에 금칙어가 들어 있습니다"),
    ("NHN refused the Alimtalk", "The Alimtalk was refused, and its fallback was tried", "알림톡이 거절되어 대체 문자로 전환되었습니다"),
    // Twilio
    ("this sender cannot reach", "This sender cannot reach this number", "이 발신 번호나 발신자 이름으로는 해당 번호에 보낼 수 없습니다"),
    ("a trial account needs", "An account on trial needs its own sender and a verified recipient", "체험 계정은 지정된 발신 번호로 인증된 번호에만 보낼 수 있습니다"),
    ("a trial account can text only", "An account on trial, or without an approved compliance profile, can text only verified numbers", "체험 계정이거나 컴플라이언스 프로필이 승인되지 않은 계정은 인증된 번호로만 보낼 수 있습니다"),
];

/// Why the vendor rejected a message, as a sentence without its full stop. `detail` may be cut at
/// its first colon. `None` if it says no more than that the message was rejected.
pub(crate) fn explain(language: Language, detail: &str) -> Option<String> {
    if let Some(found) = captures!(r"^status (\d{3})", detail) {
        let status = &found[1];
        return Some(say!(
            language,
            "Rejected with HTTP status {status}",
            "발송 업체가 요청을 받아들이지 않았습니다(응답 코드 {status})"
        ));
    }

    let meaning = MEANINGS
        .iter()
        .find(|(start, ..)| detail.starts_with(start))
        .map(|(_, english, korean)| language.say(english, korean));
    let code = captures!(r"^code ([\w.-]{1,20})(?::|$)", detail)
        .or_else(|| captures!(r"\((-?\d{1,6})\)$", detail));
    let Some(code) = code else {
        return meaning.map(str::to_owned);
    };

    let code = &code[1];
    let meaning = meaning.unwrap_or(language.say(
        "Ask the vendor why it was rejected",
        "거절 사유는 업체에 문의해 주세요",
    ));
    Some(say!(
        language,
        "{meaning} (code {code})",
        "{meaning}(업체 코드 {code})"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::adapters::bizppurio::codes::{CODES, Class};

    #[test]
    fn every_rejection_of_a_vendor_has_its_meaning() {
        let rejected = CODES.iter().filter(|row| row.class == Class::Rejected);
        let mut details = Vec::from_iter(rejected.map(|row| format!("code {}", row.code)));
        for table in [
            include_str!("../adapters/nhn/codes.rs"),
            include_str!("../adapters/solapi/codes.rs"),
            include_str!("../adapters/twilio/codes.rs"),
        ] {
            let rows = table.split("VendorRejected, \"").skip(1);
            details.extend(rows.map(str::to_owned));
        }

        assert_eq!(details.len(), MEANINGS.len());
        for detail in details {
            let is_known = MEANINGS.iter().any(|(start, ..)| detail.starts_with(start));
            assert!(is_known, "{detail}");
        }
    }

    #[test]
    fn the_meaning_comes_with_the_vendors_code() {
        for (detail, expected) in [
            (
                "code 2000: invalid message",
                Some("메시지의 형식이나 내용이 올바르지 않습니다(업체 코드 2000)"),
            ),
            (
                "the text has a forbidden word (-8008)",
                Some("내용에 금칙어가 들어 있습니다(업체 코드 -8008)"),
            ),
            (
                "code E7: anything",
                Some("거절 사유는 업체에 문의해 주세요(업체 코드 E7)"),
            ),
            ("a lookup showed that the vendor rejected it", None),
        ] {
            assert_eq!(explain(Language::Ko, detail).as_deref(), expected);
        }
    }
}
