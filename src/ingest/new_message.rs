//! A message from `enqueue`, the API or a bridge, before it is in an outbox.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

use super::validate::{self, FieldError};
use super::{render, route};
use crate::adapters::Unfit;
use crate::base::{clock, json};
use crate::config::Settings;
use crate::model::content;
use crate::model::job_warning;
use crate::model::message::{DestinationName, Message, MessageId};
use crate::model::reason::{Reason, ReasonCode};
use crate::model::recipient::Region;
use crate::policy::{fitness, number};

/// A message as programs write it: the columns of `outbox`.
#[derive(Clone, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(extend("examples" = [
    {"dedup_key": "ORDER_READY:7", "kind": "ORDER_READY", "recipient": "010-0000-0001", "payload": {"text": "Your order is ready."}},
]))]
pub struct NewMessage {
    /// Identifies the business event. Each key produces one message.
    #[schemars(length(min = 1, max = 200))]
    pub dedup_key: String,
    /// The kind of message, which selects the route.
    #[schemars(length(min = 1, max = 200))]
    pub kind: String,
    /// A phone number, or any recipient of an HTTP destination.
    pub recipient: String,
    /// What to send: any JSON.
    pub payload: Box<RawValue>,
    /// TRANSACTIONAL (default) or ADVERTISING.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("enum" = ["TRANSACTIONAL", "ADVERTISING", null]))]
    pub class: Option<String>,
    /// A destination's name. By default, the routes decide.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub destination: Option<String>,
    /// Messages that share this key are sent one at a time, in order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ordering_key: Option<String>,
    /// 0 (first) to 9; 5 by default.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "priority"
    )]
    #[schemars(range(max = 9))]
    pub priority: Option<u8>,
    /// Earliest send time, UTC milliseconds. By default, immediately.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "whole_number"
    )]
    pub not_before_ms: Option<i64>,
    /// Deadline, UTC milliseconds.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "whole_number"
    )]
    pub expires_at_ms: Option<i64>,
    /// W3C trace context.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub traceparent: Option<String>,
}

/// Omits the phone number and the text, which do not belong in logs.
impl fmt::Debug for NewMessage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("NewMessage")
            .field("dedup_key", &self.dedup_key)
            .field("kind", &self.kind)
            .finish_non_exhaustive()
    }
}

fn whole_number<'de, D: Deserializer<'de>>(json: D) -> Result<Option<i64>, D::Error> {
    // serde_json's own conversion to a float can be off in the last digit.
    let json = Option::<Box<RawValue>>::deserialize(json)?;
    json.map(|json| parse_whole(json.get())).transpose()
}

/// Like [`whole_number`], but also in quotes, as PHP and many database drivers write numbers.
fn priority<'de, D: Deserializer<'de>>(json: D) -> Result<Option<u8>, D::Error> {
    let json = Option::<Box<RawValue>>::deserialize(json)?;
    json.map(|json| parse_whole(json.get().trim_matches('"')))
        .transpose()
}

/// Parses a whole number in any notation, such as `1798642800000.000000`, which is how PostgreSQL
/// prints the result of a calculation.
fn parse_whole<T: TryFrom<i64>, E: serde::de::Error>(text: &str) -> Result<T, E> {
    const EXACT_MAX: f64 = (1_u64 << 53) as f64;

    let is_whole = |number: &f64| number.fract() == 0.0 && number.abs() < EXACT_MAX;
    let from_float = || {
        text.parse()
            .ok()
            .filter(is_whole)
            .map(|number: f64| number as i64)
    };
    let number = text.parse().ok().or_else(from_float);
    number
        .and_then(|number| T::try_from(number).ok())
        .ok_or_else(|| E::custom("not a whole number"))
}

/// A message that its destination can send.
pub(crate) struct Accepted {
    pub(crate) message: Message,
    /// The routed and rendered message.
    pub(crate) outgoing: Message,
    pub(crate) remarks: Vec<String>,
}

impl Accepted {
    /// The code of each remark, as a job's warning.
    pub(crate) fn job_warnings(&self, settings: &Settings) -> Vec<&'static str> {
        if self.remarks.is_empty() {
            return Vec::new();
        }

        let about_audience = render::kakao::audience_warning(settings, &self.outgoing);
        let code = |remark: &String| {
            if about_audience.as_ref() == Some(remark) {
                job_warning::PARTIAL_AUDIENCE
            } else {
                job_warning::DOUBTFUL_TEXT
            }
        };
        self.remarks.iter().map(code).collect()
    }
}

impl NewMessage {
    /// A transactional message that is due at once.
    pub fn new(dedup_key: &str, kind: &str, recipient: &str, payload: &Value) -> Self {
        Self {
            dedup_key: dedup_key.to_owned(),
            kind: kind.to_owned(),
            recipient: recipient.to_owned(),
            payload: serde_json::value::to_raw_value(payload).expect("a Value is valid JSON"),
            class: None,
            destination: None,
            ordering_key: None,
            priority: None,
            not_before_ms: None,
            expires_at_ms: None,
            traceparent: None,
        }
    }

    /// The payload as an outbox stores it.
    pub fn payload_text(&self) -> String {
        match serde_json::from_str(self.payload.get()) {
            Ok(text @ Value::String(_)) => json::payload_text(&text),
            _ => self.payload.get().to_owned(),
        }
    }

    /// Checks the rules that do not depend on an agent's settings. The error starts with the name
    /// of the invalid field.
    pub fn validate(&self) -> Result<(), String> {
        self.to_message(clock::wall_ms())
            .map(drop)
            .map_err(|error| error.to_string())
    }

    pub(crate) fn to_message(&self, now_ms: i64) -> Result<Message, FieldError> {
        validate::name("dedup_key", &self.dedup_key)?;

        let message = Message {
            // A placeholder with the length of the id that the outbox generates.
            message_id: MessageId::new("ow-000000000000000000000000000"),
            dedup_key: self.dedup_key.clone(),
            kind: self.kind.clone(),
            class: validate::class(self.class.as_deref())?,
            destination: DestinationName::new(self.destination.as_deref().unwrap_or_default()),
            recipient: self.recipient.clone(),
            payload: self.payload_text(),
            ordering_key: self.ordering_key.clone(),
            priority: validate::priority(self.priority.map(i64::from))?,
            not_before_ms: self.not_before_ms.unwrap_or(0),
            expires_at_ms: self.expires_at_ms,
            created_at_ms: now_ms,
            traceparent: self.traceparent.clone(),
        };

        validate::content(&message)?;
        Ok(message)
    }

    /// Checks every rule, including the route and the destination's own limits.
    pub(crate) fn accept(&self, settings: &Settings, now_ms: i64) -> Result<Accepted, FieldError> {
        let mut message = self.to_message(now_ms)?;
        self.check_deadline(&message, now_ms)?;

        let given_destination = message.destination.clone();
        route::assign(&mut message, &settings.routes);
        check_destination(settings, &message)?;

        let outgoing = render::render(settings, &message)
            .map_err(refusal)?
            .apply(message.clone());
        let fit = fitness::check(settings, &outgoing).map_err(refusal)?;

        // A Korean vendor's spelling would mean another number in another region.
        let region = content::region(&outgoing.payload).unwrap_or(settings.agent.region);
        let may_respell = region == Region::KOREA || !render::is_neutral(settings, &message);
        if may_respell && let Some(recipient) = fit.recipient {
            message.recipient = recipient;
        }
        // The routes may change before the message is ingested.
        message.destination = given_destination;

        let rare_characters = fit
            .sizes
            .iter()
            .filter(|size| size.outside_ksx1001 > 0)
            .map(ToString::to_string);
        let remarks = rare_characters
            .chain(render::kakao::audience_warning(settings, &outgoing))
            .collect();
        Ok(Accepted {
            message,
            outgoing,
            remarks,
        })
    }

    /// Checks that the deadline leaves time to send the message.
    fn check_deadline(&self, message: &Message, now_ms: i64) -> Result<(), FieldError> {
        let Some(deadline_ms) = self.expires_at_ms else {
            return Ok(());
        };

        if deadline_ms <= now_ms {
            return Err(FieldError::new("expires_at_ms", "is in the past"));
        }
        if deadline_ms <= message.not_before_ms {
            let problem = "is not after the send time, so the message could never be sent";
            return Err(FieldError::new("expires_at_ms", problem));
        }
        Ok(())
    }
}

/// Checks that a routed message has a destination, and that the settings have it too.
fn check_destination(settings: &Settings, message: &Message) -> Result<(), FieldError> {
    match message.destination.as_str() {
        "" => {
            let problem = format!("has no [[route]] in the settings: {}", message.kind);
            Err(FieldError::new("kind", problem))
        }
        name if settings.destination(name).is_none() => {
            let problem = format!("is not in the settings: {name:?}");
            Err(FieldError::new("destination", problem))
        }
        _ => Ok(()),
    }
}

/// Attributes a destination's objection to the recipient or the payload. The field's name is
/// printed before the detail, so it is removed from the detail.
fn refusal(unfit: Unfit) -> FieldError {
    let Reason { code, detail } = Reason::parse(&unfit.reason);
    match code {
        ReasonCode::InvalidRecipient => FieldError::new("recipient", number::without_label(detail)),
        _ => FieldError::new("payload", detail.strip_prefix("payload ").unwrap_or(detail)),
    }
}
