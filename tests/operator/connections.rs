//! More clients than the API has threads.

use std::fs::Permissions;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::fd::OwnedFd;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixStream;

use crate::support::{World, ports, wait};

const TOKEN: &str = "a-token-that-is-long-enough-for-the-api";

fn world_with_tcp() -> (World, SocketAddr) {
    let (world, address) = (World::new(), ports::reserve());
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let listen = format!("[listen]\nhttp = '{address}'\ntoken = 'file:token'");
    world.write("token", TOKEN);
    std::fs::set_permissions(world.path("token"), Permissions::from_mode(0o600)).unwrap();
    world.write("onceward.toml", &settings.replace("[listen]", &listen));
    (world, address)
}

fn send(mut stream: &UnixStream, key: &str) {
    let body = format!(r#"{{"dedup_key":"{key}","kind":"K","recipient":"a","payload":{{}}}}"#);
    let head = format!(
        "POST /v1/messages HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {TOKEN}\r\nContent-Length: {}",
        body.len()
    );
    stream
        .write_all(format!("{head}\r\n\r\n{body}").as_bytes())
        .unwrap();
}

fn response(mut stream: &UnixStream) -> String {
    let mut bytes = [0; 1024];
    let length = stream.read(&mut bytes).unwrap();
    String::from_utf8_lossy(&bytes[..length]).into_owned()
}

#[test]
fn two_hundred_requests_at_once_are_all_answered() {
    let (world, address) = world_with_tcp();
    let _agent = world.start();

    let on_socket = || UnixStream::connect(world.path("socket")).unwrap();
    let on_tcp = || OwnedFd::from(TcpStream::connect(address).unwrap()).into();
    for (name, connect) in [("socket", &on_socket as &dyn Fn() -> _), ("tcp", &on_tcp)] {
        let streams = Vec::from_iter((0..200).map(|_| connect()));
        for (number, stream) in streams.iter().enumerate() {
            send(stream, &format!("{name}{number}"));
        }

        let responses = Vec::from_iter(streams.into_iter().map(|stream| response(&stream)));
        assert!(responses.iter().all(|one| one.starts_with("HTTP/1.1 201")));
        assert!(
            responses
                .iter()
                .any(|one| one.contains("Connection: close"))
        );
    }
    wait("all are stored", || {
        world.rows("inbox", "SELECT count(*) FROM inbox") == "400"
    });
}

#[test]
fn a_request_beside_forty_idle_connections_is_answered() {
    let world = World::new();
    let _agent = world.start();
    let connect = || UnixStream::connect(world.path("socket")).unwrap();
    let _idle = Vec::from_iter((0..40).map(|_| connect()));

    let stream = connect();
    send(&stream, "late");
    assert!(response(&stream).starts_with("HTTP/1.1 201"));
}
