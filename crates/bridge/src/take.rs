//! From a queue to its receiver. A message is acknowledged once it is on disk there, or once it is parked: a message that can never be
//! sent goes to QUEUE.parked, with the reason in a header, and keeps no other back.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;

use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicConsumeOptions, BasicQosOptions};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use lapin::{BasicProperties, Consumer};
use onceward::operator::enqueue::NewMessage;
use onceward::operator::{Enqueue, lines};
use onceward_wire::BODY_BYTES_MAX;
use serde_json::value::{RawValue, to_raw_value};
use tokio::time::timeout;
use tokio_stream::StreamExt;

use crate::broker::{Broker, Link, Published, Result};
use crate::queues::{self, Queues};
use crate::receiver::Receiver;

/// Most messages in one commit.
const MESSAGES_MAX: u16 = 200;
/// A batch ends once it is so large. No message may be larger: its payload has at most 64 KiB.
const BYTES_MAX: usize = BODY_BYTES_MAX / 4;
const PAUSE: Duration = Duration::from_secs(5);

/// Takes for ever, over one connection after another.
pub fn run(broker: &Broker, receiver: &mut Receiver, queue: &str) {
    let mut last = String::new();
    loop {
        let Err(error) = take(broker, receiver, queue);
        let error = error.to_string();
        if error != last {
            eprintln!("{queue}: {error}. Messages stay in the queue; retrying every {} s", PAUSE.as_secs());
        }
        last = error;
        std::thread::sleep(PAUSE);
    }
}

/// Takes until the connection breaks. What was not acknowledged then comes again, and the receiver knows it.
fn take(broker: &Broker, receiver: &mut Receiver, queue: &str) -> Result<Infallible> {
    let id = receiver.id()?;
    let mut link = broker.connect()?;
    let Queues { queue, parked } = queues::set_up(broker, &link, queue, &id)?;
    broker.wait(link.channel.basic_qos(MESSAGES_MAX, BasicQosOptions::default()))?;
    let (options, none) = (BasicConsumeOptions::default(), FieldTable::default());
    let mut messages =
        broker.wait(link.channel.basic_consume(queue.clone(), "onceward".into(), options, none))?;
    eprintln!("{queue}: taking its messages");
    loop {
        let batch = broker.block_on(next_batch(&mut messages))?;
        let read: Vec<_> = batch.iter().map(read).collect();
        let good = Enqueue { messages: read.iter().flatten().cloned().collect() };
        let mut put = hand_over(receiver, &good).into_iter();
        for (message, read) in batch.iter().zip(read) {
            let wrong = read.map_or_else(Some, |_| put.next().expect("one for each message"));
            if let Some(why) = wrong {
                park(broker, &mut link, &parked, message, &why)?;
            }
        }
        let last = batch.last().expect("a batch is never empty");
        broker.wait(last.ack(BasicAckOptions { multiple: true }))?;
    }
}

/// Waits for a message, and takes what else has arrived.
async fn next_batch(messages: &mut Consumer) -> Result<Vec<Delivery>> {
    let (mut batch, mut bytes) = (Vec::new(), 0);
    let mut next = messages.next().await;
    while let Some(message) = next {
        let message = message?;
        bytes += message.data.len();
        batch.push(message);
        if batch.len() >= MESSAGES_MAX.into() || bytes >= BYTES_MAX {
            break;
        }
        let Ok(arrived) = timeout(Duration::ZERO, messages.next()).await else { break };
        next = arrived;
    }
    if batch.is_empty() { Err("RabbitMQ cancelled the consumer".into()) } else { Ok(batch) }
}

/// What a message says. If it has no `dedup_key`, the id that its publisher gave it tells repeats apart.
fn read(message: &Delivery) -> std::result::Result<NewMessage, String> {
    if message.data.len() > BYTES_MAX {
        return Err(format!("the body is too long: the limit is {} KiB", BYTES_MAX >> 10));
    }
    let body = message.data.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&message.data);
    let mut fields: BTreeMap<String, Box<RawValue>> =
        serde_json::from_slice(body).map_err(|_| "the body is not a JSON object in UTF-8")?;
    if !fields.contains_key("dedup_key") {
        let id = message.properties.message_id().as_ref().filter(|id| !id.is_empty());
        let id =
            id.ok_or("there is neither a message_id nor a dedup_key, so the message cannot be deduplicated")?;
        fields.insert("dedup_key".into(), to_raw_value(id.as_str()).expect("text is JSON"));
    }
    let new = lines::read(&serde_json::to_string(&fields).expect("JSON stays JSON"))
        .map_err(|bad| bad.to_string())?;
    new.validate().map(|()| new)
}

/// Tries until the messages are there. They stay with us meanwhile: a queue counts how often it gives one out, and drops or
/// parks it in the end.
fn hand_over(receiver: &mut Receiver, new: &Enqueue) -> Vec<Option<String>> {
    let mut failures = 0;
    loop {
        let error = match receiver.put(new) {
            Ok(put) => return put,
            Err(error) => error,
        };
        failures += 1;
        if failures == 1 {
            continue; // a connection may die while nobody uses it
        }
        if failures == 2 {
            eprintln!("{error}. Messages stay unacknowledged; retrying every {} s", PAUSE.as_secs());
        }
        std::thread::sleep(PAUSE);
    }
}

/// Puts a message aside for a person. (Its other properties stay behind: some would make the broker drop or refuse the copy.)
fn park(broker: &Broker, link: &mut Link, parked: &ShortString, message: &Delivery, why: &str) -> Result<()> {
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
