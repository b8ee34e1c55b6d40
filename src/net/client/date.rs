//! A response's `Date` header as evidence that our clock is right. A `Date` that disagrees proves
//! nothing, since the vendor's clock may be the wrong one.

use std::net::{IpAddr, UdpSocket};
use std::time::Instant;

use http::Uri;

use super::{Answer, Client};
use crate::base::clock;
use crate::net::pace::http_date_ms;

/// The largest difference at which the clocks agree. The header has whole seconds, and the response
/// takes time to arrive.
const TOLERANCE_MS: u64 = 30_000;

impl Client {
    /// Confirms our clock if a successful response from another machine agrees with it.
    pub(super) fn compare_clocks(&self, url: &str, answer: &Answer) {
        // An error page may come from a proxy on this machine.
        if !(200..300).contains(&answer.status) || clock::is_confirmed() {
            return;
        }

        let now = clock::now();
        let agrees = answer
            .header("date")
            .and_then(http_date_ms)
            .is_some_and(|ms| ms.abs_diff(now.ms) <= TOLERANCE_MS);
        if agrees && (self.is_another_machine(url) == Some(true) || clock::is_set_by_a_test()) {
            clock::compared(true);
        }
    }

    /// Whether the URL's host is another machine, if that is known. A receiver on this machine
    /// reads our own clock, and always agrees.
    fn is_another_machine(&self, url: &str) -> Option<bool> {
        let uri: Uri = url.parse().ok()?;
        let host = uri.host()?;

        if self.proxy.is_some() {
            // Only the proxy resolves the name.
            let address = host.trim_matches(['[', ']']).parse();
            return Some(host != "localhost" && !address.is_ok_and(is_own_address));
        }

        let is_https = uri.scheme_str() == Some("https");
        let port = uri.port_u16().unwrap_or(if is_https { 443 } else { 80 });
        let addresses = self
            .resolver
            .addresses(&format!("{host}:{port}"), Instant::now())?
            .ok()?;
        Some(!addresses.iter().any(|address| is_own_address(address.ip())))
    }
}

/// Whether the address belongs to this machine: only such an address can be bound. Nothing is sent.
pub(crate) fn is_own_address(address: IpAddr) -> bool {
    address.is_loopback() || UdpSocket::bind((address, 0)).is_ok()
}
