use super::*;
use crate::store::inbox::OWN;
use crate::store::tests::{NOW_MS, TestInbox, add_message, add_report, run, select, states};

const MAY_BE_SENT: &str = "MAY_BE_SENT: another agent had it";

fn ingest(turn: &Turn<'_>, message: Message, initial: InitialStatus) -> MessageId {
    turn.ingest(OWN, &Arrival { message, initial }, None)
        .unwrap()
}

/// The event with this key, inserted again under another id.
fn repeat(key: &str) -> Message {
    Message {
        message_id: MessageId::new("again"),
        ..Message::for_tests(key)
    }
}

fn other_content(key: &str) -> Message {
    Message {
        payload: r#"{"text": "other"}"#.into(),
        ..repeat(key)
    }
}

#[test]
fn a_duplicate_adds_nothing_and_gets_the_id_of_its_original() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    add_message(
        &turn,
        "a",
        "source = 'other', message_id = 'other', payload = '[]'",
    );
    add_message(&turn, "a", "status = 'SENT'");

    assert_eq!(
        ingest(&turn, repeat("a"), InitialStatus::Wait).as_str(),
        "a"
    );
    assert_eq!(states(&turn), "PENDING, SENT");
}

#[test]
fn a_wiped_message_still_tells_a_duplicate_from_a_conflict() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    let fingerprint = fingerprint::of(&Message::for_tests("a"));
    let wiped =
        format!("status = 'SENT', recipient = '', payload = '', fingerprint = '{fingerprint}'");
    add_message(&turn, "a", &wiped);

    ingest(&turn, repeat("a"), InitialStatus::Wait);
    assert_eq!(states(&turn), "SENT");
    ingest(&turn, other_content("a"), InitialStatus::Wait);
    assert_eq!(states(&turn), "SENT, HELD OTHER_CONTENT");
}

#[test]
fn a_key_conflict_is_stored_once_and_is_held_unless_it_has_a_result() {
    let mut inbox = TestInbox::new();
    for (initial, expected) in [
        (InitialStatus::Wait, "SENT, HELD OTHER_CONTENT"),
        (
            InitialStatus::Hold("HOLD: wait".into()),
            "SENT, HELD OTHER_CONTENT HOLD",
        ),
        (InitialStatus::Ended(Status::Sent, None), "SENT, SENT"),
    ] {
        let turn = inbox.turn();
        add_message(&turn, "a", "status = 'SENT'");

        let first = ingest(&turn, other_content("a"), initial.clone());
        assert_eq!(states(&turn), expected);
        assert_eq!(ingest(&turn, other_content("a"), initial), first);
        assert_eq!(states(&turn), expected);
    }
}

#[test]
fn a_conflict_with_a_message_from_before_a_restore_is_in_doubt() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    add_message(&turn, "a", "status = 'SENT'");
    turn.note_lost_history().unwrap();

    ingest(&turn, other_content("a"), InitialStatus::Wait);
    assert_eq!(states(&turn), "SENT, HELD OTHER_CONTENT (UNRECORDED)");
}

#[test]
fn an_updated_row_of_a_list_is_no_conflict() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    add_message(&turn, "batch:week:1", "message_id = 'again'");

    ingest(&turn, other_content("batch:week:1"), InitialStatus::Wait);
    assert_eq!(states(&turn), "PENDING");
}

#[test]
fn a_message_whose_id_is_taken_is_stored_under_a_new_one() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    add_message(&turn, "a", "message_id = 'again'");
    let content = fingerprint::of(&other_content("a"));
    add_message(
        &turn,
        conflict_id(&MessageId::new("again"), &content).as_str(),
        "",
    );

    for message in [repeat("b"), other_content("a")] {
        let id = ingest(&turn, message, InitialStatus::Wait);
        assert_eq!(
            select(
                &turn,
                "SELECT message_id FROM inbox ORDER BY id DESC LIMIT 1"
            ),
            id.as_str()
        );
    }
    assert_eq!(
        states(&turn),
        "PENDING, PENDING, PENDING, HELD OTHER_CONTENT"
    );
}

#[test]
fn a_duplicate_that_has_a_result_ends_its_waiting_original() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    add_message(&turn, "a", "");

    ingest(&turn, repeat("a"), InitialStatus::Ended(Status::Sent, None));
    assert_eq!(states(&turn), "SENT");
}

#[test]
fn a_row_that_may_have_been_sent_is_in_doubt_until_a_report_settles_it() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    add_report(&turn, "reported");

    for key in ["unreported", "reported"] {
        ingest(
            &turn,
            Message::for_tests(key),
            InitialStatus::Hold(MAY_BE_SENT.into()),
        );
    }
    assert_eq!(states(&turn), "HELD MAY_BE_SENT (UNRECORDED), SENT");
}

#[test]
fn the_outbox_learns_of_a_message_that_is_not_queued() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();

    ingest(
        &turn,
        Message::for_tests("a"),
        InitialStatus::Skip("OPTED_OUT: no".into()),
    );
    assert_eq!(
        select(&turn, "SELECT status, change FROM inbox"),
        "SKIPPED 1"
    );
}

#[test]
fn a_row_that_its_list_holds_is_not_queued() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    run(
        &turn,
        "INSERT INTO sheet_row (dedup_key, due_ms, starts_held) VALUES ('batch:week:1', 0, 1)",
    );

    ingest(
        &turn,
        Message::for_tests("batch:week:1"),
        InitialStatus::Wait,
    );
    assert_eq!(select(&turn, "SELECT status FROM inbox"), "HELD");
}

#[test]
fn a_scheduled_message_is_not_due_before_its_time_and_any_other_is_due_at_once() {
    let due_ms = |created_at_ms, not_before_ms| {
        first_due_ms(
            &Message {
                created_at_ms,
                not_before_ms,
                ..Message::for_tests("a")
            },
            NOW_MS,
        )
    };
    assert_eq!(due_ms(NOW_MS, NOW_MS + 5), NOW_MS + 5);
    assert_eq!(due_ms(NOW_MS + 5, NOW_MS + 5), NOW_MS);
}
