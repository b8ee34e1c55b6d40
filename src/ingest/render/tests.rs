use serde_json::json;

use super::*;
use crate::model::message::DestinationName;

const MARKS: &str = "advertising = { name = '가게', opt_out_number = '080-123-4567' }";

fn parse(more: &str) -> Result<Settings, crate::config::SettingsError> {
    format!(
        "[[template]]\nname = 't'\ntext = '#{{a}}/#{{b}}/#{{a}}'
         [[destination]]\nname = 'http'\ntype = 'http'\nurl = 'http://127.0.0.1:1'
         [[destination]]\nname = 'd'\ntype = 'bizppurio'\nurl = 'http://127.0.0.1:1'\naccount = 'a'\npassword = 'env:P'\nfrom = '0212345678'\n{more}"
    )
    .parse()
}

fn message(payload: &str) -> Message {
    Message {
        payload: payload.into(),
        ..Message::for_tests("ow-1")
    }
}

/// The first text, or the code of the reason.
fn outcome(more: &str, input: Message) -> String {
    let settings = parse(more).expect("valid settings");
    match checked(&settings, &input) {
        Ok(rendered) => {
            final_texts(&settings, &rendered.apply(input))
                .remove(0)
                .text
        }
        Err(Unfit { reason }) => {
            assert!(!reason.contains("0100"), "{reason}");
            reason.split(':').next().unwrap_or_default().to_owned()
        }
    }
}

#[test]
fn payloads_are_filled_once_or_refused() {
    let of_bytes = |bytes: usize| json!({"text": "a".repeat(bytes)}).to_string();
    for (payload, expected) in [
        (
            r##"{"template":"t","variables":{"a":"#{b}","b":12.50,"c":""}}"##,
            "#{b}/12.50/#{b}",
        ),
        (
            r##"{"template":"t","variables":{"#{a}":"","b":"\",{{x}}#{"}}"##,
            "/\",{{x}}#{/",
        ),
        (r##"{"text":"#{a}"}"##, "MISSING_VARIABLE"),
        (r##"{"text":"No. #1 {a}"}"##, "No. #1 {a}"),
        (r##"{"text":"#{\u1100\u1161}","variables":{"가":1}}"##, "1"),
        (r##"{"text":"#{a}","variables":[]}"##, "MISSING_VARIABLE"),
        (r##"{"text":"#{a}","variables":null}"##, "MISSING_VARIABLE"),
        (r##"{"text":"#{a","variables":{"a":1}}"##, "INVALID_PAYLOAD"),
        (
            r#"{"template":"t","variables":{"a":1,"b":null}}"#,
            "MISSING_VARIABLE",
        ),
        (
            r#"{"template":"t","variables":{"a":1,"b":["01000000001"]}}"#,
            "MISSING_VARIABLE",
        ),
        (r#"{"template":"t","text":"a"}"#, "INVALID_PAYLOAD"),
        (r#"{"template":"01000000001"}"#, "NO_TEMPLATE"),
        (r#"{"text":"a","01000000001":1}"#, "INVALID_PAYLOAD"),
        (r#"{"text":" \u200b"}"#, "MISSING_FIELD"),
        (r#"{"text":"😀"}"#, "INVALID_CHARACTER"),
        (
            r#"{"alimtalk":{"template":"needs_kakao_channel","text":"a"}}"#,
            "MISSING_FIELD",
        ),
        (&of_bytes(2_000), &"a".repeat(2_000)),
        (&of_bytes(2_001), "TOO_LONG"),
    ] {
        assert_eq!(outcome("", message(payload)), expected, "{payload}");
    }
}

#[test]
fn an_adapter_refuses_an_unrendered_template() {
    let input = message(r#"{"template":"t","variables":{"a":1,"b":2}}"#);
    assert!(fitness::check(&parse("").expect("valid settings"), &input).is_err());
}

#[test]
fn only_missing_marks_are_added_and_only_in_korea() {
    let complete = "(광고)가게\n할인\n무료수신거부 080-123-4567";
    for (settings, recipient, text, expected) in [
        (MARKS, "01000000001", "할인\n", complete),
        (MARKS, "+821000000001", " [광고] 할인", complete),
        (MARKS, "01000000001", complete, complete),
        (
            MARKS,
            "01000000001",
            "[가게] 할인 무료거부0801112222",
            "(광고)[가게] 할인 무료거부0801112222",
        ),
        ("", "01000000001", complete, complete),
        ("", "01000000001", "(광고)할인", "ADVERTISING_MARKS"),
        ("", "+12125550100", "Sale", "Sale"),
        ("[agent]\nregion = 'US'", "(212) 555-0100", "Sale", "Sale"),
        (
            "",
            "2125550100",
            "(광고)a 무료거부 0801112222",
            "INVALID_RECIPIENT",
        ),
    ] {
        let payload = json!({"text": text}).to_string();
        let input = Message {
            class: Class::Advertising,
            recipient: recipient.into(),
            ..message(&payload)
        };
        assert_eq!(outcome(settings, input), expected, "{recipient} {text}");
    }
}

#[test]
fn an_http_payload_is_classified_and_left_untouched() {
    let settings = parse("").expect("valid settings");
    for (payload, is_advertising) in [
        (r#"{"a":[{"b":"(\uad11\uace0) sale"}]}"#, true),
        (
            "{\"a\":\"(\u{1100}\u{116a}\u{11bc}\u{1100}\u{1169})\"}",
            true,
        ),
        (r#"{"text":"\ufeff [Web발신]\n（ 광 고 ）"}"#, true),
        (r#"{"text":"가게 (광고) 할인\n무료 수신 거부 080"}"#, true),
        (r#"{"type":"rcs","content":{"rcs":{"header":"1"}}}"#, true),
        (
            r#"{"type":"rcs","content":{"rcs":{"header":"0"}},"resend":{"first":"ui"}}"#,
            true,
        ),
        (r#"{"type":"rcs","content":{"rcs":{"header":"0"}}}"#, false),
        (r#"{"text":"주문하신 현수막(광고) 배송"}"#, false),
        (r#"{"type":"up"}"#, false),
        (r#"{"template":"t"}"#, false),
    ] {
        let input = Message {
            destination: DestinationName::new("http"),
            ..message(payload)
        };
        let rendered = render(&settings, &input).expect("passed on");
        assert_eq!(
            (rendered.payload, rendered.class == Class::Advertising),
            (None, is_advertising),
            "{payload}"
        );
    }
}

#[test]
fn mistakes_in_the_settings_name_their_key() {
    for (more, key) in [
        ("advertising = { name = 'a' }", "advertising.opt_out_number"),
        (
            "advertising = { name = 'a', opt_out_number = '02-123-4567' }",
            "advertising.opt_out_number",
        ),
        ("default_subject = '😀'", "default_subject"),
        ("alimtalk_templates = { a = 1 }", "alimtalk_templates.a"),
        ("[[template]]\nname = 't'\ntext = 'a'", "name"),
        ("[[template]]\nname = 'u'", "text"),
        ("[[template]]\nname = 'u'\ntext = '#{a'", "text"),
        (
            "[[template]]\nname = 'u'\nalimtalk = { template = 'a' }",
            "alimtalk.text",
        ),
        (
            "[[template]]\nname = 'u'\ntext = 'a'\nalimtalk = { template = 'a', buttons = [{ name = 'a' }] }",
            "alimtalk.buttons",
        ),
    ] {
        let error = parse(more).expect_err(more).to_string();
        assert!(error.contains(&format!("]].{key} ")), "{error}");
    }
}

fn reason_for(payload: &str) -> String {
    let settings = parse("").expect("valid settings");
    checked(&settings, &message(payload))
        .expect_err(payload)
        .reason
}

#[test]
fn a_variable_in_another_notation_is_refused() {
    let payload =
        |text: &str| json!({"text": text, "variables": {"name": "Kim", "x": "{name}"}}).to_string();
    for text in [
        "Hi {{name}}",
        "Hi {{ name }}",
        "Hi ${name}",
        "{name} #{x}",
        "#{x} {name}",
    ] {
        let reason = reason_for(&payload(text));
        assert!(
            reason.starts_with("INVALID_PAYLOAD") && reason.contains("#{name}"),
            "{reason}"
        );
    }

    for (text, sent) in [
        ("#{name} {code}", "Kim {code}"),
        ("#{x}", "{name}"),
        ("{ name", "{ name"),
    ] {
        assert_eq!(outcome("", message(&payload(text))), sent);
    }
    assert_eq!(
        outcome("", message(r#"{"text": "Hi {name}"}"#)),
        "Hi {name}"
    );

    let finished = Neutral {
        text: Some("#{hash}".into()),
        ..Neutral::default()
    };
    assert_eq!(outcome("", message(&finished.into_payload())), "#{hash}");

    // The receiver of a raw record may fill in its own templates.
    let record = Message {
        destination: DestinationName::new("http"),
        ..message(&payload("Hi {{name}}"))
    };
    assert!(checked(&parse("").unwrap(), &record).is_ok());
}

#[test]
fn a_refusal_gives_its_true_cause() {
    for payload in [
        r#"{"text": "Thanks \ud83d"}"#,
        r#"{"text": "\ude00 Thanks"}"#,
        r#"{"text": "Hi #{name}", "variables": {"name": "Kim \ud83d"}}"#,
        r#"{"template": "t", "variables": {"a": "\ud83d", "b": "b"}}"#,
        r#"{"type": "sms", "content": {"sms": {"message": "Thanks \ud83d"}}}"#,
    ] {
        let reason = reason_for(payload);
        assert!(reason.contains("half of a character"), "{reason}");
    }
    for (payload, cause) in [
        (r#"{"text": 5}"#, "must be a string"),
        (r#"{"text": "Hi #{name}"}"#, "has no value"),
        ("{}", r#"has no "text""#),
        (r#"{"content": "Hello"}"#, r#"has no "text""#),
        (
            r#"{"content": {"sms": {"message": "Hello"}}}"#,
            r#"has no "type""#,
        ),
    ] {
        assert!(reason_for(payload).contains(cause), "{payload}");
    }

    let unused = r#"{"text": "Hello", "variables": {"note": "\ud83d"}}"#;
    assert_eq!(outcome("", message(unused)), "Hello");
}
