//! JSON parsing beyond serde_json: strict for responses, lenient for payloads.

use std::fmt;

use regex_lite::Captures;
use serde::de::{Deserialize, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Number, Value};

use crate::base::text::pattern::regex;

/// Parses JSON, but rejects duplicate keys: such a response is ambiguous and proves nothing.
pub(crate) fn strict(body: &[u8]) -> Option<Value> {
    serde_json::from_slice::<Strict>(body)
        .ok()
        .map(|strict| strict.0)
}

/// Takes a parsed object or array and its source. Each integer beyond 64 bits, which parsing has
/// rounded, becomes a string with its exact digits.
pub(crate) fn with_exact_integers(parsed: Value, source: &[u8]) -> Value {
    let mut digits = source.split(|byte| !byte.is_ascii_digit());
    if parsed.is_number() || digits.all(|run| run.len() < 20) {
        return parsed;
    }

    let string_or_number = regex!(r#""(?:[^"\\]|\\.)*"|[-+.\deE]+"#);
    let quote = |token: &Captures<'_>| match &token[0] {
        long if rounded_integer(long).is_some() => format!("\"{long}\""),
        other => other.to_owned(),
    };
    let source = String::from_utf8_lossy(source);
    strict(string_or_number.replace_all(&source, quote).as_bytes()).unwrap_or(parsed)
}

/// What parsing makes of these digits, if they exceed 64 bits.
pub(crate) fn rounded_integer(digits: &str) -> Option<String> {
    let number = digits.parse::<Number>().ok().filter(Number::is_f64)?;
    let is_integer = digits.bytes().all(|byte| byte.is_ascii_digit());
    is_integer.then(|| number.to_string())
}

/// A payload as it is stored and sent. Unwraps double-encoded JSON such as `"{\"left\":3}"`, which
/// many applications write.
pub(crate) fn payload_text(payload: &Value) -> String {
    match payload.as_str() {
        Some(text) if is_object_or_array(text) => text.to_owned(),
        _ => payload.to_string(),
    }
}

fn is_object_or_array(text: &str) -> bool {
    text.trim_start().starts_with(['{', '[']) && serde_json::from_str::<IgnoredAny>(text).is_ok()
}

/// What [`is_half_character`] finds.
pub(crate) const HALF_CHARACTER: &str =
    r"half of a character, such as \ud83d alone. A program may have cut the text within an emoji";

/// Whether a string has an unpaired surrogate, which JavaScript writes for a text that it has cut.
/// serde_json has no public code for that.
pub(crate) fn is_half_character(error: &serde_json::Error) -> bool {
    let text = error.to_string();
    text.starts_with("lone leading surrogate") || text.starts_with("unexpected end of hex escape")
}

/// The position of an error, without quoting the input.
pub(crate) fn place(error: &serde_json::Error) -> String {
    let place = format!("line {}, column {}", error.line(), error.column());
    if is_half_character(error) {
        return format!("{place} has {HALF_CHARACTER}");
    }
    place
}

/// A JSON value without duplicate keys.
struct Strict(Value);

impl<'de> Deserialize<'de> for Strict {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(Reader).map(Self)
    }
}

struct Reader;

impl<'de> Visitor<'de> for Reader {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(Value::Bool(value))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(Value::Number(value.into()))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(Value::Number(value.into()))
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(Number::from_f64(value).map_or(Value::Null, Value::Number))
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(Value::String(value.to_owned()))
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        let mut all = Vec::new();
        while let Some(Strict(item)) = items.next_element()? {
            all.push(item);
        }
        Ok(Value::Array(all))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut pairs: A) -> Result<Value, A::Error> {
        let mut all = Map::new();
        while let Some((key, Strict(value))) = pairs.next_entry::<String, Strict>()? {
            if all.insert(key, value).is_some() {
                return Err(A::Error::custom("duplicate key"));
            }
        }
        Ok(Value::Object(all))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_inside_a_text_is_what_is_meant() {
        for (line, payload) in [
            (r#"{"left":3}"#, r#"{"left":3}"#),
            (r#""{\"left\":3}""#, r#"{"left":3}"#),
            (r#""[1, 2]""#, "[1, 2]"),
            (r#""{broken""#, r#""{broken""#),
            (r#""Hello""#, r#""Hello""#),
            (r#""5""#, r#""5""#),
        ] {
            assert_eq!(
                payload_text(&serde_json::from_str(line).expect("JSON")),
                payload,
                "{line}"
            );
        }
    }

    #[test]
    fn a_key_twice_at_any_depth_proves_nothing_and_the_rest_reads_as_usual() {
        for twice in [
            r#"{"code":1000,"code":3001}"#,
            r#"[{"a":{"b":1,"b":1}}]"#,
            r#"{"code":1,"\u0063ode":2}"#,
        ] {
            assert_eq!(strict(twice.as_bytes()), None, "{twice}");
        }
        for text in [
            r#"{"code":1000,"a":[1,-2,3.5,null,true,"x"],"b":{"code":1}}"#,
            "null",
            "[]",
            r#""x""#,
        ] {
            assert_eq!(
                strict(text.as_bytes()),
                serde_json::from_str(text).ok(),
                "{text}"
            );
        }
        assert_eq!(strict(b"{"), None);
    }
}
