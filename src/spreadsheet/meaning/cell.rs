//! Recognises Korean and English words in a cell, whatever its heading.

use super::comparable;
use super::heading::mentions_texts;
use crate::base::text::normalize;
use crate::base::text::pattern::is_match;

/// Whether a cell answers a question such as "May we text you?" with yes. `None` for an empty cell,
/// and for a word that is not known.
pub(crate) fn answer(text: &str) -> Option<bool> {
    if is_refusal(text) || says_no(text) {
        Some(false)
    } else if says_yes(text) {
        Some(true)
    } else {
        None
    }
}

/// Whether a cell is a word or a sign that answers any question with yes.
pub(super) fn is_plain_yes(text: &str) -> bool {
    is_match!(
        r"(?i)^([yto1○✓✔☑예네유]|yes|true|1\.0+)$",
        &normalize::for_parsing(text)
    )
}

/// Like [`is_plain_yes`], and also for a word that gives consent.
pub(super) fn says_yes(text: &str) -> bool {
    is_plain_yes(text)
        || is_match!(
            "^(ok|on|agreed?|accepted|allowed|granted|consented|subscribed|opt(ed)?in|(수신)?(동의|허용)(함|완료)?|수신함?|가능|받음)$",
            &comparable(text)
        )
}

/// Like [`says_no`], but not for a word that itself refuses, such as `거부`.
pub(super) fn is_plain_no(text: &str) -> bool {
    says_no(text)
        && !is_match!(
            "동의|거부|거절|차단|철회|해지|수신|금지|않|안받|opt|unsub|stop|dnc|donot|dont|never|consent|block|den|declin|refus|revok|withdr",
            &comparable(text)
        )
}

/// Whether a cell is a word or a sign for no.
pub(super) fn says_no(text: &str) -> bool {
    text.chars().count() < 60
        && (is_match!(
            r"(?i)^[×✕✗✘❌☐]|^no\s*[-,(]|^no (text|sms)|^replied stop|^0\.0+$|수신 ?x",
            text
        ) || is_match!(
            concat!(
                "^([nxf0무부]|no(thanks?|thankyou|sms|texts?|consent)?|false|off|never|stop(ped)?|dnc|blocked|denied|declined?|refused?|revoked|withdrawn)$",
                "|^(opt(ed)?out|unsub|donot|dont|not(ok|allowed|consent|subscribed)|disabled)",
                "|^아니[오요]|거부|거절|차단|철회|해지|금지|불가|[미비부]동의|[미비]수신|[미비]허용|안함$|안받|(받지|원치|원하지|동의하지)않"
            ),
            &comparable(text)
        ))
}

/// Whether a folded value is a word or a sign for yes or no.
pub(crate) fn is_flag(value: &str) -> bool {
    is_match!(
        "^([ynoxtf01○×✓]|yes|no|true|false|예|네|아니[오요]|[유무]|불?가능?|동의|거부)$",
        value
    )
}

/// Whether a whole cell refuses messages, under whatever heading. A date may follow. Most words of
/// [`says_no`] can answer other questions too.
pub(crate) fn is_refusal(text: &str) -> bool {
    if text.len() >= 50 || !text.contains(char::is_alphabetic) {
        return false;
    }

    text == "STOP"
        || is_match!(
            concat!(
                "^((sms|text)?(unsubscribed?|opt(ed)?out)|(donot|dont)(text|sms|contact)",
                r"|(080|문자|sms|광고|마케팅)*(수신|문자|광고)거부(요청|함|됨|완료)?)([1-9]\d{0,7}|0[1-9]\d\d)?$"
            ),
            &comparable(text)
        )
}

/// Whether a cell refuses by its own word, such as `미동의` or `Declined`, which no heading can turn
/// into a yes. Unlike [`is_refusal`], it need not say what it refuses.
pub(crate) fn refuses_in_words(text: &str) -> bool {
    // `초인종 금지` forbids something else, `거부 안함` takes a refusal back, and 080 is where to refuse.
    let is_no_refusal = || {
        let words = comparable(text);
        is_match!(".(금지|해지)|^(donot|dont)", &words) && !mentions_texts(text)
            || is_match!("(거부|차단).*(안함|해제|080)|미(거부|차단)", &words)
    };
    // A date or a remark may follow.
    let start = text.split(|c: char| c == '(' || c.is_ascii_digit()).next();
    let refuses = |words: &str| says_no(words) && !is_plain_no(words);
    is_refusal(text) || (refuses(text) || start.is_some_and(refuses)) && !is_no_refusal()
}

/// Whether a cell says that its row no longer applies.
pub(crate) fn is_void(text: &str) -> bool {
    mentions_cancellation(text) && !is_about_another_time(&normalize::for_parsing(text))
}

pub(super) fn mentions_cancellation(text: &str) -> bool {
    let text = &normalize::for_parsing(text);
    let is_negated = || is_match!(r"(?i)\b(not|non|un|never)[ _-]*cancel|미취소", text);
    let has_reason = || is_match!(r"(?i)^취소 ?[-(:/]|^late cancel", text);
    if text.len() >= 40 {
        return false;
    }

    let says_so = is_match!(
        "취소(됨|함|완료)?$|cancell?ed$|^(당일|예약|접수|진료|주문|환자)*(취소([0-9]|[됨함완]|.*요청)|(삭제|탈퇴|무효|사망|해지)(됨|함|완료)?$)|^cancell?ed|^(발송|문자)?(제외|금지)$|^(cancell?ed|cancel|void(ed)?|deleted|deceased|donotsend)$",
        &comparable(text)
    );
    if says_so { !is_negated() } else { has_reason() }
}

/// Whether a word for "cancelled" stands beside a word for the past, a count or a condition. After a
/// dash, a colon or a bracket, such a word belongs to the reason.
fn is_about_another_time(text: &str) -> bool {
    let has_count_or_condition = is_match!(
        concat!(
            r"(?i)취소[ (]?\d+ ?(회|번|차례)($|[^가-힣])|(\d|[한두세네]|여러) ?(회|번|차례) ?(당일|예약)?취소",
            r"|자주|상습|(부분|일부) ?취소|\b(\d+ ?x|x ?\d+|times|once|twice|often|[1-9] of [2-9]|partial(ly)?)\b",
            r"|취소 ?(자리|시($|[^간각])|(건?[가이])? ?(나|되|하|생기|있으|뜨)면|(할|될|하는|되는)? ?경우)|\b(if|unless|in case)\b"
        ),
        text
    );
    (has_count_or_condition || names_the_past(text))
        && !is_match!(r"(?i)^(취소|cancell?ed) ?([-:]|\(\D)", text)
}

pub(super) fn names_the_past(text: &str) -> bool {
    is_match!(
        concat!(
            r"(?i)지난|저번|예전|작년|과거|이력|^(이전|전에|전회)|previous|former|in the past|history",
            r"|last ?(time|visit|appointment|appt|booking|order|week|month|year)"
        ),
        text
    )
}

/// Whether a cell names a relative. Beside one, `부` is the father and not a no.
pub(super) fn is_relative(text: &str) -> bool {
    is_match!("^(모|외?조[부모]|본인)$", &comparable(text))
}

/// Whether a cell has lost more than an accent to another encoding.
pub(crate) fn is_unreadable(text: &str) -> bool {
    text.contains("\u{fffd}\u{fffd}")
}

/// Whether a cell is a word for "booked". It only decides what the page proposes.
pub(crate) fn is_booked(text: &str) -> bool {
    is_match!(
        "^(booked|confirmed|scheduled|예약(완료|확정)?|확정)$",
        &comparable(text)
    )
}

pub(super) fn is_bit(text: &str) -> bool {
    is_match!(r"^[01](\.0+)?$", text)
}

/// Whether a cell begins with a real date, and not with an export's dummy.
pub(super) fn is_date(text: &str) -> bool {
    is_match!(
        r"^(20\d\d[-./ 년]|20\d{6}|\d\d?[-./]\d\d?([-./](20)?\d\d)?($| ))",
        text
    )
}

/// Whether a row that starts with this cell is a comment, a rule or a total.
pub(crate) fn is_annotation(text: &str) -> bool {
    is_match!(
        r"(?i)^(#( |$)|//|※|[-=]{3}|(grand |sub)?totals?\b|총? ?합 ?계|총 ?계|소 ?계|총 ?\d|\(\d+ ?(rows?|개? ?행)|page \d+( of \d+)?$)",
        text
    )
}

/// Whether a row that starts with this cell may be about the sender.
pub(crate) fn is_footer(text: &str) -> bool {
    is_match!(
        concat!(
            r"(?i)^(※|[*＊#] |//|[-=]{3}|(grand |sub)?totals?( ?[:\d]|$)|총? ?합 ?계|총 ?계|소 ?계|총 ?\d",
            r"|[\[(<*▶■●☎ ]*((예약 ?)?문의( ?(처|전화|사항))?|대표 ?(번호|전화)|고객 ?센터|담당자?|담당자 [가-힣]{2,4}|예시?|example|작성(자|일시?)|출력(자|일시?)|비고|참고",
            r"|contact( us)?|questions|[ei]nquiries|notes?|(printed|generated|exported|prepared) (on|by|at))\s*([:：?\])>]|$))"
        ),
        text
    )
}
