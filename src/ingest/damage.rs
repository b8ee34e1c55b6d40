//! Recognises text that was damaged on its way out of a database or a spreadsheet. Each test is a
//! guess.

use encoding_rs::WINDOWS_1252;
use serde_json::Value;

use crate::base::text::pattern::{captures, is_match};

/// Whether a text has damage from an earlier conversion: an escaped control character, question
/// marks in place of a name's letters, or UTF-8 that was read as Western text.
pub(crate) fn is_garbled(text: &str) -> bool {
    has_escaped_control(text) || is_lost_name(text) || is_read_as_western(text)
}

fn has_escaped_control(text: &str) -> bool {
    text.contains("_x00") && is_match!("_x00[01][0-9A-F]_", text)
}

fn is_lost_name(text: &str) -> bool {
    text.contains('?') && is_match!(r"^(\?[? ]*\?|[가-힣]{0,2}\?+[가-힣]{1,2})$", text)
}

fn is_read_as_western(text: &str) -> bool {
    if !text.contains(|c: char| ('\u{c2}'..='\u{ef}').contains(&c)) {
        return false;
    }

    let (bytes, _, is_lossy) = WINDOWS_1252.encode(text);
    !is_lossy && str::from_utf8(&bytes).is_ok()
}

/// Whether a text has the damage that a database client with the wrong options causes.
pub(crate) fn is_in_text(text: &str) -> bool {
    has_escaped_control(text)
        || is_lost_name(text)
        || text.contains(char::REPLACEMENT_CHARACTER)
        || text.contains(|c: char| c.is_control() && !c.is_whitespace())
        || text.contains("\\n")
        || text.contains("base64:") && is_match!(r"base64:type\d+:", text)
        || text.contains('?') && has_lost_letters(text)
        || has_part_read_as_western(text)
}

/// Whether question marks stand for a word, or for letters inside one. Those of a real question end
/// a word or the text.
fn has_lost_letters(text: &str) -> bool {
    let end_a_question = is_match!(r"[요까죠] \?\?+ [^?]|[A-Za-z] \?\?+ [A-Z]", text)
        && !is_match!(
            r"(?i)\b(dear|hi|hello|mrs?|ms|dr|to|for|from|with) \?|\?+ ?(님|씨|고객|회원)",
            text
        );
    let stand_for_a_word =
        !end_a_question && is_match!(r"^\?\?|[\s(\[\],]\?\?+(\s*[^\s?]|\s+\?)|:\s*\?\?", text);
    let stand_in_a_word = is_match!(r"\?(님|씨)|(^|\s)[A-Za-z]+\?[a-z]+([\s,.!]|$)", text);
    stand_for_a_word || stand_in_a_word
}

/// Whether part of a text is UTF-8 that was read as Western text. Only the lead bytes of Latin and
/// East Asian letters count, because `É®` and `ß…` are valid UTF-8 too.
pub(crate) fn has_part_read_as_western(text: &str) -> bool {
    let mut parts = text.split(|c: char| c.is_ascii() || ('가'..='힣').contains(&c));
    parts.any(|part| {
        part.starts_with(|c| matches!(c, 'Â'..='Å' | 'à'..='ï')) && is_read_as_western(part)
    })
}

/// An HTML entity or the start of a tag. `A & B`, `<3`, `<안내>` and `Block <B>` are plain text.
pub(crate) fn html_in(text: &str) -> Option<&str> {
    if !text.contains(['&', '<']) {
        return None;
    }

    let found = captures!(
        concat!(
            r"(&(?:amp|lt|gt|quot|apos|nbsp|[lr][sd]quo|[nm]dash|hellip|middot|szlig|copy|reg|trade|euro|pound",
            r"|[A-Za-z](?:acute|grave|uml|tilde|circ|cedil|slash|ring)|#\d{2,6}|#[xX][0-9A-Fa-f]{2,5});",
            r"|</[A-Za-z][A-Za-z0-9]{0,9}>|<(?:[biup]|br|BR|hr|div|span|strong|em|font|li|ul|h[1-6]) ?/?>)",
            r"|(<(?:[ap]|div|span|img|font|table|td)) [a-z]+="
        ),
        text
    )?;
    Some(found.get(1).or(found.get(2))?.as_str())
}

/// [`is_in_text`] for each string of a payload.
pub(crate) fn is_in_payload(payload: &str) -> bool {
    fn is_in(json: &Value) -> bool {
        match json {
            // A vendor's payload can have JSON in a string, whose escapes are intentional.
            Value::String(text) if text.starts_with(['{', '[']) => is_in_payload(text),
            Value::String(text) => is_in_text(text),
            Value::Array(items) => items.iter().any(is_in),
            Value::Object(fields) => fields.values().any(is_in),
            Value::Null | Value::Bool(_) | Value::Number(_) => false,
        }
    }

    match serde_json::from_str(payload) {
        Ok(json) => is_in(&json),
        Err(_) => is_in_text(payload),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn damage_is_told_from_ordinary_text() {
        let damaged = [
            "???",
            "???님, 발송했습니다.",
            "[가게] ??? 고객님",
            "김?님",
            "Dear ???, it has shipped",
            "Hello ??? ???",
            "Hi ???! It has shipped",
            "고객명: ??? 주문번호 1",
            "[가게]??? 회원님",
            "Name:???",
            "Hi ??? Your order has shipped",
            "안녕하세요 ??? 고객님",
            "Dear M?ller",
            "Shipped.\\nTracking: 1",
            "base64:type15:6rmA",
            "\u{1b}[31mShipped\u{1b}[0m",
            "ê¹€님",
            "Dear ZoÃ«",
        ];
        let ordinary = [
            "Still interested???",
            "받으셨나요?고객센터",
            "NESCAFÉ® shipped",
            "Viel Spaß…",
            "오시나요??? 답장 주세요",
            "Vraiment ???",
            "Really ??? Call us",
            "오시나요 ??? 답장 주세요",
            "a\nb",
            "Zoë",
            "/a?b=1",
            "[가게] 안녕",
        ];

        for (texts, expected) in [(&damaged[..], true), (&ordinary, false)] {
            for text in texts {
                let payload = serde_json::json!({"variables": {"name": text}}).to_string();
                assert_eq!(is_in_payload(&payload), expected, "{text}");
            }
        }
    }
}
