//! The TLS configuration of a connection, with its client certificate. The files are read for each
//! connection, so renewing them needs no restart.

use std::fs::File;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;

use rustls::ClientConfig;
use rustls::crypto::ring;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SigningKey, SingleCertAndKey};

use super::verifier::{Verifier, public_key};
use crate::base::text::limits;
use crate::net::client::tls;
use crate::settings::postgres_url::{ClientCertificate, TlsOptions};

pub(super) fn config(options: &TlsOptions) -> Result<ClientConfig, String> {
    let provider = tls::provider();
    let verifier = Verifier::new(options, provider.signature_verification_algorithms)?;
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(|error| error.to_string())?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));

    let mut config = match &options.client {
        Some(files) => {
            builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(identity(files)?)))
        }
        None => builder.with_no_client_auth(),
    };

    config.enable_sni = options.sends_sni;
    if options.is_direct {
        config.alpn_protocols = vec![b"postgresql".to_vec()];
    }
    Ok(config)
}

/// Loads the client certificate and key by hand: rustls refuses X.509 version 1, which
/// `openssl x509 -req` issues before OpenSSL 3.2.
fn identity(files: &ClientCertificate) -> Result<CertifiedKey, String> {
    let about_chain = |problem: String| format!("`sslcert` {} {problem}", files.chain.display());
    let about_key = |problem: String| format!("`sslkey` {} {problem}", files.key.display());

    let pem = read(&files.chain).map_err(about_chain)?;
    let chain: Vec<_> = CertificateDer::pem_slice_iter(&pem)
        .collect::<Result<_, _>>()
        .unwrap_or_default();
    let certified = chain.first().and_then(|leaf| public_key(leaf).ok());
    let certified =
        certified.ok_or_else(|| about_chain("is not a valid PEM certificate".into()))?;

    let key = private_key(&files.key).map_err(about_key)?;
    if key.public_key().is_some_and(|public| *public != *certified) {
        return Err(about_key(
            "does not belong to the first certificate in `sslcert`".into(),
        ));
    }
    Ok(CertifiedKey::new(chain, key))
}

fn private_key(path: &Path) -> Result<Arc<dyn SigningKey>, String> {
    let bytes = read(path)?;
    // As in libpq, the key file may be readable by its group only if root owns it.
    let is_exposed = path.metadata().is_ok_and(|file| {
        let forbidden_bits = if file.uid() == 0 { 0o037 } else { 0o077 };
        file.mode() & forbidden_bits != 0
    });
    if is_exposed {
        return Err("is accessible to other users; use mode 0600, or 0640 if root owns it".into());
    }

    let key = PrivateKeyDer::from_pem_slice(&bytes)
        .ok()
        .or_else(|| PrivateKeyDer::try_from(bytes).ok());
    key.and_then(|key| ring::sign::any_supported_type(&key).ok()).ok_or_else(|| {
        "is not an unencrypted RSA, P-256, P-384 or Ed25519 private key in PEM or DER format; `openssl pkey` removes a passphrase".into()
    })
}

/// Reads a file, without its byte order mark.
fn read(path: &Path) -> Result<Vec<u8>, String> {
    let bytes = File::open(path).and_then(|file| limits::SETTINGS_FILE.read(file));
    let bytes = bytes.map_err(|error| format!("cannot be read: {error}"))?;
    let content = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes);
    Ok(content.to_vec())
}
