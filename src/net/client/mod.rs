//! The HTTP client. It makes one request per call, and reports whether any of it was sent.
//!
//! After a failed call, a retry is safe only if the vendor cannot have the request. An error cannot
//! prove that: the same reset or timeout can occur before or after the request, for example on an
//! idle connection that the server has just closed. So the client decides by the number of request
//! bytes that were handed to a connection, which `guard.rs` counts before each write. The error
//! only chooses the text of the reason.
//!
//! | The call ended with | Bytes counted | [`Exchange`] |
//! |---|---|---|
//! | a complete response, with any status | | `Answered`, which the adapter classifies |
//! | an error or a panic | none | `NotSent`, with a `NotSentProof` |
//! | an error or a panic | one or more | `Unknown` |
//!
//! DNS, the TCP connection, a proxy's CONNECT and the TLS handshake all precede the first counted
//! byte, so a failure in any of them is `NotSent`.
//!
//! # Invariants
//!
//! - **Only a count of zero proves that nothing was sent.** The client creates a `NotSentProof`
//!   only before it calls ureq, or after it has read that count. The count may be too high, but
//!   never too low.
//! - **A call makes at most one request.** The client never retries or follows a redirect, and the
//!   guard refuses a second request even if ureq attempts one.
//! - **A request begins before its deadline or not at all.** The guard checks `begin_before` at the
//!   first write, because connecting may take seconds.
//! - **Only the settings choose a proxy.** Proxy environment variables are ignored.
//! - **A proxy is always a tunnel,** also for plain HTTP. One that forwards a request could repeat
//!   it, and its own error would pass for the vendor's response.

mod addresses;
mod answer;
mod ca_file;
pub(crate) mod certificate;
mod client_auth;
pub(crate) mod date;
mod framing;
mod guard;
mod joining;
mod reasons;
mod resolver;
pub(crate) mod tls;
mod verifier;

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use ureq::http::{Method, Request, Uri};
use ureq::{Agent, AsSendBody, Error, Proxy, ProxyProtocol};

use self::addresses::Dialler;
pub(crate) use self::answer::Answer;
use self::certificate::ClientCertificate;
pub(crate) use self::client_auth::Demand;
use self::guard::{Call, Guard};
pub(crate) use self::reasons::tls_reason;
use self::resolver::CachedResolver;
use self::tls::{HandshakeFailed, Tls};
use crate::base::clock::{self, Role};
use crate::base::name_lookup;
use crate::model::message::{NotSentProof, Timing};
use crate::model::reason::ReasonCode;

/// Maximum size of a response body. A vendor's typical response has a few hundred bytes.
pub const ANSWER_BYTES_MAX: u64 = 256 * 1024;
/// Maximum size of a response's headers. Must fit in `BUFFER_BYTES`, or ureq reports a disconnect
/// instead.
const ANSWER_HEAD_BYTES_MAX: usize = 16 * 1024;
const BUFFER_BYTES: usize = 32 * 1024;

/// How many of a host's addresses a probe tries, if their handshakes fail.
const PROBED_ADDRESSES_MAX: u32 = 3;

const USER_AGENT: &str = concat!("onceward/", env!("CARGO_PKG_VERSION"));
const BUG: &str = "the HTTP client failed; this is a bug, please report it";
/// The end of the text that [`Client::connect_only`] returns.
pub(crate) const NO_REQUEST: &str = "; no request was made";
/// Headers that callers may not set. A wrong length hangs the call after the headers are sent, and
/// a two-step request (`Expect`) can fail at either step.
const OWN_HEADERS: [&str; 3] = ["content-length", "transfer-encoding", "expect"];

/// The settings of a destination's client. It has no `Debug`, because the proxy's URL may contain a
/// password.
#[derive(Clone)]
pub struct ClientSettings {
    /// Timeout for the whole call, from DNS to the end of the response body.
    pub timeout: Duration,
    /// Timeout for DNS, connect and TLS together. Capped at `timeout`.
    pub connect_timeout: Duration,
    /// Maximum idle time of a reused connection. Zero disables reuse.
    pub keep_alive: Duration,
    /// Maximum number of idle connections.
    pub idle_max: usize,
    /// CA bundle; `None` = the system's.
    pub ca_file: Option<PathBuf>,
    /// Explicit proxy, with any user and password; the environment's is never used.
    pub proxy: Option<String>,
}

/// The result of one request.
#[derive(Debug)]
pub enum Exchange {
    /// No byte of the request was handed to the transport.
    NotSent {
        /// Contains no URL and no body.
        reason: String,
        /// The evidence.
        proof: NotSentProof,
        /// Whether the cause is that the `begin_before` deadline had passed.
        too_late: bool,
    },
    /// A complete response.
    Answered(Answer),
    /// The server may have received the request.
    Unknown {
        /// The status, if its line was read.
        status: Option<u16>,
        /// What went wrong.
        reason: String,
    },
}

/// One destination's HTTP client, shared by its workers.
pub struct Client {
    settings: ClientSettings,
    proxy: Option<Proxy>,
    dialler: Dialler,
    resolver: CachedResolver,
    /// ureq's client, built on first use. It is rebuilt after a panic inside ureq, which may poison
    /// the lock of its pool.
    agent: Mutex<Option<Agent>>,
    answer_bytes_max: u64,
    /// The timeout for DNS, connect and TLS together. Only a slow lookup takes it beyond the setting.
    timeout_with_lookup: Duration,
    /// What a response's `Date` counts as. `None` if an adapter decides that for each response.
    role: Option<Role>,
    /// The servers whose last `Date` has agreed with our clock.
    agreeing: Mutex<BTreeSet<String>>,
}

/// The server of a URL, as texts for the operator describe it.
struct Peer {
    secure: bool,
    /// `host:port` without credentials, path or query, and the proxy if there is one.
    name: String,
}

/// A connection that a probe has made.
pub(crate) struct Probed {
    /// For the operator.
    pub(crate) text: String,
    pub(crate) demand: Demand,
}

impl Client {
    /// Opens no connection. Fails on an unreadable or empty CA file, or an invalid proxy. The
    /// system's CA store is read only for `https`.
    pub fn new(settings: &ClientSettings) -> Result<Self, String> {
        Self::build(settings, None)
    }

    /// Like [`Client::new`], for a server that may demand a certificate. Even the first request
    /// waits for that server's verdict on ours, or on the lack of one.
    pub(crate) fn with_certificate(
        settings: &ClientSettings,
        certificate: Option<ClientCertificate>,
    ) -> Result<Self, String> {
        let client = Self::build(settings, certificate)?;
        client.dialler.tls.client_auth.doubt();
        Ok(client)
    }

    fn build(
        settings: &ClientSettings,
        certificate: Option<ClientCertificate>,
    ) -> Result<Self, String> {
        Ok(Self {
            proxy: settings.proxy.as_deref().map(read_proxy).transpose()?,
            settings: settings.clone(),
            dialler: Dialler::new(Tls::new(settings.ca_file.as_deref(), certificate)?),
            resolver: CachedResolver::default(),
            agent: Mutex::default(),
            answer_bytes_max: ANSWER_BYTES_MAX,
            timeout_with_lookup: settings.connect_timeout.min(settings.timeout),
            role: Some(Role::Destination),
            agreeing: Mutex::default(),
        })
    }

    /// Sets the size limit of response bodies, for long lists.
    pub fn with_answers_up_to(mut self, bytes: u64) -> Self {
        self.answer_bytes_max = bytes;
        self
    }

    /// If the connect timeout is still this default, allows time for a retry of the system's resolver.
    /// TCP and TLS get no more time, because it would be missing for the response.
    pub(crate) fn with_lookup_retry(mut self, default: Option<Duration>) -> Self {
        if default == Some(self.settings.connect_timeout) {
            self.timeout_with_lookup =
                name_lookup::connect_timeout(self.settings.timeout, self.connect_timeout());
        }
        self
    }

    /// Makes one POST, without redirects or retries.
    ///
    /// If `headers` has `Content-Length`, `Transfer-Encoding` or `Expect`, nothing is sent.
    pub fn post_once(
        &self,
        url: &str,
        headers: &[(&str, &str)],
        body: &[u8],
    ) -> (Exchange, Timing) {
        self.post_before(None, url, headers, body)
    }

    /// Like [`Client::post_once`], but sends nothing unless the first byte can leave before
    /// `begin_before`. Connecting may take seconds.
    pub fn post_before(
        &self,
        begin_before: Option<Instant>,
        url: &str,
        headers: &[(&str, &str)],
        body: &[u8],
    ) -> (Exchange, Timing) {
        self.exchange(begin_before, Method::POST, url, headers, body)
    }

    /// Makes one GET under the same rules. For queries, never for a message.
    pub fn get_once(&self, url: &str, headers: &[(&str, &str)]) -> (Exchange, Timing) {
        self.exchange(None, Method::GET, url, headers, ())
    }

    /// Opens a new connection, including any proxy and TLS handshake, and closes it without a
    /// request. Returns a text for the operator.
    pub fn connect_only(&self, url: &str) -> Result<String, String> {
        self.probe(url).map(|probed| probed.text)
    }

    /// Like [`Client::connect_only`], and also tells whether the server asked for a certificate.
    pub(crate) fn probe(&self, url: &str) -> Result<Probed, String> {
        let peer = self.peer(url)?;
        self.check_certificate(&peer)?;

        // `check` has a new client, which does not know yet which addresses work.
        let mut tries_left = PROBED_ADDRESSES_MAX;
        let took = loop {
            tries_left -= 1;
            match self.connect(url) {
                Ok(took) => break took,
                Err(Some(error)) if tries_left > 0 && has_untried_address(&error) => {}
                Err(Some(error)) => return Err(self.unsent_reason(&error, &peer)),
                Err(None) => return Err(ReasonCode::Internal.with(BUG)),
            }
        };

        let how = if peer.secure {
            "connected with TLS"
        } else {
            "connected (no TLS)"
        };
        let took = reasons::format_duration(took);
        Ok(Probed {
            text: format!("{how}: {} in {took}{NO_REQUEST}", peer.name),
            demand: client_auth::last_demand(),
        })
    }

    /// Connects once, and returns the time that it took. There is no error if ureq has panicked, or
    /// has returned without writing.
    fn connect(&self, url: &str) -> Result<Duration, Option<Error>> {
        // A new agent, because reusing an idle connection would prove nothing.
        let agent = self.build_agent();
        let call = Call::begin_probe(self.timeout_with_lookup);
        call.limit_after_lookup(self.connect_timeout());
        let result = catch_unwind(AssertUnwindSafe(|| agent.get(url).call()));

        // The guard refuses a probe's first write, which ureq attempts only once it is connected.
        if call.record().refused > 0 {
            return Ok(call.begun.elapsed());
        }
        Err(result.ok().and_then(Result::err))
    }

    /// Fails if the client certificate has expired, also while a connection is still open.
    fn check_certificate(&self, peer: &Peer) -> Result<(), String> {
        match &self.dialler.tls.client_auth.certificate {
            Some(certificate) if peer.secure => certificate
                .check_period(clock::wall_ms())
                .map_err(|why| ReasonCode::TlsFailed.with(why)),
            _ => Ok(()),
        }
    }

    /// Makes one request, and classifies it by the table at the top of this module.
    fn exchange(
        &self,
        begin_before: Option<Instant>,
        method: Method,
        url: &str,
        headers: &[(&str, &str)],
        body: impl AsSendBody,
    ) -> (Exchange, Timing) {
        // ureq has not been called yet, so these failures have sent nothing.
        let peer = match self.peer(url) {
            Ok(peer) => peer,
            Err(reason) => return (not_sent(reason), Timing::default()),
        };
        if let Err(reason) = check_headers(headers).and_then(|()| self.check_certificate(&peer)) {
            return (not_sent(reason), Timing::default());
        }

        let agent = self.agent();
        let call = Call::begin(self.timeout_with_lookup);
        call.limit_after_lookup(self.connect_timeout());
        call.begin_before(begin_before);
        let mut status = None;
        // This also covers reading the body, where a panic is an unknown outcome.
        let result = catch_unwind(AssertUnwindSafe(|| {
            let mut request = Request::builder().method(method).uri(url);
            for (name, value) in headers {
                request = request.header(*name, *value);
            }

            let mut response = agent.run(request.body(body)?)?;
            status = Some(response.status().as_u16());
            answer::read(&mut response, self.answer_bytes_max)
        }));

        // Dropping the call clears its record, so the record is read first.
        let wire = call.record();
        let timing = call.timing();
        drop(call);

        let exchange = match result {
            Ok(Ok(answer)) => {
                if let Some(role) = self.role {
                    self.compare_clocks(url, &answer, role);
                }
                Exchange::Answered(answer)
            }
            Ok(Err(_)) if wire.attempted == 0 && wire.too_late => Exchange::NotSent {
                reason: ReasonCode::TooLate.with("the request could not start in time"),
                proof: NotSentProof::vendor_only(),
                too_late: true,
            },
            Ok(Err(error)) if wire.attempted == 0 => not_sent(self.unsent_reason(&error, &peer)),
            Ok(Err(error)) => {
                // The cause may be a late refusal of the client certificate.
                self.dialler.tls.client_auth.doubt();
                Exchange::Unknown {
                    status,
                    reason: reasons::unknown(&error, status, self.settings.timeout),
                }
            }
            Err(_) => {
                // ureq panicked. The next call builds a new agent.
                *self.agent.lock().unwrap_or_else(PoisonError::into_inner) = None;
                let reason = ReasonCode::Internal.with(BUG);
                if wire.attempted == 0 {
                    not_sent(reason)
                } else {
                    Exchange::Unknown { status, reason }
                }
            }
        };

        (exchange, timing)
    }

    fn unsent_reason(&self, error: &Error, peer: &Peer) -> String {
        let timeout = match error {
            Error::Timeout(ureq::Timeout::Resolve) => self.timeout_with_lookup,
            _ => self.connect_timeout(),
        };
        reasons::unsent(error, &peer.name, self.proxy.is_some(), timeout)
    }

    fn connect_timeout(&self) -> Duration {
        self.settings.connect_timeout.min(self.settings.timeout)
    }

    /// Validates the URL, and names its server.
    fn peer(&self, url: &str) -> Result<Peer, String> {
        let invalid = |what: &str| {
            ReasonCode::Misconfigured.with(format_args!("{what}; check `url` in the settings"))
        };

        let uri: Uri = url.parse().map_err(|_| invalid("invalid URL"))?;
        let secure = match uri.scheme_str() {
            Some("https") => true,
            Some("http") => false,
            _ => return Err(invalid("the URL must start with http:// or https://")),
        };

        let host = uri.host().filter(|host| !host.is_empty());
        let host = host.ok_or_else(|| invalid("the URL has no host"))?;

        let port = uri.port_u16().unwrap_or(if secure { 443 } else { 80 });
        let mut name = format!("{host}:{}", port);
        if let Some(proxy) = &self.proxy {
            name.push_str(&format!(
                " through the proxy {}:{}",
                proxy.host(),
                proxy.port()
            ));
        }

        Ok(Peer { secure, name })
    }

    fn agent(&self) -> Agent {
        let mut agent = self.agent.lock().unwrap_or_else(PoisonError::into_inner);
        // An `Agent` is a few `Arc`s; the lock is not held during the call.
        agent.get_or_insert_with(|| self.build_agent()).clone()
    }

    fn build_agent(&self) -> Agent {
        let settings = &self.settings;
        let idle_max = if settings.keep_alive.is_zero() {
            0
        } else {
            settings.idle_max
        };

        let config = Agent::config_builder()
            // Explicit even when `None`: the default would be the environment's.
            .proxy(self.proxy.clone())
            .max_redirects(0)
            .http_status_as_error(false)
            .user_agent(USER_AGENT)
            .accept_encoding("identity")
            .max_response_header_size(ANSWER_HEAD_BYTES_MAX)
            .input_buffer_size(BUFFER_BYTES)
            .output_buffer_size(BUFFER_BYTES)
            .max_idle_connections(idle_max)
            .max_idle_connections_per_host(idle_max)
            .max_idle_age(settings.keep_alive)
            .timeout_global(Some(settings.timeout))
            .timeout_resolve(Some(self.timeout_with_lookup))
            .timeout_connect(Some(self.timeout_with_lookup))
            .build();

        Agent::with_parts(
            config,
            Guard::new(self.dialler.clone()),
            self.resolver.clone(),
        )
    }
}

fn has_untried_address(error: &Error) -> bool {
    matches!(error, Error::Other(why)
        if why.downcast_ref().is_some_and(|failure: &HandshakeFailed| failure.has_untried_address))
}

/// Refuses the headers in `OWN_HEADERS`.
fn check_headers(headers: &[(&str, &str)]) -> Result<(), String> {
    for (name, _) in headers {
        if OWN_HEADERS.contains(&name.to_ascii_lowercase().as_str()) {
            return Err(ReasonCode::Misconfigured.with(format_args!(
                "the header {name} is set automatically; remove it from the settings"
            )));
        }
    }

    Ok(())
}

/// Creates the proof that nothing was sent. Callers must have checked that `attempted` is zero, or
/// must not have called ureq yet.
fn not_sent(reason: String) -> Exchange {
    Exchange::NotSent {
        reason,
        proof: NotSentProof::vendor_only(),
        too_late: false,
    }
}

fn read_proxy(text: &str) -> Result<Proxy, String> {
    // The error does not quote the text, which may contain a password.
    let invalid = || {
        "the proxy must be given as http://HOST:PORT or https://HOST:PORT; check `proxy`".to_owned()
    };
    let proxy = Proxy::new(text).map_err(|_| invalid())?;

    // ureq would silently bypass a SOCKS proxy, because that feature is not compiled in.
    if !matches!(proxy.protocol(), ProxyProtocol::Http | ProxyProtocol::Https) {
        return Err(invalid());
    }

    // Only the builder can ask for a tunnel.
    let mut tunnel = Proxy::builder(proxy.protocol())
        .host(proxy.host())
        .port(proxy.port())
        .force_tunnel(true);
    if let Some(user) = proxy.username() {
        tunnel = tunnel.username(user);
    }
    if let Some(password) = proxy.password() {
        tunnel = tunnel.password(password);
    }
    tunnel.build().map_err(|_| invalid())
}

#[cfg(test)]
mod tests;
