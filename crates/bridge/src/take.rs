//! From a queue to its receiver. A message is acknowledged once it is on disk there, or once it is
//! parked: a message that can never be sent goes to QUEUE.parked, with the reason in a header, and
//! keeps no other back.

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

const PAUSE: Duration = Duration::from_secs(5);

/// Takes for ever, over one connection after another.
pub fn run(broker: &Broker, receiver: &mut Receiver, queue: &str) {
    let mut last = String::new();
    loop {
        let Err(error) = take(broker, receiver, queue);
        let error = error.to_string();
        if error != last {
            eprintln!(
                "{queue}: {error}. Messages stay in the queue; retrying every {} s",
                PAUSE.as_secs()
            );
        }
        last = error;
        std::thread::sleep(PAUSE);
    }
}

/// Takes until the connection breaks. What was not acknowledged then comes again, and the receiver
/// knows it.
fn take(broker: &Broker, receiver: &mut Receiver, queue: &str) -> Result<Infallible> {
    let mut cache = IdentityCache::default();
    let identity = cache.get(receiver)?;
    let mut link = broker.connect()?;
    let Queues { queue, parked } = queues::set_up(broker, &link, queue, &identity)?;
    broker.wait(
        link.channel
            .basic_qos(MESSAGES_MAX, BasicQosOptions::default()),
    )?;
    let options = BasicConsumeOptions::default();
    let none = FieldTable::default();
    let mut messages =
        broker.wait(
            link.channel
                .basic_consume(queue.clone(), "onceward".into(), options, none),
        )?;
    eprintln!("{queue}: taking its messages");
    loop {
        let batch = broker.block_on(next_batch(&mut messages))?;
        let parsed: Vec<_> = batch.iter().map(parse).collect();
        for (message, rejection) in batch
            .iter()
            .zip(hand_over(receiver, &mut cache, &identity, &parsed)?)
        {
            if let Some(why) = rejection {
                park(broker, &mut link, &parked, message, &why)?;
            }
        }
        let last = batch.last().expect("a batch is never empty");
        broker.wait(last.ack(BasicAckOptions { multiple: true }))?;
    }
}

/// Waits for a message, and takes what else has arrived.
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
    body::parse_with_id(
        &message.data,
        message
            .properties
            .message_id()
            .as_ref()
            .map(ShortString::as_str),
    )
}

/// Tries until the messages are there. They stay with us meanwhile: a queue counts how often it
/// gives one out, and drops or parks it in the end. Fails only if the receiver is no longer the one
/// for which the queue is `reserved`.
fn hand_over(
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
            continue; // a connection may die while nobody uses it
        }
        if failures == 2 {
            eprintln!(
                "{error}. Messages stay unacknowledged; retrying every {} s",
                PAUSE.as_secs()
            );
        }
        std::thread::sleep(PAUSE);
    }
}

/// Puts a message aside for a person. (Its other properties stay behind: some would make the broker
/// drop or refuse the copy.)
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
