//! The keys that no other scenario sets have their effect.

use onceward::internal::config::Settings;
use onceward_wire::Answer;
use serde_json::json;

use super::receiver::Receiver;
use super::{wait_for_status, world_for};
use crate::support::World;

#[test]
fn the_limits_decide_between_sms_lms_and_a_refusal() {
    let world = World::with(
        "payload = 'neutral'\nbody = '[{{ recipient }}, {{ type }}, {{ text }}]'
         limits = { subject = 60, sms_abroad = 20, lms_abroad = 200 }",
    );
    let text = |bytes| json!({"text": "x".repeat(bytes)});
    let subject = |bytes| json!({"text": "x", "subject": "x".repeat(bytes)});

    for (to, payload, code, expected) in [
        ("+12025550101", text(20), 0, r#""SMS""#),
        ("+12025550101", text(21), 0, r#""LMS""#),
        ("+12025550101", text(200), 0, r#""LMS""#),
        ("+12025550101", text(201), 65, "the limit is 200"),
        ("01020000001", text(21), 0, r#""SMS""#),
        ("01020000001", subject(60), 0, r#""LMS""#),
        ("01020000001", subject(61), 65, "the limit is 60"),
    ] {
        let command = format!("enqueue --dry-run --key=a --kind=K --to={to} --payload={payload}");
        let said = world.exits(code, &Vec::from_iter(command.split(' ')));
        assert!(said.contains(expected), "{said}");
    }
}

#[test]
fn the_reference_has_its_own_header_and_length() {
    let receiver = Receiver::start(|_, _| Answer::json(200, "{}"));
    let world = world_for(
        &receiver.url,
        "reference_header = 'X-Order'\nreference_bytes_max = 30",
    );
    let fitting = world.insert("fitting");
    let long = world.insert_with("long", &[("message_id", &format!("'{}'", "a".repeat(31)))]);

    let _agent = world.start();
    wait_for_status(&world, &fitting, "SENT");
    wait_for_status(&world, &long, "PARKED");

    let (head, _) = &receiver.requests()[0];
    assert_eq!(head.header("X-Order"), Some(&*fitting));
    assert_eq!(head.header("X-Reference"), None);
}

#[test]
fn the_token_request_has_the_scope_and_the_audience() {
    let receiver = Receiver::start(|_, _| Answer::json(200, r#"{"access_token": "t"}"#));
    let keys = format!(
        "[destination.auth.oauth2]\ntoken_url = '{}/token'\nclient_id = 'shop'\nclient_secret = 'file:key'
         scope = 'send'\naudience = 'urn:sms'",
        receiver.origin()
    );
    let world = world_for(&receiver.url, &keys);

    let _agent = world.start();
    wait_for_status(&world, &world.insert("a"), "SENT");
    let form = &receiver.bodies()[0];
    assert!(
        form.contains("&scope=send") && form.contains("&audience=urn%3Asms"),
        "{form}"
    );
}

/// This only parses settings.
#[test]
fn each_call_needs_its_own_insecure_http() {
    let destination = "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'http://sms.example/'\ninsecure_http = true";
    for call in [
        "[destination.lookup]\nurl = 'http://sms.example/{message_id}'\naccepted = { status = [200] }",
        "[destination.auth.login]\nurl = 'http://sms.example/'\nbasic = { user = 'a', password = 'env:A' }",
        "[destination.auth.oauth2]\ntoken_url = 'http://sms.example/'\nclient_id = 'a'\nclient_secret = 'env:A'",
        "[events]\nwebhook = 'http://shop.example/'\nsecret = 'env:A'",
    ] {
        let parse = |line: &str| format!("{destination}\n{call}\n{line}").parse::<Settings>();
        let error = parse("").expect_err(call).to_string();
        assert!(error.contains("insecure_http"), "{error}");
        parse("insecure_http = true").expect(call);
    }
}
