mod present;
mod throttled;

use std::time::Duration;

use super::*;
use crate::config::Settings;
use crate::model::reports::LookedUp;

fn with_rules(rules: &str) -> HttpSettings {
    let text =
        format!("[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'https://d.example'\n{rules}");
    let settings: Settings = text.parse().unwrap();
    settings.destinations[0].http().expect("http").clone()
}

fn settings() -> HttpSettings {
    let mut settings = with_rules(
        "accepted = { status = [200], json = '/code', equals = [1000] }
         rejected = { status = [200, 422], json = '/code', equals = [9] }
         not_sent = { status = [401, 429, 307] }
         vendor_ref = '/id'
         [destination.lookup]
         url = 'https://d.example/{message_id}'
         accepted = [{ status = [200], json = '/state', equals = ['taken'] }, { status = [204] }]
         rejected = { status = [200, 409], json = '/code', equals = [9] }
         never_received = { status = [404] }",
    );
    let mut rules = settings.rules.0.iter_mut();
    let not_sent = rules.find(|rule| rule.kind == RuleKind::NotSent).unwrap();
    not_sent.parts[0].status.push(302..=302);
    settings
}

fn answer(status: u16, body: &str, framed: bool) -> Answer {
    let headers = vec![("retry-after".to_owned(), "5".to_owned())];
    Answer {
        status,
        body: body.into(),
        framed,
        headers,
    }
}

#[track_caller]
fn check(status: u16, body: &str, wanted: &str) {
    check_with(&settings(), status, body, wanted);
}

#[track_caller]
fn check_with(settings: &HttpSettings, status: u16, body: &str, wanted: &str) {
    let said = match read(settings, &answer(status, body, true)) {
        Outcome::Accepted { code, vendor_ref } => format!("accepted {code} {vendor_ref:?}"),
        Outcome::Rejected { code, .. } => format!("rejected {code}"),
        Outcome::NotSent { kind, .. } => format!("not sent {kind:?}"),
        Outcome::Unknown { .. } => "unknown".to_owned(),
    };
    assert_eq!(said, wanted, "{status} {body}");
}

#[test]
fn rules_are_read_in_their_order() {
    check(
        200,
        r#"{"code":1000,"id":"v1"}"#,
        r#"accepted 1000 Some("v1")"#,
    );
    check(
        200,
        r#"{"code":"1000","id":7}"#,
        r#"accepted 1000 Some("7")"#,
    );
    check(200, r#"{"code":1000.0}"#, "accepted 1000.0 None");
    check(200, r#"{"code":9}"#, "rejected 9");
    check(200, r#"{"code":8}"#, "unknown");
    check(200, r#"{}"#, "unknown");
    check(200, "<html>", "unknown");
    check(422, r#"{"code":9}"#, "rejected 9");
    check(422, r#"{"code":1000}"#, "unknown");
    check(401, "", "not sent Refused");
    check(500, r#"{"code":1000}"#, "unknown");
    let wait = NotSentKind::throttled(Some(Duration::from_secs(5)));
    check(429, "<html>", &format!("not sent {wait:?}"));
}

#[test]
fn only_a_rule_that_names_307_or_308_applies_to_a_redirect() {
    check(307, "", "not sent Refused");
    check(308, "", "unknown");
    for (rules, wanted) in [
        ("", "unknown"),
        ("accepted = { status = ['2xx', '3xx'] }", "unknown"),
        (
            "not_sent = { status = ['3xx'], json = '/a', equals = [1] }",
            "unknown",
        ),
        ("accepted = { status = [200, 307] }", "accepted 307 None"),
        ("rejected = { status = [307] }", "rejected 307"),
    ] {
        check_with(&with_rules(rules), 307, r#"{"a":1}"#, wanted);
    }
    for status in [301, 302, 303] {
        check(status, r#"{"code":1000}"#, "unknown");
    }
}

#[test]
fn a_body_without_a_length_is_believed_if_its_json_is_whole() {
    let read = |status, body| read(&settings(), &answer(status, body, false));
    assert!(matches!(
        read(200, r#"{"code":1000}"#),
        Outcome::Accepted { .. }
    ));
    assert!(matches!(
        read(200, r#"{"code":1000"#),
        Outcome::Unknown { .. }
    ));
    assert!(
        matches!(read(401, r#"{"code"#), Outcome::NotSent { .. }),
        "the status alone is this rule's evidence"
    );
}

#[test]
fn a_look_up_is_believed_only_where_exactly_one_rule_holds() {
    let lookup = settings().lookup.unwrap();
    let check = |status, body: &str, framed| {
        let mut answer = answer(status, body, true);
        answer.framed = framed;
        match lookup.judge(&self::settings(), &answer) {
            Some(LookedUp {
                status,
                code,
                vendor_ref,
            }) => {
                format!("{status} {code} {}", vendor_ref.unwrap_or_default())
            }
            None => "unclear".to_owned(),
        }
    };
    assert_eq!(
        check(200, r#"{"state":"taken","id":"v1"}"#, true),
        "SENT taken v1"
    );
    assert_eq!(check(204, "", true), "SENT 204 ");
    assert_eq!(check(409, r#"{"code":9}"#, true), "FAILED 9 ");
    assert_eq!(check(404, "{}", true), "PENDING 404 ");
    assert_eq!(
        check(200, r#"{"state":"taken","code":9}"#, true),
        "unclear",
        "two rules hold"
    );
    assert_eq!(check(200, r#"{"state":"taken""#, false), "unclear", "cut");
    assert_eq!(
        check(200, r#"{"state":"never","state":"taken"}"#, true),
        "unclear",
        "it says two things"
    );
    for status in [200, 302, 401, 429, 500, 503] {
        assert_eq!(check(status, "", true), "unclear", "{status}");
    }
}

#[test]
fn a_wrong_key_is_denied_unless_the_rules_say_otherwise() {
    for (rules, status, wanted) in [
        ("", 401, "not sent Denied"),
        ("", 403, "not sent Denied"),
        ("accepted = { status = [202] }", 401, "not sent Denied"),
        (
            "not_sent = { status = [401, 403, 429] }",
            401,
            "not sent Refused",
        ),
        ("not_sent = { status = [429] }", 403, "unknown"),
        (
            "not_sent = { json = '/code', equals = [1] }",
            403,
            "not sent Refused",
        ),
        (
            "not_sent = { status = [429] }\nrejected = { status = [403] }",
            403,
            "rejected 403",
        ),
        (
            "not_sent = { status = [401] }\ndenied = { status = [401] }",
            401,
            "not sent Denied",
        ),
        ("denied = []", 401, "not sent Refused"),
        (
            "denied = { status = [200], json = '/code', equals = [1] }",
            200,
            "not sent Denied",
        ),
    ] {
        check_with(&with_rules(rules), status, r#"{"code":1}"#, wanted);
    }
}

#[test]
fn any_rule_of_an_outcome_matches_with_all_of_its_fields() {
    let settings = with_rules(
        "accepted = { status = [200], all = { '/code' = [0], '/sent' = [1] } }
         rejected = [{ status = [200, 400], json = '/code', equals = [9] }, { status = [400] }]
         denied = [{ status = [401] }, { status = [200], json = '/key', equals = [false] }]",
    );
    for (status, body, wanted) in [
        (200, r#"{"code":0,"sent":1}"#, "accepted 0 None"),
        (200, r#"{"code":0,"sent":0}"#, "unknown"),
        (200, r#"{"code":0}"#, "unknown"),
        (200, r#"{"code":9}"#, "rejected 9"),
        (400, "<html>", "rejected 400"),
        (200, "<html>", "unknown"),
        (200, r#"{"key":false}"#, "not sent Denied"),
        (200, r#"{"key":false,"code":0,"sent":1}"#, "unknown"),
    ] {
        check_with(&settings, status, body, wanted);
    }
}

const TEXT_RULES: &str = r"
    accepted = { status = [200], matches = 'OK( .*)?' }
    not_sent = { status = [200], matches = 'ERROR:(1)|.*busy' }
    rejected = { status = [200], matches = 'ERROR:(\d+).*' }";

#[test]
fn a_pattern_tests_the_whole_text() {
    let settings = with_rules(TEXT_RULES);
    for (body, wanted) in [
        ("\u{feff}OK\r\n", "accepted 200 None"),
        ("ERROR:14", "rejected 14"),
        ("ERROR:14\nno such number", "rejected 14"),
        ("ERROR:1", "not sent Refused"),
        ("OK but busy", "unknown"),
        ("NOT OK", "unknown"),
        ("", "unknown"),
    ] {
        check_with(&settings, 200, body, wanted);
    }
}

#[test]
fn a_text_that_may_be_damaged_neither_proves_nor_rules_out_a_refusal() {
    let only_refusals = "rejected = { status = [200], matches = 'ERROR.*|실패' }";
    for (rules, body, framed) in [
        (TEXT_RULES, &b"ERROR:1"[..], false),
        (TEXT_RULES, b"ERROR:14", false),
        ("accepted = { status = [200], matches = '1' }", b"1", false),
        (only_refusals, b"ERR", false),
        (only_refusals, &encoding_rs::EUC_KR.encode("실패").0, true),
    ] {
        let outcome = read(
            &with_rules(rules),
            &Answer {
                body: body.into(),
                ..answer(200, "", framed)
            },
        );
        assert!(matches!(outcome, Outcome::Unknown { .. }), "{body:?}");
    }
    check_with(&with_rules(only_refusals), 200, "fine", "accepted 200 None");
}

#[test]
fn an_unsafe_pattern_is_refused() {
    for (rule, wanted) in [
        ("not_sent = { status = [502], matches = '.+' }", "twice"),
        ("denied = { status = [200], matches = '(NO)?' }", "twice"),
        (
            "accepted = { status = [200], matches = 'a)|(b' }",
            "not a regular expression",
        ),
        ("rejected = { matches = 'NO' }", "is missing"),
        (
            "accepted = { status = [200], matches = 'OK', json = '/a', equals = [1] }",
            "two rules",
        ),
    ] {
        let text = format!(
            "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'https://d.example'\n{rule}"
        );
        let error = text.parse::<Settings>().unwrap_err().to_string();
        assert!(error.contains(wanted), "{error}");
    }
}

#[test]
fn the_named_code_is_kept_unless_it_may_be_personal() {
    let settings = with_rules("vendor_code = '/error/code'");
    let body = r#"{"error":{"code":"CARD_EXPIRED"}}"#;
    let Outcome::Rejected { code, reason, .. } = read(&settings, &answer(400, body, true)) else {
        panic!()
    };
    assert!(
        code == "CARD_EXPIRED" && reason.contains(&code),
        "{code} {reason}"
    );
    let Outcome::Unknown { code, .. } = read(&settings, &answer(500, body, true)) else {
        panic!()
    };
    assert_eq!(code.as_deref(), Some("CARD_EXPIRED"));
    for body in [
        "no JSON",
        r#"{"error":{"code":"010-1234-5678"}}"#,
        r#"{"error":{"code":"Kim has no funds"}}"#,
    ] {
        check_with(&settings, 400, body, "rejected 400");
    }
}

#[test]
fn json_is_read_after_a_byte_order_mark_and_in_its_declared_charset() {
    let settings = with_rules("accepted = { status = [200], json = '/code', equals = ['성공'] }");
    let text = r#"{"code":"성공"}"#;
    let utf16 = |text: &str| {
        text.encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect::<Vec<u8>>()
    };
    let korean = encoding_rs::EUC_KR.encode(text).0.into_owned();
    for (charset, body, is_read) in [
        ("utf-8", format!("\u{feff}{text}").into_bytes(), true),
        ("utf-8", utf16(&format!("\u{feff}{text}")), true),
        ("UTF-16LE", utf16(text), true),
        ("\"EUC-KR\"", korean.clone(), true),
        ("MS949", korean.clone(), true),
        ("iso-8859-1", text.into(), true),
        ("utf-8", korean, false),
    ] {
        let headers = vec![(
            "content-type".into(),
            format!("application/json; Charset={charset}"),
        )];
        let outcome = read(
            &settings,
            &Answer {
                status: 200,
                body,
                framed: true,
                headers,
            },
        );
        assert_eq!(
            matches!(outcome, Outcome::Accepted { .. }),
            is_read,
            "{charset}"
        );
    }
}

#[test]
fn a_lookup_settles_nothing_by_a_text_that_may_be_truncated() {
    let settings = with_rules(
        "[destination.lookup]
         url = 'https://d.example/{message_id}'
         accepted = { status = [200] }
         rejected = { status = [200], matches = 'FAILED' }",
    );
    let judge = |body, framed| {
        settings
            .lookup
            .as_ref()
            .unwrap()
            .judge(&settings, &answer(200, body, framed))
    };
    assert!(judge("FAI", false).is_none());
    assert!(judge("SENT", true).is_some());
}

#[test]
fn only_a_matching_rule_for_the_body_of_a_403_comes_before_the_defaults() {
    let rule = |statuses: &str| {
        format!("rejected = {{ status = [{statuses}], json = '/code', equals = ['CARD'] }}")
    };
    let declined = r#"{"code":"CARD"}"#;
    let denied = "not sent Denied";

    for (rules, status, body, wanted) in [
        (rule("403"), 403, declined, "rejected CARD"),
        (
            rule("403") + "\ndenied = { status = [401] }",
            403,
            declined,
            "rejected CARD",
        ),
        (
            "rejected = { status = [403], matches = 'NO' }".into(),
            403,
            "NO",
            "rejected 403",
        ),
        (rule("403"), 403, r#"{"code":"KEY"}"#, denied),
        (rule("403"), 403, "Forbidden", denied),
        (rule("403"), 403, "<html>", "unknown"),
        (rule("'4xx'"), 403, declined, denied),
        (rule("401, 403"), 401, declined, denied),
        (
            rule("403, 429"),
            429,
            declined,
            "not sent Throttled { wait: Some(5s), is_denial: false }",
        ),
        (
            rule("403") + "\nnot_sent = { status = [429] }\ndenied = { status = [401, 403] }",
            403,
            declined,
            denied,
        ),
    ] {
        check_with(&with_rules(&rules), status, body, wanted);
    }
}

#[test]
fn only_a_404_without_json_that_the_default_rejects_is_taken_for_a_proxys() {
    for (rules, status, body, is_proxys) in [
        ("", 404, "not found", true),
        ("", 404, "", true),
        ("", 404, r#"{"error":"no such user"}"#, false),
        ("", 404, "404", true),
        ("", 400, "bad", false),
        (
            "",
            400,
            "<title>400 The SSL certificate error</title>",
            true,
        ),
        (
            "rejected = { status = [400, 404, 422] }",
            404,
            "not found",
            false,
        ),
    ] {
        let Outcome::Rejected { is_from_proxy, .. } =
            read(&with_rules(rules), &answer(status, body, true))
        else {
            panic!("{rules} {status}")
        };
        assert_eq!(is_from_proxy, is_proxys, "{rules} {status} {body}");
    }
}

#[test]
fn the_deciding_rule_is_shown_as_it_was_written() {
    let settings = with_rules(
        "accepted = [{ status = [200], all = { '/a' = [1], '/b' = ['x', true] } }, { status = [201], matches = 'OK.*' }]",
    );
    for (status, body, wanted) in [
        (
            200,
            r#"{"a":1,"b":"x"}"#,
            r#"accepted = { status = [200], all = { "/a" = [1], "/b" = ["x", true] } }"#,
        ),
        (201, "OK", "accepted = { status = [201], matches = 'OK.*' }"),
        (401, "", "denied = { status = [401, 403] } (the default)"),
        (
            500,
            "",
            "none (status 500: no rule in the settings matches this response)",
        ),
    ] {
        assert_eq!(explain(&settings, &answer(status, body, true)), wanted);
    }
}

#[test]
fn only_a_written_rule_accepts_a_response_whose_success_is_false() {
    let refusal = r#"{"success": false}"#;
    for (rules, body, wanted) in [
        ("", refusal, "unknown"),
        ("", r#"{"ok": false, "error": "no"}"#, "unknown"),
        ("", r#"{"Success": "false"}"#, "unknown"),
        ("", "{\"success\": false, \"why\": \"a\nb\"}", "unknown"),
        ("", r#"{"success": false, "a": 1, "a": 2}"#, "unknown"),
        ("", r#"{"ok": true, "a": 1, "a": 2}"#, "accepted 200 None"),
        ("", r#"{"success": true}"#, "accepted 200 None"),
        (
            "",
            r#"{"id": 7, "preview": {"ok": false}}"#,
            "accepted 200 None",
        ),
        (
            "accepted = { status = [200] }",
            refusal,
            "accepted 200 None",
        ),
    ] {
        check_with(&with_rules(rules), 200, body, wanted);
    }
}

#[test]
fn only_a_written_rule_takes_a_403_with_a_web_page_for_a_refusal() {
    let page = "<!DOCTYPE HTML PUBLIC \"-//IETF//DTD HTML 2.0//EN\">\n<html><title>403</title>";
    let denied = "not sent Denied";

    for (rules, status, body, wanted) in [
        ("", 403, page, "unknown"),
        ("", 403, "<h1>Forbidden</h1>", "unknown"),
        (
            "",
            403,
            "<table><tr><td>Blocked</td></tr></table>",
            "unknown",
        ),
        ("", 403, "<b>Access denied</b>", "unknown"),
        (
            "",
            403,
            "<Envelope><Body><Fault/></Body></Envelope>",
            denied,
        ),
        ("", 403, "Request blocked.<BR>Support ID: 7", "unknown"),
        ("accepted = { status = [200] }", 403, page, "unknown"),
        ("denied = { status = [401] }", 403, page, "unknown"),
        ("denied = { status = [401, 403] }", 403, page, denied),
        (
            "not_sent = { status = [403] }",
            403,
            page,
            "not sent Refused",
        ),
        (
            "rejected = { status = [403], matches = '<h1>No.*' }",
            403,
            "<h1>No</h1>",
            "rejected 403",
        ),
        ("", 401, page, denied),
        (
            "",
            429,
            page,
            "not sent Throttled { wait: Some(5s), is_denial: false }",
        ),
        ("", 403, "Authorization failed", denied),
        ("", 403, r#"{"error": "<p>No</p>"}"#, denied),
        ("", 403, "<Error><Code>Denied</Code></Error>", denied),
    ] {
        check_with(&with_rules(rules), status, body, wanted);
    }
}

#[test]
fn the_headers_of_a_403_help_to_tell_a_page_from_an_error() {
    for (kind, encoding, body, is_page) in [
        ("text/xml", "identity", "<?xml?><html></html>", true),
        ("text/xml", "identity", "<a><body>No</body></a>", false),
        (
            "application/problem+xml",
            "identity",
            "<e><title>No</title></e>",
            false,
        ),
        (
            "text/html",
            "identity",
            "\u{feff}\n<?xml version='1.0'?><e><head/><title/></e>",
            false,
        ),
        (
            "text/plain",
            "identity",
            "<?xml version='1.0'?><body><htmlUrl/></body>",
            false,
        ),
        (
            "text/plain",
            "identity",
            "<?xml version='1.0'?><!DOCTYPE html><body/>",
            true,
        ),
        ("application/xhtml+xml", "identity", "<body>No</body>", true),
        ("text/plain", "identity", "<e><title>No</title></e>", true),
        ("text/html", "gzip", "unreadable", true),
        ("text/html", "identity", "Denied", false),
        ("application/json", "gzip", "unreadable", false),
    ] {
        let mut answer = answer(403, body, true);
        answer.headers = vec![
            ("content-type".into(), kind.into()),
            ("content-encoding".into(), encoding.into()),
        ];

        let is_unknown = matches!(read(&with_rules(""), &answer), Outcome::Unknown { .. });
        assert_eq!(is_unknown, is_page, "{kind} {encoding} {body}");
    }
}
