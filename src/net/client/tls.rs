//! The TLS layer. It replaces ureq's own, to verify certificates with `verifier.rs` and to give
//! the handshake the deadline that DNS and connect share.

use std::fmt;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use rustls::crypto::CryptoProvider;
use rustls::pki_types::ServerName;
use rustls::{CertificateError, ClientConfig, ClientConnection, StreamOwned};
use ureq::Error;
use ureq::unversioned::transport::{
    Buffers, ConnectionDetails, LazyBuffers, NextTimeout, Transport, TransportAdapter,
};

use super::certificate::ClientCertificate;
use super::client_auth::{self, ClientAuth, Demand};
use super::guard;
pub(crate) use super::verifier::verifier;

/// Adds TLS to an `https` connection. Clones share one configuration.
#[derive(Clone, Debug)]
pub(super) struct Tls {
    ca_file: Option<PathBuf>,
    pub(super) client_auth: Arc<ClientAuth>,
    /// The configuration, loaded on first use because plain HTTP needs no certificates.
    config: Arc<Mutex<Option<Arc<ClientConfig>>>>,
}

#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct NoCertificates(String);

/// A connection was made, but its handshake has failed.
#[derive(Debug, thiserror::Error)]
#[error("the TLS handshake failed")]
pub(super) struct HandshakeFailed {
    pub(super) cause: Error,
    pub(super) demand: Demand,
    /// Whether the host has another address, whose handshake has not failed.
    pub(super) has_untried_address: bool,
}

impl Tls {
    /// Trusts `ca_file`, or else the system's CA store. Fails if `ca_file` is unusable.
    pub(super) fn new(
        ca_file: Option<&Path>,
        certificate: Option<ClientCertificate>,
    ) -> Result<Self, String> {
        let tls = Self {
            ca_file: ca_file.map(Path::to_owned),
            client_auth: Arc::new(ClientAuth::new(certificate)),
            config: Arc::default(),
        };
        if ca_file.is_some() {
            tls.config()?;
        }
        Ok(tls)
    }

    fn cached(&self) -> MutexGuard<'_, Option<Arc<ClientConfig>>> {
        self.config.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn config(&self) -> Result<Arc<ClientConfig>, String> {
        let mut cached = self.cached();
        if let Some(config) = &*cached {
            return Ok(config.clone());
        }

        // A failure is not cached, so installing the missing certificates needs no restart.
        let mut loaded = config(self.ca_file.as_deref())?;
        loaded.client_auth_cert_resolver = self.client_auth.clone();
        Ok(cached.insert(Arc::new(loaded)).clone())
    }

    /// Makes the handshake, if the URL needs TLS.
    pub(super) fn secure(
        &self,
        details: &ConnectionDetails,
        transport: Box<dyn Transport>,
    ) -> Result<Box<dyn Transport>, Error> {
        client_auth::forget_demand();
        if !details.needs_tls() || transport.is_tls() {
            return Ok(transport);
        }

        let config = self
            .config()
            .map_err(|why| Error::Other(Box::new(NoCertificates(why))))?;
        let host = details
            .uri
            .host()
            .unwrap_or_default()
            .trim_matches(['[', ']']);
        let name = ServerName::try_from(host.to_owned())
            .map_err(|_| Error::Tls("invalid TLS server name"))?;
        let connection = ClientConnection::new(config, name);
        let mut connection = connection.map_err(|error| Error::Io(io::Error::other(error)))?;

        let mut socket = TransportAdapter::new(transport, details.current_time.clone());
        // DNS, connect and handshake share one deadline.
        let mut timeout = details.timeout;
        if let Some(deadline) = guard::connect_by() {
            timeout.after = deadline.saturating_duration_since(Instant::now()).into();
        }
        socket.set_timeout(timeout);

        connection
            .complete_io(&mut socket)
            .and_then(|_| self.client_auth.await_verdict(&mut connection, &mut socket))
            .map_err(|error| self.note_failure(error))?;

        let buffers = LazyBuffers::new(
            details.config.input_buffer_size(),
            details.config.output_buffer_size(),
        );
        Ok(Box::new(Encrypted {
            buffers,
            stream: StreamOwned {
                conn: connection,
                sock: socket,
            },
        }))
    }

    /// Describes a failed handshake. If the system's roots did not suffice, the next handshake reads
    /// them again, because the missing one may have been installed since.
    fn note_failure(&self, error: io::Error) -> Error {
        // A root that was reissued under its old name gives a bad signature.
        let lacks_root = matches!(
            error.get_ref().and_then(|cause| cause.downcast_ref()),
            Some(rustls::Error::InvalidCertificate(
                CertificateError::UnknownIssuer | CertificateError::BadSignature
            ))
        );
        if lacks_root && self.ca_file.is_none() {
            *self.cached() = None;
        }

        Error::Other(Box::new(HandshakeFailed {
            cause: error.into(),
            demand: client_auth::last_demand(),
            has_untried_address: false,
        }))
    }
}

/// The cryptography of every TLS connection.
#[expect(
    deprecated,
    reason = "only aws-lc is post-quantum, and it would double the binary"
)]
pub(crate) fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// A configuration that trusts `ca_file`, or else the system's CA store.
pub fn config(ca_file: Option<&Path>) -> Result<ClientConfig, String> {
    let config = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(|error| error.to_string())?;
    Ok(config
        .dangerous()
        .with_custom_certificate_verifier(verifier(ca_file)?)
        .with_no_client_auth())
}

/// A connection whose handshake is complete.
struct Encrypted {
    buffers: LazyBuffers,
    stream: StreamOwned<ClientConnection, TransportAdapter>,
}

impl fmt::Debug for Encrypted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Encrypted")
    }
}

impl Transport for Encrypted {
    fn buffers(&mut self) -> &mut dyn Buffers {
        &mut self.buffers
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), Error> {
        self.stream.sock.set_timeout(timeout);
        self.stream.write_all(&self.buffers.output()[..amount])?;
        Ok(())
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, Error> {
        self.stream.sock.set_timeout(timeout);
        let amount = self.stream.read(self.buffers.input_append_buf())?;
        self.buffers.input_appended(amount);
        Ok(amount > 0)
    }

    fn is_open(&mut self) -> bool {
        self.stream.sock.get_mut().is_open()
    }

    fn is_tls(&self) -> bool {
        true
    }
}
