//! How long the bridge tries to connect. It must give up before the agent does, or the outcome would
//! be unknown.

use std::net::{TcpListener, TcpStream};
use std::path::Path;

use super::{Bridge, MESSAGE};
use crate::name_servers::with_a_dead_name_server;
use crate::support::{programs, wait};

fn free_port() -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.local_addr().unwrap().port()
}

/// Why a bridge for this broker refuses a message.
fn refusal(broker: &str) -> String {
    let listen = format!("127.0.0.1:{}", free_port());
    let program = Path::new(env!("CARGO_BIN_EXE_onceward")).with_file_name("onceward-bridge");
    let child = programs::command(program)
        .args(["--broker", "env:BROKER", "--listen", &listen])
        .env("BROKER", format!("amqp://{broker}"))
        .spawn();
    let _bridge = Bridge(child.expect("run `cargo build --package onceward-bridge` first"));
    wait("the bridge listens", || TcpStream::connect(&listen).is_ok());

    let socket = TcpStream::connect(&listen).unwrap();
    let headers = [("X-Reference", "1")];
    let (_, text) =
        onceward_wire::post(socket, "/?routing_key=orders", &headers, MESSAGE.as_bytes()).unwrap();
    String::from_utf8_lossy(&text).into_owned()
}

#[test]
#[ignore = "needs the bridge's program"]
fn a_broker_that_hangs_gets_five_seconds() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();

    let why = refusal(&silent.local_addr().unwrap().to_string());
    assert!(why.contains("did not respond within 5 s"), "{why}");
}

#[test]
#[ignore = "needs root, network namespaces, ip and the bridge's program"]
fn the_lookup_outlasts_a_dead_first_name_server() {
    with_a_dead_name_server(|| {
        let why = refusal(&format!("server.test:{}", free_port()));
        assert!(why.contains("Connection refused"), "{why}");
    });
}
