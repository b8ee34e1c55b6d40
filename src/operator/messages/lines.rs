//! Messages as JSON, one a line: for `onceward enqueue FILE` and `POST /v1/messages`.

use super::enqueue::NewMessage;
use crate::operator::{Kind, Refusal};

/// Reads the message in one line. The refusal names the field, and repeats nothing of what it holds.
pub fn read(line: &str) -> Result<NewMessage, Refusal> {
    let mut json = serde_json::Deserializer::from_str(line);
    let error = match serde_path_to_error::deserialize(&mut json) {
        Ok(message) => {
            return json.end().map(|()| message).map_err(|_| bad(None, "has more than one JSON value"));
        }
        Err(error) => error,
    };
    let path = error.path().to_string();
    let text = error.inner().to_string();
    let text = text.split(" at line ").next().unwrap_or_default();
    if !error.inner().is_data() {
        return Err(bad(None, format!("is not a JSON object: {text}")));
    }
    match text.split('`').nth(1) {
        Some(field) if text.starts_with("missing field") => Err(bad(Some(field), "is missing")),
        Some(field) if text.starts_with("unknown field") => {
            Err(bad(Some(field), "is not a column of a message"))
        }
        // "invalid type: integer `1012345678`, expected a string"
        _ => Err(bad(Some(&path), text.split_once(", ").map_or("cannot be read", |(_, expected)| expected))),
    }
}

fn bad(field: Option<&str>, text: impl Into<String>) -> Refusal {
    Refusal {
        field: field.filter(|field| *field != ".").map(str::to_owned),
        ..Refusal::new(Kind::BadData, text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bad_line_is_named_by_its_field_and_not_repeated() {
        let good = r#"{"dedup_key":"k","kind":"K","recipient":"01012345678","payload":{"type":"sms"}}"#;
        assert_eq!(read(good).expect("good").payload.get(), r#"{"type":"sms"}"#);
        for (from, to, field) in [
            (r#""kind":"K","#, "", Some("kind")),
            ("kind", "knid", Some("knid")),
            (r#""01012345678""#, "1012345678", Some("recipient")),
            (r#"{"type":"sms"}}"#, r#"{"type":"sms"}"#, None),
            (good, "[]", None),
            (good, "5", None),
            ("}}", "}} {}", None),
        ] {
            let refusal = read(&good.replace(from, to)).expect_err(to);
            assert_eq!((refusal.kind, refusal.field.as_deref()), (Kind::BadData, field), "{refusal}");
            assert!(!refusal.to_string().contains("1012345678"), "{refusal}");
        }
    }
}
