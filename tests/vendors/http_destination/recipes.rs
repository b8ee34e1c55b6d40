//! The manual's recipes for Kannel and Toss Payments, taken from its page.

use std::fs::File;
use std::process::{Command, Stdio};

use onceward_wire::Answer;
use percent_encoding::percent_decode_str;
use serde_json::json;

use super::receiver::{Daemon, Receiver};
use super::{column, is_isolated, wait_for_status, write_secret};
use crate::support::{World, wait};

/// No SMSC takes a number that begins with +82109, so Kannel reports its failure.
const KANNEL: &str = "
group = core
admin-port = 13000
admin-password = test
smsbox-port = 13001

group = smsc
smsc = fake
smsc-id = fake
port = 10000
denied-prefix = +82109

group = smsbox
bearerbox-host = 127.0.0.1
sendsms-port = 13013
immediate-sendsms-reply = IMMEDIATE

group = sendsms-user
username = shop
password = p&ss
max-messages = 20
concatenation = true
";

/// A world with the settings that the manual shows under this heading.
fn world_with_recipe(heading: &str, edit: impl FnOnce(&str) -> String) -> World {
    let page = include_str!("../../../docs/administrators/http.md");
    let (_, section) = page.split_once(&format!("\n## {heading}\n")).unwrap();
    let recipe = section
        .split("```")
        .nth(1)
        .unwrap()
        .strip_prefix("toml\n")
        .unwrap();

    let world = World::new();
    let listen = format!("[listen]\nsocket = '{}'\n", world.path("socket").display());
    let recipe = edit(recipe.strip_prefix("[listen]\n").unwrap_or(recipe));
    world.write(
        "onceward.toml",
        &format!("[agent]\nstate_dir = 'state'\n{listen}{recipe}"),
    );
    world
}

fn insert(
    world: &World,
    destination: &str,
    recipient: &str,
    payload: &serde_json::Value,
) -> String {
    let quoted = |text: &str| format!("'{text}'");
    let columns = [
        ("destination", &quoted(destination)[..]),
        ("recipient", &quoted(recipient)),
        ("payload", &quoted(&payload.to_string())),
    ];
    world.insert_with(recipient, &columns)
}

/// The texts that the fake SMSC has printed, which are percent-encoded UCS-2.
fn texts_at_smsc(world: &World) -> Vec<String> {
    let log = std::fs::read_to_string(world.path("fakesmsc.log")).unwrap();
    let encoded = log
        .lines()
        .filter_map(|line| line.split_once(" ucs-2 ")?.1.strip_suffix('>'));

    Vec::from_iter(encoded.map(|text| {
        let bytes = Vec::from_iter(percent_decode_str(&text.replace('+', " ")));
        let units = bytes
            .chunks(2)
            .map(|pair| u16::from_be_bytes([pair[0], pair[1]]));
        String::from_utf16(&Vec::from_iter(units)).unwrap()
    }))
}

#[test]
#[ignore = "needs Kannel, user namespaces and ip"]
fn kannel_sends_korean_text_and_reports_delivery_and_failure() {
    // Kannel listens on every interface.
    if !is_isolated() {
        return;
    }

    send_through_kannel("true", "SENT");
}

#[test]
#[ignore = "needs Kannel, user namespaces and ip"]
fn kannel_rejects_a_number_without_a_route() {
    if is_isolated() {
        send_through_kannel("false", "FAILED");
    }
}

/// Sends to a good number, and to one without a route, whose message must get `bad_status`.
fn send_through_kannel(replies_at_once: &str, bad_status: &str) {
    let world = world_with_recipe("Kannel", str::to_owned);
    write_secret(&world, "kannel.password", "p&ss");
    write_secret(&world, "kannel.hook", "0123456789abcdef0123456789abcdef");
    world.write("kannel.conf", &KANNEL.replace("IMMEDIATE", replies_at_once));

    let program = |name: &str, arguments: &[&str]| {
        let mut command = Command::new(name);
        command
            .args(arguments)
            .current_dir(&world.folder)
            .stdin(Stdio::null());
        command.stderr(File::create(world.path(&format!("{name}.log"))).unwrap());
        command
    };
    let port = |port| ([127, 0, 0, 1], port).into();
    let _bearerbox = Daemon::start(&mut program("bearerbox", &["kannel.conf"]), port(13001));
    let _smsbox = Daemon::start(&mut program("smsbox", &["kannel.conf"]), port(13013));
    let _smsc = Daemon::spawn(&mut program(
        "fakesmsc",
        &["-H", "127.0.0.1", "-m", "0", "1 2 text x"],
    ));

    let text = "예약 1+1 <확인> & 100%";
    let good = insert(&world, "kannel", "01012345678", &json!({ "text": text }));
    let bad = insert(&world, "kannel", "01098765432", &json!({ "text": text }));
    let _agent = world.start();

    wait("the delivery is reported", || {
        world.status(&good) == "SENT" && column(&world, &good, "delivery") == "DELIVERED"
    });
    wait_for_status(&world, &bad, bad_status);
    if bad_status == "SENT" {
        wait("the failure is reported", || {
            column(&world, &bad, "delivery") == "UNDELIVERED"
        });
    }

    wait("the SMSC has printed the text", || {
        !texts_at_smsc(&world).is_empty()
    });
    assert_eq!(texts_at_smsc(&world), [text]);
}

#[test]
fn toss_payments_charges_declines_and_refunds_with_one_request_each() {
    let receiver = Receiver::start(|head, _| {
        assert_eq!(head.header("Authorization"), Some("Basic dGVzdF9zazo="));
        match head.path() {
            "/v1/billing/good%3D" => {
                Answer::json(200, r#"{"status": "DONE", "paymentKey": "pk1"}"#)
            }
            "/v1/billing/declined" => Answer::json(403, r#"{"code": "REJECT_CARD_COMPANY"}"#),
            "/v1/payments/pk1/cancel" => Answer::json(200, r#"{"status": "PARTIAL_CANCELED"}"#),
            _ => Answer::json(403, r#"{"code": "SOMETHING_NEW"}"#),
        }
    });
    let world = world_with_recipe("Toss Payments", |recipe| {
        recipe.replace("https://api.tosspayments.com", receiver.origin())
    });
    write_secret(&world, "toss.key", "test_sk");

    let _agent = world.start();
    for (destination, key, status) in [
        ("charges", "good=", "SENT"),
        ("charges", "declined", "FAILED"),
        ("charges", "unlisted", "ERROR"),
        ("refunds", "pk1", "SENT"),
    ] {
        let id = insert(&world, destination, key, &json!({"amount": 1000}));
        wait_for_status(&world, &id, status);
    }
    assert_eq!(receiver.bodies(), [r#"{"amount":1000}"#; 4]);
}
