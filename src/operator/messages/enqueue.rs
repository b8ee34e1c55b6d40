//! `enqueue`: puts messages into `outbox.db`, and says at once what could never be sent.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

use crate::config::Settings;
use crate::db::migrate::{INBOX, OUTBOX};
use crate::db::{self, DbError, Use};
use crate::message::{Class, DestinationName, Message, MessageId};
use crate::operator::{Operator, Refusal, Request};
use crate::outbox::sqlite::{self, put, put::put};
use crate::policy::{number, route};
use crate::reason::{Reason, ReasonCode};
use crate::vendor::fitness;
use crate::{clock, disk, inbox, json};

/// Messages to put, in one transaction. A bad one keeps no other back.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Enqueue {
    /// A few hundred at most; a file is sent in batches.
    pub messages: Vec<NewMessage>,
}

/// A message as programs write it: the columns of `outbox`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewMessage {
    /// From business keys: one event is one message.
    pub dedup_key: String,
    /// What it is about.
    pub kind: String,
    /// To whom.
    pub recipient: String,
    /// What to send: any JSON.
    pub payload: Box<RawValue>,
    /// TRANSACTIONAL (default) or ADVERTISING.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub class: Option<String>,
    /// Empty: by route.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub destination: Option<String>,
    /// Messages of one key go one after another.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ordering_key: Option<String>,
    /// 0 (first) to 9; 5 by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub priority: Option<u8>,
    /// Due time, UTC milliseconds; empty: at once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_before_ms: Option<i64>,
    /// Deadline, UTC milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at_ms: Option<i64>,
    /// W3C trace context.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub traceparent: Option<String>,
}

/// What became of each message, in their order.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Enqueued {
    /// One for each message.
    pub messages: Vec<Put>,
}

/// What became of one message.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "result")]
pub enum Put {
    /// It is in the outbox.
    New {
        /// Its id.
        message_id: String,
        /// What its writer may want to know.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        remarks: Vec<String>,
    },
    /// The same event again: nothing was added.
    Same {
        /// The id of the first.
        message_id: String,
    },
    /// Its key stands for other content. The first one stands; this one is HELD, and a person decides.
    OtherContent {
        /// The id of the first.
        message_id: String,
    },
    /// It could never be sent, and was not added.
    Bad {
        /// The field that is wrong.
        field: String,
        /// What is wrong.
        why: String,
    },
}

impl Request for Enqueue {
    const NAME: &'static str = "enqueue";
    type Answer = Enqueued;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Enqueued, Refusal> {
        let settings = &operator.settings;
        if disk::is_low(&settings.agent.state_dir) {
            return Err(Refusal::try_again(
                "the disk is nearly full, and nothing is taken until there is room",
            ));
        }
        // No agent of this release would send the messages if the inbox is too new. Producers may be unable to open it at all.
        let inbox = inbox::path(&settings.agent.state_dir);
        if operator.dispatcher.is_none()
            && let Ok(reader) = db::open(&inbox, Use::Reading)
        {
            INBOX.check(&reader, &inbox)?;
        }
        let now_ms = clock::wall_ms();
        let checked: Vec<_> = self.messages.iter().map(|one| one.check(settings, now_ms)).collect();
        let good: Vec<Message> = checked.iter().flatten().map(|(message, _)| message.clone()).collect();
        let path = sqlite::own_path(&settings.agent.state_dir);
        let mut outbox = OUTBOX.open(&path, Use::Own)?;
        let mut done = put(&mut outbox, &good).map_err(|error| DbError::new(&path, error))?.into_iter();
        let told = |checked: Result<(Message, Vec<String>), Put>| match checked {
            Err(bad) => bad,
            Ok((_, remarks)) => match done.next().expect("one for each good message") {
                put::Inserted::New(message_id) => Put::New { message_id, remarks },
                put::Inserted::Same(message_id) => Put::Same { message_id },
                put::Inserted::OtherContent(message_id) => Put::OtherContent { message_id },
                put::Inserted::Refused(text) => {
                    let (field, why) = text.split_once(' ').unwrap_or_default();
                    Put::Bad { field: field.to_owned(), why: why.to_owned() }
                }
            },
        };
        Ok(Enqueued { messages: checked.into_iter().map(told).collect() })
    }
}

impl NewMessage {
    /// The payload as an outbox has it.
    pub fn payload_text(&self) -> String {
        match serde_json::from_str(self.payload.get()) {
            Ok(text @ Value::String(_)) => json::payload_text(&text),
            _ => self.payload.get().to_owned(),
        }
    }

    /// The message as it is stored, and remarks for its writer; or the field that is wrong. (The outbox itself checks lengths
    /// and ranges.)
    fn check(&self, settings: &Settings, now_ms: i64) -> Result<(Message, Vec<String>), Put> {
        let bad = |field: &str, why: String| Put::Bad { field: field.to_owned(), why };
        let class = self.class.as_deref().unwrap_or("TRANSACTIONAL");
        let class = Class::parse(class)
            .ok_or_else(|| bad("class", "is neither TRANSACTIONAL nor ADVERTISING".into()))?;
        if self.expires_at_ms.is_some_and(|ms| ms <= now_ms) {
            return Err(bad("expires_at_ms", "has passed already".into()));
        }

        let given = self.destination.as_deref().unwrap_or_default();
        let routed =
            if given.is_empty() { route::destination(&settings.routes, &self.kind) } else { Some(given) };
        let Some(routed) = routed else {
            return Err(bad("kind", format!("has no [[route]] in the settings: {}", self.kind)));
        };
        if settings.destination(routed).is_none() {
            return Err(bad("destination", format!("is not in the settings: {routed:?}")));
        }
        let mut message = Message {
            message_id: MessageId::new("ow-000000000000000000000000000"), // the outbox makes one of this length
            dedup_key: self.dedup_key.clone(),
            kind: self.kind.clone(),
            class,
            destination: DestinationName::new(routed),
            recipient: self.recipient.clone(),
            payload: self.payload_text(),
            ordering_key: self.ordering_key.clone(),
            priority: self.priority.unwrap_or(5),
            not_before_ms: self.not_before_ms.unwrap_or(0),
            expires_at_ms: self.expires_at_ms,
            created_at_ms: now_ms,
            traceparent: self.traceparent.clone(),
        };
        let fit = fitness::check(settings, &message).map_err(|unfit| {
            let Reason { code, detail } = Reason::parse(&unfit.reason);
            match code {
                ReasonCode::InvalidRecipient => bad("recipient", number::without_label(detail).to_owned()),
                // The field's name is printed before the detail, so it is not repeated.
                _ => bad("payload", detail.strip_prefix("payload ").unwrap_or(detail).to_owned()),
            }
        })?;
        message.destination = DestinationName::new(given); // routes may change until it is taken over
        message.recipient = fit.recipient.unwrap_or(message.recipient);
        let odd = fit.sizes.iter().filter(|size| size.outside_ksx1001 > 0).map(ToString::to_string);
        Ok((message, odd.collect()))
    }
}
