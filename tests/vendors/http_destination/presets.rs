//! The shipped settings for Naver SENS and Aligo.

use std::collections::BTreeMap;

use onceward_wire::{Answer, Head};
use serde_json::{Value, json};

use super::receiver::Receiver;
use super::{SECRET, column, edit_settings, wait_for_status, wait_until_denied, world_for};
use crate::support::{World, programs};

const SENS: &str = include_str!("../../../src/adapters/http/presets/sens.toml");
const ALIGO: &str = include_str!("../../../src/adapters/http/presets/aligo.toml");
const PHONE: &str = "+82 10-0000-0001";

fn insert(world: &World, to: &str, payload: Value) -> String {
    let key = fastrand::u64(..).to_string();
    world.insert_with(
        &key,
        &[
            ("recipient", &format!("'{to}'")),
            ("payload", &format!("'{payload}'")),
        ],
    )
}

#[track_caller]
fn send(world: &World, to: &str, payload: Value, status: &str) -> String {
    let id = insert(world, to, payload);
    wait_for_status(world, &id, status);
    id
}

#[test]
fn sens_gets_its_format_and_nothing_that_it_would_truncate() {
    let receiver = Receiver::start(|_, body| {
        let body: Value = serde_json::from_str(body).unwrap();
        match body["content"].as_str().unwrap().parse() {
            Ok(status) => Answer::json(status, "{}"),
            Err(_) => Answer::json(
                202,
                r#"{"requestId": "R1", "statusCode": "202", "statusName": "success"}"#,
            ),
        }
    });
    let last = || serde_json::from_str::<Value>(&receiver.bodies().pop().unwrap()).unwrap();
    let world = world_for(&receiver.url, SENS);
    let agent = world.start();

    let text = "가".repeat(45);
    let id = send(&world, PHONE, json!({"text": text}), "SENT");
    assert_eq!(column(&world, &id, "vendor_ref"), "R1");
    assert_eq!(
        last(),
        json!({"type": "SMS", "contentType": "COMM", "from": "0212345678", "countryCode": "82", "content": text,
            "messages": [{"to": "01000000001"}]})
    );
    send(&world, PHONE, json!({"text": text + "!"}), "SENT");
    assert_eq!(last()["type"], "LMS");
    send(
        &world,
        PHONE,
        json!({"text": "a", "subject": "\"주문\""}),
        "SENT",
    );
    assert_eq!([&last()["type"], &last()["subject"]], ["LMS", "\"주문\""]);
    send(&world, "+1 415 555 2671", json!({"text": "Hello"}), "SENT");
    assert_eq!(
        [&last()["countryCode"], &last()["messages"][0]["to"]],
        ["1", "4155552671"]
    );

    send(&world, PHONE, json!({"text": "가".repeat(1_001)}), "PARKED");
    send(
        &world,
        PHONE,
        json!({"text": "a", "subject": "가".repeat(21)}),
        "PARKED",
    );
    send(
        &world,
        PHONE,
        json!({"alimtalk": {"template": "t", "text": "a"}}),
        "PARKED",
    );
    assert_eq!(receiver.bodies().len(), 4);

    for (response, status) in [("400", "FAILED"), ("202", "ERROR"), ("503", "ERROR")] {
        send(&world, PHONE, json!({"text": response}), status);
    }
    insert(&world, PHONE, json!({"text": "404"}));
    wait_until_denied(&world);
    agent.stop();
}

#[test]
fn templates_and_advertising_marks_apply() {
    let receiver = Receiver::start(|_, _| Answer::json(202, r#"{"statusCode": "202"}"#));
    let more = "advertising = { name = 'Shop', opt_out_number = '080-123-4567' }
                [[template]]\nname = 'sale'\nclass = 'ADVERTISING'\ntext = '#{off} off'";
    let world = world_for(&receiver.url, &format!("{SENS}{more}"));
    world.set_time_of_day(12);
    let agent = world.start();
    send(
        &world,
        PHONE,
        json!({"template": "sale", "variables": {"off": "20%"}}),
        "SENT",
    );
    agent.stop();
    let body: Value = serde_json::from_str(&receiver.bodies()[0]).unwrap();
    assert_eq!(
        [&body["contentType"], &body["content"]],
        ["AD", "(광고)Shop\n20% off\n무료수신거부 080-123-4567"]
    );
}

fn form(body: &str) -> BTreeMap<String, String> {
    Head::form(body.as_bytes())
        .map(|(name, value)| (name.into(), value.into()))
        .collect()
}

/// Answers with the code that a message has as its text, and echoes the request.
fn aligo() -> Receiver {
    Receiver::start(|_, body| {
        let response = match form(body)["msg"].as_str() {
            "echo" => json!({"result_code": SECRET, "message": body}),
            code if code.parse::<i32>().is_ok() => {
                json!({"result_code": code, "success_cnt": 0, "message": body})
            }
            _ => json!({"result_code": "1", "msg_id": 77, "success_cnt": 1, "error_cnt": 0}),
        };
        Answer::json(200, response.to_string())
    })
}

#[test]
fn aligo_gets_one_korean_recipient_and_only_confirmed_codes_count() {
    let receiver = aligo();
    let world = world_for(&receiver.url, ALIGO);
    let agent = world.start();
    let text = "주문 1+1&receiver=01000000002";
    let id = send(
        &world,
        PHONE,
        json!({"text": text, "subject": "안내"}),
        "SENT",
    );
    assert_eq!(column(&world, &id, "vendor_ref"), "77");
    assert_eq!(
        json!(form(&receiver.bodies()[0])),
        json!({"key": SECRET, "user_id": "USER_ID", "sender": "0212345678", "receiver": "01000000001",
            "msg_type": "LMS", "msg": text, "title": "안내"})
    );
    for to in ["01000000001,01000000002", "+14155552671"] {
        let id = send(&world, to, json!({"text": "a"}), "PARKED");
        assert!(
            column(&world, &id, "reason").starts_with("INVALID_RECIPIENT"),
            "{to}"
        );
    }
    for code in ["1", "-201"] {
        let id = send(&world, PHONE, json!({"text": code}), "ERROR");
        assert!(column(&world, &id, "reason").contains(&format!("code {code}")));
    }
    assert_eq!(receiver.bodies().len(), 3);
    insert(&world, PHONE, json!({"text": "-101"}));
    wait_until_denied(&world);
    agent.stop();
}

#[test]
fn a_secret_in_the_body_is_neither_shown_nor_stored() {
    let receiver = aligo();
    let world = world_for(&receiver.url, ALIGO);
    let agent = world.start();
    let mut seen = String::new();
    for (to, text, status) in [
        (PHONE, "a", "SENT"),
        (PHONE, "echo", "ERROR"),
        ("+14155552671", "a", "PARKED"),
    ] {
        let shown = world.command(&[
            "show",
            &send(&world, to, json!({"text": text}), status),
            "--reveal",
            "--json",
        ]);
        assert_eq!(shown.code, 0, "{}", shown.text());
        seen += &shown.text();
    }
    world.write(
        "new.jsonl",
        r#"{"dedup_key": "new", "kind": "K", "recipient": "01000000001", "payload": {"text": "a"}}"#,
    );
    let dry_run = world.command(&[
        "enqueue",
        world.path("new.jsonl").to_str().unwrap(),
        "--dry-run",
    ]);
    assert_eq!(dry_run.code, 0, "{}", dry_run.text());
    seen += &[
        dry_run.text(),
        world.command(&["check"]).text(),
        agent.log(),
    ]
    .concat();
    agent.stop();
    for file in std::fs::read_dir(world.path("state/inbox")).unwrap() {
        seen += &String::from_utf8_lossy(&std::fs::read(file.unwrap().path()).unwrap());
    }
    assert!(receiver.bodies()[0].contains("hunter2") && !seen.contains("hunter2"));
}

#[test]
fn init_advises_another_url_only_for_settings_that_it_wrote() {
    let folder = tempfile::tempdir().expect("a folder");
    let init = || {
        let output = programs::command(env!("CARGO_BIN_EXE_onceward"))
            .args(["init", "--dir"])
            .arg(folder.path())
            .output()
            .expect("it runs");
        String::from_utf8(output.stdout).expect("text")
    };

    let (first, second) = (init(), init());

    assert!(first.contains("the mock vendor's url"), "{first}");
    assert!(!second.contains("mock vendor"), "{second}");
    assert!(second.contains("To start the agent"), "{second}");
}

#[test]
fn init_writes_settings_that_send_through_the_sandbox() {
    for vendor in ["sens", "aligo"] {
        let world = World::new();
        std::fs::remove_file(world.path("onceward.toml")).unwrap();
        let init = world.command(&["init", "--vendor", vendor]);
        assert_eq!(init.code, 0, "{}", init.text());
        edit_settings(
            &world,
            "127.0.0.1:7790",
            &world.vendor.address().to_string(),
        );
        let agent = world.start();
        world.ends(&insert(&world, PHONE, json!({"text": "Hello"})), "SENT", 1);
        agent.stop();
    }
}

#[test]
fn the_examples_show_the_shipped_settings() {
    assert!(include_str!("../../../examples/destinations/naver-sens.toml").contains(SENS));
    assert!(include_str!("../../../examples/destinations/aligo.toml").contains(ALIGO));
}

#[test]
fn only_its_own_403_is_a_denial_by_sens() {
    let receiver = Receiver::start(|_, body| {
        if body.contains("firewall") {
            Answer::new(403, "text/html", "<html><style>p {}</style>Blocked</html>")
        } else {
            Answer::json(403, r#"{"status": 403, "error": "Forbidden"}"#)
        }
    });
    let world = world_for(&receiver.url, SENS);
    let _agent = world.start();

    send(&world, PHONE, json!({"text": "firewall"}), "ERROR");
    insert(&world, PHONE, json!({"text": "a"}));
    wait_until_denied(&world);
    assert_eq!(world.count("ERROR"), 1);
}
