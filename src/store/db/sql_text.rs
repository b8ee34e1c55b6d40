//! Splits SQL into tokens, to compare definitions regardless of comments, spacing, case and
//! quoting. It is not a parser.

use std::ops::Range;

/// One token: a word or identifier (in lower case, without its quotes), a string literal as
/// written, or a punctuation mark.
#[derive(Clone, Debug)]
pub(crate) struct Token {
    pub(crate) text: String,
    span: Range<usize>,
}

/// The tokens of `sql`, without whitespace and comments.
pub(crate) fn tokens(sql: &str) -> Vec<Token> {
    let mut tokens = Vec::new();
    let mut start = 0;

    while let Some(first) = sql[start..].chars().next() {
        let span = start..start + token_length(&sql[start..], first);
        let raw = &sql[span.clone()];
        start = span.end;
        if first.is_whitespace() || raw.starts_with("--") || raw.starts_with("/*") {
            continue;
        }

        let text = match first {
            '\'' | '$' => raw.to_owned(),
            _ => raw.trim_matches(['"', '`', '[', ']']).to_ascii_lowercase(),
        };
        tokens.push(Token { text, span });
    }
    tokens
}

/// The length in bytes of the token or comment at the start of `rest`, whose first character is
/// `first`. One that is not terminated extends to the end.
fn token_length(rest: &str, first: char) -> usize {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let through = |skip: usize, end: &str| {
        rest[skip..]
            .find(end)
            .map_or(rest.len(), |at| skip + at + end.len())
    };

    match first {
        '-' if rest.starts_with("--") => through(2, "\n"),
        '/' if rest.starts_with("/*") => through(2, "*/"),
        '$' if rest.starts_with("$$") => through(2, "$$"),
        '\'' | '"' | '`' => through(1, &rest[..1]),
        '[' => through(1, "]"),
        _ if is_word(first) => rest.find(|c| !is_word(c)).unwrap_or(rest.len()),
        _ => first.len_utf8(),
    }
}

pub(crate) fn words(tokens: &[Token]) -> Vec<&str> {
    tokens.iter().map(|token| token.text.as_str()).collect()
}

/// The tokens of `sql`, joined by single spaces.
pub(crate) fn normalize(sql: &str) -> String {
    words(&tokens(sql)).join(" ")
}

/// The original text of `sql` from the first of these tokens to the last.
pub(crate) fn source<'a>(sql: &'a str, tokens: &[Token]) -> &'a str {
    match tokens.first().zip(tokens.last()) {
        Some((first, last)) => &sql[first.span.start..last.span.end],
        None => "",
    }
}

/// The comma-separated items in the first pair of parentheses, such as the columns of a CREATE
/// TABLE.
pub(crate) fn list_items(tokens: &[Token]) -> Vec<&[Token]> {
    let mut items = Vec::new();
    let mut depth = 0;
    let mut start = 0;

    for (at, token) in tokens.iter().enumerate() {
        match (token.text.as_str(), depth) {
            ("(", 0) => {
                depth = 1;
                start = at + 1;
            }
            (",", 1) => {
                items.push(&tokens[start..at]);
                start = at + 1;
            }
            (")", 1) => {
                items.push(&tokens[start..at]);
                break;
            }
            ("(", _) => depth += 1,
            (")", _) => depth -= 1,
            _ => {}
        }
    }
    items
}

pub(crate) fn quote_identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

pub(crate) fn quote_literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spelling_is_ignored_except_in_literals() {
        for (sql, normal) in [
            (
                "ON \"Outbox\"(`id`,[Kind]) -- it's\n/* ; */ x",
                "on outbox ( id , kind ) x",
            ),
            ("= 'A -- b' AS $$ X; $$", "= 'A -- b' as $$ X; $$"),
            ("메모 'open", "메모 'open"),
        ] {
            assert_eq!(normalize(sql), normal);
        }
    }

    #[test]
    fn list_items_keep_nested_commas() {
        let sql = "CREATE TABLE t (a DEFAULT (max(1, 2)), -- x, y\n b DEFAULT ',') WITH (c)";
        let items: Vec<&str> = list_items(&tokens(sql))
            .iter()
            .map(|item| source(sql, item))
            .collect();
        assert_eq!(items, ["a DEFAULT (max(1, 2))", "b DEFAULT ','"]);
    }
}
