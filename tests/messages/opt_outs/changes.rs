//! Every way of changing `suppress` takes effect with the next request.

use super::{A, B, C};
use crate::support::{World, wait};

#[test]
fn every_statement_applies_to_the_next_message() {
    let world = World::new();
    let _agent = world.start();
    for (sql, blocked) in [
        (
            "INSERT INTO suppress (recipient) VALUES ('$A'), ('+82 10 0000 2001')",
            &[A][..],
        ),
        ("DELETE FROM suppress WHERE id = 2", &[A]),
        ("UPDATE suppress SET note = 'by phone'", &[A]),
        ("REPLACE INTO suppress (recipient) VALUES ('$A')", &[A]),
        (
            "PRAGMA recursive_triggers = ON; REPLACE INTO suppress (recipient) VALUES ('$A')",
            &[A],
        ),
        ("UPDATE suppress SET recipient = '$B'", &[B]),
        (
            "REPLACE INTO suppress (id, recipient) SELECT id, '$C' FROM suppress",
            &[B, C],
        ),
        (
            "UPDATE OR REPLACE suppress SET recipient = '$C' WHERE recipient = '$B'",
            &[C],
        ),
        (
            "INSERT OR IGNORE INTO suppress (recipient, channel) VALUES ('$A', NULL)",
            &[A, C],
        ),
        (
            "UPDATE suppress SET class = 'ADVERTISING' WHERE recipient = '$C'",
            &[A],
        ),
        (
            "BEGIN; INSERT INTO suppress (recipient) VALUES ('$B'); DELETE FROM suppress_log; COMMIT",
            &[A, B],
        ),
        ("DELETE FROM suppress", &[]),
        (
            "BEGIN; DROP TRIGGER suppress_log_insert; INSERT INTO suppress (recipient) VALUES (1000002003); COMMIT",
            &[C],
        ),
    ] {
        world.sql(&sql.replace("$A", A).replace("$B", B).replace("$C", C));
        assert_eq!(world.blocked(&[A, B, C]), blocked, "{sql}");
    }
    assert!(
        world.ask::<i64>(
            "inbox",
            "SELECT count(*) FROM audit WHERE did = 'OPT_IN' AND who = 'SQL'"
        ) > Some(0)
    );
    wait("the log is trimmed", || {
        world.ask("outbox", "SELECT count(recipient) FROM suppress_log") == Some(0)
    });
}

#[test]
fn the_last_row_of_a_large_commit_stops_the_next_request() {
    let world = World::with("threads = 1");
    let _agent = world.start();
    world.run(&["pause", "ALL"]);
    let id = world.message_to(A);
    wait("the message is queued", || world.status(&id) == "PENDING");
    // The dispatcher claims the message while the index is still catching up.
    world.sql(&format!(
        "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 10000)
         INSERT INTO suppress (recipient) SELECT printf('0101%07d', i) FROM n UNION ALL SELECT '{A}'"
    ));
    world.run(&["resume", "ALL"]);
    world.ends(&id, "SKIPPED", 0);
}

#[test]
fn show_and_list_see_changes_made_while_the_agent_is_stopped() {
    let world = World::new();
    let queued = world.message_to(A);
    world.run(&["suppress", "add", B]);
    let new = world.message_to(A);
    world.opt_out_by_sql("+82 10 0000 2001");
    assert!(
        world
            .run(&["suppress", "list", A])
            .contains("has opted out")
    );
    for id in [&queued, &new] {
        assert!(world.run(&["show", id]).contains("will be SKIPPED"));
    }
    assert_eq!(
        world
            .run(&["queue", "--json"])
            .matches("\"opted_out\": true")
            .count(),
        2
    );
    assert!(
        world
            .run(&["suppress", "add", A])
            .starts_with("0 opt-outs added")
    );
    world.sql("DELETE FROM suppress");
    assert!(!world.run(&["show", &queued]).contains("SKIPPED"));
    let _agent = world.start();
    world.ends(&queued, "SENT", 1);
}

#[test]
fn remove_lifts_every_spelling_and_nobody_else() {
    let world = World::new();
    let _agent = world.start();
    for text in [
        "1000002001",
        "+82 10-0000-2001 (home)",
        &format!("{B} / {C}"),
    ] {
        world.opt_out_by_sql(text);
    }
    assert!(
        world
            .run(&["suppress", "remove", A, B])
            .contains("still apply")
    );
    assert_eq!(world.blocked(&[A, B, C]), [B, C]);
}
