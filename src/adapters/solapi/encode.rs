//! The body and the signature of a request to Solapi.

use jiff::Timestamp;
use ring::hmac;
use serde_json::{Value, json};

use super::{ID_FIELD, SolapiSettings};
use crate::adapters::{Unfit, rest};
use crate::model::content::{Alimtalk, Button, Limits, Neutral, Number, Sms, SmsType};
use crate::model::message::Message;

pub(super) fn authorization(settings: &SolapiSettings, now: Timestamp, salt: &str) -> String {
    let date = format!("{now:.0}");
    let key = hmac::Key::new(hmac::HMAC_SHA256, settings.api_secret.reveal().as_bytes());
    let signature = hex::encode(hmac::sign(&key, format!("{date}{salt}").as_bytes()));
    format!(
        "HMAC-SHA256 apiKey={}, date={date}, salt={salt}, signature={signature}",
        settings.api_key
    )
}

pub(super) fn body(settings: &SolapiSettings, message: &Message) -> Result<Value, Unfit> {
    let content = Neutral::required(message)?;
    let to = content.recipient(message)?;

    let sms = content
        .sms(&to, &Limits::COMMON)?
        .map(|sms| text_message(settings, &to, sms));
    let mut fields = match &content.alimtalk {
        Some(alimtalk) => kakao_message(settings, &to, alimtalk, sms)?,
        None => sms.ok_or_else(|| Unfit::missing_field("the text is empty"))?,
    };

    fields["customFields"] = json!({ID_FIELD: message.message_id.as_str()});
    Ok(json!({"messages": [fields], "showMessageList": true}))
}

fn envelope(settings: &SolapiSettings, to: &Number, kind: &str) -> Value {
    json!({"type": kind, "from": settings.from, "to": to.national(), "country": to.country()})
}

fn text_message(settings: &SolapiSettings, to: &Number, sms: Sms) -> Value {
    let kind = match sms.kind {
        SmsType::Lms => "LMS",
        SmsType::Sms => "SMS",
    };

    let mut fields = envelope(settings, to, kind);
    fields["text"] = sms.text.into();
    if let Some(subject) = sms.subject {
        fields["subject"] = subject.into();
    }
    fields
}

/// Encodes an Alimtalk. Solapi fills in the text and all other parts of the registered template
/// itself.
fn kakao_message(
    settings: &SolapiSettings,
    to: &Number,
    alimtalk: &Alimtalk,
    fallback: Option<Value>,
) -> Result<Value, Unfit> {
    let channel = settings
        .kakao_channel
        .as_ref()
        .ok_or_else(rest::no_kakao_channel)?;
    check_buttons("buttons", &alimtalk.buttons)?;
    check_buttons("quick_replies", &alimtalk.quick_replies)?;

    let variables: Value = alimtalk
        .variables
        .iter()
        .map(|(name, value)| (format!("#{{{name}}}"), value.as_str()))
        .collect();

    let mut fields = envelope(settings, to, "ATA");
    fields["kakaoOptions"] = json!({
        "pfId": channel,
        "templateId": alimtalk.template,
        "variables": variables,
        "disableSms": fallback.is_none(),
    });
    if let Some(fallback) = fallback {
        fields["replacements"] = json!([fallback]);
    }
    Ok(fields)
}

/// Refuses the buttons that Solapi cannot carry. The allowed types are those that its SDK of April
/// 2026 knows.
fn check_buttons(part: &str, buttons: &[Button]) -> Result<(), Unfit> {
    // These fields are no part of a registered template.
    rest::refuse_fields(
        "Solapi",
        part,
        buttons,
        &["chat_extra", "chat_event", "target"],
    )?;

    for (index, button) in buttons.iter().enumerate() {
        if !["WL", "AL", "BK", "MD", "DS", "BC", "BT", "AC"].contains(&button.kind) {
            return Err(rest::cannot_carry(
                "Solapi",
                format_args!("{part}[{index}], of type {}", button.kind),
            ));
        }
    }
    Ok(())
}
