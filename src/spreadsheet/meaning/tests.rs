use super::Basis::{Fact, Guess};
use super::Objection::{NoAdvertising, NotToSend, Refusal, Void};
use super::cell::answer;
use super::*;

/// A heading, the cells of its column, and what the first of them says against a message.
type Example = (
    &'static str,
    &'static [&'static str],
    Option<(Objection, Basis)>,
);

const EXAMPLES: &[Example] = &[
    // Consent.
    ("수신동의", &["N", "Y"], Some((Refusal, Fact))),
    ("수신동의", &["Y", "N"], None),
    ("SMS consent", &["0", "1"], Some((Refusal, Fact))),
    ("Opted out", &["yes"], Some((Refusal, Fact))),
    ("Opted out", &["2026-03-01"], Some((Refusal, Fact))),
    ("Opted out", &["no"], None),
    ("Do not text", &["X"], Some((Refusal, Fact))),
    ("수신거부", &["X", "O"], None),
    ("Notes", &["unsubscribed"], Some((Refusal, Fact))),
    ("Notes", &["no"], None),
    ("SMS", &["N"], Some((Refusal, Fact))),
    ("보호자동의", &["N"], Some((Refusal, Guess))),
    ("수신자", &["부", "모"], None),
    // The same, decomposed as macOS may save it.
    ("수신자", &["\u{1107}\u{116e}", "\u{1106}\u{1169}"], None),
    ("수신여부", &["부", "여"], Some((Refusal, Fact))),
    ("SMS", &["0", "3"], None),
    ("배송메시지", &["부재시 연락 금지"], None),
    // Advertising.
    ("광고수신동의", &["N"], Some((NoAdvertising, Fact))),
    ("Newsletter", &["no"], Some((NoAdvertising, Fact))),
    ("야간광고동의", &["N"], Some((NoAdvertising, Guess))),
    ("메모", &["광고거부"], Some((NoAdvertising, Fact))),
    // A heading that is only partly known.
    ("Refused advertising", &["N"], Some((NoAdvertising, Guess))),
    ("문자 수신 안함", &["N"], Some((Refusal, Guess))),
    ("고객 문자 수신", &["미동의"], Some((Refusal, Fact))),
    ("Customer SMS opt-out", &["Y"], Some((Refusal, Fact))),
    // E-mail.
    ("Email Status", &["unsubscribed"], None),
    ("이메일 수신동의", &["N"], None),
    ("Email/SMS consent", &["N"], Some((Refusal, Fact))),
    ("이메일/메시지 수신동의", &["N"], Some((Refusal, Fact))),
    ("Email/Message opt-out", &["yes"], Some((Refusal, Fact))),
    ("Email/Cell opt-out", &["yes"], Some((Refusal, Guess))),
    (
        "마케팅 수신동의(이메일 등)",
        &["N"],
        Some((NoAdvertising, Guess)),
    ),
    (
        "광고수신동의(이메일 포함)",
        &["N"],
        Some((NoAdvertising, Fact)),
    ),
    (
        "Marketing opt-out (email & messages)",
        &["Y"],
        Some((NoAdvertising, Fact)),
    ),
    ("Accepts Email Marketing", &["no"], None),
    // Other channels, and consent to other things.
    ("전화수신여부", &["N"], None),
    ("우편수신동의", &["N"], None),
    ("DM수신동의", &["N"], None),
    ("회보수신", &["거부"], None),
    ("초상권동의", &["N"], None),
    ("Photo consent", &["No"], None),
    ("취소규정동의", &["N"], None),
    ("점검거부이력", &["Y"], None),
    ("전화/문자 수신동의", &["N"], Some((Refusal, Fact))),
    ("Do not call", &["Yes"], Some((Refusal, Guess))),
    ("개인정보동의", &["N"], Some((Refusal, Guess))),
    ("Treatment status", &["Cancelled"], Some((Void, Fact))),
    ("Call status", &["Cancelled"], Some((Void, Fact))),
    // Sending.
    ("당일발송가능", &["N", "Y"], Some((NotToSend, Guess))),
    ("발송여부", &["발송금지", "Y"], Some((NotToSend, Guess))),
    ("발송여부", &["수신거부", "Y"], Some((Refusal, Fact))),
    ("문자발송가능", &["N", "Y"], Some((Refusal, Fact))),
    (
        "광고문자 발송여부",
        &["N", "N"],
        Some((NoAdvertising, Fact)),
    ),
    ("Can be contacted", &["No", ""], Some((Refusal, Guess))),
    ("발송여부", &["N", "Y"], Some((NotToSend, Guess))),
    ("발송여부", &["X", ""], Some((NotToSend, Guess))),
    ("발송여부", &["N", "N"], None),
    ("발송완료", &["N", ""], None),
    ("Reminder Sent", &["No", "Yes"], None),
    ("Send SMS", &["No", "No"], Some((NotToSend, Guess))),
    ("문자발송", &["X", "O"], Some((NotToSend, Guess))),
    ("문자발송", &["거부", "O"], Some((Refusal, Fact))),
    ("발송동의", &["N", "N"], Some((Refusal, Fact))),
    ("OK to send", &["No", "Yes"], Some((Refusal, Fact))),
    // Cancellations.
    ("Status", &["Cancelled"], Some((Void, Fact))),
    ("Status", &["Not cancelled"], None),
    ("예약상태", &["당일취소"], Some((Void, Fact))),
    ("취소여부", &["Y", "N"], Some((Void, Fact))),
    ("Free cancellation", &["Y"], None),
    ("메모", &["당일취소"], Some((Void, Guess))),
    ("Notes", &["Cancelled 1/5"], Some((Void, Guess))),
    ("Status note", &["Cancelled"], Some((Void, Guess))),
    ("Notes", &["Cancelled last night"], Some((Void, Guess))),
    ("Notes", &["Cancelled - call if free"], Some((Void, Guess))),
    ("메모", &["오전에 취소함"], Some((Void, Guess))),
    ("메모", &["3회차 취소"], Some((Void, Guess))),
    ("Cancelled", &["1", "0"], Some((Void, Fact))),
    ("예약상태", &["하루 전에 취소"], Some((Void, Fact))),
    ("예약상태", &["방금 전에 취소함"], Some((Void, Fact))),
    ("예약상태", &["취소 1/5 회원요청"], Some((Void, Fact))),
    ("예약상태", &["3번 테이블 취소"], Some((Void, Fact))),
    ("예약상태", &["취소(타원 이전)"], Some((Void, Fact))),
    ("예약상태", &["취소 (이전 요청)"], Some((Void, Fact))),
    ("예약상태", &["취소(3번 체어)"], Some((Void, Guess))),
    ("Status", &["Cancelled last week"], Some((Void, Guess))),
    ("주문상태", &["부분취소"], Some((Void, Guess))),
    ("결제상태", &["취소"], Some((Void, Guess))),
    ("당일취소", &["Y"], Some((Void, Fact))),
    // The past, a count or a condition.
    ("Last visit status", &["Cancelled"], None),
    ("지난예약상태", &["취소"], None),
    ("우천시취소", &["Y"], None),
    ("Notes", &["Cancelled 1 of 4 seats"], None),
    ("메모", &["전회 취소"], None),
    ("메모", &["부분 취소"], None),
    ("메모", &["취소(2회)"], None),
    ("메모", &["지난번 취소함"], None),
    ("Notes", &["Cancelled last time"], None),
    ("Notes", &["Previously cancelled"], None),
    ("메모", &["당일취소 2회"], None),
    ("Notes", &["Cancelled twice"], None),
    ("Notes", &["Cancelled 3x"], None),
    ("메모", &["취소 나면 연락 요청"], None),
    ("메모", &["취소시 연락 요청"], None),
    ("Notes", &["Call if cancelled"], None),
    ("Cancelled Visits", &["1", "0", "3"], None),
];

#[test]
fn a_cell_is_read_under_its_heading() {
    for (title, cells, expected) in EXAMPLES {
        let meaning = Meaning::of(title, || cells.iter().copied(), false, false);
        let objection = meaning.objection(cells[0]);
        let found = objection.map(|objection| (objection, meaning.basis(cells[0])));
        assert_eq!(found, *expected, "{title}: {cells:?}");
    }
}

#[test]
fn a_word_is_a_yes_or_a_no_or_unknown() {
    for (words, expected) in [
        (
            &["Y", "true", "1", "동의", "수신", "Ｙ", "subscribed"][..],
            Some(true),
        ),
        (&["n", "0", "미동의", "unsubscribed", "STOP"], Some(false)),
        (&["", "pending", "2"], None),
    ] {
        for word in words {
            assert_eq!(answer(word), expected, "{word}");
        }
    }
}

#[test]
fn a_heading_is_known_only_if_each_of_its_words_is() {
    let known = "SMS consent|Accepts SMS Marketing|Marketing (Y/N)|Do not text|No offers|Unsubscribed at|광고 수신거부 여부|마케팅 및 광고 수신동의";
    let unknown = "Refused advertising|광고 수신 안함|Not ok to text|Never opted out|수신거부 철회|동의/거부|광고 제외 문자 수신|광고 수신 ✕|SMS (0=yes)";
    for (titles, expected) in [(known, true), (unknown, false)] {
        for title in titles.split('|') {
            assert_eq!(heading::is_known(title), expected, "{title}");
        }
    }
}

#[test]
fn a_cell_refuses_in_words_only_with_a_word_for_that() {
    let refusals = "거부|미동의|동의 안함|연락 금지|Refused|Declined|Do not text";
    let others = "N|No|X|동의|초인종 금지|거부 안함|Do not ring|Dontae";
    for (texts, expected) in [(refusals, true), (others, false)] {
        for text in texts.split('|') {
            assert_eq!(refuses_in_words(text), expected, "{text}");
        }
    }
}
