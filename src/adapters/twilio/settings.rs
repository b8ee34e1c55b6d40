//! The settings of `type = "twilio"`, and its entry in the registry.

use std::sync::Arc;
use std::time::Duration;

use toml::de::DeValue;

use super::{Twilio, callback, codes, encode};
use crate::adapters::code_tables::CodeTable;
use crate::adapters::contract::{
    Adapter, AdapterType, Posted, Queries, WebhookError, WebhookRequest,
};
use crate::adapters::rest::{Api, keys};
use crate::adapters::{Capabilities, DestinationSettings, Fit, FollowUp, NeutralChannels, Unfit};
use crate::model::content::Limits;
use crate::model::message::Message;
use crate::model::reports::OptOutScope;
use crate::settings::reader::Section;
use crate::settings::secret::{Secret, Secrets};
use crate::settings::values::{duration, text_if, url};

pub(crate) const TYPE: AdapterType = AdapterType {
    name: "twilio",
    default_url: Some("'https://api.twilio.com'"),
    default_rate: "'10/s'",
    keep_alive_max: "4s",
    #[cfg(test)]
    optional_tables: "",
    sample: r#"account_sid = "AC00000000000000000000000000000000"
auth_token = "file:twilio.token"
from = "+12025550100"            # your Twilio number, or the SID of a Messaging Service
# Only a status callback can settle a message whose response was lost. It needs [listen] http:
# reports = { callback_url = "https://shop.example/v1/reports/twilio" }
"#,
    sample_secrets: &["twilio.token"],
    read: |section, secrets| Arc::new(TwilioSettings::read(section, secrets)),
};

/// Maximum number of messages per call for reports. Each message takes a request of its own.
const BATCH: u32 = 5;

#[derive(Clone, PartialEq, Debug)]
pub(super) struct TwilioSettings {
    pub account_sid: String,
    pub auth_token: Secret,
    pub from: String,
    /// The public URL of the destination's webhook.
    pub callback_url: Option<String>,
    poll: Option<Duration>,
}

impl TwilioSettings {
    fn read(section: &Section<'_>, secrets: Secrets<'_>) -> Self {
        let account_sid = text_if("AC followed by 32 hex digits", |text| is_sid("AC", text));
        let senders = "a number such as \"+12025550100\", a short code, a sender name or a Messaging Service SID";

        let reports = if section.is_off("reports") {
            None
        } else {
            Some(section.table("reports"))
        };
        let callback_url = reports
            .as_ref()
            .and_then(|reports| reports.optional("callback_url", "", public_url));
        let default_poll = if callback_url.is_some() {
            keys::MISSED_WEBHOOK
        } else {
            Duration::from_secs(30)
        };

        Self {
            account_sid: section.required("account_sid", "\"AC...\"", account_sid),
            auth_token: section.required(
                "auth_token",
                "\"file:twilio.token\"",
                secrets.get(keys::api_secret),
            ),
            from: section.required("from", "\"+12025550100\"", text_if(senders, is_sender)),
            callback_url,
            poll: reports.map(|reports| {
                reports
                    .optional("poll", "'30s'", duration("1s", "1h"))
                    .unwrap_or(default_poll)
            }),
        }
    }
}

pub(super) fn is_sid(prefix: &str, text: &str) -> bool {
    text.strip_prefix(prefix)
        .is_some_and(|rest| rest.len() == 32 && rest.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

/// Validates `from`: a number, a short code, a Messaging Service SID or a sender name.
fn is_sender(text: &str) -> bool {
    let is_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    match text.strip_prefix('+') {
        Some(digits) => is_digits(digits) && (7..=15).contains(&digits.len()),
        None if is_digits(text) => (3..=8).contains(&text.len()),
        None => {
            is_sid("MG", text)
                || (text.len() <= 11 && text.is_ascii() && text.contains(char::is_alphabetic))
        }
    }
}

fn public_url(value: &DeValue<'_>) -> Result<String, String> {
    let text = value.as_str().unwrap_or_default();
    if url(text)?.path() == "/" || text.contains(['?', '#', '@']) {
        return Err(
            "must have a path and no query, like \"https://shop.example/v1/reports/twilio\"".into(),
        );
    }
    Ok(text.to_owned())
}

impl Adapter for TwilioSettings {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            neutral: Some(NeutralChannels {
                alimtalk: false,
                brand: false,
            }),
            follow_up: self.poll.map(|after| FollowUp {
                after,
                batch: BATCH,
            }),
            webhook: self.callback_url.is_some(),
            lookup: true,
            looks_up_by_recipient: true,
            balance: true,
            probe_logs_in: true,
            ..Capabilities::default()
        }
    }

    fn account(&self) -> String {
        self.account_sid.clone()
    }

    fn check(&self, _: &DestinationSettings, message: &Message) -> Result<Fit, Unfit> {
        encode::form(self, message).map(|_| Fit::default())
    }

    fn text_limits(&self) -> Option<Limits> {
        None
    }

    fn build(&self, destination: &DestinationSettings) -> Result<Arc<dyn Queries>, String> {
        Ok(Arc::new(Twilio {
            api: Api::new(destination)?.verified(),
            settings: self.clone(),
        }))
    }

    fn opt_out_in_refusal(&self, code: &str) -> Option<OptOutScope> {
        (code == codes::OPTED_OUT).then_some(OptOutScope::TEXTS)
    }

    fn code_tables(&self) -> Vec<CodeTable> {
        super::code_tables()
    }

    fn read_webhook(&self, request: &WebhookRequest<'_>) -> Result<Posted, WebhookError> {
        let url = self.callback_url.as_ref().ok_or(WebhookError::Unverified)?;
        callback::read(url, &self.auth_token, request)
    }
}
