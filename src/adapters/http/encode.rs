//! Turns a message into the body and headers of a request. The body may contain secrets, so it is
//! never stored or shown.

use super::HttpSettings;
use super::template::{Escaping, Variables};
use crate::adapters::{Prepared, Unfit};
use crate::base::json;
use crate::model::content::{Limits, Neutral, Number, Sms};
use crate::model::message::Message;
use crate::model::reason::ReasonCode;
use crate::model::recipient::Region;

pub(super) fn prepare(
    settings: &HttpSettings,
    region: Region,
    message: &Message,
) -> Result<Prepared, Unfit> {
    let body = body(settings, region, message)?;

    let id = message.message_id.as_str();
    if id.len() > settings.reference_bytes_max {
        let bytes = id.len();
        let limit = settings.reference_bytes_max;
        return Err(Unfit::new(ReasonCode::TooLong.with(format_args!(
            "message id has {bytes} bytes; the limit is {limit}"
        ))));
    }

    let id_headers = [&settings.reference_header, &settings.idempotency_header];
    let mut headers: Vec<(String, String)> = id_headers
        .into_iter()
        .filter(|name| !name.is_empty())
        .map(|name| (name.clone(), id.to_owned()))
        .collect();
    // Both settings may name the same header.
    headers.dedup_by(|one, other| one.0.eq_ignore_ascii_case(&other.0));
    if let Some(context) = message.trace_context() {
        headers.push(("traceparent".to_owned(), context.to_owned()));
    }

    Ok(Prepared {
        body,
        headers,
        begin_before: None,
    })
}

fn body(settings: &HttpSettings, region: Region, message: &Message) -> Result<Vec<u8>, Unfit> {
    let Some(template) = &settings.body else {
        return untouched_payload(settings, message);
    };

    let (to, sms) = settings
        .neutral
        .map(|limits| text_message(message, &limits))
        .transpose()?
        .unzip();
    let recipient = to.as_ref().map_or(message.recipient.as_str(), Number::e164);
    let variables = Variables {
        message,
        recipient,
        sms: sms.as_ref(),
        secrets: &settings.secrets,
        region,
    };

    template
        .fill(&variables)
        .map_err(|error| Unfit::new(error.code.with(error.detail)))
}

fn untouched_payload(settings: &HttpSettings, message: &Message) -> Result<Vec<u8>, Unfit> {
    if Escaping::of(&settings.content_type) == Escaping::Json {
        serde_json::from_str::<serde::de::IgnoredAny>(&message.payload).map_err(|error| {
            Unfit::new(
                ReasonCode::InvalidJson
                    .with(format_args!("payload is not JSON: {}", json::place(&error))),
            )
        })?;
    }
    Ok(message.payload.clone().into_bytes())
}

/// The recipient and the text message of a neutral payload. For an Alimtalk, this is its fallback
/// text.
fn text_message(message: &Message, limits: &Limits) -> Result<(Number, Sms), Unfit> {
    let content = Neutral::required(message)?;
    let to = content.recipient(message)?;
    let Some(sms) = content.sms(&to, limits)? else {
        return Err(Unfit::missing_field(
            "this destination cannot send Alimtalk, and the payload has no text",
        ));
    };
    Ok((to, sms))
}
