//! Copies records that can never be sent to TOPIC.parked, with the reason and their origin in
//! headers.

use std::collections::BTreeSet;

use rdkafka::Message;
use rdkafka::error::KafkaError;
use rdkafka::error::RDKafkaErrorCode::{MessageBatchTooLarge, MessageSizeTooLarge};
use rdkafka::message::{Header, OwnedHeaders, OwnedMessage};

use crate::error::{Result, cannot};
use crate::offsets::Offsets;
use crate::properties::Properties;
use crate::publisher::{Outgoing, Publisher};

/// The limit for a reason, and for the key and value of a record that is too large to park whole.
const EXCERPT_BYTES: usize = 1024;

pub struct Parker {
    publisher: Publisher,
    /// Partition and offset of records that are parked but not committed, so that retries of a
    /// batch do not park them again.
    uncommitted: BTreeSet<(i32, i64)>,
}

impl Parker {
    pub fn new(properties: &Properties, topic: String) -> Self {
        Self {
            publisher: Publisher::new(properties, topic),
            uncommitted: BTreeSet::new(),
        }
    }

    /// Parks a record, and returns once the broker has acknowledged the copy. Records go one at a
    /// time, because a broker rejects a batch as a whole.
    pub fn park(&mut self, record: &OwnedMessage, reason: &str) -> Result<()> {
        let partition = record.partition();
        let offset = record.offset();
        if self.uncommitted.contains(&(partition, offset)) {
            return Ok(());
        }

        let reason = &reason[..reason.floor_char_boundary(EXCERPT_BYTES)];
        let outcome = match self.publisher.publish([whole(record, reason)]) {
            Err(KafkaError::MessageProduction(MessageSizeTooLarge | MessageBatchTooLarge)) => {
                self.publisher.publish([truncated(record, reason)])
            }
            outcome => outcome,
        };
        let topic = &self.publisher.topic;
        outcome.map_err(cannot(format!("write an invalid record to {topic}")))?;

        eprintln!(
            "{topic}: parked offset {offset} of partition {partition}: {}",
            reason.escape_debug()
        );
        self.uncommitted.insert((partition, offset));
        Ok(())
    }

    /// Forgets the parked records that are now committed.
    pub fn forget_before(&mut self, committed: &Offsets) {
        self.uncommitted.retain(|(partition, offset)| {
            committed.get(partition).is_none_or(|next| offset >= next)
        });
    }
}

fn whole<'a>(record: &'a OwnedMessage, reason: &str) -> Outgoing<'a> {
    let headers = record.headers().cloned().unwrap_or_default();
    Outgoing {
        key: record.key(),
        value: record.payload(),
        headers: annotate(headers, record, reason),
    }
}

fn truncated<'a>(record: &'a OwnedMessage, reason: &str) -> Outgoing<'a> {
    let excerpt = |bytes: &'a [u8]| &bytes[..bytes.len().min(EXCERPT_BYTES)];
    let headers = OwnedHeaders::new().insert(Header {
        key: "x-truncated",
        value: Some("true"),
    });
    Outgoing {
        key: record.key().map(excerpt),
        value: record.payload().map(excerpt),
        headers: annotate(headers, record, reason),
    }
}

fn annotate(headers: OwnedHeaders, record: &OwnedMessage, reason: &str) -> OwnedHeaders {
    headers
        .insert(Header {
            key: "x-original-partition",
            value: Some(&record.partition().to_string()),
        })
        .insert(Header {
            key: "x-original-offset",
            value: Some(&record.offset().to_string()),
        })
        .insert(Header {
            key: "x-failure-reason",
            value: Some(reason),
        })
}
