//! Writes a body's template as a part of its account's stored hash.
//!
//! # Invariant
//!
//! **These bytes never change.** Otherwise an account would seem to be another one, and its unknown
//! outcomes would need a person. They are what `{:?}` gave in Rust 1.100, which other compilers
//! write differently. `escaped.txt` has the code points that it wrote as `\u{...}`.

use std::ops::RangeInclusive;
use std::sync::LazyLock;

use super::{Target, Template};

static ESCAPED: LazyLock<Vec<RangeInclusive<u32>>> = LazyLock::new(|| {
    let number = |hex| u32::from_str_radix(hex, 16).expect("the file has hexadecimal numbers");
    let words = include_str!("escaped.txt").split_whitespace();
    let ends = words.map(|word| word.split_once('-').unwrap_or((word, word)));
    ends.map(|(first, last)| number(first)..=number(last))
        .collect()
});

pub(in crate::adapters::http) fn of_body(body: Option<&Template>) -> String {
    match body {
        Some(body) => format!("Some({})", of_template(body)),
        None => "None".to_owned(),
    }
}

pub(super) fn of_template(template: &Template) -> String {
    let source = quoted(&template.source);
    match template.target {
        Target::Json => format!("Json Some({source})"),
        Target::Form => format!("Form Some({source})"),
        Target::Xml | Target::Html => format!("Markup Some({source})"),
        Target::Multipart | Target::Plain => format!("Plain Some({source})"),
        Target::Url => format!("Url {source}"),
        Target::Header => format!("Header {source}"),
    }
}

fn quoted(text: &str) -> String {
    let is_escaped = |code: u32| {
        let at = ESCAPED.partition_point(|range| *range.end() < code);
        ESCAPED.get(at).is_some_and(|range| range.contains(&code))
    };

    let mut quoted = String::from('"');
    for character in text.chars() {
        match character {
            '\0' => quoted += r"\0",
            '\t' => quoted += r"\t",
            '\n' => quoted += r"\n",
            '\r' => quoted += r"\r",
            '"' | '\\' => quoted.extend(['\\', character]),
            _ if is_escaped(character.into()) => {
                quoted += &format!(r"\u{{{:x}}}", u32::from(character));
            }
            _ => quoted.push(character),
        }
    }
    quoted + "\""
}

#[cfg(test)]
mod tests {
    use super::super::Target;
    use super::*;

    #[test]
    fn the_bytes_are_those_of_release_0_17_0() {
        let source = "가 é\u{301} \u{3164}\u{a0}❤\u{fe0f}😀 '\"\\\t\r\n\u{7f}{{ text }}";
        let body = Template::parse(source, Target::Plain).unwrap();
        assert_eq!(
            of_body(Some(&body)),
            r#"Some(Plain Some("가 é\u{301} \u{3164}\u{a0}❤\u{fe0f}😀 '\"\\\t\r\n\u{7f}{{ text }}"))"#
        );
        assert_eq!(of_body(None), "None");
    }
}
