//! Membership in a consumer group, and the requests about its offsets.
//!
//! Owning a partition and fetching it are separate. A rebalance leaves every partition paused until
//! [`Group::fetch_from`] names its offset, so librdkafka never chooses one.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Mutex;
use std::time::Duration;

use rdkafka::client::NativeClient;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{
    BaseConsumer, CommitMode, Consumer, ConsumerContext, DefaultConsumerContext,
};
use rdkafka::error::RDKafkaErrorCode::{
    AutoOffsetReset, BadCompression, BadMessage, NotImplemented,
};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::message::OwnedMessage;
use rdkafka::types::RDKafkaRespErr;
use rdkafka::{ClientContext, Offset, TopicPartitionList};

use crate::anchor::{Anchors, Consumed};
use crate::error::{Error, Result, cannot};
use crate::offsets::{Binding, Commit, Commits, Offsets};
use crate::properties::{self, Properties};
use crate::rereader::Rereader;
use crate::settings::ConsumeSettings;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// How long to wait for a record before checking for a shutdown or a rebalance.
pub const POLL_TIMEOUT: Duration = Duration::from_millis(200);

pub struct Group {
    consumer: BaseConsumer<Rebalances>,
    /// A second client that only queries watermarks. For `consumer`, which reads committed records,
    /// a partition would end at its oldest open transaction.
    watermarks: BaseConsumer<Rebalances>,
    rereader: Rereader,
    topic: String,
}

pub enum Polled {
    Nothing,
    Record(OwnedMessage),
    /// The partition has no more records for now. `offset` is also past any trailing transaction
    /// markers.
    End {
        partition: i32,
        offset: i64,
    },
    /// A record batch is damaged, or in an unknown format. librdkafka would skip it.
    Unreadable(RDKafkaErrorCode),
    /// The broker does not have the offset from which a partition is being fetched.
    OutOfRange,
    /// This member now owns these partitions, which are paused.
    Assigned(Vec<i32>),
    /// This member owns no partitions until the next assignment.
    Revoked,
}

impl Group {
    /// Creates the clients, without joining the group.
    pub fn new(properties: &Properties, settings: &ConsumeSettings) -> Result<Self> {
        let consumer = properties
            .consumer(&settings.group)
            .create_with_context(Rebalances::default());
        let watermarks = properties
            .consumer(&settings.group)
            .set("isolation.level", "read_uncommitted")
            .create_with_context(Rebalances::default());

        Ok(Self {
            consumer: consumer.map_err(properties::unusable)?,
            watermarks: watermarks.map_err(properties::unusable)?,
            rereader: Rereader::new(properties, settings)?,
            topic: settings.topic.clone(),
        })
    }

    pub fn join(&self) -> Result<()> {
        self.consumer
            .subscribe(&[&self.topic])
            .map_err(cannot("join the group"))
    }

    /// Waits for the next record or event. It must also be called while paused, or the member loses
    /// its partitions.
    pub fn poll(&self, timeout: Duration) -> Result<Polled> {
        let polled = self.consumer.poll(timeout);

        let latest = &self.consumer.context().latest;
        if let Some(rebalance) = latest.lock().expect("not poisoned").take() {
            return Ok(rebalance);
        }

        match polled {
            None => Ok(Polled::Nothing),
            Some(Ok(record)) => Ok(Polled::Record(record.detach())),
            Some(Err(KafkaError::PartitionEOF(partition))) => self.end_of(partition),
            Some(Err(KafkaError::MessageConsumption(AutoOffsetReset))) => Ok(Polled::OutOfRange),
            Some(Err(KafkaError::MessageConsumption(
                cause @ (BadMessage | BadCompression | NotImplemented),
            ))) => Ok(Polled::Unreadable(cause)),
            Some(Err(error)) => Err(cannot("consume")(error)),
        }
    }

    fn end_of(&self, partition: i32) -> Result<Polled> {
        let positions = self
            .consumer
            .position()
            .map_err(cannot("read the consumer's position"))?;
        let position = positions
            .find_partition(&self.topic, partition)
            .map(|entry| entry.offset());

        match position {
            Some(Offset::Offset(offset)) => Ok(Polled::End { partition, offset }),
            _ => Ok(Polled::Nothing),
        }
    }

    /// Fetches exactly these partitions, each from its offset.
    pub fn fetch_from(&self, offsets: &Offsets) -> Result<()> {
        self.consumer
            .assign(&self.list(offsets))
            .map_err(cannot("assign partitions"))
    }

    /// Stops fetching, and discards prefetched records. The member keeps its partitions.
    pub fn pause(&self) -> Result<()> {
        self.fetch_from(&Offsets::new())
    }

    pub fn partition_count(&self) -> Result<i32> {
        let metadata = self
            .consumer
            .fetch_metadata(Some(&self.topic), REQUEST_TIMEOUT)
            .map_err(cannot("reach Kafka"))?;
        let described = metadata
            .topics()
            .first()
            .map(|topic| (topic.error(), topic.partitions().len()));

        let error = match described {
            Some((None, count @ 1..)) => return Ok(count as i32),
            Some((Some(error), _)) => error.into(),
            _ => RDKafkaErrorCode::UnknownTopic,
        };
        Err(cannot(format!("read the topic {}", self.topic))(error))
    }

    /// The end of a partition, or the start of its oldest open transaction, whose records may still
    /// be committed.
    pub fn first_undecided(&self, partition: i32) -> Result<i64> {
        let (_, end) = self
            .consumer
            .fetch_watermarks(&self.topic, partition, REQUEST_TIMEOUT)
            .map_err(cannot(format!("read the offsets of partition {partition}")))?;
        Ok(end)
    }

    /// The offsets at which consuming can start: from the oldest record to the high watermark.
    pub fn available(&self, partition: i32) -> Result<RangeInclusive<i64>> {
        // Discard this client's errors, which `consumer` reports too.
        while self.watermarks.poll(Duration::ZERO).is_some() {}

        // Refresh the metadata: before 2.3.0, librdkafka would keep asking a former leader for
        // minutes, whatever the timeout.
        self.watermarks
            .fetch_metadata(Some(&self.topic), REQUEST_TIMEOUT)
            .map_err(cannot("reach Kafka"))?;

        let (first, end) = self
            .watermarks
            .fetch_watermarks(&self.topic, partition, REQUEST_TIMEOUT)
            .map_err(cannot(format!("read the offsets of partition {partition}")))?;
        Ok(first..=end)
    }

    /// The partitions in `next` that have lost records which the group has consumed. `next` is
    /// where each continues.
    pub fn rewritten(&self, next: &Offsets, anchors: &Anchors) -> Result<Vec<i32>> {
        let mut rewritten = Vec::new();
        let mut to_compare = Vec::new();
        for (&partition, &next) in next {
            let Some(&last) = anchors.get(&partition) else {
                continue;
            };

            let available = self.available(partition)?;
            if last.offset >= *available.end() {
                rewritten.push(partition);
            } else if last.offset >= *available.start() {
                to_compare.push((partition, Consumed { last, next }));
            }
        }

        rewritten.extend(self.rereader.contradicting(&to_compare)?);
        Ok(rewritten)
    }

    /// The committed offsets of all partitions, including those of other members.
    pub fn commits(&self, partition_count: i32) -> Result<Commits> {
        let failed = cannot("read the group's offsets");
        let mut partitions = TopicPartitionList::new();
        partitions.add_partition_range(&self.topic, 0, partition_count - 1);

        // librdkafka keeps looking for the coordinator of a group that the user may not read, until
        // the timeout.
        let committed = match self.consumer.committed_offsets(partitions, REQUEST_TIMEOUT) {
            Err(error @ KafkaError::MetadataFetch(RDKafkaErrorCode::OperationTimedOut)) => {
                let text = format!(
                    "{}. Check that the Kafka user has Read on the group",
                    failed(error)
                );
                return Err(Error::Transient(text));
            }
            outcome => outcome.map_err(&failed)?,
        };

        let mut commits = BTreeMap::new();
        for entry in committed.elements() {
            entry.error().map_err(&failed)?;
            if let Offset::Offset(offset) = entry.offset() {
                let binding = serde_json::from_str(entry.metadata()).ok();
                commits.insert(entry.partition(), Commit { offset, binding });
            }
        }
        let commits = Commits(commits);

        match commits.known_partitions() {
            // Another member already consumes partitions that were added since the count was read.
            Some(known) if known > partition_count => self.commits(known),
            _ => Ok(commits),
        }
    }

    /// Commits offsets synchronously, each with the binding and its partition's anchor as metadata.
    pub fn commit(&self, offsets: &Offsets, binding: &Binding, anchors: &Anchors) -> Result<()> {
        let list = self.list(offsets);
        for mut entry in list.elements() {
            let own = Binding {
                last: anchors.get(&entry.partition()).copied(),
                ..binding.clone()
            };
            entry.set_metadata(serde_json::to_string(&own).expect("a binding is JSON"));
        }

        self.consumer
            .commit(&list, CommitMode::Sync)
            .map_err(cannot("commit offsets"))
    }

    fn list(&self, offsets: &Offsets) -> TopicPartitionList {
        let mut list = TopicPartitionList::new();
        for (&partition, &offset) in offsets {
            list.add_partition_offset(&self.topic, partition, Offset::Offset(offset))
                .expect("an offset is not negative");
        }
        list
    }
}

/// Receives librdkafka's rebalance callbacks, which run inside [`Group::poll`].
#[derive(Default)]
struct Rebalances {
    latest: Mutex<Option<Polled>>,
}

impl ClientContext for Rebalances {
    fn log(&self, _level: RDKafkaLogLevel, _facility: &str, text: &str) {
        eprintln!("librdkafka consumer: {text}");
    }
}

impl ConsumerContext for Rebalances {
    fn rebalance(
        &self,
        client: &NativeClient,
        kind: RDKafkaRespErr,
        partitions: &mut TopicPartitionList,
    ) {
        let change = if kind == RDKafkaRespErr::RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS {
            // `elements` must not be called on an empty list, whose pointer can be null.
            let entries = if partitions.count() == 0 {
                Vec::new()
            } else {
                partitions.elements()
            };
            Polled::Assigned(entries.iter().map(|entry| entry.partition()).collect())
        } else {
            Polled::Revoked
        };
        *self.latest.lock().expect("not poisoned") = Some(change);

        DefaultConsumerContext.rebalance(client, kind, &mut TopicPartitionList::new());
    }
}
