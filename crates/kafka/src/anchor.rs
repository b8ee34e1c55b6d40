//! Detects a partition that has lost its end, and has grown again.
//!
//! Kafka does not sync its log, so a broker's power cut can drop records that the group has
//! consumed. New records then reuse their offsets. Once they pass the committed offset, it is in
//! range again, and continuing there would skip them.
//!
//! Each commit therefore names the last record that was consumed. The partition was rewritten if
//! another record has that offset later, or if a committed record lies between it and the committed
//! offset, where there were only aborted records and transaction markers.
//!
//! Reused offsets go unnoticed if retention or compaction has deleted the last consumed record, or
//! if a transaction marker now has its offset. They also go unnoticed in a partition without an
//! anchor: one that has had no record since `init`, since the group's offsets were reset, or since
//! an upgrade from a release that stored no anchors.

use std::collections::BTreeMap;

use rdkafka::Message;
use serde::{Deserialize, Serialize};

/// The anchor of each partition.
pub type Anchors = BTreeMap<i32, Anchor>;

/// The offset and digest of a record. Brokers store it in a committed offset's metadata, so later
/// releases must compute the same digest.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub struct Anchor {
    pub offset: i64,
    digest: u32,
}

impl Anchor {
    pub fn of(record: &impl Message) -> Self {
        // FNV-1a. It includes the timestamp, so that the same event differs when it is published
        // again.
        let time = record.timestamp().to_millis().unwrap_or(0).to_be_bytes();
        let bytes = time.iter().chain(record.payload().unwrap_or_default());
        let digest = bytes.fold(0x811c_9dc5_u32, |digest, byte| {
            (digest ^ u32::from(*byte)).wrapping_mul(0x0100_0193)
        });

        Self {
            offset: record.offset(),
            digest,
        }
    }
}

/// What the group knows of a partition: its last record, and the offset at which it continues.
#[derive(Clone, Copy)]
pub struct Consumed {
    pub last: Anchor,
    pub next: i64,
}

impl Consumed {
    /// Whether `found`, a committed record at the anchor or after it, proves that the partition was
    /// rewritten. A missing anchor proves nothing, because compaction leaves such gaps.
    pub fn is_contradicted_by(self, found: Anchor) -> bool {
        found.offset < self.next && found != self.last
    }

    /// Whether all records after `found` are new to the group.
    pub fn ends_with(self, found: Anchor) -> bool {
        found.offset + 1 >= self.next
    }
}
