//! Parses BizPpurio's delivery reports. Keys are upper case in webhooks and lower case when polled,
//! and values are strings or numbers. The recipient is not read.

use serde_json::Value;

use super::report_codes;
use crate::adapters::short_text;
use crate::base::json;
use crate::model::fingerprint;
use crate::model::message::MessageId;
use crate::model::reason::ReasonCode;
use crate::model::reports::{Progress, VendorReport};

/// Parses a webhook body with one report or a list. `None` if it is not JSON.
pub(crate) fn read_all(body: &[u8]) -> Option<Vec<VendorReport>> {
    Some(match json::strict(body)? {
        Value::Array(items) => items.iter().map(read).collect(),
        item => vec![read(&item)],
    })
}

/// Parses one report. An unreadable report is kept as uncertain, so that an operator can see it.
pub(super) fn read(value: &Value) -> VendorReport {
    let ids = VendorReport {
        message_id: field(value, "refkey").map(MessageId::new),
        vendor_ref: field(value, "cmsgid"),
        ..VendorReport::default()
    };

    let (Some(msgid), Some(code)) = (msgid(value), field(value, "result")) else {
        let item = format!(
            "unreadable/{}",
            fingerprint::of_parts("", "", &value.to_string())
        );
        return VendorReport {
            item,
            text: ReasonCode::UnknownReport.with("unreadable report: ask the vendor"),
            ..ids
        };
    };

    let known = report_codes::look_up(&code);
    let media = field(value, "media").unwrap_or_default();
    let text = match known {
        Some(row) => row.reason(),
        None => ReasonCode::UnknownReport.with("unrecognised code: ask the vendor"),
    };

    VendorReport {
        // Each fallback channel has its own report, and an uncertain result is followed by a second
        // one.
        item: format!("{msgid}/{media}/{code}"),
        progress: known.map_or(Progress::Uncertain, |row| row.progress(&media)),
        text,
        code: Some(code),
        account_trouble: known.is_some_and(|row| row.is_account_trouble()),
        opt_out: known.and_then(|row| row.opt_out()),
        ..ids
    }
}

/// The vendor's id by which a report is confirmed.
pub(super) fn msgid(value: &Value) -> Option<String> {
    field(value, "msgid")
}

fn field(value: &Value, name: &str) -> Option<String> {
    let (_, value) = value
        .as_object()?
        .iter()
        .find(|(key, _)| key.eq_ignore_ascii_case(name))?;
    short_text(value)
}

#[cfg(test)]
mod tests {
    use super::read_all;
    use crate::model::reports::Delivery;

    #[test]
    fn both_ways_say_the_same_and_what_cannot_be_read_is_kept() {
        let read = |text: &str| read_all(text.as_bytes()).expect("JSON");
        let posted =
            r#"{"MSGID":"m1","REFKEY":"ow-1","MEDIA":"SMS","RESULT":"4100","PHONE":"01000000001"}"#;
        let fetched =
            r#"[{"msgid":"m1","refkey":"ow-1","media":"SMS","result":4100,"phone":"01000000001"}]"#;
        let [report] = &read(posted)[..] else {
            panic!("one report")
        };
        assert_eq!(read(fetched), std::slice::from_ref(report));
        assert_eq!(
            (report.item.as_str(), report.progress.delivery()),
            ("m1/SMS/4100", Some(Delivery::Delivered))
        );
        assert!(!format!("{report:?}").contains("0100000"));
        for (text, reference, delivery) in [
            (
                r#"{"MSGID":"m1","REFKEY":"ow-1","RESULT":"4410"}"#,
                "ow-1",
                Some(Delivery::Undelivered),
            ),
            (
                r#"{"MSGID":"m1","REFKEY":"ow-1","RESULT":"7305"}"#,
                "ow-1",
                None,
            ), // success uncertain
            (
                r#"{"MSGID":"m1","REFKEY":"ow-1","RESULT":"1000"}"#,
                "ow-1",
                None,
            ), // a code of answers, not of reports
            (
                r#"{"MSGID":"m1","RESULT":"4100"}"#,
                "",
                Some(Delivery::Delivered),
            ),
            (r#"{"REFKEY":"ow-1","RESULT":["4100"]}"#, "ow-1", None),
            ("7", "", None),
        ] {
            let [report] = &read(text)[..] else {
                panic!("one report: {text}")
            };
            assert_eq!(
                (
                    report.message_id.as_ref().map_or("", |id| id.as_str()),
                    report.progress.delivery()
                ),
                (reference, delivery),
                "{text}"
            );
        }
        assert_eq!(read_all(b"<html>"), None);
    }
}
