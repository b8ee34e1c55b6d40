//! Reads `ca_file`, and says why it cannot be used.

use std::path::Path;

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

use super::certificate::ascii;
use super::certificate::mistakes::{self, Wanted};

const BEGIN: &str = "BEGIN CERTIFICATE-";

/// Reads the usable certificates of a PEM file. Fails if there is none.
pub(super) fn read(path: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let name = path.display();
    let bytes = std::fs::read(path)
        .map_err(|error| format!("CA file {name} cannot be read: {error}; check `ca_file`, which must be the path of a PEM file"))?;

    let text = ascii(&bytes);
    let usable: Vec<_> = CertificateDer::pem_slice_iter(text.as_bytes())
        .flatten()
        .filter(is_usable)
        .collect();
    if usable.is_empty() {
        return Err(format!(
            "CA file {name} contains no usable certificate: {}",
            mistakes::explain(&bytes, Wanted::Authority)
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

fn is_usable(certificate: &CertificateDer<'_>) -> bool {
    webpki::anchor_from_trusted_cert(certificate).is_ok()
}
