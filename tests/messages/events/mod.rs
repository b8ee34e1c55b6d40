//! Result events, as applications get them: from the API, from `onceward events`, and through the
//! webhook.

mod cursors;
mod feed;
mod receiver;
mod webhook;

use std::io::{Read, Write};
use std::os::unix::net::UnixStream;

use crate::support::{World, wait};
use serde_json::Value;

const DAY_MS: i64 = 86_400_000;

/// Status and body of `GET /v1/events?QUERY`.
fn get(world: &World, query: &str) -> (u16, Value) {
    let mut stream = UnixStream::connect(world.path("socket")).expect("the agent listens");
    write!(
        stream,
        "GET /v1/events?{query} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
    )
    .expect("sent");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("a response");
    let (head, body) = response.split_once("\r\n\r\n").expect("a body");
    (
        head[9..12].parse().expect("a status"),
        serde_json::from_str(body).expect("JSON"),
    )
}

/// Runs a command that must succeed, and returns its output.
#[track_caller]
fn run(world: &World, arguments: &[&str]) -> String {
    let done = world.command(arguments);
    assert_eq!(done.code, 0, "{}", done.text());
    done.out
}

/// All retained events, without their cursors.
fn events(world: &World) -> Vec<Value> {
    let parse = |line| {
        let mut event: Value = serde_json::from_str(line).expect("JSON");
        event
            .as_object_mut()
            .and_then(|fields| fields.remove("cursor"))
            .expect("a cursor");
        event
    };
    run(world, &["events", "--json"])
        .lines()
        .map(parse)
        .collect()
}

fn text(value: &Value) -> &str {
    value.as_str().expect("a string")
}

/// `KEY STATUS` of each event.
fn summary(events: &[Value]) -> Vec<String> {
    let line = |data: &Value| format!("{} {}", text(&data["dedup_key"]), text(&data["status"]));
    events.iter().map(|event| line(&event["data"])).collect()
}

/// Sends a message, and returns the query that continues after its event.
fn send(world: &World, key: &str) -> String {
    let id = world.insert(key);
    wait("the message is sent", || world.told(&id) == "SENT");
    format!("after={}", text(&get(world, "after=now").1["cursor"]))
}

/// Moves the clock forward, and applies retention.
fn age(world: &World, days: i64) {
    world.set_clock_off(days * DAY_MS);
    wait("the clock is trusted", || {
        world.command(&["purge"]).code == 0
    });
}
