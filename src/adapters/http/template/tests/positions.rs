//! Values that could leave their position, or arrive as something else.

use super::{FORM, HEADER, JSON, MULTIPART, PLAIN, URL, XML, render};

const PAYLOAD: &str = r#"{
    "path": "x/y", "line": "\n", "quote": "\"", "mark": "\u0001", "no_character": "\uffff",
    "empty": "", "none": null, "fraction": 1.5, "long": 123456789012345678901234,
    "list": [1], "nulls": [null], "inner": "--In", "start": "--X", "end": "yZ",
    "precise": 1.1234567890123456789
}"#;

#[track_caller]
fn refuses(content_type: &str, sources: &[&str]) {
    for source in sources {
        let body = render(source, content_type, PAYLOAD);
        assert!(body.is_err(), "{source}: {body:?}");
    }
}

#[track_caller]
fn renders(content_type: &str, source: &str, expected: &str) {
    let body = render(source, content_type, PAYLOAD);
    assert_eq!(body.as_deref(), Ok(expected));
}

#[test]
fn the_templates_own_quotes_decide_the_position() {
    renders(JSON, r#"["\"", {{ payload.path }}]"#, r#"["\"", "x/y"]"#);
    renders(
        XML,
        "<a b='>' c='{{ payload.line }}'/>",
        "<a b='>' c='&#10;'/>",
    );
    refuses(PLAIN, &["\u{1}a\u{4}"]);
    refuses(XML, &["<a>{{ payload.no_character }}</a>"]);
}

#[test]
fn an_empty_value_keeps_its_position() {
    renders(JSON, "[{{ payload.empty }}]", r#"[""]"#);
    refuses(URL, &["/a/{{ payload.empty }}/b"]);
}

#[test]
fn a_url_or_a_header_takes_only_exact_values() {
    refuses(
        URL,
        &["/?a={{ payload.mark }}", "/?a={{ payload.fraction }}"],
    );
    refuses(HEADER, &["{{ payload.fraction }}"]);
}

#[test]
fn what_has_no_text_is_neither_printed_nor_signed() {
    refuses(
        FORM,
        &[
            "a={{ payload.none }}",
            "a={{ payload.list }}",
            "a={{ payload.absent | urlencode }}",
            "a={{ '%s' | format(payload.long) }}",
            "a={{ payload.absent | md5 | hex }}",
            "a={{ payload.none | md5 | hex }}",
            "a={{ payload.list | md5 | hex }}",
        ],
    );
    refuses(
        JSON,
        &[
            "{{ payload.nulls | first }}",
            "{{ payload.none | list }}",
            "{{ [payload.none ~ ''] | length }}",
        ],
    );
}

#[test]
fn a_filter_refuses_a_block_with_the_syntax_of_its_request() {
    refuses(
        FORM,
        &[
            "{% set b %}a={{ kind }}{% endset %}{{ b | trim }}",
            "{% set b %}a={{ kind }}{% endset %}{{ b | join }}",
            "{% set b %}a={{ kind }}{% endset %}{{ b | format }}",
        ],
    );
    refuses(
        XML,
        &["{% set b %}<a>{{ kind }}</a>{% endset %}{{ b | trim }}"],
    );
    refuses(
        URL,
        &["{% set b %}a={{ kind }}{% endset %}/?{{ b | trim }}"],
    );
}

#[test]
fn a_value_that_is_joined_with_a_block_is_escaped() {
    let source = "{% set b %}&a={{ kind }}{% endset %}{{ payload.path ~ b }}";
    renders(FORM, source, "x%2Fy&a=GRADE");
}

#[test]
fn a_value_neither_completes_a_boundary_nor_ends_a_header() {
    refuses(
        MULTIPART,
        &[
            "--XyZ\r\n\r\n--X{{ payload.end }}",
            "--XyZ\r\n\r\n{{ payload.start }}yZ",
            "--XyZ\r\nContent-Type: multipart/mixed; boundary=In\r\n\r\n{{ payload.inner }}",
            "--XyZ\r\nA: {{ payload.line }}",
        ],
    );
    renders(
        MULTIPART,
        "--XyZ\r\nA: {{ payload.quote }}",
        "--XyZ\r\nA: \"",
    );
    renders(MULTIPART, "--XyZ\n\n{{ payload.line }}", "--XyZ\n\n\n");
}

#[test]
fn a_quote_in_a_comment_opens_no_attribute() {
    let source = "<!-- ' --><![CDATA[{{ payload.path }}]]>";
    renders(XML, source, "<!-- ' --><![CDATA[x/y]]>");
}

#[test]
fn a_long_fraction_does_not_become_a_whole_number() {
    renders(PLAIN, "{{ payload.precise > 1 }}", "true");
}

#[test]
fn a_block_is_indexed_and_ordered_as_its_text() {
    let block = "{% set b %}{{ kind }}{% endset %}";
    let rest = "{{ b[0] }} {{ 'A' < b < 'Z' }} {{ [b, 'A'] | sort | first }}";
    renders(PLAIN, &format!("{block}{rest}"), "G true A");
}
