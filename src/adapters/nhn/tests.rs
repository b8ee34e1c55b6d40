use serde_json::json;

use super::Product::{Alimtalk, Sms};
use super::{Cursor, TYPE, decode, reports};
use crate::adapters::contract::{Found, WebhookRequest};
use crate::adapters::rest;
use crate::adapters::rest::testing::{answer, class};
use crate::model::reports::Progress;
use crate::settings::secret::Secret;

#[test]
fn both_codes_of_a_response_count_and_each_product_has_its_own() {
    for (product, request, recipient, expected) in [
        (Sms, 0, Some(0), "Accepted"),
        (Sms, 0, None, "Unknown"),
        (Sms, 0, Some(-6001), "Rejected"),
        (Sms, -2052, Some(0), "Unknown"),
        (Sms, -2052, None, "Denied"),
        (Sms, -6000, None, "Refused"),
        (Sms, -2021, None, "Unknown"),
        (Sms, -9999, Some(-2019), "Unknown"),
        (Sms, -2017, None, "Unknown"),
        (Alimtalk, -2017, None, "Refused"),
        (Alimtalk, -1031, Some(-4019), "Rejected"),
        (Alimtalk, -1031, None, "Unknown"),
        (Alimtalk, -1005, None, "Unknown"),
    ] {
        let results = json!([{"resultCode": recipient}]);
        let mut body = match product {
            Sms => json!({"body": {"data": {"requestId": "R1", "sendResultList": results}}}),
            Alimtalk => json!({"message": {"requestId": "R1", "sendResults": results}}),
        };
        body["header"] = json!({"resultCode": request});
        assert_eq!(
            class(&decode::outcome(product, false, &answer(200, &body))),
            expected,
            "{body}"
        );
    }
}

#[test]
fn an_alimtalk_has_failed_only_if_both_channels_certainly_have() {
    for (kakao, state, sms, expected) in [
        ("1000", Some("RSC02"), None, Progress::Delivered),
        ("3019", None, None, Progress::FailedOn("kakao")),
        ("3019", Some("RSC01"), None, Progress::Failed),
        ("3019", Some("RSC03"), None, Progress::Accepted),
        (
            "3019",
            Some("RSC04"),
            Some("0"),
            Progress::FailedOn("kakao"),
        ),
        ("-3010", Some("RSC03"), None, Progress::Accepted),
        ("-3010", Some("RSC05"), Some("3001"), Progress::Failed),
        ("3019", Some("RSC05"), Some("3001"), Progress::Failed),
        ("3019", Some("RSC05"), Some("-2052"), Progress::Failed),
        ("3019", Some("RSC05"), Some("-9999"), Progress::Uncertain),
        ("3019", Some("RSC05"), Some("2000"), Progress::Uncertain),
        ("3019", Some("RSC05"), None, Progress::FailedOn("kakao")),
        ("3005", Some("RSC05"), Some("3001"), Progress::Uncertain),
    ] {
        let row = json!({"requestId": "R1", "resultCode": kakao, "resendStatus": state, "resendResultCode": sms});
        let report = reports::read(Alimtalk, &row).unwrap();
        assert_eq!(
            (report.progress, report.account_trouble),
            (expected, sms == Some("-2052")),
            "{row}"
        );
    }
}

#[test]
fn the_row_of_a_refused_attempt_settles_nothing() {
    for (status, code, settles) in [
        ("0", None, false),
        ("0", Some("-2052"), false),
        ("0", Some("E999"), false),
        ("0", Some("3001"), true),
        ("2", None, true),
    ] {
        let row = json!({"requestId": "R1", "senderGroupingKey": "ow-1", "msgStatus": status, "resultCode": code});
        assert_eq!(
            matches!(reports::found(Sms, &[row]), Found::Ours(_)),
            settles,
            "{status} {code:?}"
        );
    }
}

#[test]
fn an_opt_out_is_the_same_entry_in_the_list_and_in_the_webhook() {
    let hook =
        json!({"recipientNo": "01000000001", "createdDateTime": "2026-01-02T03:04:05.000+09:00"});
    let body = json!({"event": "UNSUBSCRIBE", "hooks": [hook]}).to_string();
    let headers = [("X-Toast-Webhook-Signature".to_owned(), "secret".to_owned())];
    let request = WebhookRequest {
        method: "POST",
        headers: &headers,
        body: body.as_bytes(),
        ..Default::default()
    };
    let posted = reports::webhook(&Secret::new("secret".into()), &request)
        .unwrap()
        .opt_outs;
    let rows = [json!({"recipientNo": "01000000001", "requestDate": "2026-01-02 03:04:05.0"})];
    assert_eq!(posted[0].recipient, "+821000000001");
    assert_eq!(
        rest::korean_opt_outs(&rows, "recipientNo", "requestDate"),
        Ok(posted)
    );
}

#[test]
fn alimtalk_uses_its_own_host_only_with_the_default_url() {
    let default = TYPE.default_url.unwrap().trim_matches('\'');
    assert!(
        Alimtalk
            .url(default, "K", "messages")
            .starts_with("https://kakaotalk-bizmessage.")
    );
    assert!(
        Alimtalk
            .url("http://127.0.0.1:1", "K", "messages")
            .starts_with("http://127.0.0.1:1/")
    );
}

const DAY_MS: i64 = 86_400_000;

fn reload(cursor: Cursor, now_ms: i64) -> Cursor {
    Cursor::resume(Some(&json!(cursor).to_string()), now_ms)
}

#[test]
fn the_cursor_covers_an_outage_without_gaps() {
    let mut cursor = Cursor::resume(None, 0);
    assert!(cursor.advance(true));
    assert_eq!((reload(cursor, DAY_MS).end_ms, cursor.page), (0, 2));
    assert!(!cursor.advance(false));
    for more in [true, true, true, false] {
        let read_until_ms = cursor.end_ms;
        cursor = reload(cursor, 3 * DAY_MS);
        assert!(cursor.start_ms < read_until_ms && cursor.end_ms - cursor.start_ms < DAY_MS);
        assert_eq!(cursor.advance(false), more);
    }
    assert_eq!(cursor.end_ms, 3 * DAY_MS);
}

#[test]
fn the_cursor_never_passes_the_vendors_clock() {
    let mut cursor = Cursor::resume(None, 2 * DAY_MS);
    for _ in 0..2 {
        cursor.note_vendor_time(0);
        assert!(!cursor.advance(false));
        cursor = reload(cursor, 2 * DAY_MS);
        assert!(cursor.start_ms < 0);
    }
}
