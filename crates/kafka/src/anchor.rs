//! Detects a partition that has lost its end, and has grown again.
//!
//! Kafka does not sync its log, so a broker's power cut can drop records that the group has consumed. New records then reuse their
//! offsets. Once they pass the committed offset, it is in range again, and continuing there would skip them.
//!
//! Each commit therefore names the last record that was consumed. If another record has that offset later, the partition was rewritten.

use std::collections::BTreeMap;

use rdkafka::Message;
use serde::{Deserialize, Serialize};

/// By partition.
pub type Anchors = BTreeMap<i32, Anchor>;

/// Brokers store it in an offset's metadata, so later releases must compute the same digest.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub struct Anchor {
    pub offset: i64,
    digest: u32,
}

impl Anchor {
    pub fn of(record: &impl Message) -> Self {
        // FNV-1a. With the record's time, so that the same event differs when it is published again.
        let time = record.timestamp().to_millis().unwrap_or(0).to_be_bytes();
        let bytes = time.iter().chain(record.payload().unwrap_or_default());
        let digest =
            bytes.fold(0x811c_9dc5_u32, |digest, byte| (digest ^ u32::from(*byte)).wrapping_mul(0x0100_0193));
        Self { offset: record.offset(), digest }
    }

    /// `found` is the first record at this offset or after it. A later one proves nothing, because compaction leaves such gaps.
    pub fn is_contradicted_by(self, found: Self) -> bool {
        found.offset == self.offset && found.digest != self.digest
    }
}
