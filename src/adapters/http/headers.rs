//! Header names and values in the settings.

use http::{HeaderName, HeaderValue};
use toml::de::DeValue;

use super::template::{Recognised, Scope, Target, Template};
use crate::settings::reader::{Section, wrong};
use crate::settings::secret::{PLACES, Secret, Secrets, place};
use crate::settings::values::text_if;

const SET_BY_AGENT: [&str; 9] = [
    "connection",
    "content-length",
    "content-type",
    "expect",
    "host",
    "te",
    "traceparent",
    "transfer-encoding",
    "upgrade",
];

fn header_name(name: &str) -> Result<String, String> {
    let known = HeaderName::from_bytes(name.as_bytes())
        .map_err(|_| format!("is {name:?}, which is not a header name"))?;
    if known == http::header::CONTENT_TYPE {
        return Err(format!(
            "is {name}, a header that the agent sets itself. Write content_type = \"...\" instead"
        ));
    }
    if SET_BY_AGENT.contains(&known.as_str()) {
        return Err(format!("is {name}, a header that the agent sets itself"));
    }
    Ok(name.to_owned())
}

pub(super) fn header_name_or_none(value: &DeValue<'_>) -> Result<String, String> {
    match value.as_str() {
        Some("") => Ok(String::new()),
        Some(name) => header_name(name),
        None => Err(wrong(value, "a header name like \"X-Reference\"")),
    }
}

pub(super) fn media_type(value: &DeValue<'_>) -> Result<String, String> {
    text_if("a media type like \"application/json\"", |text| {
        text.contains('/') && HeaderValue::from_str(text).is_ok()
    })(value)
}

/// `headers`
#[derive(Clone, PartialEq, Debug, Default)]
pub(super) struct Headers {
    /// The names and values. A template's value is its source.
    pub values: Vec<(String, Secret)>,
    pub written: Written,
}

/// The values that stand in the settings themselves. Any other value is a secret.
#[derive(Clone, PartialEq, Debug, Default)]
pub(super) struct Written(Vec<(String, Option<Template>)>);

/// How a header gets its value.
pub(super) enum Source<'a> {
    Secret,
    Text,
    Template(&'a Template),
}

impl Written {
    pub(super) fn source(&self, name: &str) -> Source<'_> {
        match self.0.iter().find(|(written, _)| written == name) {
            None => Source::Secret,
            Some((_, Some(template))) => Source::Template(template),
            Some((_, None)) => Source::Text,
        }
    }

    /// The names and values of those `headers` that are no secrets.
    pub(super) fn texts<'a>(
        &'a self,
        headers: &'a [(String, Secret)],
    ) -> impl Iterator<Item = (&'a str, &'a str)> {
        let is_written =
            |(name, _): &&(String, Secret)| !matches!(self.source(name), Source::Secret);
        let written = headers.iter().filter(is_written);
        written.map(|(name, value)| (name.as_str(), value.reveal()))
    }

    pub(super) fn templates(&self) -> impl Iterator<Item = &Template> {
        self.0.iter().filter_map(|(_, template)| template.as_ref())
    }
}

impl Headers {
    pub(super) fn read(section: &Section<'_>, secrets: Secrets<'_>, scope: Scope<'_>) -> Self {
        let mut headers = Self::default();
        for (name, value) in section.entries() {
            if let Err(what) = headers.add(name, value, secrets, scope) {
                section.problem(name, what);
            }
        }
        headers
    }

    pub(super) fn has(&self, name: &str) -> bool {
        let mut names = self.values.iter().map(|(name, _)| name);
        names.any(|known| known.eq_ignore_ascii_case(name))
    }

    /// Reads one header: a reference to a secret, a template, or plain text.
    fn add(
        &mut self,
        name: &str,
        value: &DeValue<'_>,
        secrets: Secrets<'_>,
        scope: Scope<'_>,
    ) -> Result<(), String> {
        header_name(name)?;
        if self.has(name) {
            return Err("is set twice".into());
        }

        let Some(text) = value.as_str().filter(|text| place(text).is_none()) else {
            let secret = secrets.get(sendable)(value)?;
            self.values.push((name.to_owned(), secret));
            return Ok(());
        };

        let template = match Template::recognise(text, Target::Header, scope)? {
            Recognised::Template(template) => Some(*template),
            Recognised::Literal(why) if suggests_a_secret(name) => return Err(why),
            Recognised::Plain if suggests_a_secret(name) => return Err(advice_for_secret(text)),
            Recognised::Literal(_) | Recognised::Plain => sendable(text).map(|()| None)?,
        };
        self.values
            .push((name.to_owned(), Secret::new(text.to_owned())));
        self.written.0.push((name.to_owned(), template));
        Ok(())
    }
}

/// Whether a header's value must not be plain text.
fn suggests_a_secret(name: &str) -> bool {
    let name = name.to_lowercase();
    ["auth", "cookie", "token", "secret", "key", "password"]
        .iter()
        .any(|word| name.contains(word))
}

/// The error for a credential in plain text. It never quotes the text.
fn advice_for_secret(text: &str) -> String {
    let other_way = if text.to_lowercase().starts_with("bearer ") {
        "For a bearer token, write auth.bearer = \"file:PATH\" instead"
    } else {
        "To put a word before the secret, write a template such as \"Token {{ secrets.NAME }}\""
    };
    format!("{PLACES}. {other_way}")
}

pub(super) fn sendable(text: &str) -> Result<(), String> {
    if text.trim() != text {
        return Err(
            "is not a valid header value, because it begins or ends with white space".into(),
        );
    }
    if text.len() > 4_096 || !text.is_ascii() {
        return Err("is not a valid header value, expected at most 4096 ASCII characters".into());
    }
    HeaderValue::from_str(text)
        .map(drop)
        .map_err(|_| "is not a valid header value".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn white_space_around_a_value_is_named() {
        for value in ["key  ", " key"] {
            assert!(sendable(value).unwrap_err().contains("white space"));
        }
    }
}
