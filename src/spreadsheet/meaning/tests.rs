use super::Basis::{Fact, Guess};
use super::Objection::{NoAdvertising, Refusal, Void};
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
    ("SMS", &["N"], Some((Refusal, Guess))),
    ("SMS", &["0", "3"], None),
    ("배송메시지", &["부재시 연락 금지"], None),
    // Advertising.
    ("광고수신동의", &["N"], Some((NoAdvertising, Fact))),
    ("Newsletter", &["no"], Some((NoAdvertising, Guess))),
    ("메모", &["광고거부"], Some((NoAdvertising, Fact))),
    // Cancellations.
    ("Status", &["Cancelled"], Some((Void, Fact))),
    ("Status", &["Not cancelled"], None),
    ("예약상태", &["당일취소"], Some((Void, Fact))),
    ("취소여부", &["Y", "N"], Some((Void, Fact))),
    ("Free cancellation", &["Y"], None),
    ("메모", &["당일취소"], Some((Void, Guess))),
    ("Notes", &["Cancelled 1/5"], Some((Void, Guess))),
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
