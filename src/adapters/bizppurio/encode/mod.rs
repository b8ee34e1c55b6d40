//! Validates a payload and encodes it as the body of `/v3/message`.
//!
//! The payload uses the vendor's field names: `{"type": "at", "content": {"at": {…}}, …}`. This
//! module adds `account`, `from`, `to` and `refkey`. Limits are from BIZAPI v3.11.1 (2026-07-20).
//! Errors name fields and sizes, never a text or a phone number.

use serde_json::{Map, Value};

use super::content;
use super::settings::BizPpurioSettings;
use crate::adapters::{Unfit, check_length};
use crate::model::message::Message;
use crate::model::reason::ReasonCode;
use crate::model::recipient::{self, frozen};

/// Maximum length of `refkey`, our message id, in UTF-8. Documented since v3.0.1 (2023-02-22).
const REFKEY_BYTES_MAX: usize = 32;
/// Maximum length of `userinfo`, a department code for billing.
const USERINFO_BYTES_MAX: usize = 50;
const COUNTRY_CHARS_MAX: usize = 5;
const RESELLERCODE_DIGITS: usize = 9;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Channel {
    Text,
    Kakao,
    Rcs,
    Talktalk,
}

/// The values of `type` for each channel.
const TYPES: [(Channel, &[&str]); 4] = [
    (Channel::Text, &["sms", "lms", "mms"]),
    (
        Channel::Kakao,
        &["at", "ai", "ut", "ui", "uw", "ul", "uc", "um", "up", "ua"],
    ),
    (Channel::Rcs, &["rcs"]),
    (Channel::Talktalk, &["ntalk"]),
];

pub(crate) fn body(settings: &BizPpurioSettings, message: &Message) -> Result<String, Unfit> {
    let message = super::neutral::to_native(settings, message)?;
    Ok(fields(settings, &message)?.to_string())
}

/// Validates a message in the vendor's own form, and returns the fields of its request.
pub(super) fn fields(settings: &BizPpurioSettings, message: &Message) -> Result<Value, Unfit> {
    let refkey = message.message_id.as_str();
    check_length("message id", refkey.len(), "bytes", REFKEY_BYTES_MAX)?;

    let mut payload: Value = serde_json::from_str(&message.payload).map_err(Unfit::not_json)?;
    super::text::normalize(&mut payload);
    let payload = payload
        .as_object()
        .ok_or_else(|| Unfit::payload("payload is not a JSON object"))?;
    known_fields(payload)?;
    if !payload.contains_key("type") && !payload.get("content").is_some_and(Value::is_object) {
        return Err(Unfit::missing_field(
            r#"payload has no "text"; for a text message, use {"text": "Hello"}"#,
        ));
    }

    let kind =
        text(payload, "type")?.ok_or_else(|| Unfit::missing_field("payload has no \"type\""))?;
    let channel = channel(kind)?;
    let contents = object(payload, "content")?
        .ok_or_else(|| Unfit::missing_field("payload has no \"content\""))?;
    let part = match (contents.len(), contents.get(kind)) {
        (1, Some(Value::Object(part))) => part,
        _ => {
            return Err(Unfit::payload(format!(
                "\"content\" must hold exactly one object, named {kind:?}"
            )));
        }
    };

    let country = text(payload, "country")?;
    if country.is_some_and(|code| !(1..=COUNTRY_CHARS_MAX).contains(&code.chars().count())) {
        return Err(Unfit::payload(format!(
            "\"country\" must have 1 to {COUNTRY_CHARS_MAX} characters"
        )));
    }

    let abroad = frozen::abroad(country).is_some();
    content::check(kind, part, abroad)?;
    fallbacks(payload, channel, part, abroad)?;

    if let Some(info) = text(payload, "userinfo")? {
        check_length("userinfo", info.len(), "bytes", USERINFO_BYTES_MAX)?;
    }
    if let Some(code) = text(payload, "resellercode")?
        && !(code.len() == RESELLERCODE_DIGITS && code.bytes().all(|byte| byte.is_ascii_digit()))
    {
        return Err(Unfit::payload(format!(
            "\"resellercode\" must have {RESELLERCODE_DIGITS} digits"
        )));
    }

    // `known_fields` has refused every field that the vendor must not get.
    let mut body = payload.clone();
    let from = frozen::sender(text(payload, "from")?.unwrap_or(&settings.from))
        .map_err(|why| Unfit::new(ReasonCode::InvalidSender.with(why)))?;
    let to = frozen::recipient(
        &recipient::for_korean_vendor(&message.recipient, country),
        country,
    )
    .map_err(Unfit::recipient)?;
    body.insert("account".to_owned(), settings.account.clone().into());
    body.insert("from".to_owned(), from.into());
    body.insert("to".to_owned(), to.into());
    body.insert("refkey".to_owned(), refkey.into());

    Ok(Value::Object(body))
}

/// Refuses any top-level field that the payload may not set.
fn known_fields(payload: &Map<String, Value>) -> Result<(), Unfit> {
    let is_native = payload.contains_key("type") || payload.contains_key("content");
    let hint = if is_native {
        ""
    } else {
        r#"; for a text message, use {"text": "Hello"}"#
    };

    for key in payload.keys() {
        match key.as_str() {
            "type" | "content" | "resend" | "recontent" | "country" | "userinfo"
            | "resellercode" | "from" => {}
            // A message scheduled at the vendor cannot be cancelled, and a past time sends at once.
            "sendtime" => {
                return Err(Unfit::payload(
                    "\"sendtime\" is not supported; give the row a not_before_ms instead",
                ));
            }
            "account" | "to" | "refkey" => {
                return Err(Unfit::payload(format!(
                    "{key:?} is added by the agent; remove it from the payload"
                )));
            }
            // A key could be a phone number by mistake, so only an identifier is quoted.
            name if name.len() <= 30
                && name
                    .bytes()
                    .all(|byte| byte.is_ascii_alphabetic() || byte == b'_') =>
            {
                return Err(Unfit::payload(format!(
                    "payload has a field {name:?} that the vendor does not know{hint}"
                )));
            }
            _ => {
                return Err(Unfit::payload(format!(
                    "payload has a field that the vendor does not know{hint}"
                )));
            }
        }
    }
    Ok(())
}

fn channel(kind: &str) -> Result<Channel, Unfit> {
    if let Some((channel, _)) = TYPES.iter().find(|(_, names)| names.contains(&kind)) {
        return Ok(*channel);
    }

    Err(Unfit::payload(match kind {
        "ft" | "fi" => {
            "friend talk (ft, fi) was removed from the vendor's API on 2026-05-18; use a brand message (ut to ua)"
        }
        _ => "the type must be one of sms lms mms at ai ut ui uw ul uc um up ua rcs ntalk",
    }))
}

/// Checks `resend` and `recontent`: the order of the channels, and that each fallback can be sent.
fn fallbacks(
    payload: &Map<String, Value>,
    main: Channel,
    main_part: &Map<String, Value>,
    abroad: bool,
) -> Result<(), Unfit> {
    let recontent = object(payload, "recontent")?;
    for (kind, part) in recontent.into_iter().flatten() {
        channel(kind)?;
        let part = part
            .as_object()
            .ok_or_else(|| Unfit::payload(format!("recontent.{kind} must be an object")))?;
        content::check_fallback(kind, part, abroad)?;
    }

    let Some(resend) = object(payload, "resend")? else {
        return Ok(());
    };
    if resend.keys().any(|key| key != "first" && key != "second") {
        return Err(Unfit::payload(
            "\"resend\" may contain only \"first\" and \"second\"",
        ));
    }

    let first = text(resend, "first")?;
    let second = text(resend, "second")?;
    let Some(first) = first else {
        if second.is_some() {
            return Err(Unfit::payload("resend.second needs resend.first"));
        }
        return Ok(());
    };

    let first_channel = channel(first)?;
    // The permitted orders are from the vendor's operations guide.
    let before_text = match main {
        Channel::Text => Err("a text message (sms, lms, mms) cannot have a fallback"),
        Channel::Talktalk => Err("a Talktalk message cannot have a fallback"),
        Channel::Kakao => Ok(Channel::Rcs),
        Channel::Rcs => Ok(Channel::Kakao),
    };
    let before_text = before_text.map_err(Unfit::payload)?;
    if first_channel != Channel::Text && first_channel != before_text {
        return Err(Unfit::payload(
            "resend.first is a channel that cannot follow this type",
        ));
    }
    if let Some(second) = second
        && (channel(second)? != Channel::Text || first_channel != before_text)
    {
        return Err(Unfit::payload(
            "resend.second can only be a text, after rcs (or after Kakao, when rcs is the main channel)",
        ));
    }

    // An SMS fallback without its own text reuses the main text, and is silently dropped if that is
    // too long.
    for kind in [Some(first), second].into_iter().flatten() {
        if kind == "sms" && recontent.is_none_or(|recontent| !recontent.contains_key("sms")) {
            content::check_reused_as_sms(main_part, abroad)?;
        }
    }
    Ok(())
}

pub(super) fn text<'a>(
    object: &'a Map<String, Value>,
    key: &str,
) -> Result<Option<&'a str>, Unfit> {
    match object.get(key) {
        None => Ok(None),
        Some(Value::String(text)) => Ok(Some(text)),
        Some(_) => Err(Unfit::payload(format!("{key:?} must be text"))),
    }
}

fn object<'a>(
    payload: &'a Map<String, Value>,
    key: &str,
) -> Result<Option<&'a Map<String, Value>>, Unfit> {
    match payload.get(key) {
        None => Ok(None),
        Some(Value::Object(object)) => Ok(Some(object)),
        Some(_) => Err(Unfit::payload(format!("{key:?} must be an object"))),
    }
}

#[cfg(test)]
mod tests;
