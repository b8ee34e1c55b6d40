//! A response's body as the rules see it, and the patterns that test its text.

use regex_lite::Regex;
use serde_json::Value;
use toml::de::DeValue;

use crate::adapters::short_text;
use crate::base::json::with_exact_integers;
use crate::net::client::Answer;
use crate::settings::reader::wrong;

/// A response's body, as JSON and as text. The default is a body of which nothing is known.
#[derive(Default)]
pub(super) struct Body {
    pub json: Option<Value>,
    /// The text without the white space around it. `None` if it may be truncated: `1` can be what
    /// is left of `14`.
    pub text: Option<String>,
    /// Whether `text` was decoded without replacing any character.
    pub is_decoded: bool,
}

impl Body {
    pub(super) fn of(answer: &Answer) -> Self {
        let mut body = Self::as_received(answer);
        if !answer.framed {
            body.text = None;
        }
        body
    }

    /// Keeps a text that may be truncated. A match of it can raise a doubt, but proves nothing.
    pub(super) fn as_received(answer: &Answer) -> Self {
        let bytes = answer.utf8();
        let text = String::from_utf8_lossy(&bytes).trim().to_owned();
        let is_decoded = !text.contains([char::REPLACEMENT_CHARACTER, '\0']);
        Self {
            json: answer.json().map(|json| with_exact_integers(json, &bytes)),
            text: Some(text),
            is_decoded,
        }
    }

    pub(super) fn without_text(&self) -> Self {
        Self {
            json: self.json.clone(),
            ..Self::default()
        }
    }

    /// Whether the body is JSON. A bare number, such as `404`, is text.
    pub(super) fn is_json(&self) -> bool {
        self.json.as_ref().is_some_and(|json| !json.is_number())
    }

    /// Whether a field is present, and is not null, `false`, 0 or empty. `None` if the body is no
    /// JSON object.
    pub(super) fn has(&self, pointer: &str) -> Option<bool> {
        let object = self.json.as_ref().filter(|json| json.is_object())?;

        Some(match object.pointer(pointer) {
            None | Some(Value::Null) => false,
            Some(Value::Bool(value)) => *value,
            Some(Value::Number(number)) => number.as_f64() != Some(0.0),
            Some(Value::String(text)) => !text.is_empty(),
            Some(Value::Array(list)) => !list.is_empty(),
            Some(Value::Object(fields)) => !fields.is_empty(),
        })
    }

    /// The field at the top of the JSON by which many APIs say that they have refused.
    pub(super) fn false_success_field(&self) -> Option<&'static str> {
        let is_false = |field: &&str| match (&self.json, &self.text) {
            (Some(json), _) => json.as_object().into_iter().flatten().any(|(name, value)| {
                name.eq_ignore_ascii_case(field) && (value == false || value == "false")
            }),
            // Its JSON may be invalid only in another field, as with a raw line break.
            (None, Some(text)) if text.starts_with('{') => {
                let compact = String::from_iter(text.split_whitespace()).to_ascii_lowercase();
                compact.contains(&format!("\"{field}\":false"))
            }
            _ => false,
        };
        ["success", "ok"].into_iter().find(is_false)
    }

    pub(super) fn code(&self, pointer: Option<&str>) -> Option<String> {
        self.field(pointer).filter(|code| is_code(code))
    }

    pub(super) fn field(&self, pointer: Option<&str>) -> Option<String> {
        short_text(self.json.as_ref()?.pointer(pointer?)?)
    }
}

/// Whether a text can be stored as a code. A code is in events and outlives an erasure, so it must
/// not be a sentence or a phone number.
fn is_code(text: &str) -> bool {
    text.chars().count() <= 64
        && text
            .chars()
            .all(|character| character.is_alphanumeric() || "_-.:/".contains(character))
        && text.matches(char::is_numeric).count() <= 8
}

/// What surrounds a pattern, so that it covers the whole text.
const OPEN: &str = r"(?s)\A(?:";
const CLOSE: &str = r")\z";

/// The value of `matches`. It must cover the whole text, so that `OK` does not match `NOT OK`.
#[derive(Clone, Debug)]
pub(super) struct Pattern(Regex);

impl Pattern {
    pub(super) fn read(value: &DeValue<'_>) -> Result<Self, String> {
        let source = value
            .as_str()
            .ok_or_else(|| wrong(value, r"a regular expression, like 'ERROR:(\d+)'"))?;

        // It is first compiled alone, because a stray bracket could end the group around it.
        let whole = Regex::new(source).and_then(|_| Regex::new(&format!("{OPEN}{source}{CLOSE}")));
        whole
            .map(Self)
            .map_err(|error| format!("is not a regular expression: {error}"))
    }

    /// The pattern as it was written.
    pub(super) fn source(&self) -> &str {
        let whole = self.0.as_str();
        &whole[OPEN.len()..whole.len() - CLOSE.len()]
    }

    pub(super) fn matches(&self, text: &str) -> bool {
        self.0.is_match(text)
    }

    /// The first group that takes part in the match.
    pub(super) fn code(&self, text: &str) -> Option<String> {
        let group = self.0.captures(text)?.iter().skip(1).flatten().next()?;
        short_text(&group.as_str().into()).filter(|code| is_code(code))
    }
}

impl PartialEq for Pattern {
    fn eq(&self, other: &Self) -> bool {
        self.0.as_str() == other.0.as_str()
    }
}
