use std::net::TcpListener;
use std::thread;

use onceward_wire::Connection;
use serde_json::json;

use super::*;
use crate::adapters::http::tests::settings;
use crate::net::client::ClientSettings;

const TIMEOUT: Duration = Duration::from_secs(20);

/// A session that has used a fresh token, its client, and the server of its login.
fn logged_in() -> (Session, Client, TcpListener) {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/", server.local_addr().unwrap());
    let settings = settings(&url, &format!("auth.login.url = '{url}'"));
    let client = Client::new(&ClientSettings {
        timeout: TIMEOUT,
        connect_timeout: TIMEOUT,
        keep_alive: Duration::ZERO,
        idle_max: 0,
        ca_file: None,
        proxy: None,
    });

    let session = Session::new(settings.grant().unwrap());
    let first = issued(&json!({"token": "t1"}), "/token", 0).unwrap();
    session.record().note_login(&first.token);
    session.tokens.renew(false, || Ok(first)).unwrap();
    assert!(
        session
            .use_token(session.tokens.begin_message().unwrap())
            .is_some()
    );

    (session, client.unwrap(), server)
}

#[test]
fn no_request_is_in_flight_during_a_login_that_replaces_a_token() {
    for is_precaution in [false, true] {
        let (session, client, server) = logged_in();
        session.distrust();

        thread::scope(|scope| {
            scope.spawn(|| {
                let result = if is_precaution {
                    session.take_precaution(&client)
                } else {
                    Some(session.renew(&client, true))
                };
                // Without a login, the server must not wait for ever.
                let _ = std::net::TcpStream::connect(server.local_addr().unwrap());
                assert!(result.unwrap().is_ok());
            });

            let mut connection = Connection::new(server.accept().unwrap().0, TIMEOUT, TIMEOUT);
            let head = connection.head().ok().unwrap();
            assert!(connection.body(&head).is_ok());
            let is_alone = session.tokens.in_flight.try_read().is_err();

            let answer = onceward_wire::Answer::json(200, r#"{"access_token": "t2"}"#);
            let _ = connection.answer(&answer, false);
            assert!(is_alone, "{is_precaution}");
        });
    }
}

#[test]
fn a_precaution_is_called_off_if_the_token_is_dropped_while_it_waits() {
    let (session, client, _server) = logged_in();
    session.distrust();

    thread::scope(|scope| {
        let in_use = session
            .use_token(session.tokens.begin_message().unwrap())
            .unwrap();
        let precaution = scope.spawn(|| session.take_precaution(&client));
        // A writer that waits keeps new readers out.
        while session.tokens.in_flight.try_read().is_ok() && !precaution.is_finished() {
            thread::yield_now();
        }

        in_use.forget();
        drop(in_use);
        assert!(precaution.join().unwrap().is_none());
    });
}

#[test]
fn only_what_a_header_can_carry_is_a_token() {
    for (text, expected) in [
        ("bearer t1 ", Some("t1")),
        ("Basic t1", None),
        ("t1\r\nA:b", None),
        ("", None),
    ] {
        let issued = issued(&json!({"token": text}), "/token", 0);
        let token = issued.as_ref().map(|one| one.token.reveal());
        assert_eq!(token, expected, "{text:?}");
    }
}
