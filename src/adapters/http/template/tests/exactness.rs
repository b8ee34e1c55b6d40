//! A value arrives exactly, or its message is refused. Everything else keeps its bytes.

use super::{FORM, HEADER, JSON, MULTIPART, PLAIN, URL, XML, render};

const PAYLOAD: &str = r#"{
    "text": "1/15 \"A&B\" <3", "lines": "a\r\nb\tc", "end": "x]]>y", "bracket": "]", "bell": "\u0007",
    "marks": "\u0001a\u0004", "empty": "", "word": "None", "yes": true, "none": null,
    "long": 123456789012345678901234, "huge": -1234567890123456789012345678901234567890123,
    "widest": 18446744073709551615, "float": 1e21, "list": [true, 1], "people": [{"name": null}]
}"#;

#[track_caller]
fn renders(content_type: &str, cases: &[(&str, &str)]) {
    for (source, expected) in cases {
        let body = render(source, content_type, PAYLOAD);
        assert_eq!(body.as_deref(), Ok(*expected), "{source}");
    }
}

#[track_caller]
fn refuses(content_type: &str, why: &str, sources: &[&str]) {
    for source in sources {
        let reason = render(source, content_type, PAYLOAD).expect_err(source);
        assert!(reason.contains(why), "{source}: {reason}");
        assert!(!reason.contains("onceward_"), "{reason}");
    }
}

#[test]
fn a_value_stands_in_cdata_as_it_is() {
    renders(
        XML,
        &[
            (
                "<a><![CDATA[{{ payload.text }}]]></a>",
                "<a><![CDATA[1/15 \"A&B\" <3]]></a>",
            ),
            (
                "<![CDATA[<광고> {{ payload.text }}]]>",
                "<![CDATA[<광고> 1/15 \"A&B\" <3]]>",
            ),
            (
                "<![CDATA[{{ payload.end }}]]>",
                "<![CDATA[x]]]]><![CDATA[>y]]>",
            ),
            (
                "<![CDATA[{{ payload.bracket }}]>]]>",
                "<![CDATA[]]]]><![CDATA[>]]>",
            ),
            (
                "<![CDATA[{{ payload.lines }}]]>",
                "<![CDATA[a]]>&#13;<![CDATA[\nb\tc]]>",
            ),
            ("<![CDATA[<Web발신> {{ '/' }}]]>", "<![CDATA[<Web발신> /]]>"),
            ("<![CDATA[<GS25> {{ '/' }}]]>", "<![CDATA[<GS25> /]]>"),
            ("<![CDATA[]]>{{ '<' }}", "<![CDATA[]]>&lt;"),
            ("<!-- <![CDATA[ -->{{ '<' }}", "<!-- <![CDATA[ -->&lt;"),
        ],
    );
    renders(
        "text/html",
        &[("<![CDATA[{{ '<' }}]]>", "<![CDATA[&lt;]]>")],
    );
}

#[test]
fn cdata_with_tags_is_parsed_again_and_so_keeps_its_escaping() {
    renders(
        XML,
        &[
            (
                "<![CDATA[<b>{{ '/' }}</b>]]><![CDATA[{{ '/' }}]]>",
                "<![CDATA[<b>&#x2f;</b>]]><![CDATA[/]]>",
            ),
            (
                "<![CDATA[{{ '/' }}{% if not kind %}<br>{% endif %}]]>",
                "<![CDATA[&#x2f;]]>",
            ),
            (
                "{% set b %}<b>{{ '/' }}</b>{% endset %}<![CDATA[{{ b }}]]>",
                "<![CDATA[<b>&#x2f;</b>]]>",
            ),
        ],
    );
}

#[test]
fn xml_keeps_white_space_and_refuses_what_it_cannot_carry() {
    renders(
        XML,
        &[(
            "<a b='{{ payload.lines }}'>{{ payload.lines }}</a>",
            "<a b='a&#13;&#10;b&#9;c'>a&#13;\nb\tc</a>",
        )],
    );
    refuses(
        XML,
        "control character",
        &["{{ payload.bell }}", "<![CDATA[{{ payload.marks }}]]>"],
    );
}

#[test]
fn a_block_and_json_pass_through_tojson() {
    renders(
        JSON,
        &[
            (
                "{% set b %}a {{ payload.text }}{% endset %}{{ b | tojson }}",
                r#""a 1/15 \"A&B\" <3""#,
            ),
            (
                "{% set b %}[{{ kind }}]{% endset %}{{ {'b': b} }}",
                r#"{"b":"[GRADE]"}"#,
            ),
            (
                r#"{% set b %}{"a": {{ '"' }}}{% endset %}{{ b | tojson }}"#,
                r#""{\"a\": \"\\\"\"}""#,
            ),
            (
                r#"{{ {'a': '"'} | tojson | tojson }}"#,
                r#""{\"a\":\"\\\"\"}""#,
            ),
            ("{{ {'a': [1] | tojson} | tojson }}", r#"{"a":"[1]"}"#),
            (
                "{% set b %}a {{ payload.text }}{% endset %}{{ b | truncate(6, '') }}",
                r#""a 1/15""#,
            ),
            ("{{ ([1] | tojson)[1:-1] }}", r#""[1]""#),
        ],
    );
    renders(
        FORM,
        &[
            (
                "{% set b %}{{ '/' }}{% endset %}{{ b | tojson }}",
                "%22%2F%22",
            ),
            (
                "{% set b %}a={{ payload.marks }}{% endset %}{{ b ~ '&' }}",
                "a=%01a%04%26",
            ),
        ],
    );
}

#[test]
fn a_block_is_compared_and_sliced_as_its_text() {
    renders(
        PLAIN,
        &[
            (
                "{% set b %}{{ kind }}{% endset %}{{ b == 'GRADE' }} {{ b[:2] }} {{ b is startingwith('G') }}",
                "true GR true",
            ),
            (
                "{% set b %}{{ kind }}{% endset %}{% set c = b ~ 1 %}{{ 'E1' in c }}{% for x in b %}.{% endfor %}",
                "true.....",
            ),
            (
                "{% set b %}{{ payload.empty }}{% endset %}{{ b or 'empty' }}",
                "empty",
            ),
            (
                "{% autoescape false %}{% set b %}{{ kind }}{% endset %}{{ b }}{% endautoescape %}",
                "GRADE",
            ),
        ],
    );
}

#[test]
fn a_block_in_a_list_is_compared_as_its_text_and_printed_as_a_block() {
    let start = "{% set b %}a={{ '/' }}{% endset %}{% set l = [b] %}{% set m = {'k': b} %}";
    for (rest, expected) in [
        (
            "{{ 'a=/' in l and l[0] == 'a=/' and m.k == 'a=/' }}",
            "true",
        ),
        (
            "{{ l[0] }}&{% for x in [b] %}{{ x }}{% endfor %}",
            "a=%2F&a=%2F",
        ),
        (
            "{% for x in b | default('') %}{{ x }}{% endfor %}",
            "a%3D%2F",
        ),
    ] {
        renders(FORM, &[(&format!("{start}{rest}"), expected)]);
    }
}

#[test]
fn the_items_of_a_list_never_become_one_string() {
    refuses(
        JSON,
        "already escaped",
        &[
            r#"{% set b %}{% for x in 'ab' %}"{{ x }}",{% endfor %}{% endset %}[{{ b[:-1] }}]"#,
            "{% set b %}{% for x in 'ab' %}{{ x }}, {% endfor %}{% endset %}[{{ b | trim(', ') }}]",
        ],
    );
    refuses(
        JSON,
        "needs quotes",
        &["{% set b %}Hi {{ kind }}{% endset %}[{{ b }}]"],
    );
}

#[test]
fn the_manuals_spellings_require_a_field_or_make_it_optional() {
    renders(
        JSON,
        &[
            (
                "{{ {'a': [payload.list] | first} | tojson }}",
                r#"{"a":[true,1]}"#,
            ),
            (
                "{{ payload.none | default('', true) ~ payload.absent | default('a', true) }}",
                r#""a""#,
            ),
        ],
    );
    refuses(
        JSON,
        "missing",
        &["{{ {'a': [payload.absent] | first} | tojson }}"],
    );
}

#[test]
fn booleans_are_lower_case_everywhere() {
    for content_type in [FORM, XML, PLAIN, MULTIPART, HEADER] {
        renders(
            content_type,
            &[
                ("{{ payload.yes }}{{ not payload.yes }}", "truefalse"),
                (
                    "{{ 'a' ~ payload.yes }}{{ payload.yes | string }}",
                    "atruetrue",
                ),
                (
                    "{{ payload.list | join('-') }}{{ payload.yes | urlencode }}",
                    "true-1true",
                ),
                ("{{ '%s-%d' | format(payload.yes, payload.yes) }}", "true-1"),
                ("{{ payload.yes | capitalize }}", "True"),
            ],
        );
    }
    renders(PLAIN, &[("{{ payload.list | string }}", "[true, 1]")]);
    renders(JSON, &[("{{ payload.yes ~ '' }}", "\"true\"")]);
}

#[test]
fn null_never_becomes_a_word() {
    for content_type in [JSON, FORM, XML, PLAIN] {
        refuses(
            content_type,
            "is null",
            &[
                "{{ payload.none ~ '님' }}",
                "{{ ('a' ~ (payload.none) ~ 'b') | truncate(45) }}",
                "{{ {'a': payload.none ~ ''} | tojson }}",
                "{{ payload.people ~ '' }}",
                "{{ payload.people[0] | string }}",
            ],
        );
        refuses(
            content_type,
            "missing",
            &[
                "{{ payload.people | join(',', attribute='name') }}",
                "{{ '%(none)s' | format(payload) }}",
            ],
        );
    }
    refuses(
        JSON,
        "is null",
        &["{% set b %}a {{ payload.none }}{% endset %}{{ b | tojson }}"],
    );
    refuses(
        JSON,
        "if it is optional: kind ~ payload.none (line 2)",
        &["[{{ 1 ~ 2 }},\n{{ kind ~ payload.none }}]"],
    );
    refuses(JSON, "missing", &["{{ kind ~ payload.absent }}"]);
}

#[test]
fn a_whole_number_never_loses_digits() {
    for content_type in [JSON, FORM, XML, PLAIN] {
        refuses(
            content_type,
            "write it as a string",
            &[
                "{{ payload.long }}",
                "{{ payload.huge }}",
                "{{ payload.long + 1 }}",
                "{{ payload.long ~ '' }}",
                "{{ payload.long | string }}",
                "{{ payload.long | thousands }}",
                "{{ payload | tojson }}",
            ],
        );
    }
}

#[test]
fn only_a_printed_value_refuses_its_message() {
    renders(
        JSON,
        &[
            (
                "[{{ payload.none }}, {{ payload.word }}, {{ payload.word ~ '' }}]",
                r#"[null, "None", "None"]"#,
            ),
            (
                "[{{ payload.widest }}, {{ payload.long > 5 }}, {{ payload.huge < 0 }}]",
                "[18446744073709551615, true, true]",
            ),
            (
                "{% set a = payload.none ~ '님' %}{{ a if payload.none else 1 }}",
                "1",
            ),
            ("{{ {'a': payload.absent} | tojson }}", r#"{"a":null}"#),
            ("{{ '%(word)s' | format(payload) }}", "\"None\""),
            ("{{ ('a' if payload.none) ~ 'b~' ~ (1 ~ 2) }}", "\"b~12\""),
        ],
    );
    renders(
        PLAIN,
        &[("{{ payload.float }}", "1000000000000000000000.0")],
    );
    renders(
        URL,
        &[(
            "/?a={{ payload.text | urlencode | upper | truncate(5, '') }}",
            "/?a=1%2F15%20",
        )],
    );
}

#[test]
fn a_value_never_adds_or_renames_a_part() {
    let form = "--XyZ\r\nContent-Disposition: form-data; name=\"{{ payload.name }}\"\r\n\r\n\
                {{ payload.a }}{{ payload.b }}\r\n--XyZ--";
    let by_variable = "{% set b = 'XyZ' %}--{{ b }}\r\nA: b\r\n\r\n{{ payload.a }}\r\n--{{ b }}--";

    for (source, name, a, b, is_sent) in [
        (form, "to", "XyZ\r\n\"", "--", true),
        (form, "to", "\r\n--XyZ\r\n", "", false),
        (form, "to", "\r\n--X", "yZ\r\n", false),
        (form, "to\"; name=\"x", "", "", false),
        (form, "to\r\nA: b", "", "", false),
        (form, "to\\", "", "", false),
        (form, "a\\b.txt", "", "", true),
        (by_variable, "", "a", "", true),
        (by_variable, "", "\r\n--XyZ", "", false),
    ] {
        let payload = serde_json::json!({"name": name, "a": a, "b": b}).to_string();
        for content_type in [MULTIPART, "Multipart/Form-Data; Boundary=\"XyZ\"; a=b"] {
            let body = render(source, content_type, &payload);
            assert_eq!(body.is_ok(), is_sent, "{payload}: {body:?}");
        }
    }
}

#[test]
fn a_body_that_is_no_json_leads_to_content_type() {
    refuses(
        JSON,
        "set `content_type`",
        &["to={{ recipient }}", "<a>{{ kind }}</a>"],
    );
}
