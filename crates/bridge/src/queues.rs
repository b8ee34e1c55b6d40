//! Declares the queues that a consuming bridge needs: QUEUE, QUEUE.parked and QUEUE.agent.

use lapin::protocol::AMQPSoftError;
use lapin::types::{AMQPValue, ShortString};

use crate::broker::{Broker, Link, Result, refusal};

/// The names of the declared queues.
pub struct Queues {
    /// The queue to consume from.
    pub queue: ShortString,
    /// The queue for invalid messages.
    pub parked: ShortString,
}

/// Reserves `queue` for one receiver, and declares the queues that are missing.
pub fn set_up(broker: &Broker, link: &Link, queue: &str, receiver_id: &str) -> Result<Queues> {
    let name = |suffix: &str| ShortString::try_new(format!("{queue}{suffix}"));
    let (queue, parked) = (name("")?, name(".parked")?);
    be_the_only_receiver(broker, link, receiver_id, &name(".agent")?)?;
    make_queue(broker, link, &parked, &[])?;
    // What is given out a hundred times in vain is parked, too, even if a node of the broker dies meanwhile.
    let limits = [
        ("x-delivery-limit", AMQPValue::LongInt(100)),
        ("x-dead-letter-exchange", text("")),
        ("x-dead-letter-routing-key", text(parked.as_str())),
        ("x-dead-letter-strategy", text("at-least-once")),
        ("x-overflow", text("reject-publish")),
    ];
    make_queue(broker, link, &queue, &limits)?;
    Ok(Queues { queue, parked })
}

fn text(text: &str) -> AMQPValue {
    AMQPValue::LongString(text.into())
}

/// Makes a queue, unless there is one of this name. That one stays as its owner wants it.
fn make_queue(
    broker: &Broker,
    link: &Link,
    name: &ShortString,
    arguments: &[(&str, AMQPValue)],
) -> Result<()> {
    broker.declare(link, name, None).or_else(|_| broker.declare(link, name, Some(arguments)))
}

/// Only the receiver that has had a message knows it when it comes again; another one would have it sent a second time. So a queue
/// belongs to one receiver: its id is an argument of a queue that stays empty, and nobody can declare that one with another id.
fn be_the_only_receiver(broker: &Broker, link: &Link, id: &str, mark: &ShortString) -> Result<()> {
    let arguments = [("x-dead-letter-exchange", text("")), ("x-dead-letter-routing-key", text(id))];
    broker.declare(link, mark, Some(&arguments)).map_err(|error| match refusal(&*error) {
        Some(AMQPSoftError::PRECONDITIONFAILED) => format!(
            "its messages go to another agent or database. To have them here, stop the other bridge and delete the queue {mark} \
             ({error})"
        )
        .into(),
        _ => error,
    })
}
