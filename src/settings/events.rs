//! `[events]`: the event feed and its webhook.

use std::path::PathBuf;
use std::time::Duration;

use super::proxy;
use super::reader::Section;
use super::secret::{Secret, Secrets};
use super::values::{duration, path, safe_url, unless_empty, yes_or_no};
use crate::base::standard_webhooks::SigningKey;

/// `[events]`
#[derive(Clone, PartialEq, Debug)]
pub struct EventSettings {
    pub(crate) keep: Duration,
    pub(crate) webhook: Option<EventWebhookSettings>,
}

/// Where events are posted, and how they are signed.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct EventWebhookSettings {
    pub(crate) url: String,
    pub(crate) secret: Secret,
    pub(crate) timeout: Duration,
    pub(crate) proxy: Option<String>,
    pub(crate) proxy_password: Option<Secret>,
    pub(crate) ca_file: Option<PathBuf>,
}

impl EventSettings {
    pub(crate) fn read(section: Section<'_>, secrets: Secrets<'_>) -> Self {
        let insecure_http = section.get("insecure_http", "false", yes_or_no);
        let url = section.get("webhook", "''", unless_empty(safe_url(insecure_http)));
        let secret = section.get(
            "secret",
            "''",
            unless_empty(secrets.get(|text| SigningKey::parse(text).map(drop))),
        );
        if url.is_some() && secret.is_none() && section.are_sound(&["secret"]) {
            section.missing(
                "secret",
                "is required with `webhook`; for example: secret = \"file:events.secret\"",
            );
        }

        let timeout = section.get("timeout", "'10s'", duration("1s", "1m"));
        let (proxy, proxy_password) = proxy::read(&section, secrets);
        let ca_file = section.get("ca_file", "''", unless_empty(path(secrets.beside)));
        let webhook = url.zip(secret).map(|(url, secret)| EventWebhookSettings {
            url: url.to_string(),
            secret,
            timeout,
            proxy,
            proxy_password,
            ca_file,
        });

        Self {
            keep: section.get("keep", "'7d'", duration("1h", "3650d")),
            webhook,
        }
    }
}
