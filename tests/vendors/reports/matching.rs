//! Which message a report belongs to, and what it proves.

use std::net::TcpListener;
use std::time::Duration;

use onceward_sandbox::{Options, Sandbox};
use onceward_wire::{Answer, Connection};
use serde_json::json;

use super::{SMS, WEBHOOK, insert, post, report, result, send, settings, world};
use crate::support::{SOON, wait};

const WITH_FALLBACK: &str = r#"{"text":"hello","alimtalk":{"template":"t","text":"hello"}}"#;

#[test]
fn a_failure_is_final_only_on_every_channel() {
    let world = world(WEBHOOK);
    let _agent = world.start();
    for (payload, codes, expected) in [
        (SMS, &[4414][..], "SENT UNDELIVERED final"),
        (SMS, &[4421], "SENT"),
        (SMS, &[1234], "SENT"),
        (SMS, &[4414, 4100], "SENT DELIVERED"),
        (SMS, &[4100, 4414], "SENT DELIVERED"),
        (SMS, &[5001], "SENT DELIVERED"),
        (WITH_FALLBACK, &[7319], "SENT"),
        (WITH_FALLBACK, &[7319, 4100], "SENT DELIVERED"),
        (WITH_FALLBACK, &[7319, 4414], "SENT UNDELIVERED final"),
        (WITH_FALLBACK, &[4414, 7319], "SENT UNDELIVERED final"),
        (WITH_FALLBACK, &[7319, 4421], "SENT"),
        (WITH_FALLBACK, &[7305, 4414], "SENT"),
    ] {
        let id = send(&world, &format!("{codes:?}"), payload);
        codes.iter().for_each(|code| report(&world, &id, *code));
        assert_eq!(result(&world, &id), expected, "{codes:?}");
    }
    let silent = send(&world, "the fallback never reports", WITH_FALLBACK);
    report(&world, &silent, 7319);
    world.skip(Duration::from_secs(73 * 3_600));
    wait("it is shown, without proof", || {
        result(&world, &silent) == "SENT UNDELIVERED"
    });
}

#[test]
fn the_vendors_id_is_enough_even_before_we_know_it() {
    let world = world(WEBHOOK);
    let _agent = world.start();
    let by_ref = |key: &str| {
        post(
            &world,
            &json!({"MSGID": key, "CMSGID": key, "RESULT": 4414}),
        )
    };
    let first = send(&world, "first", SMS);
    let key: String = world
        .ask("inbox", "SELECT vendor_ref FROM inbox")
        .expect("an id");
    by_ref(&key);
    // The sandbox counts its ids up.
    let number: u64 = key
        .trim_start_matches("sandbox-")
        .parse()
        .expect("a number");
    by_ref(&format!("sandbox-{}", number + 1));
    let second = send(&world, "second", SMS);
    assert_eq!(
        [first, second].map(|id| result(&world, &id)),
        ["SENT UNDELIVERED final"; 2]
    );
}

#[test]
fn an_uncertain_report_during_the_request_survives_a_crash() {
    let world = world(WEBHOOK);
    world.faults(&["hang"]);
    let agent = world.start();
    let id = insert(&world, "order", SMS);
    wait("the vendor has it", || world.requests(&id) == 1);
    report(&world, &id, 4421);
    drop(agent);
    let _agent = world.start();
    world.ends(&id, "SENT", 1);
}

#[test]
fn any_report_stops_a_retry_and_proves_nothing_about_one_that_was_made() {
    let world = world(WEBHOOK);
    world.faults(&["reset,once"]);
    let _agent = world.start();
    let requeue = |id: &str| {
        world.outwait_requests();
        assert_eq!(
            world
                .command(&["settle", id, "--not-sent", "--note", "asked"])
                .code,
            0
        )
    };
    let [retried, waiting] = ["retried", "waiting"].map(|key| insert(&world, key, SMS));
    wait("both are unknown", || world.count("ERROR") == 2);
    requeue(&retried);
    world.ends(&retried, "SENT", 2);
    report(&world, &retried, 4414);
    assert_eq!(result(&world, &retried), "SENT UNDELIVERED");

    assert_eq!(world.command(&["pause"]).code, 0);
    requeue(&waiting);
    report(&world, &waiting, 4421);
    world.ends(&waiting, "SENT", 1);
}

#[test]
fn a_missed_webhook_is_requested_again() {
    let proxy = TcpListener::bind("127.0.0.1:0").expect("a port");
    proxy.set_nonblocking(true).expect("set");
    let webhook = Some(format!(
        "http://{}/",
        proxy.local_addr().expect("an address")
    ));
    let mut world = world(WEBHOOK);
    world.vendor = Sandbox::start(Options {
        webhook,
        report_delay: Duration::ZERO,
        ..Options::default()
    })
    .expect("starts");
    world.configure(&settings(WEBHOOK));
    let receive = || -> Option<serde_json::Value> {
        let mut connection = Connection::new(proxy.accept().ok()?.0, SOON, SOON);
        let head = connection.head().ok()?;
        let report = serde_json::from_slice(connection.body(&head).ok()?).ok();
        connection
            .answer(&Answer::text(200, "ok"), false)
            .ok()
            .and(report)
    };
    let _agent = world.start();
    let id = send(&world, "order", SMS);
    wait("the proxy loses the report", || receive().is_some());
    world.skip(Duration::from_secs(301));
    wait("it is posted again", || {
        receive().inspect(|report| post(&world, report)).is_some()
    });
    assert_eq!(result(&world, &id), "SENT DELIVERED");
    assert_eq!(
        world.ask("inbox", "SELECT count(*) FROM awaited_report"),
        Some(0)
    );
}

#[test]
fn an_overdue_result_shows_in_the_outbox_until_it_arrives() {
    let world = super::world(super::WEBHOOK);
    let _agent = world.start();
    let id = super::send(&world, "a", super::SMS);
    let reason = || world.rows("outbox", "SELECT reason FROM outbox");
    world.skip(std::time::Duration::from_secs(25 * 3_600));
    world.hurry("the row says so", || reason().starts_with("NO_RESULT:"));
    super::report(&world, &id, 4100);
    world.hurry("the reason is gone", || reason().is_empty());
}
