//! Requests that use the variable `request`, or a digest.

use std::collections::HashSet;
use std::time::Duration;

use onceward::internal::config::Settings;
use onceward_wire::{Answer, Head};
use ring::hmac;
use serde_json::Value;

use super::receiver::Receiver;
use super::{SECRET, column, wait_for_status, wait_until_closed, world_for};
use crate::support::{World, manual, wait};

const SIGNED: &str = r#"
    secrets.key = 'file:key'
    body = '{"to": {{ recipient }}, "nonce": {{ request.nonce }}, "at": {{ request.time_ms }}}'
    headers.X-Nonce = '{{ request.nonce }}'
    headers.X-Signature = '{{ request.body | hmac_sha256(secrets.key) | hex }}'"#;

fn signature(body: &str) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA256, SECRET.as_bytes());
    hex::encode(hmac::sign(&key, body.as_bytes()))
}

fn is_login(head: &Head) -> bool {
    head.path() == "/token"
}

/// Gives each login a new token.
fn with_login(mut respond: impl FnMut(&Head) -> Answer + Send + 'static) -> Receiver {
    let mut logins = 0;
    Receiver::start(move |head, _| {
        if !is_login(head) {
            return respond(head);
        }
        logins += 1;
        Answer::json(200, format!(r#"{{"access_token": "t/{logins}"}}"#))
    })
}

#[test]
fn each_attempt_is_signed_anew_over_the_bytes_that_are_sent() {
    let mut statuses = [503, 503, 200].into_iter();
    let receiver = Receiver::start(move |_, _| Answer::json(statuses.next().unwrap(), "{}"));
    let url = format!(
        "{}?s={{{{ request.body | hmac_sha256(secrets.key) | hex }}}}",
        receiver.url
    );
    let world = world_for(&url, &format!("{SIGNED}\nnot_sent = {{ status = [503] }}"));
    let id = world.insert("1");

    let mut run = world.program(&["run"]);
    run.env("RUST_LOG", "trace");
    let agent = world.spawn(run);
    world.hurry("it is sent", || world.status(&id) == "SENT");
    agent.stop();

    let mut files = manual::files_under(&world.path("state"));
    files.push(world.path("log"));
    let stored = files.iter().map(|file| std::fs::read(file).unwrap());
    let stored =
        String::from_iter(stored.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()));

    let mut nonces = HashSet::new();
    for (head, body) in receiver.requests() {
        let fields: Value = serde_json::from_str(&body).unwrap();
        let expected = signature(&body);

        assert_eq!(head.header("X-Signature"), Some(expected.as_str()));
        assert_eq!(head.target, format!("/send?s={expected}"));
        assert_eq!(head.header("X-Nonce"), fields["nonce"].as_str());
        assert!((fields["at"].as_i64().unwrap() - world.now_ms()).abs() < 3_600_000);
        assert!(!stored.contains(&expected));
        nonces.insert(fields["nonce"].to_string());
    }
    assert_eq!(nonces.len(), 3);
}

#[test]
fn only_a_rule_makes_a_refused_time_a_proof_and_a_denial_names_the_clock() {
    let mut statuses = [412, 401].into_iter();
    let receiver = Receiver::start(move |_, _| {
        Answer::json(
            statuses.next().unwrap_or(401),
            r#"{"code": "RequestExpired"}"#,
        )
    });
    let world = world_for(&receiver.url, SIGNED);
    let _agent = world.start();

    let id = world.insert("1");
    wait_for_status(&world, &id, "ERROR");
    assert_eq!(receiver.requests().len(), 1);

    world.insert("2");
    assert!(wait_until_closed(&world).contains("this server's clock"));
}

#[test]
fn a_token_goes_where_the_templates_put_it_and_each_login_is_signed_anew() {
    let mut statuses = [200, 401].into_iter();
    let receiver = with_login(move |_| Answer::json(statuses.next().unwrap_or(200), "{}"));
    let origin = receiver.origin();
    let keys = format!(
        "secrets.key = 'file:key'
         body = '[{{{{ request.token }}}}]'
         [destination.auth.login]
         url = '{origin}/token'
         body = '[{{{{ request.nonce }}}}]'
         headers.X-Key = 'file:key'
         headers.Accept = '*/*'
         headers.X-Signature = '{{{{ request.body | hmac_sha256(secrets.key) | hex }}}}'"
    );
    let world = world_for(&format!("{origin}/send?t={{{{ request.token }}}}"), &keys);
    let _agent = world.start();
    for key in ["1", "2"] {
        wait_for_status(&world, &world.insert(key), "SENT");
    }

    let (logins, messages): (Vec<_>, Vec<_>) = receiver
        .requests()
        .into_iter()
        .partition(|(head, _)| is_login(head));
    assert!(logins.len() == 2 && logins[0].1 != logins[1].1);
    for (head, body) in &logins {
        assert_eq!(head.header("X-Signature"), Some(signature(body).as_str()));
        assert_eq!(
            [head.header("X-Key"), head.header("Accept")],
            [Some(SECRET), Some("*/*")]
        );
    }

    let (head, body) = messages.last().unwrap();
    assert_eq!([&head.target, body], ["/send?t=t%2F2", r#"["t/2"]"#]);
    assert_eq!(head.header("Authorization"), None);
}

#[test]
fn a_message_waits_while_the_login_fails_or_its_token_does_not_fit() {
    for (login_status, path, why) in [
        (401, "/send", "this server's clock"),
        (200, "/{{ request.token }}", "MISCONFIGURED"),
        (
            200,
            "/{{ request.token }}/{{ kind }}",
            "with the login's token",
        ),
    ] {
        let receiver =
            Receiver::start(move |_, _| Answer::json(login_status, r#"{"access_token": "a/b"}"#));
        let origin = receiver.origin();
        let keys = format!(
            "body = '[{{{{ request.token | from_base64 | hex }}}}]'
             auth.login = {{ url = '{origin}/token', body = '{{{{ request.time_ms }}}}' }}"
        );
        let world = world_for(&format!("{origin}{path}"), &keys);
        let id = world.insert("1");
        let _agent = world.start();

        let reason = wait_until_closed(&world);
        assert!(reason.contains(why), "{reason}");
        wait_for_status(&world, &id, "PENDING");
        assert!(receiver.requests().iter().all(|(head, _)| is_login(head)));
    }
}

#[test]
fn a_lookup_that_lacks_the_signature_or_the_token_never_causes_a_resend() {
    for (keys, has_token) in [
        (
            "headers = { X-T = '{{ request.token }}', X-At = '{{ request.time_ms }}' }",
            true,
        ),
        ("body = '[{{ request.token }}]'", false),
        ("body = '[{{ recipient | md5 | hex }}]'", false),
        ("body = '[{{ request.nonce }}]'", false),
    ] {
        let receiver =
            with_login(|head| Answer::json(if head.method == "GET" { 404 } else { 500 }, "{}"));
        let origin = receiver.origin();
        let keys = format!(
            "{keys}
             auth.login.url = '{origin}/token'
             lookup = {{ url = '{origin}/{{message_id}}', never_received = {{ status = [404] }}, never_received_after = '1s' }}"
        );
        let world = world_for(&receiver.url, &keys);
        let id = world.insert("1");
        let heads = |path: &str| {
            let heads = receiver.requests().into_iter().map(|(head, _)| head);
            Vec::from_iter(heads.filter(|head| head.path().ends_with(path)))
        };

        let _agent = world.start();
        wait("it was looked up three times", || {
            world.skip(Duration::from_secs(30));
            heads(&id).len() >= 3 || heads("/send").len() > 1
        });

        assert_eq!(heads("/send").len(), 1);
        let lookup = &heads(&id)[0];
        assert_eq!(lookup.header("X-T").is_some(), has_token);
        assert_eq!(lookup.header("X-At"), None);
    }
}

#[test]
fn a_401_for_a_lookup_drops_the_token_only_if_the_lookup_had_it() {
    assert_eq!(logins_for_two_lookups("body = '[{{ request.token }}]'"), 1);
    assert_eq!(
        logins_for_two_lookups("headers.X-T = '{{ request.token }}'"),
        2
    );
}

/// The logins before the second lookup, if each lookup gets a 401.
fn logins_for_two_lookups(keys: &str) -> usize {
    let receiver =
        with_login(|head| Answer::json(if head.method == "GET" { 401 } else { 500 }, "{}"));
    let origin = receiver.origin();
    let keys = format!(
        "{keys}
         auth.login.url = '{origin}/token'
         lookup = {{ url = '{origin}/{{message_id}}', accepted = {{ status = [200] }} }}"
    );
    let world = world_for(&receiver.url, &keys);
    let id = world.insert("1");
    let second_lookup = || {
        let requests = receiver.requests().into_iter().enumerate();
        let mut lookups = requests.filter(|(_, (head, _))| head.path().ends_with(&id));
        lookups.nth(1).map(|(index, _)| index)
    };

    let _agent = world.start();
    wait("it was looked up twice", || {
        world.skip(Duration::from_secs(30));
        second_lookup().is_some()
    });

    let before = &receiver.requests()[..second_lookup().unwrap()];
    before.iter().filter(|(head, _)| is_login(head)).count()
}

#[test]
fn an_encoded_body_does_not_reveal_the_masked_number() {
    let keys = "body = '{{ recipient | national }}'\nheaders.X-Copy = '{{ request.body | hex }}'";
    let world = World::with(keys);

    let to = "010-1234-5678";
    let said = world.exits(
        0,
        &[
            "enqueue",
            "--key",
            "1",
            "--kind",
            "K",
            "--to",
            to,
            "--text",
            "a",
            "--dry-run",
        ],
    );
    assert!(said.contains(&hex::encode("\"010****78\"")), "{said}");
}

#[test]
fn no_digest_is_shown_even_if_the_vendor_repeats_it() {
    let receiver = Receiver::start(|_, body| Answer::text(400, format!("expected {body}")));
    let keys = "secrets.key = 'file:key'
                body = '[{{ (recipient ~ request.nonce) | sha1 | hex | upper }}, {{ recipient | md5 | hex | upper | base64 }}]'";
    let world = world_for(&receiver.url, keys);
    let _agent = world.start();

    let to = "010-1234-5678";
    let dry_run = [
        "enqueue",
        "--key",
        "1",
        "--kind",
        "K",
        "--to",
        to,
        "--text",
        "a",
        "--dry-run",
    ];
    assert!(world.exits(0, &dry_run).contains(r#"["DIGEST", "DIGEST"]"#));

    let said = world.exits(
        1,
        &["check", "gateway", "--send-to", to, "--yes", "--reveal"],
    );
    assert!(said.contains(r#"expected ["****", "****="]"#), "{said}");
    for digest in serde_json::from_str::<[String; 2]>(&receiver.bodies()[0]).unwrap() {
        assert!(!said.contains(&digest[..8]), "{said}");
    }
}

#[test]
fn a_message_with_an_idempotency_key_changes_only_its_headers() {
    let mut statuses = [500, 200].into_iter();
    let receiver = Receiver::start(move |_, _| Answer::json(statuses.next().unwrap(), "{}"));
    let keys = "idempotency_header = 'Idempotency-Key'\nheaders.X-Nonce = '{{ request.nonce }}'";
    let world = world_for(&receiver.url, keys);
    let id = world.insert("1");

    let _agent = world.start();
    world.hurry("it is sent", || world.status(&id) == "SENT");

    let [(first, body), (second, same_body)] = &receiver.requests()[..] else {
        panic!("not two requests: {}", column(&world, &id, "reason"))
    };
    assert_eq!(body, same_body);
    assert_ne!(first.header("X-Nonce"), second.header("X-Nonce"));
}

#[test]
fn settings_that_cannot_work_are_refused_and_foreign_braces_still_load() {
    let login = "auth.login = { url = 'https://d.example/token'";
    for (query, keys, why) in [
        (
            "",
            "idempotency_header = 'I'\nbody = '{{ request.nonce }}'",
            "only headers",
        ),
        (
            "?t={{request.time_ms}}",
            "idempotency_header = 'I'",
            "only headers",
        ),
        ("", "body = '{{ request.token }}'", "requires auth.login"),
        ("?a={{request.body.title}}", "", ""),
        (
            "?a={{request.token}}",
            &format!(
                "{login} }}\nauth.oauth2 = {{ token_url = 'https://d.example', client_id = 'a', client_secret = 'file:a' }}"
            ),
            "both login and oauth2",
        ),
        (
            "",
            "headers.Authorization = '{{ request.token }}'",
            "requires auth.login",
        ),
        (
            "?a={{kind}}{{recipient}}{{request.id}}",
            "",
            "unknown field",
        ),
        (
            "",
            &format!("{login}, body = '{{{{ request.token }}}}' }}"),
            "does not have yet",
        ),
        (
            "",
            &format!("{login}, headers.X-Token = 'plain' }}"),
            "file:",
        ),
        (
            "",
            &format!("{login}, headers.Authorization = 'file:a', basic.user = 'file:a' }}"),
            "remove one",
        ),
        (
            "",
            &format!("{login} }}\nheaders.Authorization = 'file:a'"),
            "remove one",
        ),
        (
            "",
            &format!("{login} }}\nauth.basic.user = 'file:a'\nbody = '{{{{ request.token }}}}'"),
            "",
        ),
        (
            "?a={{request.id}}",
            "headers.X-Title = '{{ request.body }} {{ name }}'",
            "",
        ),
        (
            "",
            "idempotency_header = 'I'\nbody = '{% set request = 1 %}{{ request }}'",
            "",
        ),
    ] {
        let text = format!(
            "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'https://d.example/{query}'\n{keys}"
        );
        let error = text
            .parse::<Settings>()
            .err()
            .map(|error| error.to_string());
        assert_eq!(error.is_none(), why.is_empty(), "{keys}: {error:?}");
        assert!(error.is_none_or(|error| error.contains(why)), "{keys}");
    }
}
