//! Twilio's Messages API, with signed status callbacks.

use std::net::IpAddr;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use onceward_wire::{Answer, Head};
use ring::hmac;
use serde_json::{Value, json};

use super::account::{Account, Delivery, Record, Request};
use super::{Protocol, Refusal, is_digits, number, passes, require, text};
use crate::message::Message;
use crate::webhook::Post;

pub(super) struct Twilio;

impl Protocol for Twilio {
    fn name(&self) -> &'static str {
        "twilio"
    }

    fn is_authorized(&self, head: &Head, account: &Account) -> bool {
        login(head).is_some_and(|(sid, token)| {
            head.path().split('/').nth(3) == Some(&sid) && account.accepts_login(&sid, &token)
        })
    }

    /// A request without a callback has no message id, so the ledger counts it under its recipient
    /// and text.
    fn read(&self, request: &Request) -> Message {
        let fields = request.fields();
        let (_, query) = text(&fields["StatusCallback"])
            .split_once('?')
            .unwrap_or_default();
        let id = Head::form(query.as_bytes())
            .find(|(name, _)| name == "id")
            .map(|(_, id)| id.into_owned());

        let recipient = text(&fields["To"]).to_owned();
        Message {
            id: id.unwrap_or_else(|| format!("{recipient} {}", text(&fields["Body"]))),
            recipient,
            ..Message::default()
        }
    }

    fn validate(&self, request: &Request, account: &Account) -> Result<(), Refusal> {
        let fields = request.fields();
        let is_send_path = endpoint(&request.head) == "Messages.json";
        let has_recipient = text(&fields["To"]).strip_prefix('+').is_some_and(is_digits);
        let has_sender = fields["From"].is_string() || fields["MessagingServiceSid"].is_string();
        let length = text(&fields["Body"]).encode_utf16().count();

        require(is_send_path, Refusal::Code(20404))?;
        require(has_recipient, Refusal::Invalid)?;
        require(has_sender, Refusal::Code(21603))?;
        require((1..=1600).contains(&length), Refusal::Code(21617))?;
        require(!account.has_opted_out(text(&fields["To"])), Refusal::OptOut)
    }

    fn accepted(&self, record: &Record) -> Answer {
        Answer::json(201, resource(record, Delivery::Open).to_string())
    }

    fn refused(&self, refusal: &Refusal) -> Answer {
        let (status, code) = match refusal {
            Refusal::Invalid => (400, 21211),
            Refusal::Login => (401, 20003),
            Refusal::Rate => (429, 20429),
            Refusal::Credit => (400, 10001),
            Refusal::OptOut => (400, 21610),
            Refusal::Server => (500, 20500),
            Refusal::Code(20404) => (404, 20404),
            Refusal::Code(code) => (400, *code),
        };
        let body = json!({"code": code, "message": "refused", "status": status});
        Answer::json(status, body.to_string())
    }

    fn query(&self, head: &Head, account: &Account) -> Option<Answer> {
        let body = match endpoint(head) {
            "Balance.json" => {
                json!({"balance": format!("{}.00", account.state().balance), "currency": "USD"})
            }
            "Messages.json" => self.list(head, account),
            other => {
                let serial = other
                    .strip_prefix("Messages/SM")?
                    .strip_suffix(".json")?
                    .parse()
                    .ok();
                let records = account.search(self.name(), |record| Some(record.serial) == serial);
                match records.first() {
                    Some(record) => resource(record, record.delivery()),
                    None => return Some(self.refused(&Refusal::Code(20404))),
                }
            }
        };
        Some(Answer::json(200, body.to_string()))
    }

    /// The signed status callback. The request names its URL, so only loopback addresses are
    /// called. `Options::webhook` stands in for a reverse proxy.
    fn webhook(&self, record: &Record, account: &Account) -> Option<Post> {
        let request = record.request.fields();
        let public_url = request["StatusCallback"].as_str()?;
        let url = match &account.webhook {
            Some(url) => format!("{url}?{}", public_url.split_once('?').unwrap_or_default().1),
            None if is_loopback(public_url) => public_url.to_owned(),
            None => return None,
        };

        let (account_sid, token) = login(&record.request.head)?;
        let (status, error) = status(record.result);
        let mut fields = vec![
            ("To", record.message.recipient.clone()),
            ("MessageStatus", status.to_owned()),
            ("MessageSid", sid(record)),
            ("AccountSid", account_sid),
        ];
        if let Some(code) = error {
            fields.push(("ErrorCode", code.to_string()));
        }
        let body = form_urlencoded::Serializer::new(String::new())
            .extend_pairs(&fields)
            .finish();

        // The signature covers the public URL and the sorted fields.
        fields.sort();
        let mut signed = public_url.to_owned();
        for (name, value) in &fields {
            signed.push_str(name);
            signed.push_str(value);
        }
        let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, token.as_bytes());
        let signature = BASE64.encode(hmac::sign(&key, signed.as_bytes()));

        let content_type = "application/x-www-form-urlencoded".to_owned();
        let headers = vec![
            ("Content-Type", content_type),
            ("X-Twilio-Signature", signature),
        ];
        Some(Post {
            url,
            headers,
            body,
            chunked: false,
        })
    }
}

impl Twilio {
    fn list(&self, head: &Head, account: &Account) -> Value {
        let records = account.search(self.name(), |record| {
            passes(head, "To", &record.message.recipient)
        });

        let page = number(head, "Page", 0);
        let mut pages = records
            .chunks(number(head, "PageSize", 50).clamp(1, 1000))
            .skip(page);
        let rows: Value = pages
            .next()
            .unwrap_or_default()
            .iter()
            .map(|record| resource(record, record.delivery()))
            .collect();

        let next = pages.next().map(|_| {
            let mut query = form_urlencoded::Serializer::new(String::new());
            query.extend_pairs(head.parameters().filter(|(name, _)| name != "Page"));
            format!("{}?{}&Page={}", head.path(), query.finish(), page + 1)
        });
        json!({"messages": rows, "page": page, "next_page_uri": next})
    }
}

/// The account SID and the token.
fn login(head: &Head) -> Option<(String, String)> {
    let encoded = head.header("Authorization")?.strip_prefix("Basic ")?;
    let text = String::from_utf8(BASE64.decode(encoded).ok()?).ok()?;
    let (sid, token) = text.split_once(':')?;
    Some((sid.to_owned(), token.to_owned()))
}

/// The path after the account SID.
fn endpoint(head: &Head) -> &str {
    head.path().splitn(5, '/').nth(4).unwrap_or_default()
}

fn is_loopback(url: &str) -> bool {
    let uri: ureq::http::Uri = url.parse().unwrap_or_default();
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    uri.scheme_str() == Some("http")
        && (host == "localhost"
            || host
                .parse()
                .is_ok_and(|address: IpAddr| address.is_loopback()))
}

fn sid(record: &Record) -> String {
    format!("SM{:032}", record.serial)
}

fn status(delivery: Delivery) -> (&'static str, Option<u16>) {
    match delivery {
        Delivery::Open => ("queued", None),
        Delivery::Delivered | Delivery::ByFallback => ("delivered", None),
        Delivery::NoSuchNumber => ("undelivered", Some(30005)),
        Delivery::NoCredit => ("failed", Some(30002)),
        Delivery::Code(code) => ("undelivered", Some(code)),
    }
}

fn resource(record: &Record, delivery: Delivery) -> Value {
    let (status, error) = status(delivery);
    let request = record.request.fields();
    json!({
        "sid": sid(record), "status": status, "error_code": error, "direction": "outbound-api",
        "to": request["To"], "from": request["From"], "body": request["Body"],
        "date_created": record.created.strftime("%a, %d %b %Y %H:%M:%S +0000").to_string(),
    })
}
