//! What vendors say after a request, on the real program: reports, account trouble, lookups and
//! opt-outs.

mod account;
mod failover;
mod lookups;
mod lost_fallback;
mod matching;
mod opt_outs;
mod regions;
mod renames;
mod resend;

use std::os::unix::net::UnixStream;

use serde_json::{Value, json};

use crate::support::{World, wait};

const SECRET: &str = "a-secret-that-is-long";
const WEBHOOK: &str = "{ webhook_secret = 'file:password' }";
const SOLAPI: &str =
    "[[destination]]\nname = 'sol'\ntype = 'solapi'\nurl = 'http://VENDOR'\napi_key = 'K'
                      api_secret = 'file:password'\nfrom = '0212345678'";
const SMS: &str = r#"{"text":"hello"}"#;

/// A BizPpurio destination named `biz`.
fn settings(reports: &str) -> String {
    format!(
        "[[destination]]\nname = 'biz'\ntype = 'bizppurio'\nurl = 'http://VENDOR'\naccount = 'branch'\nrate = ''\n
         password = 'file:password'\nfrom = '0212345678'\nkakao_channel = 'shop'\nreports = {reports}"
    )
}

fn world(reports: &str) -> World {
    let world = World::with(&settings(reports));
    std::fs::write(world.path("password"), SECRET).expect("written");
    world
}

/// Replaces text in the settings.
fn edit(world: &World, old: &str, new: &str) {
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("readable");
    assert!(settings.contains(old), "{old}");
    world.write("onceward.toml", &settings.replace(old, new));
}

fn insert(world: &World, key: &str, payload: &str) -> String {
    world.insert_with(
        key,
        &[
            ("destination", "'biz'"),
            ("payload", &format!("'{payload}'")),
        ],
    )
}

fn send(world: &World, key: &str, payload: &str) -> String {
    let id = insert(world, key, payload);
    wait("it is accepted", || world.status(&id) == "SENT");
    id
}

/// Returns once the report is on disk.
fn post(world: &World, report: &Value) {
    let socket = UnixStream::connect(world.path("socket")).expect("the agent listens");
    let answer = onceward_wire::post(
        socket,
        &format!("/v1/reports/biz/{SECRET}"),
        &[],
        report.to_string().as_bytes(),
    );
    assert_eq!(answer.expect("an answer").0, 200);
}

fn report(world: &World, id: &str, code: u16) {
    post(
        world,
        &json!({"MSGID": id, "REFKEY": id, "MEDIA": "SMS", "RESULT": code}),
    );
}

/// Status and delivery, followed by `final` if a report proves the failure on every channel.
fn result(world: &World, id: &str) -> String {
    let sql = format!(
        "SELECT concat_ws(' ', status, delivery, (SELECT 'final' FROM report WHERE message_id = '{id}' AND final_failure))
           FROM inbox WHERE message_id = '{id}'"
    );
    world.ask("inbox", &sql).unwrap_or_default()
}

fn state(world: &World, name: &str) -> String {
    world
        .ask(
            "inbox",
            &format!("SELECT state FROM destination WHERE name = '{name}'"),
        )
        .unwrap_or_default()
}
