//! The HTTP client: one request for each call, and an honest account of whether any of it left.
//!
//! It follows no redirect, repeats no request, and heeds no proxy of the environment. "Not sent" means that no byte of the
//! request was handed to a connection: `guard.rs` counts them. An error alone does not tell: the same reset or timeout comes
//! before and after the request.

pub(crate) mod date;
mod guard;
mod reasons;
mod resolver;
pub mod tls;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use serde_json::Value;
use ureq::http::{Method, Request, Response, Uri, Version};
use ureq::{Agent, AsSendBody, Body, Error, Proxy, ProxyProtocol};

use self::guard::{Call, Guard};
pub(crate) use self::reasons::tls_reason;
use self::resolver::CachedResolver;
use self::tls::Tls;
use crate::base::json;
use crate::model::message::{NotSentProof, Timing};
use crate::model::reason::ReasonCode;

/// Largest answer body that is read, bytes; a vendor's answer has a few hundred.
pub const ANSWER_BYTES_MAX: u64 = 256 * 1024;
/// Largest answer head, bytes. It must fit into the buffer, or ureq reports a disconnect instead.
const ANSWER_HEAD_BYTES_MAX: usize = 16 * 1024;
/// Input and output buffer of a connection, bytes.
const BUFFER_BYTES: usize = 32 * 1024;

/// How the client names itself.
const USER_AGENT: &str = concat!("onceward/", env!("CARGO_PKG_VERSION"));
/// Ends the result of [`Client::connect_only`].
pub(crate) const NO_REQUEST: &str = "; no request was made";
/// Headers that belong to the client: a wrong length hangs the call with the head already gone, and a request
/// in two steps is two chances to be unsure.
const OWN_HEADERS: [&str; 3] = ["content-length", "transfer-encoding", "expect"];

/// How a destination's client is set up.
#[derive(Clone, Debug)]
pub struct ClientSettings {
    /// Whole-call bound: name, connect, TLS, send, answer, body.
    pub timeout: Duration,
    /// Bound on name + connect + TLS, at most `timeout`.
    pub connect_timeout: Duration,
    /// A kept connection is reused only while idle for less; zero = never.
    pub keep_alive: Duration,
    /// At most this many idle connections are kept (the destination's threads).
    pub idle_max: usize,
    /// CA bundle; `None` = the system's.
    pub ca_file: Option<PathBuf>,
    /// Explicit proxy; the environment's is never used.
    pub proxy: Option<String>,
}

/// What one exchange came to.
#[derive(Debug)]
pub enum Exchange {
    /// No byte of the request was handed to the transport.
    NotSent {
        /// For people: no url, no body.
        reason: String,
        /// The evidence.
        proof: NotSentProof,
        /// The moment until which it had to begin had passed.
        too_late: bool,
    },
    /// A whole answer.
    Answered(Answer),
    /// Anything else: the request may be there.
    Unknown {
        /// The status, if its line was read.
        status: Option<u16>,
        /// For people.
        reason: String,
    },
}

/// A whole HTTP answer.
#[derive(Debug)]
pub struct Answer {
    /// Status code.
    pub status: u16,
    /// The body, at most [`ANSWER_BYTES_MAX`] (unless the client was made for lists).
    pub body: Vec<u8>,
    /// Its length was given by Content-Length or chunks and kept; if not, the end is not proven.
    pub framed: bool,
    /// Names in lower case.
    pub headers: Vec<(String, String)>,
}

impl Answer {
    /// The body, if it is JSON that is whole. An object or a list ends with its bracket; of a number without a proven end there
    /// may be more.
    pub fn json(&self) -> Option<Value> {
        json::strict(&self.body).filter(|json| self.framed || json.is_object() || json.is_array())
    }

    /// The first header of that name.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value.trim())
    }
}

/// One destination's HTTP client; shared by its threads.
pub struct Client {
    settings: ClientSettings,
    proxy: Option<Proxy>,
    tls: Tls,
    resolver: CachedResolver,
    /// Built anew after a panic inside ureq: its pool's lock may be poisoned.
    agent: Mutex<Option<Agent>>,
    answer_bytes_max: u64,
}

/// Where a call goes, as far as people may read it.
struct FarEnd {
    secure: bool,
    /// `host:port` without credentials, path or query, and the proxy if there is one.
    name: String,
}

impl Client {
    /// Builds the client; fails on an unreadable or empty CA file or a bad proxy. The system's CA store is read
    /// only when an `https` url is used, so plain HTTP needs none. Opens no connection.
    pub fn new(settings: &ClientSettings) -> Result<Self, String> {
        Ok(Self {
            proxy: settings.proxy.as_deref().map(read_proxy).transpose()?,
            settings: settings.clone(),
            tls: Tls::new(settings.ca_file.as_deref())?,
            resolver: CachedResolver::default(),
            agent: Mutex::default(),
            answer_bytes_max: ANSWER_BYTES_MAX,
        })
    }

    /// Reads answers of up to this many bytes; for lists, which are longer than answers to a message.
    pub fn with_answers_up_to(mut self, bytes: u64) -> Self {
        self.answer_bytes_max = bytes;
        self
    }

    /// POSTs once. Never follows, never retries, refuses a second request within the call.
    ///
    /// `Content-Length` is set here; a caller's own, like `Transfer-Encoding` and `Expect`, is refused unsent.
    pub fn post_once(&self, url: &str, headers: &[(&str, &str)], body: &[u8]) -> (Exchange, Timing) {
        self.post_before(None, url, headers, body)
    }

    /// As [`Client::post_once`], unless the first byte of the request could not leave before `begin_before`: look-up,
    /// connect and TLS may take seconds.
    pub fn post_before(
        &self,
        begin_before: Option<Instant>,
        url: &str,
        headers: &[(&str, &str)],
        body: &[u8],
    ) -> (Exchange, Timing) {
        self.exchange(begin_before, Method::POST, url, headers, body)
    }

    /// GETs once, under the same rules; for reading from a vendor (reports, probes), never for a message.
    pub fn get_once(&self, url: &str, headers: &[(&str, &str)]) -> (Exchange, Timing) {
        self.exchange(None, Method::GET, url, headers, ())
    }

    /// A harmless probe: looks the name up, connects on a new connection (through the proxy, if set), shakes
    /// hands over TLS for `https`, and hangs up without a request byte. Both texts are for people.
    pub fn connect_only(&self, url: &str) -> Result<String, String> {
        let far_end = self.far_end(url)?;
        // A fresh agent: an idle connection of the real one would prove nothing.
        let agent = self.build_agent();
        let call = Call::begin(self.connect_timeout(), true);
        let result = catch_unwind(AssertUnwindSafe(|| agent.get(url).call()));
        let (wire, took) = (call.record(), call.begun.elapsed());
        drop(call);
        match result {
            _ if wire.refused > 0 => {
                let how = if far_end.secure { "connected with TLS" } else { "connected (no TLS)" };
                Ok(format!("{how}: {} in {}{NO_REQUEST}", far_end.name, reasons::spoken(took)))
            }
            Ok(Err(error)) => Err(self.unsent_reason(&error, &far_end)),
            Ok(Ok(_)) => Err(ReasonCode::Internal
                .with("the HTTP client ended the probe without a connection; please report this")),
            Err(_) => {
                Err(ReasonCode::Internal.with("the HTTP client failed; this is a bug, please report it"))
            }
        }
    }

    fn exchange(
        &self,
        begin_before: Option<Instant>,
        method: Method,
        url: &str,
        headers: &[(&str, &str)],
        body: impl AsSendBody,
    ) -> (Exchange, Timing) {
        let ready = self.far_end(url).and_then(|far_end| {
            match headers.iter().find(|(name, _)| OWN_HEADERS.contains(&name.to_ascii_lowercase().as_str())) {
                Some((name, _)) => Err(ReasonCode::Misconfigured.with(format_args!(
                    "the header {name} is set automatically; remove it from the settings"
                ))),
                None => Ok((self.agent(), far_end)),
            }
        });
        let (agent, far_end) = match ready {
            Ok(ready) => ready,
            Err(reason) => return (not_sent(reason), Timing::default()),
        };

        let call = Call::begin(self.connect_timeout(), false);
        call.begin_before(begin_before);
        let mut status = None;
        // The body is read inside too: a panic there has a request behind it like any other loss.
        let result = catch_unwind(AssertUnwindSafe(|| {
            let request = Request::builder().method(method).uri(url);
            let request =
                headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
            let mut response = agent.run(request.body(body)?)?;
            status = Some(response.status().as_u16());
            read_answer(&mut response, self.answer_bytes_max)
        }));
        let (wire, timing) = (call.record(), call.timing());
        drop(call);

        let exchange = match result {
            Ok(Ok(answer)) => {
                self.compare_clocks(url, &answer);
                Exchange::Answered(answer)
            }
            Ok(Err(_)) if wire.attempted == 0 && wire.too_late => Exchange::NotSent {
                reason: ReasonCode::TooLate.with("the request could not start in time"),
                proof: NotSentProof::vendor_only(),
                too_late: true,
            },
            Ok(Err(error)) if wire.attempted == 0 => not_sent(self.unsent_reason(&error, &far_end)),
            Ok(Err(error)) => {
                Exchange::Unknown { status, reason: reasons::unknown(&error, status, self.settings.timeout) }
            }
            Err(_) => {
                *self.agent.lock().unwrap_or_else(PoisonError::into_inner) = None;
                let reason =
                    ReasonCode::Internal.with("the HTTP client failed; this is a bug, please report it");
                if wire.attempted == 0 { not_sent(reason) } else { Exchange::Unknown { status, reason } }
            }
        };
        (exchange, timing)
    }

    fn unsent_reason(&self, error: &Error, far_end: &FarEnd) -> String {
        reasons::unsent(error, &far_end.name, self.proxy.is_some(), self.connect_timeout())
    }

    /// Name, connect and TLS together.
    fn connect_timeout(&self) -> Duration {
        self.settings.connect_timeout.min(self.settings.timeout)
    }

    fn far_end(&self, url: &str) -> Result<FarEnd, String> {
        let uri = url
            .parse::<Uri>()
            .map_err(|_| ReasonCode::Misconfigured.with("invalid URL; check `url` in the settings"))?;
        let secure = match uri.scheme_str() {
            Some("https") => true,
            Some("http") => false,
            _ => {
                return Err(ReasonCode::Misconfigured
                    .with("the URL must start with http:// or https://; check `url` in the settings"));
            }
        };
        let host = uri.host().filter(|host| !host.is_empty());
        let host = host.ok_or_else(|| {
            ReasonCode::Misconfigured.with("the URL has no host; check `url` in the settings")
        })?;
        let mut name = format!("{host}:{}", uri.port_u16().unwrap_or(if secure { 443 } else { 80 }));
        if let Some(proxy) = &self.proxy {
            name.push_str(&format!(" through the proxy {}:{}", proxy.host(), proxy.port()));
        }
        Ok(FarEnd { secure, name })
    }

    fn agent(&self) -> Agent {
        let mut agent = self.agent.lock().unwrap_or_else(PoisonError::into_inner);
        // An `Agent` is a few `Arc`s; the lock is not held during the call.
        agent.get_or_insert_with(|| self.build_agent()).clone()
    }

    fn build_agent(&self) -> Agent {
        let settings = &self.settings;
        let idle_max = if settings.keep_alive.is_zero() { 0 } else { settings.idle_max };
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
            .timeout_resolve(Some(self.connect_timeout()))
            .timeout_connect(Some(self.connect_timeout()))
            .build();
        Agent::with_parts(config, Guard::new(self.tls.clone()), self.resolver.clone())
    }
}

/// The only place of the client that makes the proof; every caller has looked at `attempted` or not yet called ureq.
fn not_sent(reason: String) -> Exchange {
    Exchange::NotSent { reason, proof: NotSentProof::vendor_only(), too_late: false }
}

fn read_answer(response: &mut Response<Body>, bytes_max: u64) -> Result<Answer, Error> {
    let status = response.status().as_u16();
    let headers: Vec<(String, String)> = response
        .headers()
        .iter()
        .map(|(name, value)| {
            (name.as_str().to_owned(), String::from_utf8_lossy(value.as_bytes()).into_owned())
        })
        .collect();
    // ureq takes any end of the connection, a reset too, for the end of a body without a length.
    let chunked = response.version() == Version::HTTP_11
        && headers.iter().any(|(name, value)| {
            name == "transfer-encoding"
                && value.split(',').any(|word| word.trim().eq_ignore_ascii_case("chunked"))
        });
    let framed =
        chunked || matches!(status, 204 | 304) || headers.iter().any(|(name, _)| name == "content-length");
    let body = response.body_mut().with_config().limit(bytes_max).read_to_vec()?;
    Ok(Answer { status, body, framed, headers })
}

fn read_proxy(text: &str) -> Result<Proxy, String> {
    // Said without the text itself: it may carry a password.
    let bad = || "the proxy must be given as http://HOST:PORT or https://HOST:PORT; check `proxy`".to_owned();
    let proxy = Proxy::new(text).map_err(|_| bad())?;
    // A SOCKS proxy would be passed over without a word, since that feature is not compiled in.
    match proxy.protocol() {
        ProxyProtocol::Http | ProxyProtocol::Https if !proxy.host().is_empty() => Ok(proxy),
        _ => Err(bad()),
    }
}
