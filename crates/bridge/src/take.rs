//! Consumes a queue, and stores its messages in the receiver, one batch at a time.
//!
//! A message that can never be sent is *parked*: it is published to QUEUE.parked with the reason in
//! a header, so that it does not block the others.
//!
//! # Invariants
//!
//! - A message is acknowledged only after it is durable in the receiver or in QUEUE.parked.
//! - A queue is reserved for one receiver (`queues.rs`), because only the receiver that stored a
//!   message can deduplicate its redelivery.

use std::convert::Infallible;
use std::time::Duration;

use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicConsumeOptions, BasicQosOptions};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use lapin::{BasicProperties, Consumer};
use onceward_bridge::Result;
use onceward_bridge::body::{self, BYTES_MAX, MESSAGES_MAX, Parsed};
use onceward_bridge::receiver::{Identity, IdentityCache, Receiver};
use tokio::time::timeout;
use tokio_stream::StreamExt;

use crate::broker::{Broker, Link, Published};
use crate::queues::{self, Queues};

const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Consumes the queue for ever, and reconnects after each failure.
pub fn run(broker: &Broker, receiver: &mut Receiver, queue: &str) {
    let mut last_error = String::new();
    loop {
        let Err(error) = consume(broker, receiver, queue);

        let error = error.to_string();
        if error != last_error {
            eprintln!(
                "{queue}: {error}. Messages stay in the queue; retrying every {} s",
                RETRY_INTERVAL.as_secs()
            );
        }
        last_error = error;

        std::thread::sleep(RETRY_INTERVAL);
    }
}

/// Consumes until the connection fails. RabbitMQ then redelivers the unacknowledged messages, and
/// the receiver deduplicates them.
fn consume(broker: &Broker, receiver: &mut Receiver, queue: &str) -> Result<Infallible> {
    let mut cache = IdentityCache::default();
    let identity = cache.get(receiver)?;
    let mut link = broker.connect()?;
    let Queues { queue, parked } = queues::set_up(broker, &link, queue, &identity)?;

    let qos = BasicQosOptions::default();
    broker.wait(link.channel.basic_qos(MESSAGES_MAX, qos))?;

    let tag = "onceward".into();
    let options = BasicConsumeOptions::default();
    let arguments = FieldTable::default();
    let mut messages =
        broker.wait(
            link.channel
                .basic_consume(queue.clone(), tag, options, arguments),
        )?;
    eprintln!("{queue}: taking its messages");

    loop {
        let batch = broker.block_on(next_batch(&mut messages))?;
        let parsed: Vec<_> = batch.iter().map(parse).collect();

        let rejections = store_with_retries(receiver, &mut cache, &identity, &parsed)?;
        for (message, rejection) in batch.iter().zip(rejections) {
            if let Some(why) = rejection {
                park(broker, &mut link, &parked, message, &why)?;
            }
        }

        let last = batch.last().expect("a batch is never empty");
        broker.wait(last.ack(BasicAckOptions { multiple: true }))?;
    }
}

/// Waits for one message, and adds those that have already arrived, up to the limits of a batch.
async fn next_batch(messages: &mut Consumer) -> Result<Vec<Delivery>> {
    let mut batch = Vec::new();
    let mut bytes = 0;

    let mut next = messages.next().await;
    while let Some(message) = next {
        let message = message?;
        bytes += message.data.len();
        batch.push(message);
        if batch.len() >= MESSAGES_MAX.into() || bytes >= BYTES_MAX {
            break;
        }

        let Ok(arrived) = timeout(Duration::ZERO, messages.next()).await else {
            break;
        };
        next = arrived;
    }

    if batch.is_empty() {
        Err("RabbitMQ cancelled the consumer".into())
    } else {
        Ok(batch)
    }
}

fn parse(message: &Delivery) -> Parsed {
    let id = message.properties.message_id().as_ref();
    body::parse_with_id(&message.data, id.map(ShortString::as_str))
}

/// Stores a batch, and retries until that succeeds. Fails only if the receiver is no longer the one
/// for which the queue is `reserved`.
///
/// The messages are not requeued meanwhile, because a queue counts the deliveries of each message
/// and eventually drops or parks it.
fn store_with_retries(
    receiver: &mut Receiver,
    cache: &mut IdentityCache,
    reserved: &Identity,
    batch: &[Parsed],
) -> Result<Vec<Option<String>>> {
    let mut failures = 0;
    loop {
        let stored = match cache.get(receiver) {
            Ok(current) if current.id != reserved.id => {
                return Err("the outbox has a new identity".into());
            }
            Ok(_) => receiver.store(batch),
            Err(error) => Err(error),
        };
        let Err(error) = stored else { return stored };

        cache.clear();
        failures += 1;
        if failures == 1 {
            continue; // an idle connection may have died, so retry at once
        }
        if failures == 2 {
            eprintln!(
                "{error}. Messages stay unacknowledged; retrying every {} s",
                RETRY_INTERVAL.as_secs()
            );
        }
        std::thread::sleep(RETRY_INTERVAL);
    }
}

/// Publishes a copy of a message to the queue of parked messages. Of its properties, only the id is
/// copied, because some others would make the broker drop or refuse the copy.
fn park(
    broker: &Broker,
    link: &mut Link,
    parked: &ShortString,
    message: &Delivery,
    why: &str,
) -> Result<()> {
    let mut headers = FieldTable::default();
    headers.insert("x-failure-reason".into(), AMQPValue::LongString(why.into()));
    let mut properties = BasicProperties::default().with_headers(headers);
    if let Some(id) = message.properties.message_id() {
        properties = properties.with_message_id(id.clone());
    }

    match broker.publish(link, &"".into(), parked, properties, &message.data) {
        Published::Confirmed => {
            eprintln!("moved a message to {parked}: {}", why.escape_debug());
            Ok(())
        }
        Published::Refused(why) | Published::Unknown(why) => Err(format!("{parked}: {why}").into()),
    }
}
