//! Counts request bytes before they are written to a connection. Only a count of zero proves that
//! nothing was sent.
//!
//! ureq does not say how far a failed request got, so this module sits between ureq and the
//! network:
//!
//! ```text
//! ureq --request--> Joining --> Guarded (counts or refuses) --> TLS --> TCP, or a proxy's tunnel --> vendor
//! ```
//!
//! [`Guard`] wraps ureq's proxy connector and our connector for TCP and TLS, and wraps each
//! connection that they open in a [`Guarded`]. The TLS handshake and a proxy's CONNECT happen below
//! that layer, so only the request itself is counted.
//!
//! A pooled connection outlives a call and serves many workers, so the count cannot live in the
//! connection. ureq runs a call entirely on the calling thread, so the record, a [`Wire`], is
//! thread-local. A [`Call`] resets it, the guard updates it, and the client reads it afterwards.
//!
//! # Invariants
//!
//! - **Bytes are counted before they are written.** A write that fails or panics halfway has
//!   already been counted in full. The count can therefore turn an unsent request into an unknown
//!   outcome, but never the reverse.
//! - **No request byte is written outside a call.** A thread without an active [`Call`] can neither
//!   connect nor write. If ureq ever wrote from another thread, the request would fail instead of
//!   escaping the count.
//! - **A call has one request, on one connection.** After the first counted byte, the guard refuses
//!   new connections and writes to any other connection. Once the response has begun, it refuses
//!   all writes. That stops a redirect or a retry, however ureq is configured.
//! - **`begin_before` applies only to the first byte.** Stopping a request halfway would make its
//!   outcome unknown.
//! - **A probe writes no request.** Its first write is refused, which shows that it has connected.

use std::cell::Cell;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use ureq::Error;
use ureq::unversioned::transport::{
    Buffers, ChainedConnector, ConnectProxyConnector, ConnectionDetails, Connector, NextTimeout,
    Transport,
};

use super::addresses::Dialler;
use super::framing::Mending;
use super::joining::Joining;
use crate::base::clock;
use crate::model::message::Timing;

/// A cap on the connect timeout, far above any setting. It prevents an overflow of
/// `Instant + Duration`.
const CONNECT_TIMEOUT_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// What this thread's current [`Call`] has done with its transport.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Wire {
    /// Whether a [`Call`] is running on this thread.
    active: bool,
    /// Whether the call only tests the connection. A probe ends when its first write is refused.
    probe: bool,
    /// Deadline for DNS, connect and TLS.
    connect_by: Option<Instant>,
    /// The most time that connect and TLS may take after DNS.
    after_lookup: Option<Duration>,
    /// Deadline for the first request byte.
    begin_before: Option<Instant>,
    /// Whether the first write was refused because `begin_before` had passed.
    pub(super) too_late: bool,
    /// Nesting of [`Guard::connect`]: a CONNECT proxy runs the whole chain again.
    depth: u32,
    /// Connections opened. Zero if the request reused an idle one.
    connects: u32,
    /// Request bytes, counted before the transport is called.
    pub(super) attempted: usize,
    /// When the first request byte was counted.
    first_byte: Option<Instant>,
    /// Whether any of the response has arrived. A later write would be a second request.
    response_seen: bool,
    /// The id of the connection that carries the request, or 0.
    owner: u64,
    /// The number of refused writes and connects.
    pub(super) refused: u32,
}

thread_local! {
    static WIRE: Cell<Wire> = Cell::new(Wire::default());
}

/// Reads or changes this thread's record.
fn wire<T>(change: impl FnOnce(&mut Wire) -> T) -> T {
    WIRE.with(|cell| {
        let mut wire = cell.get();
        let result = change(&mut wire);
        cell.set(wire);
        result
    })
}

/// One call on this thread. Dropping it, even in a panic, deactivates the record, which blocks all
/// writes.
pub(super) struct Call {
    pub(super) begun: Instant,
}

impl Call {
    /// Begins a call, with a count of zero.
    pub(super) fn begin(connect_timeout: Duration) -> Self {
        let begun = Instant::now();
        let connect_by = Some(begun + connect_timeout.min(CONNECT_TIMEOUT_MAX));
        WIRE.set(Wire {
            active: true,
            connect_by,
            ..Wire::default()
        });
        Self { begun }
    }

    /// Begins a call that may connect, but may not write a request.
    pub(super) fn begin_probe(connect_timeout: Duration) -> Self {
        let call = Self::begin(connect_timeout);
        wire(|w| w.probe = true);
        call
    }

    /// Limits connect and TLS, even if a quick lookup leaves more time.
    pub(super) fn limit_after_lookup(&self, timeout: Duration) {
        wire(|w| w.after_lookup = Some(timeout.min(CONNECT_TIMEOUT_MAX)));
    }

    /// Sets the deadline for the first request byte.
    pub(super) fn begin_before(&self, moment: Option<Instant>) {
        wire(|w| w.begin_before = moment);
    }

    /// A copy of what the call has done so far.
    pub(super) fn record(&self) -> Wire {
        WIRE.get()
    }

    /// Splits the time so far at the first request byte. A reused connection took no time to
    /// connect.
    pub(super) fn timing(&self) -> Timing {
        let record = self.record();
        let now = Instant::now();

        match record.first_byte {
            None => Timing {
                connecting: now - self.begun,
                answering: Duration::ZERO,
            },
            Some(first) => Timing {
                connecting: if record.connects == 0 {
                    Duration::ZERO
                } else {
                    first - self.begun
                },
                answering: now - first,
            },
        }
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        WIRE.set(Wire::default());
    }
}

/// The error that ureq gets for every write or connect that the guard refuses.
#[derive(Debug, thiserror::Error)]
#[error("a second request within one call was refused")]
pub(super) struct Refused;

fn refused() -> Error {
    Error::Other(Box::new(Refused))
}

/// The current call's deadline for DNS, connect and TLS.
pub(super) fn connect_by() -> Option<Instant> {
    wire(|w| w.connect_by)
}

/// Applies [`Call::limit_after_lookup`] from now on.
pub(super) fn end_lookup() {
    wire(|w| {
        if let Some((deadline, timeout)) = w.connect_by.zip(w.after_lookup) {
            w.connect_by = Some(deadline.min(Instant::now() + timeout));
        }
    });
}

/// Whether the current call only tests the connection.
pub(super) fn is_probe() -> bool {
    wire(|w| w.probe)
}

/// Whether the connection that is being opened leads to a proxy.
pub(super) fn is_to_proxy() -> bool {
    wire(|w| w.depth > 1)
}

/// A copy of `details` whose timeout begins now.
pub(super) fn with_timeout<'a>(
    details: &ConnectionDetails<'a>,
    timeout: NextTimeout,
) -> ConnectionDetails<'a> {
    ConnectionDetails {
        uri: details.uri,
        addrs: details.addrs.clone(),
        config: details.config,
        request_level: details.request_level,
        resolver: details.resolver,
        now: (details.current_time)(),
        timeout,
        current_time: details.current_time.clone(),
        run_connector: details.run_connector.clone(),
        register_shutdown: details.register_shutdown.clone(),
    }
}

/// The outermost connector, which records what passes through the proxy, TCP and TLS connectors.
#[derive(Debug)]
pub(super) struct Guard(ChainedConnector<(), ConnectProxyConnector, Dialler>);

impl Guard {
    pub(super) fn new(dialler: Dialler) -> Self {
        Self(ConnectProxyConnector::default().chain(dialler))
    }
}

/// The id of the next connection. It starts at 1, because 0 marks a connection that is not counted.
static NEXT_CONNECTION: AtomicU64 = AtomicU64::new(1);

impl Connector<()> for Guard {
    type Out = Box<dyn Transport>;

    fn connect(
        &self,
        details: &ConnectionDetails,
        chained: Option<()>,
    ) -> Result<Option<Self::Out>, Error> {
        /// Leaves one level of nesting on every exit, including an error or a panic.
        struct Depth;
        impl Drop for Depth {
            fn drop(&mut self) {
                wire(|w| w.depth = w.depth.saturating_sub(1));
            }
        }

        let before = wire(|w| {
            let before = *w;
            w.depth += 1;
            before
        });
        let _depth = Depth;

        // Refuse if this thread has no active call, or if its request has already begun.
        let connect_by = match before.connect_by {
            Some(deadline) if before.active && before.attempted == 0 => deadline,
            _ => {
                wire(|w| w.refused += 1);
                return Err(refused());
            }
        };

        // ureq times DNS and connect separately, but they must share one deadline.
        let left = connect_by.saturating_duration_since(Instant::now());
        if left.is_zero() {
            return Err(Error::Timeout(ureq::Timeout::Connect));
        }
        let timeout = NextTimeout {
            after: left.into(),
            reason: ureq::Timeout::Connect,
            ..details.timeout
        };
        let details = with_timeout(details, timeout);

        let transport = self.0.connect(&details, chained)?;
        // ureq lets each step overrun its timeout slightly. Our deadline is strict, and nothing is
        // sent yet. The lookup of a proxy may have moved it.
        if Instant::now() >= self::connect_by().unwrap_or(connect_by) {
            return Err(Error::Timeout(ureq::Timeout::Connect));
        }

        let Some(transport) = transport else {
            return Ok(None);
        };
        let inner = Mending::new(transport.boxed()).boxed();

        // A nested connection leads to the proxy. The outermost one carries the request.
        if before.depth > 0 {
            return Ok(Some(Guarded { inner, id: 0 }.boxed()));
        }
        wire(|w| w.connects += 1);
        let id = NEXT_CONNECTION.fetch_add(1, Ordering::Relaxed);
        Ok(Some(Joining::new(Guarded { inner, id }.boxed()).boxed()))
    }
}

/// A connection whose writes are counted, or refused, before they happen.
#[derive(Debug)]
pub(super) struct Guarded {
    inner: Box<dyn Transport>,
    /// Unique among connections, or 0 for the underlying connection to a proxy. Its writes are not
    /// counted: the request in its tunnel has already been counted by the outer connection.
    id: u64,
}

impl Transport for Guarded {
    fn buffers(&mut self) -> &mut dyn Buffers {
        self.inner.buffers()
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), Error> {
        if self.id == 0 || amount == 0 {
            return self.inner.transmit_output(amount, timeout);
        }

        let allowed = wire(|w| {
            // `Guard::connect` refuses a new connection first, but never sees one from the pool.
            let is_own_connection = w.owner == 0 || w.owner == self.id;
            if w.attempted == 0 && w.begin_before.is_some_and(|moment| clock::mono() >= moment) {
                w.too_late = true;
            }

            // An inactive record means that ureq is writing from a thread that we do not watch.
            let allowed =
                w.active && !w.probe && is_own_connection && !w.response_seen && !w.too_late;
            if allowed {
                w.owner = self.id;
                w.attempted += amount;
                w.first_byte.get_or_insert_with(Instant::now);
            } else {
                w.refused += 1;
            }
            allowed
        });
        if !allowed {
            return Err(refused());
        }

        // The bytes are counted, so any failure from here on is an unknown outcome.
        self.inner.transmit_output(amount, timeout)
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, Error> {
        let more = self.inner.await_input(timeout)?;
        if more && self.id != 0 {
            wire(|w| w.response_seen = true);
        }
        Ok(more)
    }

    fn is_open(&mut self) -> bool {
        // ureq asks when it takes a connection back after a response, and again before the next
        // request. Only that second answer protects a request, so only it is worth a probe.
        wire(|w| w.response_seen) || self.inner.is_open()
    }

    fn is_tls(&self) -> bool {
        self.inner.is_tls()
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::{SocketAddr, TcpListener};
    use std::sync::Arc;
    use std::sync::atomic::AtomicUsize;

    use ureq::Agent;
    use ureq::unversioned::resolver::DefaultResolver;
    use ureq::unversioned::transport::LazyBuffers;

    use super::*;
    use crate::net::client::tls::Tls;

    /// An agent with ureq's defaults: it follows ten redirects and reuses connections.
    fn careless_agent() -> Agent {
        Agent::with_parts(
            Agent::config_builder()
                .proxy(None)
                .timeout_global(Some(Duration::from_secs(10)))
                .build(),
            Guard::new(Dialler::new(
                Tls::new(None, None).expect("nothing is read yet"),
            )),
            DefaultResolver::default(),
        )
    }

    /// Responds to every request with this redirect, keeps the connection open, and counts
    /// requests.
    fn redirecting_server(status: u16, location: Option<&str>) -> (SocketAddr, Arc<AtomicUsize>) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let location = location.map_or_else(|| format!("http://{address}/other"), str::to_owned);
        let seen = Arc::new(AtomicUsize::new(0));
        let count = seen.clone();
        std::thread::spawn(move || {
            for stream in listener.incoming() {
                let mut stream = stream.unwrap();
                let count = count.clone();
                let location = location.clone();
                std::thread::spawn(move || {
                    let mut buffer = [0; 4096];
                    let mut text = Vec::new();
                    while let Ok(bytes @ 1..) = stream.read(&mut buffer) {
                        text.extend_from_slice(&buffer[..bytes]);
                        // Every request body here ends in '!'. A GET has none.
                        if text.ends_with(b"!")
                            || (text.starts_with(b"GET") && text.ends_with(b"\r\n\r\n"))
                        {
                            count.fetch_add(1, Ordering::SeqCst);
                            text.clear();
                            let answer = format!(
                                "HTTP/1.1 {status} x\r\nLocation: {location}\r\nContent-Length: 0\r\n\r\n"
                            );
                            stream.write_all(answer.as_bytes()).unwrap();
                        }
                    }
                });
            }
        });
        (address, seen)
    }

    fn begin() -> Call {
        Call::begin(Duration::from_secs(10))
    }

    #[test]
    fn redirects_switched_on_by_mistake_send_no_second_request() {
        let dead = TcpListener::bind("127.0.0.1:0")
            .unwrap()
            .local_addr()
            .unwrap();
        let to_dead_port = format!("http://{dead}/other");
        for (status, location) in [
            (301, None),
            (302, None),
            (303, None),
            (307, None),
            (308, None),
            (303, Some(to_dead_port.as_str())),
        ] {
            let (address, seen) = redirecting_server(status, location);
            let agent = careless_agent();
            let call = begin();
            let error = agent
                .post(format!("http://{address}/pay"))
                .send("hello!")
                .unwrap_err();
            let record = call.record();
            assert!(record.attempted > 0, "{status}: {error}");
            assert_eq!(seen.load(Ordering::SeqCst), 1, "{status}");
            // ureq itself gives up on 307 and 308. The guard refuses the others.
            assert_eq!(record.refused > 0, status < 307, "{status}: {error}");
        }
    }

    #[test]
    fn outside_a_call_nothing_connects_and_a_kept_connection_writes_nothing() {
        let (address, seen) = redirecting_server(200, None);
        let agent = careless_agent();
        let url = format!("http://{address}/pay");
        assert!(matches!(agent.get(&url).call(), Err(Error::Other(why)) if why.is::<Refused>()));
        let call = begin();
        agent.post(&url).send("hello!").unwrap();
        drop(call);
        // The connection is in the pool now; on another thread there is no call.
        let there = std::thread::spawn(move || agent.post(&url).send("hello!").is_err());
        assert!(there.join().unwrap());
        assert_eq!(seen.load(Ordering::SeqCst), 1);
    }

    /// A transport that takes every write, and fails every probe.
    #[derive(Debug)]
    struct Sink(LazyBuffers);

    impl Transport for Sink {
        fn buffers(&mut self) -> &mut dyn Buffers {
            &mut self.0
        }

        fn transmit_output(&mut self, _: usize, _: NextTimeout) -> Result<(), Error> {
            Ok(())
        }

        fn await_input(&mut self, _: NextTimeout) -> Result<bool, Error> {
            Ok(false)
        }

        fn is_open(&mut self) -> bool {
            false
        }
    }

    /// Whether the guard lets one byte through to the connection with this id.
    fn may_write_to(id: u64) -> bool {
        let inner = Box::new(Sink(LazyBuffers::new(1, 1)));
        Guarded { inner, id }
            .transmit_output(1, NextTimeout::default())
            .is_ok()
    }

    /// `Guard::connect` refuses a new connection first, but never sees one from the pool.
    #[test]
    fn a_request_that_has_begun_is_not_written_to_a_second_connection() {
        let call = begin();

        assert_eq!([1, 2, 1].map(may_write_to), [true, false, true]);
        assert_eq!(call.record().attempted, 2);
    }

    #[test]
    fn a_connection_is_probed_before_a_request_and_not_after_its_response() {
        let inner = Box::new(Sink(LazyBuffers::new(1, 1)));
        let mut guarded = Guarded { inner, id: 1 };
        let _call = begin();
        assert!(!guarded.is_open());

        wire(|w| w.response_seen = true);
        assert!(guarded.is_open());
    }

    #[test]
    fn the_deadline_stops_the_first_byte_and_no_later_one() {
        let call = begin();
        call.begin_before(Some(clock::mono()));
        assert!(!may_write_to(1));
        assert!(call.record().too_late && call.record().attempted == 0);
        drop(call);

        let call = begin();
        assert!(may_write_to(1));
        call.begin_before(Some(clock::mono()));
        assert!(may_write_to(1));
    }

    #[test]
    fn a_panic_leaves_no_call_behind() {
        let broken = std::panic::catch_unwind(|| {
            let _call = begin();
            wire(|w| {
                w.attempted = 7;
                w.depth = 3;
            });
            std::panic::resume_unwind(Box::new("as a library might"));
        });
        assert!(broken.is_err());
        let left = WIRE.get();
        assert!(!left.active && left.attempted == 0 && left.depth == 0);
        let call = begin();
        assert_eq!((call.record().attempted, call.record().depth), (0, 0));
    }
}
