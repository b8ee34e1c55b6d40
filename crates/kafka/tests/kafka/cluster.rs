//! A cluster with the three topics of one test. `kcat` produces the records.

use std::ffi::OsStr;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Stdio;
use std::sync::atomic::{AtomicU32, Ordering};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer};
use rdkafka::error::KafkaError;
use rdkafka::message::{Headers, OwnedMessage};
use rdkafka::mocking::MockCluster;
use rdkafka::producer::DefaultProducerContext;
use rdkafka::{ClientConfig, Message, Offset, TopicPartitionList};

use crate::broker::Brokers;
use crate::support::{SOON, programs, wait};

pub const PARTITIONS: i32 = 4;

type Mock = MockCluster<'static, DefaultProducerContext>;

pub struct Cluster {
    pub brokers: String,
    /// Also the name of the group.
    pub topic: String,
    /// Reads and writes the group's offsets without being a member.
    client: BaseConsumer,
    pub mock: Option<Mock>,
    /// Those that this test has started.
    pub apache: Option<Brokers>,
}

impl Cluster {
    pub fn start() -> Self {
        match std::env::var("KAFKA_BROKERS").as_deref() {
            Err(_) => Self::start_mock(),
            Ok("apache") => Self::on(Brokers::start(1)),
            Ok(brokers) => Self::new(brokers.to_owned(), None, None),
        }
    }

    pub fn on(apache: Brokers) -> Self {
        Self::new(apache.addresses(), None, Some(apache))
    }

    /// For tests that inject broker faults.
    pub fn start_mock() -> Self {
        let mock = MockCluster::new(3).expect("a mock cluster");
        Self::new(mock.bootstrap_servers(), Some(mock), None)
    }

    fn new(brokers: String, mock: Option<Mock>, apache: Option<Brokers>) -> Self {
        static STARTED: AtomicU32 = AtomicU32::new(0);
        let topic = format!(
            "onceward-test-{}-{}-{}",
            onceward::internal::clock::wall_ms(),
            std::process::id(),
            STARTED.fetch_add(1, Ordering::Relaxed)
        );
        let cluster = Self {
            client: consumer(&brokers, &topic),
            brokers,
            topic,
            mock,
            apache,
        };
        for suffix in ["", ".parked", ".results"] {
            cluster.create_topic(&format!("{}{suffix}", cluster.topic));
        }
        cluster
    }

    pub fn create_topic(&self, name: &str) {
        if let Some(mock) = &self.mock {
            return mock.create_topic(name, PARTITIONS, 3).expect("created");
        }
        let replicas = self.apache.as_ref().map_or(1, Brokers::count);
        let topics = [NewTopic::new(
            name,
            PARTITIONS,
            TopicReplication::Fixed(replicas as i32),
        )];

        // Some brokers create topics only on first use, and a new cluster may not have all its
        // brokers yet.
        wait("the topic exists", || {
            let outcome = block_on(self.admin().create_topics(&topics, &AdminOptions::new()));
            println!("creating {name}: {outcome:?}");
            self.leaders(name)
                .iter()
                .filter(|leader| **leader >= 0)
                .count()
                == PARTITIONS as usize
        });
    }

    pub fn delete_topic(&self, name: &str) {
        let outcome = block_on(self.admin().delete_topics(&[name], &AdminOptions::new()));
        assert!(outcome.expect("a response")[0].is_ok());
        wait("the topic is gone", || self.leaders(name).is_empty());
    }

    /// The leader of each partition, or -1.
    pub fn leaders(&self, name: &str) -> Vec<i32> {
        let metadata = self
            .client
            .fetch_metadata(Some(name), SOON)
            .expect("metadata");
        metadata.topics()[0]
            .partitions()
            .iter()
            .map(|partition| partition.leader())
            .collect()
    }

    /// Waits until every broker has every partition again.
    pub fn wait_until_replicated(&self) {
        wait("all replicas are in sync", || {
            std::thread::sleep(Duration::from_millis(200));
            let metadata = self.client.fetch_metadata(None, SOON).expect("metadata");
            let mut partitions = metadata
                .topics()
                .iter()
                .flat_map(|topic| topic.partitions());
            partitions.all(|partition| partition.isr().len() == partition.replicas().len())
        });
    }

    fn admin(&self) -> AdminClient<DefaultClientContext> {
        ClientConfig::new()
            .set("bootstrap.servers", &self.brokers)
            .create()
            .expect("a client")
    }

    /// Produces one record for each line.
    pub fn produce(&self, partition: i32, lines: impl AsRef<[u8]>) {
        self.produce_with(partition, lines, &[] as &[&str]);
    }

    pub fn produce_with(
        &self,
        partition: i32,
        lines: impl AsRef<[u8]>,
        options: &[impl AsRef<OsStr>],
    ) {
        let mut kcat = programs::command(programs::find("kcat"))
            .args([
                "-P",
                "-b",
                &self.brokers,
                "-t",
                &self.topic,
                "-p",
                &partition.to_string(),
            ])
            .args(options)
            .stdin(Stdio::piped())
            .spawn()
            .expect("kcat runs");
        kcat.stdin
            .take()
            .expect("a pipe")
            .write_all(&[lines.as_ref(), b"\n"].concat())
            .expect("written");
        assert!(kcat.wait().expect("kcat exits").success());
    }

    /// Appends a batch of one record to partition 0. No client library writes such a batch, and
    /// only the mock accepts it.
    pub fn produce_with_wrong_checksum(&self) {
        let sized = |bytes: &[u8]| [&(bytes.len() as i32).to_be_bytes(), bytes].concat();
        let one = 1_i32.to_be_bytes();
        let record = [12, 0, 0, 0, 1, 1, 0];
        // Leader epoch and format version 2; checksum, attributes, last offset and timestamps; no
        // producer id, epoch or sequence.
        let body = [&[0, 0, 0, 0, 2][..], &[0; 26], &[0xff; 14], &one, &record].concat();
        let batch = [&[0; 8][..], &sized(&body)].concat();
        let request = [
            &[0, 0, 0, 3, 0, 0, 0, 1, 0, 0][..], // Produce version 3, correlation id, client id
            &[0xff, 0xff, 0, 1, 0, 0, 0x10, 0],  // no transaction, acks, timeout
            &one,
            &(self.topic.len() as i16).to_be_bytes(),
            self.topic.as_bytes(),
            &one,
            &[0; 4],
            &sized(&batch),
        ];
        // Only the leader accepts it.
        for broker in self.brokers.split(',') {
            let mut stream = TcpStream::connect(broker).expect("the broker listens");
            stream.write_all(&sized(&request.concat())).expect("sent");
            stream.read_exact(&mut [0; 4]).expect("a response");
        }
    }

    /// All records of the topic with this suffix.
    pub fn read(&self, suffix: &str) -> Vec<OwnedMessage> {
        let reader = consumer(&self.brokers, &self.topic);
        let mut partitions = self.partitions(suffix);
        partitions.set_all_offsets(Offset::Offset(0)).expect("set");
        reader.assign(&partitions).expect("assigned");
        let mut records = Vec::new();
        let mut ended = [false; PARTITIONS as usize];
        while ended.contains(&false) {
            match reader.poll(SOON).expect("a record or the end") {
                Err(KafkaError::PartitionEOF(partition)) => ended[partition as usize] = true,
                record => records.push(record.expect("a record").detach()),
            }
        }
        records
    }

    /// The sum of the group's offsets.
    pub fn committed(&self) -> i64 {
        // A coordinator that has just started may still be loading them.
        let Ok(offsets) = self.client.committed_offsets(self.partitions(""), SOON) else {
            return -1;
        };
        offsets
            .elements()
            .iter()
            .filter_map(|entry| entry.offset().to_raw())
            .filter(|raw| *raw > 0)
            .sum()
    }

    #[track_caller]
    pub fn wait_until_committed(&self, records: i64) {
        wait("all records are committed", || {
            std::thread::sleep(Duration::from_millis(100));
            self.committed() == records
        });
    }

    /// Commits the same offset for several partitions of a group that has had no members.
    pub fn commit(&self, partitions: &[i32], offset: i64, metadata: &str) {
        let mut list = TopicPartitionList::new();
        for &partition in partitions {
            let mut entry = list.add_partition(&self.topic, partition);
            entry.set_offset(Offset::Offset(offset)).expect("set");
            entry.set_metadata(metadata);
        }
        self.client
            .commit(&list, CommitMode::Sync)
            .expect("committed");
    }

    fn partitions(&self, suffix: &str) -> TopicPartitionList {
        let mut list = TopicPartitionList::new();
        list.add_partition_range(&format!("{}{suffix}", self.topic), 0, PARTITIONS - 1);
        list
    }
}

fn block_on<T>(request: impl Future<Output = T>) -> T {
    let mut request = std::pin::pin!(request);
    loop {
        match request
            .as_mut()
            .poll(&mut Context::from_waker(Waker::noop()))
        {
            Poll::Ready(outcome) => return outcome,
            Poll::Pending => std::thread::sleep(Duration::from_millis(50)),
        }
    }
}

fn consumer(brokers: &str, group: &str) -> BaseConsumer {
    ClientConfig::new()
        .set("bootstrap.servers", brokers)
        .set("group.id", group)
        .set("enable.auto.commit", "false")
        .set("enable.partition.eof", "true")
        .set("fetch.wait.max.ms", "50")
        .create()
        .expect("a client")
}

pub fn header<'a>(record: &'a OwnedMessage, name: &str) -> Option<&'a str> {
    str::from_utf8(
        record
            .headers()?
            .iter()
            .find(|header| header.key == name)?
            .value?,
    )
    .ok()
}

pub fn json(record: &OwnedMessage) -> serde_json::Value {
    serde_json::from_slice(record.payload().expect("a value")).expect("JSON")
}
