//! Ports for servers that a test starts as separate programs.

use std::net::{Ipv4Addr, SocketAddr};

use rustix::net::{self, AddressFamily, SocketFlags, SocketType};

/// A loopback address that no other test gets until this process exits. Connections are refused
/// until a server binds the address with `SO_REUSEADDR` and listens.
pub fn reserve() -> SocketAddr {
    let socket = net::socket_with(
        AddressFamily::INET,
        SocketType::STREAM,
        SocketFlags::CLOEXEC,
        None,
    )
    .expect("a socket");
    net::sockopt::set_socket_reuseaddr(&socket, true).expect("set");
    net::bind(&socket, &SocketAddr::from((Ipv4Addr::LOCALHOST, 0))).expect("a free port");
    let address = net::getsockname(&socket)
        .and_then(SocketAddr::try_from)
        .expect("an address");
    std::mem::forget(socket);
    address
}
