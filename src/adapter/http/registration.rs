//! The entry of `type = "http"` in the registry.

use std::sync::Arc;

use super::Http;
use crate::adapter::Unfit;
use crate::adapter::client::ClientSettings;
use crate::adapter::contract::{Adapter, AdapterType, Queries};
use crate::adapter::fitness::Fit;
use crate::config::{Capabilities, DestinationSettings, HttpSettings, Idempotency};
use crate::message::Message;

pub(crate) const TYPE: AdapterType = AdapterType {
    name: "http",
    default_url: None,
    default_rate: "''",
    keep_alive_max: "1m",
    optional_tables: "lookup = {}",
    sample: "",
    sample_secrets: &[],
    read: |section, secrets| Arc::new(HttpSettings::read(section, secrets)),
};

impl Adapter for HttpSettings {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            any_recipient: true,
            lookup: self.lookup.is_some(),
            never_received_after: self.lookup.as_ref().map(|lookup| lookup.never_received_after),
            idempotency: Some(Idempotency {
                header: self.idempotency_header.clone(),
                window: self.idempotency_window,
            }),
            ..Capabilities::default()
        }
    }

    fn account(&self) -> String {
        String::new()
    }

    fn identity(&self) -> Vec<String> {
        let headers = self.headers.iter().flat_map(|(name, value)| [name.clone(), value.reveal().to_owned()]);
        // The body may carry credentials, too.
        headers.chain([format!("{:?}", self.body)]).collect()
    }

    fn check(&self, _: &DestinationSettings, message: &Message) -> Result<Fit, Unfit> {
        super::prepare(self, message).map(|_| Fit::default())
    }

    fn build(
        &self,
        destination: &DestinationSettings,
        client: &ClientSettings,
    ) -> Result<Arc<dyn Queries>, String> {
        Ok(Arc::new(Http::new(destination, self, client)?))
    }
}

impl Queries for Http {}
