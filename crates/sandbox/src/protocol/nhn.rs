//! NHN Cloud's SMS API v3.0 and Alimtalk API v2.3. Errors have status 200, and times are Korean.

use std::ops::RangeInclusive;

use jiff::civil::DateTime;
use jiff::tz::{Offset, offset};
use jiff::{SignedDuration, Timestamp};
use onceward_wire::{Answer, Head};
use serde_json::{Value, json};

use super::account::{Account, Delivery, OptOut, Record, Request};
use super::{Protocol, Refusal, fits, is_digits, number, require, text};
use crate::message::Message;
use crate::webhook::Post;

const KOREA: Offset = offset(9);

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Nhn {
    Sms,
    Alimtalk,
}

impl Protocol for Nhn {
    fn name(&self) -> &'static str {
        self.pick("nhn-sms", "nhn-alimtalk")
    }

    fn is_authorized(&self, head: &Head, account: &Account) -> bool {
        head.header("X-Secret-Key")
            .is_some_and(|secret| account.accepts_login(app_key(head), secret))
    }

    fn read(&self, request: &Request) -> Message {
        let fields = request.fields();
        Message {
            id: text(&fields["senderGroupingKey"]).into(),
            recipient: text(&fields["recipientList"][0]["recipientNo"]).into(),
            // The list that shows the message.
            kind: endpoint(&request.head)
                .replace("ad-", "")
                .replace("raw-", ""),
            ..Message::default()
        }
    }

    fn validate(&self, request: &Request, account: &Account) -> Result<(), Refusal> {
        let fields = request.fields();
        let to = &fields["recipientList"][0];
        let body = &fields["body"];
        let is_abroad = !matches!(text(&to["countryCode"]), "" | "82");

        let has_content = match (self, endpoint(&request.head)) {
            (Self::Sms, "sender/sms" | "sender/ad-sms") => is_abroad || fits(body, 90),
            (Self::Sms, "sender/mms" | "sender/ad-mms") => {
                !is_abroad && fits(body, 2000) && fits(&fields["title"], 40)
            }
            (Self::Alimtalk, "raw-messages") => {
                fields["templateCode"].is_string() && to["content"].is_string()
            }
            _ => false,
        };
        let has_sender = fields[self.pick("sendNo", "senderKey")].is_string();
        let has_recipient = is_digits(text(&to["recipientNo"]));
        require(has_content && has_sender && has_recipient, Refusal::Invalid)?;

        if endpoint(&request.head).contains("/ad-") {
            let body = text(body).replace(' ', "");
            let has_opt_out = body.contains("무료수신거부080") || body.contains("무료거부080");
            let is_labelled = body.starts_with("(광고)") && has_opt_out;
            require(is_labelled, Refusal::Code(-6003))?;

            let has_opted_out = account.has_opted_out(text(&to["recipientNo"]));
            require(!has_opted_out, Refusal::OptOut)?;
        }
        Ok(())
    }

    fn accepted(&self, record: &Record) -> Answer {
        answer(0, self.receipt(record.serial, 0))
    }

    fn refused(&self, refusal: &Refusal) -> Answer {
        let code = match refusal {
            Refusal::Rate => return Answer::text(429, "Too many requests.\n"),
            Refusal::Invalid => {
                let receipt = self.receipt(0, self.pick(-2019, -4019));
                return answer(self.pick(0, -1031), receipt);
            }
            Refusal::OptOut => return answer(0, self.receipt(0, -6001)),
            Refusal::Login => self.pick(-1000, -1001),
            Refusal::Credit => self.pick(-2052, -4005),
            Refusal::Server => -9999,
            Refusal::Code(code) => *code,
        };
        answer(code, json!({}))
    }

    fn query(&self, head: &Head, account: &Account) -> Option<Answer> {
        let body = match (self, endpoint(head)) {
            (_, "message-results") => self.results(head, account),
            (Self::Sms, "sender/sms" | "sender/mms") | (Self::Alimtalk, "messages") => {
                self.messages(head, account)
            }
            (Self::Sms, "blockservice/recipients") => {
                Some(json!({"body": {"data": page(head, &account.state().opt_outs, opt_out_row)}}))
            }
            (Self::Sms, other) => {
                let serial = other.strip_prefix("sender/sms/F")?.parse().ok();
                let record = account
                    .search(Self::Alimtalk.name(), |record| {
                        Some(record.serial) == serial
                    })
                    .pop()?;
                Some(
                    json!({"body": {"data": {"requestId": format!("F{}", record.serial), "msgStatus": "3", "resultCode": "1000"}}}),
                )
            }
            _ => return None,
        };

        match body {
            Some(body) => Some(answer(0, body)),
            None => Some(answer(self.pick(-1005, -4000), json!({}))),
        }
    }

    fn webhook(&self, record: &Record, account: &Account) -> Option<Post> {
        let url = account.webhook.as_ref()?;
        let hook = json!({
            self.pick("senderType", "kakaoMessageType"): self.pick("NORMAL_SMS", "ALIMTALK_NORMAL"),
            "requestId": record.serial.to_string(),
            "resultCode": self.code(record.result),
            "senderGroupingKey": record.message.id,
        });
        let body = json!({"event": "MESSAGE_RESULT_UPDATE", "appKey": app_key(&record.request.head), "hooks": [hook]});

        let mut post = Post {
            chunked: true,
            ..Post::json(url, &body)
        };
        let secret = account.state().webhook_secret.clone();
        post.headers.push(("X-Toast-Webhook-Signature", secret));
        Some(post)
    }
}

impl Nhn {
    fn pick<T>(self, sms: T, alimtalk: T) -> T {
        if self == Self::Sms { sms } else { alimtalk }
    }

    fn receipt(self, serial: u64, code: i32) -> Value {
        let id = serial.to_string();
        let results = json!([{"recipientSeq": 1, "resultCode": code}]);
        match self {
            Self::Sms => {
                json!({"body": {"data": {"requestId": id, "statusCode": "2", "sendResultList": results}}})
            }
            Self::Alimtalk => json!({"message": {"requestId": id, "sendResults": results}}),
        }
    }

    /// The period that a query asks for. None if it is missing, malformed or too long.
    fn period(self, head: &Head, name: &str, days_max: i64) -> Option<RangeInclusive<Timestamp>> {
        let format = self.pick("%Y-%m-%d %H:%M:%S", "%Y-%m-%d %H:%M");
        let time = |side: &str| {
            let text = head.parameter(&format!("{side}{name}"))?;
            KOREA
                .to_timestamp(DateTime::strptime(format, &*text).ok()?)
                .ok()
        };

        let start = time("start")?;
        let end = time("end")?;
        let length_max = SignedDuration::from_hours(24 * days_max);
        let is_valid = start <= end && end.duration_since(start) <= length_max;
        is_valid.then_some(start..=end)
    }

    fn results(self, head: &Head, account: &Account) -> Option<Value> {
        let period = self.period(head, "UpdateDate", self.pick(1, 30))?;
        let is_updated = |record: &Record| {
            period.contains(&record.finished) && record.delivery() != Delivery::Open
        };

        let rows = page(head, &account.search(self.name(), is_updated), |record| {
            let mut row = self.row(record);
            if row["resendStatus"] == "RSC05" {
                row["resendResultCode"] = Self::Sms.code(Delivery::NoSuchNumber).into();
            }
            if row["resendStatus"] == "RSC04" {
                row["resendRequestId"] = format!("F{}", record.serial).into();
            }
            row
        });

        Some(match self {
            Self::Sms => json!({"body": {"data": rows}}),
            Self::Alimtalk => json!({"messages": rows}),
        })
    }

    fn messages(self, head: &Head, account: &Account) -> Option<Value> {
        let period = self.period(head, "CreateDate", 30)?;
        let key = head.parameter("senderGroupingKey");
        let list = endpoint(head);
        let records = account.search(self.name(), |record| {
            key.as_ref().is_none_or(|key| *key == record.message.id)
                && record.message.kind == list
                && period.contains(&record.created)
        });

        let rows = page(head, &records, |record| {
            let mut row = self.row(record);
            row["senderGroupingKey"] = record.message.id.as_str().into();
            row[self.pick("msgStatus", "messageStatus")] = self.pick("3", "COMPLETED").into();
            row
        });

        Some(match self {
            Self::Sms => json!({"body": {"data": rows}}),
            Self::Alimtalk => json!({"messageSearchResultResponse": {"messages": rows}}),
        })
    }

    /// A row of `message-results`. For Alimtalk it has no grouping key.
    fn row(self, record: &Record) -> Value {
        let delivery = record.delivery();
        let mut row =
            json!({"requestId": record.serial.to_string(), "resultCode": self.code(delivery)});
        match self {
            Self::Sms => row["senderGroupingKey"] = record.message.id.as_str().into(),
            Self::Alimtalk => row["resendStatus"] = fallback_status(record, delivery).into(),
        }
        row
    }

    fn code(self, delivery: Delivery) -> Option<String> {
        let code = match delivery {
            Delivery::Open => return None,
            Delivery::Delivered => 1000,
            Delivery::ByFallback => self.pick(1000, 3019),
            Delivery::NoSuchNumber => self.pick(3001, 3008),
            // NHN bills afterwards. The nearest result is a blocked sender.
            Delivery::NoCredit => self.pick(3019, 1007),
            Delivery::Code(code) => code,
        };
        Some(code.to_string())
    }
}

fn fallback_status(record: &Record, delivery: Delivery) -> &'static str {
    let fields = record.request.fields();
    if fields["recipientList"][0]["resendParameter"]["isResend"] != true {
        return "RSC01";
    }

    match delivery {
        Delivery::Open | Delivery::Delivered => "RSC02",
        Delivery::ByFallback => "RSC04",
        _ => "RSC05",
    }
}

fn opt_out_row(entry: &OptOut) -> Value {
    let since = KOREA
        .to_datetime(entry.since)
        .strftime("%Y-%m-%d %H:%M:%S.0")
        .to_string();
    json!({"recipientNo": entry.number, "requestDate": since})
}

fn app_key(head: &Head) -> &str {
    head.path().split('/').nth(4).unwrap_or_default()
}

/// The path after the app key.
fn endpoint(head: &Head) -> &str {
    head.path().splitn(6, '/').nth(5).unwrap_or_default()
}

fn page<T>(head: &Head, all: &[T], row: impl Fn(&T) -> Value) -> Value {
    let size = number(head, "pageSize", 15).clamp(1, 1000);
    let index = number(head, "pageNum", 1).saturating_sub(1);
    let entries = all.chunks(size).nth(index).unwrap_or_default();
    entries.iter().map(row).collect()
}

fn answer(code: i32, mut body: Value) -> Answer {
    body["header"] = json!({"resultCode": code, "isSuccessful": code == 0});
    Answer::json(200, body.to_string())
}
