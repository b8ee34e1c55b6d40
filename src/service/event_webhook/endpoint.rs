//! The application's end of the event webhook: one signed request per event.

use std::time::Duration;

use crate::base::clock;
use crate::base::standard_webhooks::SigningKey;
use crate::config::EventWebhookSettings;
use crate::model::reason;
use crate::net::client::{Client, ClientSettings, Exchange};
use crate::net::pace;
use crate::settings::proxy;
use crate::store::inbox::events::ResultEvent;

/// How long an idle connection is kept: less than the idle timeout of common application servers.
const KEEP_ALIVE: Duration = Duration::from_secs(1);

pub(crate) struct Endpoint {
    client: Client,
    url: String,
    key: SigningKey,
}

pub(super) struct PushError {
    /// The cause. It quotes neither the URL's path nor the response body.
    pub(super) reason: String,
    pub(super) retry_after: Option<Duration>,
}

impl PushError {
    pub(super) fn new(reason: impl ToString) -> Self {
        Self {
            reason: reason.to_string(),
            retry_after: None,
        }
    }
}

impl Endpoint {
    pub(crate) fn new(settings: &EventWebhookSettings) -> Result<Self, String> {
        let connect_timeout = settings.timeout / 2;
        let client = Client::new(&ClientSettings {
            timeout: settings.timeout,
            connect_timeout,
            keep_alive: KEEP_ALIVE,
            idle_max: 1,
            ca_file: settings.ca_file.clone(),
            proxy: proxy::with_password(
                settings.proxy.as_deref(),
                settings.proxy_password.as_ref(),
            ),
        })?
        .with_lookup_retry(Some(connect_timeout))
        .with_role(clock::Role::Events);

        Ok(Self {
            client,
            url: settings.url.clone(),
            key: SigningKey::parse(settings.secret.reveal())?,
        })
    }

    pub(crate) fn probe(&self) -> Result<String, String> {
        self.client
            .connect_only(&self.url)
            .map_err(|why| reason::detail(&why).to_owned())
    }

    pub(super) fn post(&self, event: &ResultEvent) -> Result<(), PushError> {
        let body = serde_json::to_vec(event).map_err(PushError::new)?;
        let signed = self.key.sign(&event.id, clock::wall_ms(), &body);
        let mut headers = vec![("Content-Type", "application/json")];
        headers.extend(signed.iter().map(|(name, value)| (*name, value.as_str())));

        match self.client.post_once(&self.url, &headers, &body).0 {
            Exchange::Answered(response) if (200..300).contains(&response.status) => Ok(()),
            Exchange::Answered(response) => Err(PushError {
                reason: format!("the receiver returned status {}", response.status),
                retry_after: pace::pause(&response),
            }),
            // The status decides, even if the body is cut off or too long.
            Exchange::Unknown {
                status: Some(200..300),
                ..
            } => Ok(()),
            Exchange::Unknown { reason, .. } | Exchange::NotSent { reason, .. } => {
                Err(PushError::new(reason::detail(&reason)))
            }
        }
    }
}
