//! Parses a line of a job's output: a message, or an `action` for a key. No other JSON input takes
//! that field, so `NewMessage` does not have it.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::value::MapAccessDeserializer;
use serde::de::{DeserializeSeed, Error, IgnoredAny, IntoDeserializer, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use super::json::{self, Invalid};
use super::new_message::NewMessage;
use super::validate::{self, FieldError};
use crate::base::text::lines::Line;
use crate::model::unused::{ACTION, KEY};

const CANCEL: &str = "cancel";

/// A line that is no valid cancellation.
pub(crate) enum Parsed {
    Message(Result<NewMessage, Invalid>),
    /// An action that cannot be read or applied.
    InvalidAction(Invalid),
}

/// The key that the line cancels, if it is a valid cancellation.
pub(crate) fn cancelled_key(line: &Line) -> Option<String> {
    let text = line.text.as_deref().ok()?;

    // Most lines need no parsing. JSON can also spell a letter as an escape.
    if !text.contains(CANCEL) && !text.contains("\\u006") {
        return None;
    }

    let fields = Fields::of(text)?;
    if fields.action() != Action::Cancel {
        return None;
    }
    fields.key().ok()
}

/// Parses a line for which [`cancelled_key`] has no key. `None` if it is blank.
pub(crate) fn parse(line: &Line) -> Option<Parsed> {
    let as_without_action = || json::line(line).map(Parsed::Message);

    let Ok(text) = line.text.as_deref().map(str::trim) else {
        return as_without_action();
    };
    let message_error = match json::parse(text.as_bytes()) {
        Ok(MessageLine(message)) => return Some(Parsed::Message(Ok(message))),
        Err(error) => error,
    };
    let Some(fields) = Fields::of(text) else {
        return broken_line(text).or_else(as_without_action);
    };

    let key = json::key_in(text);
    let error = match (fields.action(), fields.key()) {
        // The line may be meant as a cancellation, so a known key must not hide the mistake.
        (Action::None, _) if message_error.field == ACTION => message_error,
        (Action::None, _) if resembles_action(&message_error.field) => {
            FieldError::new(ACTION, format!("is misspelt as {}", message_error.field))
        }
        (Action::None, _) => {
            let error = message_error;
            return Some(Parsed::Message(Err(Invalid::new(key, error))));
        }
        (Action::Cancel, Err(error)) => error,
        (Action::Cancel | Action::Other, _) => FieldError::new(
            ACTION,
            "can only be cancel, so to move or change a message, cancel it and use a new key",
        ),
    };
    Some(Parsed::InvalidAction(Invalid::new(key, error)))
}

fn resembles_action(field: &str) -> bool {
    strsim::damerau_levenshtein(&field.to_lowercase(), ACTION) <= 1
}

/// A line that has an `action`, and then a syntax error, as in a payload that MariaDB has accepted.
fn broken_line(text: &str) -> Option<Parsed> {
    let syntax = json::parse::<IgnoredAny>(text.as_bytes()).err()?;
    let error = FieldError::new(ACTION, format!("is in a line that {}", syntax.problem));

    let mut start = Start::default();
    let _ = serde_json::Deserializer::from_str(text).deserialize_map(&mut start);

    let key = start.key;
    start
        .has_action
        .then_some(Parsed::InvalidAction(Invalid::new(key, error)))
}

/// What a line has before its syntax error.
#[derive(Default)]
struct Start {
    has_action: bool,
    key: Option<String>,
}

impl<'de> Visitor<'de> for &mut Start {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<(), A::Error> {
        while let Some(name) = fields.next_key::<String>()? {
            self.has_action |= name == ACTION;
            if name == KEY {
                self.key = fields.next_value()?;
            } else {
                fields.next_value::<IgnoredAny>()?;
            }
        }
        Ok(())
    }
}

#[derive(PartialEq)]
enum Action {
    /// It is missing, null or empty.
    None,
    Cancel,
    Other,
}

impl Action {
    fn of(value: &RawValue) -> Self {
        match serde_json::from_str::<Option<String>>(value.get()) {
            Ok(None) => Self::None,
            Ok(Some(name)) if name.is_empty() => Self::None,
            Ok(Some(name)) if name == CANCEL => Self::Cancel,
            _ => Self::Other,
        }
    }
}

/// The fields of a JSON object, whatever their values.
struct Fields<'a>(BTreeMap<String, &'a RawValue>);

impl<'a> Fields<'a> {
    fn of(text: &'a str) -> Option<Self> {
        let text = text.trim().trim_start_matches('\u{feff}');
        serde_json::from_str(text).ok().map(Self)
    }

    fn action(&self) -> Action {
        self.0
            .get(ACTION)
            .map_or(Action::None, |value| Action::of(value))
    }

    fn key(&self) -> Result<String, FieldError> {
        let Some(value) = self.0.get(KEY) else {
            return Err(FieldError::new(KEY, "is missing"));
        };

        let key: String = serde_json::from_str(value.get())
            .map_err(|_| FieldError::new(KEY, "must be a string in double quotes"))?;
        validate::name(KEY, &key)?;
        Ok(key)
    }
}

/// A message that may have an empty `action`. It is read in one pass, because a query over a table
/// prints that field in every line.
struct MessageLine(NewMessage);

impl<'de> Deserialize<'de> for MessageLine {
    fn deserialize<D: Deserializer<'de>>(json: D) -> Result<Self, D::Error> {
        json.deserialize_map(MessageVisitor)
    }
}

struct MessageVisitor;

impl<'de> Visitor<'de> for MessageVisitor {
    type Value = MessageLine;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON object")
    }

    fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<MessageLine, A::Error> {
        NewMessage::deserialize(MapAccessDeserializer::new(WithoutAction(fields))).map(MessageLine)
    }
}

/// Hides an empty `action` from `NewMessage`, and fails at any other.
struct WithoutAction<A>(A);

impl<'de, A: MapAccess<'de>> MapAccess<'de> for WithoutAction<A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, A::Error> {
        while let Some(name) = self.0.next_key::<String>()? {
            if name != ACTION {
                return seed.deserialize(name.into_deserializer()).map(Some);
            }
            if Action::of(&self.0.next_value::<Box<RawValue>>()?) != Action::None {
                // `parse` shows this error only if a later, empty `action` hides this one.
                return Err(A::Error::duplicate_field(ACTION));
            }
        }
        Ok(None)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        self.0.next_value_seed(seed)
    }
}
