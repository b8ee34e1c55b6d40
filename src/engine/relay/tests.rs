//! Rounds of the relay over an outbox file or a mirror, with a real dispatcher.

use super::*;
use crate::engine::dispatcher::RequestProgress;
use crate::engine::tests::{Agent, Server, pass};
use crate::store::db::descriptors::Mark;
use crate::store::inbox::predates_adoption;
use crate::store::outbox::follow::{Mirror, Review};
use crate::store::outbox::sqlite;
use crate::store::tests::{add_conflict, add_message, add_row, run, select};

const STATUSES: &str = "SELECT status FROM outbox ORDER BY id";

/// Runs enough rounds to ingest a few rows, and to write their statuses back.
fn serve(relay: &mut Relay) {
    for _ in 0..3 {
        relay.round(false).unwrap();
        pass(CHANGES_WAIT);
    }
}

/// Makes the relay see a disk without free space, which is what `/proc` reports.
fn fill_disk(agent: &Agent<'_>, relay: Relay) -> Relay {
    let context = RelayContext {
        state_dir: "/proc".into(),
        ..agent.context()
    };
    relay.following(Current::new(Arc::new(context)))
}

/// Whether the source's scheduled messages may be claimed.
fn has_read_requests(agent: &Agent<'_>, source: &Source) -> bool {
    let progress = agent.dispatcher.requests.progress(&source.name);
    matches!(progress, Some(RequestProgress::Read { .. }))
}

fn append(application: &Connection, key: &str, changes: &str) {
    let insert = "INSERT INTO onceward_log (dedup_key, kind, recipient, payload) VALUES (?1, 'K', '01000000001', '{}')";
    application.execute(insert, [key]).unwrap();
    if !changes.is_empty() {
        run(
            application,
            &format!("UPDATE onceward_log SET {changes} WHERE id = last_insert_rowid()"),
        );
    }
}

/// SQL that inserts one batch of cancellations for unknown keys into `table`.
fn batch_of_requests(table: &str) -> String {
    format!(
        "WITH RECURSIVE key (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM key WHERE n < {BATCH})
         INSERT INTO {table} (dedup_key, action) SELECT 'unknown ' || n, 'cancel' FROM key"
    )
}

#[test]
fn a_message_that_must_not_or_cannot_be_sent_is_not_queued() {
    let allowed = "allowed_recipients = ['01000000001', '01000000009']";
    let server = Server::with(&format!("environment = 'test'\n{allowed}"));
    let outbox = server.outbox();
    run(
        &outbox,
        "INSERT INTO suppress (recipient) VALUES ('01000000009')",
    );
    let cases = [
        ("recipient = '01000000007'", "SKIPPED"),
        ("", "PENDING"),
        ("recipient = '01000000009'", "SKIPPED"),
        ("not_before_ms = 'tomorrow'", "PARKED"),
        ("destination = 'unknown'", "PARKED"),
        ("kind = 'UNFIT'", "PARKED"),
        ("kind = 'CRASH'", "PARKED"),
    ];
    for (key, (changes, _)) in cases.iter().enumerate() {
        add_row(&outbox, &key.to_string(), changes);
    }

    let agent = server.start();
    serve(&mut agent.relay(&server.own_source()));
    assert_eq!(server.states(), cases.map(|(_, status)| status).join(", "));
}

#[test]
fn a_key_conflict_is_held_although_its_original_was_deleted_unread() {
    let server = Server::new();
    let outbox = server.outbox();
    add_row(&outbox, "a", "");
    add_conflict(&outbox, "a");
    run(&outbox, "DELETE FROM outbox");

    let agent = server.start();
    serve(&mut agent.relay(&server.own_source()));
    assert_eq!(server.states(), "HELD OTHER_CONTENT");
}

#[test]
fn a_route_that_keeps_the_first_text_ignores_other_content() {
    let server =
        Server::with("[[route]]\nkind = 'K'\ndestination = 'd'\non_conflict = 'keep_first'");
    add_message(&server.inbox(), "a", "status = 'SENT'");
    add_row(&server.outbox(), "a", r#"payload = '{"text": "other"}'"#);

    let agent = server.start();
    serve(&mut agent.relay(&server.own_source()));
    assert_eq!(server.states(), "SENT");
}

#[test]
fn a_row_keeps_the_destination_that_it_names_also_under_a_former_name() {
    let server = Server::new();
    let agent = server.start();
    let rename = r#"UPDATE meta SET value = json_set(value, '$.former.old', json('{"renamed_to": "d", "heirs": ["d"], "is_certain": true}'))
                     WHERE key = 'destination names'"#;
    run(&server.inbox(), rename);
    add_row(&server.outbox(), "a", "destination = 'old'");

    serve(&mut agent.relay(&server.own_source()));
    assert_eq!(server.states(), "PENDING");
    assert_eq!(
        select(
            &server.inbox(),
            "SELECT value FROM fact WHERE subject = 'a'"
        ),
        "d"
    );
}

#[test]
fn a_key_that_release_0_1_0_has_lost_is_restored_before_the_first_claim() {
    let server = Server::new();
    add_message(&server.inbox(), "a", "status = 'SENT'");
    run(
        &server.inbox(),
        "INSERT INTO meta VALUES ('lost keys outbox', '')",
    );
    add_row(&server.outbox(), "a", "status = 'SENT', dedup_key = x'ff'");

    let agent = server.start();
    agent.relay(&server.own_source()).round(false).unwrap();
    assert!(select(&server.inbox(), "SELECT dedup_key FROM inbox").ends_with("ff"));
}

#[test]
fn a_new_send_time_reaches_the_row_and_the_correction_from_which_adopt_would_read_it() {
    let server = Server::new();
    let outbox = server.outbox();
    add_row(&outbox, "a", "");
    add_conflict(&outbox, "a");
    let agent = server.start();
    let mut relay = agent.relay(&server.own_source());
    relay.round(false).unwrap();

    agent.write(|turn| {
        for id in [1, 2] {
            let postpone =
                "UPDATE inbox SET not_before_ms = 7, revision = 't1.', change = ?2 WHERE id = ?1";
            turn.execute(postpone, [id, turn.next_change()]).unwrap();
        }
    });
    serve(&mut relay);
    let corrections = sqlite::adopt::corrections(&server.own_source().path).unwrap();
    assert_eq!(corrections[0].message.not_before_ms, 7);

    agent.write(|turn| {
        let postpone =
            "UPDATE inbox SET not_before_ms = 8, revision = 't1.t2.', change = ?1 WHERE id = 1";
        turn.execute(postpone, [turn.next_change()]).unwrap();
    });
    serve(&mut relay);
    assert_eq!(select(&outbox, "SELECT not_before_ms FROM outbox"), "8");
}

#[test]
fn a_repair_that_the_relay_has_not_witnessed_is_followed_by_a_comparison() {
    let server = Server::new();
    add_message(&server.inbox(), "deleted", "");
    run(
        &server.outbox(),
        "INSERT INTO outbox_meta VALUES ('repaired', 1)",
    );

    let agent = server.start();
    let mut relay = agent.relay(&server.own_source());
    relay.link.outbox.glance().unwrap();
    serve(&mut relay);
    assert_eq!(server.states(), "HELD ROW_CHANGED");
}

#[test]
fn nothing_is_claimed_while_the_agent_stops_or_its_disk_is_full() {
    let server = Server::new();
    add_row(&server.outbox(), "a", "");
    let agent = server.start();
    let mut relay = agent.relay(&server.own_source());

    relay.round(true).unwrap();
    serve(&mut fill_disk(&agent, relay));
    assert_eq!(select(&server.outbox(), STATUSES), "PENDING");
}

#[test]
fn a_row_is_published_only_once_the_inbox_has_it() {
    let server = Server::new();
    add_row(&server.outbox(), "a", "");
    let agent = server.start();
    let mut relay = agent.relay(&server.own_source());
    let refuse =
        "CREATE TRIGGER refuse BEFORE INSERT ON inbox BEGIN SELECT RAISE(ABORT, 'no'); END";
    run(&server.inbox(), refuse);

    assert!(relay.round(false).is_err());
    relay.round(true).unwrap();
    assert_eq!(select(&server.outbox(), STATUSES), "PUBLISHING");

    run(&server.inbox(), "DROP TRIGGER refuse");
    serve(&mut relay);
    assert_eq!(select(&server.outbox(), STATUSES), "PUBLISHED");
}

#[test]
fn a_duplicate_gets_the_result_that_its_original_had_before() {
    let server = Server::new();
    let outbox = server.outbox();
    add_row(&outbox, "a", "");
    run(
        &outbox,
        "INSERT INTO suppress (recipient) VALUES ('01000000001')",
    );
    let agent = server.start();
    let mut relay = agent.relay(&server.own_source());
    serve(&mut relay);

    run(&outbox, "DELETE FROM outbox");
    add_row(&outbox, "a", "message_id = 'again'");
    serve(&mut relay);
    assert_eq!(
        select(&outbox, "SELECT message_id, status FROM outbox"),
        "a SKIPPED"
    );
}

#[test]
fn a_corrupt_change_number_does_not_move_the_cursor() {
    let server = Server::new();
    add_message(&server.inbox(), "a", "status = 'SENT', change = 999");

    let agent = server.start();
    serve(&mut agent.relay(&server.own_source()));
    assert_eq!(
        select(
            &server.outbox(),
            "SELECT value FROM outbox_meta WHERE key = 'told'"
        ),
        "0"
    );
}

#[test]
fn an_outbox_whose_cursor_went_back_is_written_to_at_once() {
    let server = Server::new();
    let agent = server.start();
    let mut link = agent.relay(&server.own_source()).link;
    link.up_to_date = Some((7, clock::mono()));

    assert!(!link.wait_for_changes(7).is_zero());
    assert!(link.wait_for_changes(3).is_zero());
}

#[test]
fn an_old_row_stays_for_as_long_as_the_inbox_has_its_message() {
    let server = Server::new();
    let outbox = server.outbox();
    for key in ["forgotten", "retained"] {
        add_row(&outbox, key, "status = 'SENT', updated_at_ms = 1");
    }
    add_message(&server.inbox(), "retained", "status = 'SENT'");
    run(
        &server.inbox(),
        "INSERT INTO day VALUES ('2023-11-14', 1700000000000, 0)",
    );

    let agent = server.start();
    agent
        .relay(&server.own_source())
        .link
        .finish_round(true)
        .unwrap();
    assert_eq!(select(&outbox, "SELECT dedup_key FROM outbox"), "retained");
}

#[test]
fn a_cancellation_of_a_new_row_is_applied_before_any_claim() {
    let server = Server::new();
    let outbox = server.outbox();
    add_row(&outbox, "cancelled", "");
    add_row(&outbox, "other", "");
    run(
        &outbox,
        "INSERT INTO outbox_request (dedup_key, action) VALUES ('cancelled', 'cancel')",
    );

    let agent = server.start_sending();
    serve(&mut agent.relay(&server.own_source()));
    assert_eq!(server.states(), "CANCELLED, SENDING");
    assert_eq!(
        select(&outbox, "SELECT result FROM outbox_request"),
        "APPLIED"
    );
}

#[test]
fn a_cancellation_is_not_answered_before_it_has_met_the_conflicts_of_its_key() {
    let server = Server::new();
    let outbox = server.outbox();
    add_row(&outbox, "a", "");
    let agent = server.start();
    let mut relay = agent.relay(&server.own_source());
    serve(&mut relay);

    add_conflict(&outbox, "a");
    run(
        &outbox,
        "INSERT INTO outbox_request (dedup_key, action) VALUES ('a', 'cancel')",
    );
    serve(&mut relay);
    assert_eq!(server.states(), "CANCELLED, CANCELLED");
}

/// The look at `outbox.db` updates the opt-outs too, but the relays of other sources do not.
#[test]
fn an_ingest_knows_an_opt_out_that_was_just_added() {
    let server = Server::new();
    let (source, application) = server.add_application(&server.agent_id());
    add_row(&application, "a", "");
    let agent = server.start();
    run(
        &server.outbox(),
        "INSERT INTO suppress (recipient) VALUES ('01000000001')",
    );

    agent.relay(&source).round(false).unwrap();
    assert_eq!(server.states(), "SKIPPED");
}

#[test]
fn requests_count_as_read_only_after_the_last_batch() {
    let server = Server::new();
    run(&server.outbox(), &batch_of_requests("outbox_request"));
    let agent = server.start();
    let source = server.own_source();
    let mut relay = agent.relay(&source);

    relay.round(false).unwrap();
    let progress = agent.dispatcher.requests.progress(&source.name);
    assert!(matches!(progress, Some(RequestProgress::CatchingUp { .. })));
    relay.round(false).unwrap();
    assert!(has_read_requests(&agent, &source));
}

#[test]
fn requests_do_not_count_as_read_beside_an_unread_log_or_after_an_error() {
    let server = Server::new();
    let (source, application) = server.add_application(&server.agent_id());
    run(&application, include_str!("../../../schema.follow.sql"));
    let agent = server.start();
    let mut relay = agent.relay(&source);
    let mut is_read_after = |sql: &str| {
        run(&application, sql);
        relay.link.outbox.wait(Duration::ZERO);
        let _ = relay.round(false);
        has_read_requests(&agent, &source)
    };

    assert!(!is_read_after(
        "INSERT INTO onceward_log (dedup_key, action) VALUES ('a', 'cancel')"
    ));
    assert!(is_read_after("DELETE FROM onceward_log"));
    assert!(!is_read_after(
        "UPDATE outbox_meta SET value = 'other' WHERE key = 'served_by'"
    ));
}

#[test]
fn a_message_whose_row_changed_while_the_triggers_were_gone_is_held() {
    let server = Server::new();
    let outbox = server.outbox();
    let changes = [
        "priority = priority",
        "not_before_ms = 4102444800000",
        "destination = 'other'",
        "expires_at_ms = 4102444800000",
        "class = 'ADVERTISING'",
        "dedup_key = 'gone'",
        "payload = '{\"text\": \"other\"}'",
    ];
    for key in 0..changes.len() {
        add_row(&outbox, &key.to_string(), "");
    }
    let agent = server.start();
    let mut relay = agent.relay(&server.own_source());
    serve(&mut relay);

    let trigger = select(
        &outbox,
        "SELECT sql FROM sqlite_schema WHERE name = 'outbox_update'",
    );
    run(&outbox, "DROP TRIGGER outbox_update");
    assert!(relay.round(false).is_err());
    for (key, change) in changes.iter().enumerate() {
        run(
            &outbox,
            &format!("UPDATE outbox SET {change} WHERE dedup_key = '{key}'"),
        );
    }
    run(&outbox, &trigger);
    serve(&mut relay);

    let held = "HELD ROW_CHANGED, ".repeat(changes.len() - 1);
    assert_eq!(
        server.states(),
        format!("PENDING, {held}HELD OTHER_CONTENT")
    );
}

#[test]
fn a_drifted_source_forgets_its_claims_and_stays_suspended_during_a_request() {
    let server = Server::new();
    let outbox = server.outbox();
    add_row(&outbox, "a", "");
    let agent = server.start_sending();
    let mut relay = agent.relay(&server.own_source());
    relay.round(false).unwrap();
    assert_eq!((agent.jobs(), relay.link.taken.len()), (1, 1));

    let trigger = select(
        &outbox,
        "SELECT sql FROM sqlite_schema WHERE name = 'outbox_update'",
    );
    run(&outbox, "DROP TRIGGER outbox_update");
    assert!(relay.round(false).is_err());
    assert!(relay.link.taken.is_empty() && relay.link.drift.has_dropped_claims);

    run(&outbox, &trigger);
    serve(&mut relay);
    assert!(crate::store::inbox::queue::drift::is_suspended(&server.inbox(), "outbox").unwrap());
}

#[test]
fn nothing_is_claimed_from_a_mirror_that_lacks_a_page() {
    for stopping in [false, true] {
        let server = Server::new();
        let (mirror, application) = server.follow_application();
        append(&application, "a", "");
        run(&application, &batch_of_requests("onceward_log"));
        append(&application, "a", "action = 'cancel'");

        let agent = server.start();
        agent.relay(&mirror).round(stopping).unwrap();
        assert_eq!(server.states(), "");
        assert!(!has_read_requests(&agent, &mirror));
        let is_catching_up = agent.dispatcher.requests.progress("shop").is_some();
        assert_eq!(is_catching_up, !stopping);
    }
}

#[test]
fn scheduled_messages_wait_while_the_log_cannot_be_read() {
    let server = Server::new();
    let (mirror, application) = server.follow_application();
    let agent = server.start();
    let mut relay = agent.relay(&mirror);
    relay.round(false).unwrap();
    assert!(has_read_requests(&agent, &mirror));

    run(&application, "DROP TABLE onceward_log");
    assert!(relay.round(false).is_err());
    assert!(!has_read_requests(&agent, &mirror));
}

#[test]
fn nothing_is_copied_to_a_full_disk_or_to_the_mirror_of_another_agent() {
    let server = Server::new();
    let (mirror, application) = server.follow_application();
    append(&application, "a", "");
    let file = Connection::open(&mirror.path).unwrap();
    let agent = server.start();

    assert!(
        fill_disk(&agent, agent.relay(&mirror))
            .round(false)
            .is_err()
    );
    sqlite::bind(&file, "shop", "other").unwrap();
    assert!(agent.relay(&mirror).round(false).is_err());
    assert_eq!(select(&file, STATUSES), "");
}

#[test]
fn rows_that_another_follower_may_have_sent_are_in_doubt() {
    let server = Server::new();
    let (mirror, application) = server.follow_application();
    append(&application, "a", "");
    let agent = server.start();
    let mut relay = agent.relay(&mirror);

    let other_follower = Mark::take(&server.path("shop.db")).unwrap();
    assert!(relay.round(false).is_err());
    drop(other_follower);
    serve(&mut relay);
    assert_eq!(server.states(), "HELD MAY_BE_SENT (UNRECORDED)");
    assert!(predates_adoption(&server.inbox(), 1).unwrap());
}

#[test]
fn a_lost_mirror_holds_the_rows_from_before_its_source_was_added() {
    let server = Server::new();
    let (mirror, application) = server.follow_application();
    let agent = server.start();
    let mut relay = agent.relay(&mirror);
    relay.round(false).unwrap();

    Mirror::delete(&mirror).unwrap();
    append(
        &application,
        "old",
        "created_at_ms = created_at_ms - 86400000",
    );
    append(&application, "new", "created_at_ms = created_at_ms + 60000");
    serve(&mut relay);
    assert_eq!(server.states(), "HELD MAY_BE_SENT (UNRECORDED), PENDING");
}

#[test]
fn a_mirror_passes_its_holds_and_faults_on_to_the_inbox() {
    let server = Server::new();
    let (mirror, application) = server.follow_application();
    let agent = server.start();
    let mut relay = agent.relay(&mirror);
    append(&application, "disputed", "");
    serve(&mut relay);

    append(&application, "disputed", "action = 'cancle'");
    serve(&mut relay);
    Mirror::open(&mirror)
        .unwrap()
        .hold_next_read(&Review::restored())
        .unwrap();
    append(&application, "restored", "");
    serve(&mut relay);
    assert_eq!(
        server.states(),
        "HELD ROW_CHANGED, PARKED, HELD ADOPTED (UNRECORDED)"
    );
}

#[test]
fn a_scheduled_message_whose_row_was_edited_is_held_when_it_is_due() {
    let server = Server::new();
    let (mirror, application) = server.follow_application();
    for key in ["edited", "unchanged"] {
        append(&application, key, "not_before_ms = created_at_ms + 600000");
    }
    let agent = server.start_sending();
    let mut relay = agent.relay(&mirror);
    serve(&mut relay);

    run(
        &application,
        "UPDATE onceward_log SET not_before_ms = not_before_ms + 1 WHERE id = 1",
    );
    pass(Duration::from_secs(1_200));
    agent
        .dispatcher
        .requests
        .report("shop", RequestProgress::now());
    assert_eq!(agent.jobs(), 0);
    serve(&mut relay);
    assert_eq!(agent.jobs(), 1);
    assert_eq!(server.states(), "HELD ROW_CHANGED, SENDING");
}

#[test]
fn nothing_is_claimed_from_a_mirror_whose_log_cannot_be_read() {
    let server = Server::new();
    let (mirror, application) = server.follow_application();
    let file = Connection::open(&mirror.path).unwrap();
    add_row(&file, "a", "");
    run(&application, "DROP TABLE onceward_log");

    let agent = server.start();
    assert!(agent.relay(&mirror).round(false).is_err());
    assert_eq!(select(&file, STATUSES), "PENDING");
}

#[test]
fn a_cancellation_that_a_lost_history_may_have_applied_is_read_as_a_replay() {
    let server = Server::new();
    let (mirror, application) = server.follow_application();
    Mirror::open(&mirror)
        .unwrap()
        .hold_next_read(&Review::restored())
        .unwrap();
    append(&application, "a", "action = 'cancel'");

    let agent = server.start();
    let mut link = agent.relay(&mirror).link;
    link.copy_log().unwrap();
    let oldest = crate::store::outbox::requests::Selection::Oldest { after: 0, limit: 1 };
    let requests = link
        .request_table(|table| table.unanswered(oldest))
        .unwrap();
    assert!(requests[0].replay_at_ms.is_some());
}

#[test]
fn a_file_that_takes_the_place_of_the_followed_one_is_read_and_marked() {
    let server = Server::new();
    let (mirror, application) = server.follow_application();
    let [path, first, second, third] =
        ["shop.db", "1.db", "2.db", "3.db"].map(|name| server.path(name));
    application
        .execute("VACUUM INTO ?1", [first.to_str()])
        .unwrap();
    append(&application, "a", "");
    for copy in [&second, &third] {
        application
            .execute("VACUUM INTO ?1", [copy.to_str()])
            .unwrap();
    }
    let agent = server.start();
    let mut relay = agent.relay(&mirror);

    for target in [&first, &second] {
        std::fs::remove_file(&path).unwrap();
        std::os::unix::fs::symlink(target, &path).unwrap();
        serve(&mut relay);
    }
    assert_eq!(server.states(), "PENDING");

    std::fs::rename(&third, &second).unwrap();
    serve(&mut relay);
    assert!(Mark::take(&second).unwrap().is_none());
}
