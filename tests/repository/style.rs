//! Rules of style that neither rustfmt nor Clippy checks.

use std::fs;
use std::path::Path;

use regex_lite::Regex;

use crate::layers::source_files;

/// The lines that build a tuple only to take it apart again.
fn tuple_lets(code: &str) -> Vec<usize> {
    let start = Regex::new(r"(?m)^ *let \([^=;]*,[^=;]*\)(:[^=;]*)? =\s*\(").unwrap();

    let mut lines = Vec::new();
    for found in start.find_iter(code) {
        if ends_the_statement(&code[found.end()..]) {
            lines.push(code[..found.start()].lines().count() + 1);
        }
    }
    lines
}

/// Whether the parenthesis that was opened just before `rest` is the whole value.
fn ends_the_statement(rest: &str) -> bool {
    let mut depth = 1;
    for (at, character) in rest.char_indices() {
        match character {
            '(' => depth += 1,
            ')' if depth == 1 => return rest[at + 1..].starts_with(';'),
            ')' => depth -= 1,
            _ => {}
        }
    }
    false
}

#[test]
fn each_let_names_one_fact() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));

    let mut found = Vec::new();
    for folder in ["src", "crates"] {
        for file in source_files(&root.join(folder)) {
            for line in tuple_lets(&fs::read_to_string(&file).unwrap()) {
                found.push(format!("{}:{line}", file.display()));
            }
        }
    }
    assert!(
        found.is_empty(),
        "give each value its own `let`: {found:#?}"
    );
}

#[test]
fn a_tuple_let_is_found_however_it_is_written() {
    for (code, lines) in [
        ("let (a, b) = (x, y);", &[1][..]),
        (
            "\n    let (mut a, b): (u8, u8) =\n        (f(x), g(y));",
            &[2],
        ),
        ("let (\n    a,\n    b,\n) = (\n    x,\n    y,\n);", &[1]),
        ("let (a, b) = pair();", &[]),
        ("let (a, b) = (0..9).partition(is_even);", &[]),
        ("let (Some(a), Some(b)) = (x, y) else { return };", &[]),
    ] {
        assert_eq!(tuple_lets(code), lines, "{code}");
    }
}
