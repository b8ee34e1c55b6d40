//! Which messages of a shared outbox an agent may send, and which it may give to another.

use super::hand_back::original;
use super::pauses::PauseOrder;
use super::report_exchange::SharedReport;
use crate::model::lifecycle::Status;
use crate::model::message::{Message, MessageId};
use crate::store::inbox::{
    Arrival, By, Did, InitialStatus, OWN, Turn, changed_after, could_be_sent, is_sending_from,
    mark_as_copy, records,
};
use crate::store::tests::{
    FINGERPRINT, NOW_MS, TestInbox, add_message, put_in_doubt, run, select, states,
};

fn held(reason: &str) -> String {
    format!("status = 'HELD', reason = '{reason}'")
}

fn ingest(turn: &Turn<'_>, key: &str, initial: InitialStatus) {
    let message = Message {
        ordering_key: Some("x".into()),
        ..Message::for_tests(key)
    };
    turn.ingest_shared(OWN, &Arrival { message, initial }, None, false)
        .unwrap();
}

#[test]
fn a_message_is_blocked_until_its_outbox_confirms_it() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    let blocked = || {
        select(
            &turn,
            "SELECT dedup_key FROM inbox WHERE behind ORDER BY id",
        )
    };
    ingest(&turn, "a", InitialStatus::Wait);
    ingest(&turn, "b", InitialStatus::Wait);
    ingest(&turn, "c", InitialStatus::Hold("HOLD: wait".into()));
    assert_eq!(blocked(), "a, b, c");

    turn.confirm(&["a", "c"].map(MessageId::new)).unwrap();
    assert_eq!(
        blocked(),
        "b, c",
        "c still follows the others of its ordering key"
    );
}

#[test]
fn a_reconciliation_sees_every_open_message_and_every_sound_change_of_its_source() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    for status in ["PENDING", "HELD", "PARKED", "ERROR", "SENT"] {
        add_message(&turn, status, &format!("status = '{status}', change = id"));
    }
    add_message(&turn, "waiting", "source = 'other', change = 4");
    add_message(&turn, "in flight", "source = 'other', status = 'SENDING'");
    run(&turn, "UPDATE turn SET change = 4");

    assert_eq!(could_be_sent(&turn, OWN), Ok(vec![1, 2, 3, 4]));
    assert_eq!(changed_after(&turn, OWN, 2, 10), Ok(vec![(3, 3), (4, 4)]));
    assert_eq!(
        [OWN, "other"].map(|source| is_sending_from(&turn, source)),
        [Ok(false), Ok(true)]
    );
}

#[test]
fn a_message_that_was_given_away_is_cancelled_here_and_can_come_again() {
    let mut inbox = TestInbox::new();
    for status in ["PENDING", "HELD", "PARKED", "ERROR"] {
        let turn = inbox.turn();
        let id = add_message(&turn, "a", &format!("status = '{status}'"));
        put_in_doubt(&turn, id, "UNRECORDED");

        turn.give_away(&[id]).unwrap();
        ingest(&turn, "a", InitialStatus::Wait);
        assert_eq!(states(&turn), "CANCELLED, PENDING", "{status}");
    }
}

#[test]
fn a_message_is_handed_back_only_if_its_row_can_show_its_state() {
    let mut inbox = TestInbox::new();
    let released_early = format!("not_before_ms = {}", NOW_MS + 1);
    for (changes, with_holds, count) in [
        ("", false, 1),
        (
            &format!("{released_early}, due_ms = {}", NOW_MS + 1),
            false,
            1,
        ),
        (&held("HOLD: wait"), true, 1),
        ("role = 'SHARED_CONFLICT', parent = 'b'", true, 1),
        (&held("HOLD: wait"), false, 0),
        (&held(""), true, 0),
        (&held("ADOPTED: restored"), true, 0),
        (&held("HOLD: wait; ROW_CHANGED: edited"), true, 0),
        ("status = 'ERROR', reason = 'TIMEOUT: no response'", true, 0),
        ("role = 'COPY', parent = 'b'", true, 0),
        (&released_early, true, 0),
    ] {
        let turn = inbox.turn();
        add_message(&turn, "a", changes);
        assert_eq!(
            turn.give_up_unstarted(OWN, with_holds),
            Ok(count),
            "{changes}"
        );
    }
}

#[test]
fn a_message_with_a_history_that_its_row_cannot_show_is_not_handed_back() {
    let mut inbox = TestInbox::new();
    let in_doubt =
        "INSERT INTO doubt (message, scope, until_ms, cause) VALUES (1, 0, 0, 'UNRECORDED')";
    for (changes, history, count) in [
        (held("MAY_BE_SENT: by another agent"), in_doubt, 1),
        (held("HOLD: wait"), in_doubt, 0),
        (
            String::new(),
            "INSERT INTO attempt VALUES (1, 1, 0, 0, 0, 'UNKNOWN', NULL, NULL, NULL)",
            0,
        ),
    ] {
        let turn = inbox.turn();
        add_message(&turn, "a", &changes);
        run(&turn, history);
        assert_eq!(
            turn.give_up_unstarted(OWN, true),
            Ok(count),
            "{changes} {history}"
        );
    }
}

#[test]
fn a_late_cancellation_is_applied_instead_of_a_hand_back() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    add_message(&turn, "a", "");
    run(
        &turn,
        "INSERT INTO fact VALUES (1, 0, 'a', 'CANCELLED', 'root')",
    );

    assert_eq!(turn.give_up_unstarted(OWN, true), Ok(0));
    assert_eq!(states(&turn), "CANCELLED");
}

#[test]
fn a_copy_of_an_agent_or_a_drifted_source_hands_nothing_back() {
    let mut inbox = TestInbox::new();
    for is_copy in [true, false] {
        let turn = inbox.turn();
        if is_copy {
            mark_as_copy(&turn, "copied").unwrap();
        } else {
            turn.suspend_source(OWN).unwrap();
        }
        add_message(&turn, "a", "");
        assert_eq!(turn.give_up_unstarted(OWN, true), Ok(0));
    }
}

#[test]
fn a_tombstone_keeps_the_hold_of_its_message_until_it_is_wiped() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    let id = add_message(&turn, "a", &held("LIMIT_SAME_TEXT: wait"));
    let message = || original(&records(&turn, &[id]).unwrap()[0]);
    turn.give_up_unstarted(OWN, true).unwrap();

    let record = message().unwrap();
    assert_eq!(
        (record.status, record.message.dedup_key.as_str()),
        (Status::Held, "a")
    );
    ingest(&turn, "a", InitialStatus::Hold(record.reason.unwrap()));
    assert_eq!(states(&turn), "CANCELLED, HELD LIMIT_SAME_TEXT");
    assert_eq!(
        select(&turn, "SELECT limit_state FROM inbox WHERE status = 'HELD'"),
        "HELD"
    );

    for change in [
        "role = 'CONFLICT'".into(),
        format!("role = 'TOMBSTONE', fingerprint = '{FINGERPRINT}'"),
    ] {
        run(&turn, &format!("UPDATE inbox SET {change} WHERE id = {id}"));
        assert!(message().is_none(), "{change}");
    }
}

#[test]
fn an_order_is_applied_once_and_an_older_one_never() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    let apply = |revision| {
        let order = PauseOrder {
            destination: "d".into(),
            revision,
            is_paused: true,
            who: "root".into(),
            note: None,
        };
        turn.apply_pause_orders("shop", &[order], 0).unwrap();
        turn.paused().unwrap().len()
    };

    assert_eq!(apply(2), 1);
    turn.resume("d", &By::new("root", Did::Resume, None))
        .unwrap();
    assert_eq!([2, 1, 3].map(apply), [0, 0, 1]);
}

#[test]
fn a_shared_report_settles_only_a_message_of_its_own_account() {
    let mut inbox = TestInbox::new();
    for (account, expected) in [("ours", "SENT"), ("another", "ERROR")] {
        let turn = inbox.turn();
        add_message(&turn, "a", "status = 'ERROR'");
        run(
            &turn,
            "INSERT INTO vendor_account (destination, account) VALUES ('d', 'ours')",
        );
        let report = serde_json::json!({
            "account": account, "item": "1", "message_id": "a", "delivery": "DELIVERED", "account_trouble": false
        });
        let report: SharedReport = serde_json::from_value(report).unwrap();

        turn.take_shared_reports(&[report]).unwrap();
        assert_eq!(states(&turn), expected);
    }
}

#[test]
fn a_resume_does_not_end_a_later_pause_of_a_server_whose_clock_is_behind() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    turn.pause("d", &By::new("root", Did::Pause, None)).unwrap();
    let resume = PauseOrder {
        destination: "d".into(),
        revision: NOW_MS + 1,
        is_paused: false,
        who: "root".into(),
        note: None,
    };

    turn.apply_pause_orders("shop", &[resume], -1_000).unwrap();
    assert_eq!(turn.paused().unwrap(), ["d"]);
}
