//! `body` of a destination: a template that makes a request's body from a message.
//!
//! What comes from a message can never change the structure of the body. In JSON, each inserted value is marked, and a walk over
//! the result sees where it is: inside quotes a text is escaped, outside of them it gets its own quotes. So
//! `"{{ recipient }}"` and `{{ recipient }}` are both right. Errors never repeat a value.

use std::fmt;

use minijinja::value::{Serde, Value, ValueKind};
use minijinja::{AutoEscape, Environment, Error, ErrorKind, HtmlEscape, Output, UndefinedBehavior};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::json::place;
use crate::message::Message;

/// Marks around inserted pieces while rendering. Control characters cannot be part of JSON, so data never
/// contains them once escaped, and a template that contains one is refused.
const TEXT: char = '\u{1}';
const STRUCTURE: char = '\u{2}';
const SCALAR: char = '\u{3}';
const END: char = '\u{4}';
const MARKS: [char; 4] = [TEXT, STRUCTURE, SCALAR, END];

/// What is encoded in a form or an address. Some servers do not decode what needs no encoding.
pub const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// How inserted values are escaped, decided by the content type.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Escaping {
    /// Inside quotes as JSON text; objects and lists as JSON.
    Json,
    /// Percent-encoded (`application/x-www-form-urlencoded`).
    Form,
    /// `&amp;` and the like (XML and HTML).
    Markup,
    /// Not at all.
    Plain,
}

impl Escaping {
    /// By the media type, parameters ignored.
    pub fn of(content_type: &str) -> Self {
        let media = content_type.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
        match media.as_str() {
            "application/json" | "text/json" => Escaping::Json,
            "application/x-www-form-urlencoded" => Escaping::Form,
            _ if media.ends_with("+json") => Escaping::Json,
            _ if media.ends_with("xml") || media.ends_with("html") => Escaping::Markup,
            _ => Escaping::Plain,
        }
    }
}

/// What a template can use of a message. `payload` has fields of its own.
const FIELDS: [&str; 8] =
    ["message_id", "dedup_key", "kind", "class", "recipient", "priority", "created_at_ms", "payload"];

/// A compiled template.
#[derive(Clone)]
pub struct Template {
    environment: Environment<'static>,
    escaping: Escaping,
}

impl PartialEq for Template {
    fn eq(&self, other: &Self) -> bool {
        format!("{self:?}") == format!("{other:?}")
    }
}

impl fmt::Debug for Template {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let template = self.environment.get_template("body");
        write!(f, "{:?} {:?}", self.escaping, template.map(|template| template.source().to_owned()).ok())
    }
}

impl Template {
    /// Compiles it, and refuses one that no message could fill.
    pub fn compile(source: &str, escaping: Escaping) -> Result<Self, String> {
        if source.contains(MARKS) {
            return Err("contains a control character".to_owned());
        }
        let mut environment = Environment::new();
        environment.set_undefined_behavior(UndefinedBehavior::Strict);
        // The escaping itself is the formatter's; this makes the engine treat what `set` captures as done.
        environment.set_auto_escape_callback(|_| AutoEscape::Custom("row".into()));
        environment.set_formatter(move |output, _, value| insert(output, value, escaping));
        // No way around the escaping, not even on purpose.
        for filter in ["safe", "escape", "e"] {
            environment.remove_filter(filter);
        }
        environment.add_filter("tojson", move |value: Value| to_json(&value, escaping));
        environment
            .add_template_owned("body", source.to_owned())
            .map_err(|error| format!("is not a valid template: {}", without_values(&error, source)))?;
        let template = Self { environment, escaping };
        template.try_out(source)?;
        Ok(template)
    }

    /// Fills it with a made-up message. Only what the payload has no say in is a mistake: with another payload, a condition
    /// may come out differently, and a number may stand where a text was made up.
    fn try_out(&self, source: &str) -> Result<(), String> {
        let template =
            self.environment.get_template("body").map_err(|error| without_values(&error, source))?;
        let unknown =
            template.undeclared_variables(false).into_iter().find(|name| !FIELDS.contains(&name.as_str()));
        if let Some(name) = unknown {
            let fields = FIELDS.join(", ");
            return Err(format!(
                "uses the unknown variable {name}; available variables: {fields} (and payload.NAME)"
            ));
        }
        let mut payload = serde_json::Value::Null;
        for path in template.undeclared_variables(true) {
            let mut place = &mut payload;
            for name in path.split('.').skip(1) {
                if !place.is_object() {
                    *place = serde_json::json!({});
                }
                place = &mut place[name];
            }
            if place.is_null() {
                *place = "1".into();
            }
        }
        let made_up = minijinja::context! {
            message_id => "ow-1", dedup_key => "K:1", kind => "K", class => "TRANSACTIONAL", recipient => "01000000000",
            priority => 5, created_at_ms => 0, payload => Serde(&payload),
        };
        use ErrorKind::{TemplateNotFound, UnknownFilter, UnknownFunction, UnknownMethod, UnknownTest};
        match template.render(made_up) {
            Err(error)
                if matches!(
                    error.kind(),
                    TemplateNotFound | UnknownFilter | UnknownFunction | UnknownMethod | UnknownTest
                ) =>
            {
                Err(format!("cannot be rendered for any message: {}", without_values(&error, source)))
            }
            Ok(body) if !source.contains("{%") => self.finish(&body).map(drop),
            _ => Ok(()),
        }
    }

    /// Fills in one message, or says why it does not fit, without repeating a value.
    pub fn render(&self, message: &Message) -> Result<Vec<u8>, String> {
        let payload: serde_json::Value = serde_json::from_str(&message.payload)
            .map_err(|error| format!("payload is not JSON: {}", place(&error)))?;
        let fields = minijinja::context! {
            message_id => message.message_id.as_str(),
            dedup_key => message.dedup_key.as_str(),
            kind => message.kind.as_str(),
            class => message.class.as_str(),
            recipient => message.recipient.as_str(),
            priority => message.priority,
            created_at_ms => message.created_at_ms,
            payload => Serde(&payload),
        };
        let template = self.environment.get_template("body").expect("`compile` has added it");
        let body = template.render(fields).map_err(|error| {
            format!("the body template cannot be rendered: {}", without_values(&error, template.source()))
        })?;
        self.finish(&body).map_err(|what| format!("the body template {what}"))
    }

    fn finish(&self, body: &str) -> Result<Vec<u8>, String> {
        if self.escaping != Escaping::Json {
            return Ok(body.as_bytes().to_vec());
        }
        let body = walk(body)?;
        match serde_json::from_str::<serde::de::IgnoredAny>(&body) {
            Ok(_) => Ok(body.into_bytes()),
            Err(error) => Err(format!("does not produce valid JSON: {}", place(&error))),
        }
    }
}

/// What is wrong, and where in the template; the error's own detail could repeat a value.
fn without_values(error: &Error, source: &str) -> String {
    let what = match error.kind() {
        ErrorKind::UndefinedError => "a field is missing".to_owned(),
        ErrorKind::BadSerialization => "a value is not allowed at this position".to_owned(),
        kind => kind.to_string(),
    };
    let place = error.range().and_then(|range| source.get(..range.end)).and_then(|before| {
        let tag = before.rfind("{{").max(before.rfind("{%"))?;
        Some(before[tag + 2..].trim_start_matches(['-', ' ']))
    });
    match (place, error.line()) {
        (Some(place), Some(line)) => format!("{what}: {place} (line {line})"),
        (None, Some(line)) => format!("{what} (line {line})"),
        _ => what,
    }
}

/// Writes one inserted value.
fn insert(output: &mut Output, value: &Value, escaping: Escaping) -> Result<(), Error> {
    if value.is_undefined() {
        return Err(Error::from(ErrorKind::UndefinedError));
    }
    // What `tojson` made, and blocks captured with `set`: escaped and marked already.
    if value.is_safe()
        && let Some(text) = value.as_str()
    {
        return write(output, text);
    }
    if escaping == Escaping::Json {
        return write(output, &marked(value)?);
    }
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

fn write(output: &mut Output, text: &str) -> Result<(), Error> {
    output.write_str(text).map_err(|_| Error::from(ErrorKind::WriteFailure))
}

/// The `tojson` filter: a whole JSON value, quotes included.
fn to_json(value: &Value, escaping: Escaping) -> Result<Value, Error> {
    if value.is_undefined() {
        return Err(Error::from(ErrorKind::UndefinedError));
    }
    let json = serde_json::to_string(value).map_err(|_| Error::from(ErrorKind::BadSerialization))?;
    Ok(match escaping {
        Escaping::Json => Value::from_safe_string(format!("{STRUCTURE}{json}{END}")),
        // Elsewhere JSON is text like any other and still has to be escaped.
        _ => Value::from(json),
    })
}

fn marked(value: &Value) -> Result<String, Error> {
    // Escaped text that was captured with `set` and then joined with other text, so that it would be escaped twice;
    // or data with such characters, which no receiver can mean.
    if value.as_str().is_some_and(|text| text.contains(MARKS)) {
        return Err(Error::from(ErrorKind::BadSerialization));
    }
    let json = serde_json::to_string(value).map_err(|_| Error::from(ErrorKind::BadSerialization))?;
    Ok(match value.kind() {
        ValueKind::String => format!("{TEXT}{}{END}", &json[1..json.len() - 1]),
        ValueKind::Number | ValueKind::Bool => format!("{SCALAR}{json}{END}"),
        _ => format!("{STRUCTURE}{json}{END}"),
    })
}

/// Takes the marks out and makes sure that each piece stands where it cannot break out.
fn walk(rendered: &str) -> Result<String, &'static str> {
    let mut body = String::with_capacity(rendered.len() + 16);
    let mut inside_quotes = false;
    let mut piece = None;
    let mut escaped = false;
    for character in rendered.chars() {
        match (character, piece) {
            (TEXT | STRUCTURE | SCALAR, _) if piece.is_some() || escaped => {
                return Err("has a value right after a backslash or inside another value");
            }
            (STRUCTURE, _) if inside_quotes => return Err("has an object, a list or null inside quotes"),
            (TEXT | STRUCTURE | SCALAR, _) => {
                piece = Some(character);
                if character == TEXT && !inside_quotes {
                    body.push('"');
                }
            }
            (END, _) => {
                if piece.take() == Some(TEXT) && !inside_quotes {
                    body.push('"');
                }
            }
            // Pieces are whole by themselves; only the template's own characters open and close quotes.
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::DestinationName;
    use serde_json::json;

    fn message(payload: &str) -> Message {
        Message {
            dedup_key: "GRADE:1".into(),
            kind: "GRADE".into(),
            destination: DestinationName::new("gateway"),
            payload: payload.into(),
            priority: 3,
            created_at_ms: 1_700_000_000_000,
            ..Message::for_tests("ow-1")
        }
    }

    fn render(source: &str, content_type: &str, payload: &str) -> Result<String, String> {
        let template = Template::compile(source, Escaping::of(content_type))?;
        let body = template.render(&message(payload))?;
        Ok(String::from_utf8(body).expect("text"))
    }

    #[track_caller]
    fn json_is(source: &str, payload: &serde_json::Value, wanted: serde_json::Value) {
        let body = render(source, "application/json; charset=utf-8", &payload.to_string()).expect("fits");
        assert_eq!(serde_json::from_str::<serde_json::Value>(&body).expect("JSON"), wanted);
    }

    #[track_caller]
    fn refused(source: &str, payload: &str, because: &str) {
        let reason = render(source, "application/json", payload).expect_err("must be unfit");
        assert!(reason.contains(because), "{reason}");
        assert!(!reason.contains("Hong"), "the reason repeats a value: {reason}");
    }

    #[test]
    fn every_field_of_the_row_is_there() {
        json_is(
            r#"{"id":"{{ message_id }}","k":{{ dedup_key }},"kind":"{{ kind }}","class":"{{ class }}",
                "to":{{ recipient }},"p":{{ priority }},"at":{{ created_at_ms }},"all":{{ payload }}}"#,
            &json!({"a": [1, null, "x"]}),
            json!({"id": "ow-1", "k": "GRADE:1", "kind": "GRADE", "class": "TRANSACTIONAL", "to": "01000000001",
                "p": 3, "at": 1_700_000_000_000_i64, "all": {"a": [1, null, "x"]}}),
        );
    }

    #[test]
    fn no_value_can_break_out_of_its_place() {
        for evil in ["\",\"to\":\"x", "\\", "a\nb\u{7}", "}{", "{{ recipient }}", "1, 2"] {
            let payload = json!({"name": evil, "list": [evil, ",", ":"]});
            json_is(
                r#"{"quoted":"Dear {{ payload.name }}!","bare":{{ payload.name }},"json":{{ payload.name | tojson }},
                    "list":[{{ payload.name }}],"whole":{{ payload.list }}}"#,
                &payload,
                json!({"quoted": format!("Dear {evil}!"), "bare": evil, "json": evil, "list": [evil],
                    "whole": [evil, ",", ":"]}),
            );
        }
        // The values that would close the quotes and open others.
        refused(r#"{"m":"{{ payload.list }}"}"#, r#"{"list":[",",":","]}"]}"#, "inside quotes");
        refused(r#"{"m":"{{ payload.list | tojson }}"}"#, r#"{"list":[",",":"]}"#, "inside quotes");
        refused(r#"{"m":"{{ payload.name }}"}"#, r#"{"name":null}"#, "inside quotes");
        refused(r#"{"m":"{{ payload.name }}"}"#, r#"{"name":"Hong\u0002[1]\u0004"}"#, "not allowed");
        refused(r#"{"m":"\{{ payload.name }}"}"#, r#"{"name":"\"Hong"}"#, "backslash");
    }

    #[test]
    fn logic_works_and_captured_text_keeps_its_escaping() {
        json_is(
            r#"{% set hello %}Dear {{ payload.name }}{% endset %}{"m":"{{ hello }}","l":[{% for x in payload.l %}{% if not loop.first %},{% endif %}{{ x }}{% endfor %}]}"#,
            &json!({"name": "\"Kim\"", "l": ["a", "b"]}),
            json!({"m": "Dear \"Kim\"", "l": ["a", "b"]}),
        );
    }

    #[test]
    fn joined_text_is_escaped_once() {
        json_is(
            r#"{% set a %}{{ payload.name }}{% endset %}{"m":"{{ a ~ payload.name }}","n":"{{ "x" ~ payload.name }}"}"#,
            &json!({"name": "\"\\"}),
            json!({"m": "\"\\\"\\", "n": "x\"\\"}),
        );
    }

    #[test]
    fn what_does_not_fit_is_said_without_values() {
        refused(
            r#"{"m":"{{ payload.missing }}"}"#,
            r#"{"name":"Hong"}"#,
            "a field is missing: payload.missing (line 1)",
        );
        refused(r#"{"m":"{{ payload.missing.deeper }}"}"#, r#"{"name":"Hong"}"#, "a field is missing");
        refused(
            r#"{"m":{{ payload.missing | tojson }}}"#,
            r#"{"name":"Hong"}"#,
            "missing: payload.missing | tojson",
        );
        refused(r#"{"m":{{ payload.name | big }}}"#, r#"{"name":"Hong"}"#, "payload.name | big (line 1)");
        refused(r#"{"m":{{ payload.name }}"#, r#"{"name":"Hong"}"#, "does not produce valid JSON");
        refused(r#"{% include "other" %}"#, r#"{"name":"Hong"}"#, "template not found");
        refused("{}", r#"{"name":"Hong""#, "payload is not JSON");
    }

    #[test]
    fn other_content_types_have_their_own_escaping() {
        let payload = r#"{"t":"a&b=<가> \"q\""}"#;
        let check = |content_type: &str, wanted: &str| {
            assert_eq!(render("t={{ payload.t }}", content_type, payload).expect("fits"), wanted);
        };
        check("application/x-www-form-urlencoded", "t=a%26b%3D%3C%EA%B0%80%3E%20%22q%22");
        check("application/soap+xml; charset=utf-8", "t=a&amp;b=&lt;가&gt; &quot;q&quot;");
        check("text/plain", "t=a&b=<가> \"q\"");
        assert!(render("{{ payload }}", "text/plain", payload).is_err());
    }
}
