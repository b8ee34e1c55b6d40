use std::time::Duration;

use serde_json::json;

use super::{callback, decode, encode};
use crate::adapters::contract::WebhookRequest;
use crate::adapters::rest::{Search, timestamp};
use crate::model::reports::Progress;
use crate::settings::secret::Secret;

/// The signature was computed by Twilio's Python SDK.
#[test]
fn the_signature_covers_the_url_our_id_and_every_field() {
    let headers = [(
        "X-Twilio-Signature".to_owned(),
        "N+JWGbPFSYYEIpadYLJRJdTw2d0=".to_owned(),
    )];
    for (origin, query, status, token, is_valid) in [
        (
            "https://shop.example",
            "id=ow-1",
            "delivered",
            "test-secret",
            true,
        ),
        (
            "https://shop.example:443",
            "id=ow-1",
            "delivered",
            "test-secret",
            true,
        ),
        (
            "https://other.example",
            "id=ow-1",
            "delivered",
            "test-secret",
            false,
        ),
        (
            "https://shop.example",
            "id=ow-2",
            "delivered",
            "test-secret",
            false,
        ),
        (
            "https://shop.example",
            "id=ow-1",
            "failed",
            "test-secret",
            false,
        ),
        (
            "https://shop.example",
            "id=ow-1",
            "delivered&MessageStatus=failed",
            "test-secret",
            false,
        ),
        (
            "https://shop.example",
            "id=ow-1",
            "delivered",
            "other",
            false,
        ),
    ] {
        let body = format!("To=%2B821012345678&MessageStatus={status}&MessageSid=SM1");
        let request = WebhookRequest {
            method: "POST",
            query,
            headers: &headers,
            body: body.as_bytes(),
            ..Default::default()
        };
        let posted = callback::read(
            &format!("{origin}/v1/reports/twilio"),
            &Secret::new(token.into()),
            &request,
        );
        assert_eq!(
            posted.is_ok(),
            is_valid,
            "{origin} {query} {status} {token}"
        );
    }
}

#[test]
fn the_status_decides_and_the_error_code_explains() {
    for (status, error, expected) in [
        ("sent", None, Progress::Accepted),
        ("delivered", Some(30005), Progress::Delivered),
        ("undelivered", Some(30005), Progress::Failed),
        ("failed", Some(39999), Progress::Failed),
        ("undelivered", Some(30008), Progress::Uncertain),
        ("partially_delivered", None, Progress::Uncertain),
    ] {
        let report = decode::report(&json!("SM1"), &json!(status), &json!(error)).unwrap();
        assert_eq!(report.progress, expected, "{status} {error:?}");
    }
}

#[test]
fn the_validity_stays_within_twilios_range() {
    for (left_ms, expected) in [
        (None, ""),
        (Some(10), "&ValidityPeriod=1"),
        (Some(90_900), "&ValidityPeriod=90"),
        (Some(40_000_000), ""),
    ] {
        assert_eq!(
            encode::with_validity(b"", left_ms.map(Duration::from_millis)),
            expected.as_bytes()
        );
    }
}

#[test]
fn a_lookup_pages_back_to_the_start_of_its_period() {
    let search = Search {
        start: timestamp(60_000),
        end: timestamp(120_000),
        to: None,
    };
    for (time, matches, next) in [
        ("02:30", 0, Some("Page=1")),
        ("01:30", 1, Some("Page=1")),
        ("00:30", 0, None),
    ] {
        let row = json!({"sid": "SM1", "status": "queued", "date_created": format!("Thu, 01 Jan 1970 00:{time} +0000")});
        let page = json!({"messages": [row], "next_page_uri": "/Messages.json?Page=1"});
        assert_eq!(
            decode::resemblances(&page, &search).unwrap().len(),
            matches,
            "{time}"
        );
        assert_eq!(decode::next_query(&page, &search), next, "{time}");
    }
}
