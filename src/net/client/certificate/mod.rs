//! A client certificate with its key, for a server that demands one.

pub(super) mod mistakes;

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

use self::mistakes::Wanted;
use crate::base::clock;

/// How long before a certificate expires the agent warns.
const WARNING_MS: i64 = 31 * clock::DAY_MS;

/// The certificates of a PEM file. The first is the client's own.
pub(crate) struct Chain {
    certificates: Vec<CertificateDer<'static>>,
    public_key: Vec<u8>,
    /// The issuers, and the subject of the first, in DER. A server that trusts a certificate
    /// directly, as Java's can, asks for it by its subject.
    names: Vec<Vec<u8>>,
    starts_ms: i64,
    expiry: Expiry,
    is_for_clients: bool,
}

impl Chain {
    pub(crate) fn parse(pem: &[u8]) -> Result<Self, String> {
        let not_pem = || {
            let why = mistakes::explain(pem, Wanted::ClientCertificate);
            format!("is not a PEM certificate: {why}")
        };
        let unsupported = |error| {
            format!(
                "has a certificate that cannot be parsed: {error}. Copy it again, or have it reissued \
                 with dates after 1970 and a serial number of at most 20 bytes"
            )
        };

        let certificates: Vec<_> = CertificateDer::pem_slice_iter(ascii(pem).as_bytes())
            .collect::<Result<_, _>>()
            .map_err(|_| not_pem())?;

        // rustls is not asked, because it refuses X.509 version 1, which `openssl x509 -req` issues
        // before OpenSSL 3.2.
        let mut parsed = Vec::new();
        for certificate in &certificates {
            let certificate = Certificate::from_der(certificate).map_err(unsupported)?;
            parsed.push(certificate.tbs_certificate);
        }
        let (own, others) = parsed.split_first().ok_or_else(not_pem)?;

        let names = parsed.iter().map(|one| &one.issuer).chain([&own.subject]);
        let end_ms = |one: &TbsCertificate| clock::ms(one.validity.not_after.to_unix_duration());

        Ok(Self {
            public_key: own.subject_public_key_info.to_der().map_err(unsupported)?,
            names: Vec::from_iter(names.flat_map(Encode::to_der)),
            starts_ms: clock::ms(own.validity.not_before.to_unix_duration()),
            expiry: Expiry {
                own_ms: end_ms(own),
                intermediate_ms: others.iter().map(end_ms).min(),
            },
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

/// The text of a PEM file. PEM is ASCII, so dropping all other bytes decodes UTF-16, and removes the
/// byte order marks of concatenated files.
pub(crate) fn ascii(bytes: &[u8]) -> String {
    bytes
        .iter()
        .filter(|byte| matches!(byte, 1..=127))
        .map(|byte| char::from(*byte))
        .collect()
}

/// Parses a private key. The error never quotes it.
pub(crate) fn private_key(pem: &[u8]) -> Result<Arc<dyn SigningKey>, String> {
    let text = ascii(pem);
    if text.contains("ENCRYPTED") {
        return Err(
            "has a passphrase; convert it to PEM without one with `openssl pkey -in FILE`".into(),
        );
    }

    let key = PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|_| {
        let why = mistakes::explain(pem, Wanted::ClientKey);
        format!("is not a private key in PEM format: {why}")
    })?;
    any_supported_type(&key).map_err(|_| {
        "is damaged, or is not a key of a supported type: RSA of 2048 to 4096 bits, P-256, P-384 or Ed25519".into()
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

    pub(crate) fn expiry(&self) -> Expiry {
        self.chain.expiry
    }

    pub(crate) fn is_for_clients(&self) -> bool {
        self.chain.is_for_clients
    }

    /// Fails outside the certificate's period. A server might find that out only after it has read
    /// a request.
    pub(super) fn check_period(&self, now_ms: i64) -> Result<(), String> {
        if self.chain.expiry.has_passed(now_ms) {
            return Err(format!(
                "the client certificate expired on {}; renew `client_cert` and `client_key`",
                day(self.chain.expiry.own_ms)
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

    /// Whether the certificate or one of its issuers has one of these names, in DER.
    pub(super) fn is_among(&self, names: &[&[u8]]) -> bool {
        let ours = &self.chain.names;
        ours.iter().any(|name| names.contains(&&name[..]))
    }
}

/// When the certificates of a chain expire, in UTC milliseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Expiry {
    own_ms: i64,
    /// The earliest among the others.
    intermediate_ms: Option<i64>,
}

impl Expiry {
    pub(crate) fn has_passed(self, now_ms: i64) -> bool {
        now_ms > self.own_ms
    }

    /// The end that matters most: the certificate's own if that has passed, and else the earliest.
    pub(crate) fn decisive_ms(self, now_ms: i64) -> i64 {
        match self.intermediate_ms {
            Some(ends_ms) if !self.has_passed(now_ms) => ends_ms.min(self.own_ms),
            _ => self.own_ms,
        }
    }

    /// Says which certificates expire within a month, or have expired.
    pub(crate) fn warning(self, now_ms: i64) -> Option<String> {
        let is_soon = |ends_ms: &i64| ends_ms - now_ms < WARNING_MS;
        let mut warnings = Vec::new();

        if is_soon(&self.own_ms) {
            let verb = if self.has_passed(now_ms) {
                "expired"
            } else {
                "expires"
            };
            let day = day(self.own_ms);
            warnings.push(format!("the client certificate {verb} on {day}"));
        }
        // The server may not need it, so it never stops a request.
        if let Some(ends_ms) = self.intermediate_ms.filter(is_soon) {
            warnings.push(format!(
                "an intermediate certificate in `client_cert` is valid only until {}",
                day(ends_ms)
            ));
        }

        (!warnings.is_empty()).then(|| warnings.join(", and "))
    }
}

/// The day in UTC, such as `2027-01-31`.
fn day(ms: i64) -> String {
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

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, DnType, Issuer, KeyPair, date_time_ymd};

    use super::*;

    fn named(name: &str) -> CertificateParams {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        params
    }

    /// A certificate that the CA "Vendor" has issued, and its key.
    fn issue(params: &CertificateParams) -> (String, String) {
        let issuer = Issuer::new(named("Vendor"), KeyPair::generate().unwrap());
        let key = KeyPair::generate().unwrap();
        let certificate = params.signed_by(&key, &issuer).unwrap();
        (certificate.pem(), key.serialize_pem())
    }

    #[test]
    fn a_server_may_ask_for_the_issuer_or_for_the_certificate_itself() {
        let (certificate, key) = issue(&named("Branch"));
        let chain = Chain::parse(certificate.as_bytes()).unwrap();
        let ours = ClientCertificate::new(chain, private_key(key.as_bytes()).unwrap()).unwrap();

        for (name, expected) in [("Vendor", true), ("Branch", true), ("Other", false)] {
            let trusted = named(name).self_signed(&KeyPair::generate().unwrap());
            let trusted = Certificate::from_der(trusted.unwrap().der()).unwrap();
            let subject = trusted.tbs_certificate.subject.to_der().unwrap();
            assert_eq!(ours.is_among(&[&subject]), expected, "{name}");
        }
    }

    #[test]
    fn a_certificate_that_the_parser_refuses_gets_its_reason() {
        let mut early = named("Branch");
        early.not_before = date_time_ymd(1969, 1, 1);
        let mut long = named("Branch");
        long.serial_number = Some(vec![1; 32].into());

        for (params, reason) in [(early, "UTCTime"), (long, "INTEGER")] {
            let said = Chain::parse(issue(&params).0.as_bytes()).err().unwrap();
            assert!(said.contains(reason) && !said.contains("PEM"), "{said}");
        }
    }

    #[test]
    fn a_key_is_read_in_any_encoding_and_with_any_line_ending() {
        let (_, key) = issue(&named("Branch"));
        let utf16 = format!("\u{feff}{key}");
        let utf16 = Vec::from_iter(utf16.encode_utf16().flat_map(u16::to_le_bytes));

        for bytes in [
            utf16,
            key.replace('\n', "\r").into_bytes(),
            format!("{}\u{1a}", key.trim_end()).into_bytes(),
        ] {
            assert_eq!(private_key(&bytes).err(), None);
        }
    }

    #[test]
    fn the_warning_begins_a_month_before_any_certificate_expires() {
        for (own_day, intermediate_day, expected) in [
            (72, Some(72), None),
            (70, None, Some("certificate expires on 1970-03-12")),
            (39, None, Some("certificate expired on 1970-02-09")),
            (400, Some(70), Some("valid only until 1970-03-12")),
        ] {
            let expiry = Expiry {
                own_ms: own_day * clock::DAY_MS,
                intermediate_ms: intermediate_day.map(|day| day * clock::DAY_MS),
            };
            match (expiry.warning(40 * clock::DAY_MS), expected) {
                (Some(said), Some(end)) => assert!(said.ends_with(end), "{said}"),
                (said, expected) => assert_eq!(said.as_deref(), expected),
            }
        }
    }
}
