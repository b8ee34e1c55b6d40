//! What a request does and answers while nothing fails.

use super::{HOUR, Shop, cancel};
use crate::support::wait;

#[test]
fn each_request_gets_a_true_answer_in_commit_order() {
    let shop = Shop::new();
    let _agent = shop.world.start();
    shop.commit(&[
        &shop.book("sent", 0),
        &shop.book("a", 1),
        &shop.book("later", 1),
        &shop.book("a#2", 9),
    ]);
    shop.wait_for("sent", "SENT");
    let cases = [
        (cancel("sent"), "TOO_LATE"),
        (shop.reschedule("sent", 2), "TOO_LATE"),
        (cancel("nothing"), "UNKNOWN_KEY"),
        (cancel("a"), "APPLIED"),
        (cancel("a"), "APPLIED"),
        (shop.reschedule("a", 2), "REFUSED"),
        (shop.reschedule("later", 0), "APPLIED"),
        (shop.reschedule("later", 5), "APPLIED"),
        (shop.reschedule("later", 24), "REFUSED"),
        (shop.reschedule("a#2", 2), "APPLIED"),
    ];
    shop.commit(&cases.each_ref().map(|(sql, _)| sql.as_str()));
    assert_eq!(shop.results(), cases.map(|(_, result)| result).join(" "));
    let rows = shop.query(
        "SELECT status, not_before_ms FROM outbox WHERE dedup_key IN ('a', 'later') ORDER BY id",
    );
    assert_eq!(
        rows,
        format!("CANCELLED|{}\nPUBLISHED|{}", shop.hour(1), shop.hour(5))
    );
    shop.world.skip(3 * HOUR);
    shop.wait_for("a#2", "SENT");
    assert_eq!(shop.sent(), 2);
    assert_eq!(shop.world.count("HELD"), 1);
    shop.world.exits(0, &["release", "later"]);
    shop.world.skip(3 * HOUR);
    shop.wait_for("later", "SENT");
}

#[test]
fn a_request_covers_earlier_rows_that_are_not_ingested_and_no_later_ones() {
    let shop = Shop::new();
    let _agent = shop.world.start();
    // More than one batch, so that conflicts arrive after the first rows of their keys.
    let keys = (0..300).map(|nth| nth.to_string());
    let many: Vec<_> = keys
        .flat_map(|key| {
            [
                shop.book(&key, 0),
                shop.book(&key, 0).replace("'K'", "'OTHER'"),
                cancel(&key),
            ]
        })
        .collect();
    shop.commit(&[
        &many.join(";"),
        &shop.book("moved", 0),
        &shop.reschedule("moved", 1),
        &cancel("new"),
        &shop.book("new", 0),
    ]);
    assert_eq!(shop.results(), "APPLIED ".repeat(301) + "UNKNOWN_KEY");
    shop.wait_for("new", "SENT");
    assert_eq!(
        (
            shop.sent(),
            shop.world.count("CANCELLED"),
            shop.due_ms("moved")
        ),
        (1, 600, Some(shop.hour(1)))
    );
}

#[test]
fn an_unknown_outcome_is_never_called_cancelled() {
    let shop = Shop::new();
    shop.commit(&[&shop.book("a", 0)]);
    shop.world.dies_at("worker-after-request");
    shop.commit(&[&cancel("a"), &shop.reschedule("a", 1)]);
    let _agent = shop.world.start();
    assert_eq!(shop.results(), "TOO_LATE TOO_LATE");
    shop.wait_for("a", "ERROR");
    let refused = shop
        .world
        .command(&["settle", "a", "--not-sent", "--note", "asked"]);
    assert!(
        refused.code == 1 && refused.text().contains("cancelled"),
        "{}",
        refused.text()
    );
}

#[test]
fn a_message_that_was_cancelled_in_flight_is_not_retried() {
    let shop = Shop::new();
    shop.world
        .faults(&["once,status=429,delay=1s,retry_after=60"]);
    let _agent = shop.world.start();
    shop.commit(&[&shop.book("a", 0)]);
    wait("it is in flight", || {
        shop.world.vendor.ledger().totals().arrived == 1
    });
    shop.commit(&[&cancel("a")]);
    shop.wait_for("a", "CANCELLED");
    assert_eq!(shop.sent(), 0);
}

#[test]
fn a_failed_message_that_was_cancelled_is_not_resent() {
    let shop = Shop::new();
    shop.world.faults(&["once,status=400"]);
    let _agent = shop.world.start();
    shop.commit(&[&shop.book("a", 0)]);
    shop.wait_for("a", "FAILED");
    shop.commit(&[&cancel("a")]);
    assert_eq!(shop.results(), "TOO_LATE");
    let refused = shop.world.command(&["resend", "a"]);
    assert!(
        refused.code != 0 && refused.text().contains("cancelled"),
        "{}",
        refused.text()
    );
}

#[test]
fn invalid_and_changed_requests_fail_in_the_applications_transaction() {
    let shop = Shop::new();
    shop.commit(&[&cancel("a")]);
    let insert = |values| {
        format!(
            "INSERT OR IGNORE INTO outbox_request (dedup_key, action, not_before_ms) VALUES ({values})"
        )
    };
    for sql in [
        insert("NULL, 'cancel', NULL"),
        insert("'a', 'delete', NULL"),
        insert("'a', 'cancel', 1798761600000"),
        insert("'a', 'reschedule', NULL"),
        insert("'a', 'reschedule', 1798761600"),
        insert("'a', 'reschedule', '2027-01-01'"),
        "INSERT INTO outbox_request (dedup_key, action, result) VALUES ('a', 'cancel', '')".into(),
        "UPDATE outbox_request SET dedup_key = 'b'".into(),
        "DELETE FROM outbox_request".into(),
    ] {
        assert!(
            shop.open()
                .execute(&sql, [])
                .expect_err(&sql)
                .to_string()
                .starts_with("onceward: "),
            "{sql}"
        );
    }
}

#[test]
fn old_answers_are_deleted() {
    let shop = Shop::new();
    shop.commit(&[&cancel("old"), &cancel("new")]);
    let agent = shop.world.start();
    shop.results();
    agent.stop();
    shop.commit(&["UPDATE outbox_request SET answered_at_ms = 1 WHERE id = 1"]);
    shop.world
        .open("inbox")
        .execute(
            "UPDATE request SET at_ms = iif(id = 1, 1, at_ms + 60000)",
            [],
        )
        .expect("aged");
    let _agent = shop.world.start();
    wait("the outbox forgets", || {
        shop.query("SELECT dedup_key FROM outbox_request") == "new"
    });

    // The inbox deletes nothing until it is as old as its keys' period.
    let first_day = "INSERT INTO day VALUES ('1970-01-01', 2, 0)";
    shop.world.open("inbox").execute_batch(first_day).unwrap();
    shop.world.exits(0, &["purge"]);
    wait("the inbox forgets", || {
        shop.world.ask("inbox", "SELECT min(id) FROM request") == Some(2)
    });
}

#[test]
fn a_replacement_under_the_cancelled_key_is_held_rather_than_lost() {
    let shop = Shop::new();
    let _agent = shop.world.start();
    shop.commit(&[&shop.book("old", 1)]);
    shop.wait_for("old", "PUBLISHED");
    let rebook = |key| {
        format!(
            "{}; {}",
            cancel(key),
            shop.book(key, 2).replace("'K'", "'OTHER'")
        )
    };
    shop.commit(&[&rebook("old"), &shop.book("new", 1), &rebook("new")]);
    assert_eq!(shop.results(), "APPLIED APPLIED");
    assert_eq!(
        (shop.world.count("CANCELLED"), shop.world.count("HELD")),
        (2, 2)
    );
}

#[test]
fn cancelling_ends_idempotent_retries_but_is_too_late() {
    let shop = Shop::new();
    shop.world.configure(
        "idempotency_header = 'Idempotency-Key'\n[retry]\nquick = { times = 2, every = '1m' }",
    );
    shop.world.faults(&["once,reset,accepted=no"]);
    let _agent = shop.world.start();
    shop.commit(&[&shop.book("a", 0)]);
    wait("it is in doubt", || {
        shop.world.ask("inbox", "SELECT count(*) FROM doubt") == Some(1)
    });
    shop.commit(&[&shop.reschedule("a", 1), &cancel("a")]);
    assert_eq!(shop.results(), "TOO_LATE TOO_LATE");
    shop.wait_for("a", "ERROR");
}

#[test]
fn cancelling_a_sent_message_still_stops_its_waiting_copy() {
    let shop = Shop::new();
    let _agent = shop.world.start();
    // Only the first of these has the id of a copy. The second is another event of the application.
    let copy = "UPDATE outbox SET message_id = 'ow-r1' WHERE dedup_key = 'a#resend'";
    shop.commit(&[
        &shop.book("a", 0),
        &shop.book("a#resend", 1),
        copy,
        &shop.book("a#resend#resend", 1),
    ]);
    shop.wait_for("a", "SENT");
    shop.commit(&[&cancel("a")]);
    assert_eq!(
        (shop.results().as_str(), shop.world.count("CANCELLED")),
        ("TOO_LATE", 1)
    );
}

#[test]
fn a_request_that_was_inserted_without_its_trigger_is_answered() {
    let shop = Shop::new();
    let trigger = shop.query("SELECT sql FROM sqlite_schema WHERE name = 'outbox_request_id'");
    shop.commit(&[
        "DROP TRIGGER outbox_request_id",
        &shop.book("a", 0),
        &cancel("a"),
        &cancel("b"),
        &trigger,
    ]);
    let _agent = shop.world.start();
    assert_eq!(
        (shop.results().as_str(), shop.sent()),
        ("APPLIED UNKNOWN_KEY", 0)
    );
}
