//! Turns a Kafka record into a message.
//!
//! The value must name its `dedup_key`. A record's key is often shared by many events, a repeated
//! event gets a new offset, and a re-created topic reuses offsets, so none of those identifies an
//! event.

use std::panic::{AssertUnwindSafe, catch_unwind};

use onceward_bridge::body::{self, Parsed};
use rdkafka::Message;
use rdkafka::message::{Headers, OwnedMessage};

pub const TRACEPARENT: &str = "traceparent";

pub fn parse(record: &OwnedMessage) -> Parsed {
    let value = record
        .payload()
        .ok_or("the record is a tombstone, which neither sends nor cancels a message")?;
    let mut message = body::parse(value)?;

    if message.traceparent.is_none() {
        message.traceparent = traceparent_header(record).map(str::to_owned);
    }
    Ok(message)
}

fn traceparent_header(record: &OwnedMessage) -> Option<&str> {
    let headers = record.headers()?;
    let last = || {
        headers
            .iter()
            .filter(|header| header.key.eq_ignore_ascii_case(TRACEPARENT))
            .last()
    };

    // rdkafka panics on a header name that is not UTF-8. Such a record must not block its
    // partition.
    let header = catch_unwind(AssertUnwindSafe(last)).ok()??;
    str::from_utf8(header.value?)
        .ok()
        .filter(|text| is_traceparent(text))
}

/// Whether `text` has the four hexadecimal fields of W3C Trace Context.
pub fn is_traceparent(text: &str) -> bool {
    text.split('-').map(str::len).eq([2, 32, 16, 2])
        && text
            .bytes()
            .all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f' | b'-'))
}
