//! The settings of `type = "solapi"`, and its entry in the registry.

use std::sync::Arc;
use std::time::Duration;

use super::{Solapi, codes, decode, encode};
use crate::adapters::code_tables::CodeTable;
use crate::adapters::contract::{
    Adapter, AdapterType, Posted, Queries, WebhookError, WebhookRequest,
};
use crate::adapters::rest::{Api, keys};
use crate::adapters::{
    Capabilities, DestinationSettings, Fit, FollowUp, NeutralChannels, Reports, Unfit,
};
use crate::model::message::Message;
use crate::model::reports::{Delivery, OptOutScope};
use crate::settings::reader::Section;
use crate::settings::secret::{Secret, Secrets};

pub(crate) const TYPE: AdapterType = AdapterType {
    name: "solapi",
    default_url: Some("'https://api.solapi.com'"),
    default_rate: "'10/s'",
    keep_alive_max: "4s",
    #[cfg(test)]
    optional_tables: "",
    sample: r#"api_key = "YOUR_API_KEY"
api_secret = "file:solapi.secret"
from = "0212345678"              # your sender number, as registered with the vendor
# kakao_channel = "YOUR_PFID"    # for Alimtalk
"#,
    sample_secrets: &["solapi.secret"],
    read: |section, secrets| Arc::new(SolapiSettings::read(section, secrets)),
};

/// Maximum number of messages per request for reports.
const BATCH: u32 = 20;

#[derive(Clone, PartialEq, Debug)]
pub(super) struct SolapiSettings {
    pub api_key: String,
    pub api_secret: Secret,
    pub from: String,
    pub kakao_channel: Option<String>,
    pub reports: Reports,
    pub opt_out_poll: Option<Duration>,
}

impl SolapiSettings {
    fn read(section: &Section<'_>, secrets: Secrets<'_>) -> Self {
        Self {
            api_key: section.required("api_key", "\"YOUR_API_KEY\"", keys::identifier),
            api_secret: section.required(
                "api_secret",
                "\"file:solapi.secret\"",
                secrets.get(keys::api_secret),
            ),
            from: keys::sender_number(section),
            kakao_channel: keys::kakao_channel(section),
            reports: Reports::read(section, secrets),
            opt_out_poll: keys::opt_out_poll(section),
        }
    }
}

impl Adapter for SolapiSettings {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            neutral: Some(NeutralChannels {
                alimtalk: true,
                brand: false,
            }),
            kakao_channel: self.kakao_channel.is_some(),
            follow_up: keys::report_interval(&self.reports).map(|after| FollowUp {
                after,
                batch: BATCH,
            }),
            webhook: matches!(self.reports, Reports::Webhook(_)),
            lookup: true,
            looks_up_by_recipient: true,
            balance: true,
            poll_opt_outs: self.opt_out_poll,
            probe_logs_in: true,
            ..Capabilities::default()
        }
    }

    fn account(&self) -> String {
        self.api_key.clone()
    }

    fn check(&self, _: &DestinationSettings, message: &Message) -> Result<Fit, Unfit> {
        encode::body(self, message).map(|_| Fit::default())
    }

    fn build(&self, destination: &DestinationSettings) -> Result<Arc<dyn Queries>, String> {
        Ok(Arc::new(Solapi {
            api: Api::new(destination)?,
            settings: self.clone(),
            reads: destination.rate.map(|_| Default::default()),
        }))
    }

    fn opt_out_in_refusal(&self, code: &str) -> Option<OptOutScope> {
        (code == codes::OPTED_OUT).then_some(OptOutScope::ADVERTISING)
    }

    fn delivery_of_code(&self, code: &str) -> Option<Delivery> {
        codes::RESULTS.delivery(code)
    }

    fn code_tables(&self) -> Vec<CodeTable> {
        super::code_tables()
    }

    fn read_webhook(&self, request: &WebhookRequest<'_>) -> Result<Posted, WebhookError> {
        let Reports::Webhook(secret) = &self.reports else {
            return Err(WebhookError::Unverified);
        };
        decode::webhook(secret, request)
    }
}
