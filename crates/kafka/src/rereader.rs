//! Reads the last consumed records again, to compare them with their anchors. `anchor.rs` explains
//! why.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::KafkaError;
use rdkafka::{Message, Offset, TopicPartitionList};

use crate::anchor::{Anchor, Consumed};
use crate::error::{Error, Result, cannot};
use crate::group::POLL_TIMEOUT;
use crate::properties::{self, Properties};
use crate::settings::ConsumeSettings;

const TIMEOUT: Duration = Duration::from_secs(20);
/// How many partitions are read at once. Each keeps fetching its backlog until the last of its
/// round is compared.
const PARTITIONS_PER_ROUND: usize = 16;

/// A consumer that reads by assignment, without joining the group.
pub struct Rereader {
    consumer: BaseConsumer,
    topic: String,
}

impl Rereader {
    pub fn new(properties: &Properties, settings: &ConsumeSettings) -> Result<Self> {
        let mut config = properties.consumer(&settings.group);
        config
            .set("fetch.wait.max.ms", "10")
            .set("max.partition.fetch.bytes", "65536");
        config.set_log_level(RDKafkaLogLevel::Emerg); // the member reports the same errors

        Ok(Self {
            consumer: config.create().map_err(properties::unusable)?,
            topic: settings.topic.clone(),
        })
    }

    /// The partitions whose records contradict what was consumed. Each anchor's offset must be in
    /// range.
    pub fn contradicting(&self, partitions: &[(i32, Consumed)]) -> Result<Vec<i32>> {
        let mut found = Vec::new();
        for round in partitions.chunks(PARTITIONS_PER_ROUND) {
            self.assign(round)?;
            let outcome = self.compare(round.iter().copied().collect());
            self.assign(&[])?;
            found.extend(outcome?);
        }
        Ok(found)
    }

    fn assign(&self, partitions: &[(i32, Consumed)]) -> Result<()> {
        let mut list = TopicPartitionList::new();
        for (partition, consumed) in partitions {
            let offset = Offset::Offset(consumed.last.offset);
            list.add_partition_offset(&self.topic, *partition, offset)
                .expect("an offset is not negative");
        }

        self.consumer
            .assign(&list)
            .map_err(cannot("assign partitions"))
    }

    fn compare(&self, mut open: BTreeMap<i32, Consumed>) -> Result<Vec<i32>> {
        let deadline = Instant::now() + TIMEOUT;
        let mut contradicting = Vec::new();

        while !open.is_empty() {
            if Instant::now() > deadline {
                return Err(Error::Transient(
                    "cannot re-read the last consumed records".into(),
                ));
            }

            match self.consumer.poll(POLL_TIMEOUT) {
                Some(Ok(record)) => {
                    let Some(consumed) = open.get(&record.partition()).copied() else {
                        continue;
                    };
                    let found = Anchor::of(&record);

                    let is_contradicted = consumed.is_contradicted_by(found);
                    if is_contradicted {
                        contradicting.push(record.partition());
                    }
                    if is_contradicted || consumed.ends_with(found) {
                        open.remove(&record.partition());
                    }
                }
                Some(Err(KafkaError::PartitionEOF(partition))) => {
                    open.remove(&partition);
                }
                Some(Err(_)) | None => {}
            }
        }
        Ok(contradicting)
    }
}
