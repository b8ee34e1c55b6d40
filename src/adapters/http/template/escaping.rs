//! Escapes inserted values, so that nothing in a message can change the structure of a request.
//!
//! In JSON, each inserted value is marked, and a second pass escapes a string inside quotes or adds
//! quotes outside them. So `"{{ recipient }}"` and `{{ recipient }}` both work. A URL has a
//! second pass too, in `url.rs`.

use minijinja::value::{Value, ValueKind};
use minijinja::{Error, ErrorKind, HtmlEscape, Output};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::filters::BadInput;

/// The marks that delimit inserted values during rendering. Escaped data never contains control
/// characters, and a template with a mark is refused.
pub(super) const TEXT: char = '\u{1}';
const STRUCTURE: char = '\u{2}';
const SCALAR: char = '\u{3}';
pub(super) const END: char = '\u{4}';
pub(super) const MARKS: [char; 4] = [TEXT, STRUCTURE, SCALAR, END];

/// Characters to percent-encode in a form or URL. Unreserved ones are exempt, because some servers
/// do not decode them.
pub const ENCODED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

/// How inserted values are escaped, decided by the content type.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Escaping {
    /// JSON strings, objects and arrays.
    Json,
    /// Percent-encoded (`application/x-www-form-urlencoded`).
    Form,
    /// `&amp;` and the like (XML and HTML).
    Markup,
    /// No escaping.
    Plain,
}

impl Escaping {
    /// Chooses by media type, ignoring its parameters.
    pub fn of(content_type: &str) -> Self {
        let media = content_type
            .split(';')
            .next()
            .unwrap_or_default()
            .trim()
            .to_ascii_lowercase();
        match media.as_str() {
            "application/json" | "text/json" => Escaping::Json,
            "application/x-www-form-urlencoded" => Escaping::Form,
            _ if media.ends_with("+json") => Escaping::Json,
            _ if media.ends_with("xml") || media.ends_with("html") => Escaping::Markup,
            _ => Escaping::Plain,
        }
    }
}

/// The part of a request that a template renders.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Target {
    Body(Escaping),
    Url,
    Header,
}

/// The template's formatter: writes one value, escaped for its target.
pub(super) fn insert(output: &mut Output, value: &Value, target: Target) -> Result<(), Error> {
    if value.is_undefined() {
        return Err(Error::from(ErrorKind::UndefinedError));
    }

    // The output of `tojson` and of `set` blocks is already escaped and marked.
    if value.is_safe()
        && let Some(text) = value.as_str()
    {
        return write(output, text);
    }
    let escaping = match target {
        Target::Body(Escaping::Json) => return write(output, &marked(value)?),
        Target::Body(escaping) => escaping,
        Target::Header => return write(output, &exact_text(value)?),
        Target::Url => {
            let text = exact_text(value)?;
            let encoded = utf8_percent_encode(&text, ENCODED);
            return write(output, &format!("{TEXT}{encoded}{END}"));
        }
    };

    let text = match value.kind() {
        ValueKind::String | ValueKind::Number | ValueKind::Bool => value.to_string(),
        _ => return Err(Error::from(ErrorKind::BadSerialization)),
    };
    match escaping {
        Escaping::Form => write(output, &utf8_percent_encode(&text, ENCODED).to_string()),
        Escaping::Markup => write(output, &HtmlEscape(&text).to_string()),
        Escaping::Json | Escaping::Plain => write(output, &text),
    }
}

/// A value for a URL or a header, where it usually identifies something.
fn exact_text(value: &Value) -> Result<String, Error> {
    match value.kind() {
        // As in `marked`, marks would be escaped twice.
        ValueKind::String if value.as_str().is_some_and(|text| text.contains(MARKS)) => {
            Err(ErrorKind::BadSerialization.into())
        }
        // A float has lost its spelling, and perhaps some digits.
        ValueKind::Number if !value.is_integer() => Err(BadInput::Inexact.into()),
        ValueKind::String | ValueKind::Number => Ok(value.to_string()),
        ValueKind::Bool => Ok(value.is_true().to_string()),
        _ => Err(ErrorKind::BadSerialization.into()),
    }
}

fn write(output: &mut Output, text: &str) -> Result<(), Error> {
    output
        .write_str(text)
        .map_err(|_| Error::from(ErrorKind::WriteFailure))
}

/// The `tojson` filter: a whole JSON value, quotes included.
pub(super) fn to_json(value: &Value, target: Target) -> Result<Value, Error> {
    if value.is_undefined() {
        return Err(Error::from(ErrorKind::UndefinedError));
    }

    let json =
        serde_json::to_string(value).map_err(|_| Error::from(ErrorKind::BadSerialization))?;
    Ok(match target {
        Target::Body(Escaping::Json) => Value::from_safe_string(format!("{STRUCTURE}{json}{END}")),
        // In other formats, JSON is ordinary text and still needs escaping.
        _ => Value::from(json),
    })
}

/// A value as JSON between its marks. A string is left without its quotes, which [`walk`] adds
/// where needed.
fn marked(value: &Value) -> Result<String, Error> {
    // Marks come from invalid data, or from a `set` block that was joined with other text and would
    // be escaped twice.
    if value.as_str().is_some_and(|text| text.contains(MARKS)) {
        return Err(Error::from(ErrorKind::BadSerialization));
    }

    let json =
        serde_json::to_string(value).map_err(|_| Error::from(ErrorKind::BadSerialization))?;
    Ok(match value.kind() {
        ValueKind::String => format!("{TEXT}{}{END}", &json[1..json.len() - 1]),
        ValueKind::Number | ValueKind::Bool => format!("{SCALAR}{json}{END}"),
        _ => format!("{STRUCTURE}{json}{END}"),
    })
}

/// Removes the marks, and checks that no inserted value can break out of its position.
pub(super) fn walk(rendered: &str) -> Result<String, &'static str> {
    let mut body = String::with_capacity(rendered.len() + 16);
    let mut inside_quotes = false;
    let mut open_mark = None;
    let mut escaped = false;

    for character in rendered.chars() {
        match (character, open_mark) {
            (TEXT | STRUCTURE | SCALAR, _) if open_mark.is_some() || escaped => {
                return Err("has a value right after a backslash or inside another value");
            }
            (STRUCTURE, _) if inside_quotes => {
                return Err("has an object, a list or null inside quotes");
            }
            (TEXT | STRUCTURE | SCALAR, _) => {
                open_mark = Some(character);
                if character == TEXT && !inside_quotes {
                    body.push('"');
                }
            }
            (END, _) => {
                if open_mark.take() == Some(TEXT) && !inside_quotes {
                    body.push('"');
                }
            }
            // Only the template's own characters open and close quotes.
            (_, Some(_)) => body.push(character),
            (_, None) => {
                body.push(character);
                if escaped {
                    escaped = false;
                } else if character == '\\' {
                    escaped = inside_quotes;
                } else if character == '"' {
                    inside_quotes = !inside_quotes;
                }
            }
        }
    }

    Ok(body)
}
