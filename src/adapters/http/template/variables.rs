//! The variables of a template.

use std::collections::{BTreeMap, HashSet};

use minijinja::context;
use minijinja::value::{Serde, Value};

use crate::base::json::place;
use crate::model::content::{Sms, SmsType};
use crate::model::message::Message;
use crate::model::recipient::Region;
use crate::settings::secret::Secret;

/// The variables of every template for a message.
const ALWAYS: [&str; 9] = [
    "message_id",
    "dedup_key",
    "kind",
    "class",
    "recipient",
    "priority",
    "created_at_ms",
    "payload",
    "secrets",
];
/// The additional variables with `payload = "neutral"`.
const NEUTRAL: [&str; 3] = ["text", "subject", "type"];

/// What a template is rendered from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Input {
    /// No message, as for a login.
    Secrets,
    Message,
    /// A message of a destination with `payload = "neutral"`.
    Neutral,
}

/// The settings that decide which variables a template may use.
#[derive(Clone, Copy)]
pub(crate) struct Scope<'a> {
    pub input: Input,
    pub secrets: &'a BTreeMap<String, Secret>,
}

impl Scope<'_> {
    /// Checks the dotted paths that a template uses, and builds a sample message that has them.
    pub(super) fn sample(self, paths: &HashSet<String>) -> Result<Value, String> {
        let mut payload = serde_json::Value::Null;
        for path in paths {
            let path: Vec<&str> = path.split('.').collect();
            self.check(&path)?;
            if let ["payload", fields @ ..] = path.as_slice() {
                make_up(&mut payload, fields);
            }
        }

        Ok(context! {
            message_id => "ow-1", dedup_key => "K:1", kind => "K", class => "TRANSACTIONAL", recipient => "01000000000",
            priority => 5, created_at_ms => 0, payload => Serde(&payload), secrets => revealed(self.secrets),
            text => "Hello", subject => "Hello", type => "LMS",
        })
    }

    fn available(self) -> Vec<&'static str> {
        match self.input {
            Input::Secrets => vec!["secrets"],
            Input::Message => ALWAYS.to_vec(),
            Input::Neutral => [&ALWAYS[..], &NEUTRAL].concat(),
        }
    }

    /// Fails unless a template may use this variable.
    pub(super) fn check_name(self, name: &str) -> Result<(), String> {
        let available = self.available();
        if available.contains(&name) {
            return Ok(());
        }
        if self.input == Input::Secrets {
            return Err(format!(
                "uses the variable {name}, but a login has only secrets.NAME"
            ));
        }

        let hint = if NEUTRAL.contains(&name) {
            ", which requires payload = \"neutral\""
        } else {
            ""
        };
        let available = available.join(", ");
        Err(format!(
            "uses the unknown variable {name}{hint}; available variables: {available} (and payload.NAME)"
        ))
    }

    fn check(self, path: &[&str]) -> Result<(), String> {
        match path {
            ["secrets", name, ..] if !self.secrets.contains_key(*name) => Err(format!(
                "uses an undefined secret; add secrets = {{ {name} = \"file:PATH\" }}"
            )),
            [name, ..] => self.check_name(name),
            [] => Ok(()),
        }
    }
}

/// Adds a sample value at the path `fields`.
fn make_up(mut place: &mut serde_json::Value, fields: &[&str]) {
    for name in fields {
        if !place.is_object() {
            *place = serde_json::json!({});
        }
        place = &mut place[name];
    }
    if place.is_null() {
        *place = "1".into();
    }
}

/// The values with which a template renders one message.
pub(crate) struct Variables<'a> {
    pub message: &'a Message,
    pub recipient: &'a str,
    pub sms: Option<&'a Sms>,
    pub secrets: &'a BTreeMap<String, Secret>,
    pub region: Region,
}

impl<'a> Variables<'a> {
    /// Without `reads_payload`, the payload need not be JSON.
    pub(super) fn context(&self, reads_payload: bool) -> Result<Value, String> {
        let message = self.message;
        let json = if reads_payload {
            &message.payload
        } else {
            "null"
        };
        let payload: serde_json::Value = serde_json::from_str(json)
            .map_err(|error| format!("payload is not JSON: {}", place(&error)))?;

        Ok(context! {
            message_id => message.message_id.as_str(),
            dedup_key => message.dedup_key.as_str(),
            kind => message.kind.as_str(),
            class => message.class.as_str(),
            recipient => self.recipient,
            priority => message.priority,
            created_at_ms => message.created_at_ms,
            payload => Serde(&payload),
            secrets => revealed(self.secrets),
            text => self.sms.map(|sms| sms.text.as_str()),
            subject => self.sms.and_then(|sms| sms.subject.as_deref()).unwrap_or_default(),
            type => self.sms.map(|sms| if sms.kind == SmsType::Lms { "LMS" } else { "SMS" }),
            _region => self.region.as_str(),
        })
    }
}

/// The context of a template that needs no message.
pub(super) fn only_secrets(secrets: &BTreeMap<String, Secret>) -> Value {
    context! { secrets => revealed(secrets) }
}

/// The secrets as template values. Commands that only validate a message load no secrets. The
/// placeholder `0` is valid as a string and as a number.
fn revealed(secrets: &BTreeMap<String, Secret>) -> Value {
    let mut values = BTreeMap::new();
    for (name, secret) in secrets {
        let value = match secret.reveal() {
            "" => "0",
            value => value,
        };
        values.insert(name, value);
    }
    Value::from(Serde(&values))
}
