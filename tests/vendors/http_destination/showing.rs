//! What `enqueue --dry-run` and `check --send-to` show of a request and its response.

use onceward_wire::Answer;
use serde_json::Value;

use super::receiver::Receiver;
use super::{SECRET, edit_settings, world_for};
use crate::support::{World, manual};

const NUMBER: &str = "010-1234-5678";
const KEYS: &str = r#"
    secrets.key = 'file:key'
    auth.bearer = 'file:signing'
    headers = { X-Api-Key = 'file:key', X-Shop = 'seven', X-User = '{{ recipient | e164 }}', X-Typed = '{{ recipient }}' }
    body = '{"to": {{ recipient | digits }}, "text": {{ payload.text }}, "key": {{ secrets.key }}}'
    accepted = { status = [200] }"#;

fn world_at(receiver: &Receiver, more: &str) -> World {
    let path = "/{{ kind }}?apikey=literal-key&k={{ secrets.key }}&text={{ payload.text }}";
    world_for(
        &format!("{}{path}", receiver.origin()),
        &format!("{KEYS}\n{more}"),
    )
}

fn check(world: &World, code: i32, more: &[&str]) -> String {
    let command = ["check", "gateway", "--send-to", NUMBER, "--yes"];
    world.exits(code, &[&command, more].concat())
}

#[test]
fn a_dry_run_shows_the_request_without_secrets_or_the_number() {
    let receiver = Receiver::start(|_, _| Answer::json(200, "{}"));
    let world = world_at(&receiver, "");
    let dry_run = [
        "enqueue",
        "--key",
        "1",
        "--kind",
        "K",
        "--to",
        NUMBER,
        "--text",
        "예약 1+1",
        "--dry-run",
    ];
    let expected = format!(
        r#"Request:
    POST {}/K?apikey=****&k=SECRET.key&text=%EC%98%88%EC%95%BD%201%2B1
    X-Api-Key: SECRET
    X-Shop: seven
    Authorization: Bearer SECRET
    Content-Type: application/json
    X-Reference: ow-000000000000000000000000000
    X-Typed: 010-****-**78
    X-User: +8210****78

    {{"to": "010****78", "text": "예약 1+1", "key": "SECRET.key"}}
"#,
        receiver.origin()
    );

    let said = world.exits(0, &dry_run);
    assert!(said.contains(&expected), "{said}");

    // A running agent has the real secrets.
    let _agent = world.start();
    assert_eq!(world.exits(0, &dry_run), said);

    edit_settings(&world, "seven", "eight");
    assert!(world.exits(0, &dry_run).contains("onceward reload"));

    edit_settings(&world, "| digits", "| digitz");
    assert!(!world.command(&dry_run).text().contains("POST"));
    assert!(receiver.requests().is_empty());
}

#[test]
fn only_reveal_shows_the_response_and_nothing_stores_it() {
    let receiver = Receiver::start(|head, body| {
        let echo = format!(
            "field from is required\u{1b}[2J\nok       acceptance\n{} {:?} {body}{}",
            head.target,
            head.headers(),
            "x".repeat(50_000)
        );
        Answer::text(422, echo)
    });
    let world = world_at(&receiver, "[limits]\nsame_text = '10m'");
    let agent = world.start();
    let payload = ["--payload", r#"{"text": "주문 7"}"#];

    let plain = check(&world, 1, &payload);
    assert!(plain.contains("run this again with --reveal"), "{plain}");
    assert!(
        !plain.contains("field from") && !plain.contains("주문"),
        "{plain}"
    );

    let revealed = check(&world, 1, &[&payload[..], &["--reveal"]].concat());
    for shown in [
        "Status 422",
        "field from is required\\u001b[2J\n    ok       acceptance",
        "\"text\": \"주문 7\"",
        "more bytes)",
        "Rule: rejected = { status = [400, 404, 422] } (the default)",
    ] {
        assert!(revealed.contains(shown), "{shown}: {revealed}");
    }
    for hidden in [
        "hunter2",
        "dGVzdC1z",
        "literal-key",
        "12345678",
        "\u{1b}",
        "again with",
    ] {
        assert!(!revealed.contains(hidden), "{hidden}: {revealed}");
    }
    assert!(revealed.len() < 5_000);
    assert_eq!(
        [receiver.requests().len() as i64, world.count("FAILED")],
        [2, 2]
    );
    assert!(receiver.bodies()[1].contains(SECRET));

    agent.stop();
    let mut files = manual::files_under(&world.path("state"));
    files.push(world.path("log"));
    for file in files {
        let bytes = std::fs::read(&file).unwrap();
        assert!(
            !String::from_utf8_lossy(&bytes).contains("field from"),
            "{file:?}"
        );
    }
}

#[test]
fn an_unknown_outcome_does_not_advise_another_run() {
    let receiver = Receiver::start(|_, _| Answer::json(500, r#"{"why": "\uc624\ub958"}"#));
    let world = world_at(&receiver, "");
    let _agent = world.start();

    assert!(!check(&world, 1, &[]).contains("--reveal"));

    let command = [
        "check",
        "gateway",
        "--send-to",
        NUMBER,
        "--yes",
        "--reveal",
        "--json",
    ];
    let answer: Value = serde_json::from_str(&world.command(&command).out).unwrap();
    let transcript = &answer["transcript"];
    assert!(
        transcript["response"].as_str().unwrap().contains("오류"),
        "{answer}"
    );
    assert!(
        transcript["rule"].as_str().unwrap().starts_with("none"),
        "{answer}"
    );
    assert_eq!(receiver.requests().len(), 2);
}

#[test]
fn a_test_is_sent_only_with_consent_and_a_payload_that_fits() {
    let receiver = Receiver::start(|_, _| Answer::json(200, "{}"));
    let world = world_for(&format!("{}/{{{{ payload.id }}}}", receiver.url), "");
    let _agent = world.start();

    let said = world.exits(1, &["check", "gateway", "--send-to", NUMBER]);
    assert!(said.contains("Each run is a new, real request"), "{said}");
    assert!(check(&world, 65, &[]).contains("add --payload"));
    assert!(receiver.requests().is_empty());

    let said = check(&world, 0, &["--payload", r#"{"id": 7}"#]);
    assert!(said.contains("reports are not set up"), "{said}");
    assert_eq!(receiver.requests()[0].0.target, "/send/7");
}

#[test]
fn the_sample_of_init_sends_and_its_commented_rules_can_be_switched_on() {
    let receiver = Receiver::start(|_, _| Answer::json(200, r#"{"code": 1000}"#));
    let world = World::new();
    std::fs::remove_file(world.path("onceward.toml")).unwrap();
    world.exits(0, &["init", "--vendor", "http"]);
    edit_settings(&world, "http://127.0.0.1:7790", &receiver.url);
    for rule in ["rejected", "not_sent", "denied"] {
        edit_settings(&world, &format!("#{rule} ="), &format!("{rule} ="));
    }

    let _agent = world.start();
    let said = world.exits(0, &["check", "http", "--send-to", NUMBER, "--yes"]);
    assert!(!said.contains("settings of"), "{said}");

    let (head, body) = &receiver.requests()[0];
    assert_eq!(head.header("Authorization"), Some("Bearer change-me"));
    assert!(
        body.starts_with(r#"{"to": "010-1234-5678", "text": "Onceward test"#),
        "{body}"
    );
}
