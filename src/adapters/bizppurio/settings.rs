//! The settings of `type = "bizppurio"`, and its entry in the registry.

use std::sync::Arc;

use serde_json::Value;

use super::{BizPpurio, report_codes, reports};
use crate::adapters::code_tables::CodeTable;
use crate::adapters::contract::{
    Adapter, AdapterType, Posted, Queries, WebhookError, WebhookRequest,
};
use crate::adapters::rest::keys;
use crate::adapters::{
    Capabilities, DestinationSettings, Fit, FollowUp, NeutralChannels, Reports, Unfit,
};
use crate::model::content::Limits;
use crate::model::message::Message;
use crate::model::recipient::{self, frozen};
use crate::model::reports::Delivery;
use crate::settings::reader::Section;
use crate::settings::secret::{Secret, Secrets};
use crate::settings::values::{text_if, unless_empty};

/// The password file that the sample settings refer to.
pub const SAMPLE_PASSWORD_FILE: &str = "bizppurio.password";

pub(crate) const TYPE: AdapterType = AdapterType {
    name: "bizppurio",
    default_url: Some("'https://api.bizppurio.com'"),
    default_rate: "'20/s'",
    keep_alive_max: "4s",
    #[cfg(test)]
    optional_tables: "",
    sample: r#"account = "branch01"
password = "file:bizppurio.password"
from = "0212345678"              # your sender number, as registered with the vendor
rate = "20/s"
#kakao_channel = "YOUR_SENDER_KEY" # needed for Alimtalk
#advertising = { name = "YOUR_BUSINESS_NAME", opt_out_number = "080-123-4567" } # needed for advertising
"#,
    sample_secrets: &[SAMPLE_PASSWORD_FILE],
    read: |section, secrets| Arc::new(BizPpurioSettings::read(section, secrets)),
};

/// When to request a report again that has not arrived at the webhook.
const MISSED_WEBHOOK: FollowUp = FollowUp {
    after: std::time::Duration::from_secs(300),
    batch: 1,
};

/// `type = "bizppurio"`
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct BizPpurioSettings {
    /// The account's id.
    pub account: String,
    /// Its password.
    pub password: Secret,
    /// The sender number, as registered with the vendor.
    pub from: String,
    /// The sender key of the Kakao channel, for neutral Alimtalk payloads.
    pub kakao_channel: Option<String>,
    /// How delivery reports are received.
    pub reports: Reports,
}

impl BizPpurioSettings {
    fn read(section: &Section<'_>, secrets: Secrets<'_>) -> Self {
        // The login is `account:password`, so the account cannot contain a colon.
        let account = text_if("an account of at most 20 letters and digits", |text| {
            (1..=20).contains(&text.len())
                && text
                    .bytes()
                    .all(|byte| byte.is_ascii_graphic() && byte != b':')
        });
        let sender_key = text_if("a Kakao sender key of at most 40 characters", |text| {
            text.len() <= 40 && text.bytes().all(|byte| byte.is_ascii_graphic())
        });

        Self {
            account: section.required("account", "\"branch01\"", account),
            password: section.required(
                "password",
                "\"credential:bizppurio\"",
                secrets.get(|_| Ok(())),
            ),
            from: keys::sender_number(section),
            kakao_channel: section.get("kakao_channel", "''", unless_empty(sender_key)),
            reports: Reports::read(section, secrets),
        }
    }
}

impl Adapter for BizPpurioSettings {
    fn without_consuming_polls(&self) -> Option<Arc<dyn Adapter>> {
        let without = Self {
            reports: Reports::Off,
            ..self.clone()
        };
        matches!(self.reports, Reports::Poll(_)).then(|| Arc::new(without) as _)
    }

    fn capabilities(&self) -> Capabilities {
        let webhook = matches!(self.reports, Reports::Webhook(_));
        Capabilities {
            neutral: Some(NeutralChannels {
                alimtalk: true,
                brand: true,
            }),
            kakao_channel: self.kakao_channel.is_some(),
            poll_reports: match self.reports {
                Reports::Poll(every) => Some(every),
                Reports::Off | Reports::Webhook(_) => None,
            },
            accepts_without_credit: true,
            polling_consumes: true,
            webhook,
            follow_up: webhook.then_some(MISSED_WEBHOOK),
            probe_logs_in: true,
            ..Capabilities::default()
        }
    }

    fn account(&self) -> String {
        self.account.clone()
    }

    fn text_limits(&self) -> Option<Limits> {
        Some(super::neutral::LIMITS)
    }

    fn check(&self, _: &DestinationSettings, message: &Message) -> Result<Fit, Unfit> {
        let message = &*super::neutral::to_native(self, message)?;
        let fields = super::encode::fields(self, message)?;

        let country = fields.get("country").and_then(Value::as_str);
        let recipient = recipient::for_korean_vendor(&message.recipient, country);
        let stored = frozen::stored(&recipient, country).map_err(Unfit::recipient)?;

        Ok(Fit {
            recipient: Some(stored).filter(|stored| *stored != message.recipient),
            sizes: super::sizes(&fields),
        })
    }

    fn build(&self, destination: &DestinationSettings) -> Result<Arc<dyn Queries>, String> {
        Ok(Arc::new(BizPpurio::new(destination, self)?))
    }

    fn delivery_of_code(&self, code: &str) -> Option<Delivery> {
        report_codes::look_up(code)?.delivery
    }

    fn code_tables(&self) -> Vec<CodeTable> {
        super::code_tables()
    }

    fn read_webhook(&self, request: &WebhookRequest<'_>) -> Result<Posted, WebhookError> {
        match (&self.reports, request.method, request.path) {
            (Reports::Webhook(secret), "POST", [given]) if secret.is(given) => {}
            _ => return Err(WebhookError::Unverified),
        }

        let reports = reports::read_all(request.body)
            .ok_or_else(|| WebhookError::Malformed("the request body is not JSON".into()))?;
        Ok(Posted {
            reports,
            opt_outs: Vec::new(),
        })
    }
}
