//! `[events] webhook`: signatures, retries, crashes and restores.

use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

use serde_json::{Value, json};

use super::receiver::Receiver;
use super::{age, events, run, send, summary};
use crate::support::{World, programs, wait};

const SECRET: &str = "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=";

fn subscribe(world: &World, status: Option<u16>) -> Receiver {
    let receiver = Receiver::start(status);
    world.write("secret", SECRET);
    std::fs::set_permissions(world.path("secret"), PermissionsExt::from_mode(0o600)).expect("set");
    world.configure(&format!(
        "[events]\nwebhook = 'http://{}/hunter2'\nsecret = 'file:secret'\ntimeout = '1m'",
        receiver.address
    ));
    receiver
}

fn status(world: &World) -> Value {
    serde_json::from_str::<Value>(&world.command(&["status", "--json"]).out).expect("JSON")["event_webhook"]
        .take()
}

fn wait_until_delivered(world: &World) {
    wait("every event is acknowledged", || {
        let sql = "SELECT value ->> 'acknowledged' = (SELECT max(seq) FROM event) FROM meta WHERE key = 'event webhook'";
        world.ask("inbox", sql) == Some(true)
    });
}

#[test]
#[ignore = "needs python3 with standardwebhooks"]
fn the_reference_library_accepts_the_signature() {
    let world = World::new();
    let receiver = subscribe(&world, Some(200));
    let _agent = world.start();
    send(&world, "예약:7");
    wait_until_delivered(&world);
    let script = "import json, sys, standardwebhooks
request = json.loads(sys.argv[2])
event = standardwebhooks.Webhook(sys.argv[1]).verify(request['body'], request['headers'])
assert event['id'] == request['headers']['webhook-id']";
    let verify = |request: &str| {
        programs::command("python3")
            .args(["-c", script, SECRET, request])
            .output()
            .expect("python3 runs")
    };
    let request = receiver.requests()[0].to_string();
    let verified = verify(&request);
    assert!(
        verified.status.success(),
        "{}",
        String::from_utf8_lossy(&verified.stderr)
    );
    assert!(!verify(&request.replace("SENT", "FAILED")).status.success());
}

#[test]
fn a_failing_receiver_is_reported_and_later_gets_every_event_in_order() {
    let world = World::new();
    let receiver = subscribe(&world, Some(400));
    let agent = world.start();
    send(&world, "a");
    send(&world, "b");
    world.hurry("the alert", || {
        agent.log().contains("alert: The event webhook is failing")
    });
    for command in ["status", "check"] {
        assert!(
            world.command(&[command]).out.contains("status 400"),
            "{command}"
        );
    }
    let metrics = run(&world, &["metrics"]);
    assert!(
        metrics.contains("\nonceward_event_webhook_ok 0")
            && metrics.contains("\nonceward_event_webhook_pending 2"),
        "{metrics}"
    );
    assert!(!agent.log().contains("hunter2"));
    let expected = events(&world);
    age(&world, 8);
    agent.stop();

    receiver.respond_with(200);
    let _agent = world.start();
    wait_until_delivered(&world);
    let mut received = receiver.events();
    received.dedup();
    assert_eq!(received, expected);
    assert_eq!(
        status(&world),
        json!({ "pending": 0, "oldest_ms": null, "problem": null })
    );
}

#[test]
fn a_hanging_receiver_delays_neither_sending_nor_stopping() {
    let world = World::new();
    let receiver = subscribe(&world, None);
    let agent = world.start();
    send(&world, "a");
    wait("the request hangs", || receiver.requests().len() == 1);
    send(&world, "b");
    agent.stop();
    // Had the agent waited for the request, it would have recorded a timeout.
    assert_eq!(
        (&status(&world)["pending"], &status(&world)["problem"]),
        (&json!(2), &Value::Null)
    );
    world.skip(Duration::from_secs(600));
    assert!(status(&world)["problem"].is_string());
}

#[test]
fn a_new_webhook_skips_history_and_loses_nothing_in_a_crash_or_a_restore() {
    let world = World::new();
    let backup = world.path("backup").display().to_string();
    let agent = world.start();
    send(&world, "history");
    agent.stop();
    let receiver = subscribe(&world, Some(200));
    world.insert("a");
    world.dies_at("event-after-push");
    run(&world, &["backup", &backup]);
    let agent = world.start();
    send(&world, "b");
    wait_until_delivered(&world);
    agent.stop();

    world.lose_disk();
    run(&world, &["restore", &backup]);
    let _agent = world.start();
    assert_eq!(status(&world)["pending"], 1);
    assert_eq!(summary(&receiver.events()), ["a SENT", "a SENT", "b SENT"]);
    run(&world, &["adopt"]);
    send(&world, "c");
    wait_until_delivered(&world);
    let received = receiver.events();
    assert_eq!(summary(&received[3..]), ["a SENT", "c SENT"]);
    assert!(received[0] == received[1] && received[0] == received[3]);
    assert_ne!(received[2]["id"], received[4]["id"]);
}

#[test]
fn events_that_expired_while_the_webhook_was_switched_off_are_reported() {
    let world = World::new();
    subscribe(&world, Some(200));
    world.start().stop();
    world.configure("");
    let agent = world.start();
    send(&world, "missed");
    age(&world, 8);
    agent.stop();
    subscribe(&world, Some(200));
    let _agent = world.start();
    wait_until_delivered(&world);
    assert!(super::text(&status(&world)["problem"]).contains("expired"));
}
