//! A client certificate with its key, for a server that demands one.

use std::fmt;
use std::sync::Arc;

use jiff::Timestamp;
use rustls::crypto::ring::sign::any_supported_type;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SigningKey};
use x509_cert::der::oid::db::rfc5280::{ANY_EXTENDED_KEY_USAGE, ID_KP_CLIENT_AUTH};
use x509_cert::der::{Decode, Encode};
use x509_cert::ext::pkix::ExtendedKeyUsage;
use x509_cert::{Certificate, TbsCertificate};

use crate::base::clock;

/// The certificates of a PEM file. The first is the client's own.
pub(crate) struct Chain {
    certificates: Vec<CertificateDer<'static>>,
    public_key: Vec<u8>,
    issuers: Vec<Vec<u8>>,
    starts_ms: i64,
    ends_ms: i64,
    /// When the first of the other certificates expires.
    issuers_end_ms: Option<i64>,
    is_for_clients: bool,
}

impl Chain {
    pub(crate) fn parse(pem: &[u8]) -> Result<Self, String> {
        let invalid = || {
            "is not a PEM certificate. For a .p12 or .pfx file, run `openssl pkcs12 -nokeys -in FILE`; \
             for DER, `openssl x509 -inform der -in FILE`"
                .to_owned()
        };

        let text = super::ca_file::ascii(pem);
        let certificates: Vec<_> = CertificateDer::pem_slice_iter(text.as_bytes())
            .collect::<Result<_, _>>()
            .map_err(|_| invalid())?;

        // rustls is not asked, because it refuses X.509 version 1, which `openssl x509 -req` issues
        // before OpenSSL 3.2.
        let mut parsed = Vec::new();
        for certificate in &certificates {
            let certificate = Certificate::from_der(certificate).map_err(|_| invalid())?;
            parsed.push(certificate.tbs_certificate);
        }
        let (own, others) = parsed.split_first().ok_or_else(invalid)?;
        let end_ms = |one: &TbsCertificate| clock::ms(one.validity.not_after.to_unix_duration());

        Ok(Self {
            public_key: own
                .subject_public_key_info
                .to_der()
                .map_err(|_| invalid())?,
            issuers: Vec::from_iter(parsed.iter().flat_map(|one| one.issuer.to_der())),
            starts_ms: clock::ms(own.validity.not_before.to_unix_duration()),
            ends_ms: end_ms(own),
            issuers_end_ms: others.iter().map(end_ms).min(),
            is_for_clients: is_for_clients(own),
            certificates,
        })
    }
}

/// Whether a certificate allows the use by a client, or limits no use.
fn is_for_clients(certificate: &TbsCertificate) -> bool {
    match certificate.get::<ExtendedKeyUsage>() {
        Ok(Some((_, ExtendedKeyUsage(uses)))) => {
            uses.contains(&ID_KP_CLIENT_AUTH) || uses.contains(&ANY_EXTENDED_KEY_USAGE)
        }
        _ => true,
    }
}

/// Parses a private key. The error never quotes it.
pub(crate) fn private_key(pem: &str) -> Result<Arc<dyn SigningKey>, String> {
    if pem.contains("ENCRYPTED") {
        return Err("has a passphrase; remove it with `openssl pkey -in FILE`".into());
    }

    let key = PrivateKeyDer::from_pem_slice(pem.as_bytes())
        .map_err(|_| "is not a private key in PEM format")?;
    any_supported_type(&key).map_err(|_| {
        "is not a key of a supported type: RSA of 2048 to 4096 bits, P-256, P-384 or Ed25519".into()
    })
}

/// A chain whose first certificate belongs to the key.
#[derive(Clone)]
pub(crate) struct ClientCertificate {
    chain: Arc<Chain>,
    pub(super) certified: Arc<CertifiedKey>,
}

impl ClientCertificate {
    /// `None` if the key belongs to another certificate.
    pub(crate) fn new(chain: Chain, key: Arc<dyn SigningKey>) -> Option<Self> {
        if key
            .public_key()
            .is_some_and(|public| *public != *chain.public_key)
        {
            return None;
        }

        Some(Self {
            certified: Arc::new(CertifiedKey::new(chain.certificates.clone(), key)),
            chain: Arc::new(chain),
        })
    }

    /// The client's own certificate, in DER.
    pub(crate) fn as_bytes(&self) -> &[u8] {
        &self.chain.certificates[0]
    }

    /// When it expires, in UTC milliseconds.
    pub(crate) fn ends_ms(&self) -> i64 {
        self.chain.ends_ms
    }

    pub(crate) fn issuers_end_ms(&self) -> Option<i64> {
        self.chain.issuers_end_ms
    }

    pub(crate) fn expiry(&self) -> Expiry {
        Expiry {
            own_ms: self.chain.ends_ms,
            intermediate_ms: self.chain.issuers_end_ms,
        }
    }

    pub(crate) fn is_for_clients(&self) -> bool {
        self.chain.is_for_clients
    }

    /// Fails outside the certificate's period. A server might find that out only after it has read
    /// a request.
    pub(super) fn check_period(&self, now_ms: i64) -> Result<(), String> {
        if now_ms > self.chain.ends_ms {
            return Err(format!(
                "the client certificate expired on {}; renew `client_cert` and `client_key`",
                day(self.chain.ends_ms)
            ));
        }
        if now_ms < self.chain.starts_ms {
            return Err(format!(
                "the client certificate is not valid before {}; check this machine's clock",
                day(self.chain.starts_ms)
            ));
        }
        Ok(())
    }

    /// Whether a certificate of the chain was issued under one of these names, in DER.
    pub(super) fn has_issuer_among(&self, names: &[&[u8]]) -> bool {
        let issuers = &self.chain.issuers;
        issuers.iter().any(|issuer| names.contains(&&issuer[..]))
    }
}

/// When the certificates of a chain expire, in UTC milliseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Expiry {
    own_ms: i64,
    /// The earliest among the others.
    intermediate_ms: Option<i64>,
}

/// The day in UTC, such as `2027-01-31`.
pub(crate) fn day(ms: i64) -> String {
    let time = Timestamp::from_millisecond(ms).unwrap_or(Timestamp::MAX);
    time.strftime("%F").to_string()
}

impl PartialEq for ClientCertificate {
    fn eq(&self, other: &Self) -> bool {
        self.chain.certificates == other.chain.certificates
    }
}

impl fmt::Debug for ClientCertificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ClientCertificate")
    }
}
