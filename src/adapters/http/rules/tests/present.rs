//! `present = true` and `present = false`.

use super::{answer, check_with, explain, with_rules};

const ACCEPTED: &str = "accepted 200 None";

#[test]
fn an_empty_value_is_absent_and_only_an_object_decides() {
    let present = with_rules("accepted = { json = '/0', present = true }");
    let absent = with_rules("accepted = { json = '/0', present = false }");
    let object = |value| format!(r#"{{"0": {value}}}"#);

    for value in [
        "true",
        "-1",
        "0.5",
        r#""0""#,
        r#""01000000001""#,
        "[0]",
        r#"{"a":0}"#,
    ] {
        check_with(&present, 200, &object(value), ACCEPTED);
        check_with(&absent, 200, &object(value), "unknown");
    }
    for value in ["null", "false", "0", "-0.0", r#""""#, "[]", "{}"] {
        check_with(&present, 200, &object(value), "unknown");
        check_with(&absent, 200, &object(value), ACCEPTED);
    }
    check_with(&absent, 200, "{}", ACCEPTED);

    let refusal = with_rules("rejected = { status = [200], json = '/0', present = true }");
    for body in ["", "OK", "[]", "[1]", "null", "7", r#"{"0": 1"#] {
        for settings in [&present, &absent, &refusal] {
            check_with(settings, 200, body, "unknown");
        }
    }
}

#[test]
fn it_combines_with_all_and_is_shown_as_written() {
    let rule = r#"accepted = { status = [200], json = "/error", present = false, all = { "/code" = [1] } }"#;
    let settings = with_rules(rule);

    check_with(&settings, 200, r#"{"code":1,"error":"x"}"#, "unknown");
    check_with(&settings, 200, r#"{"code":2}"#, "unknown");
    assert_eq!(
        explain(&settings, &answer(200, r#"{"code":1}"#, true)),
        rule
    );
}

#[test]
fn a_present_field_does_not_retry_a_message_that_was_accepted() {
    let settings = with_rules(
        "accepted = { status = [200], json = '/id', present = true }
         not_sent = { status = [200], json = '/error', present = true }",
    );

    check_with(&settings, 200, r#"{"error":"x"}"#, "not sent Refused");
    check_with(&settings, 200, r#"{"error":"x","id":1}"#, "unknown");
}

#[test]
fn comparing_with_an_array_or_a_table_leads_to_present() {
    for (test, expected) in [
        ("json = '/errors', equals = [[]]", true),
        ("json = '/errors', equals = [{}]", true),
        ("all = { '/errors' = [[]] }", true),
        ("json = '/errors', equals = [1.5]", false),
    ] {
        let text = format!(
            "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'https://d.example'\naccepted = {{ {test} }}"
        );

        let error = text.parse::<super::Settings>().unwrap_err().to_string();
        assert_eq!(error.contains("present = false"), expected, "{error}");
    }
}

#[test]
fn a_rule_without_a_value_gets_a_warning() {
    for (test, expected) in [
        ("json = '/errors', equals = []", true),
        ("all = { '/errors' = [] }", true),
        ("json = '/errors', equals = [0]", false),
    ] {
        let settings = with_rules(&format!("accepted = {{ status = [200], {test} }}"));

        let warnings = crate::adapters::http::rule_warnings::all(&settings).concat();
        assert_eq!(warnings.contains("lists no value"), expected, "{test}");
    }
}
