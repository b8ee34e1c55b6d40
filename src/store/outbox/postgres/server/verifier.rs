//! Verifies as much of the server's certificate as `sslmode` asks for. In every mode the server
//! must prove that it holds the certificate's key, because channel binding depends on that.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use rustls::{CertificateError, DigitallySignedStruct, Error, SignatureScheme};
use x509_cert::Certificate;
use x509_cert::der::oid::db::{rfc4519, rfc5280};
use x509_cert::der::{Decode, Encode};

use crate::net::client::tls;
use crate::settings::postgres_url::{SslMode, TlsOptions};

#[derive(Debug)]
pub(super) struct Verifier {
    /// Verifies the chain, and then the name. `None` accepts any certificate.
    strict: Option<Arc<dyn ServerCertVerifier>>,
    names: NameCheck,
    algorithms: WebPkiSupportedAlgorithms,
}

#[derive(Debug)]
enum NameCheck {
    Skip,
    AltName,
    /// Also accepts the common name, because certificates made as in PostgreSQL's manual have no
    /// alternative name.
    AltNameOrCommonName,
}

impl Verifier {
    pub(super) fn new(
        options: &TlsOptions,
        algorithms: WebPkiSupportedAlgorithms,
    ) -> Result<Self, String> {
        let ca_file = options.ca_file.as_deref();
        let (checks_chain, names) = match options.mode {
            SslMode::Disable | SslMode::Allow | SslMode::Prefer => {
                (ca_file.is_some(), NameCheck::Skip)
            }
            SslMode::VerifyCa => (true, NameCheck::Skip),
            SslMode::VerifyFull if ca_file.is_some() => (true, NameCheck::AltNameOrCommonName),
            SslMode::VerifyFull | SslMode::Require => (true, NameCheck::AltName),
        };

        let strict = if checks_chain {
            Some(tls::verifier(ca_file)?)
        } else {
            None
        };
        Ok(Self {
            strict,
            names,
            algorithms,
        })
    }

    fn accepts_without_alt_name(&self, certificate: &CertificateDer<'_>, host: &str) -> bool {
        match self.names {
            NameCheck::Skip => true,
            NameCheck::AltName => false,
            NameCheck::AltNameOrCommonName => {
                sole_common_name(certificate).is_some_and(|name| matches_host(&name, host))
            }
        }
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let Some(strict) = &self.strict else {
            return Ok(ServerCertVerified::assertion());
        };

        match strict.verify_server_cert(certificate, intermediates, name, ocsp, now) {
            Err(Error::InvalidCertificate(
                CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
            )) if self.accepts_without_alt_name(certificate, &name.to_str()) => {
                Ok(ServerCertVerified::assertion())
            }
            verdict => verdict,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        rustls::crypto::verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match &self.strict {
            Some(strict) => strict.verify_tls13_signature(message, certificate, signature),
            None => verify_tls13_signature_with_raw_key(
                message,
                &public_key(certificate)?,
                signature,
                &self.algorithms,
            ),
        }
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// The certificate's public key. Unlike rustls, this function also reads X.509 version 1
/// certificates.
pub(super) fn public_key(
    certificate: &CertificateDer<'_>,
) -> Result<SubjectPublicKeyInfoDer<'static>, Error> {
    let key = Certificate::from_der(certificate)
        .and_then(|parsed| parsed.tbs_certificate.subject_public_key_info.to_der());
    key.map(Into::into)
        .map_err(|_| CertificateError::BadEncoding.into())
}

/// The common name of a certificate that has no alternative names.
fn sole_common_name(certificate: &CertificateDer<'_>) -> Option<String> {
    let fields = Certificate::from_der(certificate).ok()?.tbs_certificate;
    let mut extensions = fields.extensions.iter().flatten();
    if extensions.any(|extension| extension.extn_id == rfc5280::ID_CE_SUBJECT_ALT_NAME) {
        return None;
    }

    let name = fields
        .subject
        .0
        .iter()
        .flat_map(|part| part.0.iter())
        .find(|attribute| attribute.oid == rfc4519::CN)?;
    String::from_utf8(name.value.value().to_vec()).ok()
}

/// Whether a certificate's name matches the host. A leading `*` matches exactly one label.
fn matches_host(pattern: &str, host: &str) -> bool {
    match (pattern.strip_prefix("*."), host.split_once('.')) {
        (Some(domain), Some((_, parent))) => domain.eq_ignore_ascii_case(parent),
        _ => pattern.eq_ignore_ascii_case(host),
    }
}
