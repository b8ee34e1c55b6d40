//! Templates in the URL and in headers.

use std::collections::HashMap;

use fastrand::Rng;
use onceward::internal::config::Settings;
use onceward_wire::{Answer, Head};
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};

use super::receiver::Receiver;
use super::{SECRET, column, insert_json, wait_for_status, world_for, write_secret};
use crate::support::{World, load, wait};

/// Each place has a field of its own, so that a value that is invalid in one is still tried in the
/// others.
pub const HOSTILE_PATH: &str =
    "/v1/{{ payload.path }}/cancel?a=1&q={{ payload.query }}&r={{ payload.query | urlencode }}&z=2";
pub const HOSTILE_KEYS: &str = "body = ''\nheaders.X-Value = '{{ payload.header }}'";

fn hostile_text(dice: &mut Rng) -> String {
    const PIECES: [&str; 36] = [
        "/",
        "\\",
        ".",
        "..",
        "../",
        "%2F",
        "%2e",
        "%",
        "%00",
        "?",
        "#",
        "&",
        "=",
        "+",
        " ",
        ";",
        ":",
        "@",
        "\r\n",
        "\n",
        "\t",
        "\0",
        "\u{1}",
        "\u{4}",
        "\u{7f}",
        "\u{85}",
        "\"",
        "'",
        "{{ secrets }}",
        "X-Other: 1",
        "결제",
        "🙂",
        "\u{ff0f}",
        "a",
        "pay_1",
        "0",
    ];
    let length = dice.usize(..4);
    String::from_iter((0..length).map(|_| PIECES[dice.usize(..PIECES.len())]))
}

/// Sends hostile values through `world`, whose destination has the two constants above. Each must
/// reach `receiver` unchanged, or else park its message.
pub fn send_hostile_values(world: &World, receiver: &Receiver) {
    let mut dice = Rng::with_seed(load::seed("TEMPLATE_SEED", 1));
    let mut payloads = HashMap::new();
    for number in 0..load::size(300, 3_000) {
        let mut payload = json!({"path": "p", "query": "q", "header": "h"});
        payload[["path", "query", "header"][number % 3]] = hostile_text(&mut dice).into();
        payloads.insert(insert_json(world, &number.to_string(), &payload), payload);
    }

    let agent = world.start();
    wait("all have ended", || {
        let going = "SELECT count(*) FROM inbox WHERE status NOT IN ('PENDING', 'SENDING')";
        world.ask("inbox", going) == Some(payloads.len() as i64)
    });
    agent.stop();

    let requests = receiver.requests();
    for (head, body) in &requests {
        let payload = &payloads[head.header("X-Reference").unwrap()];
        assert_arrived(head, payload);
        assert_eq!(body, "");
    }

    let [sent, parked] = ["SENT", "PARKED"].map(|status| world.count(status) as usize);
    assert_eq!([sent, sent + parked], [requests.len(), payloads.len()]);
    assert!(sent > payloads.len() / 2 && parked > payloads.len() / 10);
}

#[track_caller]
fn assert_arrived(head: &Head, payload: &Value) {
    let decoded = |text| percent_decode_str(text).decode_utf8().unwrap().into_owned();
    let [path, query, header] =
        ["path", "query", "header"].map(|name| payload[name].as_str().unwrap());

    let segments = Vec::from_iter(head.path().split('/').map(decoded));
    assert_eq!(segments, ["", "v1", path, "cancel"]);

    let parameters = Vec::from_iter(
        head.parameters()
            .map(|(name, value)| format!("{name}={value}")),
    );
    assert_eq!(
        parameters,
        ["a=1", &format!("q={query}"), &format!("r={query}"), "z=2"]
    );

    assert_eq!(head.header("X-Value").unwrap_or_default(), header);
    assert_eq!(head.header("X-Other"), None);
}

#[test]
fn any_value_arrives_unchanged_in_its_place_or_parks_its_message() {
    let receiver = Receiver::start(|_, _| Answer::json(200, "{}"));
    let world = world_for(
        &format!("{}{HOSTILE_PATH}", receiver.origin()),
        HOSTILE_KEYS,
    );
    send_hostile_values(&world, &receiver);
}

#[test]
fn a_value_that_would_change_on_its_way_parks_the_message() {
    let receiver = Receiver::start(|_, _| Answer::json(200, "{}"));
    let world = world_for(
        &format!("{}{HOSTILE_PATH}", receiver.origin()),
        HOSTILE_KEYS,
    );
    let insert = |key: &str, path: &str, query: &str| {
        let payload = format!(r#"'{{"path": {path}, "query": {query}, "header": "h"}}'"#);
        world.insert_with(key, &[("payload", &payload)])
    };
    let parked = [
        (
            insert("1", "123456789012345678901234", "1"),
            "write it as a string",
        ),
        (insert("7", "1", "10.50"), "write it as a string"),
        (insert("2", "null", "1"), "not allowed"),
        (insert("3", "1", "[1]"), "not allowed"),
        (
            insert("4", "1", &format!("\"{}\"", "가".repeat(500))),
            "the limit is 8000",
        ),
        (world.insert("5"), "a field is missing: payload.path"),
    ];
    let good = insert("6", "18446744073709551615", "true");

    let _agent = world.start();
    wait_for_status(&world, &good, "SENT");
    for (id, why) in parked {
        assert_eq!(world.status(&id), "PARKED");
        assert!(column(&world, &id, "reason").contains(why), "{why}");
    }

    let [(head, _)] = &receiver.requests()[..] else {
        panic!("not one request")
    };
    assert_eq!(
        head.target,
        "/v1/18446744073709551615/cancel?a=1&q=true&r=true&z=2"
    );
    assert_eq!(head.header("Content-Length"), Some("0"));
    assert_eq!(head.header("Content-Type"), None);
}

#[test]
fn only_the_path_and_the_query_can_be_templates() {
    for (url, why) in [
        ("https://{{ payload.host }}/send", "must be literal"),
        ("https://d.example:{{ priority }}/send", "must be literal"),
        ("https://d.example{{ payload.path }}", "must be literal"),
        ("{{ payload.url }}", "must be literal"),
        ("http://d.example/{{ kind }}", "unencrypted"),
        ("https://me:hunter2@d.example/{{ kind }}", "user name"),
        ("https://d.example/{{ kind }}#top", "cannot have"),
        ("https://d.example/%{{ kind }}", "after a %"),
        (
            "https://d.example/{{ recipent }}",
            "unknown variable recipent",
        ),
        (
            "https://d.example/{{payload.order-id}}",
            "unknown variable id",
        ),
        ("https://d.example/한글/{{ kind }}", "cannot have"),
        ("https://d.example/?t={{ text }}", "neutral"),
    ] {
        let text = format!("[[destination]]\nname = 'd'\ntype = 'http'\nurl = '{url}'");
        let error = text.parse::<Settings>().expect_err(url).to_string();
        assert!(error.contains(why) && !error.contains("hunter2"), "{error}");
        assert_eq!(error.matches("].url").count(), 1, "{error}");
    }
}

#[test]
fn foreign_braces_and_a_secrets_content_are_sent_literally() {
    let receiver = Receiver::start(|_, _| Answer::json(200, "{}"));
    let url = format!("{}?tpl=yes&m={{{{.text}}}}", receiver.url);
    let headers =
        "headers = { X-Message = '{{.text}}', X-Theirs = '{{name}} {{kind}}', X-Key = 'file:key' }";
    let world = world_for(&url, headers);
    write_secret(&world, "key", "{{ recipient }}");
    let id = world.insert("1");

    let _agent = world.start();
    wait_for_status(&world, &id, "SENT");

    let (head, _) = &receiver.requests()[0];
    assert_eq!(head.target, "/send?tpl=yes&m={{.text}}");
    assert_eq!(
        ["X-Message", "X-Theirs", "X-Key"].map(|name| head.header(name).unwrap()),
        ["{{.text}}", "{{name}} {{kind}}", "{{ recipient }}"]
    );
}

#[test]
fn a_rendered_url_is_neither_logged_nor_stored_and_a_lookup_omits_the_messages_headers() {
    let receiver = Receiver::start(|head, _| match head.method.as_str() {
        "POST" => Answer::json(500, "{}"),
        _ => Answer::json(200, "{}"),
    });
    let url = format!(
        "{}/{{{{ kind | lower }}}}-marker?key={{{{ secrets.key }}}}",
        receiver.url
    );
    let keys = format!(
        "secrets.key = 'file:key'
         headers = {{ Authorization = 'Token {{{{ secrets.key }}}}', X-User = '{{{{ recipient }}}}' }}
         lookup = {{ url = '{}/{{message_id}}', accepted = {{ status = [200] }} }}",
        receiver.url
    );
    let world = world_for(&url, &keys);
    let id = world.insert("1");

    let mut run = world.program(&["run"]);
    run.env("RUST_LOG", "trace");
    let agent = world.spawn(run);
    world.hurry("the lookup settles it", || world.status(&id) == "SENT");
    agent.stop();

    let requests = receiver.requests();
    let token = format!("Token {SECRET}");
    assert_eq!(
        requests[0].0.target,
        "/send/k-marker?key=hunter2%26%2B%3A%3D"
    );
    for (head, _) in &requests {
        assert_eq!(head.header("Authorization"), Some(token.as_str()));
        assert_eq!(head.header("X-User").is_some(), head.method == "POST");
    }

    let mut files = crate::support::manual::files_under(&world.path("state"));
    files.push(world.path("log"));
    for file in files {
        let text = String::from_utf8_lossy(&std::fs::read(&file).unwrap()).into_owned();
        assert!(
            !text.contains("k-marker") && !text.contains("hunter2"),
            "{file:?}"
        );
    }
}

#[test]
fn a_lookup_without_the_messages_headers_never_causes_a_resend() {
    let receiver = Receiver::start(|head, _| match head.method.as_str() {
        "POST" => Answer::json(500, "{}"),
        _ => Answer::json(404, "{}"),
    });
    let keys = format!(
        "headers.X-User = '{{{{ recipient }}}}'
         lookup = {{ url = '{}/{{message_id}}', never_received = {{ status = [404] }}, never_received_after = '1s' }}",
        receiver.url
    );
    let world = world_for(&receiver.url, &keys);
    let id = world.insert("1");
    let count = |method: &str| {
        let is_about_it = |head: &Head| head.path().ends_with(&id) || head.method == "POST";
        let requests = receiver.requests();
        requests
            .iter()
            .filter(|(head, _)| head.method == method && is_about_it(head))
            .count()
    };

    let _agent = world.start();
    wait("it was looked up three times", || {
        world.skip(std::time::Duration::from_secs(30));
        count("GET") >= 3 || count("POST") > 1
    });
    assert_eq!(count("POST"), 1);
    assert!(
        world
            .command(&["check", "gateway"])
            .out
            .contains("`lookup.never_received` is ignored")
    );
}
