//! Recognises Korean and English column headings.
//!
//! No list of words can be complete, so do not add one to mend a heading. [`is_known`] says whether
//! a heading is understood, and a person is asked about any other.

use super::cell::is_void;
use super::comparable;
use crate::base::text::pattern::{captures, is_match};

/// What stands between the subjects of a heading.
const SEPARATORS: [char; 6] = ['&', '및', '/', '·', ',', '+'];

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Heading {
    Phone,
    /// Recipients that need not be phone numbers.
    Recipient,
    /// Ids and amounts, which resemble phone numbers only by accident.
    OtherNumber,
    Name,
    CountryCode,
}

impl Heading {
    pub(crate) fn of(text: &str) -> Option<Self> {
        let words = text.split(['(', '[']).find(|part| !part.is_empty())?;
        let text = comparable(words);
        // `Tenant Mobile` has numbers, and `OK to text mobile` has answers.
        let is_somebodys_mobile = || {
            is_match!(
                r"(?i)([ _.-](mobile|cell|tel)|(?-i:[a-z](Mobile|Cell|Tel)))[ _.-]*(numbers?|no|#)?[ _.]*\d?\W*$",
                words
            ) && !is_consent(words)
                && !is_about_texts(&text.replace("contact", ""))
        };
        if is_match!(
            r"(전화|폰|연락처|모바일|phone|^(mobile|cell|tel|hp|msisdn))(번호|numbers?|no|s)?\d?$|수신(자|거부)?번호$",
            &text
        ) || is_somebodys_mobile()
        {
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

/// Whether a column seems to say who may get messages.
pub(crate) fn is_consent(title: &str) -> bool {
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
pub(crate) fn is_about_contact(title: &str) -> bool {
    is_match!(
        "수신|발송|전송|연락|문자|알림|광고|마케팅|탈퇴|제외|sms|text|contact|marketing|unsub|notif|remind|send|exclude",
        &comparable(title)
    )
}

/// Whether a no under this heading could refuse messages. It stops only the rows that have a no,
/// so it takes headings that are too vague for [`is_consent`].
pub(super) fn is_about_texts(title: &str) -> bool {
    let text = comparable(title);
    let is_record = is_match!(
        "(count|sent|read|opened|횟수|건수|결과|내용|읽음|카카오친구)$",
        &text
    );
    let may_mean_the_opposite =
        is_consent(title) || is_match!("제외|exclude|stop|unsub|^no(te?xt|sms)", &text);

    !is_record && !may_mean_the_opposite && mentions_texts(title)
}

pub(crate) fn mentions_texts(title: &str) -> bool {
    // A shop's "delivery message" is the buyer's note to the courier.
    let mut text = comparable(title);
    if let Some(note) = captures!(
        "(배송|배달|택배)시?(요청)?메[시세]지|(delivery|shipping)(message|msg)",
        &text
    ) {
        text = text.replace(&note[0], "");
    }

    is_about_advertising(title)
        || is_match!(
            "수신|발송|전송|연락|문자|알림|메[시세]지|카톡|친구톡|카카오|kakao|[slm]ms|te?xt|msg|messag|contact|notif|remind|send",
            &text
        )
}

/// Whether every word of a heading is known, so that it says what a yes and a no mean. Any other
/// word or sign may turn them around, and so may a second negation.
pub(crate) fn is_known(title: &str) -> bool {
    let text = comparable(title);
    let negation = negation_in(&text);
    let has_only_known_words = is_match!(
        concat!(
            "^(수신|발송|전송|연락|전화|문자|알림|안내|메[시세]지|[이e]?메일|광고|마케팅|홍보|프로모션|이벤트|혜택|정보",
            "|동의|허용|가능|활용|여부|유무|상태|설정|일[자시]?|날짜|야간|포함|전체|및",
            "|[slm]ms|te?xts?|msg|messages?|contact|send|notices|notifications?|reminders?|e?mail",
            "|marketing|promo(tion)?s?|advertising|ads?|newsletter|offers|consent(ed)?|opt(ed)?in|subscri(bed?|ption)",
            "|agree(d|ment)?|permission|allow(s|ed)?|accept(s|ed)?|receives?|ok|yn|status|date|is|to|for|at|on|and)*$"
        ),
        &text.replacen(negation.unwrap_or_default(), "", 1)
    );
    let is_sign =
        |c: char| !c.is_alphanumeric() && !c.is_whitespace() && !"-_/&·,.:?()[]".contains(c);

    !text.is_empty()
        && has_only_known_words
        && negation.is_some() == is_opposite(title)
        && !title.contains(is_sign)
}

/// Whether a heading names texts or advertising, or is only a word for consent. A guardian's consent, or consent
/// to advertising at night, says nothing certain about a message.
pub(crate) fn plainly_concerns_texts(title: &str) -> bool {
    let text = comparable(title);
    let is_bare = is_match!(
        "^(consent(ed)?|opt(ed)?(in|out)|(un)?subscri(bed?|ption)|dn[cd]|stop|blocked|blacklist(ed)?|동의|거부|차단|철회|status|date|여부|유무|일[자시]?|yn)+$",
        &text
    );
    let is_only_at_night =
        is_match!("야간|심야|night", &text) && !is_match!("포함|주간|incl|day", &text);
    (is_bare || mentions_texts(title)) && !is_only_at_night
}

/// Whether a heading is only about another channel, such as e-mail, or about consent to something
/// else, such as photos. Any word that is not known here may mean texts, so it makes the column count.
pub(super) fn is_about_something_else(title: &str) -> bool {
    // The first word of `Venue Email Marketing` says whose e-mail it is.
    let whose = captures!(r"(?i)^([a-z]+)[ _](e-?mail[ _].*)$", title);
    let whose =
        whose.filter(|found| !mentions_texts(&found[1]) && Heading::of(&found[1]).is_none());
    let text = comparable(whose.as_ref().map_or(title, |found| &found[2]));
    let Some(subject) = captures!(
        concat!(
            "^(?:(e?mail|[이e]?메일|우편물?|dm|postal|(?:to|by|donot)post|fax|팩스|회보|청구서|고지서)",
            "|(전화|통화|tm|calls?|voice)",
            "|(초상권|사진|촬영|약관|규정|제3자|수술|시술|치료|마취|접종|검사|점검|자동이체|cms",
            "|photos?|video|terms|policy|waiver|treatment|surgery|autopay)",
            "|수신|동의서?|거부|차단|허용|여부|유무|상태|이력|일[자시]?|광고|마케팅|알림|이용|활용|제공|취소|환불|및",
            "|consent|agreed?|accept(?:s|ed)?|opt(?:ed)?(?:in|out)|(?:un)?subscri(?:bed?|ption)|permission|allowed|donot",
            "|marketing|newsletter|notices|notifications?|reminders?|cancellation|status|date|to|and|ok|yn)+$"
        ),
        &text
    ) else {
        return false;
    };

    // "Do not call" may include texts, and a treatment can have a status of its own.
    let [channel, calls, matter] = [1, 2, 3].map(|group| subject.get(group).is_some());
    if calls {
        is_consent(title) && !is_opposite(title)
    } else {
        channel || matter && is_consent(title)
    }
}

/// Whether a heading is that of a date, such as `동의일자` or `Unsubscribed at`.
pub(crate) fn is_date(title: &str) -> bool {
    is_match!("([^메]일[자시]?|날짜|date)$", &comparable(title))
        || is_match!("(?i:[ _](at|on))$|[a-z](At|On)$", title)
}

/// Whether a heading names text messages as such.
pub(crate) fn names_sms(title: &str) -> bool {
    is_match!("[slm]ms|te?xt|문자", &comparable(title))
}

/// Whether words about advertising name notices beside it, as `알림/광고` does.
pub(super) fn also_names_notices(text: &str) -> bool {
    let words = text.to_lowercase().replace(" and ", "&");
    let names_notices = |part: &str| {
        is_match!("알림|안내|remind|notif|notice", part)
            && !is_about_advertising(part)
            && !is_match!("이벤트|혜택|event|알림톡|푸[시쉬]|push", part)
    };
    is_match!("(^|[^a-z])non([^a-z]|$)|비광고|비마케팅", &words)
        || words.split(SEPARATORS).any(names_notices)
}

/// Whether words about advertising may cover other messages too, as `SMS and marketing` may.
pub(super) fn names_more_than_advertising(text: &str) -> bool {
    let words = text.to_lowercase().replace(" and ", "&");
    let is_channel = |part: &str| is_match!(r"^\W*(e-?mail|이?메일|[slm]ms|texts?|문자)\W*$", part);
    let names_channel = |part: &str| names_sms(part) || is_match!("mail|메일", part);
    // In `SMS/Email marketing`, both are channels of the advertising.
    let lists_channels = words
        .split(SEPARATORS)
        .any(|part| is_about_advertising(part) && names_channel(part));
    let is_other =
        |part: &str| !is_about_advertising(part) && !(lists_channels && is_channel(part));

    // A slash also stands between two answers, and a bracket has channels or answers.
    let outside = words.split(['(', '[']).next().unwrap_or_default();
    let has_other_part = words.contains(['&', '및']) && words.split(['&', '및']).any(is_other)
        || outside.contains(SEPARATORS)
            && outside.split(SEPARATORS).any(|part| {
                is_other(part)
                    && (names_sms(part) || is_match!("(^|[^인])정보|service|서비스", part))
            });

    has_other_part
        || also_names_notices(text)
        || is_match!(
            r"(^|[^a-z])(all|any|incl\w*)([^a-z]|$)|_and_|전체|모든|(광고|마케팅) ?(포함|외)",
            &words
        )
}

/// Whether a heading only says "send". That may be about a parcel as well as a text.
pub(super) fn only_says_send(title: &str) -> bool {
    let text = comparable(title);
    let asks_for_wish = is_match!("수신|허용|희망|allow|want|ok", &text)
        || text.contains("가능") && names_texts(title);
    is_match!("발송|전송|send", &text) && !asks_for_wish && !is_consent(title)
}

/// Like [`mentions_texts`], by another word than "send".
pub(super) fn names_texts(title: &str) -> bool {
    let text = comparable(title);
    mentions_texts(
        &text
            .replace("발송", "")
            .replace("전송", "")
            .replace("send", ""),
    )
}

/// Whether a heading can only ask whether something has been sent.
pub(super) fn records_sending(title: &str) -> bool {
    is_match!(
        "(sent|reminded|notified|texted|contacted|(발송|전송)(완료|됨|결과)(여부)?)(yn)?$",
        &comparable(title)
    ) && !is_consent(title)
        && !is_match!(
            "(be|get)(sent|reminded|notified|texted|contacted)",
            &comparable(title)
        )
}

/// Whether a heading asks either whether something has been sent, or whether it should be.
pub(super) fn may_record_sending(title: &str) -> bool {
    only_says_send(title) && is_match!("(발송|전송)(여부|유무|상태)", &comparable(title))
}

pub(crate) fn is_about_advertising(title: &str) -> bool {
    let text = comparable(title);
    is_match!(
        "광고|마케팅|홍보|프로모션|marketing|promo|advert|newsletter|offers|^(sms|text|no)?ads?($|consent|opt|ok|yn|allowed)",
        &text
    ) && !is_match!(
        "promot(ed|er)|(code|코드|used|applied|적용|유입)(여부|yn)?$",
        &text
    )
}

/// Whether a yes under this heading means no messages. A heading that names both answers, such as
/// `동의/거부`, asks for the first.
pub(crate) fn is_opposite(title: &str) -> bool {
    let is_negative = |part: &str| {
        let text = comparable(part);
        negation_in(&text).is_some() || is_match!("제외|exclude", &text)
    };
    let is_positive = |part: &str| !is_negative(part) && is_match!("동의|optin", &comparable(part));

    is_negative(title) && !title.split(['(', '[', '/']).any(is_positive)
}

/// The first negation in a heading. "Except" is none here, because it may limit the subject instead.
fn negation_in(comparable_title: &str) -> Option<&str> {
    let found = captures!(
        concat!(
            "거부|거절|차단|철회|금지|불가|[미비부]동의|[미비]수신|opt(ed)?out|unsub(scribed?)?|donot|dont|dnc|dnd|stop|block(ed)?|blacklist",
            "|suppress|disagree|disabled|withdrawn?|revoked?|no(te?xts?|sms|contact|marketing|promos?|ads|offers|coupons)|declined|사절|안받음?|블랙리스트"
        ),
        comparable_title
    )?;
    Some(found.get(0)?.as_str())
}

/// Whether a column has the names of the recipients.
pub(crate) fn is_name(title: &str) -> bool {
    Heading::of(title) == Some(Heading::Name)
        || is_match!(
            "^(환자|고객|회원|예약자|수신자|수진자|학생|대상자|아동|받는(분|사람))(명|이름|성명|성함)?$|^(patient|customer|client|member|guest)s?(name)?$|^(sur|given|family)name$",
            &comparable(title)
        )
}

/// Whether a column plainly holds each row's status, and not its payment's, or notes about it.
pub(crate) fn is_status(title: &str) -> bool {
    let text = comparable(title);
    let is_side_matter = is_match!(
        "결제|입금|수납|클레임|쿠폰|보험|pay|billing|invoice|claim|coupon|insurance",
        &text
    );
    topic(title) == Topic::Status && !is_notes(&text) && !is_side_matter
}

fn is_notes(comparable_title: &str) -> bool {
    is_match!(
        "note|memo|comment|remark|비고|메모|특이|참고",
        comparable_title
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

pub(crate) fn topic(title: &str) -> Topic {
    let text = comparable(title);
    if is_match!(
        "status|state$|cancel|confirm|상태|현황|취소|확정|예약여부",
        &text
    ) {
        Topic::Status
    } else if is_notes(&text) {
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

/// Whether a yes under this heading says that its row no longer applies, as under `Canceled` or
/// `취소여부`.
pub(super) fn asks_whether_void(title: &str) -> bool {
    is_void(&without_whether(title))
        && !is_match!(
            r"(?i)\b(not|non|un|never|free)[ _-]*cancel|(미|비|무료|[가-힣]시) ?취소",
            title
        )
}

/// A heading without a final `여부`, `유무` or `(Y/N)`, which only say that its column has a yes or
/// a no.
fn without_whether(title: &str) -> String {
    let title = comparable(title);
    let title = title.strip_suffix("yn").unwrap_or(&title);
    let subject = title.strip_suffix("여부").or(title.strip_suffix("유무"));
    subject.unwrap_or(title).to_owned()
}

/// Whether the dates under this heading end or recur, so that nobody is expected on them.
pub(crate) fn is_no_appointment(heading: &str) -> bool {
    is_match!(
        "(?i)expir|valid|until|renew|birth|anniversar|만료|유효|소멸|종료일|사용 ?기[한간]|생일|생년|기념일",
        heading
    )
}
