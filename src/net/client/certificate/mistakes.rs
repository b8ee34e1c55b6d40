//! Says what a file contains instead of a certificate or a key in PEM format, and how to get that.
//! No text quotes the file, which may be a secret.

use rustls::pki_types::PrivateKeyDer;

/// What a setting needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Wanted {
    Authority,
    ClientCertificate,
    ClientKey,
}

/// What a file seems to contain.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Content {
    Certificate,
    TrustedCertificate,
    Pkcs7,
    SigningRequest,
    SshKey,
    PrivateKey,
    PublicKey,
    RevocationList,
    DerCertificate,
    DerKey,
    DerPkcs7,
    Pkcs12,
    JavaKeystore,
    Empty,
    Other,
}

/// A text by which each content is known. The first match applies.
const LABELS: [(&str, Content); 9] = [
    ("BEGIN CERTIFICATE-", Content::Certificate),
    ("TRUSTED CERTIFICATE-", Content::TrustedCertificate),
    ("PKCS7-", Content::Pkcs7),
    ("CERTIFICATE REQUEST-", Content::SigningRequest),
    ("OPENSSH PRIVATE KEY-", Content::SshKey),
    ("PuTTY-User-Key-File", Content::SshKey),
    ("PRIVATE KEY-", Content::PrivateKey),
    ("PUBLIC KEY-", Content::PublicKey),
    ("X509 CRL-", Content::RevocationList),
];

/// The tags of ASN.1.
const INTEGER: u8 = 0x02;
const OBJECT_IDENTIFIER: u8 = 0x06;
const SEQUENCE: u8 = 0x30;

impl Content {
    fn of(bytes: &[u8], wanted: Wanted) -> Self {
        let text = super::ascii(bytes);
        let labelled = LABELS.iter().filter(|(label, _)| text.contains(label));
        let contents = Vec::from_iter(labelled.map(|(_, content)| *content));

        // One file may have both the certificate and the key.
        let has_key = contents.contains(&Self::PrivateKey) && !contents.contains(&Self::SshKey);
        match contents.first() {
            _ if has_key && wanted == Wanted::ClientKey => Self::PrivateKey,
            Some(content) => *content,
            None if text.trim().is_empty() => Self::Empty,
            None => Self::of_binary(bytes),
        }
    }

    fn of_binary(bytes: &[u8]) -> Self {
        let first_element = match bytes {
            [0xfe, 0xed, 0xfe, 0xed, ..] => return Self::JavaKeystore,
            [SEQUENCE, 0..=0x80, rest @ ..]
            | [SEQUENCE, 0x81, _, rest @ ..]
            | [SEQUENCE, 0x82, _, _, rest @ ..]
            | [SEQUENCE, 0x83, _, _, _, rest @ ..] => rest,
            _ => return Self::Other,
        };

        match first_element {
            [INTEGER, 1, 3, ..] => Self::Pkcs12,
            [OBJECT_IDENTIFIER, ..] => Self::DerPkcs7,
            _ if webpki::anchor_from_trusted_cert(&bytes.into()).is_ok() => Self::DerCertificate,
            _ if PrivateKeyDer::try_from(bytes).is_ok() => Self::DerKey,
            // A key with a passphrase begins with the algorithm of its encryption.
            [SEQUENCE, _, OBJECT_IDENTIFIER, ..] => Self::DerKey,
            _ => Self::Other,
        }
    }

    fn description(self) -> &'static str {
        match self {
            Self::Certificate => "a certificate",
            Self::TrustedCertificate => "a certificate in OpenSSL's own format",
            Self::Pkcs7 | Self::DerPkcs7 => "a PKCS #7 (.p7b) file of certificates",
            Self::SigningRequest => "a signing request",
            Self::SshKey => "an SSH key",
            Self::PrivateKey => "a private key",
            Self::PublicKey => "a public key",
            Self::RevocationList => "a revocation list",
            Self::DerCertificate => "a certificate in DER format",
            Self::DerKey => "a private key in DER format",
            Self::Pkcs12 => "a PKCS #12 (.p12 or .pfx) file",
            Self::JavaKeystore => "a Java keystore",
            Self::Empty => "empty",
            Self::Other => "in another format",
        }
    }

    /// The command that prints what is wanted as PEM, if the file has it.
    fn conversion(self, wanted: Wanted) -> Option<&'static str> {
        Some(match (self, wanted) {
            (Self::DerKey, Wanted::ClientKey) => "openssl pkey -inform der -in FILE",
            (Self::Pkcs12, Wanted::ClientKey) => "openssl pkcs12 -nocerts -nodes -in FILE",
            (_, Wanted::ClientKey) => return None,
            (Self::Pkcs12, _) => "openssl pkcs12 -nokeys -in FILE",
            (Self::TrustedCertificate, _) => "openssl x509 -in FILE",
            (Self::DerCertificate, _) => "openssl x509 -inform der -in FILE",
            (Self::Pkcs7, _) => "openssl pkcs7 -print_certs -in FILE",
            (Self::DerPkcs7, _) => "openssl pkcs7 -inform der -print_certs -in FILE",
            _ => return None,
        })
    }
}

/// Why a file that could not be used is not what is wanted, and what to do.
pub(crate) fn explain(bytes: &[u8], wanted: Wanted) -> String {
    use Content::{Certificate, DerKey, JavaKeystore, PrivateKey};
    use Wanted::{Authority, ClientCertificate, ClientKey};

    let content = Content::of(bytes, wanted);
    let what = content.description();
    if let Some(command) = content.conversion(wanted) {
        return format!("it is {what}; convert it to PEM with `{command}`");
    }

    let remedy = match (content, wanted) {
        (Certificate, Authority | ClientCertificate) | (PrivateKey, ClientKey) => {
            return "its PEM text is damaged, indented or incomplete; copy it again".into();
        }
        (Certificate, ClientKey) | (PrivateKey | DerKey, ClientCertificate) => {
            "the certificate belongs in `client_cert`, and its key in `client_key`"
        }
        (JavaKeystore, _) => {
            "convert it to PKCS #12 with `keytool -importkeystore`, and that to PEM with `openssl pkcs12`"
        }
        (_, Authority) => {
            "set `ca_file` to the CA's certificate in PEM format, with a line -----BEGIN CERTIFICATE-----"
        }
        (_, ClientCertificate) => "use the file with a line -----BEGIN CERTIFICATE-----",
        (_, ClientKey) => "use the certificate's key, with a line like -----BEGIN PRIVATE KEY-----",
    };
    format!("it is {what}; {remedy}")
}

#[cfg(test)]
mod tests {
    use super::Wanted::*;
    use super::*;

    #[test]
    fn each_mistake_gets_its_own_remedy() {
        let issued = rcgen::generate_simple_self_signed([]).unwrap();
        let certificate = issued.cert.pem();
        let key = issued.signing_key.serialize_pem();
        let both = format!("{certificate}{key}");
        let ssh = key.replace("PRIVATE", "OPENSSH PRIVATE");
        let der_key = issued.signing_key.serialize_der();
        let pkcs12 = b"\x30\x82\x09\x00\x02\x01\x03\x30";

        let cases: [(&[u8], Wanted, &str); 15] = [
            (issued.cert.der(), ClientCertificate, "x509 -inform der"),
            (issued.cert.der(), ClientKey, "is a certificate in DER"),
            (&der_key, ClientKey, "pkey -inform der"),
            (&der_key, ClientCertificate, "its key in `client_key`"),
            (b"\x30\x81\xec\x30\x57\x06\x09", ClientKey, "pkey -inform"),
            (pkcs12, Authority, "pkcs12 -nokeys"),
            (pkcs12, ClientKey, "pkcs12 -nocerts"),
            (b"\x30\x80\x06\x09", Authority, "pkcs7 -inform der"),
            (b"\xfe\xed\xfe\xed\0\0\0\x02", Authority, "keytool"),
            (key.as_bytes(), Authority, "private key; set `ca_file`"),
            (certificate.as_bytes(), ClientKey, "in `client_cert`"),
            (both.as_bytes(), ClientKey, "damaged"),
            (ssh.as_bytes(), ClientKey, "SSH"),
            (b"\xef\xbb\xbf\r\n", ClientKey, "empty"),
            (b"MIIBszCCAVmg", ClientCertificate, "BEGIN CERTIFICATE"),
        ];
        for (bytes, wanted, expected) in cases {
            let said = explain(bytes, wanted);
            assert!(said.contains(expected), "{wanted:?}, {expected}: {said}");
        }
    }
}
