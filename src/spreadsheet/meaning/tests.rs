use super::Basis::{Fact, Guess};
use super::Objection::{NoAdvertising, NotToSend, Refusal, Void};
use super::cell::{Answer, answer};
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
    ("사진촬영동의", &["N"], Some((Refusal, Guess))),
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
    // E-mail.
    ("Email Status", &["unsubscribed"], None),
    ("이메일 수신동의", &["N"], None),
    ("Email/SMS consent", &["N"], Some((Refusal, Fact))),
    // Sending.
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
    // The past, a count or a condition.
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
        let meaning = Meaning::of(title, || cells.iter().copied(), false);
        let objection = meaning.objection(cells[0]);
        let found = objection.map(|objection| (objection, meaning.basis(cells[0])));
        assert_eq!(found, *expected, "{title}: {cells:?}");
    }
}

#[test]
fn a_word_is_a_yes_or_a_no_or_unknown() {
    for (words, expected) in [
        (
            &["Y", "true", "1", "동의", "subscribed"][..],
            Some(Answer::Yes),
        ),
        (
            &["n", "0", "미동의", "unsubscribed", "STOP"],
            Some(Answer::No),
        ),
        (&["", "pending", "2"], None),
    ] {
        for word in words {
            assert_eq!(answer(word), expected, "{word}");
        }
    }
}
