//! Reads `ca_file`, and says why it cannot be used.

use std::path::Path;

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

const BEGIN: &str = "BEGIN CERTIFICATE-";

/// Common mistakes: a text that the file contains, and the advice for it. The first match applies.
const MISTAKES: [(&str, &str); 7] = [
    (
        BEGIN,
        "its certificate is damaged, indented or incomplete; copy it again",
    ),
    (
        "TRUSTED CERTIFICATE-",
        "it is in OpenSSL's own format; convert it with `openssl x509 -in FILE`",
    ),
    (
        "PKCS7-",
        "it is in PKCS #7 format; convert it with `openssl pkcs7 -print_certs -in FILE`",
    ),
    (
        "CERTIFICATE REQUEST-",
        "it is a signing request; set `ca_file` to the CA's certificate",
    ),
    (
        "PRIVATE KEY-",
        "it is a private key; set `ca_file` to the CA's certificate",
    ),
    (
        "PUBLIC KEY-",
        "it is a public key; set `ca_file` to the CA's certificate",
    ),
    (
        "X509 CRL-",
        "it is a revocation list; set `ca_file` to the CA's certificate",
    ),
];

/// Reads the usable certificates of a PEM file. Fails if there is none.
pub(super) fn read(path: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let name = path.display();
    let bytes = std::fs::read(path)
        .map_err(|error| format!("CA file {name} cannot be read: {error}; check `ca_file`"))?;

    let text = ascii(&bytes);
    let usable: Vec<_> = CertificateDer::pem_slice_iter(text.as_bytes())
        .flatten()
        .filter(is_usable)
        .collect();
    if usable.is_empty() {
        return Err(format!(
            "CA file {name} contains no usable certificate: {}",
            cause(&bytes, &text)
        ));
    }

    let all = text.matches(BEGIN).count();
    if usable.len() < all {
        log::warn!(
            "CA file {name}: only {} of its {all} certificates can be read",
            usable.len()
        );
    }

    Ok(usable)
}

/// The text of a PEM file. PEM is ASCII, so dropping all other bytes decodes UTF-16, and removes the
/// byte order marks of concatenated files.
pub(super) fn ascii(bytes: &[u8]) -> String {
    bytes
        .iter()
        .filter(|byte| matches!(byte, 1..=127))
        .map(|byte| char::from(*byte))
        .collect()
}

fn is_usable(certificate: &CertificateDer<'_>) -> bool {
    webpki::anchor_from_trusted_cert(certificate).is_ok()
}

/// Why a file has no usable certificate, and what to do about it.
fn cause(bytes: &[u8], text: &str) -> &'static str {
    if let Some((_, mistake)) = MISTAKES.iter().find(|(sign, _)| text.contains(sign)) {
        return mistake;
    }

    match bytes.trim_ascii() {
        [] => "it is empty; set `ca_file` to a PEM bundle",
        _ if is_usable(&bytes.into()) => {
            "it is in DER format; convert it with `openssl x509 -inform der -in FILE`"
        }
        // A long ASN.1 sequence.
        [0x30, 0x80..=0x83, ..] => {
            "it is binary, like a .pfx or .p7b file; export the CA's certificate as PEM"
        }
        _ => "it has no line -----BEGIN CERTIFICATE-----; set `ca_file` to a PEM bundle",
    }
}
