//! The content of events, paging, long polls and `--follow`.

use std::io::{BufRead, BufReader};
use std::process::Stdio;

use serde_json::json;

use super::{events, get, run, send, summary, text};
use crate::support::{World, wait};

const TRACE: &str = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

#[test]
fn each_change_is_one_event_that_never_changes() {
    let world = World::new();
    let agent = world.start();
    world.ends(
        &world.insert_with("parked", &[("destination", "'nowhere'")]),
        "PARKED",
        0,
    );
    run(&world, &["cancel", "parked", "--note", "call 01000000001"]);
    world.faults(&["reset"]);
    let id = world.insert("unknown");
    world.ends(&id, "ERROR", 1);
    let before = events(&world);
    world.faults(&[]);
    world.outwait_requests();
    run(&world, &["settle", &id, "--not-sent", "--note", "asked"]);
    world.ends(&id, "SENT", 2);

    let first = get(&world, "limit=3").1;
    let second = get(&world, &format!("after={}", text(&first["cursor"]))).1;
    assert_eq!(
        (&first["more"], &second["more"]),
        (&json!(true), &json!(false))
    );
    assert_eq!(
        summary(second["events"].as_array().expect("a list")),
        ["unknown PENDING", "unknown SENT"]
    );
    agent.stop();
    let all = events(&world);
    assert_eq!(
        summary(&before),
        ["parked PARKED", "parked CANCELLED", "unknown ERROR"]
    );
    assert_eq!((all.len(), &all[..3]), (5, &before[..]));
    assert_eq!(all[1]["data"]["reason_code"], "CANCEL");
    assert!(!json!(all).to_string().contains("01000000001"));
}

#[test]
fn a_delivery_report_is_an_event_with_the_vendors_codes_and_the_trace() {
    let world = World::with(
        "[[destination]]\nname = 'sms'\ntype = 'bizppurio'\nurl = 'http://VENDOR'\naccount = 'a'\npassword = 'file:password'
         from = '0212345678'\nreports.poll = '10s'",
    );
    let _agent = world.start();
    let payload = r#"'{"type": "sms", "content": {"sms": {"message": "Hello"}}}'"#;
    let id = world.insert_with(
        "key",
        &[
            ("destination", "'sms'"),
            ("payload", payload),
            ("traceparent", &format!("'{TRACE}'")),
        ],
    );
    world.ends(&id, "SENT", 1);
    wait("the report arrives", || {
        world.skip(std::time::Duration::from_secs(10));
        get(&world, "").1["events"][1].is_object()
    });
    let all = events(&world);
    let mut expected = json!({
        "message_id": id, "source": "outbox", "dedup_key": "key", "kind": "K", "destination": "sms", "status": "SENT",
        "delivery": null, "reason_code": null, "vendor_code": "1000", "traceparent": TRACE,
        "vendor_ref": world.ask::<String>("inbox", "SELECT vendor_ref FROM inbox").expect("a reference"),
    });
    assert_eq!(
        (text(&all[0]["type"]), &all[0]["data"]),
        ("message.status", &expected)
    );
    for (field, value) in [
        ("delivery", "DELIVERED"),
        ("reason_code", "DELIVERED"),
        ("vendor_code", "4100"),
    ] {
        expected[field] = value.into();
    }
    assert_eq!(
        (text(&all[1]["type"]), &all[1]["data"]),
        ("message.delivery", &expected)
    );
}

#[test]
fn invalid_parameters_are_refused() {
    let world = World::new();
    let _agent = world.start();
    let cursor = send(&world, "key");
    let truncated = &cursor[..cursor.len() - 1];
    for query in [
        truncated,
        "after=",
        "after=1",
        "wait=30",
        "wait=-1s",
        "wait=2m",
        "limit=0",
        "limit=1001",
        "afer=now",
    ] {
        let (status, refusal) = get(&world, query);
        assert_eq!(
            (status, refusal["field"].as_str()),
            (400, query.split('=').next()),
            "{query}"
        );
    }
}

#[test]
fn long_polls_leave_room_for_other_requests_and_end_at_an_event_or_a_stop() {
    let world = World::new();
    let agent = world.start();
    // One poll more than there are slots: its refusal proves that the others are waiting.
    let while_polls_wait = |action: &dyn Fn(), expected: &[&str]| {
        std::thread::scope(|scope| {
            let polls: Vec<_> = (0..17)
                .map(|_| scope.spawn(|| get(&world, "after=now&wait=60s")))
                .collect();
            wait("one poll is refused", || {
                polls.iter().any(|poll| poll.is_finished())
            });
            run(&world, &["status"]);
            action();
            let mut responses: Vec<_> = polls
                .into_iter()
                .map(|poll| poll.join().expect("a response"))
                .collect();
            responses.retain(|(status, _)| *status != 503);
            assert_eq!(responses.len(), 16);
            for (_, page) in responses {
                assert_eq!(
                    summary(page["events"].as_array().expect("a list")),
                    expected
                );
            }
        });
    };
    while_polls_wait(&|| drop(world.insert("key")), &["key SENT"]);
    while_polls_wait(&|| agent.terminate(), &[]);
}

#[test]
fn follow_survives_restarts_and_ends_when_its_reader_leaves() {
    let world = World::new();
    let agent = world.start();
    let mut follow = world
        .program(&["events", "--follow"])
        .stdout(Stdio::piped())
        .spawn()
        .expect("it runs");
    let mut lines = BufReader::new(follow.stdout.take().expect("piped")).lines();
    let mut expect = |key| {
        send(&world, key);
        let line = lines.next().expect("a line").expect("text");
        assert!(line.contains(key) && line.contains("SENT"), "{line}");
    };
    expect("first");
    agent.kill();
    let agent = world.start();
    expect("after a kill");
    agent.stop();
    let _agent = world.start();
    expect("after a stop");
    drop(lines);
    assert!(follow.wait().expect("it ends").success());
}
