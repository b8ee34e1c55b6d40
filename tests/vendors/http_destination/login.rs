//! `auth.bearer`, and the request and the response of a login.

use onceward_wire::Answer;

use super::receiver::Receiver;
use super::{wait_for_status, wait_until_closed, world_for, write_secret};
use crate::support::wait;

#[test]
fn a_bearer_token_is_sent_and_its_file_has_no_other_word() {
    let receiver = Receiver::start(|_, _| Answer::json(200, "{}"));
    let world = world_for(&receiver.url, "auth.bearer = 'file:key'");
    write_secret(&world, "key", "Bearer t0ken");
    let said = world.exits(1, &["check"]);
    assert!(
        said.contains("the word Bearer") && !said.contains("t0ken"),
        "{said}"
    );

    write_secret(&world, "key", "t0ken\n");
    let id = world.insert("1");
    let _agent = world.start();
    wait_for_status(&world, &id, "SENT");
    assert_eq!(
        receiver.requests()[0].0.header("Authorization"),
        Some("Bearer t0ken")
    );
}

#[test]
fn logins_of_each_shape_get_a_token_and_renew_a_revoked_one() {
    for (keys, expected) in [
        (
            "basic = { user = 'shop', password = 'file:key' }",
            "/token Basic c2hvcDpodW50ZXIyJis6PQ== application/json ",
        ),
        (
            r#"body = '{"key": {{ secrets.key }}}'"#,
            r#"/token - application/json {"key": "hunter2&+:="}"#,
        ),
        (
            "body = 'grant=jwt&assertion={{ secrets.key }}'\ncontent_type = 'application/x-www-form-urlencoded'",
            "/token - application/x-www-form-urlencoded grant=jwt&assertion=hunter2%26%2B%3A%3D",
        ),
    ] {
        // Each token works for two messages.
        let mut token = 0;
        let mut uses = 0;
        let receiver = Receiver::start(move |head, _| {
            if head.path() == "/token" {
                token += 1;
                uses = 0;
                return Answer::json(200, format!(r#"{{"data": {{"token": "t{token}"}}}}"#));
            }
            uses += 1;
            let is_valid = head.header("Authorization") == Some(&format!("Bearer t{token}"));
            Answer::json(if is_valid && uses <= 2 { 200 } else { 401 }, "{}")
        });
        let login = format!(
            "url = '{}/token'\ntoken = '/data/token'\n{keys}",
            receiver.origin()
        );
        let world = world_for(
            &receiver.url,
            &format!("threads = 1\nsecrets.key = 'file:key'\n[destination.auth.login]\n{login}"),
        );
        for number in 0..4 {
            world.insert(&number.to_string());
        }

        let agent = world.start();
        wait("all are sent", || world.count("SENT") == 4);
        agent.stop();

        let requests = receiver.requests();
        let (head, body) = &requests[0];
        let [authorization, content_type] =
            ["Authorization", "Content-Type"].map(|name| head.header(name).unwrap_or("-"));
        assert_eq!(
            format!("{} {authorization} {content_type} {body}", head.target),
            expected
        );
        assert_eq!(
            requests.len(),
            7,
            "two logins, four messages and one refusal"
        );
    }
}

#[test]
fn a_response_without_the_token_keeps_the_messages_and_names_only_its_fields() {
    let receiver =
        Receiver::start(|_, _| Answer::json(200, r#"{"result": {"accessToken": "t0ken"}}"#));
    let login = format!("auth.login.url = '{}/token'", receiver.origin());
    let world = world_for(&receiver.url, &login);
    let id = world.insert("1");

    let agent = world.start();
    let reason = wait_until_closed(&world);
    let said = world.exits(1, &["check", "gateway"]);

    assert!(!agent.log().contains("t0ken"));
    for text in [reason, said] {
        assert!(
            text.contains("/result/accessToken") && !text.contains("t0ken"),
            "{text}"
        );
    }
    assert_eq!(world.status(&id), "PENDING");
    assert!(
        receiver
            .requests()
            .iter()
            .all(|(head, _)| head.path() == "/token")
    );
}

#[test]
fn a_token_may_begin_with_the_word_bearer() {
    let receiver = Receiver::start(|_, _| Answer::json(200, r#"{"access_token": "Bearer tok1"}"#));
    let login = format!("auth.login.url = '{}/token'", receiver.origin());
    let world = world_for(&receiver.url, &login);
    let id = world.insert("1");

    let _agent = world.start();
    wait_for_status(&world, &id, "SENT");
    let (head, _) = &receiver.requests()[1];
    assert_eq!(head.header("Authorization"), Some("Bearer tok1"));
}

#[test]
fn the_error_says_why_a_token_is_unusable() {
    for (token, expected) in [
        (r#""Token t0ken""#, "has a space"),
        ("null", "is empty"),
        ("7", "is not a string"),
        (r#"{"value": "t0ken"}"#, "has fields of its own"),
    ] {
        let body = format!(r#"{{"access_token": {token}}}"#);
        let receiver = Receiver::start(move |_, _| Answer::json(200, body.clone()));
        let login = format!("auth.login.url = '{}/token'", receiver.origin());

        let said = world_for(&receiver.url, &login).exits(1, &["check", "gateway"]);
        assert!(said.contains(expected) && !said.contains("t0ken"), "{said}");
    }
}

#[test]
fn a_refusal_of_encoded_credentials_suggests_credentials_in_body() {
    let receiver = Receiver::start(|_, _| Answer::json(401, r#"{"error": "invalid_client"}"#));

    for (secret, is_in_body, is_suggested) in [
        ("ab+cd/ef==", false, true),
        ("ab+cd/ef==", true, false),
        ("ab-cd_ef", false, false),
    ] {
        let settings = format!(
            "[destination.auth.oauth2]\ntoken_url = '{}/token'\nclient_id = 'shop'
             client_secret = 'file:key'\ncredentials_in_body = {is_in_body}",
            receiver.origin()
        );
        let world = world_for(&receiver.url, &settings);
        write_secret(&world, "key", secret);

        let said = world.exits(1, &["check", "gateway"]);
        assert!(said.contains("invalid_client"), "{said}");
        assert_eq!(said.contains("credentials_in_body"), is_suggested, "{said}");
    }
}

#[test]
fn the_error_has_the_code_of_a_refusal_or_the_format_of_the_response() {
    let mut answers = [
        Answer::json(400, r#"{"code": -10000012, "message": "t0ken"}"#),
        Answer::new(200, "text/xml", "<token>t0ken</token>"),
    ]
    .into_iter();
    let receiver = Receiver::start(move |_, _| answers.next().unwrap());
    let login = format!("auth.login.url = '{}/token'", receiver.origin());
    let world = world_for(&receiver.url, &login);

    for expected in ["(code -10000012)", "is not JSON but XML"] {
        let said = world.exits(1, &["check", "gateway"]);
        assert!(said.contains(expected) && !said.contains("t0ken"), "{said}");
    }
}

#[test]
fn check_names_quotation_marks_around_a_secret() {
    let receiver = Receiver::start(|_, _| Answer::json(200, "{}"));
    let settings = "auth.bearer = 'file:key'
        [[destination]]\nname = 'other'\ntype = 'http'\nurl = 'http://VENDOR/send'";
    let world = world_for(&receiver.url, settings);
    write_secret(&world, "key", "\"t0ken\"\n");

    for (command, warns) in [
        (&["check"][..], true),
        (&["check", "gateway"], true),
        (&["check", "other"], false),
    ] {
        let said = world.exits(0, command);
        assert_eq!(said.contains("key has quotation marks"), warns, "{said}");
        assert!(!said.contains("t0ken"), "{said}");
    }
}

#[test]
fn failed_and_successful_logins_leave_a_slow_rate_to_the_messages() {
    let mut logins = 0;
    let receiver = Receiver::start(move |head, _| {
        logins += usize::from(head.path() == "/token");
        let status = if logins <= 3 { 503 } else { 200 };
        Answer::json(status, r#"{"access_token": "t", "expires_in": 120}"#)
    });
    let login = format!("auth.login.url = '{}/token'", receiver.origin());
    let world = world_for(&receiver.url, &format!("rate = '1/h'\n{login}"));
    world.insert("1");
    world.insert("2");
    let _agent = world.start();

    for sent in 1..=2 {
        world.skip(std::time::Duration::from_secs(3_700));
        let allowed_ms = world.now_ms();
        world.hurry("the next one is sent", || {
            world.count("SENT") >= sent || world.now_ms() - allowed_ms > 900_000
        });
        assert_eq!(world.count("SENT"), sent);
    }
}

#[test]
fn the_pause_after_a_login_is_shorter_than_the_tokens_life() {
    for life in [0, 3] {
        let token = format!(r#"{{"access_token": "t", "expires_in": {life}}}"#);
        let receiver = Receiver::start(move |_, _| Answer::json(200, token.clone()));
        let login = format!("auth.login.url = '{}/token'", receiver.origin());
        let world = world_for(&receiver.url, &format!("rate = '20/m'\n{login}"));
        let id = world.insert("1");

        let _agent = world.start();

        wait_for_status(&world, &id, "SENT");
    }
}
