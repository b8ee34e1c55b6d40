//! What the relay may read from an outbox file, and what it may write there.

use std::time::Duration;

use rusqlite::Connection;

use super::super::{adopt, bind, notes, put};
use super::*;
use crate::model::lifecycle::Status;
use crate::model::message::{Message, MessageId};
use crate::model::revision::{Edit, Revision};
use crate::store::inbox::InitialStatus;
use crate::store::inbox::actions::requests::{Answer, Content, Decision, OutboxRequest, Revised};
use crate::store::outbox::requests::{RequestTable, Selection};
use crate::store::outbox::waker::Waker;
use crate::store::outbox::{OWN, Outbox, Place, Source};
use crate::store::tests::{AGENT, FINGERPRINT, TestOutbox, add_conflict, add_row, run, select};

const STATUSES: &str = "SELECT status FROM outbox ORDER BY id";

fn open() -> (TestOutbox, SqliteOutbox) {
    let test = TestOutbox::new();
    let outbox = SqliteOutbox::new(test.source(), AGENT, Waker::new().unwrap());
    (test, outbox)
}

fn keys(rows: Vec<Row>) -> String {
    String::from_iter(rows.into_iter().map(|row| row.message.dedup_key))
}

fn claim_keys(outbox: &mut SqliteOutbox, limit: u32) -> String {
    keys(outbox.write_back_and_claim(&[], &[], limit).unwrap())
}

fn mark(outbox: &mut SqliteOutbox, place: Place, id: &str) {
    let taken = Taken {
        place,
        message_id: MessageId::new(id),
    };
    outbox.write_back_and_claim(&[taken], &[], 0).unwrap();
}

fn sent(key: &str, id: &str) -> StatusChange {
    StatusChange {
        change: 1,
        dedup_key: key.into(),
        message_id: MessageId::new(id),
        status: Status::Sent,
        reason: None,
        at_ms: 1,
        fingerprint: None,
    }
}

fn write(outbox: &mut SqliteOutbox, change: StatusChange) {
    outbox.write_back_and_claim(&[], &[change], 0).unwrap();
}

fn cancel(application: &Connection, key: &str) {
    let insert = "INSERT INTO outbox_request (dedup_key, action) VALUES (?1, 'cancel')";
    application.execute(insert, [key]).unwrap();
}

fn requests(outbox: &mut SqliteOutbox) -> Vec<OutboxRequest> {
    outbox
        .unanswered(Selection::Oldest {
            after: 0,
            limit: 10,
        })
        .unwrap()
}

/// Whether the relay's last commit was synced.
fn syncs(outbox: &SqliteOutbox) -> bool {
    let file = outbox.connection.as_ref().unwrap();
    select(file.connection(), "PRAGMA synchronous") == "2"
}

/// Changes whenever another connection commits.
fn data_version(application: &Connection) -> String {
    select(application, "PRAGMA data_version")
}

#[test]
fn a_row_of_any_priority_is_claimed_until_it_is_published() {
    let (test, mut outbox) = open();
    for (key, priority) in [("a", "1"), ("b", "5"), ("c", "NULL"), ("d", "9")] {
        add_row(&test.file, key, &format!("priority = {priority}"));
        for status in ["PUBLISHED", "SENT"] {
            let changes = format!("priority = {priority}, status = '{status}'");
            add_row(&test.file, &format!("{key}-{status}"), &changes);
        }
    }

    for _ in 0..2 {
        assert_eq!(outbox.look().unwrap().waiting, 4);
        assert_eq!(claim_keys(&mut outbox, 20), "abcd");
    }
    let claimed = "SELECT count(*) FROM outbox WHERE status = 'PUBLISHING'";
    assert_eq!(select(&test.file, claimed), "4");

    let in_the_first_format = outbox.with(|file| claim::claim(file, 1, 20));
    assert_eq!(keys(in_the_first_format.unwrap()), "abcd");
}

#[test]
fn an_urgent_row_follows_an_earlier_claim_of_its_ordering_key() {
    let (test, mut outbox) = open();
    add_row(&test.file, "a", "ordering_key = 'x', status = 'SENT'");
    add_row(&test.file, "b", "ordering_key = 'x', status = 'PUBLISHING'");
    add_row(&test.file, "c", "ordering_key = 'x', priority = 0");

    assert_eq!(claim_keys(&mut outbox, 1), "b");
}

#[test]
fn a_later_row_of_an_ordering_key_does_not_take_the_place_of_an_earlier_one() {
    let (test, mut outbox) = open();
    for key in ["a", "b"] {
        add_row(&test.file, key, "ordering_key = 'x'");
    }
    assert_eq!(claim_keys(&mut outbox, 1), "a");
    add_row(&test.file, "c", "priority = 0");
    add_row(&test.file, "d", "ordering_key = 'y', priority = 1");
    add_row(&test.file, "e", "ordering_key = 'y', priority = 9");
    assert_eq!(claim_keys(&mut outbox, 3), "acd");
}

#[test]
fn a_connection_is_replaced_after_an_error_or_the_loss_of_its_wal() {
    let (test, mut outbox) = open();
    outbox.connect().unwrap();
    assert!(
        outbox.wal_in_doubt,
        "an earlier process may have failed to sync"
    );
    assert!(outbox.with(|file| file.execute_batch("invalid")).is_err());
    assert!(outbox.connection.is_none());

    drop(test.file);
    outbox.look().unwrap();
    for suffix in ["-wal", "-shm"] {
        std::fs::remove_file(crate::store::db::beside(&test.path, suffix)).unwrap();
    }
    let _ = outbox.connect();
    assert!(
        !outbox
            .connection
            .as_ref()
            .is_some_and(OutboxFile::has_lost_side_files)
    );
}

#[test]
fn a_key_conflict_is_claimed_after_all_originals_and_until_it_is_marked() {
    let (test, mut outbox) = open();
    add_row(&test.file, "a", "");
    add_row(&test.file, "b", "");
    add_conflict(&test.file, "b");
    assert_eq!(claim_keys(&mut outbox, 1), "a");
    assert_eq!(claim_keys(&mut outbox, 3), "abb");
    assert_eq!(outbox.look().unwrap().waiting, 3);

    mark(&mut outbox, Place::Conflict(1), "conflict");
    assert_eq!(claim_keys(&mut outbox, 3), "ab");
}

#[test]
fn a_value_of_the_wrong_type_parks_its_row() {
    let (test, mut outbox) = open();
    add_row(&test.file, "a", "not_before_ms = 'tomorrow'");
    add_row(&test.file, "b", "destination = x'ff'");

    let rows = outbox.write_back_and_claim(&[], &[], 2).unwrap();
    let is_parked = |row: &Row| matches!(row.initial, Some(InitialStatus::Park(_)));
    assert_eq!(Vec::from_iter(rows.iter().map(is_parked)), [true, true]);
}

#[test]
fn a_claim_is_synced_also_after_a_write_back_that_was_not() {
    let (test, mut outbox) = open();
    add_row(&test.file, "a", "");
    write(&mut outbox, sent("other", "other"));
    assert!(!syncs(&outbox));

    claim_keys(&mut outbox, 1);
    assert!(syncs(&outbox));
}

#[test]
fn a_file_of_another_agent_or_source_is_not_opened() {
    let (test, mut outbox) = open();
    let interim = adopt::interim_owner(AGENT);
    for (name, agent) in [(OWN, "other"), (OWN, &interim), ("other", AGENT)] {
        bind(&test.file, name, agent).unwrap();
        assert!(outbox.look().is_err(), "{name} of {agent}");
    }

    bind(&test.file, OWN, AGENT).unwrap();
    assert!(outbox.look().is_ok());
}

#[test]
fn an_open_file_that_another_agent_adopts_is_not_written() {
    let (test, mut outbox) = open();
    add_row(&test.file, "a", "");
    let adopt_while_open = |outbox: &mut SqliteOutbox| {
        bind(&test.file, OWN, AGENT).unwrap();
        outbox.look().unwrap();
        bind(&test.file, OWN, "other").unwrap();
    };

    adopt_while_open(&mut outbox);
    assert!(outbox.write_back_and_claim(&[], &[], 1).is_err());
    adopt_while_open(&mut outbox);
    assert!(outbox.write_back(&[], &[]).is_err());
}

#[test]
fn nothing_is_claimed_once_a_trigger_is_gone() {
    let (test, mut outbox) = open();
    add_row(&test.file, "a", "");
    outbox.glance().unwrap();
    assert!(outbox.glance().unwrap().is_some());

    run(&test.file, "DROP TRIGGER outbox_update");
    assert!(outbox.glance().unwrap().is_none());
    assert!(outbox.drift().unwrap().stops_sending());
    assert!(outbox.write_back_and_claim(&[], &[], 1).is_err());
}

#[test]
fn a_replaced_outbox_db_is_not_served() {
    let (
        TestOutbox {
            file,
            path,
            folder: _folder,
        },
        mut outbox,
    ) = open();
    let copy = path.with_extension("copy");
    file.execute("VACUUM INTO ?1", [copy.to_str()]).unwrap();
    drop(file);
    outbox.look().unwrap();

    std::fs::rename(&copy, &path).unwrap();
    assert!(outbox.look().is_err());
}

#[test]
fn an_applications_file_is_closed_while_the_relay_waits() {
    let test = TestOutbox::new();
    bind(&test.file, "shop", AGENT).unwrap();
    let source = Source {
        name: "shop".into(),
        ..test.source()
    };
    let mut outbox = SqliteOutbox::new(source, AGENT, Waker::new().unwrap());
    outbox.look().unwrap();

    outbox.wait(Duration::ZERO);
    assert!(outbox.connection.is_none());
}

/// After a restore of the application's file, a row's id can belong to another event.
#[test]
fn only_a_claimed_row_is_marked_published() {
    let (test, mut outbox) = open();
    for status in ["PENDING", "PUBLISHING", "SENT"] {
        let id = add_row(&test.file, status, &format!("status = '{status}'"));
        mark(&mut outbox, Place::Outbox(id), "original");
    }

    assert_eq!(
        select(
            &test.file,
            "SELECT status, message_id FROM outbox ORDER BY id"
        ),
        "PENDING PENDING, PUBLISHED original, SENT SENT"
    );
}

#[test]
fn a_result_reaches_only_a_row_that_was_ingested_as_its_message() {
    let (test, mut outbox) = open();
    for (key, status, id) in [
        ("a", "PENDING", "a"),
        ("b", "PUBLISHING", "b"),
        ("c", "PUBLISHED", "another"),
        ("d", "PUBLISHED", "d"),
    ] {
        add_row(&test.file, key, &format!("status = '{status}'"));
        write(&mut outbox, sent(key, id));
    }

    assert_eq!(
        select(&test.file, STATUSES),
        "PENDING, PUBLISHING, PUBLISHED, SENT"
    );
}

#[test]
fn a_result_finds_its_row_although_the_inbox_has_another_key() {
    let (test, mut outbox) = open();
    add_row(&test.file, "conflict", "status = 'PUBLISHED'");
    write(&mut outbox, sent("conflict#3:00", "conflict"));
    add_row(&test.file, "binary", "dedup_key = x'ff'");
    let binary_key = claim_keys(&mut outbox, 1);
    mark(&mut outbox, Place::Outbox(2), "binary");
    write(&mut outbox, sent(&binary_key, "binary"));

    assert_eq!(select(&test.file, STATUSES), "SENT, SENT");
}

#[test]
fn the_cursor_only_advances_until_the_file_gets_another_owner() {
    let (test, mut outbox) = open();
    for change in [7, 3] {
        write(
            &mut outbox,
            StatusChange {
                change,
                ..sent("a", "a")
            },
        );
        assert_eq!(outbox.look().unwrap().last_change, 7);
    }

    bind(&test.file, OWN, AGENT).unwrap();
    assert_eq!(outbox.look().unwrap().last_change, 0);
}

#[test]
fn a_row_is_wiped_only_once_its_message_has_ended() {
    let (test, mut outbox) = open();
    add_row(&test.file, "a", "status = 'PUBLISHED'");
    for (status, recipient) in [(Status::Held, "01000000001"), (Status::Sent, "")] {
        let fingerprint = Some(FINGERPRINT.into());
        write(
            &mut outbox,
            StatusChange {
                status,
                fingerprint,
                ..sent("a", "a")
            },
        );
        assert_eq!(
            select(&test.file, "SELECT recipient FROM outbox"),
            recipient
        );
    }
}

#[test]
fn an_ingested_conflict_is_kept_for_adopt_until_its_message_ends() {
    let (test, mut outbox) = open();
    let kept = || adopt::corrections(&test.path).unwrap().len();
    add_row(&test.file, "a", "status = 'SENT'");

    add_conflict(&test.file, "a");
    mark(&mut outbox, Place::Conflict(1), "a");
    assert_eq!(kept(), 0, "the inbox took it for a duplicate");

    add_conflict(&test.file, "a");
    run(&test.file, "UPDATE outbox_conflict SET recipient = ''");
    mark(&mut outbox, Place::Conflict(1), "erased");
    assert_eq!(kept(), 0, "it was erased");

    add_conflict(&test.file, "a");
    mark(&mut outbox, Place::Conflict(1), "conflict");
    write(
        &mut outbox,
        StatusChange {
            status: Status::Held,
            ..sent("a#3:00", "conflict")
        },
    );
    assert_eq!(kept(), 1);

    write(&mut outbox, sent("a#3:00", "conflict"));
    assert_eq!(kept(), 0);
}

#[test]
fn retention_deletes_only_old_results_that_the_inbox_has_forgotten() {
    let (test, mut outbox) = open();
    for key in ["old", "retained", "reopened"] {
        add_row(&test.file, key, "status = 'SENT', updated_at_ms = 1");
    }
    add_row(&test.file, "unknown", "status = 'ERROR', updated_at_ms = 1");
    add_row(&test.file, "waiting", "updated_at_ms = 1");
    add_row(&test.file, "recent", "status = 'SENT', updated_at_ms = 9");

    let is_retained = |id: &str| {
        run(
            &test.file,
            "UPDATE outbox SET status = 'PENDING' WHERE dedup_key = 'reopened'",
        );
        id == "retained"
    };
    outbox.delete_old(5, &is_retained).unwrap();
    assert_eq!(
        select(&test.file, "SELECT dedup_key FROM outbox ORDER BY id"),
        "retained, reopened, unknown, waiting, recent"
    );
}

#[test]
fn retention_keeps_the_revision_of_a_row_that_may_still_be_sent() {
    let (test, mut outbox) = open();
    add_row(&test.file, "ended", "status = 'SENT'");
    add_row(
        &test.file,
        "removed",
        "status = 'CANCELLED', reason = 'ROW_REMOVED: gone'",
    );
    add_row(&test.file, "waiting", "status = 'PUBLISHED'");
    run(
        &test.file,
        "INSERT INTO outbox_meta SELECT 'revision:' || dedup_key, 't1.' FROM outbox",
    );

    outbox.with(notes::delete_old_notes).unwrap();
    assert_eq!(
        select(
            &test.file,
            "SELECT key FROM outbox_meta WHERE key GLOB 'revision:*'"
        ),
        "revision:removed, revision:waiting"
    );
}

#[test]
fn a_request_is_synced_before_it_is_returned() {
    let (test, mut outbox) = open();
    write(&mut outbox, sent("other", "other"));
    cancel(&test.file, "a");
    let before = data_version(&test.file);

    assert_eq!(requests(&mut outbox).len(), 1);
    assert_ne!(data_version(&test.file), before);
    assert!(syncs(&outbox));
}

#[test]
fn a_duplicate_is_acknowledged_only_after_a_sync_of_its_original() {
    let test = TestOutbox::new();
    add_row(&test.file, "a", "");
    let before = data_version(&test.file);

    let mut producer = Connection::open(&test.path).unwrap();
    let tx = producer.transaction().unwrap();
    let inserted = put::put(&tx, &[Message::for_tests("a")]).unwrap();
    tx.commit().unwrap();
    assert_eq!(inserted, [put::Inserted::Same("a".into())]);
    assert_ne!(data_version(&test.file), before);
}

#[test]
fn a_request_awaits_the_ingest_of_the_rows_that_precede_it() {
    let (test, mut outbox) = open();
    cancel(&test.file, "later");
    for (key, status) in [
        ("later", "PENDING"),
        ("new", "PENDING"),
        ("claimed", "PUBLISHING"),
        ("ingested", "PUBLISHED"),
        ("conflict", "PUBLISHED"),
    ] {
        add_row(&test.file, key, &format!("status = '{status}'"));
    }
    add_conflict(&test.file, "conflict");
    for key in ["new", "claimed", "ingested", "conflict"] {
        cancel(&test.file, key);
    }
    add_conflict(&test.file, "ingested");

    let mut waiting = requests(&mut outbox);
    waiting.retain(|request| request.awaits_ingestion);
    let keys = Vec::from_iter(waiting.into_iter().map(|request| request.dedup_key));
    assert_eq!(keys, ["new", "claimed", "conflict"]);
}

#[test]
fn a_request_without_an_id_gets_one_before_it_is_applied() {
    let (test, mut outbox) = open();
    cancel(&test.file, "a");
    run(&test.file, "UPDATE outbox_request SET request_id = NULL");

    assert_ne!(requests(&mut outbox)[0].request_id, "");
}

#[test]
fn an_answer_is_not_written_to_another_request_with_the_same_row_id() {
    let (test, mut outbox) = open();
    cancel(&test.file, "a");
    let request = requests(&mut outbox).remove(0);
    run(
        &test.file,
        "UPDATE outbox_request SET request_id = 'after a restore'",
    );

    let decision = Decision::from_columns("APPLIED", None);
    outbox
        .write_back(&[Answer { request, decision }], &[])
        .unwrap();
    outbox.delete_answered(i64::MAX).unwrap();
    assert_eq!(requests(&mut outbox).len(), 1);
}

#[test]
fn a_revision_changes_only_the_unfinished_row_of_its_message() {
    let (test, mut outbox) = open();
    add_row(&test.file, "own", "status = 'PUBLISHED'");
    add_row(
        &test.file,
        "other",
        "status = 'PUBLISHED', message_id = 'another'",
    );
    add_row(&test.file, "wiped", "status = 'SENT', recipient = ''");
    let revised = |key: &str| Revised {
        dedup_key: key.into(),
        message_id: key.into(),
        revision: Revision::default().after(Edit::Content),
        not_before_ms: Some(7),
        cancel_reason: Some("CANCEL: no".into()),
        updated_at_ms: 1,
        content: Some(Content {
            class: "TRANSACTIONAL".into(),
            payload: "[]".into(),
            expires_at_ms: None,
        }),
    };

    outbox
        .write_back(&[], &["own", "other", "wiped"].map(revised))
        .unwrap();
    assert_eq!(
        select(
            &test.file,
            "SELECT status, payload, not_before_ms FROM outbox ORDER BY id"
        ),
        "CANCELLED [] 7, PUBLISHED {}, SENT {} 7"
    );
    assert_eq!(
        select(
            &test.file,
            "SELECT key FROM outbox_meta WHERE key GLOB 'revision:o*'"
        ),
        "revision:own"
    );
}

#[test]
fn a_revision_rewrites_its_row_only_if_the_content_differs() {
    let (test, mut outbox) = open();
    add_row(&test.file, "own", "status = 'PUBLISHED'");
    let mut write = |payload: &str, expires_at_ms, updated_at_ms| {
        let revised = Revised {
            dedup_key: "own".into(),
            message_id: "own".into(),
            revision: Revision::default().after(Edit::Content),
            not_before_ms: Some(7),
            cancel_reason: None,
            updated_at_ms,
            content: Some(Content {
                class: "TRANSACTIONAL".into(),
                payload: payload.into(),
                expires_at_ms,
            }),
        };
        outbox.write_back(&[], &[revised]).unwrap();
        select(
            &test.file,
            "SELECT payload, expires_at_ms, updated_at_ms FROM outbox",
        )
    };

    assert_eq!(write("[]", Some(9), 1), "[] 9 1");
    assert_eq!(write("[]", Some(9), 2), "[] 9 1");
    assert_eq!(write("[1]", Some(9), 3), "[1] 9 3");
    assert_eq!(write("[1]", Some(8), 4), "[1] 8 4");
}
