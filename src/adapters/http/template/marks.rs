//! Marks that tell inserted values from the template's own text.
//!
//! The engine writes each value between two marks, without escaping it. A second pass then escapes
//! each value for the position at which it has ended up, such as inside quotes or CDATA.

use std::borrow::Cow;

/// The marks are control characters, and a template that contains one is refused.
pub(super) const TEXT: char = '\u{1}';
pub(super) const ENCODED: char = '\u{2}';
const SCALAR: char = '\u{3}';
pub(super) const END: char = '\u{4}';
pub(super) const MARKS: [char; 4] = [TEXT, ENCODED, SCALAR, END];

/// Inside a value, each of `MARKS` is written as `TEXT` and the letter at the same index.
const LETTERS: [char; 4] = ['a', 'b', 'c', 'd'];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    /// The template's own text.
    Literal,
    /// A value that still has to be escaped.
    Text,
    /// A value that is already in the target's syntax: JSON, or a percent-encoded part of a URL or a form.
    Encoded,
    /// A number, a boolean or null in JSON.
    Scalar,
}

pub(super) struct Piece<'a> {
    pub kind: Kind,
    pub text: Cow<'a, str>,
}

pub(super) fn mark(kind: Kind, text: &str) -> String {
    let opening = match kind {
        Kind::Literal => return text.to_owned(),
        Kind::Text => TEXT,
        Kind::Encoded => ENCODED,
        Kind::Scalar => SCALAR,
    };

    let mut marked = String::with_capacity(text.len() + 2);
    marked.push(opening);
    for character in text.chars() {
        match MARKS.iter().position(|mark| *mark == character) {
            Some(index) => marked.extend([TEXT, LETTERS[index]]),
            None => marked.push(character),
        }
    }
    marked.push(END);
    marked
}

/// Splits a rendered text into its values and the text between them.
pub(super) fn pieces(mut marked: &str) -> impl Iterator<Item = Piece<'_>> {
    std::iter::from_fn(move || {
        let kind = match marked.chars().next()? {
            TEXT => Kind::Text,
            ENCODED => Kind::Encoded,
            SCALAR => Kind::Scalar,
            _ => Kind::Literal,
        };

        let text;
        if kind == Kind::Literal {
            let length = marked.find([TEXT, ENCODED, SCALAR]);
            (text, marked) = marked.split_at(length.unwrap_or(marked.len()));
        } else {
            (text, marked) = marked[1..].split_once(END).unwrap_or((&marked[1..], ""));
        }
        Some(Piece {
            kind,
            text: restored(text),
        })
    })
}

/// The text without its marks, and without any escaping.
pub(super) fn unmarked(marked: &str) -> String {
    String::from_iter(pieces(marked).map(|piece| piece.text))
}

fn restored(value: &str) -> Cow<'_, str> {
    if !value.contains(TEXT) {
        return value.into();
    }

    let mut text = String::with_capacity(value.len());
    let mut characters = value.chars();
    while let Some(character) = characters.next() {
        if character == TEXT {
            let letter = characters.next();
            let index = LETTERS.iter().position(|one| Some(*one) == letter);
            text.extend(index.map(|index| MARKS[index]));
        } else {
            text.push(character);
        }
    }
    text.into()
}
