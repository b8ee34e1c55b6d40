//! Which templates get a warning.

use super::{FORM, HEADER, JSON, MULTIPART, PLAIN, URL, XML, compile};
use crate::adapters::http::template::warnings::{about, form_encodes_twice, has_variable_path};

/// An empty `expected` means no warning.
#[track_caller]
fn warns(expected: &str, cases: &[(&str, &str)]) {
    for (content_type, source) in cases {
        let found = about(&compile(source, content_type).expect(source));
        match &found[..] {
            [] => assert_eq!(expected, "", "{source}"),
            [one] => assert!(
                !expected.is_empty() && one.contains(expected),
                "{source}: {one}"
            ),
            many => panic!("{source}: {many:?}"),
        }
    }
}

#[test]
fn json_inside_another_format_names_tojson() {
    warns(
        "} | tojson }}",
        &[
            (
                FORM,
                r#"data={"to":"{{ recipient | national }}","msg":"{{ payload.text }}"}"#,
            ),
            (FORM, "data=%7B%22msg%22%3A%22{{ payload.text }}%22%7D"),
            (FORM, r#"to=["{{ payload.to }}"]"#),
            (
                FORM,
                r#"{% set j %}{"a":"{{ kind }}"}{% endset %}data={{ j | tojson }}"#,
            ),
            (FORM, r#"data={{ '{"a":"' ~ kind ~ '"}' }}"#),
            (FORM, r#"data={{ '{"a":"%s"}' | format(kind) }}"#),
            (PLAIN, r#"{"msg": "{{ payload.text }}"}"#),
            (XML, r#"<a><![CDATA[{"msg": "{{ payload.text }}"}]]></a>"#),
            (
                XML,
                "<a b='{&quot;msg&quot;: &quot;{{ payload.text }}&quot;}'/>",
            ),
            (
                MULTIPART,
                "--XyZ\r\n\r\n{\"a\": [{\"b\": \"{{ kind }}\"}]}\r\n--XyZ--",
            ),
            (HEADER, r#"{"a": "{{ kind }}"}"#),
            (URL, "/?a=%7B%22a%22:%22{{ kind }}%22%7D"),
        ],
    );
    warns(
        "tojson | tojson }}",
        &[(JSON, r#"{"content": "{\"text\": \"{{ payload.text }}\"}"}"#)],
    );
    warns(
        "has XML",
        &[(FORM, "xml=<sms><msg>{{ payload.text }}</msg></sms>")],
    );
}

#[test]
fn a_placeholder_in_another_syntax_names_ours() {
    warns(
        "Write {{ payload.text }}",
        &[
            (JSON, r##"{"to": {{ recipient }}, "text": "#{text}"}"##),
            (JSON, r##"{"text": "#{text}", "to": {{ recipient }}}"##),
            (JSON, r#"{"to": {{ recipient }}, "msg": "${text}"}"#),
            (JSON, r#"{"to": {{ recipient }}, "msg": "%text%"}"#),
            (JSON, r#"{"to": {{ recipient }}, "msg": "$text"}"#),
            (FORM, "to={{ recipient }}&msg={payload.text}"),
            (XML, "<a b='{{ kind }}'>[[text]]</a>"),
        ],
    );
    warns(
        "has #{고객명}",
        &[(JSON, r##"{"to": {{ recipient }}, "text": "#{고객명}님"}"##)],
    );
}

#[test]
fn a_placeholder_inside_an_expression_gets_a_warning_unless_it_is_filled() {
    warns(
        "without braces",
        &[(FORM, r#"a={{ {"a": "{{ payload.text }}"} | tojson }}"#)],
    );
    warns(
        "has #{",
        &[
            (
                JSON,
                r##"{{ {"to": recipient, "t": "#{text}"} | tojson }}"##,
            ),
            (
                JSON,
                r##"{{ ("#{고객 이름}님 " ~ payload.text) | truncate(45) }}"##,
            ),
        ],
    );
    warns(
        "",
        &[
            (
                JSON,
                r##"{{ {"t": "Hi #{name}", "values": {"#{name}": payload.name} } | tojson }}"##,
            ),
            (
                JSON,
                r##"{{ payload.text | replace("#{name}", payload.name) }}"##,
            ),
            (JSON, r#"{"a": {{ "{{theirs}}" }}}"#),
        ],
    );
}

#[test]
fn the_templates_of_other_vendors_get_no_warning() {
    warns(
        "",
        &[
            (
                JSON,
                r#"{"text": "Hi %recipient.name%", "to": {{ recipient }}}"#,
            ),
            (
                JSON,
                r#"{"query": "mutation($phone: String!) { send(to: $phone) {message} }", "a": {{ kind }}}"#,
            ),
            (
                JSON,
                r##"{"variables": {"#{n}": 3}, "to": {{ recipient }}}"##,
            ),
            (
                JSON,
                r#"{"body": "Hi ${name}", "parameters": {"name": {"default": {{ kind }}}}}"#,
            ),
        ],
    );
}

#[test]
fn near_misses_of_the_right_spelling_get_a_warning() {
    warns(
        "has JSON",
        &[
            (FORM, r#"d={"t":"{{ payload.text | tojson }}"}"#),
            (FORM, r#"d={{ '{"t":"' + payload.text + '"}' }}"#),
        ],
    );
    warns(
        "has XML",
        &[
            (FORM, "xml=<msg>{{ kind }}</msg>"),
            (FORM, "xml=<sms text='{{ kind }}'/>"),
        ],
    );
    warns("looks like a form", &[(PLAIN, "to=1&t={{ payload.text }}")]);
    warns(
        "line break",
        &[
            (FORM, "to={{ recipient }}\nt={{ kind }}"),
            (FORM, "from=021234 &t={{ kind }}"),
        ],
    );
    warns(
        "%2B",
        &[
            (FORM, "pw=ab+cd&t={{ kind }}"),
            (URL, "/?from=+8210&t={{ kind }}"),
        ],
    );
}

#[test]
fn form_text_that_is_decoded_otherwise_names_its_encoding() {
    warns(
        "line break",
        &[
            (FORM, "to={{ recipient }}\n&msg={{ kind }}"),
            (FORM, "to={{ recipient }}&\n  msg={{ kind }}"),
            (FORM, "to={{ recipient }} &msg={{ kind }}"),
            (
                FORM,
                "to={{ recipient }}\n{% if kind %}&msg={{ kind }}{% endif %}",
            ),
        ],
    );
    warns(
        "%2B",
        &[
            (FORM, "from=+8221234567&to={{ recipient }}"),
            (FORM, "to=+{{ recipient | digits }}"),
            (FORM, "msg=1+1 {{ kind }}"),
            (FORM, "id=a+b@shop.test&msg={{ kind }}"),
        ],
    );
    warns(
        "%25",
        &[(FORM, "msg=50% {{ kind }}"), (FORM, "msg={{ priority }}%")],
    );
    warns(
        "%26",
        &[(FORM, "msg=Q&A {{ kind }}"), (FORM, "a=1&amp;b={{ kind }}")],
    );
}

#[test]
fn a_right_template_gets_no_warning() {
    warns(
        "",
        &[
            (
                JSON,
                r#"{"a": {"b": ["{{ kind }}"]}, "c": "say \"{{ kind }}\"", "d": "$5, 10%"}"#,
            ),
            (
                JSON,
                r#"{"content": {{ {"text": payload.text} | tojson | tojson }}}"#,
            ),
            (
                JSON,
                r#"{% set j %}{"a": {{ kind }}}{% endset %}{"content": {{ j | tojson }}}"#,
            ),
            (
                JSON,
                r##"{"variables": {"#{name}": {{ payload.name }}, "#{shop}": "Seven"}}"##,
            ),
            (
                JSON,
                r##"{"text": "Hi #{name}", "values": {"name": {{ payload.name }}}}"##,
            ),
            (
                JSON,
                r##"{"text": "Hi #{name}", "templateParameter": {{ payload.values }}}"##,
            ),
            (
                JSON,
                r##"{"list": [{"key": "#{name}", "value": {{ payload.name }}}]}"##,
            ),
            (
                JSON,
                r#"{"text": "<b>{{ kind }}</b> {% raw %}{{text}}{% endraw %}"}"#,
            ),
            (
                FORM,
                r#"data={{ {"msg": payload.text} | tojson }}&b={"a":1}&c={{ kind }}"#,
            ),
            (
                FORM,
                r#"data={"to":"{{ recipient | national }}","msg":{{ payload.text | tojson }}}"#,
            ),
            (
                FORM,
                "msg=[가게] 안녕하세요\n{{ kind }}&from=%2B82&debug&b=Hello+{{ kind }}\n",
            ),
            (
                FORM,
                "{% for k, v in payload | items %}{{ k }}={{ v }}&{% endfor %}",
            ),
            (
                FORM,
                "{% set s %}a+ {{ kind }}\n%{% endset %}sign={{ s | md5 | hex }}",
            ),
            (FORM, "parse_mode=HTML&text=<b>{{ kind }}</b>"),
            (XML, "<a><![CDATA[{{ payload.text }}]]></a>"),
            (PLAIN, "[{{ kind }}] \"{{ payload.text }}\""),
        ],
    );
}

#[test]
fn xml_or_a_form_inside_another_format_gets_a_warning() {
    warns(
        "has XML",
        &[
            (XML, "<d>&lt;m&gt;{{ kind }}&lt;/m&gt;</d>"),
            (JSON, r#"{"xml": "<m a=\"1\">{{ kind }}</m>"}"#),
        ],
    );
    warns(
        "Add | urlencode",
        &[
            (
                JSON,
                "{% set f %}a=1&b={{ kind }}{% endset %}{{ f | base64 }}",
            ),
            (
                FORM,
                "{% set f | base64 %}a=1&b={{ kind }}{% endset %}d={{ f }}",
            ),
        ],
    );
    warns(
        "",
        &[
            (XML, "<d><m>&lt;GS25&gt; {{ kind }}</m><e/></d>"),
            (XML, "<d><![CDATA[<m>{{ kind }}</m>]]></d>"),
            (
                JSON,
                r#"["<m>{{ kind | replace('<', '&lt;') }}</m>", {{ kind }}]"#,
            ),
            (
                JSON,
                "{% set f %}a=1&b={{ kind }}{% endset %}{{ f | md5 | base64 }}",
            ),
            (FORM, r#"to=["{{ [recipient] | map('e164') | first }}"]"#),
        ],
    );
}

#[test]
fn only_a_line_break_that_breaks_the_request_gets_a_warning() {
    warns(
        "-%}",
        &[
            (HEADER, "{% set a = kind %}\n{{ a }}"),
            (URL, "/{% set a = kind %}\n{{ a }}"),
        ],
    );
    warns(
        "carriage return",
        &[
            (
                MULTIPART,
                "--XyZ\r\nContent-Type: a/b\r\n\n{{ kind }}\r\n--XyZ--",
            ),
            (
                MULTIPART,
                "--XyZ\r\nContent-Type: a/b\r\n\r\n{{ kind }}\n--XyZ--",
            ),
            (MULTIPART, r"{{ ['--XyZ', '', kind] | join('\n') }}"),
        ],
    );
    warns(
        "",
        &[
            (HEADER, "{% set a = kind -%}\n{{ a }}\n"),
            (
                HEADER,
                "{% set a | md5 | hex %}a\n{{ kind }}{% endset %}{{ a }}",
            ),
            (
                HEADER,
                "{% set a %}a\nb{% endset %}{% set a = a | md5 | hex %}{{ a }}",
            ),
            (
                MULTIPART,
                "--XyZ\r\nContent-Type: a/b\r\n\r\na\n-----\n{{ kind }}\r\n--XyZ--",
            ),
            (
                MULTIPART,
                "--XyZ{{ '\\r' }}\nContent-Type: a/b{{ '\\r' }}\n",
            ),
        ],
    );
}

#[test]
fn a_query_that_is_not_sent_as_it_is_signed_gets_a_warning() {
    warns(
        "set block",
        &[(
            URL,
            "/?{% set q = 'a=' ~ kind %}{{ q }}&s={{ q | md5 | hex }}",
        )],
    );
    warns(
        "inside `map`",
        &[(URL, "/{{ [kind | urlencode] | map('md5') | first | hex }}")],
    );
    warns(
        "",
        &[(URL, "/?a={{ kind }}&s={{ ('a=' ~ kind) | md5 | hex }}")],
    );
}

#[test]
fn a_form_may_pass_on_an_encoded_value_only_to_a_nested_form_or_an_encoding() {
    for (printed, is_twice) in [
        ("kind | urlencode", false),
        ("kind | upper | urlencode", false),
        ("kind | urlencode | base64", false),
        ("kind | urlencode | md5 | hex", false),
        ("'a=' ~ kind | urlencode", false),
        ("(kind | urlencode)[:]", false),
        ("'Dear ' ~ kind | urlencode", true),
        ("kind | urlencode | replace('%20', '+')", true),
        ("[kind] | map('urlencode') | join(',')", true),
    ] {
        let template = compile(&format!("d={{{{ {printed} }}}}"), FORM).unwrap();
        assert_eq!(form_encodes_twice(&template), is_twice, "{printed}");
    }
}

#[test]
fn a_typed_line_break_gets_a_warning_unless_a_parser_reads_it() {
    warns(
        "two characters",
        &[
            (FORM, r"a=Hi\n{{ kind }}"),
            (XML, r"<a>Hi\n{{ kind }}</a>"),
            (MULTIPART, r"--XyZ\r\n\r\n{{ kind }}"),
        ],
    );
    warns(
        "",
        &[
            (JSON, r#""Hi\n{{ kind }}""#),
            (FORM, r#"a={"b":"c\nd"}&e={{ kind }}"#),
            (FORM, r"a={{ 'Hi\n' ~ kind | replace('\\n', '\n') }}"),
        ],
    );
}

#[test]
fn a_path_varies_only_with_the_variables_before_its_query() {
    for (source, varies) in [
        ("/{{ kind }}", true),
        ("/{{ {'K': 'sms', 'L': 'lms'}[kind] }}", true),
        ("/{% if payload.long %}lms{% else %}sms{% endif %}", true),
        ("/{{ 'text' }}/{{ message_id }}", false),
        ("/{{ secrets.key }}?to={{ recipient }}", false),
    ] {
        let template = compile(&format!("https://d.example{source}"), URL).expect(source);
        assert_eq!(has_variable_path(&template), varies, "{source}");
    }
}
