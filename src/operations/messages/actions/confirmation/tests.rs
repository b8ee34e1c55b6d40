//! When a question is out of date, also if that happens just before the write.

use super::{BeginQuestion, Seen};
use crate::operations::messages::actions::tests::{
    Desk, ERROR, HELD, add_correction, at_desk, every, named, never_received, release, resend,
    resend_all,
};
use crate::operations::{Action, Operator, Replace, Request, Reschedule};
use crate::store::inbox::{By, Did};

/// The context for the answer to a question that is asked now.
fn question(desk: &Desk<'_>) -> Operator {
    desk.operator.confirming(desk.ask(BeginQuestion {}), None)
}

#[track_caller]
fn assert_outdated(operator: &Operator, request: impl Request) {
    let refusal = request.answer(operator, "test").err().expect("refused");
    assert!(refusal.text.starts_with("nothing was changed"), "{refusal}");
}

#[test]
fn a_version_that_arrives_in_the_same_turn_stops_every_action() {
    at_desk("", |desk| {
        let overtaken_by = |id: &'static str| {
            desk.meanwhile(move |turn| add_correction(turn, id, &[]));
            question(desk)
        };
        desk.add("a", &[HELD]);
        desk.add("b", &[ERROR]);
        desk.add_rejected("c", &[]);
        let later = Reschedule {
            is_from_application: false,
            message: "a".into(),
            not_before_ms: 9_000_000_000_000,
            source: None,
            note: None,
        };

        assert_outdated(&overtaken_by("a#2"), release("a"));
        assert_outdated(&overtaken_by("a#3"), Replace::new(release("a#2")));
        assert_outdated(&overtaken_by("a#4"), named(Action::Cancel, "a"));
        assert_outdated(&overtaken_by("a#5"), later);
        assert_outdated(&overtaken_by("b#2"), never_received("b"));
        assert_outdated(&overtaken_by("c#2"), resend("c"));
        assert_eq!(desk.all("PENDING") + &desk.all("CANCELLED"), "");
    });
}

#[test]
fn a_copy_a_decision_on_another_version_and_an_updated_row_are_news() {
    at_desk("", |desk| {
        desk.add_rejected("a", &[]);
        desk.correct("a#2", &[]);
        desk.correct("a#3", &[]);

        let asked = question(desk);
        desk.ask(resend("a"));
        assert_outdated(&asked, release("a#2"));

        for action in [Action::Release, Action::Hold, Action::Cancel] {
            let asked = question(desk);
            desk.ask(named(action, "a#3"));
            assert_outdated(&asked, release("a#2"));
        }

        desk.add("batch:week:1", &[HELD]);
        let asked = question(desk);
        desk.agent.write(|turn| {
            turn.audit(
                &By::new("job", Did::UpdateRow, None),
                "batch:week:1",
                None,
                None,
            )
        });
        assert_outdated(&asked, release("batch:week:1"));
    });
}

#[test]
fn other_keys_a_double_click_and_the_actions_own_steps_are_no_news() {
    at_desk("", |desk| {
        for key in ["a", "b"] {
            desk.add(key, &[HELD]);
            desk.correct(&format!("{key}#2"), &[]);
        }

        let clicks = [question(desk), question(desk)];
        let first_step = question(desk);
        for click in &clicks {
            Replace::new(release("a#2")).answer(click, "test").unwrap();
        }

        release("b#2").answer(&first_step, "test").unwrap();
        let field = first_step.confirmation().unwrap().seen.encode();
        let next_step = desk
            .operator
            .confirming(Seen::decode(&field).unwrap(), None);
        release("b").answer(&next_step, "test").unwrap();
        assert_eq!(desk.all("PENDING"), "a#2, b, b#2");

        desk.correct("b#3", &[]);
        let refusal = release("b#3").answer(&next_step, "test").unwrap_err();
        assert!(
            refusal.text.starts_with("the remaining messages"),
            "{refusal}"
        );
    });
}

#[test]
fn a_bulk_action_tests_also_the_matches_that_it_would_now_leave_out() {
    at_desk("", |desk| {
        desk.add_rejected("a", &[]);
        desk.add_rejected("b", &[]);
        let asked = question(desk);
        desk.correct("b#2", &[]);
        assert_outdated(&asked, resend_all());

        desk.add("c", &[HELD, "kind = 'FIRST'"]);
        let asked = question(desk);
        desk.correct("c#2", &["status = 'PENDING'"]);
        assert_outdated(&asked, every(Action::Release));
    });
}

#[test]
fn a_settlement_in_the_same_turn_outdates_only_a_strict_question() {
    at_desk("", |desk| {
        desk.add("a", &[ERROR]);
        let of_command = question(desk);
        let seen = desk.ask(BeginQuestion {}).strictly();
        let of_page = desk.operator.confirming(seen, None);

        desk.meanwhile(|turn| {
            let by = By::new("colleague", Did::Settle, None);
            turn.audit(&by, "a", Some("ERROR"), Some("PENDING"))
        });
        assert_outdated(&of_page, never_received("a"));

        never_received("a").answer(&of_command, "test").unwrap();
        assert_eq!(desk.all("PENDING"), "a");
    });
}
