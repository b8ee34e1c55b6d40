//! Solapi's API. The responses are complete enough for its official Python SDK to parse.

use jiff::{SignedDuration, Timestamp};
use onceward_wire::{Answer, Head};
use ring::{digest, hmac};
use serde_json::{Value, json};

use super::account::{Account, Delivery, Record, Request};
use super::{Protocol, Refusal, fits, is_digits, number, require, text};
use crate::message::Message;
use crate::webhook::Post;

const CLOCK_SKEW_MAX: SignedDuration = SignedDuration::from_mins(15);

pub(super) struct Solapi;

impl Protocol for Solapi {
    fn name(&self) -> &'static str {
        "solapi"
    }

    fn is_authorized(&self, head: &Head, account: &Account) -> bool {
        let Some(header) = head
            .header("Authorization")
            .and_then(|header| header.strip_prefix("HMAC-SHA256 "))
        else {
            return false;
        };
        let Some((key, secret)) = &account.login else {
            return true;
        };

        // The official SDKs capitalize the names differently.
        let field = |wanted: &str| {
            let mut fields = header
                .split(',')
                .filter_map(|field| field.trim().split_once('='));
            fields
                .find(|(name, _)| name.eq_ignore_ascii_case(wanted))
                .map_or("", |(_, value)| value)
        };

        let signed = [field("date"), field("salt")].concat();
        let signing_key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
        let signature = hmac::sign(&signing_key, signed.as_bytes());

        field("apiKey") == key
            && field("signature") == hex::encode(signature)
            && (12..=64).contains(&field("salt").len())
            && field("date")
                .parse()
                .is_ok_and(|date| Timestamp::now().duration_since(date).abs() < CLOCK_SKEW_MAX)
    }

    fn read(&self, request: &Request) -> Message {
        let message = &request.fields()["messages"][0];
        Message {
            id: text(&message["customFields"]["ow"]).into(),
            recipient: text(&message["to"]).into(),
            ..Message::default()
        }
    }

    fn validate(&self, request: &Request, account: &Account) -> Result<(), Refusal> {
        let message = &request.fields()["messages"][0];
        let body = &message["text"];
        let subject = &message["subject"];
        let kakao = &message["kakaoOptions"];

        let has_content = match text(&message["type"]) {
            "ATA" => kakao["pfId"].is_string() && kakao["templateId"].is_string(),
            "SMS" if !matches!(text(&message["country"]), "" | "82") => body.is_string(),
            "SMS" => fits(body, 90) && subject.is_null(),
            "LMS" | "" => fits(body, 2000) && (subject.is_null() || fits(subject, 40)),
            _ => false,
        };
        let has_numbers = is_digits(text(&message["to"])) && is_digits(text(&message["from"]));
        let is_send_path = request.head.path() == "/messages/v4/send-many/detail";
        require(is_send_path && has_content && has_numbers, Refusal::Invalid)?;

        let is_advertising = text(body).starts_with("(광고)");
        let is_blocked = is_advertising && account.has_opted_out(text(&message["to"]));
        require(!is_blocked, Refusal::OptOut)
    }

    fn accepted(&self, record: &Record) -> Answer {
        let mut body = json!({"failedMessageList": [], "groupInfo": group(0)});
        if record.request.fields()["showMessageList"] == true {
            body["messageList"] = json!([{"messageId": id(record), "statusCode": "2000", "statusMessage": "accepted"}]);
        }
        Answer::json(200, body.to_string())
    }

    fn refused(&self, refusal: &Refusal) -> Answer {
        let error = |status, code| {
            let body = json!({"errorCode": code, "errorMessage": "refused"});
            Answer::json(status, body.to_string())
        };

        let code = match refusal {
            Refusal::Login => return error(403, "SignatureDoesNotMatch"),
            Refusal::Rate => return error(429, "TooManyRequests"),
            Refusal::Server => return error(500, "InternalError"),
            Refusal::Invalid => 1011,
            Refusal::Credit => 1030,
            Refusal::OptOut => 1061,
            Refusal::Code(code) => *code,
        };

        let failed = json!({
            "messageId": "M4V0", "statusCode": code.to_string(), "statusMessage": "refused",
            "to": "", "from": "", "type": "SMS", "country": "82", "accountId": "sandbox",
        });
        let body = json!({"failedMessageList": [failed], "groupInfo": group(1)});
        Answer::json(200, body.to_string())
    }

    fn query(&self, head: &Head, account: &Account) -> Option<Answer> {
        let body = match head.path() {
            "/cash/v1/balance" => json!({"balance": account.state().balance, "point": 0}),
            "/iam/v1/black" => page(
                head,
                "blackList",
                &account.state().opt_outs,
                |entry| json!({"type": "DENIAL", "recipientNumber": entry.number, "dateCreated": entry.since.to_string()}),
            ),
            "/messages/v4/list" | "/messages/v4/list-old" => {
                let records = account.search(self.name(), filter(head));
                page(head, "messageList", &records, |record| {
                    (id(record), row(record, record.delivery()))
                })
            }
            _ => return None,
        };
        Some(Answer::json(200, body.to_string()))
    }

    fn webhook(&self, record: &Record, account: &Account) -> Option<Post> {
        let url = account.webhook.as_ref()?;
        let body = json!([{"data": row(record, record.result)}]);
        let mut post = Post::json(url, &body);

        let hash = digest::digest(
            &digest::SHA1_FOR_LEGACY_USE_ONLY,
            account.state().webhook_secret.as_bytes(),
        );
        post.headers.push(("X-Solapi-Secret", hex::encode(hash)));
        Some(post)
    }
}

fn id(record: &Record) -> String {
    format!("M4V{}", record.serial)
}

fn filter(head: &Head) -> impl Fn(&Record) -> bool {
    let ids = head
        .parameters()
        .filter(|(name, _)| name == "messageId" || name == "messageIds");
    let serials: Vec<Option<u64>> = ids
        .map(|(_, id)| id.strip_prefix("M4V")?.parse().ok())
        .collect();

    let time = |name| head.parameter(name)?.parse::<Timestamp>().ok();
    let period =
        time("startDate").unwrap_or(Timestamp::MIN)..=time("endDate").unwrap_or(Timestamp::MAX);
    let to = head.parameter("to");

    move |record| {
        (serials.is_empty() || serials.contains(&Some(record.serial)))
            && to.as_ref().is_none_or(|to| *to == record.message.recipient)
            && period.contains(&record.created)
    }
}

fn page<T, Row>(head: &Head, name: &str, all: &[T], row: impl Fn(&T) -> Row) -> Value
where
    Value: FromIterator<Row>,
{
    let start = number(head, "startKey", 0).min(all.len());
    let limit = number(head, "limit", 20).min(500);
    let rows: Value = all[start..].iter().take(limit).map(row).collect();
    let end = start + limit;
    let next_key = (end < all.len()).then(|| end.to_string());
    json!({name: rows, "limit": limit, "nextKey": next_key})
}

fn row(record: &Record, delivery: Delivery) -> Value {
    let code = match delivery {
        Delivery::Open => 3000,
        Delivery::Delivered | Delivery::ByFallback => 4000,
        Delivery::NoSuchNumber => 3032,
        Delivery::NoCredit => 2230,
        Delivery::Code(code) => code,
    };

    let mut row = record.request.fields()["messages"][0].take();
    row["messageId"] = id(record).into();
    row["statusCode"] = code.to_string().into();
    row["replacement"] = (delivery == Delivery::ByFallback).into();
    row["dateCreated"] = format!("{:.3}", record.created).into();
    row
}

/// The group that Solapi creates for each request. It has one message.
fn group(failed: u8) -> Value {
    let cash = json!({"requested": 0, "replacement": 0, "refund": 0, "sum": 0});
    let count = json!({
        "total": 1, "registeredFailed": failed, "registeredSuccess": 1 - failed,
        "sentTotal": 0, "sentSuccess": 0, "sentPending": 0, "sentReplacement": 0, "refund": 0,
    });
    json!({
        "groupId": "G4V0", "accountId": "sandbox", "masterAccountId": null, "apiVersion": "4", "status": "SENDING",
        "count": count, "countForCharge": {}, "balance": cash, "point": cash, "price": {}, "app": {}, "log": [],
        "allowDuplicates": false, "isRefunded": false, "dateCreated": null, "dateUpdated": null,
    })
}
