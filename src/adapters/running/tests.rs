use std::net::TcpListener;
use std::time::Duration;

use super::*;
use crate::adapters::build;
use crate::adapters::token::Issued;
use crate::config::Settings;
use crate::model::message::{Message, NotSentKind, Outcome, Sending};
use crate::settings::secret::Secret;

const ADAPTERS: [&str; 6] = [
    "type = 'bizppurio'\naccount = 'a'\npassword = SECRET\nfrom = '0212345678'",
    "type = 'http'\nauth.login.url = URL",
    "type = 'http'\nauth.oauth2 = { token_url = URL, client_id = 'a', client_secret = SECRET }",
    "type = 'solapi'\napi_key = 'a'\napi_secret = SECRET\nfrom = '0212345678'",
    "type = 'nhn'\napp_key = 'a'\nsecret_key = SECRET\nfrom = '0212345678'",
    "type = 'twilio'\naccount_sid = 'AC00000000000000000000000000000000'\nauth_token = SECRET\nfrom = '+12025550100'",
];

/// The login runs on this thread, so an adapter that waited for it would never return.
#[test]
fn no_adapter_lets_a_claimed_message_wait_for_a_login() {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("'http://{}'", server.local_addr().unwrap());
    let message = Message {
        payload: r#"{"text": "hello"}"#.into(),
        ..Message::for_tests("ow-1")
    };

    let mut with_login = 0;
    for keys in ADAPTERS {
        let text = format!("[[destination]]\nname = 'd'\nurl = URL\n{keys}");
        let settings: Settings = text
            .replace("URL", &url)
            .replace("SECRET", "'file:secret'")
            .parse()
            .unwrap();
        let destination = &settings.destinations[0];
        let adapter = build(destination).unwrap();
        // The others sign each request, so a command shares nothing with them.
        let Some(login) = adapter.token_login() else {
            continue;
        };
        with_login += 1;

        let issued = Issued {
            token: Secret::new("t".into()),
            life: Duration::from_secs(3_600),
        };
        login.tokens.renew(false, || Ok(issued)).unwrap();
        let mut running = Running::default();
        running.add(destination, adapter.clone());

        let of_command = build(destination).unwrap();
        let prepared = adapter.prepare(&message).unwrap();
        let sending = Sending::for_tests(message.message_id.clone());
        let reply = running.log_in_beside("d", &of_command.token_login().unwrap(), || {
            assert!(!adapter.is_ready(), "{keys}");
            adapter.send(&sending, &message, &prepared)
        });

        let Outcome::NotSent { kind, .. } = reply.outcome else {
            panic!("{keys}")
        };
        assert_eq!(kind, NotSentKind::throttled(Some(Duration::ZERO)));
        assert!(adapter.is_ready(), "{keys}");
    }
    assert_eq!(with_login, 3);
}
