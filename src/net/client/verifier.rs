//! Verifies a server's certificate. The usual verifier cannot trust a self-signed certificate from
//! `openssl req -x509`, which is marked as a CA and is therefore refused as a server certificate.

use std::path::Path;
use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, RootCertStore};

use super::{ca_file, tls};

const SYSTEM_STORE_HINT: &str =
    "install ca-certificates, check SSL_CERT_FILE and SSL_CERT_DIR, or set `ca_file`";

/// A verifier that trusts `ca_file`, or else the system's CA store. It reports a wrong host name
/// only for a certificate that is otherwise valid.
pub(crate) fn verifier(ca_file: Option<&Path>) -> Result<Arc<dyn ServerCertVerifier>, String> {
    let trusted = match ca_file {
        Some(path) => ca_file::read(path)?,
        None => system_certificates()?,
    };

    let mut roots = RootCertStore::empty();
    let (usable, _) = roots.add_parsable_certificates(trusted.iter().cloned());
    if usable == 0 {
        return Err(format!(
            "the system's CA store contains no usable certificate; {SYSTEM_STORE_HINT}"
        ));
    }

    let provider = tls::provider();
    let authorities = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider)
        .build()
        .map_err(|error| format!("the CA certificates cannot be used: {error}"))?;
    Ok(Arc::new(Verifier {
        authorities,
        trusted,
    }))
}

/// Loads the system's CA store. Its folders may hold files that only root can read, so an error
/// counts only if nothing was loaded.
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

        // The certificate itself is trusted, so only its name remains to be checked.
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

/// Attributes a bad signature in the handshake to the server's key. rustls uses the same error for
/// a bad signature in the chain, which needs different advice.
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
