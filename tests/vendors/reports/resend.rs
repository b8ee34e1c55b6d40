//! `resend` copies a message only with the vendor's proof of failure, and only once.

use super::{SMS, WEBHOOK, insert, report, send, world};
use crate::support::{World, wait};

const UNDELIVERED: u16 = 4401;
const DELIVERED: u16 = 4100;

fn copy_of(world: &World, key: &str) -> Option<String> {
    world.ask(
        "inbox",
        &format!("SELECT message_id FROM inbox WHERE dedup_key = '{key}#resend'"),
    )
}

/// A bulk resend skips a text that another message brings to the same number.
fn text_of(key: &str) -> String {
    SMS.replace("hello", key)
}

#[track_caller]
fn succeeds(world: &World, arguments: &[&str]) -> String {
    let done = world.command(arguments);
    assert_eq!(done.code, 0, "{}", done.text());
    done.out
}

#[test]
fn a_type_of_message_that_the_vendor_refuses_is_a_proven_failure() {
    let world = world(WEBHOOK);
    world.faults(&["code=3015"]);
    let _agent = world.start();

    let id = insert(&world, "refused", &text_of("refused"));
    wait("an outcome", || {
        ["FAILED", "ERROR"].contains(&&*world.status(&id))
    });
    assert_eq!(world.status(&id), "FAILED");

    world.faults(&[]);
    succeeds(&world, &["resend", "refused"]);
    wait("the copy", || world.vendor.ledger().totals().accepted == 1);
}

#[test]
fn only_proven_failures_are_copied_and_only_once() {
    let world = world(WEBHOOK);
    let _agent = world.start();
    let failing = |key, fault, status| {
        world.faults(&[fault]);
        let id = insert(&world, key, &text_of(key));
        wait(key, || world.status(&id) == status);
        id
    };
    failing("refused", "code=2000", "FAILED");
    failing("by hand", "reset", "ERROR");
    succeeds(&world, &["settle", "by hand", "--failed"]);
    let retried = failing("retried", "reset", "ERROR");
    world.faults(&["code=2000"]);
    world.outwait_requests();
    succeeds(
        &world,
        &["settle", "retried", "--not-sent", "--note", "a guess"],
    );
    wait("the retry is refused", || {
        world.status(&retried) == "FAILED"
    });
    world.faults(&[]);
    send(&world, "no report", SMS);
    let undelivered = send(&world, "undelivered", &text_of("undelivered"));
    report(&world, &undelivered, UNDELIVERED);
    report(&world, &send(&world, "uncertain", SMS), 7305);
    let open = send(
        &world,
        "open fallback",
        r#"{"text":"hello","alimtalk":{"template":"t","text":"hello"}}"#,
    );
    super::post(
        &world,
        &serde_json::json!({"MSGID": open, "REFKEY": open, "MEDIA": "AT", "RESULT": 7308}),
    );

    assert!(
        world
            .command(&["resend", "--all", "--dry-run"])
            .out
            .starts_with("2 messages")
    );
    assert_eq!(world.command(&["resend", "--all"]).code, 64);
    assert_eq!(copy_of(&world, "refused"), None);
    for _ in 0..2 {
        // The exit code reports the two messages that the customer may have.
        world.exits(1, &["resend", "--since", "1h"]);
        for key in ["refused", "undelivered"] {
            let copy = copy_of(&world, key).expect("a copy");
            wait("the copy is sent", || world.status(&copy) == "SENT");
            report(&world, &copy, UNDELIVERED);
            succeeds(&world, &["resend", key]);
            assert_eq!(world.requests(&copy), 1);
            assert!(succeeds(&world, &["show", key]).contains(&copy));
        }
    }
    for key in [
        "by hand",
        "retried",
        "no report",
        "uncertain",
        "open fallback",
    ] {
        assert_eq!(world.command(&["resend", key]).code, 1, "{key}");
    }
    assert_eq!(
        world.ask(
            "inbox",
            "SELECT count(*) FROM inbox WHERE dedup_key GLOB '*#resend'"
        ),
        Some(2)
    );
    succeeds(&world, &["check", "--ledger"]);
}

#[test]
fn a_late_delivery_stops_a_copy_that_waits_or_needs_a_retry() {
    let world = world(WEBHOOK);
    let _agent = world.start();
    let [waits, retries] = ["waits", "retries"].map(|key| send(&world, key, SMS));
    report(&world, &waits, UNDELIVERED);
    report(&world, &retries, UNDELIVERED);

    world.faults(&["reset"]);
    succeeds(&world, &["resend", "retries"]);
    let copy = copy_of(&world, "retries").expect("a copy");
    world.ends(&copy, "ERROR", 1);
    report(&world, &retries, DELIVERED);
    assert!(
        world
            .exits(1, &["settle", &copy, "--not-sent", "--note", "asked"])
            .contains("delivered")
    );
    world.ends(&copy, "ERROR", 1);

    succeeds(&world, &["pause"]);
    succeeds(&world, &["resend", "waits"]);
    report(&world, &waits, DELIVERED);
    world.ends(&copy_of(&world, "waits").expect("a copy"), "CANCELLED", 0);
}

#[test]
fn a_restore_does_not_let_the_copy_go_out_again() {
    let world = world(WEBHOOK);
    let backup = world.path("backup").display().to_string();
    let agent = world.start();
    report(&world, &send(&world, "a", SMS), UNDELIVERED);
    succeeds(&world, &["backup", &backup]);
    succeeds(&world, &["resend", "a"]);
    let copy = copy_of(&world, "a").expect("a copy");
    world.ends(&copy, "SENT", 1);
    agent.stop();
    world.lose_disk();
    succeeds(&world, &["restore", &backup]);
    succeeds(&world, &["adopt"]);
    let _agent = world.start();
    succeeds(&world, &["resend", "a"]);
    world.ends(&copy, "HELD", 1);
}

#[test]
fn a_schema_repair_traces_a_second_copy_to_its_row() {
    let world = world(WEBHOOK);
    let agent = world.start();
    world.faults(&["code=2000"]);
    insert(&world, "a", SMS);
    wait("it is refused", || world.count("FAILED") == 1);
    succeeds(&world, &["resend", "a"]);
    wait("the copy is refused", || world.count("FAILED") == 2);
    succeeds(&world, &["pause"]);
    succeeds(&world, &["resend", "a#resend"]);
    let lookalike = insert(&world, "a#resend-by-shop", SMS);
    wait("it is ingested", || world.told(&lookalike) == "PUBLISHED");
    agent.stop();

    let drift =
        "CREATE TABLE copy AS SELECT * FROM outbox WHERE dedup_key = 'a'; DROP TABLE outbox;
                 CREATE TABLE outbox AS SELECT * FROM copy; DROP TABLE copy";
    world
        .open("outbox")
        .execute_batch(drift)
        .expect("recreated");
    succeeds(&world, &["migrate"]);
    succeeds(&world, &["resume"]);
    world.faults(&[]);
    let _agent = world.start();
    let ids = [copy_of(&world, "a#resend").expect("a copy"), lookalike];
    wait("nothing is queued", || {
        ids.iter()
            .all(|id| ["SENT", "HELD"].contains(&world.status(id).as_str()))
    });
    assert_eq!(ids.map(|id| world.status(&id)), ["SENT", "HELD"]);
}

#[test]
fn a_failure_is_explained_and_a_dry_run_predicts_the_refusal_during_an_outage() {
    let world = world(WEBHOOK);
    let agent = world.start();
    let id = send(&world, "a", SMS);
    let is_offered = || succeeds(&world, &["show", "a"]).contains("onceward resend");
    assert!(!is_offered());
    report(&world, &id, UNDELIVERED);
    assert!(is_offered());
    report(&world, &send(&world, "invalid number", SMS), 4410);
    assert!(!succeeds(&world, &["show", "invalid number"]).contains("onceward resend"));
    let csv = succeeds(&world, &["queue", "--csv", "--state", "SENT"]);
    assert!(csv.contains("4410,") && csv.contains("number"), "{csv}");
    agent.stop();

    let vendor = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = vendor.local_addr().expect("bound").to_string();
    std::thread::spawn(move || vendor.incoming().for_each(drop));
    world.configure(&super::settings("{ poll = '30s' }").replace("VENDOR", &address));
    for arguments in [&["resend", "a", "--dry-run"][..], &["resend", "a"]] {
        let done = world.command(arguments);
        assert!(
            done.code == 1 && done.error.contains("cannot be fetched"),
            "{}",
            done.text()
        );
    }
}

#[test]
fn a_cancelled_batch_is_not_resent() {
    let world = world(WEBHOOK);
    let _agent = world.start();
    world.write("list.csv", "mobile\n01020000001\n01020000002\n");
    let file = world.path("list.csv").display().to_string();
    succeeds(
        &world,
        &[
            "send", &file, "--batch", "visit", "--text", "hello", "--dest", "biz", "--yes",
        ],
    );
    wait("both are sent", || world.count("SENT") == 2);
    let ids = world.rows("inbox", "SELECT message_id FROM inbox");
    let (early, late) = ids.split_once('\n').expect("two rows");
    report(&world, early, UNDELIVERED);
    succeeds(&world, &["cancel", "--batch", "visit", "--dry-run"]);
    assert!(
        succeeds(&world, &["resend", "--batch", "visit", "--dry-run"]).starts_with("1 message")
    );

    assert!(succeeds(&world, &["cancel", "--batch", "visit"]).contains("no longer be resent"));
    report(&world, late, UNDELIVERED);
    succeeds(&world, &["resend", "--batch", "visit"]);
    world.exits(1, &["resend", late]);
    assert_eq!(world.ask("inbox", "SELECT count(*) FROM inbox"), Some(2));
}

#[test]
fn copies_keep_their_order_and_do_not_wait_for_a_later_message() {
    let world = world(WEBHOOK);
    let _agent = world.start();
    let in_line = |key: &str, not_before_ms: i64| {
        let (payload, time) = (format!("'{}'", text_of(key)), not_before_ms.to_string());
        let columns = [
            ("destination", "'biz'"),
            ("payload", &payload),
            ("ordering_key", "'kim'"),
            ("not_before_ms", &time),
        ];
        world.insert_with(key, &columns)
    };
    for key in ["a", "b"] {
        let id = in_line(key, world.now_ms() - 1_000);
        world.ends(&id, "SENT", 1);
        report(&world, &id, UNDELIVERED);
    }
    let later = in_line("next week", world.now_ms() + 7 * 86_400_000);
    wait("it is queued", || world.status(&later) == "PENDING");
    succeeds(&world, &["pause"]);
    succeeds(&world, &["resend", "--since", "1h"]);
    assert_eq!(
        world.rows("inbox", "SELECT dedup_key FROM inbox WHERE behind & 1"),
        "b#resend"
    );
    succeeds(&world, &["resume"]);
    for key in ["a", "b"] {
        world.ends(&copy_of(&world, key).expect("a copy"), "SENT", 1);
    }
    assert_eq!(world.status(&later), "PENDING");
}
