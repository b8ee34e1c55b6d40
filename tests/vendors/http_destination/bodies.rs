//! Bodies from end to end: what arrives, what is PARKED, and what `check` and a dry run point out.
//! The tables of cases are beside the code, in `src/adapters/http/template/tests`.

use onceward::internal::config::Settings;
use onceward_wire::Answer;

use serde_json::json;

use super::receiver::Receiver;
use super::{column, insert_json, wait_for_status, world_for};
use crate::support::World;

const TEXT: &str = "1/15 A/S 완료 https://shop.example/o/7";

#[test]
fn a_text_arrives_in_cdata_and_null_parks_its_message() {
    let receiver = Receiver::start(|_, _| Answer::json(200, "{}"));
    let keys = r#"content_type = "text/xml"
        body = '<a b="{{ payload.flag }}"><![CDATA[{{ payload.name ~ "님, " ~ payload.text }}]]></a>'"#;
    let world = world_for(&receiver.url, keys);
    let insert = |key, name| {
        insert_json(
            &world,
            key,
            &json!({"name": name, "text": TEXT, "flag": true}),
        )
    };
    let [nameless, named] = [insert("1", None), insert("2", Some("None"))];

    let _agent = world.start();
    wait_for_status(&world, &named, "SENT");
    wait_for_status(&world, &nameless, "PARKED");

    assert!(column(&world, &nameless, "reason").contains("null"));
    assert_eq!(
        receiver.bodies(),
        [format!(r#"<a b="true"><![CDATA[None님, {TEXT}]]></a>"#)]
    );
}

#[test]
fn a_dry_run_names_a_missing_field_and_refuses_a_number_that_would_lose_digits() {
    let world = World::with(
        r#"body = '{{ {"amount": payload.amount, "a": payload.a | default(1)} | tojson }}'"#,
    );
    let dry_run = |code, payload: &str| {
        let line = format!(
            r#"{{"dedup_key": "1", "kind": "K", "recipient": "010-1234-5678", "payload": {payload}}}"#
        );
        world.write("line.jsonl", &line);
        let file = world.path("line.jsonl");
        world.exits(code, &["enqueue", "--dry-run", file.to_str().unwrap()])
    };

    let said = dry_run(0, "{}");
    assert!(said.contains(r#"{"a":1,"amount":null}"#), "{said}");
    assert!(
        said.contains("Warning: payload.amount is missing, and goes as null"),
        "{said}"
    );

    assert!(!dry_run(0, r#"{"amount": null}"#).contains("is missing"));
    assert!(dry_run(65, r#"{"amount": 123456789012345678901}"#).contains("write it as a string"));
}

#[test]
fn settings_from_a_curl_example_lead_to_content_type() {
    for keys in [
        "headers = { Content-Type = 'application/x-www-form-urlencoded' }",
        "body = 'to={{ recipient }}&msg={{ payload.text }}'",
    ] {
        let text = format!(
            "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'https://d.example'\n{keys}"
        );
        let error = text.parse::<Settings>().unwrap_err().to_string();
        assert!(error.contains("content_type"), "{error}");
    }
}
