//! What a release or a resend does after somebody has stopped its messages. An action counts as
//! begun at its command's first request, which fixes the order without threads.

use crate::operations::messages::actions::tests::{
    Desk, HELD, at_desk, every, hours_old, named, never_received, release, resend, resend_all,
};
use crate::operations::{Action, Change, Filter, Operator, Request, Resend, Settle};
use crate::store::tests::select;

fn begin(desk: &Desk<'_>) -> Operator {
    desk.operator.since(&desk.operator.seen().unwrap())
}

fn of_kind(action: Action, kind: &str) -> Change {
    let filter = Filter {
        kind: Some(kind.into()),
        ..Filter::default()
    };
    Change {
        all: Some(filter),
        note: Some("wait".into()),
        ..every(action)
    }
}

#[test]
fn a_release_goes_on_with_the_messages_that_nobody_has_held_since() {
    at_desk("", |desk| {
        desk.add("matched", &[HELD, "kind = 'BRIEF'"]);
        desk.add("named", &[HELD]);
        desk.add("other", &[HELD]);

        let earlier = begin(desk);
        desk.ask(of_kind(Action::Hold, "BRIEF"));
        desk.ask(named(Action::Hold, "named"));
        let done = every(Action::Release).answer(&earlier, "test").unwrap();
        assert_eq!((done.changed, done.stopped), (1, 2), "{done:?}");
        assert_eq!(desk.all("PENDING"), "other");

        let done = release("named").answer(&earlier, "test").unwrap();
        assert!(done.refused[0].why.contains("has just held"), "{done:?}");

        // A release that begins after the stops lifts them.
        assert_eq!(desk.ask(every(Action::Release)).changed, 2);
    });
}

#[test]
fn a_resend_copies_nothing_that_somebody_has_held_since() {
    at_desk("", |desk| {
        desk.add_rejected("matched", &["kind = 'BRIEF'", &hours_old(0)]);
        desk.add_rejected("other", &[]);

        let earlier = begin(desk);
        desk.ask(of_kind(Action::Hold, "BRIEF"));
        let done = resend_all().answer(&earlier, "test").unwrap().result;
        assert_eq!((done.changed, done.stopped), (1, 1), "{done:?}");
        assert_eq!(desk.copied(), "other");

        let twice = Resend {
            messages: vec!["matched".into(); 2],
            dry_run: true,
            ..Resend::default()
        };
        assert_eq!(desk.ask(twice).result.changed, 1);
        assert_eq!(desk.ask(resend("matched")).result.changed, 1);

        // Both have their copies now, so nothing is left to stop.
        let done = resend_all().answer(&earlier, "test").unwrap().result;
        assert_eq!((done.changed, done.stopped), (0, 0), "{done:?}");
    });
}

#[test]
fn a_hold_of_recent_messages_covers_the_copies_of_old_ones() {
    at_desk("", |desk| {
        desk.add_rejected("old", &["taken_at_ms = 1"]);

        let earlier = begin(desk);
        let recent = Filter {
            since_ms: Some(2),
            ..Filter::default()
        };
        desk.ask(Change {
            all: Some(recent),
            ..every(Action::Hold)
        });
        let done = resend_all().answer(&earlier, "test").unwrap().result;
        assert_eq!((done.changed, done.stopped), (0, 1), "{done:?}");
    });
}

#[test]
fn a_second_hold_of_a_list_ends_what_a_release_has_let_pass() {
    at_desk("", |desk| {
        desk.add("a", &["dedup_key = 'batch:l:1'"]);
        let list = Filter {
            key: Some("batch:l:*".into()),
            ..Filter::default()
        };
        let hold = Change {
            all: Some(list),
            ..every(Action::Hold)
        };
        desk.ask(hold.clone());
        desk.ask(release("a"));
        desk.sql("UPDATE inbox SET status = 'ERROR'");

        let settle = Settle {
            dry_run: true,
            ..never_received("a")
        };
        assert_eq!(desk.ask(settle.clone()).changed, 1);
        desk.ask(hold);
        assert!(desk.ask(settle).text.contains("a (LIST_HOLD)"));
    });
}

#[test]
fn a_hold_of_a_destination_covers_the_messages_that_are_rerouted_to_it() {
    let other = "[[destination]]\nname = 'other'\ntype = 'http'\nurl = 'http://127.0.0.1:9/other'";
    at_desk(other, |desk| {
        desk.add("rerouted", &[HELD, "destination = 'gone'"]);
        desk.add("elsewhere", &[HELD, "destination = 'other'"]);

        let earlier = begin(desk);
        let at_d = Filter {
            destination: Some("d".into()),
            ..Filter::default()
        };
        desk.ask(Change {
            all: Some(at_d),
            ..every(Action::Hold)
        });
        every(Action::Release).answer(&earlier, "test").unwrap();
        assert_eq!(desk.all("PENDING"), "elsewhere");
    });
}

#[test]
fn a_dry_run_stops_nothing() {
    at_desk("", |desk| {
        desk.add("a", &[HELD]);

        let earlier = begin(desk);
        desk.ask(Change {
            dry_run: true,
            ..every(Action::Cancel)
        });
        let done = every(Action::Release).answer(&earlier, "test").unwrap();
        assert_eq!(done.changed, 1);
        assert_eq!(select(&desk.inbox, "SELECT status FROM inbox"), "PENDING");
    });
}
