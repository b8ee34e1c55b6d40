//! A response's `Date` header as evidence about our clock. `src/base/clock/witnesses.rs` weighs it.

use std::net::{IpAddr, UdpSocket};
use std::sync::PoisonError;
use std::time::Instant;

use http::Uri;

use super::{Answer, Client};
use crate::base::clock::{self, Role};
use crate::net::pace::http_date_ms;

impl Client {
    /// Marks a client whose server is no destination.
    pub(crate) fn with_role(mut self, role: Role) -> Self {
        self.role = Some(role);
        self
    }

    /// Marks a client whose owner passes each response to [`Client::hear_destination`]. Only an
    /// adapter can tell a denial, which may have any status.
    pub(crate) fn for_adapter(mut self) -> Self {
        self.role = None;
        self
    }

    pub(crate) fn hear_destination(&self, url: &str, answer: &Answer, is_denial: bool) {
        let role = if is_denial {
            Role::Denial
        } else {
            Role::Destination
        };
        self.compare_clocks(url, answer, role);
    }

    pub(super) fn compare_clocks(&self, url: &str, answer: &Answer, role: Role) {
        let Some(date_ms) = date_of(answer, role) else {
            return;
        };
        let agrees = clock::agrees_with(date_ms);
        // It must not make the server's first real agreement look like a repetition.
        if agrees && role == Role::Denial {
            return;
        }
        if !self.has_news(url, answer, agrees) {
            return;
        }

        let Some(server) = self.witness(url) else {
            return;
        };
        if agrees && role.can_vouch() {
            clock::note_comparison(true);
        }
        // A cache keeps the `Date` of the original response.
        if answer.header("age").is_none() {
            clock::hear(&server, role, date_ms);
        }
    }

    /// False if a server agrees once more with a clock that is confirmed. That is the usual case,
    /// and telling whether it is another machine takes system calls.
    fn has_news(&self, url: &str, answer: &Answer, agrees: bool) -> bool {
        let server = url.split(['/', '?']).nth(2).unwrap_or_default();
        let mut agreeing = self.agreeing.lock().unwrap_or_else(PoisonError::into_inner);

        if !agrees {
            agreeing.remove(server);
            return true;
        }
        if agreeing.contains(server) {
            return !clock::is_confirmed();
        }
        if answer.header("age").is_none() {
            agreeing.insert(server.to_owned());
        }
        true
    }

    /// The URL's server as `host:port`, if it has a clock of its own.
    fn witness(&self, url: &str) -> Option<String> {
        let server = server_of(url)?;
        let (host, _) = server.rsplit_once(':')?;

        let is_witness =
            self.is_another_machine(host, &server) == Some(true) || clock::is_set_by_a_test();
        is_witness.then_some(server)
    }

    /// Whether the host is another machine, if that is known. A receiver on this machine reads our
    /// own clock, and always agrees.
    fn is_another_machine(&self, host: &str, server: &str) -> Option<bool> {
        if self.proxy.is_some() {
            // Only the proxy resolves the name.
            let address = host.trim_matches(['[', ']']).parse();
            return Some(host != "localhost" && !address.is_ok_and(is_own_address));
        }

        let addresses = self.resolver.addresses(server, Instant::now())?.ok()?;
        Some(!addresses.iter().any(|address| is_own_address(address.ip())))
    }
}

/// The name of a URL's server as a witness: `host:port`.
pub(crate) fn server_of(url: &str) -> Option<String> {
    let uri: Uri = url.parse().ok()?;
    let is_https = uri.scheme_str() == Some("https");
    let port = uri.port_u16().unwrap_or(if is_https { 443 } else { 80 });
    Some(format!("{}:{port}", uri.host()?))
}

/// The `Date` of a success or a denial. Any other error may be the page of a proxy.
fn date_of(answer: &Answer, role: Role) -> Option<i64> {
    let counts = role == Role::Denial || (200..300).contains(&answer.status);
    http_date_ms(answer.header("date").filter(|_| counts)?)
}

/// Whether the address belongs to this machine: only such an address can be bound. Nothing is sent.
pub(crate) fn is_own_address(address: IpAddr) -> bool {
    address.is_loopback() || UdpSocket::bind((address, 0)).is_ok()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::net::client::ClientSettings;

    fn client() -> Client {
        Client::new(&ClientSettings {
            timeout: Duration::ZERO,
            connect_timeout: Duration::ZERO,
            keep_alive: Duration::ZERO,
            idle_max: 0,
            ca_file: None,
            // No name is resolved behind a proxy, and this test makes no request.
            proxy: Some("http://127.0.0.1:1".into()),
        })
        .unwrap()
    }

    #[test]
    fn only_a_success_from_another_machine_tells_the_time() {
        let client = client();

        for (url, status, expected) in [
            ("https://a.example/send?key=1", 200, Some("a.example:443")),
            ("http://a.example:8080", 204, Some("a.example:8080")),
            ("https://a.example", 302, None),
            ("https://a.example", 503, None),
            ("http://127.0.0.1", 200, None),
            ("http://localhost", 200, None),
        ] {
            let answer = Answer {
                headers: vec![("date".into(), "Thu, 01 Jan 1970 00:00:01 GMT".into())],
                ..Answer::for_tests(status, "")
            };
            let testimony = date_of(&answer, Role::Destination).zip(client.witness(url));
            let expected = expected.map(|server| (1_000, server.to_owned()));
            assert_eq!(testimony, expected, "{url} {status}");
        }
    }

    #[test]
    fn a_server_counts_as_agreeing_until_it_differs_and_never_through_a_cache() {
        let client = client();

        for (agrees, header, remembered) in [(true, "age", 0), (true, "a", 1), (false, "a", 0)] {
            let answer = Answer {
                headers: vec![(header.into(), "0".into())],
                ..Answer::for_tests(200, "")
            };
            assert!(client.has_news("https://a.example/", &answer, agrees));
            assert_eq!(client.agreeing.lock().unwrap().len(), remembered);
        }
    }
}
