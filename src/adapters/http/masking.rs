//! Hides secrets and the recipient's number in a text that is shown to an operator.
//!
//! A server may echo a value in any encoding, or only a part of it, so this is a best effort.

use std::collections::HashSet;

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use minijinja::HtmlEscape;
use percent_encoding::percent_decode_str;
use regex_lite::{Captures, Regex};

use super::template::percent_encoded;
use crate::model::content::Number;
use crate::model::recipient::Region;

const MASK: &str = "****";
/// So many bytes in a row that also stand in a secret count as an echo of it.
const ECHO_BYTES: usize = 8;
/// A shorter recipient is no phone number or address, and would match by chance.
const RECIPIENT_BYTES_MIN: usize = 5;
const NUMBER_DIGITS_MIN: usize = 7;

/// The ways in which a text may stand in a request or a response.
fn spellings(text: &str) -> [String; 6] {
    let json = serde_json::Value::from(text).to_string();
    [
        text.to_owned(),
        percent_encoded(text),
        percent_decode_str(text).decode_utf8_lossy().into_owned(),
        json[1..json.len() - 1].to_owned(),
        HtmlEscape(text).to_string(),
        STANDARD_NO_PAD.encode(text),
    ]
}

/// Masks each secret, and each part of one that is long enough to be recognised.
pub(super) fn secrets(text: &str, secrets: &[String]) -> String {
    let mut parts: HashSet<Vec<u8>> = HashSet::new();
    for secret in secrets {
        // A header's secret may begin with a word such as Bearer.
        let credential = secret.rsplit(' ').next().unwrap_or_default();

        // In base64, a secret's spelling depends on its offset in the encoded text.
        let shifted = [1, 2].map(|skip| {
            credential
                .as_bytes()
                .get(skip..)
                .filter(|rest| rest.len() >= ECHO_BYTES)
        });
        let shifted = shifted
            .into_iter()
            .flatten()
            .map(|rest| STANDARD_NO_PAD.encode(rest));

        for spelling in [secret, credential]
            .into_iter()
            .flat_map(spellings)
            .chain(shifted)
        {
            let spelling = spelling.to_ascii_lowercase().into_bytes();
            let length = spelling.len().clamp(1, ECHO_BYTES);
            parts.extend(spelling.windows(length).map(<[u8]>::to_vec));
        }
    }

    let lowercase = text.to_ascii_lowercase().into_bytes();
    let lengths: HashSet<usize> = parts.iter().map(Vec::len).collect();
    let mut is_secret = vec![false; text.len()];
    for length in lengths {
        for (at, window) in lowercase.windows(length).enumerate() {
            if parts.contains(window) {
                is_secret[at..at + length].fill(true);
            }
        }
    }

    let mut masked = String::new();
    let mut follows_secret = false;
    for (at, character) in text.char_indices() {
        if !is_secret[at] {
            masked.push(character);
        } else if !follows_secret {
            masked.push_str(MASK);
        }
        follows_secret = is_secret[at];
    }
    masked
}

/// Masks the recipient. A number keeps its prefix and its last two digits, which show its format.
pub(super) fn recipient(text: &str, recipient: &str, region: Region) -> String {
    let digits = match Number::parse(recipient, region) {
        Ok(number) => number.national(),
        Err(_) if recipient.contains(char::is_alphabetic) => String::new(),
        Err(_) => recipient.chars().filter(char::is_ascii_digit).collect(),
    };
    let digits = digits.trim_start_matches('0');
    if digits.len() >= NUMBER_DIGITS_MIN {
        return number(text, digits);
    }

    let mut masked = text.to_owned();
    if recipient.len() >= RECIPIENT_BYTES_MIN {
        for spelling in spellings(recipient) {
            masked = masked.replace(&spelling, MASK);
        }
    }
    masked
}

/// Masks these digits, also with separators between them. The separators stay, because they are a
/// part of the number's format.
fn number(text: &str, digits: &str) -> String {
    const SEPARATORS: &str = r"((?:[-. ()+]|%20|%28|%29)*)";

    let pattern = Vec::from_iter(digits.chars().map(String::from)).join(SEPARATORS);
    let hidden = 2..digits.len() - 2;
    let compact = format!("{}{MASK}{}", &digits[..hidden.start], &digits[hidden.end..]);

    let mask = |found: &Captures<'_>| {
        if found[0].len() == digits.len() {
            return compact.clone();
        }

        let mut masked = String::new();
        for (index, digit) in digits.chars().enumerate() {
            masked.push(if hidden.contains(&index) { '*' } else { digit });
            masked.extend(found.get(index + 1).map(|separator| separator.as_str()));
        }
        masked
    };

    match Regex::new(&pattern) {
        Ok(pattern) => pattern.replace_all(text, mask).into_owned(),
        Err(_) => text.replace(digits, &compact),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_found_in_its_usual_encodings_and_in_part() {
        let known = ["Token a/b+c&d=0123456789".to_owned(), "pin7".to_owned()];
        for (text, shown) in [
            ("bad key: 'a/b+c&d=0123456789'.", "bad key: '****'."),
            ("?k=a%2fb%2bc%26d%3d0123456789&x=1", "?k=****&x=1"),
            ("<b>a&#x2f;b+c&amp;d=0123456789</b>", "<b>****</b>"),
            ("YS9iK2MmZD0wMTIzNDU2Nzg5", "****"),
            ("키=a/b+c&d=01… 없음", "키=****… 없음"),
            ("dXNlcjphL2IrYyZkPTAxMjM0NTY3ODk=", "dXNlcjph****="),
            ("PIN7 is wrong", "**** is wrong"),
            ("nothing here", "nothing here"),
        ] {
            assert_eq!(secrets(text, &known), shown);
        }
        assert_eq!(secrets("text", &[String::new()]), "text");
    }

    #[test]
    fn a_recipient_is_found_however_it_is_written() {
        for (to, text, shown) in [
            ("010-1234-5678", "to=01012345678", "to=010****78"),
            ("01012345678", "%2B821012345678", "%2B8210****78"),
            ("+821012345678", "010%201234%205678", "010%20****%20**78"),
            (
                "01012345678",
                "\"+82 10-1234-5678\"",
                "\"+82 10-****-**78\"",
            ),
            ("kim@shop.test", "/kim%40shop.test/x", "/****/x"),
            ("Ann", "Annual", "Annual"),
        ] {
            assert_eq!(recipient(text, to, Region::KOREA), shown);
        }
    }
}
