//! Credentials: right, wrong and expired.

use std::time::Duration;

use onceward_wire::Answer;

use super::receiver::{Oracle, Receiver};
use super::{
    SECRET, SIGNING_SECRET, wait_for_status, wait_until_closed, wait_until_denied, world_for,
    write_secret,
};
use crate::support::{World, wait};

#[test]
fn a_wrong_key_stops_the_destination_and_spares_the_backlog() {
    let receiver = Receiver::start(|head, _| {
        Answer::json(
            if head.header("Authorization") == Some("Basic cmlnaHQ6") {
                200
            } else {
                401
            },
            "{}",
        )
    });
    let world = world_for(
        &receiver.url,
        "auth.basic = { user = 'file:key' }\nthreads = 1",
    );
    write_secret(&world, "key", "wrong");
    (0..20).for_each(|number| drop(world.insert(&number.to_string())));
    let agent = world.start();
    wait_until_denied(&world);
    agent.stop();
    assert_eq!(
        (
            world.count("PENDING"),
            world.ask("inbox", "SELECT sum(attempts) FROM inbox")
        ),
        (20, Some(0))
    );
    let refused = receiver.bodies().len();

    write_secret(&world, "key", "right");
    let agent = world.start();
    wait("all are sent", || world.count("SENT") == 20);
    agent.stop();
    assert_eq!(receiver.bodies().len(), refused + 20);
}

#[test]
fn a_revoked_token_is_replaced_without_an_alarm() {
    // Each token works for two messages.
    let (mut token, mut uses) = (0, 0);
    let receiver = Receiver::start(move |head, _| {
        if head.path().ends_with("/token") {
            (token, uses) = (token + 1, 0);
            return Answer::json(
                200,
                format!(r#"{{"access_token": "t{token}", "expires_in": "3600"}}"#),
            );
        }
        uses += 1;
        let is_valid =
            head.header("Authorization") == Some(&format!("Bearer t{token}")) && uses <= 2;
        Answer::json(if is_valid { 200 } else { 401 }, "{}")
    });
    let login = format!(
        "token_url = '{}/token', client_id = 'shop', client_secret = 'file:key'",
        receiver.url
    );
    let world = world_for(
        &receiver.url,
        &format!("auth.oauth2 = {{ {login} }}\nthreads = 1"),
    );
    (0..4).for_each(|number| drop(world.insert(&number.to_string())));
    let agent = world.start();
    wait("all are sent", || world.count("SENT") == 4);
    assert!(!agent.log().contains("check the credentials"));
    agent.stop();
    let login = "grant_type=client_credentials";
    assert_eq!(
        receiver.bodies(),
        [login, "{}", "{}", "{}", login, "{}", "{}"]
    );
    assert_eq!(
        world.ask("inbox", "SELECT sum(attempts) FROM inbox"),
        Some(4)
    );
}

#[test]
#[ignore = "needs python3 with the packages in tests/requirements.txt"]
fn other_implementations_accept_our_requests_and_lookups() {
    let oracle = Oracle::start();
    let login = format!(
        "token_url = '{}/token', client_id = 'shop', client_secret = 'file:key', scope = 'sms:send sms:read'",
        oracle.url
    );
    for (scheme, settings, secret) in [
        (
            "basic",
            "auth.basic = { user = 'shop', password = 'file:key' }",
            SECRET,
        ),
        ("oauth2", &format!("auth.oauth2 = {{ {login} }}"), SECRET),
        (
            "oauth2",
            &format!("auth.oauth2 = {{ {login}, credentials_in_body = true }}"),
            SECRET,
        ),
        (
            "naver",
            "auth.naver = { access_key = 'TESTKEY', secret_key = 'file:key' }",
            SECRET,
        ),
        ("signed", "auth.signing_secret = 'file:key'", SIGNING_SECRET),
    ] {
        let url = format!("{}/{scheme}/ncp:sms:kr:1:test/messages", oracle.url);
        let lookup = format!(
            "lookup = {{ url = '{url}?id={{message_id}}', accepted = {{ status = [200] }} }}"
        );
        let world = world_for(&url, &format!("{settings}\n{lookup}"));
        let id = world.insert_with("1", &[("payload", r#"'{"text": "주문"}'"#)]);
        write_secret(&world, "key", &SIGNING_SECRET.replace("dGV", "AAA"));
        let agent = world.start();
        wait_until_denied(&world);
        agent.stop();

        write_secret(&world, "key", secret);
        let agent = world.start();
        wait("the request is made", || {
            ["ERROR", "SENT"].contains(&world.status(&id).as_str())
        });
        world.skip(Duration::from_secs(120));
        wait(&format!("the lookup works with {settings}"), || {
            world.status(&id) == "SENT"
        });
        agent.stop();
    }
}

/// A world whose token server always gives this response, and a message that waits for it.
fn with_token_server(response: impl Fn() -> Answer + Send + 'static) -> (World, Receiver, String) {
    let receiver = Receiver::start(move |head, _| match head.header("Authorization") {
        _ if head.path().ends_with("/token") => response(),
        Some("Bearer t") => Answer::json(200, "{}"),
        _ => Answer::json(401, "{}"),
    });
    let keys = format!(
        "auth.oauth2 = {{ token_url = '{}/token', client_id = 'shop', client_secret = 'file:key' }}",
        receiver.url
    );

    let world = world_for(&receiver.url, &keys);
    let id = world.insert("a");
    (world, receiver, id)
}

fn token_of_type(kind: &str) -> Answer {
    let token = serde_json::json!({"access_token": "t", "token_type": kind, "expires_in": "3599"});
    Answer::json(200, token.to_string())
}

#[test]
fn apigees_token_type_is_accepted_and_another_is_named_as_the_cause() {
    let (world, _receiver, id) = with_token_server(|| token_of_type("BearerToken"));
    let _agent = world.start();
    wait_for_status(&world, &id, "SENT");

    let (world, _receiver, _) = with_token_server(|| token_of_type("DPoP"));
    let _agent = world.start();
    assert!(wait_until_closed(&world).contains("`token_type` is not Bearer"));
}

#[test]
fn a_token_servers_503_is_an_outage_whose_retry_after_is_obeyed() {
    let unavailable = || Answer::json(503, "{}").header("Retry-After", "600");
    let (world, receiver, _) = with_token_server(unavailable);
    let began_ms = world.now_ms();
    let _agent = world.start();
    wait_until_closed(&world);

    wait("the second login", || {
        world.skip(Duration::from_secs(20));
        receiver.requests().len() > 1
    });
    assert!(world.now_ms() - began_ms >= 600_000);
}
