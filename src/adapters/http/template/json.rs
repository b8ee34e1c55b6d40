//! Completes a rendered JSON body. A string is escaped inside quotes, and gets quotes outside them,
//! so `"{{ recipient }}"` and `{{ recipient }}` both work.

use super::marks::{Kind, Piece, pieces};
use crate::base::json::place;

/// Removes the marks, and checks that no value can break out of its position.
pub(super) fn finish(marked: &str) -> Result<String, String> {
    let mut body = String::with_capacity(marked.len() + 16);
    let mut position = Position::default();

    for piece in pieces(marked) {
        match piece.kind {
            Kind::Literal => {
                position.advance(&piece.text);
                body.push_str(&piece.text);
            }
            _ if position.follows_backslash => {
                return Err("has a value right after a backslash".into());
            }
            Kind::Text => {
                let quoted = serde_json::Value::from(piece.text).to_string();
                let quotes = usize::from(position.is_in_quotes);
                body.push_str(&quoted[quotes..quoted.len() - quotes]);
            }
            _ if position.is_in_quotes && (piece.kind == Kind::Encoded || is_null(&piece)) => {
                return Err(
                    "has an object, a list or null inside quotes. For JSON in a string, write \
                     `| tojson | tojson` without quotes"
                        .into(),
                );
            }
            Kind::Encoded | Kind::Scalar => body.push_str(&piece.text),
        }
    }

    match serde_json::from_str::<serde::de::IgnoredAny>(&body) {
        Ok(_) => Ok(body),
        Err(error) => Err(format!(
            "does not produce valid JSON: {}{}",
            place(&error),
            advice(&body)
        )),
    }
}

pub(super) fn is_null(piece: &Piece<'_>) -> bool {
    piece.kind == Kind::Scalar && piece.text == "null"
}

fn advice(body: &str) -> &'static str {
    if body.trim_start().starts_with(['{', '[']) {
        return "";
    }
    ". For another format, set `content_type`, such as \"application/x-www-form-urlencoded\" or \"text/xml\""
}

/// Where the template's own text has led. Values never open or close quotes.
#[derive(Default)]
struct Position {
    is_in_quotes: bool,
    follows_backslash: bool,
}

impl Position {
    fn advance(&mut self, literal: &str) {
        for byte in literal.bytes() {
            if self.follows_backslash {
                self.follows_backslash = false;
            } else if byte == b'\\' {
                self.follows_backslash = self.is_in_quotes;
            } else if byte == b'"' {
                self.is_in_quotes = !self.is_in_quotes;
            }
        }
    }
}
