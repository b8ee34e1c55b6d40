//! What becomes of a plan if its message changes before the plan is written.

use crate::operations::messages::actions::tests::{
    HELD, RESTORED, SENT, at_desk, every, held_by, named, release, resend, resend_all,
};
use crate::operations::{Action, Change, Filter, Held, Replace};
use crate::store::tests::{put_in_doubt, select};

const CANCELLED: &str = "status = 'CANCELLED', reason = 'WITHDRAWN: by the application'";

#[test]
fn a_plan_that_no_longer_holds_is_not_written() {
    at_desk("", |desk| {
        desk.add("first", &[HELD, "kind = 'FIRST'"]);
        desk.correct("first#2", &["kind = 'FIRST'"]);
        desk.meanwhile_set("first", SENT);
        desk.refuses(every(Action::Release), "has just changed");

        desk.add("a", &[RESTORED]);
        desk.meanwhile_set("a", "reason = reason || '; HOLD: wait'");
        desk.refuses(release("a"), "has just changed");

        desk.add("b", &[]);
        desk.correct("b#2", &[]);
        desk.meanwhile_set("b", "status = 'SENDING'");
        desk.refuses(Replace::new(release("b#2")), "has just changed");
    });
}

#[test]
fn a_hold_says_that_retries_have_stopped_only_if_they_have() {
    at_desk("", |desk| {
        desk.add("sent", &[]);
        desk.meanwhile_set("sent", SENT);
        desk.refuses(named(Action::Hold, "sent"), "has just changed");

        put_in_doubt(&desk.inbox, desk.add("retried", &[]), "RETRY");
        desk.meanwhile_set("retried", "status = 'SENDING'");
        desk.refuses(named(Action::Hold, "retried"), "has just changed");

        put_in_doubt(&desk.inbox, desk.add("waiting", &[]), "RETRY");
        desk.refuses(named(Action::Hold, "waiting"), "Retries have stopped");
        assert_eq!(
            select(
                &desk.inbox,
                "SELECT target FROM audit WHERE after = 'ERROR'"
            ),
            "waiting"
        );
    });
}

#[test]
fn a_cancellation_after_the_selection_fails_only_an_action_that_named_the_message() {
    at_desk("", |desk| {
        desk.add("before-the-write", &[RESTORED]);
        desk.add("wanted", &[RESTORED]);
        desk.meanwhile_set("before-the-write", CANCELLED);
        let done = desk.ask(held_by(
            Held::Restored { scheduled: false },
            Action::Release,
        ));
        assert_eq!((done.changed, done.left), (1, 0));

        desk.add("before-the-plan", &[CANCELLED]);
        let done =
            release("before-the-plan").run_as_step(&desk.operator, "test", &Filter::default());
        assert_eq!(done.unwrap().left, 0);
        desk.refuses(release("before-the-plan"), "ended without being sent");

        desk.meanwhile_set("wanted", CANCELLED);
        assert_eq!(desk.ask(every(Action::Cancel)).left, 0);
        desk.refuses(named(Action::Cancel, "wanted"), "already cancelled");
    });
}

#[test]
fn a_bulk_release_keeps_a_doubtful_row_and_a_second_version() {
    at_desk("", |desk| {
        desk.add("row", &["status = 'HELD', reason = 'ROW_INVALID: moved'"]);
        desk.add("waits", &[]);
        desk.correct("waits#2", &[]);
        desk.add("gone", &[SENT]);
        desk.correct("gone#2", &[]);
        desk.add_rejected("failed", &[]);
        desk.correct("failed#2", &[]);
        desk.add("plain", &[HELD]);

        let done = desk.ask(every(Action::Release));
        assert_eq!((done.changed, done.passed_over, done.left), (2, 2, 3));
        assert_eq!(done.refused[0].message, "row");

        let both = Change {
            sends_both: true,
            ..every(Action::Release)
        };
        assert_eq!(desk.ask(both).changed, 2);
        assert_eq!(desk.all("HELD"), "row");
        assert_eq!(desk.ask(release("row")).changed, 1);
    });
}

#[test]
fn a_dry_run_names_the_hold_that_a_release_then_sets() {
    at_desk("", |desk| {
        desk.add("a", &[HELD]);
        desk.add_fact("a", "NUMBER_CORRECTED");

        for dry_run in [true, false] {
            let done = desk.ask(Change {
                dry_run,
                ..release("a")
            });
            assert_eq!((done.changed, done.still_held), (0, 1));
            assert!(done.text.contains("a (NUMBER_CORRECTED)"), "{}", done.text);
        }
        assert_eq!(desk.ask(release("a")).changed, 1);
    });
}

#[test]
fn only_the_copies_of_a_bulk_resend_that_are_not_pressing_get_a_lists_priority() {
    at_desk("", |desk| {
        for (id, change) in [
            ("named", "priority = 5"),
            ("plain", "priority = 5"),
            ("urgent", "priority = 0"),
            ("ordered", "priority = 5, ordering_key = 'o'"),
            ("timed", "priority = 5, expires_at_ms = 4102444800000"),
        ] {
            desk.add_rejected(id, &[change]);
        }
        desk.ask(resend("named"));
        assert_eq!(desk.ask(resend_all()).result.changed, 4);

        let sql = "SELECT parent FROM inbox WHERE role = 'COPY' AND priority = 9 AND urgency = 18";
        assert_eq!(select(&desk.inbox, sql), "plain");
    });
}
