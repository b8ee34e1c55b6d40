//! How far a restore trusts the files that it replaces.

use rusqlite::Connection;

use super::*;
use crate::engine::tests::Server;
use crate::store::inbox::Witnessed;
use crate::store::tests::{add_message, add_row, run, select};

/// Backs up a server with one waiting message in turn 5, lets `change` act on it, and restores it.
fn restore_after(change: impl FnOnce(&Server)) -> Server {
    let server = Server::new();
    add_message(&server.inbox(), "a", "");
    set_turn(&server, 5);
    let backup = server.back_up();
    change(&server);
    server.restore(&backup);
    server
}

fn set_turn(server: &Server, turn: i64) {
    run(
        &server.inbox(),
        &format!("UPDATE turn SET number = {turn}, checked = {turn}"),
    );
    server.witness(turn);
}

#[track_caller]
fn assert_unconfirmed(server: Server) {
    assert!(Witnessed::read(&server.inbox()).unwrap().is_none());
    assert_eq!(select(&server.inbox(), "SELECT count(*) FROM doubt"), "1");
}

#[test]
fn the_latest_state_of_the_same_agent_leaves_no_doubt() {
    let server = restore_after(|server| set_turn(server, 6));
    assert_eq!(server.states(), "PENDING");
    assert!(
        MissingPeriod::after_adopt(&server.inbox(), 0)
            .unwrap()
            .is_none()
    );
}

#[test]
fn an_inbox_that_is_behind_its_witness_is_not_confirmed() {
    assert_unconfirmed(restore_after(|server| server.witness(6)));
}

#[test]
fn an_inbox_that_is_behind_the_backup_is_not_confirmed() {
    assert_unconfirmed(restore_after(|server| set_turn(server, 4)));
}

#[test]
fn an_inbox_that_has_forked_from_the_backup_is_not_confirmed() {
    assert_unconfirmed(restore_after(|server| {
        run(&server.inbox(), "UPDATE inbox SET message_id = 'other'")
    }));
}

#[test]
fn an_inbox_that_waits_for_adopt_or_is_retired_is_not_confirmed() {
    for key in ["held", "retired"] {
        let insert = format!("INSERT INTO meta VALUES ('{key}', '')");
        assert_unconfirmed(restore_after(|server| run(&server.inbox(), &insert)));
    }
}

#[test]
fn a_damaged_inbox_is_not_confirmed() {
    let server = restore_after(|server| {
        let inbox = server.inbox();
        add_message(&inbox, "b", "");
        run(
            &inbox,
            "PRAGMA writable_schema = ON; UPDATE sqlite_schema SET sql = replace(sql, '(phone) WHERE phone', '(kind) WHERE kind') WHERE name = 'inbox_phone'",
        );
    });
    assert!(Witnessed::read(&server.inbox()).unwrap().is_none());
    assert_eq!(server.states(), "PENDING (RESTORE), PENDING (UNRECORDED)");
}

#[test]
fn an_inbox_that_cannot_be_merged_whole_leaves_every_message_in_doubt() {
    assert_unconfirmed(restore_after(|server| {
        run(&server.inbox(), "DROP TABLE lookup")
    }));
}

#[test]
fn a_new_agent_vouches_only_for_its_own_history() {
    let server = restore_after(|server| {
        inbox::set_agent_id(&server.inbox(), "new").unwrap();
        server.witness(0);
    });

    let witnessed = Witnessed::read(&server.inbox()).unwrap().unwrap();
    assert!(!witnessed.continues_backup && !witnessed.covers_backup);
    assert_eq!(server.states(), "PENDING (RESTORE)");
}

#[test]
fn a_restore_keeps_what_the_replaced_files_knew_of_losses_opt_outs_and_rows() {
    let server = restore_after(|server| {
        run(
            &server.inbox(),
            r#"INSERT INTO meta VALUES ('missing period', '{"from_ms": 1, "until_ms": 2}'), ('adopted up to', '1')"#,
        );
        run(
            &server.inbox(),
            "INSERT INTO opt_out VALUES (1, 1, '01000000008', '', '', '', NULL, 0, '[]', NULL)",
        );
        run(
            &server.outbox(),
            "INSERT INTO suppress (recipient) VALUES ('01000000009')",
        );
        add_row(&server.outbox(), "b", "");
    });

    assert!(MissingPeriod::read(&server.inbox()).unwrap().is_some());
    assert_eq!(inbox::predates_adoption(&server.inbox(), 1), Ok(true));
    assert_eq!(
        select(
            &server.outbox(),
            "SELECT recipient FROM suppress ORDER BY 1"
        ),
        "01000000008, 01000000009"
    );
    assert_eq!(
        select(&server.outbox(), "SELECT dedup_key FROM outbox"),
        "b"
    );
    assert!(
        server
            .outbox()
            .execute("UPDATE outbox SET status = 'PUBLISHED'", [])
            .is_ok()
    );
    assert!(
        server.outbox().execute("DELETE FROM outbox", []).is_err(),
        "its triggers are back"
    );
}

#[test]
fn a_restore_keeps_the_record_of_the_rows_that_a_mirror_has_skipped() {
    let server = Server::new();
    let (mirror, _application) = server.follow_application();
    let backup = server.back_up();
    run(
        &Connection::open(&mirror.path).unwrap(),
        "INSERT INTO log_row VALUES ('a', 0, 1, 0, 1, 0, 'skipped', 0, 0)",
    );

    server.restore(&backup);
    assert_eq!(
        select(
            &Connection::open(&mirror.path).unwrap(),
            "SELECT skipped FROM log_row"
        ),
        "skipped"
    );
}

#[test]
fn the_records_of_a_damaged_mirror_hide_no_row() {
    let server = Server::new();
    let (mirror, _application) = server.follow_application();
    let backup = server.back_up();
    run(
        &Connection::open(&mirror.path).unwrap(),
        "INSERT INTO log_row VALUES ('a', 0, 1, 0, 1, 0, NULL, 0, 0); PRAGMA writable_schema = ON;
         UPDATE sqlite_schema SET sql = replace(sql, 'skipped IS NOT NULL', 'skipped IS NULL') WHERE name = 'log_row_skipped'",
    );

    server.restore(&backup);
    assert_eq!(
        select(
            &Connection::open(&mirror.path).unwrap(),
            "SELECT count(*) FROM log_row"
        ),
        "0"
    );
}

#[test]
fn the_files_of_a_new_server_overrule_nothing_in_the_backup() {
    let [old, new] = [(); 2].map(|()| Server::new());
    for key in ["a", "b"] {
        add_message(&old.inbox(), key, "");
    }
    run(
        &old.inbox(),
        "INSERT INTO admission VALUES (1, 0, 0, 0, 0, 'a')",
    );
    add_row(&old.outbox(), "c", "");
    add_message(&new.inbox(), "a", "status = 'CANCELLED'");

    new.restore(&old.back_up());
    assert_eq!(new.states(), "CANCELLED (RESTORE), PENDING (RESTORE)");
    assert_eq!(select(&new.inbox(), "SELECT count(*) FROM admission"), "1");
    assert_eq!(
        select(&new.outbox(), "SELECT status, reason FROM outbox"),
        "PENDING"
    );
}

#[test]
fn the_doubt_of_an_earlier_restore_is_not_taken_for_that_of_this_one() {
    let server =
        restore_after(|server| assert!(inbox::mark_as_copy(&server.inbox(), "restored").unwrap()));
    assert_eq!(server.states(), "PENDING (UNRECORDED)");
}

#[test]
fn a_replica_waits_for_adopt_like_a_backup() {
    let [original, restored] = [(); 2].map(|()| Server::new());
    add_message(&original.inbox(), "a", "");
    run(
        &original.inbox(),
        "INSERT INTO opt_out VALUES (1, 1, '01000000008', '', '', '', NULL, 0, '[]', NULL)",
    );
    let replica = original.path("inbox.db");
    original
        .inbox()
        .execute("VACUUM INTO ?1", [replica.to_str()])
        .unwrap();

    restored.restore(replica.parent().unwrap());
    assert!(inbox::needs_adopt(&restored.inbox()).unwrap().is_some());
    assert_eq!(restored.states(), "PENDING (RESTORE)");
    assert_eq!(
        select(&restored.outbox(), "SELECT recipient FROM suppress"),
        "01000000008"
    );
}

#[test]
fn a_database_that_is_open_is_not_replaced() {
    let server = Server::new();
    let backup = server.back_up();
    let application = server.outbox();
    add_row(&application, "a", "");

    assert!(super::run(&server.state_dir(), &backup).is_err());
}

#[test]
fn a_backup_is_not_final_with_unaccounted_rows_without_its_outbox_or_after_a_return() {
    let old = Server::new();
    let backup = old.retire().unwrap();

    let with_rows = Server::new();
    add_row(&with_rows.outbox(), "a", "status = 'SENT'");
    run(&with_rows.inbox(), "DROP TABLE lookup");
    with_rows.restore(&backup);
    assert!(!with_rows.is_final());

    let without_outbox = Server::new();
    std::fs::rename(backup.join("outbox.db"), old.path("aside")).unwrap();
    without_outbox.restore(&backup);
    std::fs::rename(old.path("aside"), backup.join("outbox.db")).unwrap();
    assert!(!without_outbox.is_final());

    old.restore(&backup);
    let copy = Connection::open(backup.join("inbox.db")).unwrap();
    assert!(old.is_final() && FinalMark::read(&copy).unwrap().is_none());
}

#[test]
fn a_final_backup_does_not_overwrite_a_later_retirement_or_another_agents() {
    let old = Server::new();
    let backup = old.retire().unwrap();
    for (agent, turn) in [(old.agent_id(), 99), ("other".into(), 0)] {
        let server = Server::new();
        add_message(&server.inbox(), "a", "status = 'SENT'");
        let retirement = serde_json::json!(Retirement { agent, turn }).to_string();
        server
            .inbox()
            .execute("INSERT INTO meta VALUES ('retired', ?1)", [retirement])
            .unwrap();

        server.restore(&backup);
        assert_eq!(server.states(), "SENT");
    }
}

#[test]
fn the_backups_missing_period_stays_unless_a_confirmed_and_whole_successor_has_ended_it() {
    for change in [
        "DROP TABLE lookup",
        "INSERT INTO fact SELECT 1, 0, value, 'FORMER_AGENT', '' FROM meta WHERE key = 'agent';
         UPDATE meta SET value = 'unwitnessed' WHERE key = 'agent'",
    ] {
        let server = Server::new();
        run(
            &server.inbox(),
            "INSERT INTO meta VALUES ('missing period', '')",
        );
        let backup = server.back_up();
        run(
            &server.inbox(),
            &format!("DELETE FROM meta WHERE key = 'missing period'; {change}"),
        );

        server.restore(&backup);
        assert!(
            MissingPeriod::read(&server.inbox()).unwrap().is_some(),
            "{change}"
        );
    }
}
