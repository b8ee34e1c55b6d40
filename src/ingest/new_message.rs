//! A message from `enqueue`, the API or a bridge, before it is in an outbox.

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

use super::validate::{self, FieldError};
use super::{render, route};
use crate::adapters::Unfit;
use crate::base::{clock, json};
use crate::config::Settings;
use crate::model::content;
use crate::model::message::{DestinationName, Message, MessageId};
use crate::model::reason::{Reason, ReasonCode};
use crate::model::recipient::Region;
use crate::policy::{fitness, number};

/// A message as programs write it: the columns of `outbox`.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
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
    #[serde(default, skip_serializing_if = "Option::is_none")]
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

/// Also one that is written like `1798642800000.000000`, as PostgreSQL prints the result of a
/// calculation.
fn whole_number<'de, D: Deserializer<'de>>(json: D) -> Result<Option<i64>, D::Error> {
    const EXACT_MAX: f64 = (1_u64 << 53) as f64;

    // serde_json's own conversion to a float can be off in the last digit.
    let Some(text) = Option::<Box<RawValue>>::deserialize(json)? else {
        return Ok(None);
    };
    if let Ok(number) = text.get().parse() {
        return Ok(Some(number));
    }
    match text.get().parse::<f64>() {
        Ok(number) if number.fract() == 0.0 && number.abs() < EXACT_MAX => Ok(Some(number as i64)),
        _ => Err(D::Error::custom("not a whole number")),
    }
}

/// A message that its destination can send.
pub(crate) struct Accepted {
    pub(crate) message: Message,
    /// The routed and rendered message.
    pub(crate) outgoing: Message,
    pub(crate) remarks: Vec<String>,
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
            // the outbox makes one of this length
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
        validate::content(&message).map(|()| message)
    }

    /// Checks every rule, including the route and the destination's own limits.
    pub(crate) fn accept(&self, settings: &Settings, now_ms: i64) -> Result<Accepted, FieldError> {
        let bad = |field: &str, problem: String| FieldError::new(field, problem);
        let mut message = self.to_message(now_ms)?;
        if self.expires_at_ms.is_some_and(|ms| ms <= now_ms) {
            return Err(bad("expires_at_ms", "is in the past".into()));
        }
        if self
            .expires_at_ms
            .is_some_and(|ms| ms <= message.not_before_ms)
        {
            return Err(bad(
                "expires_at_ms",
                "is not after the send time, so the message could never be sent".into(),
            ));
        }
        let given = message.destination.clone();
        route::assign(&mut message, &settings.routes);
        match message.destination.as_str() {
            "" => {
                return Err(bad(
                    "kind",
                    format!("has no [[route]] in the settings: {}", self.kind),
                ));
            }
            name if settings.destination(name).is_none() => {
                return Err(bad(
                    "destination",
                    format!("is not in the settings: {name:?}"),
                ));
            }
            _ => {}
        }
        let refusal = |unfit: Unfit| {
            let Reason { code, detail } = Reason::parse(&unfit.reason);
            match code {
                ReasonCode::InvalidRecipient => {
                    bad("recipient", number::without_label(detail).to_owned())
                }
                // The field's name is printed before the detail, so it is not repeated.
                _ => bad(
                    "payload",
                    detail.strip_prefix("payload ").unwrap_or(detail).to_owned(),
                ),
            }
        };
        let outgoing = render::render(settings, &message)
            .map_err(refusal)?
            .apply(message.clone());
        let fit = fitness::check(settings, &outgoing).map_err(refusal)?;
        // A Korean vendor's spelling would mean another number in another region.
        let region = content::region(&outgoing.payload).unwrap_or(settings.agent.region);
        let may_respell = region == Region::KOREA || !render::is_neutral(settings, &message);
        message.destination = given; // routes may change until it is taken over
        message.recipient = fit
            .recipient
            .filter(|_| may_respell)
            .unwrap_or(message.recipient);
        let odd = fit
            .sizes
            .iter()
            .filter(|size| size.outside_ksx1001 > 0)
            .map(ToString::to_string);
        let remarks = odd.chain(render::warnings(settings, &outgoing)).collect();
        Ok(Accepted {
            message,
            outgoing,
            remarks,
        })
    }
}
