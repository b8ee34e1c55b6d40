//! The form and the credentials of a request to Twilio.

use std::time::Duration;

use super::callback;
use super::settings::{TwilioSettings, is_sid};
use crate::adapters::{Unfit, basic_auth, check_length, rest};
use crate::base::text::normalize;
use crate::model::content::Neutral;
use crate::model::message::Message;

/// Maximum length of a text, in UTF-16 code units, so an emoji counts twice.
const BODY_CHARS_MAX: usize = 1_600;
/// How long a message may wait in Twilio's queue, by default and at most.
const VALIDITY_MAX: Duration = Duration::from_secs(36_000);

pub(super) fn authorization(settings: &TwilioSettings) -> String {
    basic_auth(&settings.account_sid, settings.auth_token.reveal())
}

pub(super) fn form(settings: &TwilioSettings, message: &Message) -> Result<String, Unfit> {
    let content = Neutral::required(message)?;
    let to = content.recipient(message)?;
    let text = content.text.ok_or_else(|| {
        Unfit::missing_field("Twilio cannot send Alimtalk, so the payload needs a text")
    })?;

    let text = normalize::for_unicode(&text);
    let length = text.encode_utf16().count();
    check_length("the text", length, "characters", BODY_CHARS_MAX)?;

    let sender = if is_sid("MG", &settings.from) {
        "MessagingServiceSid"
    } else {
        "From"
    };
    let callback = settings
        .callback_url
        .as_ref()
        .map(|url| callback::url(url, &message.message_id));
    let mut fields = vec![("To", to.e164()), (sender, &settings.from), ("Body", &text)];
    if let Some(url) = &callback {
        fields.push(("StatusCallback", url));
    }
    Ok(rest::url_encoded(&fields))
}

/// Adds `ValidityPeriod` to a form. It keeps Twilio from sending a queued message after its
/// deadline, or after the advertising hours.
pub(super) fn with_validity(form: &[u8], time_left: Option<Duration>) -> Vec<u8> {
    let field = time_left
        .filter(|left| *left < VALIDITY_MAX)
        .map(|left| format!("&ValidityPeriod={}", left.as_secs().max(1)));
    [form, field.unwrap_or_default().as_bytes()].concat()
}
