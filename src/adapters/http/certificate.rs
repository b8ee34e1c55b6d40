//! `client_cert` and `client_key`. Both files are read with the secrets, so a renewal counts as a
//! changed secret.

use std::fs::File;
use std::path::{Path, PathBuf};

use super::Http;
use crate::adapters::contract::Finding;
use crate::base::text::limits;
use crate::net::client::Demand;
use crate::net::client::certificate::{Chain, ClientCertificate, ascii, private_key};
use crate::settings::reader::Section;
use crate::settings::secret::Secrets;
use crate::settings::values::{path, unless_empty};

#[derive(Clone, PartialEq, Debug)]
pub(super) struct CertificateSettings {
    pub path: PathBuf,
    /// `None` if the settings were loaded without secrets.
    pub loaded: Option<ClientCertificate>,
}

impl CertificateSettings {
    pub(super) fn read(section: &Section<'_>, secrets: Secrets<'_>) -> Option<Self> {
        let path = section.get("client_cert", "''", unless_empty(path(secrets.beside)));
        let pem = secrets.get_bytes(|pem| private_key(&pem).map(|_| ascii(&pem)));
        let key = section.get("client_key", "''", unless_empty(pem));

        if section.are_sound(&["client_cert", "client_key"]) {
            match (&path, &key) {
                (Some(_), None) => section.missing_like("client_key", "\"file:client.key\""),
                (None, Some(_)) => section.missing_like("client_cert", "\"client.pem\""),
                _ => {}
            }
        }

        let path = path?;
        let mut chain = None;
        if secrets.reads_files() {
            match read_chain(&path) {
                Ok(read) => chain = Some(read),
                Err(what) => section.problem("client_cert", format!("({}) {what}", path.display())),
            }
        }

        let key = key.and_then(|pem| private_key(pem.reveal().as_bytes()).ok());
        let mut loaded = None;
        if let (Some(chain), Some(key)) = (chain, key) {
            loaded = ClientCertificate::new(chain, key);
            if loaded.is_none() {
                section.problem(
                    "client_key",
                    "does not belong to the first certificate in client_cert, which must be your own",
                );
            }
        }

        Some(Self { path, loaded })
    }
}

fn read_chain(path: &Path) -> Result<Chain, String> {
    let bytes = File::open(path).and_then(|file| limits::SETTINGS_FILE.read(file));
    let bytes = bytes.map_err(|error| {
        format!("cannot be read: {error}; it must be the path of a PEM file, without `file:`")
    })?;
    Chain::parse(&bytes)
}

/// What a successful handshake leaves open. Some servers, such as nginx, complete every handshake,
/// and refuse a certificate only in the response to a request.
pub(super) fn findings(http: &Http, demand: Demand, now_ms: i64) -> Vec<Finding> {
    let certificate = http.settings.loaded_certificate();
    let mut findings = Vec::new();

    match demand {
        Demand::Unanswered => findings.push(Finding::Warning(
            "the server asks for a client certificate, and may reject every message without one. \
             Set `client_cert` and `client_key`"
                .into(),
        )),
        Demand::OtherIssuers => findings.push(Finding::Fault(
            "the server will refuse the client certificate, because it takes only those of other issuers. \
             Check `client_cert`, and that the file has the intermediate certificates"
                .into(),
        )),
        Demand::NotAsked | Demand::Answered => {}
    }

    let Some(certificate) = certificate else {
        return findings;
    };
    if !certificate.is_for_clients() {
        findings.push(Finding::Fault(
            "`client_cert` is not for clients. Have it reissued with the extended key usage clientAuth".into(),
        ));
    }

    if !http.client.was_asked_for_certificate() {
        findings.push(Finding::Warning(
            "the server did not ask for the client certificate, so it is never sent. Check `url`. \
             A server that asks only for some paths must be set to ask in every TLS handshake"
                .into(),
        ));
    }
    if let Some(warning) = certificate.expiry().warning(now_ms) {
        findings.push(Finding::Warning(format!(
            "{warning}. Renew it, and run `onceward reload`"
        )));
    }

    findings
}
