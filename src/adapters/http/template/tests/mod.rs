mod dates;
mod exactness;
mod filters;
mod own_text;
mod positions;
mod properties;
mod signing;
mod warnings;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde_json::json;

use super::*;
use crate::model::message::DestinationName;
use crate::model::message::Message;
use crate::settings::secret::Secret;

fn message(payload: &str) -> Message {
    Message {
        dedup_key: "GRADE:1".into(),
        kind: "GRADE".into(),
        destination: DestinationName::new("gateway"),
        payload: payload.into(),
        priority: 3,
        created_at_ms: 1_700_000_000_000,
        ..Message::for_tests("ow-1")
    }
}

const JSON: &str = "application/json";
const FORM: &str = "application/x-www-form-urlencoded";
const XML: &str = "text/xml";
const PLAIN: &str = "text/plain";
const MULTIPART: &str = "multipart/form-data; boundary=XyZ";
/// Stand for a content type, to make a template one of `url` or of a header.
const URL: &str = "url";
const HEADER: &str = "header";

static SECRETS: LazyLock<BTreeMap<String, Secret>> = LazyLock::new(|| {
    let secrets = [("key", "Jefe"), ("encoded", "SmVmZQ=="), ("odd", "a b!")];
    BTreeMap::from(secrets.map(|(name, text)| (name.into(), Secret::new(text.into()))))
});

fn compile(source: &str, content_type: &str) -> Result<Template, String> {
    let scope = Scope {
        input: Input::Message,
        secrets: &SECRETS,
        has_login: true,
    };
    match content_type {
        URL => Template::compile(source, Target::Url, scope),
        HEADER => Template::compile(source, Target::Header, scope),
        _ => Template::compile_body(source, content_type, scope),
    }
}

fn fill(template: &Template, payload: &str, general: General<'_>) -> Result<String, String> {
    let message = message(payload);
    let variables = Variables {
        message: &message,
        recipient: &message.recipient,
        sms: None,
        region: Default::default(),
        general,
    };
    template.fill(&variables).map_err(|error| error.detail)
}

fn render(source: &str, content_type: &str, payload: &str) -> Result<String, String> {
    fill(
        &compile(source, content_type)?,
        payload,
        General::new(&SECRETS),
    )
}

#[track_caller]
fn json_is(source: &str, payload: &serde_json::Value, wanted: serde_json::Value) {
    let body = render(
        source,
        "application/json; charset=utf-8",
        &payload.to_string(),
    )
    .expect("fits");
    assert_eq!(
        serde_json::from_str::<serde_json::Value>(&body).expect("JSON"),
        wanted
    );
}

#[track_caller]
fn refused(source: &str, payload: &str, because: &str) {
    let reason = render(source, "application/json", payload).expect_err("must be unfit");
    assert!(reason.contains(because), "{reason}");
    assert!(
        !reason.contains("Hong"),
        "the reason repeats a value: {reason}"
    );
}

#[test]
fn every_field_of_the_row_is_there() {
    json_is(
        r#"{"id":"{{ message_id }}","k":{{ dedup_key }},"kind":"{{ kind }}","class":"{{ class }}",
                "to":{{ recipient }},"p":{{ priority }},"at":{{ created_at_ms }},"all":{{ payload }}}"#,
        &json!({"a": [1, null, "x"]}),
        json!({"id": "ow-1", "k": "GRADE:1", "kind": "GRADE", "class": "TRANSACTIONAL", "to": "01000000001",
                "p": 3, "at": 1_700_000_000_000_i64, "all": {"a": [1, null, "x"]}}),
    );
}

#[test]
fn no_value_can_break_out_of_its_place() {
    for evil in [
        "\",\"to\":\"x",
        "\\",
        "a\nb\u{7}",
        "}{",
        "{{ recipient }}",
        "1, 2",
    ] {
        let payload = json!({"name": evil, "list": [evil, ",", ":"]});
        json_is(
            r#"{"quoted":"Dear {{ payload.name }}!","bare":{{ payload.name }},"json":{{ payload.name | tojson }},
                    "list":[{{ payload.name }}],"whole":{{ payload.list }}}"#,
            &payload,
            json!({"quoted": format!("Dear {evil}!"), "bare": evil, "json": evil, "list": [evil],
                    "whole": [evil, ",", ":"]}),
        );
    }
    // The values that would close the quotes and open others.
    refused(
        r#"{"m":"{{ payload.list }}"}"#,
        r#"{"list":[",",":","]}"]}"#,
        "inside quotes",
    );
    refused(
        r#"{"m":"{{ payload.list | tojson }}"}"#,
        r#"{"list":[",",":"]}"#,
        "inside quotes",
    );
    refused(
        r#"{"m":"{{ payload.name }}"}"#,
        r#"{"name":null}"#,
        "inside quotes",
    );
    refused(
        r#"{"m":"{{ payload.name }}"}"#,
        r#"{"name":"Hong\u0002[1]\u0004"}"#,
        "not allowed",
    );
    refused(
        r#"{"m":"\{{ payload.name }}"}"#,
        r#"{"name":"\"Hong"}"#,
        "backslash",
    );
}

#[test]
fn logic_works_and_captured_text_keeps_its_escaping() {
    json_is(
        r#"{% set hello %}Dear {{ payload.name }}{% endset %}{"m":"{{ hello }}","l":[{% for x in payload.l %}{% if not loop.first %},{% endif %}{{ x }}{% endfor %}]}"#,
        &json!({"name": "\"Kim\"", "l": ["a", "b"]}),
        json!({"m": "Dear \"Kim\"", "l": ["a", "b"]}),
    );
}

#[test]
fn joined_text_is_escaped_once() {
    json_is(
        r#"{% set a %}{{ payload.name }}{% endset %}{"m":"{{ a ~ payload.name }}","n":"{{ "x" ~ payload.name }}"}"#,
        &json!({"name": "\"\\"}),
        json!({"m": "\"\\\"\\", "n": "x\"\\"}),
    );
}

#[test]
fn what_does_not_fit_is_said_without_values() {
    refused(
        r#"{"m":"{{ payload.missing }}"}"#,
        r#"{"name":"Hong"}"#,
        "a field is missing: payload.missing (line 1)",
    );
    refused(
        r#"{"m":"{{ payload.missing.deeper }}"}"#,
        r#"{"name":"Hong"}"#,
        "a field is missing",
    );
    refused(
        r#"{"m":{{ payload.missing | tojson }}}"#,
        r#"{"name":"Hong"}"#,
        "missing: payload.missing | tojson",
    );
    refused(
        r#"{"m":{{ payload.name | big }}}"#,
        r#"{"name":"Hong"}"#,
        "payload.name | big (line 1)",
    );
    refused(
        r#"{"m":{{ payload.name }}"#,
        r#"{"name":"Hong"}"#,
        "does not produce valid JSON",
    );
    refused(
        r#"{% include "other" %}"#,
        r#"{"name":"Hong"}"#,
        "template not found",
    );
    refused("{}", r#"{"name":"Hong""#, "payload is not JSON");
}

#[test]
fn other_content_types_have_their_own_escaping() {
    let payload = r#"{"t":"a&b=<가> \"q\""}"#;
    let check = |content_type: &str, wanted: &str| {
        assert_eq!(
            render("t={{ payload.t }}", content_type, payload).expect("fits"),
            wanted
        );
    };
    check(
        "application/x-www-form-urlencoded",
        "t=a%26b%3D%3C%EA%B0%80%3E%20%22q%22",
    );
    check(
        "application/soap+xml; charset=utf-8",
        "t=a&amp;b=&lt;가&gt; &quot;q&quot;",
    );
    check("text/plain", "t=a&b=<가> \"q\"");
    assert!(render("{{ payload }}", "text/plain", payload).is_err());
}

#[test]
fn filters_format_text_and_numbers() {
    let payload = json!({"name": " Kim \"J\" ", "n": "-1234567", "items": [{"a": "x"}, {"a": "y"}], "us": "+1 415 555 2671"});
    for (expression, wanted) in [
        ("payload.name | trim | upper", json!("KIM \"J\"")),
        ("payload.name | replace(' ', '') | length", json!(6)),
        ("payload.missing | default('friend')", json!("friend")),
        (
            "payload.items | map(attribute='a') | join(', ')",
            json!("x, y"),
        ),
        ("payload.n | int", json!(-1_234_567)),
        ("payload.n | thousands", json!("-1,234,567")),
        ("123456.5 | thousands", json!("123,456.5")),
        ("'%.2f' | format(1.5)", json!("1.50")),
        ("'가나다라마바' | truncate(5)", json!("가나...")),
        ("'가나다라마' | truncate(5)", json!("가나다라마")),
        ("'a b&' | urlencode", json!("a%20b%26")),
        ("'a:b' | base64", json!("YTpi")),
        ("recipient | e164", json!("+821000000001")),
        ("recipient | e164 | digits", json!("821000000001")),
        ("'+82 10-0000-0001' | national", json!("01000000001")),
        (
            "[payload.us | country_code, payload.us | without_country]",
            json!(["1", "4155552671"]),
        ),
    ] {
        json_is(&format!("{{{{ {expression} }}}}"), &payload, wanted);
    }
}

#[test]
fn filters_refuse_what_they_would_garble() {
    let payload =
        r#"{"name": "Hong", "none": null, "us": "+14155552671", "two": "01000000001,01000000002"}"#;
    refused("{{ payload.name | int }}", payload, "not an integer");
    refused("{{ payload.name | thousands }}", payload, "not a number");
    refused("{{ payload.none | upper }}", payload, "a field is missing");
    refused(
        "{{ payload.missing | length }}",
        payload,
        "a field is missing",
    );
    refused("{{ payload.two | e164 }}", payload, "not a phone number");
    refused("{{ payload.us | national }}", payload, "another country");
    refused(
        r#"{% set a %}"a": {{ payload.name }}{% endset %}{{ a | replace('H', '') }}"#,
        payload,
        "already escaped",
    );
    refused(
        "{{ payload.name | tojson | upper }}",
        payload,
        "already escaped",
    );
    refused("{{ payload.name | safe }}", payload, "unknown filter");
}

#[test]
fn a_form_encodes_the_result_of_urlencode_only_inside_another_value() {
    let block = "{% set f %}a={{ payload.text | urlencode }}{% endset %}";
    for (printed, expected) in [
        ("d={{ payload.text | urlencode }}", "d=1%2B1"),
        ("d={{ (payload.text | urlencode)[:] }}", "d=1%252B1"),
        ("d={{ 'a=' ~ payload.text | urlencode }}", "d=a%3D1%252B1"),
        ("{{ f }}", "a=1%2B1"),
        ("d={{ f[:] }}", "d=a%3D1%252B1"),
        ("d={{ payload.text | urlencode | hex }}", "d=3125324231"),
    ] {
        let body = render(&format!("{block}{printed}"), FORM, r#"{"text":"1+1"}"#);
        assert_eq!(body.as_deref(), Ok(expected), "{printed}");
    }
}
