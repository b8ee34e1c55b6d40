//! What the client makes of a request that it stops itself.

use std::io::Read;
use std::net::TcpListener;

use ureq::SendBody;

use super::*;

/// Makes a POST to a server that never responds. Returns the result, and what the server has read.
fn post(begin_before: Option<Instant>, body: impl AsSendBody) -> (Exchange, String) {
    let server = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!("http://{}/send", server.local_addr().expect("bound"));
    let settings = ClientSettings {
        timeout: Duration::from_secs(30),
        connect_timeout: Duration::from_secs(30),
        keep_alive: Duration::ZERO,
        idle_max: 0,
        ca_file: None,
        proxy: None,
    };

    let client = Client::new(&settings).expect("valid");
    let (exchange, _) = client.exchange(begin_before, Method::POST, &url, &[], body);
    drop(client);

    let mut received = String::new();
    let (mut connection, _) = server.accept().expect("the client has connected");
    connection.read_to_string(&mut received).expect("readable");
    (exchange, received)
}

#[test]
fn nothing_is_sent_if_the_deadline_has_passed_once_the_client_is_connected() {
    let (exchange, received) = post(Some(clock::mono()), "hello");

    assert!(
        matches!(exchange, Exchange::NotSent { too_late: true, .. }),
        "{exchange:?}"
    );
    assert_eq!(received, "");
}

#[test]
fn a_panic_after_the_first_byte_is_an_unknown_outcome() {
    struct Panicking;
    impl Read for Panicking {
        fn read(&mut self, _: &mut [u8]) -> std::io::Result<usize> {
            std::panic::resume_unwind(Box::new("as a library might"))
        }
    }

    let (exchange, received) = post(None, SendBody::from_owned_reader(Panicking));

    assert!(matches!(exchange, Exchange::Unknown { .. }), "{exchange:?}");
    assert!(received.starts_with("POST /send"), "{received}");
}
