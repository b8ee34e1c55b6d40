//! Combines formats, positions, filters and awkward values at random. Python's parsers read each
//! result, and must find exactly the value. `TEMPLATE_SEED` chooses other cases.

use std::io::{Seek, Write};
use std::process::Command;

use fastrand::Rng;
use serde_json::{Value, json};

use super::{FORM, JSON, MULTIPART, SECRETS, URL, XML, compile, fill, render};
use crate::adapters::http::template::General;
use crate::adapters::http::template::filters::FILTERS;
use crate::base::text::pattern::is_match;

const CASES_FOR_EACH_TEMPLATE: usize = 40;

/// The content type, the template around the expression `X`, and the parsers from the outside in.
const POSITIONS: [(&str, &str, &str); 14] = [
    (JSON, r#"{"v": {{ X | tojson }}}"#, "json"),
    (JSON, r#"{"a": "\"", "v": "{{ X }}"}"#, "json"),
    (
        JSON,
        r#"{"v": {{ {"v": X} | tojson | tojson }}}"#,
        "json json",
    ),
    (
        JSON,
        r#"{% set j %}{"v": "{{ X }}"}{% endset %}{"v": {{ j | tojson }}}"#,
        "json json",
    ),
    (FORM, "a=1&v={{ X }}&z=2", "form"),
    (FORM, r#"a=1&v={{ {"v": X} | tojson }}&z=2"#, "form json"),
    (URL, "/?a=1&v={{ X }}&z=2", "query"),
    (XML, "<a><v>{{ X }}</v></a>", "xml"),
    (XML, r#"<a b="'" v='{{ X }}'/>"#, "attribute"),
    (XML, "<a><v><![CDATA[{{ X }}]]></v></a>", "xml"),
    (
        XML,
        "{% set c %}{{ X }}{% endset %}<a><v><![CDATA[{{ c }}]]></v></a>",
        "xml",
    ),
    (
        XML,
        r#"<a><v><![CDATA[{{ {"v": X} | tojson }}]]></v></a>"#,
        "xml json",
    ),
    (XML, r#"<a><v>{{ {"v": X} | tojson }}</v></a>"#, "xml json"),
    (
        MULTIPART,
        "--XyZ\r\nContent-Disposition: form-data; name=\"v\"\r\n\r\n{{ X }}\r\n--XyZ--",
        "multipart",
    ),
];

/// The statements before the expression, the expression, and its text with `A` and `B` for the values.
const EXPRESSIONS: [(&str, &str, &str); 9] = [
    ("", "payload.a", "A"),
    ("", "payload.a | default('x')", "A"),
    ("", "payload.a | string", "A"),
    ("", "(payload.a ~ payload.b)", "AB"),
    ("", "(payload.a ~ '>' ~ payload.b) | truncate(999)", "A>B"),
    ("", "[payload.a, payload.b] | join(']')", "A]B"),
    ("", "'%s/%s' | format(payload.a, payload.b)", "A/B"),
    (
        "{% set b %}{{ payload.a }}-{{ payload.b }}{% endset %}",
        "b",
        "A-B",
    ),
    (
        "{% set b %}{{ payload.a }}{% endset %}",
        "(b ~ payload.b) | replace('q', 'r')",
        "AB",
    ),
];

/// Every format can carry these.
const TEXTS: [&str; 28] = [
    "\"",
    "'",
    "\\",
    "\\u0041",
    "&",
    "&amp;",
    "=",
    "+",
    " ",
    "%",
    "%41",
    "/",
    "<",
    ">",
    "]",
    "]]>",
    "<![CDATA[",
    "<b>",
    "\r",
    "\n",
    "\t",
    "-",
    "None",
    "{{ kind }}",
    "결제",
    "🙂",
    "\u{2028}",
    "a",
];
/// Some formats must refuse these.
const HARD_TEXTS: [&str; 7] = [
    "\0",
    "\u{1}",
    "\u{4}",
    "\u{1b}",
    "\u{ffff}",
    "\r\n--XyZ",
    "XyZ",
];
const SCALARS: [&str; 5] = [
    "true",
    "false",
    "0",
    "-9223372036854775808",
    "18446744073709551615",
];
const HARD_SCALARS: [&str; 3] = [
    "null",
    "18446744073709551616",
    "-123456789012345678901234567890123456789012",
];

struct Awkward {
    json: String,
    /// What the vendor must read.
    text: String,
    may_be_refused: bool,
}

fn awkward(dice: &mut Rng) -> Awkward {
    let may_be_refused = dice.usize(..5) == 0;
    let (texts, scalars) = if may_be_refused {
        (
            [&TEXTS[..], &HARD_TEXTS, &HARD_TEXTS].concat(),
            &HARD_SCALARS[..],
        )
    } else {
        (TEXTS.to_vec(), &SCALARS[..])
    };

    let (json, text) = if dice.usize(..4) == 0 {
        let scalar = scalars[dice.usize(..scalars.len())];
        (scalar.to_owned(), scalar.to_owned())
    } else {
        let text =
            String::from_iter((0..dice.usize(..5)).map(|_| texts[dice.usize(..texts.len())]));
        (Value::from(text.as_str()).to_string(), text)
    };
    Awkward {
        json,
        text,
        may_be_refused,
    }
}

#[test]
#[ignore = "needs python3"]
fn a_parser_reads_back_exactly_the_value_or_the_message_is_refused() {
    let seed = std::env::var("TEMPLATE_SEED").map_or(1, |seed| seed.parse().unwrap());
    let mut dice = Rng::with_seed(seed);
    let mut cases = Vec::new();
    let mut refused = 0;

    for (content_type, frame, parsers) in POSITIONS {
        for (prelude, expression, shape) in EXPRESSIONS {
            let source = frame.replacen(" X", &format!(" {expression}"), 1);
            let source = format!("{prelude}{source}");
            let template = compile(&source, content_type).expect(&source);

            for _ in 0..CASES_FOR_EACH_TEMPLATE {
                let [a, b] = [(); 2].map(|()| awkward(&mut dice));
                let payload = format!(r#"{{"a": {}, "b": {}}}"#, a.json, b.json);
                let may_be_refused = a.may_be_refused || b.may_be_refused && shape.contains('B');

                let Ok(body) = fill(&template, &payload, General::new(&SECRETS)) else {
                    assert!(may_be_refused, "{source} refuses {payload}");
                    refused += 1;
                    continue;
                };
                let expected = String::from_iter(shape.chars().map(|one| match one {
                    'A' => a.text.clone(),
                    'B' => b.text.clone(),
                    other => other.into(),
                }));
                // Null stays null only where JSON has the value alone.
                let has_null = a.json == "null" || b.json == "null" && shape.contains('B');
                let expected = (!has_null).then_some(expected);
                cases.push(json!([parsers, body, expected, source]));
            }
        }
    }
    assert!(refused > cases.len() / 50, "{refused}");

    let mut input = tempfile::tempfile().unwrap();
    input
        .write_all(json!(cases).to_string().as_bytes())
        .unwrap();
    input.rewind().unwrap();

    let script = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/vendors/http_destination/parsers.py"
    );
    let output = Command::new("python3")
        .arg(script)
        .stdin(input)
        .output()
        .unwrap();
    assert_eq!(
        String::from_utf8_lossy(&output.stdout).trim(),
        format!("{} read back", cases.len()),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
}

#[test]
fn no_mark_reaches_a_request_whatever_follows_urlencode() {
    let filters = FILTERS.iter().map(|filter| format!("X | {}", filter.name));
    let operations = [
        "X[:]",
        "X[0]",
        "X[-1]",
        "X[::-1]",
        "X * 2",
        "X + 'a'",
        "'a' ~ X",
        "[X][0][1:]",
        "{'k': X}.k[:]",
        "X | default('a')",
        "X | replace('%', '-')",
        "X | truncate(4)",
        "X | split('%') | join('-')",
        "[X, X] | join(X)",
        "'%s' | format(X)",
        "X | md5 | hex",
        "X if kind else 'a'",
    ];
    let steps = Vec::from_iter(filters.chain(operations.map(str::to_owned)));
    let starts = [
        "(payload.v | urlencode)",
        "([payload.v] | map('urlencode') | list)[0]",
        "encoded",
        "all[0]",
    ];
    let variables = "{% set encoded = payload.v | urlencode %}{% set all = [encoded] %}";

    let mut random = Rng::with_seed(7);
    let mut rendered = 0;
    for (content_type, before) in [(FORM, "v="), (URL, "/?s={{ kind | md5 | hex }}&v=")] {
        for (start, step) in starts
            .iter()
            .flat_map(|start| steps.iter().map(move |step| (start, step)))
        {
            let once = step.replace('X', start);
            let twice = steps[random.usize(..steps.len())].replace('X', &format!("({once})"));

            for expression in [once, twice] {
                let source = format!("{variables}{before}{{{{ {expression} }}}}");
                let Ok(request) = render(&source, content_type, r#"{"v": "1+1 a"}"#) else {
                    continue;
                };
                rendered += 1;
                let has_mark = is_match!(r"[\x01-\x04]|%(25)*0[1-4]|u000[1-4]", &request);
                assert!(!has_mark, "{source}: {request:?}");
            }
        }
    }
    assert!(rendered > 300, "{rendered}");
}
