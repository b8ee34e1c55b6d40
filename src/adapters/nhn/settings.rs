//! The settings of `type = "nhn"`, and its entry in the registry.

use std::sync::Arc;
use std::time::Duration;

use super::{Nhn, Product, codes, encode, reports};
use crate::adapters::code_tables::CodeTable;
use crate::adapters::contract::{
    Adapter, AdapterType, Posted, Queries, WebhookError, WebhookRequest,
};
use crate::adapters::rest::{Api, keys};
use crate::adapters::{Capabilities, DestinationSettings, Fit, NeutralChannels, Reports, Unfit};
use crate::model::message::Message;
use crate::model::reports::OptOutScope;
use crate::settings::reader::Section;
use crate::settings::secret::{Secret, Secrets};

pub(crate) const TYPE: AdapterType = AdapterType {
    name: "nhn",
    default_url: Some("'https://sms.api.nhncloudservice.com'"),
    default_rate: "'10/s'",
    keep_alive_max: "4s",
    #[cfg(test)]
    optional_tables: "alimtalk = {}\n",
    sample: r#"app_key = "YOUR_SMS_APP_KEY"
secret_key = "file:nhn.secret"
from = "0212345678"              # your sender number, as registered with the vendor
# Alimtalk is a separate product with its own keys:
# kakao_channel = "YOUR_SENDER_KEY"
# alimtalk = { app_key = "YOUR_KAKAO_APP_KEY", secret_key = "file:nhn-alimtalk.secret" }
"#,
    sample_secrets: &["nhn.secret"],
    read: |section, secrets| Arc::new(NhnSettings::read(section, secrets)),
};

/// The credentials for one product.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct App {
    pub product: Product,
    pub key: String,
    pub secret: Secret,
}

impl App {
    fn read(product: Product, section: &Section<'_>, secrets: Secrets<'_>) -> Self {
        Self {
            product,
            key: section.required("app_key", "\"YOUR_APP_KEY\"", keys::identifier),
            secret: section.required(
                "secret_key",
                "\"file:nhn.secret\"",
                secrets.get(keys::api_secret),
            ),
        }
    }
}

/// The settings for Alimtalk.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Kakao {
    pub app: App,
    pub channel: String,
}

impl Kakao {
    fn read(section: &Section<'_>, secrets: Secrets<'_>) -> Option<Self> {
        let channel = keys::kakao_channel(section);
        let table = section.table("alimtalk");
        if channel.is_none() && !section.has("alimtalk") {
            return None;
        }

        if channel.is_none() && section.are_sound(&["kakao_channel"]) {
            section.missing(
                "kakao_channel",
                "is required with alimtalk: the sender key of your Kakao channel",
            );
        }

        Some(Self {
            app: App::read(Product::Alimtalk, &table, secrets),
            channel: channel?,
        })
    }
}

#[derive(Clone, PartialEq, Debug)]
pub(super) struct NhnSettings {
    pub sms: App,
    pub kakao: Option<Kakao>,
    pub from: String,
    reports: Reports,
    opt_out_poll: Option<Duration>,
}

impl NhnSettings {
    fn read(section: &Section<'_>, secrets: Secrets<'_>) -> Self {
        Self {
            sms: App::read(Product::Sms, section, secrets),
            kakao: Kakao::read(section, secrets),
            from: keys::sender_number(section),
            reports: Reports::read(section, secrets),
            opt_out_poll: keys::opt_out_poll(section),
        }
    }

    /// The configured products. Alimtalk comes first, because its rows cover the fallback, too.
    pub(super) fn apps(&self) -> impl Iterator<Item = &App> {
        self.kakao.iter().map(|kakao| &kakao.app).chain([&self.sms])
    }
}

impl Adapter for NhnSettings {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            neutral: Some(NeutralChannels {
                alimtalk: true,
                brand: false,
            }),
            kakao_channel: self.kakao.is_some(),
            poll_reports: keys::report_interval(&self.reports),
            webhook: matches!(self.reports, Reports::Webhook(_)),
            lookup: true,
            poll_opt_outs: self.opt_out_poll,
            probe_logs_in: true,
            ..Capabilities::default()
        }
    }

    fn other_urls(&self, destination: &DestinationSettings) -> Vec<String> {
        let base = destination.url.trim_end_matches('/');
        self.apps()
            .map(|app| app.product.url(base, "", ""))
            .collect()
    }

    fn account(&self) -> String {
        self.sms.key.clone()
    }

    fn identity(&self) -> Vec<String> {
        self.apps().map(|app| app.key.clone()).collect()
    }

    fn check(&self, _: &DestinationSettings, message: &Message) -> Result<Fit, Unfit> {
        encode::request(self, message).map(|_| Fit::default())
    }

    fn build(&self, destination: &DestinationSettings) -> Result<Arc<dyn Queries>, String> {
        Ok(Arc::new(Nhn {
            api: Api::new(destination)?,
            settings: self.clone(),
        }))
    }

    fn opt_out_in_refusal(&self, code: &str) -> Option<OptOutScope> {
        (code == codes::OPTED_OUT).then_some(OptOutScope::ADVERTISING)
    }

    fn code_tables(&self) -> Vec<CodeTable> {
        super::code_tables()
    }

    fn read_webhook(&self, request: &WebhookRequest<'_>) -> Result<Posted, WebhookError> {
        let Reports::Webhook(secret) = &self.reports else {
            return Err(WebhookError::Unverified);
        };
        reports::webhook(secret, request)
    }
}
