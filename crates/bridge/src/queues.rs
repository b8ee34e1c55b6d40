//! Declares the queues that a consuming bridge needs: QUEUE, QUEUE.parked and QUEUE.agent.

use std::sync::Once;

use lapin::protocol::AMQPSoftError;
use lapin::types::{AMQPValue, ShortString};
use onceward_bridge::Result;
use onceward_bridge::receiver::Identity;

use crate::broker::{Broker, Link, refusal};

/// The delivery limit of parked messages, which is effectively unlimited. Inspecting a message
/// counts as a delivery, and RabbitMQ 4 drops it after 20 redeliveries by default. The value -1
/// disables the limit on RabbitMQ 4, but makes RabbitMQ 3 drop a message on its first requeue.
const PARKED_DELIVERY_LIMIT: i32 = i32::MAX;

/// The names of the declared queues.
pub struct Queues {
    /// The queue to consume from.
    pub queue: ShortString,
    /// The queue for invalid messages.
    pub parked: ShortString,
}

/// Reserves `queue` for one receiver, and declares the queues that are missing.
pub fn set_up(broker: &Broker, link: &Link, queue: &str, receiver: &Identity) -> Result<Queues> {
    let name = |suffix: &str| ShortString::try_new(format!("{queue}{suffix}"));
    let queue = name("")?;
    let parked = name(".parked")?;

    reserve_for_receiver(broker, link, receiver, &name(".agent")?)?;
    declare_parked(broker, link, &parked)?;

    // A message is also parked after 100 redeliveries. At-least-once dead-lettering survives the
    // failure of a broker node.
    let limits = [
        ("x-delivery-limit", AMQPValue::LongInt(100)),
        ("x-dead-letter-exchange", text("")),
        ("x-dead-letter-routing-key", text(parked.as_str())),
        ("x-dead-letter-strategy", text("at-least-once")),
        ("x-overflow", text("reject-publish")),
    ];
    declare_if_missing(broker, link, &queue, &limits)?;

    Ok(Queues { queue, parked })
}

/// Declares the queue for parked messages, and warns if an existing one may drop them.
///
/// AMQP can neither change a queue's arguments nor read its policy. Replacing the queue could lose
/// messages, because a quorum queue cannot be deleted on condition that it is empty.
fn declare_parked(broker: &Broker, link: &Link, parked: &ShortString) -> Result<()> {
    static WARNING: Once = Once::new();

    let arguments = [(
        "x-delivery-limit",
        AMQPValue::LongInt(PARKED_DELIVERY_LIMIT),
    )];
    let Err(error) = broker.declare(link, parked, Some(&arguments)) else {
        return Ok(());
    };
    if refusal(&*error).is_none() || broker.declare(link, parked, None).is_err() {
        return Err(error);
    }

    // The queue exists with other arguments. Only quorum queues have a delivery limit.
    let has_other_type = error
        .to_string()
        .contains("inequivalent arg 'x-queue-type'");
    if !has_other_type {
        WARNING.call_once(|| {
            eprintln!(
                "warning: the existing queue {parked} may have a delivery limit. By default, RabbitMQ 4 deletes a message that is \
                 inspected 21 times. Unless a policy already raises the limit, run `{}`",
                policy_command(broker.virtual_host(), parked.as_str())
            );
        });
    }
    Ok(())
}

/// The shell command that raises the delivery limit of one existing queue.
fn policy_command(virtual_host: &str, queue: &str) -> String {
    let pattern = format!(r"^\Q{queue}\E$");
    let definition = format!(r#"{{"delivery-limit":{PARKED_DELIVERY_LIMIT}}}"#);
    let quoted = [virtual_host, queue, &pattern, &definition]
        .map(|word| format!("'{}'", word.replace('\'', r"'\''")));
    format!(
        "rabbitmqctl set_policy --apply-to queues --priority 100 --vhost {}",
        quoted.join(" ")
    )
}

fn text(text: &str) -> AMQPValue {
    AMQPValue::LongString(text.into())
}

/// Declares a queue unless it exists. An existing queue keeps its type and arguments.
fn declare_if_missing(
    broker: &Broker,
    link: &Link,
    name: &ShortString,
    arguments: &[(&str, AMQPValue)],
) -> Result<()> {
    broker
        .declare(link, name, None)
        .or_else(|_| broker.declare(link, name, Some(arguments)))
}

/// Reserves a queue for one receiver, or fails if it is reserved for another.
///
/// Only the receiver that stored a message can deduplicate its redelivery; another receiver would
/// send it again. The receiver's id is an argument of the empty queue `mark`, and RabbitMQ refuses
/// to declare that queue again with another id.
fn reserve_for_receiver(
    broker: &Broker,
    link: &Link,
    receiver: &Identity,
    mark: &ShortString,
) -> Result<()> {
    let Identity { id, changes_when } = receiver;
    let arguments = [
        ("x-dead-letter-exchange", text("")),
        ("x-dead-letter-routing-key", text(id)),
    ];

    broker.declare(link, mark, Some(&arguments)).map_err(|error| match refusal(&*error) {
        Some(AMQPSoftError::PRECONDITIONFAILED) => format!(
            "the queue is reserved for a different outbox; this one has the identity {id}. {changes_when}. If this outbox \
             replaces the previous one, and no bridge feeds that one any more, delete the empty queue {mark}. Otherwise use a \
             separate queue ({error})"
        )
        .into(),
        _ => error,
    })
}
