//! The recipe for Toss Payments, against a mock with the codes of Toss's manual.

use onceward_wire::Answer;
use serde_json::json;

use super::super::receiver::Receiver;
use super::super::{wait_for_status, wait_until_denied, write_secret};
use super::{insert, world_with_recipe};
use crate::support::World;

/// A key such as `403-REJECT_CARD_COMPANY` is refused with that status and code.
fn start_toss() -> (Receiver, World) {
    let receiver = Receiver::start(|head, _| {
        assert_eq!(head.header("Authorization"), Some("Basic dGVzdF9zazo="));
        match head.path() {
            "/v1/billing/good%3D" => {
                Answer::json(200, r#"{"status": "DONE", "paymentKey": "pk1"}"#)
            }
            "/v1/payments/pk1/cancel" => Answer::json(200, r#"{"status": "PARTIAL_CANCELED"}"#),
            path => {
                let key = path.split('/').nth(3).unwrap();
                let (status, code) = key.split_once('-').unwrap();
                Answer::json(status.parse().unwrap(), json!({ "code": code }).to_string())
            }
        }
    });

    let world = world_with_recipe("toss-payments.toml", |recipe| {
        recipe.replace("https://api.tosspayments.com", receiver.origin())
    });
    write_secret(&world, "toss.key", "test_sk");
    (receiver, world)
}

#[test]
fn it_charges_declines_and_refunds_with_one_request_each() {
    let (receiver, world) = start_toss();
    let cases = [
        ("charges", "good=", "SENT"),
        ("charges", "400-INVALID_BILL_KEY_REQUEST", "FAILED"),
        ("charges", "400-INVALID_CARD_EXPIRATION", "FAILED"),
        ("charges", "400-INVALID_REJECT_CARD", "FAILED"),
        ("charges", "400-INVALID_STOPPED_CARD", "FAILED"),
        ("charges", "403-REJECT_ACCOUNT_PAYMENT", "FAILED"),
        ("charges", "403-REJECT_CARD_COMPANY", "FAILED"),
        ("charges", "404-NOT_FOUND_BILLING", "FAILED"),
        ("charges", "400-PROVIDER_ERROR", "ERROR"),
        ("charges", "403-SOMETHING_NEW", "ERROR"),
        ("refunds", "pk1", "SENT"),
    ];

    let _agent = world.start();
    for (destination, key, status) in cases {
        let id = insert(&world, destination, key, &json!({"amount": 1000}));
        wait_for_status(&world, &id, status);
    }
    assert_eq!(receiver.bodies(), vec![r#"{"amount":1000}"#; cases.len()]);
}

#[test]
fn a_wrong_key_is_account_trouble() {
    for destination in ["charges", "refunds"] {
        let (_receiver, world) = start_toss();
        insert(&world, destination, "400-INVALID_API_KEY", &json!({}));
        let _agent = world.start();

        wait_until_denied(&world);
        assert_eq!(world.count("ERROR") + world.count("FAILED"), 0);
    }
}

#[test]
fn a_bulk_resend_repeats_no_charge_and_no_refund() {
    let (_receiver, world) = start_toss();
    let _agent = world.start();
    let ids = [
        ("charges", "403-REJECT_CARD_COMPANY"),
        ("refunds", "403-NOT_CANCELABLE_AMOUNT"),
    ]
    .map(|(destination, key)| insert(&world, destination, key, &json!({"amount": 1000})));
    for id in &ids {
        wait_for_status(&world, id, "FAILED");
    }

    let said = world
        .command(&["resend", "--state", "FAILED", "--yes"])
        .text();

    assert!(ids.iter().all(|id| said.contains(id)), "{said}");
    assert_eq!(world.ask("inbox", "SELECT count(*) FROM inbox"), Some(2));
}
