//! What the client makes of a request that it stops itself, and how it writes one.

use std::io::Read;
use std::net::TcpListener;
use std::sync::mpsc::{Receiver, Sender, channel};

use ureq::SendBody;
use ureq::unversioned::transport::{Buffers, LazyBuffers, NextTimeout, Transport};

use super::joining::Joining;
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

struct Panicking;

impl Read for Panicking {
    fn read(&mut self, _: &mut [u8]) -> std::io::Result<usize> {
        std::panic::resume_unwind(Box::new("as a library might"))
    }
}

#[test]
fn a_panic_after_the_first_byte_is_an_unknown_outcome() {
    let body = std::io::repeat(b'z').take(BUFFER_BYTES as u64);
    let (exchange, received) = post(None, SendBody::from_owned_reader(body.chain(Panicking)));

    assert!(matches!(exchange, Exchange::Unknown { .. }), "{exchange:?}");
    assert!(received.starts_with("POST /send"), "{received}");
}

#[test]
fn the_head_waits_for_the_body_and_is_not_counted_meanwhile() {
    let (exchange, received) = post(None, SendBody::from_owned_reader(Panicking));

    assert!(matches!(exchange, Exchange::NotSent { .. }), "{exchange:?}");
    assert_eq!(received, "");
}

/// A transport that notes the size of each write, and then fails or not.
#[derive(Debug)]
struct Recording {
    buffers: LazyBuffers,
    writes: Sender<usize>,
    is_broken: bool,
}

impl Transport for Recording {
    fn buffers(&mut self) -> &mut dyn Buffers {
        &mut self.buffers
    }

    fn transmit_output(&mut self, amount: usize, _: NextTimeout) -> Result<(), Error> {
        self.writes.send(amount).expect("received");
        if self.is_broken {
            return Err(Error::ConnectionFailed);
        }
        Ok(())
    }

    fn await_input(&mut self, _: NextTimeout) -> Result<bool, Error> {
        Ok(false)
    }

    fn is_open(&mut self) -> bool {
        true
    }
}

fn joining(is_broken: bool) -> (Joining, Receiver<usize>) {
    let (writes, written) = channel();
    let recording = Recording {
        buffers: LazyBuffers::new(BUFFER_BYTES, BUFFER_BYTES),
        writes,
        is_broken,
    };
    (Joining::new(recording.boxed()), written)
}

#[test]
fn a_request_takes_as_few_writes_as_the_buffer_allows_and_none_is_repeated() {
    let timeout = NextTimeout::default();
    for (parts, is_broken, expected) in [
        (&[200][..], false, &[200][..]),
        (&[200, 300], false, &[500]),
        (&[200, BUFFER_BYTES, 7], false, &[BUFFER_BYTES, 200, 7]),
        (&[200, 300], true, &[500]),
    ] {
        let (mut joining, written) = joining(is_broken);
        for part in parts {
            joining.transmit_output(*part, timeout).expect("taken");
        }

        assert_eq!(joining.await_input(timeout).is_err(), is_broken);
        joining.await_input(timeout).expect("nothing is left");
        assert_eq!(Vec::from_iter(written.try_iter()), expected);
    }
}

/// A proxy can send such input behind its response to CONNECT.
#[test]
fn a_request_does_not_wait_if_early_input_could_pass_for_its_response() {
    let (mut joining, written) = joining(false);
    joining.buffers().input_append_buf()[0] = b'H';
    joining.buffers().input_appended(1);

    let timeout = NextTimeout::default();
    joining.transmit_output(200, timeout).expect("written");
    assert_eq!(written.try_recv(), Ok(200));
}
