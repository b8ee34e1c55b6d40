//! What becomes of a plan if its message changes before the plan is written.

use crate::operations::messages::actions::lift::Lift;
use crate::operations::messages::actions::tests::{
    HELD, RESTORED, SENT, at_desk, every, named, release,
};
use crate::operations::{Action, ReleaseRestored, Replace};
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
        let done = desk.ask(ReleaseRestored {
            scheduled: false,
            dry_run: false,
            note: None,
        });
        assert_eq!((done.changed, done.left), (1, 0));

        desk.add("before-the-plan", &[CANCELLED]);
        let done = release("before-the-plan").run(&desk.operator, "test", Lift::InBulk);
        assert_eq!(done.unwrap().left, 0);
        desk.refuses(release("before-the-plan"), "ended without being sent");

        desk.meanwhile_set("wanted", CANCELLED);
        assert_eq!(desk.ask(every(Action::Cancel)).left, 0);
        desk.refuses(named(Action::Cancel, "wanted"), "already cancelled");
    });
}
