//! What one outbox row does to the message with its key.

use rusqlite::types::{FromSql, ValueRef};

use super::*;
use crate::store::inbox::doubt::restore::{MAY_BE_SENT, NOT_SENT};
use crate::store::inbox::history::facts::was_cancelled;
use crate::store::inbox::record::doubt::former_ids;
use crate::store::inbox::record::relation::copy_id;
use crate::store::inbox::{Did, OWN, mark_as_copy, predates_adoption};
use crate::store::tests::{
    FINGERPRINT, TestInbox, add_message, add_report, put_in_doubt, run, select, states,
};

const KEY: &str = "batch:week:1";
const REMOVED: &str = "status = 'CANCELLED', reason = 'ROW_REMOVED: gone'";

/// An id that an outbox has generated.
const GENERATED_ID: &str = "ow-1a2b3c4d5e60123456789abcdef";

const STALE: Knowledge = Knowledge {
    is_current: false,
    complete_after_ms: None,
};
const CURRENT: Knowledge = Knowledge {
    is_current: true,
    complete_after_ms: Some(-1),
};

fn row(state: RowState) -> AdoptedRow {
    AdoptedRow {
        message: Message::for_tests(KEY),
        state,
        is_from_backup: true,
        revision: None,
        keeps_first: false,
    }
}

fn open(is_ingested: bool, holds: &str) -> AdoptedRow {
    row(RowState::Open {
        is_ingested,
        holds: holds.into(),
    })
}

fn ended(status: Status) -> AdoptedRow {
    row(RowState::Ended(status, None))
}

impl AdoptedRow {
    fn revised(mut self, revision: &str) -> Self {
        self.revision = Some(Revision::column_result(ValueRef::from(revision)).unwrap());
        self
    }

    fn with(mut self, change: impl FnOnce(&mut Message)) -> Self {
        change(&mut self.message);
        self
    }

    fn with_id(self, id: &str) -> Self {
        self.with(|message| message.message_id = MessageId::new(id))
    }

    fn postponed(self) -> Self {
        self.with(|message| message.not_before_ms = 7)
    }

    fn rewritten(self) -> Self {
        self.with(|message| message.payload = "[]".into())
    }

    fn since_the_backup(self) -> Self {
        Self {
            is_from_backup: false,
            ..self
        }
    }
}

fn adopt(turn: &Turn<'_>, row: &AdoptedRow, knowledge: Knowledge) -> Option<MessageId> {
    turn.adopt_row(OWN, row, knowledge, &By::new("test", Did::Erase, None))
        .unwrap()
}

#[test]
fn an_unknown_row_is_held_and_is_in_doubt_unless_it_cannot_have_been_sent() {
    let mut inbox = TestInbox::new();
    let forgetful = Knowledge {
        complete_after_ms: Some(0),
        ..CURRENT
    };
    for (row, knowledge, expected) in [
        (open(false, ""), CURRENT, "HELD ADOPTED"),
        (open(false, "HOLD: wait"), CURRENT, "HELD ADOPTED HOLD"),
        (open(true, ""), CURRENT, "HELD ADOPTED (RESTORE)"),
        (open(false, ""), STALE, "HELD ADOPTED (RESTORE)"),
        (open(false, ""), forgetful, "HELD ADOPTED (RESTORE)"),
        (open(false, MAY_BE_SENT), CURRENT, "HELD ADOPTED (RESTORE)"),
        (row(RowState::Removed), CURRENT, "CANCELLED"),
        (ended(Status::Sent), CURRENT, "SENT"),
        (ended(Status::Error), CURRENT, "ERROR (RESTORE)"),
    ] {
        let turn = inbox.turn();
        adopt(&turn, &row, knowledge);
        assert_eq!(states(&turn), expected);
    }
}

#[test]
fn a_new_row_of_a_list_is_in_doubt_while_a_period_is_missing() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    mark_as_copy(&turn, "restored").unwrap();
    turn.note_missing_history().unwrap();

    adopt(&turn, &open(false, ""), CURRENT);
    assert_eq!(states(&turn), "HELD ADOPTED (RESTORE)");
}

#[test]
fn a_known_message_escapes_the_doubt_only_if_the_inbox_is_current() {
    let mut inbox = TestInbox::new();
    for (row, knowledge, is_in_doubt, expected) in [
        (open(true, ""), CURRENT, false, "PENDING"),
        (open(true, ""), STALE, false, "HELD ADOPTED (RESTORE)"),
        (open(true, ""), CURRENT, true, "HELD ADOPTED (UNRECORDED)"),
        (
            open(true, "").revised("t1.").postponed(),
            CURRENT,
            false,
            "HELD ADOPTED (RESTORE)",
        ),
    ] {
        let turn = inbox.turn();
        let id = add_message(&turn, KEY, "");
        if is_in_doubt {
            put_in_doubt(&turn, id, "UNRECORDED");
        }
        adopt(&turn, &row, knowledge);
        assert_eq!(states(&turn), expected);
    }
}

#[test]
fn the_hold_of_a_message_in_doubt_never_says_that_it_was_not_sent() {
    let mut inbox = TestInbox::new();
    for (had_doubt, adds_doubt, reason) in [
        (true, false, MAY_BE_SENT),
        (false, true, MAY_BE_SENT),
        (false, false, NOT_SENT),
    ] {
        let turn = inbox.turn();
        let id = add_message(&turn, KEY, "");
        if had_doubt {
            put_in_doubt(&turn, id, "RESTORE");
        }
        turn.hold_for_restore(id, adds_doubt).unwrap();
        assert_eq!(select(&turn, "SELECT reason FROM inbox"), reason);
    }
}

#[test]
fn a_lookup_may_miss_an_event_that_was_inserted_again() {
    let mut inbox = TestInbox::new();
    for (row, is_traceable) in [
        (
            open(false, "").with_id(GENERATED_ID).since_the_backup(),
            false,
        ),
        (open(false, "").with_id(GENERATED_ID), true),
        (open(false, "").since_the_backup(), true),
    ] {
        let turn = inbox.turn();
        adopt(&turn, &row, STALE);
        assert_eq!(trace::is_traceable(&turn, 1), Ok(is_traceable));
    }
}

#[test]
fn a_rows_result_applies_unless_the_inbox_knows_better() {
    let mut inbox = TestInbox::new();
    let cancelled_in_doubt = || {
        row(RowState::Ended(
            Status::Cancelled,
            Some("MAY_BE_SENT: cancelled".into()),
        ))
    };
    for (message, doubt, row, expected) in [
        ("", Some("RESTORE"), ended(Status::Sent), "SENT"),
        ("", Some("RESTORE"), ended(Status::Expired), "EXPIRED"),
        (
            "",
            Some("UNRECORDED"),
            ended(Status::Error),
            "ERROR (UNRECORDED)",
        ),
        (
            "",
            Some("RESTORE"),
            cancelled_in_doubt(),
            "CANCELLED (UNRECORDED)",
        ),
        (
            "status = 'SENDING'",
            None,
            ended(Status::Expired),
            "SENDING",
        ),
        ("status = 'SENT'", None, ended(Status::Error), "SENT"),
        (
            "status = 'CANCELLED'",
            Some("RESTORE"),
            ended(Status::Sent),
            "SENT",
        ),
        (
            "status = 'CANCELLED'",
            Some("RESTORE"),
            ended(Status::Expired),
            "CANCELLED",
        ),
        (
            "status = 'CANCELLED'",
            None,
            ended(Status::Sent),
            "CANCELLED",
        ),
        (REMOVED, None, ended(Status::Sent), "SENT"),
    ] {
        let turn = inbox.turn();
        let id = add_message(&turn, KEY, message);
        if let Some(cause) = doubt {
            put_in_doubt(&turn, id, cause);
        }
        adopt(&turn, &row, CURRENT);
        assert_eq!(states(&turn), expected, "{message}");
    }
}

#[test]
fn an_unknown_outcome_in_the_outbox_does_not_end_a_doubt() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    let id = add_message(&turn, KEY, "");
    put_in_doubt(&turn, id, "RESTORE");

    turn.apply_outbox_result(id, Status::Error, None).unwrap();
    assert_eq!(states(&turn), "ERROR (RESTORE)");
}

#[test]
fn a_result_brings_the_text_that_was_sent() {
    let mut inbox = TestInbox::new();
    for (message, payload) in [("", "[]"), ("status = 'SENT'", "{}")] {
        let turn = inbox.turn();
        add_message(&turn, KEY, message);
        adopt(&turn, &ended(Status::Sent).rewritten(), STALE);
        assert_eq!(select(&turn, "SELECT payload FROM inbox"), payload);
    }
}

#[test]
fn a_removal_that_loses_against_a_possible_send_still_prevents_another() {
    let mut inbox = TestInbox::new();
    for (message, row, is_cancelled) in [
        ("status = 'ERROR'", row(RowState::Removed), true),
        (
            "status = 'ERROR'",
            ended(Status::Error).revised("r1."),
            true,
        ),
        (
            "status = 'ERROR', revision = 'r1.c2.'",
            row(RowState::Removed).revised("r1."),
            false,
        ),
        (REMOVED, ended(Status::Error), true),
    ] {
        let turn = inbox.turn();
        let id = add_message(&turn, KEY, message);
        turn.establish(Fact::WasUnknown, KEY, "").unwrap();
        adopt(&turn, &row, STALE);
        assert_eq!(select(&turn, "SELECT status FROM inbox"), "ERROR");
        assert_eq!(was_cancelled(&turn, id), Ok(is_cancelled), "{message}");
    }
}

#[test]
fn the_newer_of_a_row_and_its_message_wins_and_a_fork_is_held() {
    let mut inbox = TestInbox::new();
    let ingested = || open(true, "");
    let removed = || row(RowState::Removed);
    let was_removed = format!("{REMOVED}, revision = 'r1.'");
    let held = "HELD ADOPTED (RESTORE)";
    let forked = "HELD ADOPTED ROW_CHANGED (RESTORE)";
    for (message, row, expected_state, expected_values) in [
        (
            "revision = 't1.'",
            ingested().revised("t1.t2.").postponed(),
            held,
            "7 {}",
        ),
        (
            "revision = 'c1.'",
            ingested().revised("c1.c2.").rewritten(),
            held,
            "0 []",
        ),
        (
            "revision = 't1.t2.'",
            ingested().revised("t1.").postponed(),
            held,
            "0 {}",
        ),
        (
            "revision = 't1.'",
            ingested().revised("t2.").postponed(),
            forked,
            "0 {}",
        ),
        (
            "revision = 't1.'",
            ingested().revised("t2.").postponed().since_the_backup(),
            forked,
            "7 {}",
        ),
        ("", removed().revised("r1."), "CANCELLED", "0 {}"),
        (&was_removed, ingested().revised("r1.c2."), held, "0 {}"),
        (
            "status = 'SENT'",
            ingested().revised("c1.").rewritten(),
            "SENT",
            "0 {}",
        ),
        ("", open(false, "").rewritten(), held, "0 {}"),
        // Rows without a revision.
        ("", ingested().postponed(), held, "7 {}"),
        ("not_before_ms = 9", ingested(), held, "9 {}"),
        ("revision = 't1.'", ingested().postponed(), held, "0 {}"),
        (
            "revision = 'o1.t2.'",
            ingested().postponed(),
            forked,
            "0 {}",
        ),
        ("revision = 't1.'", removed(), forked, "0 {}"),
    ] {
        let turn = inbox.turn();
        add_message(&turn, KEY, message);
        adopt(&turn, &row, STALE);
        assert_eq!(states(&turn), expected_state, "{message}");
        assert_eq!(
            select(&turn, "SELECT not_before_ms, payload FROM inbox"),
            expected_values,
            "{message}"
        );
    }
}

#[test]
fn a_message_takes_the_revision_of_its_newer_row_and_a_removal_ends_its_doubt() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    let id = add_message(&turn, KEY, "");
    put_in_doubt(&turn, id, "RESTORE");

    adopt(&turn, &row(RowState::Removed).revised("t1.r2."), STALE);
    assert_eq!(states(&turn), "CANCELLED");
    assert_eq!(select(&turn, "SELECT revision FROM inbox"), "t1.r2.");
}

#[test]
fn a_wiped_row_erases_the_messages_of_its_event_to_that_recipient() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    add_message(&turn, KEY, "");
    let conflict = format!("role = 'CONFLICT', parent = '{KEY}'");
    add_message(&turn, &format!("{KEY}#3:1"), &conflict);
    add_message(
        &turn,
        &format!("{KEY}#3:2"),
        &format!("{conflict}, recipient = '01000000002'"),
    );

    let wipe = |message: &mut Message| {
        (message.recipient, message.payload) = ("".into(), FINGERPRINT.into())
    };
    adopt(&turn, &ended(Status::Cancelled).with(wipe), STALE);
    assert_eq!(
        select(&turn, "SELECT status, recipient FROM inbox ORDER BY id"),
        "CANCELLED , CANCELLED , PENDING 01000000002"
    );
}

#[test]
fn a_row_follows_its_messages_id_unless_its_result_is_final() {
    let mut inbox = TestInbox::new();
    for (message, row, follows) in [
        ("", open(true, ""), true),
        ("", ended(Status::Error), true),
        ("status = 'SENT'", ended(Status::Failed), true),
        ("", ended(Status::Sent), false),
        ("", open(false, ""), false),
    ] {
        let turn = inbox.turn();
        add_message(&turn, KEY, message);
        let id = MessageId::new(KEY);
        assert_eq!(
            adopt(&turn, &row.with_id("former"), STALE),
            follows.then(|| id.clone())
        );
        assert_eq!(former_ids(&turn, &id).unwrap().len(), usize::from(follows));
    }
}

#[test]
fn a_row_that_is_adopted_late_is_treated_as_part_of_a_lost_history() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    let message = open(false, "").with_id(GENERATED_ID).message;
    let arrival = Arrival {
        message,
        initial: InitialStatus::Hold(MAY_BE_SENT.into()),
    };

    turn.adopt_late(|| turn.ingest(OWN, &arrival, None))
        .unwrap();
    assert_eq!(predates_adoption(&turn, 1), Ok(true));
    assert_eq!(trace::is_traceable(&turn, 1), Ok(false));
}

#[test]
fn stored_reports_settle_messages_in_doubt_and_bring_back_lost_copies() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    for key in ["reported", "copied"] {
        let id = add_message(&turn, key, "");
        turn.hold_for_restore(id, true).unwrap();
    }
    add_report(&turn, "reported");
    add_report(&turn, copy_id(&MessageId::new("copied")).as_str());

    turn.settle_by_stored_reports().unwrap();
    assert_eq!(states(&turn), "SENT, FAILED, SENT");
}

#[test]
fn the_search_for_a_lost_copy_repeats_for_a_report_that_arrives_meanwhile() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    let id = add_message(&turn, "copied", "");
    turn.hold_for_restore(id, true).unwrap();
    run(
        &turn,
        r#"INSERT INTO meta VALUES ('copy search', '{"after": 1, "repeats": false}')"#,
    );

    add_report(&turn, copy_id(&MessageId::new("copied")).as_str());
    turn.start_copy_search().unwrap();
    turn.continue_copy_search().unwrap();
    assert_eq!(states(&turn), "FAILED, SENT");
}

#[test]
fn every_waiting_message_of_a_source_is_unfinished() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    for status in ["PENDING", "HELD", "PARKED", "SENT"] {
        add_message(&turn, status, &format!("status = '{status}'"));
    }
    add_message(&turn, "other", "source = 'shop'");

    assert_eq!(unfinished(&turn, Some(OWN), 0, 10), Ok(vec![1, 2, 3]));
    assert_eq!(unfinished(&turn, None, 0, 10), Ok(vec![1, 2, 3, 5]));
}

#[test]
fn a_route_that_keeps_the_first_text_gets_no_conflict_from_a_row() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    add_message(&turn, "a", "status = 'SENT'");
    let other = Message {
        payload: r#"{"text": "other"}"#.into(),
        ..Message::for_tests("a")
    };

    adopt(
        &turn,
        &AdoptedRow {
            message: other,
            keeps_first: true,
            ..open(false, "")
        },
        STALE,
    );
    assert_eq!(states(&turn), "SENT");
}

#[test]
fn a_row_that_is_adopted_late_has_failed_if_the_vendor_has_its_copy() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    add_report(&turn, copy_id(&MessageId::new("a")).as_str());
    let arrival = Arrival {
        message: Message::for_tests("a"),
        initial: InitialStatus::Hold(MAY_BE_SENT.into()),
    };

    turn.adopt_late(|| turn.ingest(OWN, &arrival, None))
        .unwrap();
    assert_eq!(states(&turn), "FAILED, SENT");
}

/// The statements that change a text or a time refuse these messages too.
#[test]
fn neither_a_finished_message_nor_a_wiped_row_causes_a_revision() {
    let mut inbox = TestInbox::new();
    let wipe = |message: &mut Message| {
        (message.recipient, message.payload) = ("".into(), FINGERPRINT.into())
    };
    for (message, row) in [
        ("status = 'SENT'", ended(Status::Sent).rewritten()),
        ("status = 'SENT'", open(true, "").revised("t1.").postponed()),
        ("", ended(Status::Sent).with(wipe)),
    ] {
        let turn = inbox.turn();
        add_message(&turn, KEY, message);
        adopt(&turn, &row, STALE);
        assert_eq!(select(&turn, "SELECT revision FROM inbox"), "", "{message}");
    }
}

#[test]
fn a_removed_message_returns_on_hold_if_another_history_has_changed_it() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    let id = add_message(&turn, KEY, REMOVED);

    turn.settle_fork(id, &Revision::default().after(Edit::Time))
        .unwrap();
    assert_eq!(states(&turn), "HELD ROW_CHANGED");
}
