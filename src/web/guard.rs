//! Access control for the loopback listener. The Unix socket relies on its file mode.

use std::net::SocketAddr;

use onceward_wire::{Answer, Head};

use super::page;
use crate::config::{Secret, Settings};
use crate::operations::access::page::digest_of;

#[derive(Clone)]
pub(super) struct Token {
    address: SocketAddr,
    /// The API token. Without one, only the routes that need none are served, such as reports.
    token: Option<Secret>,
}

impl Token {
    pub(super) fn new(address: SocketAddr, token: Option<Secret>) -> Self {
        Self { address, token }
    }

    /// Admits a request, or returns the error response. After a reload, the token is that of
    /// `reloaded`.
    pub(super) fn admits(&self, head: &Head, reloaded: Option<&Settings>) -> Result<(), Answer> {
        // Vendors post reports through a proxy, under any host name. The adapter authenticates
        // them.
        if head.path().starts_with("/v1/reports/") {
            return Ok(());
        }

        // A foreign web page in a local browser can send requests here. Its name is then in Origin,
        // or in Host (DNS rebinding).
        let origin = head
            .header("Origin")
            .map(|origin| origin.trim_start_matches("http://"));
        let has_our_host = head.header("Host").is_some_and(|host| self.is_us(host));
        if !has_our_host || !origin.is_none_or(|host| self.is_us(host)) {
            let text = "The Host header does not match this listener's address. \
                        Behind a proxy, set [listen] public_url and forward the Host header unchanged.\n";
            return Err(Answer::text(421, text));
        }

        // The page has logins of its own.
        if page::takes(head) || matches!(head.path(), "/healthz" | "/readyz") {
            return Ok(());
        }

        let given = head
            .header("Authorization")
            .and_then(|text| text.strip_prefix("Bearer "));
        let token = reloaded.map_or(&self.token, |settings| &settings.listen.token);
        if let Some(given) = given
            && let Some(token) = token
            && (token.is(given) || head.path() == "/metrics" && metrics_token(token).is(given))
        {
            return Ok(());
        }

        let text = "Authentication required. Send the header `Authorization: Bearer TOKEN`, with the token from [listen] in the settings.\n";
        Err(Answer::text(401, text).header("WWW-Authenticate", "Bearer"))
    }

    /// Whether a host name can only mean this machine. The port is ignored, because an ssh tunnel
    /// changes it.
    fn is_us(&self, host: &str) -> bool {
        let name = match host.rsplit_once(':') {
            Some((name, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => name,
            _ => host,
        };

        let own = self.address.ip().to_string();
        ["localhost", "127.0.0.1", "[::1]", &own]
            .iter()
            .any(|known| known.eq_ignore_ascii_case(name))
    }
}

/// A token that reads only the metrics, so that Prometheus cannot send messages. It is derived, and
/// therefore needs no setting.
fn metrics_token(token: &Secret) -> Secret {
    Secret::new(digest_of(&format!("metrics {}", token.reveal())))
}
