//! Any receiver of a POST. The settings say what it gets, and what its answers mean; any other answer is *unknown*.

mod registration;
mod rules;

pub(crate) use self::registration::TYPE;

use percent_encoding::utf8_percent_encode;

use super::client::{Client, ClientSettings, Exchange};
use super::{Prepared, Unfit, Vendor};
use crate::config::template::{ENCODED, Escaping};
use crate::config::{DestinationSettings, HttpSettings};
use crate::json;
use crate::message::{Message, MessageId, Reply, Sending};
use crate::reason::ReasonCode;
use crate::reports::LookedUp;

/// One `type = "http"` destination; shared by its threads.
pub struct Http {
    client: Client,
    url: String,
    settings: HttpSettings,
}

impl Http {
    /// Opens no connection.
    pub fn new(
        destination: &DestinationSettings,
        settings: &HttpSettings,
        client: &ClientSettings,
    ) -> Result<Self, String> {
        Ok(Self { client: Client::new(client)?, url: destination.url.clone(), settings: settings.clone() })
    }

    fn headers(&self) -> impl Iterator<Item = (&str, &str)> {
        self.settings.headers.iter().map(|(name, value)| (name.as_str(), value.reveal()))
    }
}

/// Encodes a message, or says why it could never be sent.
pub(super) fn prepare(settings: &HttpSettings, message: &Message) -> Result<Prepared, Unfit> {
    let body = match &settings.body {
        Some(template) => template.render(message).map_err(Unfit::payload)?,
        None => {
            if Escaping::of(&settings.content_type) == Escaping::Json {
                serde_json::from_str::<serde::de::IgnoredAny>(&message.payload).map_err(|error| {
                    Unfit::new(
                        ReasonCode::InvalidJson
                            .with(format_args!("payload is not JSON: {}", json::place(&error))),
                    )
                })?;
            }
            message.payload.clone().into_bytes()
        }
    };
    let id = message.message_id.as_str();
    if id.len() > settings.reference_bytes_max {
        let (bytes, most) = (id.len(), settings.reference_bytes_max);
        return Err(Unfit::new(
            ReasonCode::TooLong.with(format_args!("message id has {bytes} bytes, {most} are allowed")),
        ));
    }
    let own = [&settings.reference_header, &settings.idempotency_header];
    let mut headers: Vec<(String, String)> =
        own.into_iter().filter(|name| !name.is_empty()).map(|name| (name.clone(), id.to_owned())).collect();
    headers.dedup_by(|one, other| one.0.eq_ignore_ascii_case(&other.0)); // both settings may name one header
    if let Some(context) = message.trace_context() {
        headers.push(("traceparent".to_owned(), context.to_owned()));
    }
    Ok(Prepared { body, headers, begin_before: None })
}

impl Vendor for Http {
    fn prepare(&self, message: &Message) -> Result<Prepared, Unfit> {
        prepare(&self.settings, message)
    }

    fn send(&self, sending: &Sending, message: &Message, prepared: &Prepared) -> Reply {
        super::must_be_claimed(sending, message);
        let mut headers: Vec<(&str, &str)> = vec![("Content-Type", &self.settings.content_type)];
        headers.extend(self.headers());
        headers.extend(prepared.headers.iter().map(|(name, value)| (name.as_str(), value.as_str())));
        let (exchange, timing) =
            self.client.post_before(prepared.begin_before, &self.url, &headers, &prepared.body);
        super::reply(exchange, timing, |answer| rules::read(&self.settings, answer))
    }

    fn look_up(&self, message_id: &MessageId) -> Option<LookedUp> {
        let lookup = self.settings.lookup.as_ref()?;
        let id = utf8_percent_encode(message_id.as_str(), ENCODED).to_string();
        let url = lookup.url.replace("{message_id}", &id);
        let (exchange, _) = self.client.get_once(&url, &self.headers().collect::<Vec<_>>());
        let Exchange::Answered(answer) = exchange else { return None };
        rules::read_look_up(lookup, self.settings.vendor_ref.as_deref(), &answer)
    }

    fn probe(&self) -> Result<String, String> {
        self.client.connect_only(&self.url)
    }

    fn deduplicates(&self) -> bool {
        !self.settings.idempotency_header.is_empty()
    }
}
