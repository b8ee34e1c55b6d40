//! Recognises the mock vendor on any port of this machine, without a request to any vendor.
//!
//! `onceward sandbox` holds an abstract Unix socket that is named after its address. Such a name is
//! visible in the same network namespace as a loopback port, needs no permissions, and ends with
//! its process.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{self as unix, UnixDatagram};

use ureq::http::Uri;

use super::client::date::is_own_address;

/// Marks the address as the mock vendor's, until the result is dropped.
pub(crate) fn set(address: SocketAddr) -> io::Result<UnixDatagram> {
    UnixDatagram::bind_addr(&name(address)?)
}

/// Whether a running mock vendor serves this URL. Resolves no host name.
pub(crate) fn is_on(url: &str) -> bool {
    let Ok(uri) = url.parse::<Uri>() else {
        return false;
    };

    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    let hosts: Vec<IpAddr> = match host.parse() {
        Ok(address) if is_own_address(address) => vec![address],
        _ if host == "localhost" => vec![Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()],
        _ => return false,
    };
    if uri.scheme_str() != Some("http") {
        return false;
    }

    // The mock vendor may also listen on all addresses.
    let wildcards = [Ipv4Addr::UNSPECIFIED.into(), Ipv6Addr::UNSPECIFIED.into()];
    let port = uri.port_u16().unwrap_or(80);
    let connect_to_mark =
        |host| UnixDatagram::unbound()?.connect_addr(&name(SocketAddr::new(host, port))?);
    hosts
        .into_iter()
        .chain(wildcards)
        .any(|host| connect_to_mark(host).is_ok())
}

fn name(address: SocketAddr) -> io::Result<unix::SocketAddr> {
    unix::SocketAddr::from_abstract_name(format!("onceward-sandbox {address}"))
}
