//! What `adopt` reads before anything may be sent again, and when it refuses.

use std::io::{BufRead, BufReader, Read};
use std::process::{Command, Stdio};

use super::*;
use crate::engine::dispatcher::RequestProgress;
use crate::engine::tests::{Agent, Server};
use crate::store::inbox::identity::missing::MissingPeriod;
use crate::store::inbox::identity::unadopted;
use crate::store::inbox::{Witnessed, mark_as_copy};
use crate::store::outbox::Source;
use crate::store::outbox::follow::Mirror;
use crate::store::outbox::sqlite::bind;
use crate::store::tests::{add_message, add_report, add_row, run, select};

const IN_DOUBT: &str = "HELD ADOPTED (RESTORE)";

fn ask<R: Request>(server: &Server, agent: &Agent<'_>, request: R) -> Result<R::Answer, Refusal> {
    let operator = Operator::new(server.settings.clone(), Some(agent.dispatcher.clone()));
    request.answer(&operator, "test")
}

/// Runs a request as a command does.
fn command<R: Request>(server: &Server, request: R) -> Result<R::Answer, Refusal> {
    ask(server, &server.start(), request)
}

#[track_caller]
fn assert_refused<R: Request>(server: &Server, request: R, words: &str) {
    let refusal = command(server, request).err().expect("refused");
    assert!(refusal.text.contains(words), "{}", refusal.text);
}

fn owner(source: &Source) -> String {
    adopt::served_by(source).unwrap().unwrap()
}

fn append(application: &rusqlite::Connection, values: &str) {
    let columns = "dedup_key, action, kind, recipient, payload";
    run(
        application,
        &format!(
            "INSERT INTO onceward_log ({columns}) SELECT *, 'K', '01000000001', '{{}}' FROM (VALUES {values})"
        ),
    );
}

/// A server that was restored from its own final backup.
fn moved(prepare: impl FnOnce(&Server)) -> Server {
    let server = Server::new();
    prepare(&server);
    server.restore(&server.retire().unwrap());
    server
}

#[test]
fn a_copy_becomes_another_agent_and_holds_the_messages_of_every_source() {
    let server = Server::new();
    let former_id = server.agent_id();
    add_message(&server.inbox(), "own", "");
    add_message(&server.inbox(), "of a removed source", "source = 'gone'");
    add_message(&server.inbox(), "reported", "");
    add_row(&server.outbox(), "new", "");
    mark_as_copy(&server.inbox(), "copied").unwrap();
    let agent = server.start();
    add_report(&server.inbox(), "reported");

    ask(&server, &agent, Adopt {}).unwrap();
    assert_eq!(
        server.states(),
        format!("{IN_DOUBT}, {IN_DOUBT}, SENT, {IN_DOUBT}")
    );
    assert_ne!(server.agent_id(), former_id);
    assert_eq!(owner(&server.own_source()), server.agent_id());
    assert_eq!(inbox::needs_adopt(&server.inbox()), Ok(None));
}

#[test]
fn another_agents_outbox_brings_its_doubt_cancellations_corrections_and_ids() {
    let server = Server::new();
    let (source, application) = server.add_application("other");
    add_message(&server.inbox(), "without a row", "source = 'shop'");
    add_message(&server.inbox(), "known", "source = 'shop'");
    add_row(
        &application,
        "known",
        "status = 'PUBLISHED', message_id = 'former'",
    );
    add_row(&application, "cancelled", "status = 'PUBLISHED'");
    let correction = r#"{"dedup_key": "corrected", "kind": "K", "class": "TRANSACTIONAL", "destination": "d",
        "recipient": "01000000002", "payload": "{}", "priority": 5, "not_before_ms": 0, "created_at_ms": 0}"#;
    run(
        &application,
        &format!(
            "INSERT INTO outbox_meta VALUES ('correction:c', '{correction}');
             INSERT INTO outbox_request (dedup_key, action) VALUES ('cancelled', 'cancel');
             UPDATE outbox_request SET result = 'APPLIED', answered_at_ms = 1"
        ),
    );
    let agent = server.start();

    ask(&server, &agent, Adopt {}).unwrap();
    assert_eq!(
        server.states(),
        format!(
            "{IN_DOUBT}, {IN_DOUBT}, CANCELLED (RESTORE), HELD ADOPTED OTHER_CONTENT (RESTORE)"
        )
    );
    assert_eq!(
        select(&application, "SELECT message_id FROM outbox WHERE id = 1"),
        "known"
    );
    let progress = agent.dispatcher.requests.progress(&source.name);
    assert!(matches!(progress, Some(RequestProgress::CatchingUp { .. })));
}

#[test]
fn the_witness_vouches_only_for_the_outboxes_of_the_agent_that_it_saw() {
    for (is_own, expected) in [(true, "HELD ADOPTED"), (false, IN_DOUBT)] {
        let server = Server::new();
        let agent = server.agent_id();
        let (_, application) = server.add_application(if is_own { &agent } else { "other" });
        mark_as_copy(&server.inbox(), "restored").unwrap();
        add_message(&server.inbox(), "a", "source = 'shop'");
        add_row(&application, "a", "status = 'PUBLISHED'");
        let witnessed = Witnessed {
            agent,
            turn: 0,
            complete_after_ms: 0,
            continues_backup: true,
            covers_backup: true,
        };
        witnessed.store(&server.inbox()).unwrap();

        command(&server, Adopt {}).unwrap();
        assert_eq!(server.states(), expected);
    }
}

#[test]
fn a_new_inbox_for_an_old_outbox_has_a_missing_period() {
    let server = Server::new();
    bind(&server.outbox(), inbox::OWN, "a lost agent").unwrap();

    command(&server, Adopt {}).unwrap();
    assert!(MissingPeriod::read(&server.inbox()).unwrap().is_some());
}

#[test]
fn a_source_that_cannot_be_opened_stays_unadopted() {
    let server = Server::new();
    let (source, _) = server.add_application(&server.agent_id());
    std::fs::remove_file(source.path).unwrap();
    mark_as_copy(&server.inbox(), "copied").unwrap();

    command(&server, Adopt {}).unwrap();
    assert_eq!(unadopted::all(&server.inbox()).unwrap(), ["shop"]);
}

#[test]
fn a_source_that_is_half_read_belongs_to_no_agent_and_stays_unadopted() {
    let server = Server::new();
    let (mirror, application) = server.follow_application();
    adopt::take(&mirror, "other").unwrap();
    run(&application, "DROP TABLE onceward_log");

    command(&server, Adopt {}).unwrap();
    assert_eq!(owner(&mirror), adopt::interim_owner(&server.agent_id()));
    assert_eq!(unadopted::all(&server.inbox()).unwrap(), ["shop"]);
}

#[test]
fn a_log_is_read_whole_and_its_requests_are_applied_in_their_order() {
    let server = Server::new();
    let (mirror, application) = server.follow_application();
    Mirror::delete(&mirror).unwrap();
    add_message(&server.inbox(), "pruned", "source = 'shop'");
    let page = "('early', NULL), ".repeat(256);
    append(
        &application,
        &format!(
            "('pruned', 'cancel'), ('early', 'cancel'), {page}('late', NULL), ('late', 'cancel')"
        ),
    );

    command(&server, Adopt {}).unwrap();
    assert_eq!(
        select(
            &server.inbox(),
            "SELECT dedup_key, status FROM inbox ORDER BY id"
        ),
        "pruned CANCELLED, early HELD, late CANCELLED"
    );
    let in_doubt = "SELECT count(*) FROM outbox WHERE reason GLOB 'ADOPTED:*'";
    assert_eq!(
        select(&rusqlite::Connection::open(&mirror.path).unwrap(), in_doubt),
        "2"
    );
}

#[test]
fn the_mirror_of_a_removed_source_is_adopted_too() {
    let server = Server::new();
    let (mirror, _application) = server.follow_application();
    adopt::take(&mirror, "other").unwrap();
    run(&server.inbox(), "DELETE FROM source WHERE name = 'shop'");

    command(&server, Adopt {}).unwrap();
    assert_eq!(owner(&mirror), server.agent_id());
}

#[test]
fn a_log_that_another_agent_follows_is_not_adopted() {
    use rustix::fs::{FlockOperation, fcntl_lock};

    let server = Server::new();
    let (mirror, _application) = server.follow_application();
    adopt::take(&mirror, "other").unwrap();
    let other_agent = std::fs::File::open(server.path("shop.db")).unwrap();
    fcntl_lock(&other_agent, FlockOperation::LockShared).unwrap();

    let left = command(&server, Adopt {}).unwrap().left;
    assert!(left[0].1.contains("another agent"), "{left:?}");
}

#[test]
fn the_messages_of_outbox_db_are_in_doubt_if_no_witness_vouches_for_them() {
    let server = Server::new();
    add_message(&server.inbox(), "a", "");
    bind(&server.outbox(), inbox::OWN, "other").unwrap();

    command(&server, Adopt {}).unwrap();
    assert_eq!(server.states(), IN_DOUBT);
}

/// Only the locks of another process count, so this test starts itself as the application.
#[test]
fn a_log_whose_application_has_other_side_files_is_neither_served_nor_adopted() {
    const FILE: &str = "ONCEWARD_TEST_APPLICATION_FILE";
    if let Some(path) = std::env::var_os(FILE) {
        let application = rusqlite::Connection::open(path).unwrap();
        run(&application, "BEGIN");
        eprintln!(
            "{}",
            select(&application, "SELECT count(*) FROM onceward_log")
        );
        std::io::stdin().read_to_end(&mut Vec::new()).unwrap();
        return;
    }

    let server = Server::new();
    let (mirror, _) = server.follow_application();
    let mut application = Command::new(std::env::current_exe().unwrap())
        .args([
            "--exact",
            "--nocapture",
            std::thread::current().name().unwrap(),
        ])
        .env(FILE, server.path("shop.db"))
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut output = BufReader::new(application.stderr.take().unwrap()).lines();
    assert_eq!(output.next().unwrap().unwrap(), "0");
    std::fs::write(server.path("shop.db-shm"), "").unwrap();

    let agent = server.start();
    assert!(agent.relay(&mirror).round(false).is_err());
    adopt::take(&mirror, "other").unwrap();
    assert_eq!(ask(&server, &agent, Adopt {}).unwrap().left.len(), 1);
    assert!(application.wait().unwrap().success());
}

#[test]
fn half_a_restore_is_not_adopted() {
    let server = moved(|_| {});
    run(
        &server.outbox(),
        "DELETE FROM outbox_meta WHERE key = 'restore'",
    );

    assert_refused(&server, Adopt {}, "interrupted");
    assert_refused(&server, AdoptMoved {}, "interrupted");
}

#[test]
fn a_move_is_refused_on_any_sign_that_the_backup_was_used() {
    let server = moved(|_| {});
    let agent = server.agent_id();

    inbox::set_agent_id(&server.inbox(), "new").unwrap();
    assert_refused(&server, AdoptMoved {}, "already been run");
    inbox::set_agent_id(&server.inbox(), &agent).unwrap();

    server.witness(99);
    assert_refused(&server, AdoptMoved {}, "has run since");
    server.witness(0);

    bind(&server.outbox(), inbox::OWN, "other").unwrap();
    assert_refused(&server, AdoptMoved {}, "another server");
    bind(&server.outbox(), inbox::OWN, &agent).unwrap();

    run(
        &server.outbox(),
        "UPDATE outbox_meta SET value = 99 WHERE key = 'told'",
    );
    assert_refused(&server, AdoptMoved {}, "another server");
}

#[test]
fn a_move_holds_the_messages_of_a_log_that_cannot_be_read() {
    let server = moved(|server| {
        run(&server.follow_application().1, "DROP TABLE onceward_log");
        add_message(&server.inbox(), "own", "");
        add_message(&server.inbox(), "followed", "source = 'shop'");
    });
    let agent = server.start();

    ask(&server, &agent, AdoptMoved {}).unwrap();
    assert_eq!(server.states(), "PENDING, HELD ADOPTED");
    assert_eq!(unadopted::all(&server.inbox()).unwrap(), ["shop"]);
    let progress = agent.dispatcher.requests.progress(inbox::OWN);
    assert!(matches!(progress, Some(RequestProgress::CatchingUp { .. })));
    assert!(
        !server.is_final(),
        "the mark must not start a second server"
    );
}

#[test]
fn a_missing_period_does_not_end_while_its_messages_may_still_come() {
    let server = Server::new();
    let account = || AccountForPeriod { dry_run: false };
    let is_missing = || MissingPeriod::read(&server.inbox()).unwrap().is_some();
    mark_as_copy(&server.inbox(), "copied").unwrap();
    assert_refused(&server, account(), "adopt` first");
    command(&server, Adopt {}).unwrap();

    run(
        &server.inbox(),
        "INSERT INTO job (name, command, overdue_ms, is_new, since_ms, boot_id, uptime_ms, agent) VALUES ('nightly', 'enqueue', 1, 0, 0, '', 0, 'former')",
    );
    assert_refused(&server, account(), "nightly");
    run(&server.inbox(), "DELETE FROM job");

    add_row(&server.outbox(), "batch:week:1", "");
    assert_refused(&server, account(), "still being ingested");
    run(&server.outbox(), "DELETE FROM outbox");

    command(&server, AccountForPeriod { dry_run: true }).unwrap();
    assert!(is_missing());
    command(&server, account()).unwrap();
    assert!(!is_missing());
}

#[test]
fn only_a_move_that_is_pending_or_complete_passes_for_one() {
    let server = Server::new();
    assert_refused(&server, AdoptMoved {}, "no move is pending");
    Witness::revoke(&server.state_dir(), Revocation::FailedRestore).unwrap();
    assert_refused(&server, AdoptMoved {}, "no move is pending");

    let server = moved(|_| ());
    command(&server, AdoptMoved {}).unwrap();
    command(&server, AdoptMoved {}).unwrap();
}

#[test]
fn a_running_agent_is_suspended_in_the_turn_after_a_revocation_until_adopt() {
    let server = Server::new();
    let agent = server.start_sending();
    Witness::revoke(&server.state_dir(), Revocation::Namesake).unwrap();
    add_message(&server.inbox(), "due", "");

    crate::engine::tests::turn();
    assert_eq!(server.states(), "PENDING (RESTORE)");

    ask(&server, &agent, Adopt {}).unwrap();
    crate::engine::tests::turn();
    assert_eq!(server.states(), IN_DOUBT);
    assert_eq!(inbox::needs_adopt(&server.inbox()), Ok(None));
}
