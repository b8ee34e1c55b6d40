//! Translates a neutral payload into BizPpurio's own format, before validation.

use std::borrow::Cow;

use serde_json::{Value, json};

use super::settings::BizPpurioSettings;
use crate::adapters::{Unfit, rest};
use crate::model::content::{Alimtalk, Audience, Brand, Button, Limits, Neutral, Sms, SmsType};
use crate::model::message::Message;
use crate::model::reason::NEEDS_KAKAO_CHANNEL;

pub(super) const LIMITS: Limits = Limits {
    subject: 64,
    sms_abroad: 140,
    lms_abroad: Some(420),
};

/// Translates a message. One that already has the vendor's format is returned as it is.
pub(super) fn to_native<'a>(
    settings: &BizPpurioSettings,
    message: &'a Message,
) -> Result<Cow<'a, Message>, Unfit> {
    let Some(content) = Neutral::of(message)? else {
        return Ok(Cow::Borrowed(message));
    };

    let to = content.recipient(message)?;
    let mut parts = Vec::new();
    if let Some(alimtalk) = &content.alimtalk {
        parts.push(alimtalk_part(settings, alimtalk)?);
    }
    if let Some(brand) = &content.brand {
        parts.push(brand_part(settings, brand)?);
    }
    parts.extend(content.sms(&to, &LIMITS)?.map(text_part));

    // The first part is the main channel, and the second is its fallback.
    let mut parts = parts.into_iter();
    let main = parts
        .next()
        .ok_or_else(|| Unfit::missing_field("the text is empty"))?;

    let mut payload = json!({"type": main.channel, "content": {main.channel: main.body}});
    if let Some(fallback) = parts.next() {
        payload["resend"] = json!({"first": fallback.channel});
        payload["recontent"] = json!({fallback.channel: fallback.body});
    }
    if !to.is_korean() {
        payload["country"] = to.country().into();
    }

    Ok(Cow::Owned(Message {
        payload: payload.to_string(),
        recipient: to.e164().to_owned(),
        ..message.clone()
    }))
}

/// The body for one channel, with the vendor's name for that channel.
struct Part {
    channel: &'static str,
    body: Value,
}

fn text_part(sms: Sms) -> Part {
    let mut body = json!({"message": sms.text});
    if let Some(subject) = sms.subject {
        body["subject"] = subject.into();
    }

    let channel = match sms.kind {
        SmsType::Lms => "lms",
        SmsType::Sms => "sms",
    };
    Part { channel, body }
}

fn sender_key<'a>(settings: &'a BizPpurioSettings, message: &str) -> Result<&'a str, Unfit> {
    let key = settings.kakao_channel.as_deref();
    key.ok_or_else(|| Unfit::missing_field(format_args!("{message} {NEEDS_KAKAO_CHANNEL}")))
}

fn alimtalk_part(settings: &BizPpurioSettings, alimtalk: &Alimtalk) -> Result<Part, Unfit> {
    let sender_key = sender_key(settings, "an Alimtalk")?;

    let mut body = json!({"senderkey": sender_key, "templatecode": alimtalk.template, "message": alimtalk.text});
    for (part, buttons) in [
        ("buttons", &alimtalk.buttons),
        ("quick_replies", &alimtalk.quick_replies),
    ] {
        rest::refuse_fields("BizPpurio", part, buttons, &["target"])?;
    }

    let field_name = |neutral| match neutral {
        "buttons" => "button",
        "quick_replies" => "quickreply",
        "items" => "item",
        "highlight" => "itemhighlight",
        "url" => "url_mobile",
        same => same,
    };
    let buttons = |all: &[Button]| all.iter().map(|one| one.to_json(field_name)).collect();
    rest::add_alimtalk_parts(&mut body, alimtalk, field_name, buttons);

    Ok(Part {
        channel: "at",
        body,
    })
}

/// Translates a brand message. A registered template is sent in the vendor's full-text style, so
/// the request has exactly what the preview shows.
fn brand_part(settings: &BizPpurioSettings, brand: &Brand) -> Result<Part, Unfit> {
    let sender_key = sender_key(settings, "a brand message")?;
    let mut body = json!({"senderkey": sender_key, "message": brand.text, "brandmessagetype": "FREE", "sendtarget": "friend"});

    if let Some(code) = &brand.template {
        body["brandmessagetype"] = "BASIC".into();
        body["templatecode"] = code.as_str().into();
    }

    let targeting = match brand.audience {
        Audience::Friends => None,
        Audience::Consenting => Some("M"),
        Audience::ConsentingNonFriends => Some("N"),
        Audience::ConsentingFriends => Some("O"),
    };
    if let Some(targeting) = targeting {
        body["sendtarget"] = "marketing".into();
        body["targeting"] = targeting.into();
    }

    if !brand.buttons.is_empty() {
        let field_name = |neutral| match neutral {
            "url" => "url_mobile",
            "biz_form_id" => "biz_form_key",
            same => same,
        };
        body["button"] = brand
            .buttons
            .iter()
            .map(|button| button.to_json(field_name))
            .collect();
    }

    Ok(Part {
        channel: "ut",
        body,
    })
}
