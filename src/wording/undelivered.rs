//! Explains the delivery failures that have no reason code of their own, and share `UNDELIVERED`.

/// Parts of a report's detail, and their meaning in English and Korean. The first that fits counts.
#[rustfmt::skip]
const MEANINGS: &[(&[&str], &str, &str)] = &[
    (&["no report of the fallback"], "No report of the fallback text came within three days, so it may still have arrived",
        "대체 문자의 결과가 3일 동안 오지 않았습니다. 대체 문자는 도착했을 수도 있습니다"),
    (&["phone switched off"], "The phone was switched off", "휴대전화 전원이 꺼져 있었습니다"),
    (&["phone storage full"], "The phone’s storage was full", "휴대전화의 메시지 저장 공간이 가득 찼습니다"),
    (&["no coverage", "cannot be located", "phone busy", "could not be reached", "gave up retrying"],
        "The phone could not be reached", "휴대전화가 연결되지 않았습니다"),
    (&["temporarily suspended"], "The customer’s line is suspended", "일시 정지된 번호입니다"),
    (&["not a friend"], "The customer is not a friend of the Kakao channel", "카카오톡 채널의 친구가 아닌 고객입니다"),
    (&["cannot receive", "could not receive", "problem with the phone", "version too old", "does not identify one user"],
        "The customer’s phone cannot receive such a message", "고객의 휴대전화가 이런 메시지를 받지 못합니다"),
    (&["filtered"], "The text was blocked by a filter", "내용이 필터에 걸려 차단되었습니다"),
    (&["blocked at this time"], "Sending was blocked at that time of day", "발송할 수 없는 시간이었습니다"),
    (&["expired"], "It expired on its way to the customer", "전달되기 전에 유효 시간이 지났습니다"),
    (&["too many", "quota exceeded"], "Too many messages were sent at once", "한꺼번에 보낸 메시지가 너무 많았습니다"),
    (&["template", "message base"], "Its template at the vendor cannot be used", "업체에 등록된 템플릿을 사용할 수 없습니다"),
    (&["attachment", "image", "file cannot"], "Its attachment cannot be used", "첨부 파일을 사용할 수 없습니다"),
    (&["sender profile", "channel blocked", "partner", "chatbot", "brand", "account", "billing", "credentials", "authentication",
       "registration number", "app user", "encryption key", "no price"],
        "The vendor account or its channel is not set up for this message", "업체 계정이나 발신 채널의 설정에 문제가 있습니다"),
    (&["format", "malformed", "invalid", "unsupported", "missing", "too long", "validation", "card"],
        "It is not in the format that the vendor requires", "요청 내용이 발송 업체의 규격에 맞지 않습니다"),
    (&["system error", "carrier", "network", "gateway", "portability", "message deleted", "no such message", "data not found", "Kakao did not", "request failed"],
        "A fault at the vendor or the carrier stopped it", "발송 업체나 통신사의 문제로 전달되지 않았습니다"),
    (&["unspecified failure"], "The vendor gave no reason", "업체가 사유를 알려 주지 않았습니다"),
];

pub(super) fn explain(detail: &str) -> Option<(&'static str, &'static str)> {
    let fits = |parts: &[&str]| parts.iter().any(|part| detail.contains(part));
    let (_, english, korean) = MEANINGS.iter().find(|(parts, ..)| fits(parts))?;
    Some((english, korean))
}

#[cfg(test)]
mod tests {
    use crate::adapters::bizppurio::report_codes::{REPORT_CODES, look_up};
    use crate::base::text::language::Language;
    use crate::model::reason::{Reason, ReasonCode};
    use crate::wording::reasons::{explain, explain_code};

    #[test]
    fn every_failure_at_bizppurio_has_a_reason() {
        let bare = explain_code(Language::Ko, ReasonCode::Undelivered);
        for row in &*REPORT_CODES {
            let meaning = explain(Language::Ko, Reason::parse(&row.reason()));
            assert_ne!(meaning, bare, "{}", row.code);
        }
    }

    #[test]
    fn an_opt_out_is_no_spam() {
        let stored = |code| look_up(code).expect("known").reason();
        for (stored, expected) in [
            (stored("4401"), "The phone was switched off"),
            (stored("4402"), "The phone’s storage was full"),
            (stored("4430"), "It was blocked as spam"),
            (stored("4431"), "The customer has opted out"),
            (stored("6627"), "The customer has opted out"),
            (
                "SPAM: SMS: recipient has opted out".into(),
                "The customer has opted out",
            ),
        ] {
            assert_eq!(explain(Language::En, Reason::parse(&stored)), expected);
        }
    }
}
