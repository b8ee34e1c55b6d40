//! What an outbox file tells `adopt`, and what a rescue or a retirement does to it.

use rusqlite::Connection;

use super::super::{rescue, retirement};
use super::*;
use crate::store::db::guard;
use crate::store::tests::{TestOutbox, add_conflict, add_row, run, select};

#[test]
fn the_interim_owner_is_spelled_as_released_outboxes_store_it() {
    assert_eq!(
        interim_owner("agent"),
        "agent, which has not taken all of it over yet"
    );
}

#[test]
fn a_file_is_not_adopted_under_another_name() {
    let outbox = TestOutbox::new();
    assert!(served_by(&outbox.source()).is_ok());
    assert!(
        served_by(&Source {
            name: "shop".into(),
            ..outbox.source()
        })
        .is_err()
    );
}

#[test]
fn a_row_shows_its_result_its_removal_or_whether_it_was_ingested() {
    let outbox = TestOutbox::new();
    let removed = "status = 'CANCELLED', reason = 'ROW_REMOVED: gone'";
    let cases = [
        ("", None, "new"),
        ("status = 'PUBLISHING'", None, "new"),
        ("status = 'PUBLISHING'", Some("t1."), "ingested"),
        ("status = 'PUBLISHED'", None, "ingested"),
        (
            "status = 'PUBLISHED', reason = 'HOLD: wait'",
            None,
            "ingested HOLD",
        ),
        ("not_before_ms = 'tomorrow'", None, "new DAMAGED"),
        ("status = 'PUBLISHED'", Some("r1."), "removed"),
        (removed, None, "removed"),
        (removed, Some("r1.c2."), "ingested"),
        (&format!("{removed}, recipient = ''"), None, "CANCELLED"),
        (
            "status = 'CANCELLED', reason = 'CANCEL: no'",
            None,
            "CANCELLED",
        ),
        ("status = 'ERROR'", Some("r1."), "ERROR, revised"),
    ];
    for (key, (changes, revision, _)) in cases.iter().enumerate() {
        add_row(&outbox.file, &key.to_string(), changes);
        if let Some(revision) = revision {
            run(
                &outbox.file,
                &format!("INSERT INTO outbox_meta VALUES ('revision:{key}', '{revision}')"),
            );
        }
    }

    let rows = states_after(&outbox.path, 0, 100, 1).unwrap();
    let describe = |(_, row): &(Row, AdoptedRow)| match &row.state {
        RowState::Ended(status, _) if row.revision.is_some() => format!("{status}, revised"),
        RowState::Ended(status, _) => status.to_string(),
        RowState::Removed => "removed".into(),
        RowState::Open { is_ingested, holds } => {
            let stage = if *is_ingested { "ingested" } else { "new" };
            let code = holds.split(':').next().unwrap();
            format!("{stage} {code}").trim().into()
        }
    };
    assert_eq!(
        Vec::from_iter(rows.iter().map(describe)),
        cases.map(|(.., state)| state)
    );
    assert!(rows[0].1.is_from_backup && !rows[1].1.is_from_backup);
}

#[test]
fn only_the_cancellations_that_found_their_message_are_replayed() {
    let outbox = TestOutbox::new();
    run(
        &outbox.file,
        "INSERT INTO outbox_request (dedup_key, action) VALUES ('APPLIED', 'cancel'), ('TOO_LATE', 'cancel'), ('UNKNOWN_KEY', 'cancel');
         INSERT INTO outbox_request (dedup_key, action, not_before_ms) VALUES ('APPLIED', 'reschedule', 4102444800000);
         UPDATE outbox_request SET result = dedup_key, answered_at_ms = 1",
    );

    let cancels = answered_cancels(&outbox.path, 0, 10).unwrap();
    assert_eq!(
        Vec::from_iter(cancels.iter().map(|cancel| cancel.row)),
        [1, 2]
    );
}

#[test]
fn a_request_is_replayed_on_its_own_side_of_its_message() {
    let outbox = TestOutbox::new();
    let cancel = "INSERT INTO outbox_request (dedup_key, action) VALUES ('a', 'cancel')";
    run(&outbox.file, cancel);
    add_row(&outbox.file, "a", "");
    run(&outbox.file, cancel);

    for (position, row) in [
        (Position::BeforeItsMessage, 1),
        (Position::AfterItsMessage, 2),
    ] {
        let requests = requests_to_replay(&outbox.path, position, 0, 10).unwrap();
        let found = requests
            .iter()
            .map(|one| (one.row, one.replay_at_ms.is_some()));
        assert_eq!(Vec::from_iter(found), [(row, true)]);
    }
}

#[test]
fn a_row_keeps_its_id_if_its_keys_correction_gets_another() {
    let outbox = TestOutbox::new();
    add_row(&outbox.file, "a", "status = 'PUBLISHED'");
    let new_id = NewId {
        dedup_key: "a".into(),
        from: MessageId::new("correction"),
        to: MessageId::new("new"),
    };

    change_ids(&outbox.path, &[new_id]).unwrap();
    assert_eq!(select(&outbox.file, "SELECT message_id FROM outbox"), "a");
}

#[test]
fn a_rescue_adds_what_was_waiting_and_undoes_no_later_request() {
    let [mut outbox, lost] = [(); 2].map(|()| TestOutbox::new());
    let request = |file: &Connection, key: &str, action: &str, time: &str| {
        run(
            file,
            &format!(
                "INSERT INTO outbox_request (dedup_key, action, not_before_ms) VALUES ('{key}', '{action}', {time})"
            ),
        );
    };
    for status in ["PENDING", "PUBLISHING", "SENT"] {
        add_row(&lost.file, status, &format!("status = '{status}'"));
    }
    add_conflict(&lost.file, "PENDING");
    request(&lost.file, "answered", "cancel", "NULL");
    run(
        &lost.file,
        "UPDATE outbox_request SET result = 'UNKNOWN_KEY'",
    );
    run(
        &lost.file,
        "INSERT INTO suppress (recipient) VALUES ('01000000009')",
    );
    request(&lost.file, "PENDING", "reschedule", "4102444800000");
    request(&lost.file, "PENDING", "cancel", "NULL");
    request(&outbox.file, "PENDING", "reschedule", "4102444800001");
    let rescued = guard::rescued_path(&outbox.path);
    lost.file
        .execute("VACUUM INTO ?1", [rescued.to_str()])
        .unwrap();

    rescue::merge(&mut outbox.file, &outbox.path).unwrap();
    for (sql, expected) in [
        (
            "SELECT dedup_key FROM outbox ORDER BY id",
            "PENDING, PUBLISHING",
        ),
        ("SELECT dedup_key FROM outbox_conflict", "PENDING"),
        ("SELECT recipient FROM suppress", "01000000009"),
        (
            "SELECT message_id, action, not_before_ms FROM outbox_request",
            "PENDING reschedule 4102444800001, PENDING cancel",
        ),
    ] {
        assert_eq!(select(&outbox.file, sql), expected);
    }
}

#[test]
fn a_retired_outbox_accepts_no_message_request_or_opt_out() {
    let mut outbox = TestOutbox::new();
    retirement::impose(&mut outbox.file).unwrap();
    for insert in [
        "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('a', 'K', '1', '{}')",
        "INSERT INTO outbox_request (dedup_key, action) VALUES ('a', 'cancel')",
        "INSERT INTO suppress (recipient) VALUES ('01000000009')",
    ] {
        let error = outbox.file.execute(insert, []).unwrap_err();
        assert!(error.to_string().contains("retired"), "{error}");
    }
}
