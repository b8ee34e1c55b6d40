//! The TLS connector. It replaces ureq's own, to verify certificates with `verifier.rs` and to give
//! the handshake the deadline that DNS and connect share.

use std::fmt;
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection, StreamOwned};
use ureq::Error;
use ureq::unversioned::transport::{
    Buffers, ConnectionDetails, Connector, Either, LazyBuffers, NextTimeout, Transport,
    TransportAdapter,
};

use super::guard;
pub(crate) use super::verifier::verifier;

/// The connector that adds TLS to an `https` connection. Clones share one configuration.
#[derive(Clone, Debug)]
pub(super) struct Tls {
    ca_file: Option<PathBuf>,
    /// The configuration, loaded on first use because plain HTTP needs no certificates.
    config: Arc<OnceLock<Arc<ClientConfig>>>,
}

#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct NoCertificates(String);

impl Tls {
    /// Trusts `ca_file`, or else the system's CA store. Fails if `ca_file` is unusable.
    pub(super) fn new(ca_file: Option<&Path>) -> Result<Self, String> {
        let tls = Self {
            ca_file: ca_file.map(Path::to_owned),
            config: Arc::default(),
        };
        if ca_file.is_some() {
            tls.config()?;
        }
        Ok(tls)
    }

    fn config(&self) -> Result<Arc<ClientConfig>, String> {
        if let Some(config) = self.config.get() {
            return Ok(config.clone());
        }

        // A failure is not cached, so installing the missing certificates needs no restart.
        let loaded = Arc::new(config(self.ca_file.as_deref())?);
        Ok(self.config.get_or_init(|| loaded).clone())
    }
}

/// A configuration that trusts `ca_file`, or else the system's CA store.
pub fn config(ca_file: Option<&Path>) -> Result<ClientConfig, String> {
    let config =
        ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
            .with_safe_default_protocol_versions()
            .map_err(|error| error.to_string())?;
    Ok(config
        .dangerous()
        .with_custom_certificate_verifier(verifier(ca_file)?)
        .with_no_client_auth())
}

impl<In: Transport> Connector<In> for Tls {
    type Out = Either<In, Encrypted>;

    fn connect(
        &self,
        details: &ConnectionDetails,
        chained: Option<In>,
    ) -> Result<Option<Self::Out>, Error> {
        let Some(transport) = chained else {
            return Ok(None);
        };
        if !details.needs_tls() || transport.is_tls() {
            return Ok(Some(Either::A(transport)));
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
        let mut connection = connection.map_err(|error| Error::Io(std::io::Error::other(error)))?;

        let mut socket = TransportAdapter::new(transport.boxed(), details.current_time.clone());
        // DNS, connect and handshake share one deadline.
        let mut timeout = details.timeout;
        if let Some(deadline) = guard::connect_by() {
            timeout.after = deadline.saturating_duration_since(Instant::now()).into();
        }
        socket.set_timeout(timeout);
        connection.complete_io(&mut socket)?;

        let buffers = LazyBuffers::new(
            details.config.input_buffer_size(),
            details.config.output_buffer_size(),
        );
        Ok(Some(Either::B(Encrypted {
            buffers,
            stream: StreamOwned {
                conn: connection,
                sock: socket,
            },
        })))
    }
}

/// A connection whose handshake is complete.
pub(super) struct Encrypted {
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
