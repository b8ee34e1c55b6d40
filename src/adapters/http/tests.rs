//! What a lookup's response proves, and what a request has at each attempt.

use super::auth::Request;
use super::encode::Encoder;
use super::{HttpSettings, session};
use crate::config::Settings;
use crate::model::lifecycle::Status;
use crate::model::message::{Message, Outcome};
use crate::model::recipient::Region;
use crate::net::client::Answer;

const URL: &str = "https://d.example";
const LOGIN: &str = "auth.login.url = 'https://d.example/token'";
const USER_HEADER: &str = "headers.X-User = '{{ recipient }}'";
const LOOKUP: &str = "[destination.lookup]
    url = 'https://d.example/{message_id}'
    accepted = { status = [200], json = '/sent', equals = [1] }
    rejected = [{ status = [200], json = '/failed', equals = [1] }, { status = [410] }]
    never_received = { status = [200], json = '/absent', equals = [1] }";

pub(super) fn settings(url: &str, keys: &str) -> HttpSettings {
    let text = format!("[[destination]]\nname = 'd'\ntype = 'http'\nurl = '{url}'\n{keys}");
    let settings: Settings = text.parse().unwrap();
    settings.destinations[0].http().expect("http").clone()
}

fn answer(status: u16, body: &str) -> Answer {
    Answer {
        status,
        body: body.into(),
        framed: true,
        headers: Vec::new(),
    }
}

fn message() -> Message {
    Message {
        kind: "K".into(),
        payload: r#"{"store": ".."}"#.into(),
        ..Message::for_tests("ow-1")
    }
}

#[test]
fn a_lookup_may_miss_if_it_lacks_any_part_of_the_request() {
    for (keys, may_miss) in [
        ("", false),
        ("body = '[{{ recipient }}]'", false),
        ("body = '[{{ recipient | md5 | hex }}]'", true),
        ("body = '[{{ request.time_ms }}]'", true),
        ("body = '[{{ request.nonce }}]'", true),
        ("body = '[{{ request.token }}]'", true),
        (
            "body = '[{{ request.token }}]'\nsecrets.a = 'file:a'\nheaders.X-A = '{{ secrets.a }}'",
            true,
        ),
        (USER_HEADER, true),
        ("headers.X-A = '{{ request.body | md5 | hex }}'", true),
        ("headers.X-A = '{{ request.token | md5 | hex }}'", false),
    ] {
        let settings = settings(URL, &format!("{keys}\n{LOGIN}\n{LOOKUP}"));
        assert_eq!(settings.lookup_may_miss(), may_miss, "{keys}");
    }
}

#[test]
fn a_lookup_lacks_a_token_that_stands_beside_a_value_of_the_attempt() {
    for field in ["time_ms", "nonce", "body | hex"] {
        let header = "headers.X-A = '{{ request.token }}{{ request.FIELD }}'";
        let keys = format!("{LOGIN}\n{}", header.replace("FIELD", field));
        assert!(settings(URL, &keys).lookup_lacks_token(), "{field}");
    }
}

#[test]
fn a_lookup_may_miss_if_its_url_keeps_a_placeholder() {
    let mut settings = settings(URL, LOOKUP);

    for (path, may_miss) in [
        ("{{- message_id | urlencode }}", false),
        ("{ message_id }", false),
        ("{{ payload.store }}/{message_id}", true),
        ("{% if a %}/{message_id}", true),
        ("{recipient}/{message_id}", true),
        ("${message_id}", true),
        ("#{message_id}", true),
        ("{{{message_id}}}", true),
    ] {
        settings.lookup.as_mut().unwrap().url = format!("{URL}/{path}");
        assert_eq!(settings.lookup_may_miss(), may_miss, "{path}");
    }
}

#[test]
fn a_lookup_that_may_miss_is_believed_only_if_it_has_found_the_message() {
    for (status, body, verdict, is_hit) in [
        (200, r#"{"sent": 1}"#, Status::Sent, true),
        (200, r#"{"failed": 1}"#, Status::Failed, true),
        (200, r#"{"absent": 1}"#, Status::Pending, false),
        (410, "{}", Status::Failed, false),
    ] {
        for (keys, is_believed) in [("", true), (USER_HEADER, is_hit)] {
            let settings = settings(URL, &format!("{keys}\n{LOOKUP}"));
            let lookup = settings.lookup.as_ref().unwrap();

            let found = lookup.judge(&settings, &answer(status, body));
            let expected = is_believed.then_some(verdict);
            assert_eq!(found.map(|one| one.status), expected, "{keys} {body}");
        }
    }
}

#[test]
fn a_response_that_also_matches_another_rule_does_not_mean_not_found() {
    let lookup = settings(URL, LOOKUP).lookup.unwrap();

    for (body, is_not_found) in [
        (r#"{"absent": 1}"#, true),
        (r#"{"absent": 1, "sent": 1}"#, false),
        (r#"{"absent": 1, "failed": 1}"#, false),
        ("{}", false),
    ] {
        let means_it = lookup.means_not_found(&answer(200, body));
        assert_eq!(means_it, is_not_found, "{body}");
    }
}

#[test]
fn no_request_is_built_once_the_token_is_gone() {
    let url = "https://d.example/{{ request.token }}";
    let settings = settings(url, LOGIN);
    let encoder = Encoder::new(&settings, url, Region::default());
    let prepared = encoder.prepare(&message()).ok().unwrap();
    let lookup = Request {
        method: "GET",
        url: URL,
        id: "ow-1",
        body: &[],
        token: None,
    };

    let encoder = encoder.now(None);
    let lost: Option<Outcome> = Some(session::token_lost());
    assert_eq!(encoder.outgoing(&message(), &prepared, None).err(), lost);
    assert_eq!(encoder.common_headers(&lookup).err(), lost);
}

#[test]
fn a_header_with_the_message_and_the_attempt_is_sent_once_and_without_stand_ins() {
    let keys = "body = 'K{{ request.nonce }}'\ncontent_type = 'text/plain'
                headers.X-A = '{{ kind }}{{ request.nonce }}'";
    let settings = settings(URL, keys);
    let encoder = Encoder::new(&settings, URL, Region::default());
    let prepared = encoder.prepare(&message()).ok().unwrap();

    let request = encoder.now(None).outgoing(&message(), &prepared, None);
    let request = request.unwrap();
    let headers = request.headers.iter().filter(|(name, _)| *name == "X-A");
    let values = Vec::from_iter(headers.map(|(_, value)| value.as_bytes()));

    assert_ne!(request.body[..], prepared.body[..]);
    assert_eq!(values, [&request.body[..]]);
}

#[test]
fn a_message_that_does_not_fit_the_url_is_refused_before_its_attempt() {
    let url = "https://d.example/{{ payload.store }}";
    let settings = settings(url, "");
    let encoder = Encoder::new(&settings, url, Region::default());

    assert!(encoder.prepare(&message()).is_err());
}
