//! The files in `examples/destinations`, with only their hosts replaced, against `signers.py`.

use std::fs::{File, read_to_string};

use regex_lite::Regex;
use serde_json::{Value, json};

use super::receiver::Daemon;
use super::{wait_for_status, wait_until_denied, write_secret};
use crate::support::{World, manual, programs, wait};

/// Both are base64, as Popbill's keys are.
const KEY: &str = "aW52ZW50ZWQga2V5Lys/Pw==";
const WRONG_KEY: &str = "YW5vdGhlciBrZXk=";
const TEXT: &str = "예약 1+1 \"확인\" & 50% https://shop.example/o?a=1";

struct Vendor {
    world: World,
    secret_file: String,
    _mock: Daemon,
}

impl Vendor {
    fn new(file: &str) -> Self {
        let world = World::new();
        let mock = Daemon::spawn(
            programs::command("python3")
                .arg(manual::path("tests/vendors/http_destination/signers.py"))
                .env("KEY", KEY)
                .stdout(File::create(world.path("mock")).unwrap()),
        );
        let printed = || read_to_string(world.path("mock")).unwrap();
        wait("the mock listens", || printed().ends_with('\n'));
        let host = printed().trim().to_owned();

        let text = read_to_string(manual::path(&format!("examples/destinations/{file}"))).unwrap();
        let text = Regex::new(r#"url = "https://[^/]+"#)
            .unwrap()
            .replace_all(&text, format!("url = \"http://{host}"))
            .replace(
                r#""sns." ~ region ~ ".amazonaws.com""#,
                &format!("{host:?}"),
            );
        let socket = world.path("socket");
        world.write(
            "onceward.toml",
            &format!("[agent]\nstate_dir = 'state'\n[listen]\nsocket = {socket:?}\n{text}"),
        );

        let secret_file = Regex::new(r#""file:([^"]+)""#).unwrap();
        let secret_file = secret_file.captures(&text).unwrap()[1].to_owned();
        write_secret(&world, &secret_file, KEY);
        Self {
            world,
            secret_file,
            _mock: mock,
        }
    }

    fn insert(&self, payload: &Value) -> String {
        let key = fastrand::u64(..).to_string();
        let columns = [("kind", "'REFUND'"), ("payload", &format!("'{payload}'"))];
        self.world.insert_with(&key, &columns)
    }

    fn send(&self, payload: &Value, status: &str) {
        wait_for_status(&self.world, &self.insert(payload), status);
    }

    fn use_wrong_key(&self) {
        write_secret(&self.world, &self.secret_file, WRONG_KEY);
        self.world.exits(0, &["reload"]);
    }

    /// The recipient and the text of each accepted message.
    fn received(&self) -> Vec<[String; 2]> {
        let printed = read_to_string(self.world.path("mock")).unwrap();
        let lines = printed.lines().skip(1);
        Vec::from_iter(lines.map(|line| serde_json::from_str(line).unwrap()))
    }
}

fn sends_texts(file: &str, to: &str) {
    let vendor = Vendor::new(file);
    let _agent = vendor.world.start();

    let texts = [TEXT.to_owned(), TEXT.repeat(3)];
    for text in &texts {
        vendor.send(&json!({"text": text}), "SENT");
    }
    vendor.send(&json!({"text": "refuse"}), "ERROR");

    vendor.use_wrong_key();
    let waiting = vendor.insert(&json!({"text": TEXT}));
    wait_until_denied(&vendor.world);
    wait_for_status(&vendor.world, &waiting, "PENDING");

    assert_eq!(vendor.received(), texts.map(|text| [to.to_owned(), text]));
}

#[test]
#[ignore = "needs tests/requirements.txt"]
fn popbill_logs_in_as_its_sdk_does() {
    sends_texts("popbill.toml", "01000000001");
}

#[test]
#[ignore = "needs tests/requirements.txt"]
fn amazon_sns_is_signed_as_botocore_does() {
    sends_texts("amazon-sns.toml", "+821000000001");
}

#[test]
#[ignore = "needs tests/requirements.txt"]
fn infobank_logs_in_with_headers() {
    sends_texts("infobank-omni.toml", "01000000001");
}

#[test]
#[ignore = "needs tests/requirements.txt"]
fn gabia_gets_its_token_inside_basic() {
    sends_texts("gabia.toml", "01000000001");
}

#[test]
#[ignore = "needs tests/requirements.txt"]
fn inicis_refunds_in_full_or_in_part_and_no_refusal_is_repeated() {
    let vendor = Vendor::new("kg-inicis.toml");
    let _agent = vendor.world.start();

    let full = json!({"type": "Refund", "msg": TEXT});
    let part = json!({"type": "PartialRefund", "msg": TEXT, "price": 3000, "confirmPrice": 7000});
    vendor.send(&full, "SENT");
    vendor.send(&part, "SENT");
    vendor.send(&json!({"type": "PartialRefund", "msg": TEXT}), "PARKED");

    vendor.use_wrong_key();
    vendor.send(&full, "ERROR");
    assert_eq!(vendor.received(), [["01000000001", TEXT]; 2]);
}
