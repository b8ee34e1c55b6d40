//! Watched jobs, whose program is `cat`. `tests/integrations/jobs` has real databases.

mod cancellations;
mod clocks;
mod consent;
mod first_run;
mod flags;
mod large;
mod lines;
mod lists;
#[path = "../../support/members.rs"]
mod members;
mod output;
mod restores;
mod sign_ups;
mod watching;
mod zones;

use std::time::Duration;

use serde_json::{Value, json};

use crate::support::{Agent, World, wait};

const HOUR: Duration = Duration::from_secs(3_600);
const JOB: [&str; 6] = ["enqueue", "--job", "shipped", "--overdue", "15m", "--"];

fn line(key: &str) -> Value {
    json!({"dedup_key": key, "kind": "K", "recipient": "01020000001", "payload": {"text": format!("about {key}")}})
}

fn line_with(key: &str, field: &str, value: impl Into<Value>) -> Value {
    let mut line = line(key);
    line[field] = value.into();
    line
}

/// Returns the file's path.
fn output(world: &World, lines: &[Value]) -> String {
    world.write(
        "output",
        &String::from_iter(lines.iter().map(|line| format!("{line}\n"))),
    );
    world.path("output").display().to_string()
}

#[track_caller]
fn run(world: &World, code: i32, lines: &[Value]) -> String {
    world.exits(code, &[&JOB[..], &["cat", &output(world, lines)]].concat())
}

/// A job that is no longer new. Its message `a` is sent.
fn established(world: &World) -> Agent {
    let agent = world.start();
    run(world, 0, &[line("a")]);
    world.exits(0, &["release", "--job", "shipped"]);
    has(world, "a=SENT");
    agent
}

#[track_caller]
fn has(world: &World, messages: &str) {
    let sql = "SELECT substr(dedup_key, 1, instr(dedup_key || '#', '#')) || '=' || status FROM inbox ORDER BY id";
    wait(messages, || {
        world.rows("inbox", sql).replace('\n', " ") == messages
    });
}

fn status(world: &World) -> Value {
    serde_json::from_str(&world.command(&["status", "--json"]).out).unwrap()
}

/// The kinds that are about jobs and input.
fn problems(world: &World) -> String {
    let status = status(world);
    let kinds = status["problems"]
        .as_array()
        .unwrap()
        .iter()
        .map(|problem| problem["kind"].as_str().unwrap());
    Vec::from_iter(kinds.filter(|kind| kind.starts_with("JOB_") || *kind == "INPUT_UNUSED"))
        .join(" ")
}
