//! Recognises Korean and English column headings.

use crate::base::text::normalize;
use crate::base::text::pattern::{captures, is_match};

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Heading {
    Phone,
    /// Recipients that need not be phone numbers.
    Recipient,
    /// Ids and amounts, which resemble phone numbers only by accident.
    OtherNumber,
    Name,
    CountryCode,
}

impl Heading {
    pub(super) fn of(text: &str) -> Option<Self> {
        let text = comparable(text.split(['(', '[']).find(|part| !part.is_empty())?);
        if is_match!(
            r"(전화|폰|연락처|모바일|phone|^(mobile|cell|tel|hp|msisdn))(번호|numbers?|no|s)?\d?$|수신(자|거부)?번호$",
            &text
        ) {
            Some(Self::Phone)
        } else if is_match!(r"^(recipients?|to|email(address)?|수신자|이메일)$", &text) {
            Some(Self::Recipient)
        } else if is_match!(
            r"(회원|차트|주문|환자|등록|계좌|사업자|우편)번호$|^(member|customer|user|store|order)?id$|^(amount|금액|사번)$",
            &text
        ) {
            Some(Self::OtherNumber)
        } else if is_match!(r"^((country|calling|dial)(code)?|국가(번호|코드)?)$", &text) {
            Some(Self::CountryCode)
        } else if is_match!(
            r"^((full|first|last|customer)?name|이름|성명|성함|고객명|환자명|회원명)$",
            &text
        ) {
            Some(Self::Name)
        } else {
            None
        }
    }
}

/// A heading without case, spaces and punctuation.
pub(super) fn comparable(text: &str) -> String {
    normalize::for_parsing(text)
        .to_lowercase()
        .chars()
        .filter(|c| c.is_alphanumeric())
        .collect()
}

/// Whether a row that starts with this cell is a comment, a rule or a total.
pub(super) fn is_annotation(text: &str) -> bool {
    is_match!(
        r"(?i)^(#( |$)|//|※|[-=]{3}|(grand |sub)?total\b|합 ?계|총 ?계|소 ?계|총 ?\d|\(\d+ ?(rows?|개? ?행)|page \d+( of \d+)?$)",
        text
    )
}

/// Whether a row that starts with this cell may be about the sender.
pub(super) fn is_footer(text: &str) -> bool {
    is_match!(
        concat!(
            r"(?i)^(※|[*＊#] |//|[-=]{3}|(grand |sub)?total( ?[:\d]|$)|합 ?계|총 ?계|소 ?계|총 ?\d",
            r"|[\[(<*▶■●☎ ]*((예약 ?)?문의( ?(처|전화|사항))?|대표 ?(번호|전화)|고객 ?센터|담당자?|담당자 [가-힣]{2,4}|예시?|example|작성(자|일시?)|출력(자|일시?)|비고|참고",
            r"|contact( us)?|questions|[ei]nquiries|notes?|(printed|generated|exported|prepared) (on|by|at))\s*([:：?\])>]|$))"
        ),
        text
    )
}

/// Whether a column seems to say who may get messages.
pub(super) fn is_consent(title: &str) -> bool {
    let text = comparable(title);
    is_match!(
        concat!(
            "동의|거부|차단|철회|금지|수신(여부|유무|허용|가능|불가|상태|설정)|(연락|발송)(불가|제외)|(광고|문자|sms|알림톡?|메시지)(수신|허용|여부)|^(수신|마케팅|광고|dnc|dnd|stop)$",
            "|마케팅(수신|활용|여부)|consent|opt(ed)?(in|out)|subscri(be|ption)|donot|no(sms|text|contact)|agree(d|s|to|ment$|$)|permission|blocked|blacklist",
            "|marketing(ok|yn|allowed)?$|(allow|accept|receive)s?(sms|text)|(sms|text)(ok|yn|allowed)|^(is)?ok(to|for)|suppress"
        ),
        &text
    )
}

/// Whether yes and no in a column with this heading could say who may get messages.
pub(super) fn is_about_contact(title: &str) -> bool {
    is_match!(
        "수신|발송|전송|연락|문자|알림|광고|마케팅|탈퇴|제외|sms|text|contact|marketing|unsub|notif|remind|send|exclude",
        &comparable(title)
    )
}

/// Whether a no under this heading could refuse messages. It stops only the rows that have a no,
/// so it takes headings that are too vague for [`is_consent`].
pub(super) fn is_about_texts(title: &str) -> bool {
    // A shop's "delivery message" is the buyer's note to the courier.
    let mut text = comparable(title);
    if let Some(note) = captures!(
        "(배송|배달|택배)시?(요청)?메[시세]지|(delivery|shipping)(message|msg)",
        &text
    ) {
        text = text.replace(&note[0], "");
    }

    let is_record = is_match!(
        "(count|sent|read|opened|횟수|건수|결과|내용|읽음|카카오친구)$",
        &text
    );
    let may_mean_the_opposite =
        is_consent(title) || is_match!("제외|exclude|stop|unsub|^no(te?xt|sms)", &text);

    !is_record && !may_mean_the_opposite && mentions_texts(&text)
}

pub(super) fn mentions_texts(title: &str) -> bool {
    is_about_advertising(title)
        || is_match!(
            "수신|발송|전송|연락|문자|알림|메[시세]지|카톡|친구톡|카카오|kakao|[slm]ms|te?xt|msg|messag|contact|notif|remind|send",
            &comparable(title)
        )
}

pub(super) fn is_about_advertising(title: &str) -> bool {
    let text = comparable(title);
    is_match!(
        "광고|마케팅|홍보|프로모션|marketing|promo|advert|newsletter|offers|^(sms|text|no)?ads?($|consent|opt|ok|yn|allowed)",
        &text
    ) && !is_match!("promot(ed|er)|code$|코드$", &text)
}

/// Whether a yes under this heading means no messages. A heading that names both answers, such as
/// `동의/거부`, asks for the first.
pub(super) fn is_opposite(title: &str) -> bool {
    let is_negative = |part: &str| {
        is_match!(
            concat!(
                "거부|거절|차단|철회|금지|불가|제외|[미비부]동의|[미비]수신|opt(ed)?out|unsub|donot|dont|dnc|dnd|stop|block|blacklist",
                "|suppress|exclude|disagree|disabled|withdraw|revoke|no(te?xt|sms|contact|marketing|promo|ads)"
            ),
            &comparable(part)
        )
    };
    let is_positive = |part: &str| !is_negative(part) && is_match!("동의|optin", &comparable(part));

    is_negative(title) && !title.split(['(', '[', '/']).any(is_positive)
}

/// Whether a cell is a word or a sign that answers any question with yes.
pub(super) fn is_plain_yes(text: &str) -> bool {
    is_match!(r"(?i)^([yto1○✓✔☑예네유]|yes|true|1\.0+)$", text)
}

/// Like [`is_plain_yes`], and also for a word that gives consent.
pub(super) fn says_yes(text: &str) -> bool {
    is_plain_yes(text)
        || is_match!(
            "^(ok|on|agreed?|accepted|allowed|granted|consented|subscribed|opt(ed)?in|(수신)?(동의|허용)(함|완료)?|수신함?|가능|받음)$",
            &comparable(text)
        )
}

/// Whether a cell is a word or a sign for no.
pub(crate) fn says_no(text: &str) -> bool {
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

/// Whether a column has the names of the recipients.
pub(super) fn is_name(title: &str) -> bool {
    Heading::of(title) == Some(Heading::Name)
        || is_match!(
            "^(환자|고객|회원|예약자|수신자|수진자|학생|대상자|아동|받는(분|사람))(명|이름|성명|성함)?$|^(patient|customer|client|member|guest)s?(name)?$|^(sur|given|family)name$",
            &comparable(title)
        )
}

/// Whether a cell says that its row no longer applies.
pub(crate) fn is_void(text: &str) -> bool {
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

/// Like [`is_void`], and also for a yes under a heading such as `Canceled` or `취소여부`.
pub(crate) fn is_void_under(title: &str, text: &str) -> bool {
    let is_negated = || {
        is_match!(
            r"(?i)\b(not|non|un|never|free)[ _-]*cancel|(미|비|무료) ?취소",
            title
        )
    };
    is_void(text) || is_plain_yes(text) && is_void(&without_whether(title)) && !is_negated()
}

/// A heading without a final `여부`, `유무` or `(Y/N)`, which only say that its column has a yes or
/// a no.
fn without_whether(title: &str) -> String {
    let title = comparable(title);
    let title = title.strip_suffix("yn").unwrap_or(&title);
    let subject = title.strip_suffix("여부").or(title.strip_suffix("유무"));
    subject.unwrap_or(title).to_owned()
}

/// Whether a cell is a word for "booked". It only decides what the page proposes.
pub(crate) fn is_booked(text: &str) -> bool {
    is_match!(
        "^(booked|confirmed|scheduled|예약(완료|확정)?|확정)$",
        &comparable(text)
    )
}

/// What a column with few values seems to be about. It decides how prominently a person is asked.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Topic {
    Status,
    Unknown,
    Notes,
    /// Who, where or what, such as the doctor.
    Detail,
}

pub(super) fn topic(title: &str) -> Topic {
    let text = comparable(title);
    if is_match!(
        "status|state$|cancel|confirm|상태|현황|취소|확정|예약여부",
        &text
    ) {
        Topic::Status
    } else if is_match!("note|memo|comment|remark|비고|메모|특이|참고", &text) {
        Topic::Notes
    } else if is_match!(
        concat!(
            "doctor|dentist|physician|provider|therapist|stylist|staff|room|chair|department|treatment|service|procedure|gender",
            "|^(no|nr|id|dr|age|sex|(week)?day|duration)?$|의사|담당|원장|진료|시술|치료|성별|나이|요일|번호|순번|연번"
        ),
        &text
    ) {
        Topic::Detail
    } else {
        Topic::Unknown
    }
}
