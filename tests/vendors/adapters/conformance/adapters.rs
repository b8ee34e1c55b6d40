//! The adapters under test. A new adapter adds its settings and sample responses here.

use serde_json::{Value, json};

use super::server::Request;
use super::{HEADER_SECRET, ID, RECIPIENT, TEXT};

/// One adapter and how its far end speaks.
pub struct Adapter {
    pub name: &'static str,
    pub settings: &'static str,
    pub payload: fn() -> Value,
    /// Status and body of each meaning; every body repeats a number, which no reply may do.
    pub accepted: (u16, Value),
    pub vendor_ref: Option<&'static str>,
    pub rejected: (u16, Value),
    /// None if the vendor does not document that a 429 sends nothing.
    pub throttled: Option<(u16, Value)>,
    /// Where the reference is found in a request.
    pub reference: fn(&Request) -> String,
}

const PLAIN_HTTP: &str = "
type = 'http'
headers = { Authorization = 'file:header' }
rejected = { status = [400, 422] }
";

const RULED_HTTP: &str = r#"
type = "http"
headers = { X-Api-Key = "file:header" }
reference_header = ""
idempotency_header = "Idempotency-Key"
content_type = "application/json; charset=utf-8"
body = '{"ref":"{{ message_id }}","to":{{ recipient }},"text":"** {{ payload.text }} **"}'
accepted = { status = ["2xx"], json = "/result/code", equals = [0] }
rejected = { status = ["2xx"], json = "/result/code", equals = [40] }
not_sent = { status = [429], json = "/result/code", equals = [29] }
vendor_ref = "/result/id"
"#;

const BIZPPURIO: &str = "
type = 'bizppurio'
account = 'branch01'
password = 'file:password'
from = '0212345678'
reports = 'off'
";

const TWILIO: &str = "
type = 'twilio'
account_sid = 'AC00000000000000000000000000000000'
auth_token = 'file:password'
from = '+12025550100'
reports = { callback_url = 'https://shop.example/hook' }
";

fn json_field(request: &Request, pointer: &str) -> String {
    let body: Value = serde_json::from_slice(&request.body).expect("a JSON body");
    body.pointer(pointer)
        .and_then(Value::as_str)
        .unwrap_or_default()
        .to_owned()
}

pub fn adapters() -> Vec<Adapter> {
    let free_text = format!("{RECIPIENT} {TEXT} {HEADER_SECRET}");
    let header = |request: &Request| request.header("x-reference").unwrap_or_default().to_owned();
    vec![
        Adapter {
            name: "http",
            settings: PLAIN_HTTP,
            payload: || json!({ "text": TEXT }),
            accepted: (202, json!({ "note": free_text })),
            vendor_ref: None,
            rejected: (422, json!({ "note": free_text })),
            throttled: Some((429, json!({ "note": free_text }))),
            reference: header,
        },
        Adapter {
            name: "http with template and rules",
            settings: RULED_HTTP,
            payload: || json!({ "text": TEXT }),
            accepted: (
                200,
                json!({"result": {"code": 0, "id": "v-1"}, "note": free_text}),
            ),
            vendor_ref: Some("v-1"),
            rejected: (200, json!({"result": {"code": "40"}, "note": free_text})),
            throttled: Some((429, json!({"result": {"code": 29}, "note": free_text}))),
            reference: |request| {
                let body: Value = serde_json::from_slice(&request.body).expect("a JSON body");
                assert_eq!(body["text"], format!("** {TEXT} **"));
                assert_eq!(request.header("idempotency-key"), Some(ID));
                body["ref"].as_str().unwrap_or_default().to_owned()
            },
        },
        Adapter {
            name: "solapi",
            settings: crate::adapters::SOLAPI.keys,
            payload: || json!({ "text": TEXT }),
            accepted: (
                200,
                json!({"messageList": [{"messageId": "M1", "statusCode": "2000"}], "note": free_text}),
            ),
            vendor_ref: Some("M1"),
            rejected: (
                200,
                json!({"failedMessageList": [{"statusCode": "1011", "statusMessage": free_text}]}),
            ),
            throttled: None,
            reference: |request| json_field(request, "/messages/0/customFields/ow"),
        },
        Adapter {
            name: "nhn",
            settings: crate::adapters::NHN.keys,
            payload: || json!({ "text": TEXT }),
            accepted: (
                200,
                json!({
                    "header": {"resultCode": 0, "resultMessage": free_text},
                    "body": {"data": {"requestId": "R1", "sendResultList": [{"resultCode": 0}]}},
                }),
            ),
            vendor_ref: Some("R1"),
            rejected: (
                200,
                json!({"header": {"resultCode": -2019, "resultMessage": free_text}}),
            ),
            throttled: None,
            reference: |request| json_field(request, "/senderGroupingKey"),
        },
        Adapter {
            name: "twilio",
            settings: TWILIO,
            payload: || json!({ "text": TEXT }),
            accepted: (
                201,
                json!({"sid": "SM1", "status": "queued", "body": free_text}),
            ),
            vendor_ref: Some("SM1"),
            rejected: (400, json!({"code": 21211, "message": free_text})),
            throttled: Some((429, json!({"code": 20429, "message": free_text}))),
            reference: |request| {
                let form: Value = onceward_wire::Head::form(&request.body).collect();
                form["StatusCallback"]
                    .as_str()
                    .unwrap_or_default()
                    .replace("https://shop.example/hook?id=", "")
            },
        },
        Adapter {
            name: "bizppurio",
            settings: BIZPPURIO,
            payload: || json!({"type": "sms", "content": {"sms": {"message": TEXT}}}),
            accepted: (
                200,
                json!({"code": 1000, "description": free_text, "refkey": ID, "messagekey": "k#1"}),
            ),
            vendor_ref: Some("k#1"),
            rejected: (
                400,
                json!({"code": "2000", "description": free_text, "refkey": ID}),
            ),
            throttled: Some((
                429,
                json!({"code": 5002, "description": free_text, "refkey": ID}),
            )),
            reference: |request| {
                let body: Value = serde_json::from_slice(&request.body).expect("a JSON body");
                assert_eq!(request.path, "/v3/message");
                body["refkey"].as_str().unwrap_or_default().to_owned()
            },
        },
    ]
}
