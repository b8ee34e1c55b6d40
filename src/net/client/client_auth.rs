//! Answers a server that asks for a client certificate, and finds out whether it refuses ours.
//!
//! In TLS 1.3, the client's handshake ends before the server has judged the certificate. A refusal
//! would then arrive after the request was written, which makes the outcome unknown. So a new
//! connection first waits for the server's next record, which is a session ticket or an alert. An
//! alert then precedes the first request byte, like any other failure of a handshake.
//!
//! Some servers send no ticket, and the wait would slow down every connection. So only probes
//! always wait. Other connections wait only in doubt: after a call with an unknown outcome, or at
//! the start of an HTTP destination, until one of them has passed.

use std::cell::Cell;
use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use rustls::client::ResolvesClientCert;
use rustls::sign::CertifiedKey;
use rustls::{ClientConnection, ProtocolVersion, SignatureScheme};
use ureq::unversioned::transport::{NextTimeout, TransportAdapter};
use ureq::{Error, Timeout};

use super::certificate::ClientCertificate;
use super::{Client, guard};

/// The longest wait for the server's verdict.
const VERDICT_WAIT: Duration = Duration::from_secs(1);

/// What became of a server's request for a client certificate.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Demand {
    #[default]
    NotAsked,
    /// The settings have no certificate.
    Unanswered,
    Answered,
    /// Ours was sent, but the server has listed the issuers that it takes, and ours is not one.
    OtherIssuers,
}

thread_local! {
    /// The demand in this thread's last handshake. rustls does not tell a resolver which connection
    /// is asking, but it calls the resolver on the thread of the handshake.
    static DEMAND: Cell<Demand> = const { Cell::new(Demand::NotAsked) };
}

pub(super) fn forget_demand() {
    DEMAND.set(Demand::NotAsked);
}

/// The demand in this thread's last handshake.
pub(super) fn last_demand() -> Demand {
    DEMAND.get()
}

/// One client's certificate, if it has one.
#[derive(Debug)]
pub(super) struct ClientAuth {
    pub(super) certificate: Option<ClientCertificate>,
    /// Whether new connections wait for the server's verdict.
    is_in_doubt: AtomicBool,
    was_asked: AtomicBool,
}

impl Client {
    /// Whether any server has asked this client for a certificate, such as that of a login.
    pub(crate) fn was_asked_for_certificate(&self) -> bool {
        let client_auth = &self.dialler.tls.client_auth;
        client_auth.was_asked.load(Ordering::Relaxed)
    }
}

impl ClientAuth {
    pub(super) fn new(certificate: Option<ClientCertificate>) -> Self {
        Self {
            certificate,
            is_in_doubt: false.into(),
            was_asked: false.into(),
        }
    }

    /// Makes the next connection wait for the server's verdict.
    pub(super) fn doubt(&self) {
        self.is_in_doubt.store(true, Ordering::Relaxed);
    }

    /// Ends a handshake. Fails if the server refuses the certificate, or the lack of one.
    pub(super) fn await_verdict(
        &self,
        connection: &mut ClientConnection,
        socket: &mut TransportAdapter,
    ) -> io::Result<()> {
        let is_undecided = last_demand() != Demand::NotAsked
            && connection.protocol_version() == Some(ProtocolVersion::TLSv1_3);
        let must_wait = guard::is_probe() || self.is_in_doubt.load(Ordering::Relaxed);
        if !(is_undecided && must_wait) {
            return Ok(());
        }

        // Silence is no refusal, so the wait must end well before the deadline for connecting.
        let left = guard::connect_by().map_or(VERDICT_WAIT, |deadline| {
            deadline.saturating_duration_since(Instant::now()) / 2
        });
        let verdict = read_verdict(connection, socket, Instant::now() + left.min(VERDICT_WAIT));

        self.is_in_doubt.store(verdict.is_err(), Ordering::Relaxed);
        verdict
    }
}

/// Reads until a ticket or other data shows that the server goes on, or until `deadline`.
fn read_verdict(
    connection: &mut ClientConnection,
    socket: &mut TransportAdapter,
    deadline: Instant,
) -> io::Result<()> {
    loop {
        let state = connection.process_new_packets().map_err(io::Error::other)?;
        if state.peer_has_closed() {
            return Err(ErrorKind::UnexpectedEof.into());
        }

        let left = deadline.saturating_duration_since(Instant::now());
        let goes_on =
            connection.tls13_tickets_received() > 0 || state.plaintext_bytes_to_read() > 0;
        if goes_on || left.is_zero() {
            return Ok(());
        }

        socket.set_timeout(NextTimeout {
            after: left.into(),
            reason: Timeout::Connect,
            ..NextTimeout::default()
        });
        match connection.read_tls(socket).map_err(Error::from) {
            Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
            Ok(_) => {}
            Err(Error::Timeout(_)) => return Ok(()),
            Err(error) => return Err(error.into_io()),
        }
    }
}

impl ResolvesClientCert for ClientAuth {
    fn resolve(&self, issuers: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        // The certificate is for the vendor alone.
        if guard::is_to_proxy() {
            return None;
        }

        let demand = match &self.certificate {
            None => Demand::Unanswered,
            Some(ours) if issuers.is_empty() || ours.is_among(issuers) => Demand::Answered,
            Some(_) => Demand::OtherIssuers,
        };
        DEMAND.set(demand);
        self.was_asked.store(true, Ordering::Relaxed);

        // The list of issuers is only a hint, so the server decides.
        Some(self.certificate.as_ref()?.certified.clone())
    }

    fn has_certs(&self) -> bool {
        self.certificate.is_some()
    }
}
