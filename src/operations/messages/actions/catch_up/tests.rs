//! Actions right after a commit, with a relay that runs only while the action waits.

use std::cell::{Cell, RefCell};

use rusqlite::Connection;

use super::POLLS_MAX;
use crate::base::clock::simulated;
use crate::engine::relay::Relay;
use crate::engine::tests::turn;
use crate::model::lifecycle::Status;
use crate::operations::messages::actions::tests::{Desk, RESTORED, at_desk, every, named};
use crate::operations::{Action, Filter, Reschedule};
use crate::recovery::adopt::Adopt;
use crate::store::outbox::Source;
use crate::store::tests::{add_row, run};

thread_local! {
    static RELAY: RefCell<Option<Relay>> = const { RefCell::new(None) };
    static POLLS: Cell<u32> = const { Cell::new(0) };
}

/// Lets the relay run one round, the next time that anything waits.
fn serve_once(desk: &Desk<'_>, source: &Source) {
    RELAY.set(Some(desk.agent.relay(source)));
    simulated::on_wait(turn_and_round);
}

fn turn_and_round() {
    turn();
    if let Some(mut relay) = RELAY.take() {
        relay.round(false).unwrap();
    }
}

fn reschedule(key: &str, not_before_ms: i64) -> Reschedule {
    Reschedule {
        is_from_application: false,
        message: key.into(),
        not_before_ms,
        source: None,
        note: None,
    }
}

fn stops_new_rows(desk: &Desk<'_>, source: &Source, application: &Connection, table: &str) {
    let insert = |key: &str| {
        let columns = "dedup_key, message_id, kind, recipient, payload";
        run(
            application,
            &format!(
                "INSERT INTO {table} ({columns}) VALUES ('{key}', '{key}', 'K', '01000000001', '{{}}')"
            ),
        );
        serve_once(desk, source);
    };

    for (key, change) in [
        ("a", every(Action::Cancel)),
        ("b", every(Action::Hold)),
        ("c", named(Action::Cancel, "c")),
        ("d", named(Action::Hold, "d")),
    ] {
        insert(key);
        let done = desk.ask(change);
        assert_eq!(
            (done.changed, done.left, done.in_outboxes),
            (1, 0, 0),
            "{key}"
        );
    }

    insert("e");
    desk.ask(reschedule("e", 9_000_000_000_000));
    assert_eq!([desk.all("CANCELLED"), desk.all("HELD")], ["a, c", "b, d"]);
}

#[test]
fn a_row_of_an_outbox_is_awaited_but_not_for_ever() {
    at_desk("", |desk| {
        let outbox = desk.server.outbox();
        stops_new_rows(desk, &desk.server.own_source(), &outbox, "outbox");
        desk.refuses(reschedule("e", 1_500_000_000_000), "a future time");

        add_row(&outbox, "stuck", "");
        simulated::on_wait(|| {});
        desk.refuses(
            named(Action::Cancel, "stuck"),
            "Try again when the agent has ingested it",
        );
    });
}

#[test]
fn a_row_of_a_followed_table_is_awaited() {
    at_desk("", |desk| {
        let (source, application) = desk.server.follow_application();
        stops_new_rows(desk, &source, &application, "onceward_log");
    });
}

#[test]
fn a_stuck_row_is_awaited_once_although_there_is_a_followed_table() {
    for change in [named(Action::Cancel, "stuck"), every(Action::Cancel)] {
        at_desk("", |desk| {
            desk.server.follow_application();
            add_row(&desk.server.outbox(), "stuck", "");

            POLLS.set(0);
            simulated::on_wait(|| POLLS.set(POLLS.get() + 1));
            assert_eq!(desk.ask(change.clone()).changed, 0);

            // One wait for the row, and one for the table, whose relay does not run either.
            assert_eq!(POLLS.get(), 2 * POLLS_MAX);
        });
    }
}

#[test]
fn a_late_outbox_counts_as_adopted_only_once_its_cancellations_are_applied() {
    at_desk("", |desk| {
        let (source, application) = desk.server.add_application(&desk.server.agent_id());
        desk.add("a", &[RESTORED, "source = 'shop'"]);
        add_row(&application, "a", "status = 'PUBLISHED'");
        run(
            &application,
            "INSERT INTO outbox_request (dedup_key, action) VALUES ('a', 'cancel')",
        );
        desk.agent.write(|turn| turn.add_unadopted("shop"));

        // The relay's first round comes only at the second wait, so no single write suffices.
        RELAY.set(Some(desk.agent.relay(&source)));
        simulated::on_wait(|| {
            turn();
            simulated::on_wait(turn_and_round);
        });
        assert_eq!(desk.ask(Adopt {}).held, 0);
        assert_eq!(desk.all("CANCELLED"), "a");
    });
}

#[test]
fn a_filter_never_reports_success_for_a_backlog_that_it_may_not_have_seen_whole() {
    at_desk("", |desk| {
        let backlog = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 501)
                       INSERT INTO outbox (dedup_key, kind, recipient, payload) SELECT i, 'K', '1', '{}' FROM n";
        run(&desk.server.outbox(), backlog);

        simulated::on_wait(|| panic!("the command must not wait"));
        assert_eq!(desk.ask(every(Action::Hold)).in_outboxes, 501);
    });
}

#[test]
fn a_filter_and_its_as_of_apply_to_the_rows_that_it_has_waited_for() {
    for (action, states, as_of) in [
        (Action::Hold, vec![], None),
        (Action::Cancel, vec![Status::Pending], None),
        (Action::Cancel, vec![], Some(0)),
    ] {
        at_desk("", |desk| {
            let outbox = desk.server.outbox();
            add_row(&outbox, "queued", "");
            run(
                &outbox,
                "INSERT INTO outbox (dedup_key, message_id, kind, recipient, payload, destination) VALUES ('parked', 'parked', 'K', '1', '{}', 'gone')",
            );
            serve_once(desk, &desk.server.own_source());

            let mut change = every(action);
            change.all = Some(Filter {
                states,
                as_of,
                ..Filter::default()
            });
            let done = desk.ask(change);

            assert_eq!((done.changed, done.left, done.in_outboxes), (1, 0, 0));
            assert_eq!(desk.all("PARKED"), "parked");
            assert!(as_of.is_none() || done.as_of == as_of);
        });
    }
}
