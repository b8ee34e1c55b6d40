//! Cancelling and rescheduling in a shared outbox.

use crate::postgres::{PgBouncer, Server};
use crate::support::wait;
use crate::{agents, succeeds, the_vendor_agrees};

/// Due in so many hours, with a deadline after a day.
fn book(key: &str, hours: i64) -> String {
    format!(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, not_before_ms, expires_at_ms)
         VALUES ('{key}', 'K', '01000000001', '{{}}', onceward.now_ms() + {hours} * 3600000, onceward.now_ms() + 86400000);"
    )
}

fn cancel(key: &str) -> String {
    format!("INSERT INTO onceward.outbox_request (dedup_key, action) VALUES ('{key}', 'cancel');")
}

fn reschedule(key: &str, hours: i64) -> String {
    format!(
        "INSERT INTO onceward.outbox_request (dedup_key, action, not_before_ms) VALUES ('{key}', 'reschedule', onceward.now_ms() + {hours} * 3600000);"
    )
}

fn commit(server: &Server, statements: &[String]) {
    server.sql(&format!("BEGIN; {} COMMIT", statements.concat()));
}

fn results(server: &Server) -> String {
    wait("all are answered", || {
        server.sql("SELECT count(*) FROM onceward.outbox_request WHERE result IS NULL") == "0"
    });
    server.sql("SELECT string_agg(result, ' ' ORDER BY id) FROM onceward.outbox_request")
}

/// The status, and the hours until the message is due.
fn row(server: &Server, key: &str) -> String {
    server.sql(&format!("SELECT status, round((not_before_ms - onceward.now_ms()) / 3600000.0) FROM onceward.outbox WHERE dedup_key = '{key}'"))
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_resume_on_all_servers_does_not_overtake_a_backlog_of_cancellations() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    let (world, desk) = (&worlds[0], &worlds[1]);
    let _agent = world.start();
    succeeds(world, &["pause", "--all-servers"]);
    commit(
        &server,
        &["other", "cancelled", "wanted"].map(|key| book(key, 0)),
    );
    wait("all are claimed", || {
        world
            .command(&["hold", "other", "cancelled", "wanted"])
            .code
            == 0
    });
    succeeds(world, &["release", "other", "cancelled", "wanted"]);

    let backlog = "INSERT INTO onceward.outbox_request (dedup_key, action)
                   SELECT 'other', 'cancel' FROM generate_series(1, 3000);";
    commit(&server, &[backlog.to_owned(), cancel("cancelled")]);
    desk.command(&["resume", "--all-servers"])
        .exited_with_one_of(&[0, 75]);
    wait("all have ended", || {
        server.count("SENT") + server.count("CANCELLED") == 3
    });
    assert_eq!(server.count("CANCELLED"), 2);
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn two_agents_answer_requests_for_free_and_finished_rows() {
    let server = Server::start();
    let pgbouncer = PgBouncer::start(&server);
    let worlds = agents(2, pgbouncer.port, "");
    let _running = [worlds[0].start(), worlds[1].start()];
    let conflict = book("a", 0).replace("'K'", "'OTHER'");
    commit(
        &server,
        &[
            book("sent", 0),
            book("a", 1),
            conflict,
            book("later", 1),
            book("too late", 1),
            book("earlier", 9),
        ],
    );
    wait("one is sent", || server.count("SENT") == 1);
    let cases = [
        (cancel("sent"), "TOO_LATE"),
        (cancel("a"), "APPLIED APPLIED"),
        (reschedule("a", 2), "REFUSED"),
        (
            reschedule("later", 0) + &reschedule("later", 5),
            "APPLIED APPLIED",
        ),
        (reschedule("too late", 25), "REFUSED"),
        (reschedule("earlier", 0), "APPLIED"),
        (book("at once", 0) + &cancel("at once"), "APPLIED"),
        (cancel("new") + &book("new", 0), "UNKNOWN_KEY"),
    ];
    commit(&server, &cases.clone().map(|(sql, _)| sql));
    assert_eq!(results(&server), cases.map(|(_, result)| result).join(" "));
    wait("three are sent", || server.count("SENT") == 3);
    assert_eq!(
        (server.count("CANCELLED"), row(&server, "later").as_str()),
        (3, "PENDING|5")
    );
    let done = worlds[1].command(&["reschedule", "later", "--at", "7h"]);
    assert_eq!(
        (done.code, row(&server, "later").as_str()),
        (0, "PENDING|7"),
        "{}",
        done.text()
    );
    the_vendor_agrees(&worlds[0], &server);
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn an_owner_applies_the_requests_of_its_downtime_even_if_its_claim_was_lost() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    commit(
        &server,
        &["cancelled", "moved", "freed", "lost", "kept"].map(|key| book(key, 0)),
    );
    worlds[0].dies_at("relay-after-handover");
    // What a failover can leave of two claims.
    server.sql(
        "UPDATE onceward.outbox SET status = 'PENDING', claimed_by = NULL WHERE dedup_key IN ('freed', 'lost');
         DELETE FROM onceward.outbox WHERE dedup_key = 'lost'",
    );
    commit(
        &server,
        &[
            cancel("cancelled"),
            reschedule("moved", 3),
            reschedule("freed", 4),
            cancel("lost"),
        ],
    );
    let _other = worlds[1].start();
    wait("the other agent answers two", || {
        server.sql("SELECT count(result) FROM onceward.outbox_request") == "2"
    });
    let _owner = worlds[0].start();
    wait("one is sent", || row(&server, "kept") == "SENT|0");
    assert_eq!(results(&server), "APPLIED APPLIED APPLIED APPLIED");
    let rows = ["cancelled", "moved", "freed", "lost"].map(|key| row(&server, key));
    assert_eq!(
        rows,
        ["CANCELLED|0", "PUBLISHED|3", "PUBLISHED|4", "CANCELLED|0"]
    );
    let done = worlds[1].command(&["reschedule", "moved", "--at", "7h"]);
    assert_eq!(
        (done.code, row(&server, "moved").as_str()),
        (0, "PUBLISHED|7"),
        "{}",
        done.text()
    );
    the_vendor_agrees(&worlds[0], &server);
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn requests_exclude_old_agents_and_are_numbered_in_commit_order() {
    let server = Server::start();
    server.admit_old_agents();
    let attempt = |sql: &str| {
        server.sql(&format!(
            "DO $$ BEGIN {sql} EXCEPTION WHEN raise_exception THEN NULL; END $$"
        ))
    };
    let register = "INSERT INTO onceward.agent (id, version, seen_at, told) VALUES ('old', '0.1.0', now(), 0);";
    server.sql(register);
    attempt(&cancel("refused"));
    commit(
        &server,
        &[
            "DELETE FROM onceward.agent;".into(),
            book("a", 1),
            reschedule("a", 2),
        ],
    );
    attempt(register);
    assert_eq!(server.sql("SELECT count(*) FROM onceward.agent"), "0");
    let until_another_waits = "DO $$ BEGIN FOR nth IN 1..3000 LOOP
        EXIT WHEN EXISTS (SELECT FROM pg_locks WHERE NOT granted); PERFORM pg_sleep(0.02); END LOOP; END $$;";
    std::thread::scope(|scope| {
        scope.spawn(|| {
            commit(
                &server,
                &[
                    reschedule("a", 3),
                    until_another_waits.into(),
                    reschedule("a", 4),
                ],
            )
        });
        wait("the first transaction is open", || {
            server.sessions_waiting_for("PgSleep") == 1
        });
        server.sql(&cancel("a"));
    });
    let actions =
        server.sql("SELECT string_agg(action, ' ' ORDER BY id) FROM onceward.outbox_request");
    assert_eq!(actions, "reschedule reschedule reschedule cancel");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_restored_agent_does_not_resend_what_was_cancelled_after_the_backup() {
    let server = Server::start();
    let world = &agents(1, server.port, "")[0];
    let backup = world.path("backup").display().to_string();
    world.faults(&["once,status=400"]);
    let agent = world.start();
    commit(&server, &[book("a", 0)]);
    wait("it has failed", || server.count("FAILED") == 1);
    succeeds(world, &["backup", &backup]);
    commit(&server, &[cancel("a")]);
    assert_eq!(results(&server), "TOO_LATE");
    agent.stop();
    world.faults(&[]);

    succeeds(world, &["restore", &backup]);
    assert!(!world.exits(0, &["adopt"]).contains("cannot be read"));
    let _agent = world.start();
    commit(&server, &[book("b", 0)]);
    wait("it has reconciled", || server.count("SENT") == 1);
    let refused = world.command(&["resend", "a"]);
    assert!(
        refused.code == 1 && refused.text().contains("cancelled"),
        "{}",
        refused.text()
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn one_agent_logs_a_request_that_matches_no_key() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    let running = [worlds[0].start(), worlds[1].start()];
    let logs = || running[0].log() + &running[1].log();

    commit(&server, &[book("a", 1), cancel("a"), cancel("mistyped")]);
    assert_eq!(results(&server), "APPLIED UNKNOWN_KEY");
    commit(&server, &[reschedule("mistyped", 1)]);
    let ids = server.sql("SELECT string_agg(id::text, ' ') FROM onceward.outbox_request WHERE dedup_key = 'mistyped'");
    wait("both are logged", || {
        ids.split(' ')
            .all(|id| logs().contains(&format!("row {id} matches no")))
    });

    assert_eq!(logs().matches("matches no").count(), 2, "{}", logs());
    assert!(!logs().contains("mistyped"));
}
