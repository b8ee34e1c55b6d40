//! Who may ask over the loopback address. Whoever reaches the unix socket was let in by its file mode.

use std::net::SocketAddr;

use onceward_wire::{Answer, Head};

use super::page;
use crate::config::Secret;

/// The token of `[listen]`, and the address that it guards.
#[derive(Clone)]
pub struct Token {
    address: SocketAddr,
    /// Without one only what is open to everybody is answered: reports, for example.
    token: Option<Secret>,
}

impl Token {
    /// For this address.
    pub fn new(address: SocketAddr, token: Option<Secret>) -> Self {
        Self { address, token }
    }

    /// Lets a request in, or says why not.
    pub fn admits(&self, head: &Head) -> Result<(), Answer> {
        // Vendors post reports through a proxy, under any name; the secret in their path is checked with the report.
        if head.path().starts_with("/v1/reports/") {
            return Ok(());
        }
        // A page of a stranger, open in a browser on this machine, can send requests here: then Origin names the stranger,
        // or Host does (DNS rebinding).
        let origin = head.header("Origin").map(|origin| origin.trim_start_matches("http://"));
        if !head.header("Host").is_some_and(|host| self.is_us(host))
            || !origin.is_none_or(|host| self.is_us(host))
        {
            let text = "The Host header does not match this listener's address. \
                        Behind a proxy, set [listen] public_url and forward the Host header unchanged.\n";
            return Err(Answer::text(421, text));
        }
        // The page has logins of its own.
        if page::is_at(head.path()) || matches!(head.path(), "/healthz" | "/readyz") {
            return Ok(());
        }
        let given = head.header("Authorization").and_then(|text| text.strip_prefix("Bearer "));
        if given.zip(self.token.as_ref()).is_some_and(|(given, token)| token.is(given)) {
            return Ok(());
        }
        let text = "Authentication required. Send the header `Authorization: Bearer TOKEN`, with the token from [listen] in the settings.\n";
        Err(Answer::text(401, text).header("WWW-Authenticate", "Bearer"))
    }

    /// Whether a name can only mean this machine. Its port may be another one: that of an ssh tunnel.
    fn is_us(&self, host: &str) -> bool {
        let name = match host.rsplit_once(':') {
            Some((name, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => name,
            _ => host,
        };
        let own = self.address.ip().to_string();
        ["localhost", "127.0.0.1", "[::1]", &own].iter().any(|known| known.eq_ignore_ascii_case(name))
    }
}
