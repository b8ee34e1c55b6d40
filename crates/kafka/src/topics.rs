//! Warns of topics that can lose records without a trace in the offsets, and of missing ones.
//!
//! In a compacted topic, records that share a key replace each other before they are consumed. A
//! topic without enough replicas loses acknowledged records in a power cut, because Kafka does not
//! sync them.

use std::pin::pin;
use std::task::{Context, Poll, Waker};
use std::thread::sleep;
use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions, ConfigResource, ResourceSpecifier};
use rdkafka::client::DefaultClientContext;
use rdkafka::types::RDKafkaRespErr;

use crate::error::{RETRY_INTERVAL, Result, cannot};
use crate::properties::{self, Properties};
use crate::settings::ConsumeSettings;

const INTERVAL: Duration = Duration::from_secs(600);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

const COMPACTED: &str = "the topic is compacted, so records that share a key may be deleted before they are sent. Set its cleanup.policy to delete";
const UNREADABLE: &str = "cannot read cleanup.policy or the topic's durability settings. Allow DescribeConfigs on the topic, or check yourself that it is durable and not compacted";
const NOT_DURABLE: &str = "the topic is not durable, so a power cut at a broker can lose acknowledged records. \
                           Give it three replicas and min.insync.replicas=2, or set flush.messages=1";
const MISSING: &str = "the topic does not exist. Create it. Otherwise the first write either fails, or makes the broker \
                       create the topic, usually with only one replica";

/// Watches the consumed topic until the process ends, because its settings can change at any time.
pub fn watch(properties: &Properties, consume: &ConsumeSettings) -> ! {
    // The consumer reports why Kafka cannot be reached.
    while check_target(properties, &consume.parked_topic()).is_err() {
        sleep(RETRY_INTERVAL);
    }

    let topic = &consume.topic;
    let mut was_readable = true;
    let mut was_durable = true;
    loop {
        let config = Admin::new(properties)
            .ok()
            .and_then(|admin| admin.config(topic));
        if config.is_none() && was_readable {
            warn(topic, UNREADABLE);
        }
        was_readable = config.is_some();

        if let Some(config) = config {
            if config.is_compacted {
                warn(topic, COMPACTED);
            }
            if was_durable && !config.is_durable {
                warn(topic, NOT_DURABLE);
            }
            was_durable = config.is_durable;
        }

        sleep(INTERVAL);
    }
}

/// Warns if a topic that the bridge writes to is missing or not durable. Call this before the first
/// record, which may create it. Fails if Kafka cannot be reached.
pub fn check_target(properties: &Properties, topic: &str) -> Result<()> {
    let admin = Admin::new(properties)?;
    let metadata = admin
        .0
        .inner()
        .fetch_metadata(Some(topic), REQUEST_TIMEOUT)
        .map_err(cannot("reach Kafka"))?;

    let error = metadata.topics().first().and_then(|topic| topic.error());
    if error == Some(RDKafkaRespErr::RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART) {
        warn(topic, MISSING);
    } else if admin.config(topic).is_some_and(|config| !config.is_durable) {
        warn(topic, NOT_DURABLE);
    }
    Ok(())
}

fn warn(topic: &str, text: &str) {
    eprintln!("{topic}: warning: {text}");
}

struct TopicConfig {
    is_compacted: bool,
    /// Whether an acknowledged record is on a disk, or on two brokers.
    is_durable: bool,
}

struct Admin(AdminClient<DefaultClientContext>);

impl Admin {
    fn new(properties: &Properties) -> Result<Self> {
        properties
            .admin()
            .create()
            .map(Self)
            .map_err(properties::unusable)
    }

    fn config(&self, topic: &str) -> Option<TopicConfig> {
        let config = self.describe(topic)?;
        let value = |name| config.get(name)?.value.as_deref();
        let number = |name| value(name)?.parse::<i64>().ok();

        let is_synced = number("flush.messages") == Some(1);
        let is_replicated =
            number("min.insync.replicas") >= Some(2) && self.fewest_replicas(topic)? >= 2;
        Some(TopicConfig {
            is_compacted: value("cleanup.policy")?.contains("compact"),
            is_durable: is_synced || is_replicated,
        })
    }

    fn fewest_replicas(&self, topic: &str) -> Option<usize> {
        let metadata = self
            .0
            .inner()
            .fetch_metadata(Some(topic), REQUEST_TIMEOUT)
            .ok()?;
        metadata
            .topics()
            .first()?
            .partitions()
            .iter()
            .map(|partition| partition.replicas().len())
            .min()
    }

    fn describe(&self, topic: &str) -> Option<ConfigResource> {
        let options = AdminOptions::new().request_timeout(Some(REQUEST_TIMEOUT));
        let resources = [ResourceSpecifier::Topic(topic)];

        // The client's own thread completes the future.
        let mut request = pin!(self.0.describe_configs(&resources, &options));
        let mut context = Context::from_waker(Waker::noop());
        let results = loop {
            match request.as_mut().poll(&mut context) {
                Poll::Ready(results) => break results,
                Poll::Pending => sleep(Duration::from_millis(100)),
            }
        };
        results.ok()?.pop()?.ok()
    }
}
