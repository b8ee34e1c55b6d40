//! The number formats that are known to come out as in a spreadsheet. `docs/operators/reminders.md`
//! outlines the set, and `tests/operator/lists/formats.rs` compares it with LibreOffice.
//!
//! Each section of a format code is reduced to its *shape*: its symbols, with `§` for literal text.
//! The format is supported if every shape matches a known pattern for a number, a date or a time.
//!
//! That excludes scaling, numbers in words, fractions, exponents, elapsed time, minutes without an
//! hour, a month's name after the hour, and languages other than English and Korean, or other
//! calendars.

use crate::base::text::pattern::is_match;

/// Stands for literal text in a section's shape.
const LITERAL: char = '§';

#[derive(Default)]
pub(super) struct Supported {
    /// The code with all literal text in quotes, because the library drops or misplaces some
    /// unquoted characters.
    pub(super) code: String,
    pub(super) shows_date: bool,
    pub(super) shows_time: bool,
}

enum Token {
    Literal(String),
    /// What stands in square brackets: a colour, a condition, a currency or a language.
    Tag(String),
    Symbol(char),
}

/// Parses a format code. `None` if the format is not supported.
pub(super) fn check(code: &str) -> Option<Supported> {
    let tokens = tokens(code)?;
    let mut format = Supported::default();
    let sections: Vec<&[Token]> = tokens
        .split(|token| matches!(token, Token::Symbol(';')))
        .collect();

    for (index, section) in sections.iter().enumerate() {
        if index > 0 {
            format.code += ";";
        }
        format.add_section(section, index)?;
    }

    (sections.len() <= 4 && (sections.len() == 1 || !sections[0].is_empty())).then_some(format)
}

fn tokens(code: &str) -> Option<Vec<Token>> {
    let mut all = Vec::new();
    let mut rest = code.chars();
    while let Some(character) = rest.next() {
        all.push(match character {
            '"' => Token::Literal(rest.by_ref().take_while(|c| *c != '"').collect()),
            '\\' => Token::Literal(rest.next().filter(|c| *c != '"')?.into()),
            // A space of the next character's width.
            '_' => Token::Literal(rest.next().map(|_| " ".into())?),
            // Fills the width of the column.
            '*' => Token::Literal(rest.next().filter(|c| *c == ' ').map(|_| String::new())?),
            '[' => Token::Tag(rest.by_ref().take_while(|c| *c != ']').collect()),
            _ if !character.is_ascii() || " -+()$:~'".contains(character) => {
                Token::Literal(character.into())
            }
            _ => Token::Symbol(character),
        });
    }
    Some(all)
}

impl Supported {
    fn add_section(&mut self, section: &[Token], index: usize) -> Option<()> {
        let shape_of = |token: &Token| match token {
            Token::Literal(_) => Some(LITERAL),
            Token::Tag(_) => None,
            Token::Symbol(symbol) => Some(symbol.to_ascii_lowercase()),
        };
        let shape: String = section.iter().filter_map(shape_of).collect();
        let is_time = !is_number(&shape) && index == 0 && is_date_or_time(&shape);
        if !is_time && !is_number(&shape) {
            return None;
        }

        for (at, token) in section.iter().enumerate() {
            // The slash in `AM/PM` is not literal text.
            let follows_am = at > 0
                && matches!(section[at - 1], Token::Symbol('M' | 'm'))
                && at > 1
                && matches!(section[at - 2], Token::Symbol('A' | 'a'));
            match token {
                Token::Tag(tag) if !is_known_tag(tag, is_time) => return None,
                Token::Tag(tag) => self.code += &format!("[{tag}]"),
                Token::Literal(text) if text.is_empty() => {}
                Token::Literal(text) => self.add_literal(text),
                Token::Symbol(symbol @ ('.' | ',' | '/')) if is_time && !follows_am => {
                    self.add_literal(&symbol.to_string())
                }
                Token::Symbol(symbol) => self.code.push(*symbol),
            }
        }

        if is_time {
            self.shows_time = shape.contains('h');
            self.shows_date = is_match!("(^|[^d])dd?([^d]|$)", &shape);
        }
        Some(())
    }

    fn add_literal(&mut self, text: &str) {
        match self.code.strip_suffix('"') {
            Some(open) => self.code.truncate(open.len()),
            None => self.code.push('"'),
        }
        self.code += text;
        self.code.push('"');
    }
}

/// General, text, a decimal number or percentage, digits in groups as in `000-0000-0000`, or the
/// dash of accounting formats.
fn is_number(shape: &str) -> bool {
    is_match!(
        r"^§*(general|@|(#*0*|#+,#*0*)(\.0+#*)?%?|[#0]+(§+[#0]+)+|\?*)§*$",
        shape
    ) && !shape.contains(",§")
        && !shape.ends_with(',')
}

fn is_date_or_time(shape: &str) -> bool {
    is_match!(r"^(yyyy|yy|m{1,4}|d{1,4}|a{3,4}|hh?|ss?|am/pm|[§.,/])+$", shape)
        && !is_match!("y{5}|m{5}|d{5}|a{5}|hhh|sss", shape)
        // Without an hour before them, the library takes minutes for months.
        && (shape.contains('h') || !shape.contains('s'))
        // After an hour, it loses the names of months.
        && !is_match!("h.*mmm", shape)
}

fn is_known_tag(tag: &str, is_time: bool) -> bool {
    let is_colour = is_match!(
        r"(?i)^(black|blue|cyan|green|magenta|red|white|yellow|color ?\d+)$",
        tag
    );

    if is_colour {
        true
    } else if is_time {
        // The low ten bits of a locale's number are its language, and 9 is English.
        is_match!(
            r"(?i)^\$-(0?412|[0-9a-f]?[048c]09|ko-kr|en-[a-z]{2}|f800|f400|x-sysdate|x-systime)$",
            tag
        )
    } else {
        is_match!(
            r"^(\$[^-]*(-[0-9A-Fa-f]{1,4}|-[a-z]{2}-[A-Z]{2})?|(<=?|>=?|=)\d+(\.\d+)?)$",
            tag
        )
    }
}
