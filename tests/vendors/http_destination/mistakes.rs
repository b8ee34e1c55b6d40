//! Templates as people first write them: each works, or a warning or an error leads to the remedy.

use onceward_wire::Answer;
use serde_json::json;

use super::receiver::Receiver;
use super::{insert_json, wait_for_status, world_for, write_secret};
use crate::support::World;

/// A world with these settings, and with this value in the file `key`.
fn world_with(settings: &str, secret: &str) -> World {
    let world = World::new();
    write_secret(&world, "key", secret);
    world.configure(&format!("accepted = {{ status = [200] }}\n{settings}"));
    world
}

#[track_caller]
fn dry_run(world: &World, code: i32, payload: &str) -> String {
    let mut arguments = Vec::from_iter(
        "enqueue --key 1 --kind K --to 010-0000-0001 --dry-run --payload".split(' '),
    );
    arguments.push(payload);
    world.exits(code, &arguments)
}

/// The body that the vendor gets for a text with a line break.
fn sent_body(settings: &str, secret: &str) -> String {
    let receiver = Receiver::start(|_, _| Answer::json(200, "{}"));
    let world = world_for(&receiver.url, settings);
    write_secret(&world, "key", secret);
    let id = insert_json(&world, "1", &json!({"text": "a\r\nb"}));

    let _agent = world.start();
    wait_for_status(&world, &id, "SENT");
    receiver.bodies().concat()
}

#[test]
fn a_sender_in_a_secret_does_not_make_enqueue_refuse_a_message() {
    let settings =
        "secrets.from = 'file:key'\nbody = '[{{ secrets.from | e164 }}, {{ payload.to | e164 }}]'";
    let world = world_with(settings, "02-1234-5678");

    let said = dry_run(&world, 0, r#"{"to": "01000000002"}"#);
    assert!(said.contains(r#"["SECRET.from", "#), "{said}");
    assert!(dry_run(&world, 65, r#"{"to": "010"}"#).contains("payload.to"));
}

#[test]
fn a_boolean_is_not_the_ending_of_a_truncated_text() {
    let body = r#"body = '{% for end in [true, false, "true"] %}{{ payload.a | truncate(6, end) }} {% endfor %}'"#;
    let world = world_with(&format!("content_type = 'text/plain'\n{body}"), "");

    let said = dry_run(&world, 0, r#"{"a": "abcdefgh"}"#);
    assert!(said.contains("abc... abc... abtrue"), "{said}");
}

#[test]
fn a_key_in_url_safe_base64_is_decoded() {
    let settings = "secrets.key = 'file:key'\nbody = '{{ secrets.key | from_base64 | hex }}'";
    assert_eq!(sent_body(settings, "-_-_Pg=="), r#""fbffbf3e""#);
}

#[test]
fn an_inserted_line_break_is_escaped_only_where_xml_allows_that() {
    // Both signs stand for a line break. Only the second is a part of a value.
    let xml = r#"<?xml version="1.0"?>^<!DOCTYPE a>^<!-- <c> -->^<a^b="/>">$<b/>$<c></c>$</a>^"#;
    let body = xml.replace(['^', '$'], r#"{{ "\r\n" }}"#);

    let sent = sent_body(&format!("content_type = 'text/xml'\nbody = '{body}'"), "");
    assert_eq!(sent, xml.replace('^', "\r\n").replace('$', "&#13;\n"));
}

#[test]
fn a_wrong_date_in_a_branch_parks_only_the_messages_that_take_it() {
    let body = r#"body = '[{% if payload.at %}{{ payload.at | date("Y-m-d") }}{% endif %}]'"#;
    let world = world_with(body, "");
    assert!(world.exits(0, &["check"]).contains("`body` has a `date`"));

    let _agent = world.start();
    world.ends(&insert_json(&world, "1", &json!({"at": 1})), "PARKED", 0);
    world.ends(&insert_json(&world, "2", &json!({"at": null})), "SENT", 1);
}

#[test]
fn unix_seconds_do_not_become_a_day_in_1970() {
    let world = world_with(r#"body = '{{ payload.at | date("%F %T.%3f") }}'"#, "");

    assert!(dry_run(&world, 65, r#"{"at": 1799107201}"#).contains("* 1000"));
    assert!(dry_run(&world, 0, r#"{"at": 1799107201120}"#).contains("2027-01-05 00:00:01.120"));
}

#[test]
fn a_multipart_template_builds_its_own_lines() {
    let settings = r#"content_type = 'multipart/form-data; boundary=XyZ'
        body = '{{ ["--XyZ", "A: b", "", payload.text, "--XyZ--"] | join("\r\n") }}'"#;
    assert_eq!(
        sent_body(settings, ""),
        "--XyZ\r\nA: b\r\n\r\na\r\nb\r\n--XyZ--"
    );
}

#[test]
fn set_lines_in_a_header_lead_to_white_space_control() {
    let world = world_with(r#"headers.X-Kind = "{% set a = kind %}\n{{ a }}""#, "");

    assert!(world.exits(0, &["check"]).contains("-%}"));
    assert!(dry_run(&world, 65, "{}").contains("-%}"));
}

#[test]
#[ignore = "a long scenario"]
fn check_names_the_remedy_for_a_body_that_would_be_misread() {
    const FORM: &str = "application/x-www-form-urlencoded";
    let world = World::new();

    let mut missed = Vec::new();
    for (content_type, body, remedy) in [
        (
            "multipart/mixed; boundary=X",
            r"--X\n\n{{ kind }}\n--X--",
            "carriage return",
        ),
        (
            "text/xml",
            "<d>&lt;m&gt;{{ kind }}&lt;/m&gt;</d>",
            "replace(",
        ),
        (FORM, "{{ 'a=' ~ kind }}&b=1", "set block"),
        (FORM, "a={{ [kind] | map('urlencode') | join }}", "twice"),
        (
            "text/plain",
            "{{ (kind | urlencode) | urlencode }}",
            "twice",
        ),
        (
            FORM,
            "{% set f %}a=1&b={{ kind }}{% endset %}d={{ f | base64 }}",
            "| urlencode",
        ),
    ] {
        world.configure(&format!(
            "content_type = '{content_type}'\nbody = \"{body}\""
        ));
        // A form that would encode twice keeps its destination closed.
        let code = i32::from(content_type == FORM && remedy == "twice");
        if !world.exits(code, &["check"]).contains(remedy) {
            missed.push(body);
        }
    }
    assert_eq!(missed, [""; 0]);
}

#[test]
fn a_dry_run_warns_of_settings_that_damage_the_text() {
    let settings = r"content_type = 'application/x-www-form-urlencoded'
        body = 'a=Hi\n{{ kind }}'";
    let world = world_with(settings, "");

    for said in [dry_run(&world, 0, "{}"), world.exits(0, &["check"])] {
        assert!(said.contains("two characters"), "{said}");
    }
}

#[test]
fn only_ascii_is_sent_under_the_name_of_another_charset() {
    const FORM: &str = "application/x-www-form-urlencoded";
    for (content_type, start, is_refused) in [
        (&format!("{FORM}; charset=euc-kr")[..], "a=", true),
        (FORM, "charset=euc-kr&a=", true),
        (
            "text/xml",
            r#"<?xml version="1.0" encoding="euc-kr"?>"#,
            true,
        ),
        (&format!("{FORM}; charset=UTF-8"), "a=", false),
    ] {
        let world = World::with(&format!(
            "content_type = '{content_type}'\nbody = '{start}{{{{ payload.text }}}}'"
        ));
        let _agent = world.start();
        let ascii = world.insert_with("ascii", &[("payload", r#"'{"text":"50% off"}'"#)]);
        let korean = world.insert_with("korean", &[("payload", r#"'{"text":"할인"}'"#)]);

        world.ends(&ascii, "SENT", 1);
        if is_refused {
            world.ends(&korean, "PARKED", 0);
            assert!(world.exits(0, &["show", &korean]).contains("euc-kr"));
        } else {
            world.ends(&korean, "SENT", 1);
        }
    }
}
