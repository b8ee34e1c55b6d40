//! Each rule of the merge, on one message that the two files have in different states.

use super::*;
use crate::store::inbox::OWN;
use crate::store::inbox::doubt::trace;
use crate::store::inbox::history::facts::was_cancelled;
use crate::store::inbox::record::doubt;
use crate::store::tests::{
    FINGERPRINT, TestInbox, TestOutbox, add_message, add_message_to, add_row_to, put_in_doubt, run,
    select, states,
};

const REMOVED: &str = "status = 'CANCELLED', reason = 'ROW_REMOVED: gone'";
const HELD: &str = "status = 'HELD', reason = 'HOLD: wait'";

const STRANGER: Trust = Trust {
    is_confirmed: false,
    is_same_agent: false,
    continues_backup: false,
    is_same_move: false,
};
const SAME_AGENT: Trust = Trust {
    is_same_agent: true,
    ..STRANGER
};
const CONFIRMED: Trust = Trust {
    is_confirmed: true,
    ..STRANGER
};
const CONTINUATION: Trust = Trust {
    is_confirmed: true,
    continues_backup: true,
    ..SAME_AGENT
};

struct Files {
    restored: TestInbox,
    _attached: (TestInbox, TestOutbox),
}

impl Files {
    fn new() -> Self {
        let [restored, replaced] = [(); 2].map(|()| TestInbox::new());
        let outbox = TestOutbox::new();
        restored
            .inbox
            .attach_for_merge(replaced.inbox.path(), &outbox.path)
            .unwrap();
        Self {
            restored,
            _attached: (replaced, outbox),
        }
    }

    /// A turn in which both files have the message `a`, each with its changes.
    fn with(&mut self, ours: &str, theirs: &str) -> Turn<'_> {
        let turn = self.restored.turn();
        add_message(&turn, "a", ours);
        add_message_to(&turn, "replaced", "a", theirs);
        turn
    }
}

fn merge(turn: &Turn<'_>, trust: Trust) -> String {
    turn.merge_messages(trust, OWN).unwrap();
    states(turn)
}

fn wiped(status: &str) -> String {
    format!("status = '{status}', recipient = '', payload = '', fingerprint = '{FINGERPRINT}'")
}

fn doubt_theirs(turn: &Turn<'_>, cause: &str) {
    run(
        turn,
        &format!(
            "INSERT INTO replaced.doubt (message, scope, until_ms, cause) VALUES (1, 0, 0, '{cause}')"
        ),
    );
}

#[test]
fn the_copy_that_has_come_further_wins_whatever_the_clocks_say() {
    let mut files = Files::new();
    let ladder = [
        "status = 'PENDING'",
        "status = 'EXPIRED'",
        "status = 'SENDING'",
        "status = 'ERROR'",
        "status = 'FAILED'",
        "status = 'SENT'",
        "status = 'SENT', delivery = 'UNDELIVERED'",
        "status = 'SENT', delivery = 'DELIVERED'",
    ];
    for pair in ladder.windows(2) {
        let behind = format!("{}, updated_at_ms = 9, attempts = 0", pair[0]);
        let ahead = format!("{}, attempts = 1", pair[1]);
        for (ours, theirs) in [(&behind, &ahead), (&ahead, &behind)] {
            let turn = files.with(ours, theirs);
            merge(&turn, STRANGER);
            let winner = format!(
                "SELECT count(*) FROM main.inbox WHERE {}",
                ahead.replace(',', " AND")
            );
            assert_eq!(select(&turn, &winner), "1", "{ours} and {theirs}");
        }
    }
}

#[test]
fn revisions_decide_between_waiting_copies_and_a_fork_is_held() {
    let mut files = Files::new();
    let removed = |revision: &str| format!("{REMOVED}, revision = '{revision}'");
    let forked = "HELD ROW_CHANGED (RESTORE)";
    for (ours, theirs, expected) in [
        (
            format!("{HELD}, revision = 'h1.'"),
            "revision = 'h1.h2.'".into(),
            "PENDING (RESTORE)",
        ),
        (
            "revision = 'h1.h2.'".into(),
            format!("{HELD}, revision = 'h1.'"),
            "PENDING (RESTORE)",
        ),
        (
            removed("r1."),
            "revision = 'r1.c2.'".into(),
            "PENDING (RESTORE)",
        ),
        ("revision = 't1.'".into(), "revision = 't2.'".into(), forked),
        ("revision = 't1.'".into(), removed("r2."), forked),
        (removed("r1."), removed("r2."), "CANCELLED"),
        (
            "revision = 't1.'".into(),
            format!("{HELD}, revision = 'h2.'"),
            "HELD ROW_CHANGED HOLD (RESTORE)",
        ),
        // Copies without revisions.
        ("payload = '[]'".into(), String::new(), forked),
        (
            "updated_at_ms = 9".into(),
            HELD.into(),
            "HELD HOLD (RESTORE)",
        ),
    ] {
        assert_eq!(
            merge(&files.with(&ours, &theirs), STRANGER),
            expected,
            "{ours} and {theirs}"
        );
    }
}

#[test]
fn a_doubt_ends_only_with_the_word_of_a_file_that_must_know() {
    let mut files = Files::new();
    for (theirs, trust, expected) in [
        ("", CONTINUATION, "PENDING"),
        ("message_id = 'again'", CONTINUATION, "PENDING (RESTORE)"),
        ("", CONFIRMED, "PENDING (RESTORE)"),
        ("status = 'SENT'", STRANGER, "SENT"),
        ("status = 'CANCELLED'", SAME_AGENT, "CANCELLED"),
        ("status = 'CANCELLED'", STRANGER, "CANCELLED (RESTORE)"),
    ] {
        let turn = files.with("", theirs);
        put_in_doubt(&turn, 1, "RESTORE");
        assert_eq!(merge(&turn, trust), expected, "{theirs}");
    }

    for (ours, theirs) in [
        ("", "status = 'ERROR'"),
        ("status = 'CANCELLED'", ""),
        ("", "updated_at_ms = 9"),
        ("status = 'ERROR'", "status = 'CANCELLED'"),
    ] {
        let turn = files.with(ours, theirs);
        put_in_doubt(&turn, 1, "UNRECORDED");
        turn.merge_messages(SAME_AGENT, OWN).unwrap();
        assert_eq!(
            turn.doubt(1),
            Ok(Some(Cause::Unrecorded)),
            "{ours} and {theirs}"
        );
    }
}

#[test]
fn a_doubt_of_the_replaced_inbox_outlasts_this_restore() {
    let mut files = Files::new();
    let same_move = Trust {
        is_same_move: true,
        ..CONFIRMED
    };
    for (ours, trust, expected) in [
        ("", CONTINUATION, "PENDING (UNRECORDED)"),
        ("updated_at_ms = 9", CONFIRMED, "PENDING (UNRECORDED)"),
        (
            "dedup_key = 'b', message_id = 'b'",
            CONFIRMED,
            "PENDING, PENDING (UNRECORDED)",
        ),
        ("", same_move, "PENDING (RESTORE)"),
    ] {
        let turn = files.with(ours, "");
        doubt_theirs(&turn, "RESTORE");
        assert_eq!(merge(&turn, trust), expected, "{ours}");
    }
}

#[test]
fn a_message_stays_untraceable_if_it_is_in_either_file() {
    let mut files = Files::new();
    for file in ["main", "replaced"] {
        let turn = files.with("", "");
        put_in_doubt(&turn, 1, "RESTORE");
        doubt_theirs(&turn, "RESTORE");
        run(&turn, &format!("UPDATE {file}.doubt SET is_traceable = 0"));

        merge(&turn, STRANGER);
        assert_eq!(trace::is_traceable(&turn, 1), Ok(false), "{file}");
    }
}

#[test]
fn a_message_that_the_backup_lacks_is_in_doubt_unless_its_history_is_whole() {
    let mut files = Files::new();
    for (trust, is_in_backups_outbox, expected) in [
        (CONFIRMED, false, "PENDING"),
        (STRANGER, false, "PENDING (UNRECORDED)"),
        (CONFIRMED, true, "PENDING (UNRECORDED)"),
        (CONTINUATION, true, "PENDING"),
    ] {
        let turn = files.restored.turn();
        add_message_to(&turn, "replaced", "a", "");
        if is_in_backups_outbox {
            add_row_to(&turn, "backup", "a", "message_id = 'former'");
        }

        assert_eq!(merge(&turn, trust), expected);
        let former_ids = doubt::former_ids(&turn, &MessageId::new("a")).unwrap();
        assert_eq!(
            former_ids.len(),
            usize::from(is_in_backups_outbox && !trust.continues_backup)
        );
    }
}

#[test]
fn an_event_with_two_ids_is_one_message_unless_its_content_differs() {
    let mut files = Files::new();
    let turn = files.with("status = 'SENT'", "message_id = 'again'");
    assert_eq!(merge(&turn, CONFIRMED), "SENT");
    assert_eq!(
        doubt::former_ids(&turn, &MessageId::new("a")),
        Ok(vec![MessageId::new("again")])
    );
    drop(turn);

    let turn = files.with("status = 'SENT'", "message_id = 'again', payload = '[]'");
    assert_eq!(merge(&turn, CONFIRMED), "SENT, HELD OTHER_CONTENT");
}

#[test]
fn a_copy_follows_a_parent_that_has_become_a_key_conflict() {
    let mut files = Files::new();
    let turn = files.with(
        "status = 'SENT'",
        "message_id = 'again', payload = '[]', status = 'FAILED'",
    );
    add_message_to(&turn, "replaced", "a#resend", "role = 'COPY', parent = 'a'");

    merge(&turn, CONFIRMED);
    assert_eq!(
        select(
            &turn,
            "SELECT id FROM main.inbox WHERE dedup_key IN (SELECT parent FROM main.inbox WHERE role = 'COPY')"
        ),
        "2"
    );
}

#[test]
fn a_message_does_not_replace_another_one_that_has_its_id() {
    let mut files = Files::new();
    let turn = files.with("status = 'SENT'", "dedup_key = 'b'");
    assert_eq!(merge(&turn, CONFIRMED), "SENT, PENDING");
}

#[test]
fn a_hand_back_is_not_repeated_by_a_merge() {
    let mut files = Files::new();
    let turn = files.restored.turn();
    add_message_to(
        &turn,
        "replaced",
        "a",
        "status = 'CANCELLED', role = 'TOMBSTONE'",
    );
    assert_eq!(merge(&turn, CONFIRMED), "");
}

#[test]
fn a_removal_that_loses_against_a_possible_send_still_prevents_another() {
    let mut files = Files::new();
    for (revision, is_cancelled) in [("", true), ("r1.c2.", false)] {
        let theirs = format!("status = 'ERROR', revision = '{revision}'");
        let turn = files.with(&format!("{REMOVED}, revision = 'r1.'"), &theirs);
        merge(&turn, STRANGER);
        assert_eq!(was_cancelled(&turn, 1), Ok(is_cancelled));
    }
}

#[test]
fn a_message_that_either_file_has_wiped_stays_wiped() {
    let mut files = Files::new();
    let [sent, cancelled] = ["status = 'SENT'".into(), wiped("CANCELLED")];
    for (ours, theirs) in [(&sent, &cancelled), (&cancelled, &sent)] {
        let turn = files.with(ours, theirs);
        merge(&turn, STRANGER);
        assert_eq!(
            select(&turn, "SELECT status, recipient = '' FROM main.inbox"),
            "SENT 1"
        );
    }
}

#[test]
fn an_erasure_reaches_the_recipients_conflicts_that_only_the_other_file_has() {
    let mut files = Files::new();
    let conflict = "role = 'CONFLICT', parent = 'a'";
    for (erased, other) in [("main", "replaced"), ("replaced", "main")] {
        let turn = files.restored.turn();
        add_message_to(&turn, erased, "a", &wiped("SENT"));
        run(
            &turn,
            &format!("INSERT INTO {erased}.meta VALUES ('erased early 1', '')"),
        );
        add_message_to(&turn, erased, "a#3:newer", conflict);
        add_message_to(&turn, other, "a", "status = 'SENT'");
        add_message_to(&turn, other, "a#3:older", conflict);
        add_message_to(
            &turn,
            other,
            "a#3:stranger",
            &format!("{conflict}, recipient = '01000000002'"),
        );

        merge(&turn, CONFIRMED);
        assert_eq!(
            select(
                &turn,
                "SELECT dedup_key FROM main.inbox WHERE status = 'CANCELLED'"
            ),
            "a#3:older",
            "{erased}"
        );
    }
}

#[test]
fn one_message_of_an_ordering_key_goes_first_after_a_merge() {
    let mut files = Files::new();
    let turn = files.with("ordering_key = 'x'", "ordering_key = 'x', status = 'SENT'");
    add_message(&turn, "b", "ordering_key = 'x', behind = 1");
    add_message(&turn, "c", "ordering_key = 'x', behind = 0");

    merge(&turn, STRANGER);
    assert_eq!(
        select(
            &turn,
            "SELECT dedup_key FROM main.inbox WHERE status = 'PENDING' AND behind = 0"
        ),
        "b"
    );
}

#[test]
fn a_backup_with_history_that_the_replaced_inbox_lacks_has_forked() {
    let files = Files::new();
    let inbox = &files.restored.inbox;
    let has_forked = |ours: &str, theirs: &str, more: &str| {
        run(&inbox.connection, "BEGIN");
        add_message(&inbox.connection, "a", ours);
        add_message_to(&inbox.connection, "replaced", "a", theirs);
        run(&inbox.connection, more);
        let has_forked = inbox.has_forked().unwrap();
        run(&inbox.connection, "ROLLBACK");
        has_forked
    };

    assert!(!has_forked("", "status = 'SENT', change = 1", "") && !has_forked(REMOVED, "", ""));
    assert!(has_forked("", "message_id = 'other'", ""));
    assert!(has_forked("change = 2", "change = 1", ""));
    assert!(has_forked(&wiped("SENT"), "status = 'SENT'", ""));
    assert!(has_forked("status = 'SENT'", "", ""));
    let actions = "INSERT INTO main.audit (at_ms, who, did, target) VALUES (1, '', 'HOLD', 'a');
                   INSERT INTO replaced.audit (at_ms, who, did, target) VALUES (2, '', 'HOLD', 'a')";
    assert!(has_forked("", "", actions));
}

#[test]
fn a_wiped_message_stays_removed_and_its_early_erasure_is_remembered() {
    let mut files = Files::new();
    let theirs = format!(
        "{}, reason = 'ROW_REMOVED: gone', revision = 'r1.'",
        wiped("CANCELLED")
    );
    let turn = files.with("revision = 'r1.c2.'", &theirs);
    run(
        &turn,
        "INSERT INTO replaced.meta VALUES ('erased early 1', '')",
    );

    assert_eq!(merge(&turn, SAME_AGENT), "CANCELLED");
    assert_eq!(
        select(
            &turn,
            "SELECT count(*) FROM main.meta WHERE key = 'erased early 1'"
        ),
        "1"
    );
}

#[test]
fn a_reminder_that_was_sent_leaves_a_mark_whichever_copy_wins() {
    let mut files = Files::new();
    let reminder = "dedup_key = 'batch:week:1', expires_at_ms = 1900000000000";
    let turn = files.with(
        &format!("{reminder}, status = 'ERROR'"),
        &format!("{reminder}, status = 'SENT'"),
    );
    run(
        &turn,
        "INSERT INTO main.sheet_row (dedup_key, number, due_ms, appointment) VALUES ('batch:week:1', 1, 0, '2030-03-17T09:00:00')",
    );

    merge(&turn, STRANGER);
    assert_eq!(select(&turn, "SELECT kind FROM main.mark"), "REMINDED");
}

#[test]
fn a_doubt_comes_with_a_winner_or_with_a_file_that_may_be_stale() {
    let mut files = Files::new();
    assert_eq!(merge(&files.with("", ""), CONFIRMED), "PENDING (RESTORE)");

    let turn = files.with("", "status = 'ERROR'");
    doubt_theirs(&turn, "UNRECORDED");
    assert_eq!(merge(&turn, CONTINUATION), "ERROR (UNRECORDED)");
}
