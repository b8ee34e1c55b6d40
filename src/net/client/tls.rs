//! The TLS connector. ureq's own cannot trust a self-signed certificate from `openssl req -x509`,
//! which is marked as a CA and is therefore refused as a server certificate.

use std::fmt;
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConfig, ClientConnection, DigitallySignedStruct, RootCertStore,
    StreamOwned,
};
use ureq::Error;
use ureq::unversioned::transport::{
    Buffers, ConnectionDetails, Connector, Either, LazyBuffers, NextTimeout, Transport,
    TransportAdapter,
};

use super::{ca_file, guard};

const SYSTEM_STORE_HINT: &str =
    "install ca-certificates, check SSL_CERT_FILE and SSL_CERT_DIR, or set `ca_file`";

#[derive(Clone, Debug)]
pub(super) struct Tls {
    ca_file: Option<PathBuf>,
    /// Loaded on first use, because plain HTTP needs no certificates.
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

/// Reports a wrong host name only for a certificate that is otherwise valid.
pub(crate) fn verifier(ca_file: Option<&Path>) -> Result<Arc<dyn ServerCertVerifier>, String> {
    let trusted = ca_file.map_or_else(system_certificates, ca_file::read)?;
    let mut roots = RootCertStore::empty();
    let (usable, _) = roots.add_parsable_certificates(trusted.iter().cloned());
    if usable == 0 {
        return Err(format!(
            "the system's CA store contains no usable certificate; {SYSTEM_STORE_HINT}"
        ));
    }
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let authorities = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider)
        .build()
        .map_err(|error| format!("the CA certificates cannot be used: {error}"))?;
    Ok(Arc::new(Verifier {
        authorities,
        trusted,
    }))
}

/// The store's folders may hold files that only root can read, so an error counts only if nothing
/// was loaded.
fn system_certificates() -> Result<Vec<CertificateDer<'static>>, String> {
    let store = rustls_native_certs::load_native_certs();
    match store.errors.first() {
        Some(error) if store.certs.is_empty() => Err(format!(
            "the system's CA store cannot be read: {error}; {SYSTEM_STORE_HINT}"
        )),
        _ => Ok(store.certs),
    }
}

/// Verifies as usual, and also accepts a self-signed certificate that is itself in the CA file.
#[derive(Debug)]
struct Verifier {
    authorities: Arc<WebPkiServerVerifier>,
    trusted: Vec<CertificateDer<'static>>,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let verified = self
            .authorities
            .verify_server_cert(certificate, others, name, ocsp, now);
        let is_marked_as_ca = match &verified {
            // webpki returns this error after it has checked the dates, but before it checks the
            // name.
            Err(rustls::Error::InvalidCertificate(CertificateError::Other(why))) => {
                why.0.downcast_ref() == Some(&webpki::Error::CaUsedAsEndEntity)
            }
            _ => false,
        };
        if !is_marked_as_ca {
            return verified;
        }
        if !self.trusted.contains(certificate) {
            let parsed = webpki::EndEntityCert::try_from(certificate);
            let is_self_signed = parsed.is_ok_and(|parsed| parsed.issuer() == parsed.subject());
            return if is_self_signed {
                Err(CertificateError::UnknownIssuer.into())
            } else {
                verified
            };
        }
        verify_server_name(&ParsedCertificate::try_from(certificate)?, name)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.authorities
            .verify_tls12_signature(message, certificate, signature)
            .map_err(blame_the_key)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.authorities
            .verify_tls13_signature(message, certificate, signature)
            .map_err(blame_the_key)
    }

    fn supported_verify_schemes(&self) -> Vec<rustls::SignatureScheme> {
        self.authorities.supported_verify_schemes()
    }
}

/// rustls has one error for a bad signature in the handshake and for one in the chain.
fn blame_the_key(error: rustls::Error) -> rustls::Error {
    match error {
        rustls::Error::InvalidCertificate(CertificateError::BadSignature) => {
            CertificateError::Other(rustls::OtherError(Arc::new(UnusableKey))).into()
        }
        other => other,
    }
}

#[derive(Debug, thiserror::Error)]
#[error("the server's key is RSA with fewer than 2048 bits, or does not belong to its certificate")]
struct UnusableKey;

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
        let left = guard::connect_by().map(|end| end.saturating_duration_since(Instant::now()));
        socket.set_timeout(left.map_or(details.timeout, |left| NextTimeout {
            after: left.into(),
            ..details.timeout
        }));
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
