//! Parses messages from JSON. Errors name the field and what to write there, and never repeat a
//! value.

use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_json::value::RawValue;

use super::new_message::NewMessage;
use super::validate::FieldError;
use crate::base::json;
use crate::base::text::limits;
use crate::base::text::lines::{Line, LineError, Lines};

/// Parses one line. An error names the field, but never quotes its value.
pub fn message(text: &str) -> Result<NewMessage, FieldError> {
    match parse(text.as_bytes()) {
        Err(_) if text.trim_start().starts_with('[') => Err(FieldError::new(
            "",
            "is a JSON array; write one object per line",
        )),
        parsed => parsed,
    }
}

/// A message that cannot be parsed.
#[derive(Debug)]
pub(crate) struct Invalid {
    pub(crate) key: Option<String>,
    /// Empty if it is not known.
    pub(crate) recipient: String,
    pub(crate) error: FieldError,
}

impl Invalid {
    pub(super) fn new(key: Option<String>, error: FieldError) -> Self {
        Self {
            key,
            recipient: String::new(),
            error,
        }
    }
}

fn message_or_key(text: &str) -> Result<NewMessage, Invalid> {
    message(text).map_err(|error| Invalid {
        key: key_in(text),
        recipient: field_in(text, "recipient").unwrap_or_default(),
        error,
    })
}

pub(super) fn key_in(text: &str) -> Option<String> {
    field_in(text, "dedup_key")
}

fn field_in(text: &str, name: &str) -> Option<String> {
    match serde_json::from_str::<Value>(text).ok()?.get(name)? {
        Value::String(value) => Some(value.clone()),
        Value::Number(number) => Some(number.to_string()),
        _ => None,
    }
}

/// The message in a line of a file, or `None` if the line is blank.
pub(crate) fn line(line: &Line) -> Option<Result<NewMessage, Invalid>> {
    match line.text.as_deref().map(str::trim) {
        Ok("") => None,
        Ok(text) => Some(message_or_key(text)),
        Err(error) => Some(Err(Invalid::new(
            None,
            FieldError::new("", error.to_string()),
        ))),
    }
}

/// The messages in a request body: JSON objects in any layout, or JSON lines of which some are
/// unreadable.
pub(crate) fn body(bytes: &[u8]) -> Result<Vec<Result<NewMessage, Invalid>>, String> {
    let error = match objects(bytes) {
        Ok(messages) => return Ok(messages),
        Err(error) => format!("not JSON: {error}"),
    };

    // The body may be in another encoding than UTF-8.
    let lines: Vec<Line> = Lines::new(bytes, limits::MESSAGE_FILE)
        .and_then(Iterator::collect)
        .map_err(|_| &error)?;
    let decoded: Result<Vec<&str>, _> = lines.iter().map(|line| line.text.as_deref()).collect();
    if let Ok(Ok(messages)) = decoded.map(|lines| objects(lines.join("\n").as_bytes())) {
        return Ok(messages);
    }

    // Read each line separately, so that one bad line does not affect the others.
    let messages: Vec<_> = lines.iter().filter_map(line).collect();
    if messages.iter().any(Result::is_ok) {
        return Ok(messages);
    }

    for Line { number, text } in &lines {
        if let Err(unreadable @ LineError::Encoding { .. }) = text {
            return Err(format!("not JSON: line {number} {unreadable}"));
        }
    }
    Err(error)
}

fn objects(bytes: &[u8]) -> serde_json::Result<Vec<Result<NewMessage, Invalid>>> {
    serde_json::Deserializer::from_slice(bytes)
        .into_iter::<&RawValue>()
        .map(|value| Ok(message_or_key(value?.get())))
        .collect()
}

pub(crate) fn parse<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, FieldError> {
    let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes);
    let mut json = serde_json::Deserializer::from_slice(bytes);

    let value = serde_path_to_error::deserialize(&mut json).map_err(|error| explain(&error))?;
    json.end()
        .map_err(|_| FieldError::new("", "has more text after the JSON value"))?;
    Ok(value)
}

/// Rewrites serde's error, which is available only as text, with Rust's type names and the
/// offending value.
fn explain(error: &serde_path_to_error::Error<serde_json::Error>) -> FieldError {
    let text = error.inner().to_string();
    let text = text
        .rsplit_once(" at line ")
        .map_or(text.as_str(), |(text, _)| text);
    if json::is_half_character(error.inner()) {
        let field = error.path().to_string();
        return FieldError::new(
            field.trim_matches(['.', '?']),
            format!("has {}", json::HALF_CHARACTER),
        );
    }
    if !error.inner().is_data() {
        let problem = format!(
            "is not a JSON object: {text} at column {}",
            error.inner().column()
        );
        return FieldError::new("", problem);
    }

    let expected = text
        .rsplit_once(", expected ")
        .map_or("", |(_, expected)| expected);
    let name = text.split('`').nth(1).unwrap_or_default();
    // The bridges log this error, and some producers use recipients as keys.
    let may_be_a_recipient =
        name.contains('@') || name.chars().filter(|one| one.is_numeric()).count() > 3;
    let field = if may_be_a_recipient {
        format!("the name before column {}", error.inner().column())
    } else {
        format!("{name:.60}")
    };

    match text.split(" `").next() {
        Some("missing field") => FieldError::new(&field, "is missing"),
        Some("duplicate field") => FieldError::new(&field, "appears twice"),
        Some("unknown field") if expected.is_empty() => {
            FieldError::new(&field, "is not a known field")
        }
        Some("unknown field") => {
            FieldError::new(&field, format!("is not a known field; expected {expected}"))
        }
        _ => {
            let path = error.path().to_string();
            FieldError::new(
                path.trim_matches('.'),
                format!("must be {}", in_json_terms(&path, expected)),
            )
        }
    }
}

fn in_json_terms<'a>(field: &str, expected: &'a str) -> &'a str {
    match expected {
        _ if field.ends_with("priority") => "a whole number from 0 to 9",
        _ if field.ends_with("_ms") => {
            "whole milliseconds since 1970, without quotes, like 1798761600000"
        }
        "u8" | "u16" | "u32" | "u64" | "usize" | "i32" | "i64" => "a whole number, without quotes",
        "a string" | "path string" => "a string in double quotes",
        "a boolean" => "true or false, without quotes",
        "a sequence" => "a JSON array",
        choices if choices.contains('`') => choices,
        other if other.starts_with("struct") => "a JSON object",
        _ => "a value of the documented type",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::text::lines::tests::{for_seeds, save};

    const GOOD: &str = r#"{"dedup_key":"예약:1","kind":"K","recipient":"01012345678","payload":{"text":"예약이 확정되었습니다"}}"#;

    #[test]
    fn an_error_names_the_field_but_no_value_or_rust_type() {
        for (from, to, field) in [
            (r#""kind":"K","#, "", "kind"),
            ("kind", "knid", "knid"),
            ("kind", "01012345678", "the name before column 37"),
            ("recipient", "kind", "kind"),
            (r#""01012345678""#, "1012345678", "recipient"),
            (
                "}}",
                r#"},"priority":"a, expected 1012345678"}"#,
                "priority",
            ),
            ("}}", r#"},"expires_at_ms":1.5}"#, "expires_at_ms"),
            ("}}", "}", ""),
            (GOOD, "[]", ""),
            (GOOD, "5", ""),
            ("}}", "}} {}", ""),
        ] {
            let error = message(&GOOD.replace(from, to)).expect_err(to);
            assert_eq!(error.field, field);
            assert!(
                !["1012345678", "u8", "i64", "struct"]
                    .iter()
                    .any(|word| error.problem.contains(word)),
                "{error}"
            );
        }
    }

    #[test]
    fn a_whole_number_may_have_any_notation() {
        for time in ["1798642800123", "1798642800123.000000", "1.798642800123e12"] {
            let line = GOOD.replace(
                "}}",
                &format!(r#"}},"not_before_ms": {time} ,"expires_at_ms":null}}"#),
            );
            assert_eq!(
                message(&line).expect(time).not_before_ms,
                Some(1_798_642_800_123)
            );
        }
    }

    #[test]
    fn a_priority_may_be_a_text_or_have_a_point() {
        let priority = |json: &str| {
            let line = GOOD.replace("}}", &format!(r#"}},"priority":{json}}}"#));
            message(&line)
                .map(|one| one.priority)
                .map_err(|error| error.field)
        };
        for json in ["3", r#""3""#, "3.0", r#""3.0""#] {
            assert_eq!(priority(json), Ok(Some(3)), "{json}");
        }
        assert_eq!(priority("null"), Ok(None));
        for json in ["3.5", r#""high""#, r#""""#, "-1", "300", "true", "[3]"] {
            assert_eq!(priority(json), Err("priority".into()), "{json}");
        }
    }

    #[test]
    fn half_of_a_character_is_named_with_its_field() {
        let error = message(&GOOD.replace("예약:1", r"\ud83d")).unwrap_err();
        assert_eq!(error.field, "dedup_key");
        assert!(error.problem.contains("half of a character"), "{error}");
    }

    #[test]
    fn a_body_in_another_encoding_is_refused_with_its_line_and_advice() {
        let text = GOOD
            .replace("예약이 확정되었습니다", "CONCEIÇÃO")
            .replace("예약", "A");

        let error = body(&encoding_rs::WINDOWS_1252.encode(&text).0).unwrap_err();

        assert!(
            error.contains("line 1 ") && error.contains("as UTF-8"),
            "{error}"
        );
    }

    #[test]
    fn a_truncated_line_never_affects_the_others() {
        for_seeds(200, |random| {
            let truncated: String = GOOD
                .chars()
                .take(random.usize(1..GOOD.chars().count()))
                .collect();
            let messages = body(&save(&format!("{GOOD}\n{truncated}\n\n{GOOD}"), random)).unwrap();
            let keys: Vec<_> = messages
                .iter()
                .map(|one| Some(one.as_ref().ok()?.dedup_key.as_str()))
                .collect();
            assert_eq!(keys, [Some("예약:1"), None, Some("예약:1")]);
        });
    }
}
